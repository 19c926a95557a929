// SPDX-License-Identifier: GPL-2.0
/*
 * Tracks each client's position, meaning its session and next operation number, as it will be once
 * all committed batches have executed. The application reaches the same positions when it executes
 * those batches, because it uses the same function (base/session.c).
 *
 * A request stops being pending, and its client counts as served, as soon as the request commits.
 * So even if our application is slow, a client that has its replies from other replicas can send us
 * further requests.
 *
 * The positions also decide whether we may promise a client that its committed request will execute
 * (logged.c). So every batch must be applied to them exactly once. They are marked as unknown when
 * that is impossible, or when the application's state is replaced.
 */
#include "core/internal.h"

static void ordered(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it)
{
	struct pbft_pending *p;

	pbft_client_renewed(c, cl, it->session);
	p = cl->pend_count ? pbft_pending_find(cl, it->session, it->t) : NULL;
	if (p)
		pbft_pending_remove(c, cl, p);
	pbft_client_served(c, cl);
}

static void record_logged_seq(struct pbft_core *c, struct pbft_client *cl,
			      const struct pbft_batch_item *it, u64 seq)
{
	u32 i = it->t % PBFT_CLIENT_WINDOW;

	if (!(it->msg->flags & PBFT_REQUEST_LOGGED)) {
		cl->logged_at[i] = 0;
		return;
	}
	cl->logged_at[i] = seq;
	cl->sent &= ~BIT_ULL(i);
	c->logged.asked = max(c->logged.asked, seq);
	c->logged.scanned = min(c->logged.scanned, seq - 1);
	pbft_trigger(c, PBFT_TRIGGER_LOGGED_OP);
}

u64 pbft_committed_batch_of(const struct pbft_client *cl, u64 session, u64 t)
{
	if (!cl->committed_known || session != cl->committed_session.session || t >= cl->committed_session.next ||
	    t + PBFT_CLIENT_WINDOW < cl->committed_session.next)
		return 0;
	if (session == cl->fresh.session && t < cl->fresh.next)
		return 0;
	return cl->logged_at[t % PBFT_CLIENT_WINDOW];
}

static void take(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it,
		 u64 seq)
{
	bool next = it->session == cl->committed_session.session && it->t == cl->committed_session.next;

	if (!next &&
	    pbft_session_check(&cl->committed_session, it->session, it->t) != PBFT_SESSION_EXECUTE)
		return;
	pbft_session_advance(&cl->committed_session);
	record_logged_seq(c, cl, it, seq);
	ordered(c, cl, it);
}

/*
 * Advance the next operation number of each client that has a request in @batch. That batch and all
 * earlier ones must be committed.
 */
void pbft_committed_advance(struct pbft_core *c, const struct pbft_batch *batch)
{
	u32 i;

	for (i = 0; i < batch->count; i++) {
		struct pbft_client *cl = pbft_client_find(c, batch->items[i].client);

		if (cl && cl->committed_known)
			take(c, cl, &batch->items[i], batch->seq);
	}
}

/*
 * The application has executed the client's operation @t in batch @seq. Take t + 1 as the client's
 * next operation, and advance that number past the client's requests in the later batches that are
 * already committed.
 *
 * Batch @seq may have contained only a duplicate of operation @t, which first executed earlier.
 * Then up to PBFT_CLIENT_WINDOW later operations have executed too, and some may have failed for
 * lack of space. So set cl->fresh such that those operations get no reply on commit (LOGGED), which
 * would promise their success.
 */
void pbft_committed_learn(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t, u64 seq)
{
	u32 i;

	cl->committed_known = true;
	cl->committed_session.session = session;
	cl->committed_session.next = t + 1;
	cl->fresh.session = session;
	cl->fresh.next = t + PBFT_CLIENT_WINDOW;
	while (cl->committed_known && seq++ < c->last_committed) {
		const struct pbft_slot *s = pbft_slot(c, seq);

		cl->committed_known = pbft_slot_done(c, s);
		for (i = 0; s && i < pbft_batch_count(s->cbatch); i++)
			if (s->cbatch->items[i].client == cl->id)
				take(c, cl, &s->cbatch->items[i], seq);
	}
}

/*
 * Forget which operation number each client has reached in the committed batches. That is necessary
 * when we have skipped batches or the application's state was damaged. cl->next, which follows the
 * last operation that we saw executed, remains valid as a lower bound.
 */
void pbft_committed_reset(struct pbft_core *c)
{
	struct pbft_client *cl;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++)
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			cl->committed_known = false;
			cl->next_stale = cl->session != 0;
			memset(&cl->lookup, 0, sizeof(cl->lookup));
		}
}
