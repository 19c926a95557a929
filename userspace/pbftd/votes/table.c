// SPDX-License-Identifier: GPL-2.0
/* The kinds of vote in the log (vote.h). If several are due, the first is submitted first. */
#include "vote.h"

/* VOTE(name) stands for the struct pbft_vote_kind that is called pbft_<name>_vote. */
#define VOTES(VOTE) \
	VOTE(service_version), \
	VOTE(store_limit), \
	VOTE(cluster_version), \
	VOTE(wall_clock), \
	VOTE(lease_clock), \
	VOTE(retention), \
	VOTE(result_age), \
	VOTE(sweep)

#define KIND(name)	pbft_##name##_vote
#define ROW(name)	&KIND(name)
#define ALL_KINDS	VOTES(KIND)

extern const struct pbft_vote_kind ALL_KINDS;
const struct pbft_vote_kind *const pbft_votes[] = { VOTES(ROW), NULL };

int pbft_vote_execute(struct pbft_op *op, const struct pbft_ballot *b)
{
	const struct pbft_voter_op *m = op->data;

	for (const struct pbft_vote_kind *const *vote = pbft_votes; *vote; vote++)
		if (!memcmp(m->magic, (*vote)->magic, sizeof(m->magic)))
			return (*vote)->execute(op, b);
	return pbft_vote_refuse(op);
}
