/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The store's limit as a part of the replicated state (Documentation/internals/store-limit.rst).
 * Each voter submits its --map-size as an operation, and the limit follows from the votes in the
 * log.
 */
#ifndef PBFT_APPLY_LIMIT_H
#define PBFT_APPLY_LIMIT_H

#include "service.h"

#define PBFT_LIMIT_MAGIC	"\0pbftlm\1"

/*
 * A lower limit applies this many batches after the vote that decides it. Replicas may already have
 * sent LOGGED replies, which promise space in the store, for batches up to an eighth of the largest
 * log window ahead.
 */
#define PBFT_LIMIT_DELAY	(1024 / 8 + 2)

/* The operation by which a voter votes for a size limit of @bytes. */
struct pbft_limit_vote {
	char magic[8];
	__le64 bytes;
} __packed;

#define PBFT_TICK_MAGIC		"\0pbfttk\1"

/*
 * A tick, which advances a service's lease clock (see struct pbft_tick). A voter submits it under
 * the same client id as its votes on the limit.
 */
struct pbft_tick_op {
	char magic[8];
	__le64 time;
} __packed;

/* Stored in this order, little endian. All zero: nobody has voted. */
struct pbft_limit {
	u64 bytes;		/* 0: too few have voted, and the limit is not replicated yet */
	/* The limit is @lower from batch @lower_at on; 0: none is pending. */
	u64 lower, lower_at;
	u64 epoch;		/* of the votes */
	u64 vote[PBFT_N_MAX];	/* by replica id; 0: none */
};

/*
 * Return the largest of @vote[] that all but f voters allow, or 0. A voter that has not voted
 * counts as allowing nothing if it is in @absent, and as allowing any size otherwise.
 */
u64 pbft_limit_allowed(const struct pbft_voters *v, const u64 *vote, u64 absent);

/* These return 0, or -errno with st->err. */

/* Get the size limit and the votes on it, as they apply to the next batch. */
int pbft_store_limit(struct pbft_store *st, struct pbft_limit *l);
/* Set st->limit for the next batch, if the state has a limit. */
int pbft_store_limit_load(struct pbft_store *st);
/* Execute an operation of a client for which pbft_store_is_limit_client() is true. */
int pbft_store_limit_execute(struct pbft_op *op);

bool pbft_store_is_limit_client(const struct pbft_store *st, u32 client);

#endif /* PBFT_APPLY_LIMIT_H */
