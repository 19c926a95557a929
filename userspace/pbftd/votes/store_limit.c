// SPDX-License-Identifier: GPL-2.0
/* Votes for this daemon's --map-size as the store's size limit (apply/limit.h). */
#include "vote.h"

/*
 * Vote if the replicated state does not record our --map-size yet. Also vote repeatedly while a
 * lower limit is pending, because the votes advance an idle cluster's log to the batch from which
 * that limit applies.
 */
static int propose(struct pbft_proposal *p, u64 now)
{
	const struct pbft_backend *b = p->backend;
	const bool *voted = p->state;
	struct pbft_limit l;
	const int err = pbft_apply_limit(p->st, &l);

	p->value = p->st->opts.map_size;
	if (err || !pbft_announce_needs_votes(p->announce, &l))
		return err;
	if (l.lower_at || (!*voted && (l.epoch != b->epoch || l.vote[b->self] != p->value)))
		return PBFT_VOTE_DUE;
	return 0;
}

static void answered(struct pbft_proposal *p, const struct pbft_result *result)
{
	bool *voted = p->state;

	*voted |= !!result;
}

const struct pbft_vote_kind pbft_store_limit_vote = {
	.magic = PBFT_LIMIT_MAGIC, .execute = pbft_apply_limit_execute,
	.size = sizeof(bool), .propose = propose, .answered = answered,
};
