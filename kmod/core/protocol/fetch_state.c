// SPDX-License-Identifier: GPL-2.0
/* Starts a state transfer when the replica is too far behind to catch up from the log. */
#include "core/internal.h"

/*
 * Fetch the newer checkpoint @best instead of the current target if the state transfer takes too
 * long, or if the target is a whole log window below our low water mark. The old state may no
 * longer exist, because peers drop snapshots one log window below their stable checkpoint, and may
 * also lose them. If the transfer takes too long but there is no newer checkpoint, as in an idle
 * cluster, ask the cluster to take a checkpoint. A transfer that has no target yet takes any.
 */
static void fetch_newer(struct pbft_core *c, const struct pbft_ck_claim *best)
{
	bool late = !pbft_within(c, c->fetch_since, c->fetch_timeout);

	if (!late && c->fetch.seq && c->fetch.seq + c->cfg.l > c->h)
		return;
	if (best && best->seq > c->fetch.seq) {
		pbft_set_fetch_target(c, best);
	} else if (late) {
		pbft_request_checkpoint(c);
		c->fetch_since = c->now;
	}
}

/*
 * Do we lack batches from before this epoch? If so, we need a state transfer, because no replica's
 * log has them. Test whether we are behind the epoch's starting checkpoint. In view 0, that is the
 * only checkpoint in c->own[] whose state we can lack.
 */
static bool before_epoch(const struct pbft_core *c)
{
	return !c->view && c->own_count && !c->own[0].held && c->last_committed < c->own[0].seq;
}

/*
 * Start a state transfer to a checkpoint that enough peers attest, in any of three cases. The
 * application needs a batch that our log has dropped, or that precedes this epoch. Or the
 * checkpoint is a whole log window ahead of us, so peers no longer keep the batches in between. Or
 * it is ahead of us by less, but we have been behind and committed nothing for a while.
 */
void pbft_check_behind(struct pbft_core *c)
{
	u64 timeout = 2 * c->cfg.t_base;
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
	    (pbft_within(c, c->behind_since, timeout) ||
	     pbft_within(c, c->commit_progress, timeout)))
		return;
	pbft_set_fetch_target(c, &best);
}
