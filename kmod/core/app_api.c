// SPDX-License-Identifier: GPL-2.0
/* Entry points for the application: binding, unbinding, and reporting results. */
#include "entry.h"

/* ---- attaching and detaching the application ------------------------------ */

/* Check whether an application may bind with its state at @head. Return: 0 or -errno. */
static int check_bind(struct pbft_core *c, const struct pbft_log_head *head)
{
	static const struct pbft_digest zero;
	const struct pbft_slot *s = pbft_slot(c, head->seq);

	if (c->bound)
		return -EEXIST;
	/*
	 * A replica that has run since the cluster was created (genesis) knows how far the log has
	 * got. An application that is further ahead must have kept its state from an earlier run of
	 * the cluster.
	 */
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
	static const struct pbft_log_head beginning;
	const bool no_state = pbft_is_no_state(head);
	u64 committed = c->last_committed;
	int err;

	if (no_state)
		head = &beginning;
	err = check_bind(c, head);
	pbft_set_now(c, now);
	if (err)
		return err;
	c->bound = true;
	pbft_read_floor_raise(c);
	/*
	 * If the application has executed batches that it never reported, our record of each
	 * client's next operation number is outdated, so forget it.
	 */
	if (head->seq > c->executed.seq)
		pbft_committed_reset(c);
	c->delivered = *head;
	c->executed = *head;
	c->answered = head->seq;
	pbft_committed_from(c, head->seq);
	/*
	 * If last_committed has moved back, some batches will be processed again. Forget each
	 * client's next operation number, because those batches would advance it twice.
	 */
	if (c->last_committed < committed)
		pbft_committed_reset(c);
	c->app_progress = c->now;
	pbft_timers_on_bind(c);
	/*
	 * Request a snapshot even if we have sent a CHECKPOINT for this batch before, because the
	 * application may have lost that snapshot, or its state may differ now.
	 */
	if (head->seq && head->seq % c->cfg.k == 0)
		pbft_snapshot_ask(c, head->seq);
	/* the previous application may have died before it fetched the state, so ask again */
	c->fetch_asked = false;
	/*
	 * End the state transfer if the application has already reached its target. But a transfer
	 * that repairs a damaged state must go on, even if the damaged state is already past the
	 * target.
	 */
	if (c->fetching && !c->repairing && head->seq >= c->fetch.seq)
		c->fetching = false;
	/* This transfer has no target yet: see fetch_newer(). */
	if (no_state && !c->fetching) {
		c->fetching = true;
		memset(&c->fetch, 0, sizeof(c->fetch));
		c->fetch_timeout = c->cfg.t_base;
	}
	pbft_trigger(c, PBFT_TRIGGER_APPLICATION);
	pbft_finish_entry(c);
	return 0;
}

void pbft_allow_tentative(struct pbft_core *c, bool at_vote)
{
	/*
	 * Tentative execution, before a batch commits, is not used in the crash-fault model, where
	 * it would not save a message delay.
	 */
	c->tentative.allowed = c->bound && !c->cfg.crash_only;
	c->tentative.at_vote = at_vote;
	pbft_trigger(c, PBFT_TRIGGER_VOTED);
	pbft_finish_entry(c);
}

void pbft_allow_logged(struct pbft_core *c, u64 space_until)
{
	c->logged.space_until = c->bound ? space_until : 0;
}

void pbft_unbind(struct pbft_core *c)
{
	pbft_tentative_discard(c);
	c->schedule.has_costs = false;
	c->tentative.allowed = false;
	c->bound = false;
	c->disks.own_since = 0;
	c->logged.space_until = 0;
	c->fetch_asked = false;
	/* A proposer may have held requests back for the application's load or for its disk. */
	pbft_finish_entry(c);
}

/* ---- results that the application reports --------------------------------- */

static int executed(struct pbft_core *c, u64 seq, const struct pbft_result *results, u32 count)
{
	struct pbft_slot *s = pbft_slot(c, seq);
	u32 i;

	if (!c->bound || seq != c->answered + 1)
		return -EINVAL;
	pbft_pace_executed(c, c->now - c->app_progress);
	if (c->tentative.owed == seq || (c->tentative.seq == seq && !c->tentative.answered))
		return pbft_tentative_executed(c, results, count);
	if (seq > c->delivered.seq)
		return -EINVAL;
	c->answered = seq;
	c->app_progress = c->now;
	/*
	 * Ignore the results if this batch is no longer in the log, if we have ignored the results
	 * of an earlier batch, or if the application's state is damaged. In these cases a state
	 * transfer will replace that state.
	 */
	if (!s || !s->delivered || seq != c->executed.seq + 1 || c->repairing)
		return 0;
	if (!pbft_results_ok(s->cbatch, results, count))
		return -EINVAL;
	c->executed = s->head;
	c->executed_after = max(c->executed_after, s->confirm_after);
	pbft_schedule_executed(c, s->cbatch, results);
	/* The proposer may be waiting for us, so do not leave this to the next PING. */
	if (pbft_schedule_caught_up(c))
		pbft_ping_tell(c, c->proposer);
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
	pbft_snapshot_taken(c, seq);
	/* Ignore the digest, because a state transfer will replace this state. */
	if (seq > c->executed.seq || c->repairing)
		return 0;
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
	/* Ignore this state, because we have since asked for a newer checkpoint. */
	if (seq < c->fetch.seq)
		return 0;
	if (!pbft_digest_eq(app, &c->fetch.app))
		return -EINVAL;
	c->fetching = false;
	c->repairing = false;
	c->fetch_asked = false;
	c->fetch_timeout = 0;
	c->behind_since = 0;
	c->app_progress = c->now;
	c->commit_progress = c->now;
	pbft_timers_on_bind(c);
	pbft_read_floor_raise(c);
	c->logged.space_until = 0;
	c->tentative.owed = 0;
	c->disks.own_since = 0;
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
	/*
	 * Hold back replies until the installed checkpoint's journal record is durable. After a
	 * restart, read.c assumes that clients have seen no state more than one log window beyond
	 * the journal's last checkpoint, and the installed state may be further ahead.
	 */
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
	/* The application may be idle now, and thus free for a tentative batch. */
	if (c->tentative.allowed)
		pbft_trigger(c, PBFT_TRIGGER_VOTED);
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
	if (pbft_read_is_session(read))
		pbft_session_found(c, read->client, ans->res);
	else
		pbft_read_answered(c, read, ans);
	pbft_finish_entry(c);
	return 0;
}
