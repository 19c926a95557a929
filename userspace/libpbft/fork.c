// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a child of fork() from acting for its parent.
 *
 * A transport belongs to the process that has opened it. Its copy in a child sends and receives
 * nothing. When the child first uses the copy, it gets its own socket and its own client ids
 * (session/subclient.c), and the operations from before fork() fail there with -ESTALE.
 *
 * Nothing that is in progress passes to a child, even if the parent has exited, because a worker
 * cannot be told from a daemon, and would keep the locks of a dead parent.
 *
 * If a key cannot be shared, only one process can use it. A child then takes the transport over,
 * provided that nothing is in progress on it, and that no process has used it since fork().
 * Otherwise two would give the same request number to different operations. The transport counts
 * its uses twice for that: in private memory, and in a page that stays shared after fork().
 */
#include "client_priv.h"

bool pbft_transport_is_shareable(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (!c->session.sub.enabled)
			return false;
	return true;
}

static bool is_idle(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (c->queue.owed || c->tasks)
			return false;
	return !t->calls.calling;
}

static bool claim(struct pbft_transport *t)
{
	if (port_is_forked(&t->port))
		pbft_fork_guard_adopt(&t->port.guard, pbft_transport_is_shareable(t) || !is_idle(t));
	return fork_guard_use(&t->port.guard);
}

static bool may_reopen(struct pbft_transport *t)
{
	struct pbft_client *c;

	if (t->calls.calling || !pbft_transport_is_shareable(t))
		return false;
	list_for_each_entry(c, &t->clients, entry)
		if (!pbft_queue_reserve_orphans(&c->queue))
			return false;
	return true;
}

static void reopen_client(struct pbft_client *c)
{
	pbft_queue_orphan(&c->queue);
	client_activate(c);
	pbft_channel_reseed(&c->channel);
	c->left_behind = pbft_subclient_begin(&c->session);
	c->queue.stale = c->left_behind;
	if (!c->left_behind)
		pbft_client_new_session(c, now_ns());
}

static bool reopen(struct pbft_transport *t)
{
	struct pbft_client *c;

	if (!may_reopen(t) || pbft_port_reopen(&t->port))
		return false;
	t->generation++;
	if (t->follow)
		pbft_cert_fetch_end(&t->follow->ask);
	pbft_subclient_leave_parent(&t->sessions);
	list_for_each_entry(c, &t->clients, entry)
		reopen_client(c);
	return true;
}

bool pbft_transport_claim(struct pbft_transport *t)
{
	return claim(t) || reopen(t);
}

bool pbft_client_claim(struct pbft_client *c)
{
	return port_is_ours(&c->transport->port) || pbft_transport_claim(c->transport);
}

u32 pbft_client_generation(const struct pbft_client *c)
{
	return c->transport->generation;
}

void pbft_client_count_tasks(struct pbft_client *c, int change)
{
	c->tasks += change;
}
