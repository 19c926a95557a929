// SPDX-License-Identifier: GPL-2.0
/*
 * Tentative execution (protocol.rst, "Tentative execution"; section 5.1 of the paper). The
 * application gets a batch as soon as we vote for it and all earlier ones are committed. Its
 * replies leave when it is prepared. Clients accept a quorum of tentative replies from one view,
 * because the batch is then prepared by a quorum and every later view orders it again. A replica
 * that leaves the view undoes the batch anyway, because it cannot know whether there is a quorum.
 *
 * A tentative batch does not count as executed until it is committed. Until then sessions, cached
 * replies and the log head do not change.
 *
 * The batch executes while the PREPAREs travel and the journal is flushed. Nothing that shows its
 * results leaves before our PREPARED record is durable.
 */
#include "core/internal.h"

/* Does a client wait for a result from batch @b? The others get LOGGED replies at the commit. */
static bool has_result_awaited(const struct pbft_core *c, const struct pbft_batch *b)
{
	u32 i;

	for (i = 0; i < b->count; i++)
		if (!(b->items[i].msg->flags & PBFT_REQUEST_LOGGED))
			return true;
	return b->seq > c->logged.space_until;
}

/*
 * The slot after the last delivered batch, if it may be executed tentatively now. An application
 * that is still busy with earlier batches would not answer it any sooner.
 */
static struct pbft_slot *candidate(struct pbft_core *c)
{
	struct pbft_slot *s;

	if (c->tentative.seq || c->tentative.owed || c->fetching || c->stopped || c->pending ||
	    c->executed.seq != c->delivered.seq || c->delivered.seq < c->tentative.paused_until)
		return NULL;
	s = pbft_slot(c, c->delivered.seq + 1);
	if (!s || !(c->tentative.at_vote ? s->voted : s->prepared) || pbft_disks_hold(&c->disks, s->seq))
		return NULL;
	return s->batch && !s->committed && has_result_awaited(c, s->batch) ? s : NULL;
}

/*
 * Have the application execute the next batch before it commits. The application can undo the
 * batch if it does not commit.
 */
void pbft_tentative_next(struct pbft_core *c)
{
	struct pbft_tentative *a = &c->tentative;
	struct pbft_slot *s = candidate(c);

	if (!s)
		return;
	c->app_progress = c->now;
	a->began = c->now;
	a->seq = s->seq;
	a->d = s->d;
	a->batch = pbft_batch_get(s->batch);
	a->head = c->delivered;
	a->answered = false;
	a->replied = false;
	pbft_head_next(&a->head, &a->d, a->batch);
	c->cnt.tentative++;
	pbft_apply(c, PBFT_OUT_TENTATIVE, &a->head, &a->d, a->batch, a->at_vote ? 0 : s->p_at);
}

/*
 * A READ that arrived at the time @arrived must wait until the tentative batch commits. Without
 * tentative execution it would have been answered at once, unless it arrived before that batch and
 * was waiting for a change. To spare further READs, execute the next log window after the commit.
 */
void pbft_tentative_delays_read(struct pbft_core *c, u64 arrived)
{
	if (arrived >= c->tentative.began)
		c->tentative.paused_until = c->tentative.seq + c->cfg.l;
}

/* ---- tentative replies ---------------------------------------------------- */

/* Build the reply to a tentatively executed request. */
static struct pbft_buf *answer(struct pbft_core *c, const struct pbft_batch_item *it,
			       u64 seq, const struct pbft_result *res)
{
	struct pbft_buf *reply;

	if (!pbft_client_find(c, it->client))
		return NULL;
	reply = pbft_reply_build(c, it, seq, res, NULL);
	c->cnt.replies++;
	if (!reply)
		c->cnt.out_dropped++;
	else if (pbft_status_executed(res->status))
		((struct pbft_reply *)reply->data)->flags |= PBFT_REPLY_TENTATIVE;
	return reply;
}

/*
 * Send the replies of the tentative batch, whose slot is @s, if it has both executed and prepared.
 * Hold back a rejection, such as PBFT_ST_OUT_OF_ORDER, until the batch commits, because the client
 * would treat it as final. Rejections are too rare for that delay to matter.
 */
void pbft_tentative_reply(struct pbft_core *c, const struct pbft_slot *s)
{
	struct pbft_tentative *a = &c->tentative;
	u32 i;

	if (!a->answered || !s || !s->prepared || !pbft_digest_eq(&s->d, &a->d))
		return;
	a->replied = true;
	for (i = 0; i < a->batch->count; i++)
		if (a->answers[i].reply && pbft_status_executed(a->answers[i].status))
			pbft_reply_send(c, s->p_at, &a->batch->items[i], a->answers[i].reply);
}

int pbft_tentative_executed(struct pbft_core *c, const struct pbft_result *results,
			    u32 count)
{
	struct pbft_tentative *a = &c->tentative;
	u32 i;

	c->app_progress = c->now;
	if (a->owed) {
		a->owed = 0;
		return 0;
	}
	if (!pbft_results_ok(a->batch, results, count))
		return -EINVAL;
	a->answered = true;
	pbft_schedule_executed(c, a->batch, results);
	for (i = 0; i < count; i++) {
		a->answers[i].status = results[i].status;
		a->answers[i].reply = answer(c, &a->batch->items[i], a->seq, &results[i]);
	}
	pbft_tentative_reply(c, pbft_slot(c, a->seq));
	return 0;
}

/* ---- committing the tentative batch ---------------------------------------- */

/*
 * The tentative batch has committed. Count it as executed, cache its replies, and send the
 * replies that have not left yet.
 */
static void answer_final(struct pbft_core *c, struct pbft_tentative *a, u64 after)
{
	u32 i;

	c->answered = a->seq;
	c->executed = a->head;
	c->executed_after = max(c->executed_after, after);
	pbft_trigger_executed(c);
	for (i = 0; i < a->batch->count; i++) {
		const struct pbft_batch_item *it = &a->batch->items[i];
		struct pbft_buf *reply = a->answers[i].reply;
		u8 status = a->answers[i].status;

		a->answers[i].reply = NULL;
		if (reply && !a->replied)
			((struct pbft_reply *)reply->data)->flags &= ~PBFT_REPLY_TENTATIVE;
		if (reply && (!a->replied || !pbft_status_executed(status)))
			pbft_reply_send(c, c->executed_after, it, reply);
		pbft_replied(c, it, a->seq, status, reply);
	}
}

/*
 * The application has a tentative batch, and slot @s has now committed at the same sequence number.
 * If the two batches are the same, return true. If they differ, undo the tentative batch and return
 * false.
 */
bool pbft_tentative_final(struct pbft_core *c, struct pbft_slot *s)
{
	struct pbft_tentative *a = &c->tentative;

	if (!pbft_digest_eq(&a->d, &s->cd)) {
		pbft_tentative_undo(c);
		return false;
	}
	/* The commit may count our own COMMIT, so all that depends on it waits for that record. */
	s->confirm_after = pbft_slot_after(c, s);
	pbft_apply(c, PBFT_OUT_CONFIRM, &a->head, &a->d, NULL, s->confirm_after);
	if (a->answered)
		answer_final(c, a, s->confirm_after);
	pbft_tentative_clear(a);
	return true;
}
