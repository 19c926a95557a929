/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Reads that wait for a change (long polls). They are local to this daemon and not part of the
 * state. Each waiting read (a waiter) keeps the answer from its last execution. That answer stays
 * valid until a key in the range that it waits for changes.
 */
#ifndef PBFT_APPLY_WAITERS_H
#define PBFT_APPLY_WAITERS_H

#include <linux/list.h>

#include "lib/util/interval_tree.h"
#include "store/record.h"
#include "store/store.h"

struct pbft_wait_range {
	enum { PBFT_WAIT_NONE, PBFT_WAIT_KEYS, PBFT_WAIT_BATCH } kind;
	struct pbft_leaf_key low, high;
};

struct pbft_waiter {
	struct list_head node;
	struct pbft_read read;
	struct pbft_read_answer answer;
	struct pbft_result result;
	u64 until;
	bool woken;		/* the state has changed, so the read must be executed again */
	struct pbft_wait_range range;
	struct pbft_interval keys;	/* points into @range */
	u8 bytes[];		/* the read's operation, followed by its result */
};

struct pbft_waiters {
	struct pbft_store *st;
	/*
	 * Reads that wait for a key range, and reads that wait for any batch, each sorted by
	 * deadline.
	 */
	struct list_head keys, batch;
	struct pbft_interval *ranges;	/* the key ranges of the reads in @keys */
	struct list_head woken;
	u32 count;
	/* The value of st->head.seq when we last woke the reads that wait for any new batch. */
	u64 seq;
	struct pbft_wait_range wanted;	/* what the read that is being executed wants to wait for */
};

/* Initialize @ws for the store @st, which may be NULL and must otherwise outlive @ws. */
void pbft_waiters_init(struct pbft_waiters *ws, struct pbft_store *st);
void pbft_waiters_destroy(struct pbft_waiters *ws);
void pbft_waiters_clear(struct pbft_waiters *ws);

/*
 * If the read that was just executed asked to wait for a change, store the read and its answer. The
 * read waits until the time @until, or for @timeout ns if @until is 0. Return false if the read
 * does not wait; the caller must then send the answer now.
 */
bool pbft_waiters_add(struct pbft_waiters *ws, const struct pbft_read *read,
		      const struct pbft_read_answer *ans, u64 until, u64 timeout);
/* Wake the reads that wait for @key, which the current batch changes. @ws may be NULL. */
void pbft_waiters_changed(struct pbft_waiters *ws, const void *key, u32 klen);
/* Wake all waiting reads, because the state was rolled back or replaced. */
void pbft_waiters_wake_all(struct pbft_waiters *ws);

/* Return the time at which pbft_waiters_take() will next return a waiter, or U64_MAX. */
u64 pbft_waiters_deadline(const struct pbft_waiters *ws);
/* Remove and return a waiter that was woken or has timed out, or NULL. The caller frees it. */
struct pbft_waiter *pbft_waiters_take(struct pbft_waiters *ws, u64 now);

#endif /* PBFT_APPLY_WAITERS_H */
