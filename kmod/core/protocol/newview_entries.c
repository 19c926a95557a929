// SPDX-License-Identifier: GPL-2.0
/*
 * The entries of a NEW-VIEW are the sequence numbers that it decides. This file pre-prepares each
 * entry as soon as it is within the window and its batch has arrived.
 */
#include "core/internal.h"

/*
 * May we pre-prepare batch @b, which the NEW-VIEW lists? Being listed is not enough. A Byzantine
 * replica can get a batch with forged requests past conditions A1 and A2 (newview_decide.c). A2
 * asks for f + 1 replicas that support the batch, but also counts replicas that never saw it and
 * pre-prepared two other digests at its sequence number.
 *
 * So we need proof that a correct replica has authenticated the requests. It suffices if we have
 * authenticated them ourselves, if f + 1 VIEW-CHANGEs list the batch as pre-prepared, or if f
 * backups prepare it now, which makes f + 1 with the primary.
 *
 * The batch's timestamp may be forged too, so unless f + 1 VIEW-CHANGEs list the batch, check that
 * the timestamp is not in the future. It may be arbitrarily old, because a genuine batch may have
 * been proposed long ago.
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
 * The NEW-VIEW conflicts with the batch that we have committed in slot @s. If our batch committed
 * in an earlier view, more than f replicas must be faulty, so stop the replica. If it committed in
 * this view or a later one, the conflict is possible with at most f faults: a faulty primary may
 * build two valid NEW-VIEWs for this view, or we may lag and have learned of a commit in a later
 * view.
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
			 * We cannot accept our copy of the batch, so fetch it again. Another copy
			 * may have client MACs that are valid for us. If instead the batch's
			 * timestamp was too far ahead, our clock may have caught up by the time
			 * that the copy arrives.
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
 * Pre-prepare the batches that the current NEW-VIEW lists. If we are the new primary, send the
 * NEW-VIEW afterwards.
 *
 * The NEW-VIEW is the primary's vote for those batches, so it is sent only once they are all
 * durably recorded as pre-prepared. Otherwise, after a crash, the primary's next VIEW-CHANGE could
 * omit them, although the following view may depend on their being listed.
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
