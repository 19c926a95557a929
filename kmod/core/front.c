// SPDX-License-Identifier: GPL-2.0
/*
 * The front: where each client's session stands after all that is committed. When the
 * application executes, it decides the same by the same function (session.c).
 *
 * A request that is ordered for good needs no place here, and its client has been served. So an
 * application that lags keeps no client waiting that has its answers from other replicas.
 *
 * The front forgets everything when the state is another one.
 */
#include "internal.h"

static void ordered(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it)
{
	struct pbft_pending *p;

	pbft_client_renewed(c, cl, it->session);
	p = cl->pend_count ? pbft_pending_find(cl, it->session, it->t) : NULL;
	if (p)
		pbft_pending_remove(c, cl, p);
	pbft_client_served(c, cl);
}

static void take(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it)
{
	bool next = it->session == cl->front.session && it->t == cl->front.next;

	if (!next &&
	    pbft_session_check(&cl->front, it->session, it->t) != PBFT_SESSION_EXECUTE)
		return;
	pbft_session_advance(&cl->front);
	ordered(c, cl, it);
}

/* @batch is committed, like all before it. */
void pbft_front_advance(struct pbft_core *c, const struct pbft_batch *batch)
{
	u32 i;

	for (i = 0; i < batch->count; i++) {
		struct pbft_client *cl = pbft_client_find(c, batch->items[i].client);

		if (cl && cl->front_known)
			take(c, cl, &batch->items[i]);
	}
}

/*
 * The application executed it in batch @seq. Later batches are committed already: look at them
 * once more.
 */
void pbft_front_learn(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t, u64 seq)
{
	u32 i;

	cl->front_known = true;
	cl->front.session = session;
	cl->front.next = t + 1;
	while (seq++ < c->last_committed) {
		const struct pbft_slot *s = pbft_slot(c, seq);

		for (i = 0; s && i < pbft_batch_count(s->cbatch); i++)
			if (s->cbatch->items[i].client == cl->id)
				take(c, cl, &s->cbatch->items[i]);
	}
}

/*
 * Batches were passed over, or the application's state was wrong. So sessions are where we saw
 * them, or further.
 */
void pbft_fronts_forget(struct pbft_core *c)
{
	struct pbft_client *cl;
	u32 i;

	for (i = 0; i < PBFT_CLIENT_BUCKETS; i++)
		for (cl = c->clients[i]; cl; cl = cl->hash_next) {
			cl->front_known = false;
			cl->unsure = cl->session != 0;
		}
}
