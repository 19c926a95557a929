/* SPDX-License-Identifier: GPL-2.0 */
/* A time budget that limits work for unregistered clients to a share of a thread's time. */
#ifndef PBFT_LIB_UTIL_TIME_BUDGET_H
#define PBFT_LIB_UTIL_TIME_BUDGET_H

#include "clock.h"

/* Budgeted work may use at most 1/8 of the elapsed time. */
#define PBFT_BUDGET_RATIO	8
#define PBFT_BUDGET_SPAN	NSEC_PER_SEC	/* the span over which usage is averaged */
/*
 * The longest delay that the budget can impose. Without this limit, a daemon that was suspended in
 * the middle of budgeted work would be charged for the whole suspension.
 */
#define PBFT_BUDGET_DEBT_MAX	(600 * NSEC_PER_SEC)

struct pbft_time_budget {
	/*
	 * The time at which the work done so far no longer counts against the budget. Each ns of
	 * work postpones it by PBFT_BUDGET_RATIO ns.
	 */
	u64 paid_until;
};

static inline void pbft_time_budget_charge(struct pbft_time_budget *s, u64 now, u64 ns)
{
	s->paid_until = min_t(u64, max(s->paid_until, now) + PBFT_BUDGET_RATIO * ns,
			      now + PBFT_BUDGET_DEBT_MAX);
}

/* Return the time from which the budget allows more work. */
static inline u64 pbft_time_budget_due(const struct pbft_time_budget *s)
{
	return s->paid_until - min_t(u64, s->paid_until, PBFT_BUDGET_SPAN);
}

#endif /* PBFT_LIB_UTIL_TIME_BUDGET_H */
