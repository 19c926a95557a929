/* SPDX-License-Identifier: GPL-2.0 */
/*
 * After all clocks have been ahead, the agreed time stands still until that date. From cluster
 * version 4 on, a batch then executes at its proposer's timestamp. A Byzantine proposer can make that
 * arbitrarily old, so the voters must confirm that the agreed time is ahead, and their clocks bound
 * the timestamp from below.
 */
#ifndef PBFT_APPLY_WALL_CLOCK_H
#define PBFT_APPLY_WALL_CLOCK_H

#include "store/state_record.h"
#include "voter_op.h"

#define PBFT_WALL_CLOCK_MAGIC	"\0pbftwc\1"

/* The record of the session PBFT_SESSION_WALL_CLOCK. */
union pbft_wall_clock {
	struct {
		u64 stands_at;		/* the agreed time that the rest is about */
		u64 floor;		/* a time between two correct voters' votes, or 0 */
		u64 epoch, vote[PBFT_N_MAX];
	};
	u64 number[3 + PBFT_N_MAX];
};

/* These return 0, or -errno with a message in st->err. */

/* Get the votes about the agreed time @agreed. There are none if that has moved on since. */
int pbft_wall_clock_get(struct pbft_store *st, u64 agreed, union pbft_wall_clock *w);
int pbft_wall_clock_count(struct pbft_op *op, const struct pbft_ballot *b);

/* A snapshot's time may be ahead, and even the first write must not take its revision from that. */
static inline int pbft_wall_clock_distrust(struct pbft_store *st, u64 agreed)
{
	const union pbft_wall_clock w = { .stands_at = agreed, .floor = 1 };

	return pbft_state_put_numbers(st, PBFT_SESSION_WALL_CLOCK, 0, w.number, ARRAY_SIZE(w.number));
}

#endif /* PBFT_APPLY_WALL_CLOCK_H */
