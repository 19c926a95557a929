// SPDX-License-Identifier: GPL-2.0
/*
 * Processes committed batches in order: advances client sessions and feeds the application.
 */
#include "core/base/packed.h"
#include "core/internal.h"

static void count_ops(struct pbft_core *c, const struct pbft_batch *b)
{
	u32 i;

	for (i = 0; i < b->count; i++)
		c->cnt.ops += b->items[i].msg ? pbft_request_ops(b->items[i].msg) : 1;
}

/*
 * Did slot @s commit so quickly that the base timeout is evidently long enough? It must have
 * committed within half of the base timeout, in a view that has ordered requests before. Also, no
 * pending request may have waited longer than half of that timeout. This last condition keeps the
 * timeout growing while one client starves, however fast the others are served (protocol.rst,
 * "Timers").
 */
static bool committed_promptly(struct pbft_core *c, const struct pbft_slot *s)
{
	u64 soon = c->cfg.t_base / 2;
	struct pbft_client *cl;

	if (!c->view_batches || !s->pp || s->seq <= c->nv_max ||
	    !pbft_within(c, s->pp_received_at, soon))
		return false;
	list_for_each_entry(cl, &c->waiting, wait_node) {
		const struct pbft_pending *p = pbft_client_owed(c, cl);

		if (p && !pbft_within(c, p->arrived, soon))
			return false;
	}
	return true;
}

/*
 * Should the commit of slot @s reset the view-change timeout to its base value? Yes in three cases:
 * the batch committed promptly, or the view has now ordered a whole checkpoint interval of batches,
 * or @s is a null batch and the view has lasted for the maximum timeout.
 */
static bool resets_backoff(struct pbft_core *c, const struct pbft_slot *s)
{
	if (committed_promptly(c, s))
		return true;
	if (s->cbatch)
		return c->view_batches + 1 == c->cfg.k;
	return !c->pending && !pbft_within(c, c->entered, c->cfg.t_max);
}

void pbft_advance_committed(struct pbft_core *c)
{
	struct pbft_slot *s;

	while (pbft_slot_done(c, (s = pbft_slot(c, c->last_committed + 1)))) {
		/* The empty batches of a NEW-VIEW fill gaps, and are not the proposer's choice. */
		const bool padding = !s->cbatch && s->seq > c->nv_max;

		c->last_committed++;
		c->committed_after = max(c->committed_after, pbft_slot_after(c, s));
		pbft_disks_committed(c, padding);
		c->commit_progress = c->now;
		c->quorum_lost = false;
		c->cnt.batches++;
		if (unlikely(c->pace.left_out))
			pbft_forward_committed(c);
		if (unlikely(c->v_progress != c->view) && resets_backoff(c, s))
			c->v_progress = c->view;
		if (padding) {
			pbft_pace_padded(c);
			pbft_schedule_padded(c);
		}
		if (!s->cbatch) {
			c->cnt.batches_null++;
			continue;
		}
		count_ops(c, s->cbatch);
		pbft_pace_committed(c, s->cbatch);
		pbft_schedule_committed(c, s->cbatch);
		pbft_committed_advance(c, s->cbatch);
		c->view_batches++;
	}
}

void pbft_deliver(struct pbft_core *c)
{
	while (c->bound && !c->fetching && !c->stopped &&
	       c->delivered.seq < c->last_committed) {
		struct pbft_slot *s = pbft_slot(c, c->delivered.seq + 1);

		if (!s || !s->committed || pbft_disks_hold(&c->disks, s->seq) ||
		    (!s->cbatch && !pbft_digest_eq(&s->cd, &c->null_d)))
			break;
		if (c->executed.seq == c->delivered.seq)
			/* The application was idle: its timeout starts now. */
			c->app_progress = c->now;
		pbft_head_next(&c->delivered, &s->cd, s->cbatch);
		s->head = c->delivered;
		s->delivered = true;
		if (!c->tentative.seq || !pbft_tentative_final(c, s))
			pbft_apply(c, PBFT_OUT_APPLY, &s->head, &s->cd, s->cbatch,
				   pbft_slot_after(c, s));
		if (s->seq % c->cfg.k == 0)
			pbft_snapshot_ask(c, s->seq);
	}
	if (c->tentative.allowed)
		pbft_tentative_next(c);
}
