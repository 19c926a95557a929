// SPDX-License-Identifier: GPL-2.0
/*
 * Planned hand-over: the replica that sends the PRE-PREPAREs (the proposer) passes that role on
 * without a timeout. See Documentation/internals/protocol.rst.
 *
 * The proposer steps down by sending a VIEW-CHANGE, and the others join that view change at once.
 * Also, a replica that is about to stop sets PBFT_STF_LEAVING in its STATUS, so that nobody waits
 * for it when it would next have to propose.
 *
 * In both cases a replica gives up only its own right to propose. So a Byzantine replica gains
 * nothing: it could also just stay silent, which delays the cluster for longer.
 */
#include "core/internal.h"

u64 pbft_peers_present(const struct pbft_core *c)
{
	u64 timeout = max(2 * c->cfg.t_base, 16 * c->cfg.t_status), present = 0;
	u32 i;

	for (i = 0; i < c->n; i++)
		if (i != c->self && pbft_within(c, c->peers[i].heard, timeout))
			present |= BIT_ULL(i);
	return present;
}

/*
 * Has replica @id announced that it is about to stop? Our own announcement expires after the base
 * timeout, in case the host does not stop the replica after all.
 */
bool pbft_is_leaving(const struct pbft_core *c, u32 id)
{
	return id == c->self ? pbft_within(c, c->leaving_at, c->cfg.t_base) : c->peers[id].leaving;
}

/* The replicas that can be expected to vote in the next view. */
static u64 remaining_voters(const struct pbft_core *c)
{
	u64 set = pbft_peers_present(c) | BIT_ULL(c->self);
	u32 i;

	for (i = 0; i < c->n; i++)
		if (c->peers[i].mute || pbft_is_leaving(c, i))
			set &= ~BIT_ULL(i);
	return set;
}

/*
 * Should we leave the view now, because its proposer has announced that it is stopping? We stay in
 * three cases:
 *
 *  - The remaining replicas form no quorum, so no later view could work either.
 *  - The view has begun, and we are fetching a state.
 *  - The view has not begun, and no quorum has sent VIEW-CHANGEs for it yet (c->vc_timer is not
 *    running). Leaving could put us several views ahead of a quorum. A replica that has lost its
 *    votes relies on no correct replica getting that far ahead, when it estimates the views in
 *    which it may have voted (estimation.c).
 */
bool pbft_proposer_left(const struct pbft_core *c)
{
	if (likely(!pbft_is_leaving(c, c->proposer)))
		return false;
	if (c->pending ? !c->vc_timer : c->fetching)
		return false;
	return pbft_is_quorum(&c->voters, remaining_voters(c));
}

/*
 * We have just replaced a slow proposer. Is its successor known to be down, while a later view can
 * work? After other view changes we may ourselves have been paused or cut off, and cannot tell.
 */
bool pbft_successor_is_absent(const struct pbft_core *c)
{
	const u64 stay = remaining_voters(c);

	return pbft_within(c, c->pace.last.at, c->cfg.t_base) && !(stay & BIT_ULL(c->primary)) &&
	       pbft_is_quorum(&c->voters, stay);
}

/*
 * Leave our view if it cannot make progress without peers that have moved on to a later view. Those
 * peers cannot return, so we follow them even if they are fewer than f + 1. There are two cases:
 *
 *  - The current proposer has left, possibly before it became proposer or we entered the view.
 *  - The replicas that are not stopping form a quorum only together with those that have left.
 *    While any peer is stopping, a Byzantine replica could cause this in every view. So each such
 *    view change counts against the rate limit of the peers that have left.
 *
 * Both cases arise even without a fault. Replicas see the proposer rotate at different times, so
 * one replica alone may find that the proposer is stopping, and leave the view.
 */
void pbft_follow_departed(struct pbft_core *c)
{
	u64 running = pbft_all_voters(&c->voters), left = 0;
	u32 i;

	if (c->pending)
		return;
	if (c->vc[c->proposer].view > c->view && c->vc[c->proposer].direct) {
		pbft_request_view(c, c->view + 1);
		return;
	}
	for (i = 0; i < c->n; i++) {
		if (c->peers[i].leaving)
			running &= ~BIT_ULL(i);
		else if (c->vc[i].view > c->view)
			left |= BIT_ULL(i);
	}
	if (c->charged_view > c->view || !pbft_is_quorum(&c->voters, running) ||
	    pbft_is_quorum(&c->voters, running & ~left))
		return;
	c->charged_view = c->view + 1;
	for (; left; left &= left - 1)
		pbft_view_change_for(c, __ffs64(left));
}

int pbft_hand_over(struct pbft_core *c, bool leaving)
{
	u64 stay;

	if (c->pending)
		return -EBUSY;
	if (!pbft_proposes(c))
		return -EALREADY;
	stay = remaining_voters(c);
	if (!pbft_is_quorum(&c->voters, stay))
		return -EHOSTDOWN;
	/*
	 * If the next view's primary is not expected to vote, the cluster would stall until that
	 * view times out. Step down in that case only if we are stopping anyway.
	 */
	if (!leaving && !(stay & BIT_ULL(pbft_primary(c, c->view + 1))))
		return -EHOSTDOWN;
	c->stepped_down = c->now;
	pbft_request_view(c, c->view + 1);
	return 0;
}
