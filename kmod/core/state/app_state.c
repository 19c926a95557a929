// SPDX-License-Identifier: GPL-2.0
/* The application's position in the log: delivery, undoing a tentative batch, state transfer. */
#include "core/internal.h"

/*
 * Advance @head by one batch. Its time becomes the timestamp of @batch, but rises by at least 1 ns.
 * A null batch leaves the time unchanged.
 */
void pbft_head_next(struct pbft_log_head *head, const struct pbft_digest *d,
		    const struct pbft_batch *batch)
{
	head->seq++;
	pbft_chain_next(&head->chain, head->seq, d);
	if (batch)
		head->time = max(head->time + 1, batch->time);
}

void pbft_apply(struct pbft_core *c, u8 type, const struct pbft_log_head *head,
		const struct pbft_digest *d, struct pbft_batch *batch, u64 after)
{
	struct pbft_out *out = pbft_emit(c, type);

	if (!out)
		return;
	out->head = *head;
	out->view = c->view;
	out->after = after;
	out->digest = *d;
	if (batch)
		out->batch = pbft_batch_get(batch);
}

bool pbft_results_ok(const struct pbft_batch *batch, const struct pbft_result *results,
		       u32 count)
{
	u32 i;

	if (count != pbft_batch_count(batch))
		return false;
	for (i = 0; i < count; i++)
		if (results[i].len > PBFT_OP_MAX)
			return false;
	return true;
}

/* ---- ending the tentative execution of a batch ---------------------------- */

void pbft_tentative_clear(struct pbft_tentative *a)
{
	u32 i;

	for (i = 0; a->answered && i < a->batch->count; i++) {
		pbft_buf_put(a->answers[i].reply);
		a->answers[i].reply = NULL;
	}
	pbft_batch_put(a->batch);
	a->batch = NULL;
	a->answered = false;
	a->seq = 0;
}

void pbft_tentative_undo(struct pbft_core *c)
{
	struct pbft_tentative *a = &c->tentative;

	if (!a->seq)
		return;
	if (!a->answered)
		a->owed = a->seq;
	c->cnt.undone++;
	/* a client may have seen this batch's result, so no earlier state may answer a READ */
	c->read_floor = max(c->read_floor, a->seq);
	pbft_emit_task(c, PBFT_OUT_UNDO, a->seq);
	pbft_tentative_clear(a);
}

void pbft_tentative_discard(struct pbft_core *c)
{
	struct pbft_tentative *a = &c->tentative;

	a->owed = 0;
	if (!a->seq)
		return;
	c->read_floor = max(c->read_floor, a->seq);
	pbft_tentative_clear(a);
}

/* ---- state transfer ------------------------------------------------------- */

void pbft_request_state(struct pbft_core *c)
{
	struct pbft_out *out;

	if (!c->bound || c->fetch_asked || !c->fetch.seq)
		return;
	c->fetch_asked = true;
	c->fetch_since = c->now;
	c->fetch_timeout = min(2 * max(c->fetch_timeout, c->cfg.t_base), c->cfg.t_max);
	out = pbft_emit(c, PBFT_OUT_FETCH_STATE);
	if (!out)
		return;
	out->digest = c->fetch.app;
	/*
	 * let the application ask all peers, because those that sent a CHECKPOINT for this state
	 * may have lost it, and others may have it by now
	 */
	out->to = pbft_others(c);
	out->head.seq = c->fetch.seq;
	out->head.time = c->fetch.time;
	out->head.chain = c->fetch.chain;
}

/*
 * Start a state transfer to checkpoint @target. A transfer in progress switches to @target only if
 * that checkpoint is newer.
 */
void pbft_set_fetch_target(struct pbft_core *c, const struct pbft_ck_claim *target)
{
	if (c->fetching && target->seq <= c->fetch.seq) {
		pbft_request_state(c);
		return;
	}
	pbft_tentative_undo(c);
	c->fetching = true;
	c->fetch = *target;
	c->fetch_asked = false;
	c->cnt.state_fetches++;
	pbft_event(c, PBFT_EV_BEHIND, target->seq, 0);
	pbft_request_state(c);
}
