/* SPDX-License-Identifier: GPL-2.0 */
/* A reference history of batches and checkpoints, with the expected digest of every state. */
#ifndef PBFT_TEST_SNAPSHOTS_H
#define PBFT_TEST_SNAPSHOTS_H

#include "kvstore.h"

#define K	8u		/* batches from checkpoint to checkpoint */
#define L	24u		/* batches for which a snapshot is needed */
#define SEQ_MAX	400u

extern struct pbft_store *twin;		/* is never closed */
extern struct pbft_digest roots[SEQ_MAX + 1];	/* of every state */
extern u64 rng;

u32 below(u32 n);

/* The next batch. */
int apply(struct pbft_store *st);
/* Apply batches up to @seq with checkpoints, and extra commits at the rate @often. */
bool go(struct pbft_store *st, u64 seq, u32 often);
/* Advance the twin to at least @seq, so that the expected results are known. */
void prepare(u64 seq);
void forget_history(void);

/* Check that every snapshot of @st is correct, and that those from @first to @last exist. */
bool copies_right(struct pbft_store *st, u64 first, u64 last);
/* Check the state, and all snapshots that are needed at it. */
bool all_right(struct pbft_store *st);

#endif /* PBFT_TEST_SNAPSHOTS_H */
