// SPDX-License-Identifier: GPL-2.0
/* Reports this machine's clock while the agreed time is ahead of it (apply/wall_clock.h). */
#include "apply/apply.h"
#include "apply/wall_clock.h"
#include "lib/util/clock.h"
#include "vote.h"

/* A Byzantine proposer can set the time back by this much, and only while the agreed one is ahead. */
#define REPEAT_AFTER	(60 * NSEC_PER_SEC)

static int propose(struct pbft_proposal *p, u64 now)
{
	const u64 clock = clock_ns(CLOCK_REALTIME), agreed = p->st->head.time;
	union pbft_wall_clock w;
	u64 voted;
	int err;

	if (agreed <= clock + PBFT_TIME_LEAD_MAX)
		return 0;
	err = pbft_wall_clock_get(p->st, agreed, &w);
	voted = w.epoch == p->backend->epoch ? w.vote[p->backend->self] : 0;
	if (err || max(clock, voted) - min(clock, voted) < REPEAT_AFTER)
		return err;
	p->value = clock;
	return PBFT_VOTE_DUE;
}

const struct pbft_vote_kind pbft_wall_clock_vote = {
	.magic = PBFT_WALL_CLOCK_MAGIC, .execute = pbft_wall_clock_count, .propose = propose,
};
