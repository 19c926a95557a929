// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps clients working across membership changes, each of which begins a new epoch (members.rst).
 * When replies are overdue, the transport asks the voters for the certificate that ends the current
 * epoch. If it gets one, all its clients switch to the new members and retransmit their outstanding
 * requests. They keep their sessions and request numbers, so nothing executes twice.
 */
#include <stdlib.h>

#include "client_priv.h"

static void move_client(struct pbft_client *c, u64 now)
{
	const int rc = pbft_client_follow(c, c->channel.private_key);

	/*
	 * Resend the requests only if we could derive keys for the new epoch. If not, move() fails
	 * this client's operations later.
	 */
	if (!rc)
		pbft_client_restart(c, now);
	c->left_behind = rc;
	client_activate(c);
}

/*
 * Switch the transport and its clients to the epoch @next. Return false if memory runs out. The
 * steps that can fail come first, and callbacks run last.
 */
static bool move(struct pbft_transport *t, struct pbft_cluster *next, u64 now)
{
	struct pbft_client *c;

	pbft_port_flush(&t->port);
	list_for_each_entry(c, &t->clients, entry)
		if (pbft_client_reserve(c, next->n_replicas))
			return false;
	if (pbft_port_follow(&t->port, next))
		return false;
	pbft_session_forget_reports(&t->sessions);
	free(t->owners);
	t->owners = NULL;
	list_for_each_entry(c, &t->clients, entry)
		move_client(c, now);
	pbft_cluster_close(t->follow->cluster);
	t->follow->cluster = next;
	list_for_each_entry(c, &t->clients, entry)
		if (c->left_behind)
			pbft_queue_end(&c->queue, c->left_behind);
	return true;
}

static bool receive_cert(struct pbft_transport *t, u64 now)
{
	struct pbft_cluster *next = pbft_cert_fetch_epoch(&t->follow->ask, t->port.cluster, now);

	if (next && move(t, next, now))
		return true;
	pbft_cluster_close(next);
	return false;
}

static bool any_client_waits(const struct pbft_transport *t)
{
	const struct pbft_client *c;

	list_for_each_entry(c, &t->clients, entry)
		if (queue_waits(&c->queue))
			return true;
	return false;
}

/*
 * Choose the voters to ask whether the epoch has ended. One answer suffices, and queries add load
 * to a cluster that is merely slow. So until Timeout has passed, ask only a quarter of the voters
 * at a time, in rotation. Each client starts at a different voter.
 */
static u64 voters_to_query(struct pbft_transport *t, u64 now)
{
	const struct pbft_client *first = list_first_entry(&t->clients, struct pbft_client, entry);
	const u32 n = t->port.cluster->n_replicas;
	u64 who = 0;

	if (now - t->follow->since >= t->port.cluster->cfg.t_base)
		return U64_MAX;
	for (u32 i = 0; i < DIV_ROUND_UP(n, 4); i++)
		who |= BIT_ULL((first->channel.id + t->follow->turn++) % n);
	return who;
}

void pbft_transport_track_epoch(struct pbft_transport *t, u64 now)
{
	const u64 t_base = t->port.cluster->cfg.t_base;
	const u64 least = max_t(u64, t_base / 16, 10 * NSEC_PER_MSEC);
	const bool waits = any_client_waits(t);
	struct follow *f = t->follow;

	if (!waits || !f->since || t->calls.answered) {
		pbft_cert_fetch_end(&f->ask);
		f->since = waits ? now : 0;
		f->ask_at = waits ? now + least : U64_MAX;
	} else if (receive_cert(t, now)) {
		f->since = now;
		/* Ask again at once, because the new epoch may have ended too. */
		f->ask_at = now;
	}
	if (now >= f->ask_at) {
		pbft_cert_fetch_from(&f->ask, t->port.cluster, voters_to_query(t, now),
				     pbft_cert_id(t->port.cluster, PBFT_CERT_EPOCH), now);
		f->ask_at = now + max(least, min((now - f->since) / 4, 8 * t_base));
	}
	t->calls.answered = false;
	t->sessions.reached = f->ask.reached;
	f->check_at = min(f->ask_at, pbft_cert_fetch_deadline(&f->ask, now));
	t->check_at = min(t->check_at, f->check_at);
}
