// SPDX-License-Identifier: GPL-2.0
/* Entry points for the application: binding, unbinding, and reporting results. */
#include "entry.h"

/* ---- binding -------------------------------------------------------------- */

/* Check whether an application may bind with its state at @head. Return: 0 or -errno. */
static int check_bind(struct pbft_core *c, const struct pbft_log_head *head)
{
	static const struct pbft_digest zero;
	const struct pbft_slot *s = pbft_slot(c, head->seq);

	if (c->bound)
		return -EEXIST;
	/* in a new cluster the application cannot be ahead of the log */
	if (c->cfg.genesis && head->seq > max(c->last_committed, c->fetch.seq))
		return -ESTALE;
	if (!head->seq && !pbft_digest_eq(&head->chain, &zero))
		return -EBADMSG;
	if (s && s->delivered && !pbft_digest_eq(&s->head.chain, &head->chain))
		return -EBADMSG;
	return 0;
}

int pbft_bind(struct pbft_core *c, u64 now, const struct pbft_log_head *head)
{
	u64 committed = c->last_committed;
	int err = check_bind(c, head);

	pbft_set_now(c, now);
	if (err)
		return err;
	c->bound = true;
	pbft_read_floor_raise(c);
	/* the application executed more batches, and died before it reported them */
	if (head->seq > c->executed.seq)
		pbft_committed_reset(c);
	c->delivered = *head;
	c->executed = *head;
	c->answered = head->seq;
	pbft_committed_from(c, head->seq);
	/* batches will be counted as committed a second time */
	if (c->last_committed < committed)
		pbft_committed_reset(c);
	c->app_progress = c->now;
	pbft_timers_bound(c);
	/*
	 * even if we claimed this checkpoint before, its snapshot may be lost or the state may
	 * differ
	 */
	if (head->seq && head->seq % c->cfg.k == 0)
		pbft_emit_task(c, PBFT_OUT_SNAPSHOT, head->seq);
	/* the previous application may have died with our fetch request */
	c->fetch_asked = false;
	/*
	 * the application has reached the target; during a repair its state is still the damaged
	 * one
	 */
	if (c->fetching && !c->repairing && head->seq >= c->fetch.seq)
		c->fetching = false;
	pbft_trigger(c, PBFT_TRIGGER_APPLICATION);
	pbft_finish_entry(c);
	return 0;
}

void pbft_allow_tentative(struct pbft_core *c)
{
	/* in the crash model tentative execution saves no round */
	c->ahead.allowed = c->bound && !c->cfg.crash_only;
	pbft_trigger(c, PBFT_TRIGGER_PREPARED);
	pbft_finish_entry(c);
}

void pbft_allow_logged(struct pbft_core *c, u64 room)
{
	c->logged.room = c->bound ? room : 0;
}

void pbft_unbind(struct pbft_core *c)
{
	pbft_tentative_discard(c);
	c->ahead.allowed = false;
	c->bound = false;
	c->logged.room = 0;
	c->fetch_asked = false;
}

/* ---- results -------------------------------------------------------------- */

static int executed(struct pbft_core *c, u64 seq, const struct pbft_result *results, u32 count)
{
	struct pbft_slot *s = pbft_slot(c, seq);
	u32 i;

	if (!c->bound || seq != c->answered + 1)
		return -EINVAL;
	if (c->ahead.owed == seq || (c->ahead.seq == seq && !c->ahead.answered))
		return pbft_tentative_executed(c, results, count);
	if (seq > c->delivered.seq)
		return -EINVAL;
	c->answered = seq;
	c->app_progress = c->now;
	/*
	 * the window has passed this batch, or the state is damaged: a fetched state will replace
	 * it
	 */
	if (!s || !s->delivered || seq != c->executed.seq + 1 || c->repairing)
		return 0;
	if (!pbft_results_ok(s->cbatch, results, count))
		return -EINVAL;
	c->executed = s->head;
	if (seq <= c->logged.highest_sent) {
		pbft_logged_executed(c, s->cbatch, results);
		return 0;
	}
	for (i = 0; i < count; i++)
		pbft_reply_to(c, &s->cbatch->items[i], seq, &results[i]);
	return 0;
}

static int checkpointed(struct pbft_core *c, u64 seq, const struct pbft_digest *app)
{
	struct pbft_slot *s = pbft_slot(c, seq);

	if (!c->bound || !seq || seq % c->cfg.k || seq > c->answered)
		return -EINVAL;
	if (seq > c->executed.seq || c->repairing)
		return 0;	/* stale or damaged: see executed() */
	if (seq == c->executed.seq)
		pbft_own_checkpoint(c, seq, app, &c->executed);
	else if (s && s->delivered)
		pbft_own_checkpoint(c, seq, app, &s->head);
	return 0;
}

static int installed(struct pbft_core *c, u64 seq, const struct pbft_digest *app)
{
	if (!c->bound || !c->fetching || seq > c->fetch.seq)
		return -EINVAL;
	if (seq < c->fetch.seq)
		return 0;	/* an earlier target; a newer one is being fetched */
	if (!pbft_digest_eq(app, &c->fetch.app))
		return -EINVAL;
	c->fetching = false;
	c->repairing = false;
	c->fetch_asked = false;
	c->fetch_timeout = 0;
	c->behind_since = 0;
	c->app_progress = c->now;
	c->commit_progress = c->now;
	pbft_timers_bound(c);
	pbft_read_floor_raise(c);
	c->logged.room = 0;
	c->ahead.owed = 0;
	c->delivered.seq = seq;
	c->delivered.time = c->fetch.time;
	c->delivered.chain = c->fetch.chain;
	c->executed = c->delivered;
	c->answered = seq;
	pbft_committed_from(c, seq);
	pbft_committed_reset(c);
	pbft_clients_reset(c);
	pbft_event(c, PBFT_EV_SYNCED, seq, 0);
	pbft_own_checkpoint(c, seq, app, &c->executed);
	/* the checkpoint may lie beyond the window, so replies wait for its record: see read.c */
	c->window_at = c->persists;
	pbft_trigger(c, PBFT_TRIGGER_APPLICATION);
	return 0;
}

int pbft_executed(struct pbft_core *c, u64 now, u64 seq, const struct pbft_result *results,
		  u32 count)
{
	int err;

	pbft_set_now(c, now);
	err = c->stopped ? 0 : executed(c, seq, results, count);
	pbft_trigger_executed(c);
	pbft_finish_entry(c);
	return err;
}

int pbft_checkpointed(struct pbft_core *c, u64 now, u64 seq, const struct pbft_digest *app)
{
	int err;

	pbft_set_now(c, now);
	err = c->stopped ? 0 : checkpointed(c, seq, app);
	pbft_finish_entry(c);
	return err;
}

int pbft_state_installed(struct pbft_core *c, u64 now, u64 seq, const struct pbft_digest *app)
{
	int err;

	pbft_set_now(c, now);
	err = c->stopped ? 0 : installed(c, seq, app);
	pbft_finish_entry(c);
	return err;
}

int pbft_read_done(struct pbft_core *c, u64 now, const struct pbft_read *read,
		   const struct pbft_read_answer *ans)
{
	pbft_set_now(c, now);
	if (c->stopped)
		return 0;
	if (ans->since > ans->seq || (ans->res && ans->res->len > PBFT_OP_MAX))
		return -EINVAL;
	pbft_read_answered(c, read, ans);
	pbft_finish_entry(c);
	return 0;
}
