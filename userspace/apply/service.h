/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A service defines how operations change the state and what their results are.
 *
 * The state is an ordered set of keys with values. An operation's effect must depend only on its
 * bytes, the agreed time, its client and the state, because every replica must compute the same
 * bytes, even for malformed operations. A service must keep nothing outside the state, because
 * batches can be rolled back or repeated, and a state transfer can replace the state.
 */
#ifndef PBFT_APPLY_SERVICE_H
#define PBFT_APPLY_SERVICE_H

#include <errno.h>
#include "apply.h"
#include "lib/ops/kv.h"
#include "store/scan.h"

/* An operation that is being executed. */
struct pbft_op {
	struct pbft_store *st;
	const void *data;
	u32 len, client;
	/* The 32-byte public key of an unregistered client, whose @client is 0; otherwise NULL. */
	const u8 *open_key;
	const struct pbft_role *role;	/* what the client may access; NULL: everything */
	u32 number;		/* position in its batch, counted from 1; 0: a read */
	u64 time;		/* ns since 1970, the same on all replicas */
	bool read;		/* a read-only request, which must not change anything */
	bool order;		/* the service sets this to have a read resubmitted for ordering */
	/*
	 * The service sets this if a read's result can never change. Even so, a result with this
	 * flag is not cached, because the service mvcc also sets the flag on long polls, which the
	 * read cache must not answer.
	 */
	bool immutable;
	u8 status;		/* PBFT_ST_OK or PBFT_ST_APP_ERROR */
	struct pbft_kv_writer result;	/* buffer of PBFT_OP_MAX bytes for the result */
	/* For a read: the last batch that changed a key that the read has accessed. */
	u64 since;
	u32 records;		/* number of records that the operation has examined */
	u32 writes;		/* number of records that it has written or deleted */
	/* Bytes that the operation has written, including the entries that it replaced. */
	u64 written;
	u64 sum;		/* checksum of the operation's writes: see op_digest.c */
};

/* Refuse @op. The text @why becomes part of the replicated state, so no release may reword it. */
static inline void pbft_op_refuse(struct pbft_op *op, const char *why)
{
	op->status = PBFT_ST_APP_ERROR;
	op->result.len = strlen(why);
	memcpy(op->result.out, why, op->result.len);
}

static inline struct pbft_budget *pbft_op_budget(const struct pbft_op *op)
{
	return &op->st->apply->budget;
}

/*
 * What @op has written beyond @written was the removal of obsolete records, which any key may have
 * left behind. Charge it to the batch instead.
 */
static inline void pbft_op_cleaned(struct pbft_op *op, u64 written)
{
	pbft_op_budget(op)->cleanup_bytes += op->written - written;
	op->written = written;
}

#define PBFT_SERVICE_FAILED	(-EREMOTEIO)

/* The key-value store (kv.c). */
extern const struct pbft_service_ops pbft_service_kv;

static inline const struct pbft_service_ops *pbft_service_of(const struct pbft_store *st)
{
	return st->service ?: &pbft_service_kv;
}

/* Return the built-in service of this name, or NULL (services/registry.c). */
const struct pbft_service_ops *pbft_service_named(const char *name);

/* ---- checksums of recent operations (op_digest.c) ------------------------------ */

/* Add a write to the checksum of @op. @value is NULL if @key is deleted. */
void pbft_trace_write(struct pbft_op *op, const void *key, u32 klen, const MDB_val *value);
/* Call before executing batch @seq. This drops the checksums of any earlier execution of it. */
void pbft_trace_batch(struct pbft_store *st, u64 seq);
/* Record the checksum of @op, an operation of batch @seq that has finished. */
void pbft_trace_operation(struct pbft_store *st, u64 seq, const struct pbft_op *op);

/* ---- access to the state, for services (op.c) --------------------------------- */

/*
 * Get the value of @key, which is valid until the next write. Return 0, -ENOENT or another -errno.
 */
int pbft_op_get(struct pbft_op *op, const void *key, u32 klen, MDB_val *value);
/*
 * Return 1 if the value is stored, or -errno. Return 0 if the store is full or the operation has
 * written more than PBFT_OP_WRITES_MAX; the operation must then be refused.
 */
int pbft_op_put(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen);
/* Like pbft_op_put(), but without a lookup, for a key that cannot exist yet. */
int pbft_op_put_new(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen);
/*
 * Return 1 if the key was deleted, 0 if the operation has written too much and must be refused,
 * -ENOENT if the key does not exist, or an error.
 */
int pbft_op_delete(struct pbft_op *op, const void *key, u32 klen);
/* The same for a key whose value @old the caller has just read. */
int pbft_op_delete_known(struct pbft_op *op, const void *key, u32 klen, const MDB_val *old);

/* Iterates over the keys with @prefix that come after @from. Nothing may be written meanwhile. */
struct pbft_pairs {
	struct pbft_op *op;
	struct pbft_scan scan;
	const void *from;
	u32 flen;
	bool inclusive;		/* set after pbft_pairs_start() to include @from itself */
};

int pbft_pairs_start(struct pbft_op *op, struct pbft_pairs *p, const void *prefix, u32 plen,
		     const void *from, u32 flen);
/* Return 1 with a pair that is valid until the next write, 0 at the end, or an error. */
int pbft_pairs_next(struct pbft_pairs *p, MDB_val *key, MDB_val *value);
void pbft_pairs_end(struct pbft_pairs *p);
/* Find the last key that sorts before @key. Return 0, -ENOENT or an error. */
int pbft_op_key_before(struct pbft_op *op, const void *key, u32 klen, MDB_val *found);

/* ---- reads that wait (waiters.c) ------------------------------------------------ */

/*
 * Make a read that has found nothing yet wait for new data (a long poll). The daemon holds the
 * answer back, and executes the read again later. With pbft_op_wait(), it does so when a key in
 * [@low, @high) changes. With pbft_op_wait_for_batch(), it does so after the next batch.
 *
 * The service must still produce a result or set op->order. An ordered operation never waits.
 */
void pbft_op_wait(struct pbft_op *op, const void *low, u32 llen, const void *high, u32 hlen);
void pbft_op_wait_for_batch(struct pbft_op *op);

/* ---- reading and waiting for the records that a service publishes (follow.c) ------ */

bool pbft_apply_is_follow(const struct pbft_store *st, const void *op, u32 len);
int pbft_apply_follow_execute(struct pbft_op *op);

#endif /* PBFT_APPLY_SERVICE_H */
