/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A service: what operations do to the state, and what their results are.
 *
 * The state is an ordered set of keys with values. What an operation does follows from its
 * bytes, the agreed time, its client and the state, and from nothing else: every replica must
 * reach the same bytes, on malformed operations too. A service remembers nothing outside the
 * state, for batches are taken back, repeated, and replaced by a state from elsewhere.
 */
#ifndef PBFT_APPLY_SERVICE_H
#define PBFT_APPLY_SERVICE_H

#include <errno.h>
#include "lib/ops/kv.h"
#include "store/service_ops.h"

/* An operation under way. */
struct pbft_op {
	struct pbft_store *st;
	const void *data;
	u32 len, client;
	const u8 *open_key;	/* 32 bytes, and @client is 0; NULL: the client is registered */
	u32 number;		/* in its batch, from 1 on; 0: a read */
	u64 time;		/* ns since 1970, the same on all replicas */
	bool read;		/* sent as a read: it may change nothing */
	bool order;		/* it needs an order, so there is no answer to the read */
	u8 status;		/* PBFT_ST_OK or PBFT_ST_APP_ERROR */
	struct pbft_kv_writer result;	/* room for PBFT_OP_MAX bytes */
	u64 since;		/* of a read: the last change of what it has looked at */
	u64 written;		/* bytes, with those that were replaced */
	u64 sum;		/* of its writes (store_trace.c) */
};

/* The state has @why, so it is the same in all releases. */
static inline void pbft_op_refuse(struct pbft_op *op, const char *why)
{
	op->status = PBFT_ST_APP_ERROR;
	op->result.len = strlen(why);
	memcpy(op->result.out, why, op->result.len);
}

#define PBFT_SERVICE_FAILED	(-EREMOTEIO)

/* The key-value store (service_kv.c). */
extern const struct pbft_service_ops pbft_service_kv;

static inline const struct pbft_service_ops *pbft_service_of(const struct pbft_store *st)
{
	return st->service ?: &pbft_service_kv;
}

/* One that is part of pbftd, or NULL (service_list.c). */
const struct pbft_service_ops *pbft_service_named(const char *name);

/* ---- what operations have come to (store_trace.c) ------------------------------ */

/* @value: NULL: @key is deleted. */
void pbft_trace_write(struct pbft_op *op, const void *key, u32 klen, const struct pbft_digest *value);
/* Batch @seq begins. */
void pbft_trace_batch(struct pbft_store *st, u64 seq);
/* An operation of it is done. */
void pbft_trace_operation(struct pbft_store *st, u64 seq, const struct pbft_op *op);

/* ---- the state, for a service (store_op.c) ------------------------------------ */

/* 0, -ENOENT or an error; *@value is valid until the next write. */
int pbft_op_get(struct pbft_op *op, const void *key, u32 klen, MDB_val *value);
/*
 * 1: it is stored; 0: there is no room, or the operation has written more than
 * PBFT_OP_WRITES_MAX, so it must be refused; or an error.
 */
int pbft_op_put(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen);
/* 1: it is gone; 0: as above; -ENOENT: there is no such key; or an error. */
int pbft_op_delete(struct pbft_op *op, const void *key, u32 klen);

/* Along the keys that begin with @prefix and come after @from. Nothing is written meanwhile. */
struct pbft_pairs {
	struct pbft_store *st;
	MDB_cursor *cur;
	const void *prefix, *from;
	u32 plen, flen;
	bool begun;
};

int pbft_pairs_start(struct pbft_op *op, struct pbft_pairs *p, const void *prefix, u32 plen,
		     const void *from, u32 flen);
/* 1: a pair, valid until the next write; 0: no more; or an error */
int pbft_pairs_next(struct pbft_pairs *p, MDB_val *key, MDB_val *value);
void pbft_pairs_end(struct pbft_pairs *p);

#endif /* PBFT_APPLY_SERVICE_H */
