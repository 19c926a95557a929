// SPDX-License-Identifier: GPL-2.0
/*
 * The client queues. A client is on core->waiting while it has a request that the primary must
 * order, and on its key's list when its next request in sequence has arrived.
 */
#include "core/internal.h"

/* Return the client's first pending request from number @t on that may be proposed, or NULL. */
static struct pbft_pending *first_eligible(struct pbft_core *c,
					   struct pbft_client *cl, u64 t)
{
	for (t = max(t, cl->pend_low); t < cl->pend_low + PBFT_CLIENT_WINDOW; t++) {
		struct pbft_pending *p = &cl->pending[t % PBFT_CLIENT_WINDOW];

		if (p->buf && p->t == t && pbft_pending_eligible(c, cl, p))
			return p;
	}
	return NULL;
}

/*
 * Return the client's first request that the primary is obliged to order, or NULL. Skip requests
 * that have already executed, and those that too few replicas could authenticate. A request counts
 * even if its predecessors are missing. The primary orders it after a while, and the application
 * then rejects it as out of order.
 */
struct pbft_pending *pbft_client_owed(struct pbft_core *c, struct pbft_client *cl)
{
	return cl->pend_count ?
	       first_eligible(c, cl, pbft_committed_next(cl, cl->pend_session)) : NULL;
}

/*
 * Restart the client's request timer. Stop it instead if the client has no request that the primary
 * must order, or if the client has caused too many view changes.
 */
void pbft_client_wait(struct pbft_core *c, struct pbft_client *cl)
{
	list_del_init(&cl->wait_node);
	if (!pbft_client_owed(c, cl) || !pbft_client_may_blame(c, cl))
		return;
	cl->wait_since = c->now;
	list_add_tail(&cl->wait_node, &c->waiting);
}

/*
 * A timeout of this client's request caused a view change, and the client has now been served. If
 * the old proposer has been silent ever since, the fault was the proposer's, so do not count that
 * view change against the client. A faulty client cannot exploit this, because it cannot silence a
 * correct replica.
 */
static void clear_blame(struct pbft_core *c, struct pbft_suspicion *key)
{
	if (!c->pending && c->view > key->expired_view &&
	    c->peers[__ffs64(key->proposer)].heard < key->expired)
		key->views_waited--;
	key->proposer = 0;
}

void pbft_client_served(struct pbft_core *c, struct pbft_client *cl)
{
	if (unlikely(cl->owner->suspicion.proposer))
		clear_blame(c, &cl->owner->suspicion);
	if (cl->suspected)
		pbft_suspicion_expire(c, cl);
	pbft_client_wait(c, cl);
}

/*
 * An application has bound, or has installed a fetched state. Restart the request timers, so that
 * the time without a working application does not count against the primary. If we have entered the
 * view, also restart the view-change timer, which keeps running until the new view has made
 * progress (check_view_progress() in timer.c).
 */
void pbft_timers_on_bind(struct pbft_core *c)
{
	struct pbft_client *cl;

	list_for_each_entry(cl, &c->waiting, wait_node)
		cl->wait_since = c->now;
	if (!c->pending && c->vc_timer)
		c->vc_timer = c->now;
}

/* ---- choosing the clients whose requests are proposed next ---------------- */

/* Queue the client for the next batch if we have received its next request in sequence. */
void pbft_client_proposable(struct pbft_core *c, struct pbft_client *cl)
{
	struct pbft_pending *p;

	if (!list_empty(&cl->prop_node) || !cl->pend_count)
		return;
	if (cl->prop_session != cl->pend_session) {
		u64 next = pbft_committed_next(cl, cl->pend_session);

		if (!next && cl->pend_low != 1)
			return;
		cl->prop_next = next ? next : 1;
		cl->prop_session = cl->pend_session;
	}
	/*
	 * Skip the requests that have already executed, but stop at one that is still pending. Such
	 * a request was queued to be ordered a second time, for a replica or client that has missed
	 * its execution.
	 */
	while (cl->session == cl->prop_session && cl->prop_next < cl->next &&
	       !pbft_pending_find(cl, cl->prop_session, cl->prop_next))
		cl->prop_next++;
	p = pbft_pending_find(cl, cl->prop_session, cl->prop_next);
	if (!p || !pbft_pending_eligible(c, cl, p))
		return;
	if (list_empty(&cl->key->ready))
		list_move_tail(&cl->key->turn_node, &c->schedule.ready);
	list_add_tail(&cl->prop_node, &cl->key->ready);
}

/*
 * Batch @b is in flight at @seq. For each client in it, advance the number of the next request to
 * propose, so that we do not propose these requests again.
 */
