// SPDX-License-Identifier: GPL-2.0
/*
 * The functions through which a service reads and writes its keys while it executes an operation.
 */
#include <errno.h>
#include "recent.h"
#include "store/cache.h"
#include "waiters.h"

/* ---- one key ---------------------------------------------------------------------- */

int pbft_op_get(struct pbft_op *op, const void *key, u32 klen, MDB_val *value)
{
	op->records++;
	if (op->read)
		op->since = max(op->since, pbft_recent_key(op->st, key, klen));
	return pbft_store_get(op->st, op->st->txn, op->st->kv, key, klen, value);
}

/* Invalidate the cached results that depend on @key, and wake the reads that wait for it. */
static void changed(struct pbft_store *st, const void *key, u32 klen)
{
	pbft_recent_changed(st, key, klen);
	pbft_waiters_changed(st->apply->waiters, key, klen);
}

static bool wrote_too_much(const struct pbft_op *op)
{
	return op->written > PBFT_OP_WRITES_MAX && !pbft_service_enforces_limit(op->st);
}

static u64 entry_size(u32 klen, const MDB_val *value)
{
	return value ? 8 + (u64)klen + value->mv_size : 0;
}

/* Replace the value @old of @key by @new. NULL stands for no entry. Return like pbft_op_put(). */
static int replace(struct pbft_op *op, const void *key, u32 klen, const MDB_val *old, MDB_val *new)
{
	const u64 old_size = entry_size(klen, old), size = entry_size(klen, new);
	struct pbft_store *st = op->st;

	if (!pbft_quota_charge(st, old_size, size))
		return 0;
	op->writes++;
	op->written += old_size + size;
	if (wrote_too_much(op))
		return 0;
	changed(st, key, klen);
	pbft_trace_write(op, key, klen, new);
	return pbft_wcache_replace(st, &(MDB_val){ klen, (void *)key }, old, new) ?: 1;
}

int pbft_op_put(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen)
{
	MDB_val old;
	const int err = pbft_store_get(op->st, op->st->txn, op->st->kv, key, klen, &old);

	if (err && err != -ENOENT)
		return err;
	return replace(op, key, klen, err ? NULL : &old, &(MDB_val){ vlen, (void *)value });
}

int pbft_op_put_new(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen)
{
	return replace(op, key, klen, NULL, &(MDB_val){ vlen, (void *)value });
}

int pbft_op_delete(struct pbft_op *op, const void *key, u32 klen)
{
	MDB_val old;

	return pbft_store_get(op->st, op->st->txn, op->st->kv, key, klen, &old) ?:
	       replace(op, key, klen, &old, NULL);
}

int pbft_op_delete_known(struct pbft_op *op, const void *key, u32 klen, const MDB_val *old)
{
	return replace(op, key, klen, old, NULL);
}

/* ---- ranges of keys ----------------------------------------------------------------- */

int pbft_pairs_start(struct pbft_op *op, struct pbft_pairs *p, const void *prefix, u32 plen,
		     const void *from, u32 flen)
{
	const MDB_val first = pbft_key_cmp(prefix, plen, from, flen) < 0 ?
		(MDB_val){ flen, (void *)from } : (MDB_val){ plen, (void *)prefix };
	int err;

	*p = (struct pbft_pairs){ .op = op, .from = from, .flen = flen };
	if (op->read)
		op->since = max(op->since, pbft_recent_any(op->st));
	err = pbft_scan_start(op->st, &p->scan, &first, false);
	p->scan.prefix = (MDB_val){ plen, (void *)prefix };
	return err;
}

int pbft_pairs_next(struct pbft_pairs *p, MDB_val *k, MDB_val *v)
{
	int ret;

	p->op->records++;
	do {
		ret = pbft_scan_next(&p->scan, k, v);
	} while (ret > 0 && !p->inclusive &&
		 pbft_key_cmp(p->from, p->flen, k->mv_data, k->mv_size) >= 0);
	return ret;
}

void pbft_pairs_end(struct pbft_pairs *p)
{
	pbft_scan_end(&p->scan);
}

int pbft_op_key_before(struct pbft_op *op, const void *key, u32 klen, MDB_val *found)
{
	struct pbft_scan scan;
	MDB_val v;
	const int ret = pbft_scan_start(op->st, &scan, &(MDB_val){ klen, (void *)key }, true) ?:
			pbft_scan_next(&scan, found, &v);

	if (op->read)
		op->since = max(op->since, pbft_recent_any(op->st));
	pbft_scan_end(&scan);
	return ret ? min(ret, 0) : -ENOENT;
}
