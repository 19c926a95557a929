// SPDX-License-Identifier: GPL-2.0
/*
 * What is committed, in order: clients' sessions move on, and the application gets the
 * batches.
 */
#include "internal.h"

void pbft_advance_committed(struct pbft_core *c)
{
	struct pbft_slot *s;

	while (pbft_slot_done(c, (s = pbft_slot(c, c->last_committed + 1)))) {
		c->last_committed++;
		c->committed_after = max(c->committed_after, pbft_slot_after(c, s));
		c->commit_progress = c->now;
		c->quorum_lost = false;
		c->cnt.batches++;
		if (!s->cbatch) {
			c->cnt.batches_null++;
			/* an idle view that lasts is as good a sign as K batches */
			if (!c->pending && !pbft_within(c, c->entered, c->cfg.t_max))
				c->v_progress = c->view;
			continue;
		}
		c->cnt.ops += s->cbatch->count;
		pbft_front_advance(c, s->cbatch);
		if (++c->view_batches == c->cfg.k)
			c->v_progress = c->view;
	}
}

void pbft_deliver(struct pbft_core *c)
{
	while (c->bound && !c->fetching && !c->stopped &&
	       c->delivered.seq < c->last_committed) {
		struct pbft_slot *s = pbft_slot(c, c->delivered.seq + 1);

		if (!s || !s->committed ||
		    (!s->cbatch && !pbft_digest_eq(&s->cd, &c->null_d)))
			break;
		if (c->executed.seq == c->delivered.seq)
			c->app_progress = c->now;	/* it was idle */
		pbft_head_next(&c->delivered, &s->cd, s->cbatch);
		s->head = c->delivered;
		s->delivered = true;
		if (!c->ahead.seq || !pbft_tentative_final(c, s))
			pbft_apply(c, PBFT_OUT_APPLY, &s->head, &s->cd, s->cbatch,
				   pbft_slot_after(c, s));
		if (s->seq % c->cfg.k == 0)
			pbft_ask(c, PBFT_OUT_SNAPSHOT, s->seq);
	}
	if (c->ahead.allowed)
		pbft_tentative_next(c);
}
