/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Counts the work and memory that requests, client keys and batches use
 * (Documentation/internals/fairness.rst). The counts of a batch depend only on the log and the
 * state, so results may depend on them. One unit of work is about 50 ns.
 */
#ifndef PBFT_APPLY_BUDGET_H
#define PBFT_APPLY_BUDGET_H

#include "store/store.h"

#define PBFT_REQUEST_WORK	(1u << 20)
/* A key that has done this much work in a batch begins no more large work in it. */
#define PBFT_KEY_WORK		(1u << 18)
/* A READ that needs more work than this has to be ordered. */
#define PBFT_READ_WORK		(1u << 16)
/* Beyond its budget, an operation may still do this much work for each of its own bytes. */
#define PBFT_WORK_PER_BYTE	4
#define PBFT_LOOKUP_WORK	8

/* Bytes that packed operations may write, replace and return in a batch: of one key, and of all. */
#define PBFT_KEY_BYTES		(64u << 20)
#define PBFT_BATCH_BYTES	(3 * PBFT_KEY_BYTES)
/* Bytes of obsolete records that the operations of a batch remove in passing. */
#define PBFT_CLEANUP_BYTES	(16u << 20)

/* What the finished requests of one key have used in a batch. */
struct pbft_account {
	u64 batch;		/* the account is unused unless this equals pbft_budget.batch */
	u32 key;
	u64 work, bytes;
};

struct pbft_budget {
	u64 work;		/* of the current request or READ */
	u64 batch_work;		/* of the batch's finished requests */
	u64 shared_work;	/* the same, but with at most PBFT_KEY_WORK for each key */
	u64 bytes, cleanup_bytes;
	u64 batch;		/* counts the batches that this process has begun */
	struct pbft_account *account;	/* of the current request's key */
	struct pbft_account accounts[2 * PBFT_BATCH_MAX];	/* a hash table */
};

void pbft_budget_begin_batch(struct pbft_budget *b);
/* Call these around each ordered request. */
void pbft_budget_begin(struct pbft_budget *b, u32 key);
void pbft_budget_end(struct pbft_budget *b);

/* Has the current request's key used up its work in this batch? */
static inline bool pbft_budget_key_is_spent(const struct pbft_budget *b)
{
	return b->account->work + b->work > PBFT_KEY_WORK;
}

/* Must large work wait for another batch? One key alone cannot cause that for other keys. */
static inline bool pbft_budget_is_spent(const struct pbft_budget *b)
{
	return pbft_budget_key_is_spent(b) || b->shared_work + b->work >= 2 * PBFT_KEY_WORK;
}

static inline bool pbft_budget_has_memory(const struct pbft_budget *b)
{
	return b->account->bytes < PBFT_KEY_BYTES && b->bytes < PBFT_BATCH_BYTES;
}

static inline void pbft_budget_charge_memory(struct pbft_budget *b, u64 bytes)
{
	b->account->bytes += bytes;
	b->bytes += bytes;
}

#endif /* PBFT_APPLY_BUDGET_H */
