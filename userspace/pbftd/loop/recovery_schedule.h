/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Computes when each replica runs its proactive recovery. The replicas form groups of f with
 * consecutive ids. The recovery interval is divided into time slots, one for each group.
 *
 * As long as batches commit, the replicas take the time from the batches' timestamps (recovery.c).
 * They therefore agree on the current slot, and at most f of them recover at once.
 */
#ifndef PBFT_PBFTD_LOOP_RECOVERY_SCHEDULE_H
#define PBFT_PBFTD_LOOP_RECOVERY_SCHEDULE_H

#include "core/base/quorum.h"

struct pbft_recovery_schedule {
	u64 interval;		/* each replica recovers once per this many ns; 0: never */
	u32 n, f, self;		/* @f replicas recover at a time; at least 1 if @interval is set */
};

/*
 * Build the proactive recovery schedule of replica @self. Replicas recover in groups of f. With
 * weighted voters, f is the largest number of voters that may fail whatever their weights, but at
 * least 1.
 */
static inline struct pbft_recovery_schedule
pbft_recovery_schedule_of(const struct pbft_voters *v, u32 self, u64 interval)
{
	return (struct pbft_recovery_schedule){
		.interval = interval, .n = v->n, .self = self,
		.f = pbft_any_within(v, pbft_all_voters(v), v->faults) ?: 1,
	};
}

static inline u32 pbft_recovery_groups(const struct pbft_recovery_schedule *s)
{
	return DIV_ROUND_UP(s->n, s->f);
}

static inline u64 pbft_recovery_slot_length(const struct pbft_recovery_schedule *s)	/* in ns */
{
	return s->interval / pbft_recovery_groups(s);
}

/* Return the number of the schedule's time slot that contains @time, in ns since 1970. */
static inline u64 pbft_recovery_slot(const struct pbft_recovery_schedule *s, u64 time)
{
	return time / pbft_recovery_slot_length(s);
}

static inline bool pbft_recovery_owns_slot(const struct pbft_recovery_schedule *s, u64 slot)
{
	return s->self / s->f == slot % pbft_recovery_groups(s);
}

#endif /* PBFT_PBFTD_LOOP_RECOVERY_SCHEDULE_H */
