// SPDX-License-Identifier: GPL-2.0
/* Are we so far behind that the log cannot bring us there? Then a state is fetched. */
#include "core/internal.h"

/*
 * The state that we wait for may be one that nobody has any more. Peers drop states a window
 * below their stable checkpoint, which we may not have heard of, and they may have lost what
 * they vouched for. So after a while we fetch a newer one. Where nothing is ordered there is
 * none unless we ask for it.
 */
static void fetch_newer(struct pbft_core *c, const struct pbft_ck_claim *best)
{
	bool late = !pbft_within(c, c->fetch_since, c->fetch_patience);

	if (!late && c->fetch.seq + c->cfg.l > c->h)
		return;
	if (best && best->seq > c->fetch.seq) {
		pbft_want_state(c, best);
	} else if (late) {
		pbft_ask_checkpoint(c);
		c->fetch_since = c->now;
	}
}

/* In view 0 only the beginning of the epoch is a base. Nobody has the batches before it. */
static bool before_epoch(const struct pbft_core *c)
{
	return !c->view && c->own_count && !c->own[0].held && c->last_committed < c->own[0].seq;
}

/*
 * Either the checkpoint is a window ahead of what we have executed, and peers no longer keep
 * the batches in between. Or it is ahead, and nothing has committed here for a while.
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
		pbft_ask_state(c);
		return;
	}
	if (!found) {
		c->behind_since = 0;
		return;
	}
	/* what the application needs next, or has yet to answer, has left the ring */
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
	pbft_want_state(c, &best);
}
