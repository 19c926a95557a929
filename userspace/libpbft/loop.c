// SPDX-License-Identifier: GPL-2.0
/*
 * The event loop. An iteration visits only the clients with pending work. It scans the others when
 * the earliest of their deadlines may have passed.
 */
#include <errno.h>

#include "client_priv.h"

static void pump(struct pbft_transport *t, u64 now)
{
	struct pbft_client *c;

	list_for_each_entry(c, &t->active, active)
		pbft_client_pump(c, now);
	pbft_port_flush(&t->port);
	if (unlikely(t->sessions.all_due))
		t->check_at = now;
	t->sessions.all_due = false;
}

static void deactivate_clients(struct pbft_transport *t)
{
	struct pbft_client *c, *next;

	list_for_each_entry_safe(c, next, &t->active, active) {
		t->check_at = min(t->check_at, pbft_client_deadline(c));
		list_del_init(&c->active);
	}
}

/*
 * One iteration of the event loop: send, receive, retransmit, and run callbacks. Then send what the
 * callbacks have submitted.
 */
static void run_iteration(struct pbft_transport *t, u64 now)
{
	struct pbft_client *c;

	if (now >= t->check_at) {
		t->check_at = U64_MAX;
		list_for_each_entry(c, &t->clients, entry)
			client_activate(c);
	}
	t->port.rx_drained = false;
	if (t->generation)
		list_for_each_entry(c, &t->active, active)
			pbft_queue_fail_orphans(&c->queue);
	pump(t, now);
	pbft_transport_receive(t, now);
	list_for_each_entry(c, &t->active, active)
		pbft_client_expire(c, now);
	if (t->follow)
		pbft_transport_track_epoch(t, now);
	pump(t, now);
	deactivate_clients(t);
}

void pbft_transport_wait(const struct pbft_transport *t, u64 until, u64 now)
{
	const u64 at = min(until, pbft_transport_deadline(t));

	pbft_port_wait(&t->port, at > now ? at - now : 0);
}

int pbft_transport_fd(const struct pbft_transport *t)
{
	if (!t)
		return -EINVAL;
	/* A child must not add its parent's socket to an epoll set. */
	if (port_is_forked(&t->port) && pbft_transport_is_shareable(t))
		pbft_transport_claim((struct pbft_transport *)t);
	return t->port.fd;
}

u64 pbft_transport_deadline(const struct pbft_transport *t)
{
	if (!t)
		return U64_MAX;
	return list_empty(&t->active) && !port_is_forked(&t->port) ? t->check_at : 0;
}

/*
 * Fail all operations without sending anything, because the socket and the sessions belong to
 * another process, and this one cannot get its own.
 */
static int fail_after_fork(struct pbft_transport *t, const int *called)
{
	struct pbft_client *c;
	int count;

	list_for_each_entry(c, &t->clients, entry) {
		pbft_queue_end(&c->queue, -ESTALE);
		list_del_init(&c->active);
	}
	t->check_at = U64_MAX;
	count = *called;
	pbft_transport_sweep(t);
	return count ?: -ESTALE;
}

/* Run the event loop until a callback increments *@called, or until @wait ns have passed. */
static int run(struct pbft_transport *t, u64 wait, int *called)
{
	u64 now = now_ns();
	u64 end = wait < U64_MAX - now ? now + wait : U64_MAX;
	int count;

	if (t->calls.calling)
		return 0;
	*called = 0;
	for (;;) {
		if (!pbft_transport_claim(t))
			return fail_after_fork(t, called);
		run_iteration(t, now);
		count = *called;
		/*
		 * Also return if pbft_transport_sweep() has freed closed clients, because @called
		 * may point into one of them.
		 */
		if (pbft_transport_sweep(t) || count || now >= end)
			return count;
		pbft_transport_wait(t, end, now);
		now = now_ns();
	}
}

int pbft_transport_poll(struct pbft_transport *t, u64 wait)
{
	return t ? run(t, wait, &t->calls.called) : -EINVAL;
}

int pbft_client_poll(struct pbft_client *c, u64 wait)
{
	return c ? run(c->transport, wait, &c->queue.called) : -EINVAL;
}

int pbft_client_fd(const struct pbft_client *c)
{
	return c ? pbft_transport_fd(c->transport) : -EINVAL;
}
