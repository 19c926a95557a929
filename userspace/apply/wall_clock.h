/* SPDX-License-Identifier: GPL-2.0 */
/*
 * After all clocks have been ahead, the agreed time stalls until that date. From cluster
 * version 4 on, a batch then executes at its proposer's timestamp. A Byzantine proposer can make that
 * arbitrarily old, so the voters must confirm that the agreed time is ahead, and their clocks bound
 * the timestamp from below.
 */
#ifndef PBFT_APPLY_WALL_CLOCK_H
#define PBFT_APPLY_WALL_CLOCK_H

#include "store/clock_record.h"
#include "voter_op.h"

#define PBFT_WALL_CLOCK_MAGIC	"\0pbftwc\1"

/* These return 0, or -errno with a message in st->err. */

/* Get the votes about the agreed time @agreed. There are none if that has moved on since. */
int pbft_wall_clock_get(struct pbft_store *st, u64 agreed, union pbft_wall_clock *w);
int pbft_wall_clock_count(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_APPLY_WALL_CLOCK_H */
