// SPDX-License-Identifier: GPL-2.0
/*
 * The entries of a NEW-VIEW are the sequence numbers that it decides. This file pre-prepares each
 * entry as soon as it is within the window and its batch has arrived.
 */
#include "core/internal.h"

/*
 * May we pre-prepare batch @b, which the NEW-VIEW lists? Conditions A1 and A2 (newview_decide.c)
 * can hold for a batch with forged requests that only a Byzantine replica lists, because A2 also
 * counts replicas that pre-prepared two other digests. So a correct replica must have authenticated
 * the requests: one of f + 1 whose VIEW-CHANGEs list the batch as pre-prepared, this replica, or
 * one of f backups that prepare it now.
 *
 * The time of such a batch may be forged too, so we check it unless f + 1 VIEW-CHANGEs list the
 * batch. There is no lower bound, because a batch that was really proposed may be arbitrarily old
 * by now.
 */
static bool entry_acceptable(struct pbft_core *c, struct pbft_slot *s,
			    struct pbft_batch *b)
{
	struct pbft_vcset set;

	/* Complete the batch with the authentic requests that clients have sent to us. */
	pbft_batch_fill(c, b);
	if (s->committed || pbft_q_find(s, &b->digest) ||
	    (pbft_batch_fits(c, b) && !pbft_time_ahead(c, b) && pbft_authentic(c, s, b)))
		return true;
	pbft_vcset_of(c, &c->nv_in, &set);
	return pbft_decide_endorsed(&set, s->seq, &b->digest);
}

/*
 * The NEW-VIEW names a different batch than the one committed here. That is impossible after a
 * quorum of COMMITs in an earlier view. It is possible if the batch committed in this view, because
 * a faulty primary may have two justified NEW-VIEWs, or in a later view, if we lag.
 */
static void contradicted(struct pbft_core *c, const struct pbft_slot *s)
{
	if (s->c_view < c->view)
		pbft_invariant_failed(c, "a new view contradicts a committed batch: more than f faulty replicas");
}

/*
 * Pre-prepare the batches that NEW-VIEW @m lists, even those already executed here, because other
 * replicas may need our vote.
 */
static void accept_entries(struct pbft_core *c, const struct pbft_new_view *m)
{
	u64 base = le64_to_cpu(m->base), seq;

	for (seq = max(c->nv_done, c->h) + 1;
	     seq <= min(c->nv_max, pbft_high(c)) && !c->stopped && !c->pending; seq++) {
		const struct pbft_digest *d = &pbft_nv_xs(m)[seq - base - 1];
		struct pbft_slot *s = pbft_slot_get(c, seq);
		struct pbft_batch *b;

		if (!s || s->pp)
			continue;
		if (!pbft_slot_agrees(s, d)) {
			contradicted(c, s);
			continue;
		}
		b = pbft_slot_body(s, d);
		if (!b && !pbft_digest_eq(d, &c->null_d)) {
			pbft_want(c, s, d, true);
		} else if (b && !entry_acceptable(c, s, b)) {
			/*
			 * We cannot accept our copy of the batch, so fetch another. Its client MACs
			 * may be valid here, or our clock may have reached the batch's timestamp by
			 * then.
			 */
			pbft_want(c, s, d, false);
		} else {
			if (s->want && pbft_digest_eq(&s->want_d, d))
				pbft_unwant(c, s);
			pbft_accept(c, s, d, b, NULL);
		}
	}
	while (c->nv_done < c->nv_max) {
		struct pbft_slot *s = pbft_slot(c, c->nv_done + 1);

		if (c->nv_done + 1 > c->h && (!s || !s->pp))
			break;
		c->nv_done++;
	}
}

/*
 * The NEW-VIEW is the primary's vote for the batches that it lists, so the primary sends it only
 * after it has pre-prepared them all and those records are durable. Otherwise a crash could erase
 * them from its next VIEW-CHANGE, where the following view may need them.
 */
void pbft_accept_entries(struct pbft_core *c)
{
	const struct pbft_new_view *m = c->nv_in.nv;

	if (c->pending || !m || c->nv_in.view != c->view || c->restoring)
		return;
	if (c->nv_done < c->nv_max)
		accept_entries(c, m);
	if (!c->nv_unsent || c->nv_done < c->nv_max || c->stopped)
		return;
	c->nv_unsent = false;
	pbft_send(c, pbft_others(c), PBFT_AUTH_VECTOR, pbft_buf_get(c->nv_in.buf));
}
