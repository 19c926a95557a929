/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A stored result may have data that has since been deleted, and every snapshot includes it. So the
 * voters count steps of time, and a result is dropped at the third step after it was stored. No
 * clock is involved, and an outage counts as at most one step.
 *
 * The functions return 0, or -errno with st->err.
 */
#ifndef PBFT_APPLY_RESULT_AGE_H
#define PBFT_APPLY_RESULT_AGE_H

#include "voter_op.h"

#define PBFT_RESULT_AGE_MAGIC	"\0pbftra\1"

/* A voter votes for the number of the next step. This is stored as it is laid out. */
union pbft_result_steps {
	struct {
		u64 taken, epoch;
		u64 vote[PBFT_N_MAX];
	};
	u64 number[2 + PBFT_N_MAX];
};

int pbft_result_steps_get(struct pbft_store *st, union pbft_result_steps *s);
int pbft_result_steps_count(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_APPLY_RESULT_AGE_H */
