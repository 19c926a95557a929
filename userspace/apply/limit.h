/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The store's size limit as a part of the replicated state
 * (Documentation/internals/store.rst). Each voter submits its --map-size as an operation, and
 * the limit follows from the votes in the log.
 */
#ifndef PBFT_APPLY_LIMIT_H
#define PBFT_APPLY_LIMIT_H

#include "voter_op.h"

#define PBFT_LIMIT_MAGIC	"\0pbftlm\1"

/*
 * A lowered size limit takes effect this many batches after the deciding vote, so that LOGGED
 * replies stay valid. A LOGGED reply is sent before an operation executes, and promises the client
 * that the store will have space for it. These replies may be ahead of execution by 1/8 of the log
 * window, and the largest window has 1024 batches.
 */
#define PBFT_LIMIT_DELAY	(1024 / 8 + 2)

/* The size limit and the votes on it, stored in this order, little endian. All zero: no votes. */
struct pbft_limit {
	u64 bytes;		/* the limit; 0: too few have voted, so each replica uses its own */
	/* The limit will fall to @lower at batch @lower_at; 0: no decrease is pending. */
	u64 lower, lower_at;
	u64 epoch;		/* the epoch in which the votes were cast */
	u64 vote[PBFT_N_MAX];	/* each voter's vote in bytes; 0: it has not voted */
};

/*
 * Return the largest store size in @vote[] that all but f voters allow, or 0. A voter allows any
 * size up to its vote, or any size at all if it has not voted. Voters in the bitmap @absent count
 * as rejecting every size.
 */
u64 pbft_limit_allowed(const struct pbft_voters *v, const u64 *vote, u64 absent);

/* The next three functions return 0, or -errno with a message in st->err. */

/* Get the size limit and the votes on it, as they apply to the next batch. */
int pbft_apply_limit(struct pbft_store *st, struct pbft_limit *l);
/* Set st->limit for the next batch, if the state has a limit. */
int pbft_apply_limit_load(struct pbft_store *st);
/* Execute a vote for a limit of b->value bytes. */
int pbft_apply_limit_execute(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_APPLY_LIMIT_H */
