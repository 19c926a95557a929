// SPDX-License-Identifier: GPL-2.0
/*
 * Turns slow disks into back-pressure (Documentation/internals/slow-proposers.rst, "Slow disks").
 * The proposer spreads its batches over the time that a checkpoint takes, and the backups excuse
 * it for that, and for stalls that they share.
 *
 * Every excuse is credit on the clock of protocol/pace.c. So it ends at most one base timeout after
 * its cause, and does not cover passing a client over. Checkpoints are no excuse for a proposer
 * that is silent, or that keeps causing them by empty batches which no other replica has asked for.
 */
#include "core/internal.h"

/*
 * T is the base timeout. selftests/mutants/faults/disks.txt names the case that fails without each
 * of these.
 */
#define STALL_PART	8	/* a wait of less than T / 8 excuses nothing */
#define WAIT_PART	4	/* clients may wait T / 4: at the window's end, or for one batch */
#define MARGIN_PART	2	/* a checkpoint may take longer than expected by a half */
#define DECAY_PART	8	/* a quick checkpoint lowers the expected time by an eighth */
#define SHARED_STALL	3	/* a checkpoint on its disk may stall the proposer for 3 T */
#define PADDED_MAX	2u	/* a proposer may need one checkpoint for itself, as for a backup */

static void excuse(struct pbft_core *c, u64 ns)
{
	struct pbft_pace *p = &c->pace;

	/* The time since clock_at is still to be taken from the credit. */
	p->credit = max(p->credit, min(ns, c->cfg.t_base) + c->now - p->clock_at);
}

/* The proposer writes what we write, and its disk may take as long again. */
static void stalled(struct pbft_core *c, u64 took)
{
	if (took > c->cfg.t_base / STALL_PART)
		excuse(c, took);
}

/* This runs no protocol steps, so it must not leave the time advanced, which could enable some. */
void pbft_flush_took(struct pbft_core *c, u64 now, u64 ns)
{
	const u64 before = c->now;

	pbft_set_now(c, now);
	stalled(c, ns);
	c->now = before;
}

static bool checkpoint_is_due(const struct pbft_core *c)
{
	return c->disks.due_since && c->last_committed >= c->h + c->cfg.k;
}

u64 pbft_batch_gap(const struct pbft_core *c)
{
	const u64 spread = c->disks.expected + c->disks.expected / MARGIN_PART;
	const u64 wait = c->cfg.t_base / WAIT_PART;

	if (likely(spread <= wait))
		return 0;
	/* The proposer also spreads for its own disk, which the backups allow to be slower. */
	if (!checkpoint_is_due(c) && !c->disks.own_since &&
	    (pbft_proposes(c) || c->now >= c->disks.slower_until))
		return 0;
	return min((spread - wait) / c->cfg.k, wait);
}

/* Heartbeats are empty too, but they come no faster than the setting allows. */
static void count_padding(struct pbft_core *c, bool empty)
{
	struct pbft_disks *d = &c->disks;

	d->unasked += empty && c->last_committed > d->asked_until && !pbft_proposes(c) &&
		      pbft_within(c, c->commit_progress, c->cfg.t_heartbeat / 2);
	if (c->last_committed % c->cfg.k)
		return;
	d->padded = d->unasked > c->cfg.k / 2 ? min(d->padded + 1, PADDED_MAX) : 0;
	d->unasked = 0;
}

/*
 * Silence counts only up to our last examination of the proposer, because we may have been stalled
 * ourselves since. An idle replica sends STATUS in every eighth interval, and one may be lost.
 */
bool pbft_proposer_is_silent(const struct pbft_core *c)
{
	const u64 most = max(SHARED_STALL * c->cfg.t_base, 16 * c->cfg.t_status);

	return !pbft_proposes(c) && c->pace.checked_at > c->peers[c->proposer].heard + most;
}

void pbft_disks_committed(struct pbft_core *c, bool empty)
{
	u64 gap;

	if (unlikely(empty || c->disks.unasked || c->disks.padded))
		count_padding(c, empty);
	if (c->last_committed == c->h + c->cfg.k)
		c->disks.due_since = c->now;
	gap = pbft_batch_gap(c);
	/* An empty batch is followed by a gap too, but it has no place while a request waits. */
	if (gap && (!empty || list_empty(&c->waiting)))
		excuse(c, 2 * gap);
}

void pbft_disks_stable(struct pbft_core *c)
{
	struct pbft_disks *d = &c->disks;
	/* A checkpoint that has waited for a view change says nothing about the disks. */
	const bool timed = checkpoint_is_due(c) && !c->pending && d->due_since >= c->entered;

	pbft_disks_tick(c);
	d->expected -= d->expected / DECAY_PART;
	if (timed)
		d->expected = max(d->expected, min(c->now - d->due_since, c->cfg.t_max));
	d->due_since = c->now;
}

void pbft_snapshot_ask(struct pbft_core *c, u64 seq)
{
	pbft_emit_task(c, PBFT_OUT_SNAPSHOT, seq);
	if (!c->disks.own_since)
		c->disks.held_from = seq + c->cfg.k + 1;
	c->disks.own_since = c->disks.own_since ?: c->now;
}

void pbft_snapshot_taken(struct pbft_core *c, u64 seq)
{
	struct pbft_disks *d = &c->disks;

	if (!pbft_disks_hold(d, seq + c->cfg.k + 1))
		return;		/* we do not wait for this one */
	pbft_disks_tick(c);
	if (pbft_within(c, d->own_since, c->cfg.t_max))
		d->slower_until = 2 * c->now - d->own_since;
	d->own_since = c->delivered.seq >= seq + c->cfg.k ? c->now : 0;
	d->held_from = seq + 2 * c->cfg.k + 1;
	pbft_trigger(c, PBFT_TRIGGER_COMMITTED);
}

/* A proposer that waits for its checkpoint stops after an interval, and goes on answering. */
static bool may_be_held(const struct pbft_core *c)
{
	return c->last_committed % c->cfg.k == 0 &&
	       (pbft_proposes(c) || pbft_within(c, c->peers[c->proposer].heard, c->cfg.t_base));
}

/* Anywhere else, it can only be stalled by a disk that its checkpoint keeps busy. */
static bool may_be_stalled(const struct pbft_core *c)
{
	const struct pbft_client *cl = pbft_oldest_waiting(c);

	return !cl || c->pace.checked_at <= cl->wait_since + SHARED_STALL * c->cfg.t_base;
}

void pbft_disks_tick(struct pbft_core *c)
{
	if (c->disks.padded == PADDED_MAX || pbft_proposer_is_silent(c))
		return;
	if (pbft_within(c, c->disks.own_since, c->cfg.t_max) && (may_be_held(c) || may_be_stalled(c)))
		stalled(c, c->now - c->disks.own_since);
	if (!may_be_held(c))
		return;
	if (pbft_two_are_unstable(c) && pbft_within(c, c->commit_progress, c->cfg.t_max))
		stalled(c, c->now - c->commit_progress);
	if (c->now < c->disks.slower_until)
		stalled(c, c->disks.slower_until - c->now);
}