void pbft_clients_proposed(struct pbft_core *c, const struct pbft_batch *b, u64 seq)
{
	u32 i;

	for (i = 0; i < pbft_batch_count(b); i++) {
		const struct pbft_batch_item *it = &b->items[i];
		struct pbft_client *cl = pbft_client_find(c, it->client);

		if (!cl || (cl->prop_session != it->session &&
			    cl->pend_session > it->session))
			continue;
		if (cl->prop_session != it->session) {
			cl->prop_session = it->session;
			cl->prop_next = it->t;
		}
		if (it->t >= cl->prop_next && it->t < cl->prop_next + PBFT_CLIENT_WINDOW)
			cl->prop_next = it->t + 1;
		cl->prop_seq = max(cl->prop_seq, seq);
		list_del_init(&cl->prop_node);
		pbft_client_proposable(c, cl);
	}
}

/*
 * Continue proposing the client's requests after the last one that we know to be committed, not
 * after the last executed one, because our application may lag.
 */
static void propose_from_start(struct pbft_core *c, struct pbft_client *cl)
{
	list_del_init(&cl->prop_node);
	cl->prop_session = cl->committed_known ? max(cl->session, cl->committed_session.session) : cl->session;
	cl->prop_next = pbft_committed_next(cl, cl->prop_session);
	cl->prop_seq = 0;
	cl->key->proposed_seq = 0;
	pbft_client_proposable(c, cl);
}

/* Return the first sequence number that is not executed yet and that the log can still hold. */
static u64 first_unexecuted(const struct pbft_core *c)
{
	return max(c->executed.seq, c->h > c->cfg.l ? c->h - c->cfg.l : 0) + 1;
}

/*
 * Rebuild the client queues for a new view. Request timers count from the start of the view change.
 */
void pbft_clients_new_view(struct pbft_core *c)
{
	u64 seq, since = c->vc_timer ? c->vc_timer : c->now;
	struct pbft_client *cl;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++) {
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			propose_from_start(c, cl);
			pbft_client_wait(c, cl);
			cl->wait_since = since;
		}
	}
	for (seq = first_unexecuted(c); seq <= min(c->max_seen, pbft_high(c)); seq++) {
		struct pbft_slot *s = pbft_slot(c, seq);

		if (s && s->committed)
			pbft_clients_proposed(c, s->cbatch, seq);
	}
}

/*
 * Rebuild the queues of clients with pending requests after a state transfer. Call
 * pbft_committed_reset() first.
 */
void pbft_clients_reset(struct pbft_core *c)
{
	struct pbft_client *cl;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++) {
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			propose_from_start(c, cl);
			pbft_client_wait(c, cl);
		}
	}
}

/*
 * Queue for proposal each client that has pending requests but none in flight. Propose a pending
 * request even if earlier requests seem to be missing, because we may not know the client's next
 * request number, for example after a restart.
 */
void pbft_clients_rescan(struct pbft_core *c)
{
	struct pbft_client *cl;
	struct pbft_pending *p;
	bool gap;
	u32 i;

	for (i = 0; c->pending_total && i < PBFT_CLIENT_BUCKETS; i++) {
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			if (!cl->pend_count || !list_empty(&cl->prop_node) ||
			    cl->prop_seq > c->executed.seq)
				continue;
			p = first_eligible(c, cl, 0);
			if (!p)
				continue;
			gap = cl->session == cl->pend_session && !cl->next_stale &&
			      p->t > cl->next;
			if (gap && pbft_within(c, p->arrived, c->cfg.t_base / 2))
				continue;
			if (pbft_within(c, p->arrived, c->cfg.t_resend))
				continue;
			cl->prop_session = cl->pend_session;
			cl->prop_next = p->t;
			pbft_client_proposable(c, cl);
		}
	}
}

/*
 * Another replica has proposed batch @b, so we need not propose its requests again. Skip a request
 * only if it is the next one in its client's session. Otherwise a faulty replica could propose a
 * later request to make us skip the earlier ones.
 */
static void proposed_by_another(struct pbft_core *c, const struct pbft_batch *b)
{
	u32 i;

	for (i = 0; i < pbft_batch_count(b); i++) {
		const struct pbft_batch_item *it = &b->items[i];
		struct pbft_client *cl = pbft_client_find(c, it->client);

		if (!cl || it->session != cl->prop_session || it->t != cl->prop_next)
			continue;
		cl->prop_next++;
		cl->prop_seq = b->seq;
		list_del_init(&cl->prop_node);
		pbft_client_proposable(c, cl);
	}
}

/*
 * We have become the proposer. Queue each client's requests that follow those already in flight,
 * longest-waiting client first.
 */
void pbft_clients_take_over(struct pbft_core *c)
{
	struct pbft_client *cl;
	u64 seq;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++)
		for (cl = c->clients[i]; cl; cl = cl->hash_next)
			propose_from_start(c, cl);
	for (seq = first_unexecuted(c); seq < min(c->next_seq, pbft_high(c) + 1); seq++) {
		const struct pbft_slot *s = pbft_slot(c, seq);

		if (s)
			proposed_by_another(c, s->committed ? s->cbatch : s->batch);
	}
	pbft_clients_rescan(c);
	list_for_each_entry(cl, &c->waiting, wait_node) {
		if (list_empty(&cl->prop_node))
			continue;
		list_move_tail(&cl->prop_node, &cl->key->ready);
		list_move_tail(&cl->key->turn_node, &c->schedule.ready);
	}
}
