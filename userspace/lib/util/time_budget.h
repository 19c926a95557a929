/* SPDX-License-Identifier: GPL-2.0 */
/* A time budget that limits open clients to a share of a thread's time. */
#ifndef PBFT_LIB_UTIL_TIME_BUDGET_H
#define PBFT_LIB_UTIL_TIME_BUDGET_H

#include "clock.h"

#define PBFT_SHARE		8			/* the budget is 1/PBFT_SHARE of the time */
#define PBFT_SHARE_SPAN		NSEC_PER_SEC		/* the span over which usage is averaged */
/* The debt is capped, because a daemon that was suspended was not working all that time. */
#define PBFT_SHARE_DEBT_MAX	(600 * NSEC_PER_SEC)

struct pbft_share {
	u64 paid_until;		/* when the budget will have caught up with the time used so far */
};

static inline void pbft_share_take(struct pbft_share *s, u64 now, u64 ns)
{
	s->paid_until = min_t(u64, max(s->paid_until, now) + PBFT_SHARE * ns, now + PBFT_SHARE_DEBT_MAX);
}

/* Return the time from which the budget allows more work. */
static inline u64 pbft_share_due(const struct pbft_share *s)
{
	return s->paid_until - min_t(u64, s->paid_until, PBFT_SHARE_SPAN);
}

#endif /* PBFT_LIB_UTIL_TIME_BUDGET_H */
