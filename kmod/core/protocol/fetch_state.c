// SPDX-License-Identifier: GPL-2.0
/* Starts a state transfer when the replica is too far behind to catch up from the log. */
#include "core/internal.h"

/*
 * Switch a state transfer that takes too long to the newer checkpoint @best, because the state that
 * we are fetching may no longer exist. Peers drop snapshots a window below their stable checkpoint,
 * and they may have lost a state since they sent its CHECKPOINT. An idle cluster has no newer
 * checkpoint, so we ask for one.
 */
static void fetch_newer(struct pbft_core *c, const struct pbft_ck_claim *best)
{
	bool late = !pbft_within(c, c->fetch_since, c->fetch_timeout);

	if (!late && c->fetch.seq + c->cfg.l > c->h)
		return;
	if (best && best->seq > c->fetch.seq) {
		pbft_set_fetch_target(c, best);
	} else if (late) {
		pbft_request_checkpoint(c);
		c->fetch_since = c->now;
	}
}

/*
 * Do we lack batches from before this epoch? In view 0, a checkpoint whose state we do not hold can
 * only be the one at which the epoch starts, and no replica's log has the batches before it.
 */
static bool before_epoch(const struct pbft_core *c)
{
	return !c->view && c->own_count && !c->own[0].held && c->last_committed < c->own[0].seq;
}

/*
 * Start a state transfer to a checkpoint that enough peers attest, in two cases: it is a window
 * ahead of us, so peers no longer keep the batches in between, or it is ahead of us and nothing has
 * committed here for a while.
 */
void pbft_check_behind(struct pbft_core *c)
{
	u64 patience = 2 * c->cfg.t_base;
	struct pbft_ck_claim best;
	bool found, gone;

	if (!c->bound || c->stopped)
		return;
	found = pbft_claim_best(c, &best);
	if (c->fetching) {
		fetch_newer(c, found ? &best : NULL);
		pbft_request_state(c);
		return;
	}
	if (!found) {
		c->behind_since = 0;
		return;
	}
	/* has the log already dropped the next batch that the application must execute? */
	gone = c->executed.seq < c->last_committed &&
	       !pbft_slot(c, c->executed.seq + 1);
	gone |= before_epoch(c);
	if (!gone && best.seq <= c->last_committed) {
		c->behind_since = 0;
		return;
	}
	if (!c->behind_since)
		c->behind_since = c->now;
	if (!gone && best.seq < c->last_committed + c->cfg.l &&
	    (pbft_within(c, c->behind_since, patience) ||
	     pbft_within(c, c->commit_progress, patience)))
		return;
	pbft_set_fetch_target(c, &best);
}
