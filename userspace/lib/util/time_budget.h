/* SPDX-License-Identifier: GPL-2.0 */
/* A share of a thread's time: all that open clients may take of it. */
#ifndef PBFT_LIB_UTIL_TIME_BUDGET_H
#define PBFT_LIB_UTIL_TIME_BUDGET_H

#include "clock.h"

#define PBFT_SHARE		8			/* one part in so many ... */
#define PBFT_SHARE_SPAN		NSEC_PER_SEC		/* ... over this time */
/* A daemon that was stopped in mid-work has not worked all that time. */
#define PBFT_SHARE_DEBT_MAX	(600 * NSEC_PER_SEC)

struct pbft_share {
	u64 paid_until;		/* what was taken is the share of the time up to then */
};

static inline void pbft_share_take(struct pbft_share *s, u64 now, u64 ns)
{
	s->paid_until = min_t(u64, max(s->paid_until, now) + PBFT_SHARE * ns, now + PBFT_SHARE_DEBT_MAX);
}

/* From when on more may be taken. */
static inline u64 pbft_share_due(const struct pbft_share *s)
{
	return s->paid_until - min_t(u64, s->paid_until, PBFT_SHARE_SPAN);
}

#endif /* PBFT_LIB_UTIL_TIME_BUDGET_H */
