/* SPDX-License-Identifier: GPL-2.0 */
/* A reference history of batches and checkpoints, with the expected digest of every state. */
#ifndef PBFT_TEST_SNAPSHOTS_H
#define PBFT_TEST_SNAPSHOTS_H

#include "kvstore.h"

#define K	8u		/* checkpoint interval, in batches */
#define L	24u		/* a snapshot is kept for this many batches */
#define SEQ_MAX	400u

extern struct pbft_store *twin;		/* the reference store, which is never closed or crashed */
extern struct pbft_digest roots[SEQ_MAX + 1];	/* expected state digest after each batch */
extern u64 rng;

u32 below(u32 n);

/* Apply the next batch of the reference history to @st. */
int apply(struct pbft_store *st);
/*
 * Apply the batches up to @seq to @st, with a checkpoint every K batches. Unless @often is 0, also
 * commit after each batch with a probability of 1 / @often. Return false on an error or a wrong
 * digest.
 */
bool go(struct pbft_store *st, u64 seq, u32 often);
/*
 * Advance the reference store to at least batch @seq, recording the expected digests and snapshots.
 */
void prepare(u64 seq);
void forget_history(void);

/* Check that every snapshot of @st is correct, and that those from @first to @last exist. */
bool copies_right(struct pbft_store *st, u64 first, u64 last);
/*
 * Check the state digest of @st, and that it has a correct snapshot of each checkpoint in the last
 * L batches.
 */
bool all_right(struct pbft_store *st);

#endif /* PBFT_TEST_SNAPSHOTS_H */
