/* SPDX-License-Identifier: GPL-2.0 */
/* The voters' clocks while the agreed time is ahead of them (apply/wall_clock.h). */
#ifndef PBFT_STORE_CLOCK_RECORD_H
#define PBFT_STORE_CLOCK_RECORD_H

#include "state_record.h"

/* The record of the session PBFT_SESSION_WALL_CLOCK. */
union pbft_wall_clock {
	struct {
		u64 agreed_time;	/* at the first vote; the votes lapse when it advances */
		u64 floor;		/* a time between two correct voters' votes, or 0 */
		u64 epoch, vote[PBFT_N_MAX];
	};
	u64 number[3 + PBFT_N_MAX];
};

/* A snapshot's time may be ahead, and even the first write must not take its revision from that. */
static inline int pbft_wall_clock_distrust(struct pbft_store *st, u64 agreed, u64 floor)
{
	const union pbft_wall_clock w = { .agreed_time = agreed, .floor = floor ?: 1 };

	return pbft_state_put_numbers(st, PBFT_SESSION_WALL_CLOCK, 0, w.number, ARRAY_SIZE(w.number));
}

#endif /* PBFT_STORE_CLOCK_RECORD_H */
