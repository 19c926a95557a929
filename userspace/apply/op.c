// SPDX-License-Identifier: GPL-2.0
/* The state as a service sees it: keys and their values. */
#include <errno.h>
#include "service.h"
#include "waiters.h"

/* ---- one key ---------------------------------------------------------------------- */

int pbft_op_get(struct pbft_op *op, const void *key, u32 klen, MDB_val *value)
{
	op->records++;
	if (op->read)
		op->since = max(op->since, pbft_recent_key(op->st, key, klen));
	return pbft_store_get(op->st, op->st->txn, op->st->kv, key, klen, value);
}

/* Mark the key's page dirty, and record the change for read-only requests. */
static void changed(struct pbft_store *st, struct pbft_leaf_key *lk, const void *key, u32 klen)
{
	const u32 page = pbft_tree_page_of(PBFT_SPACE_KV, key, klen);

	pbft_leaf_key(lk, page, key, klen);
	__set_bit(page, st->dirty);
	pbft_recent_changed(st, key, klen);
	pbft_waiters_changed(st->waiters, key, klen);
}

static bool wrote_too_much(const struct pbft_op *op)
{
	return op->written > PBFT_OP_WRITES_MAX && !pbft_store_limits_itself(op->st);
}

int pbft_op_put(struct pbft_op *op, const void *key, u32 klen, const void *value, u32 vlen)
{
	struct pbft_leaf leaf = { .vlen = cpu_to_le32(vlen) };
	const u64 size = 8 + (u64)klen + vlen, used = op->st->used;
	struct pbft_store *st = op->st;
	struct pbft_leaf_key lk;
	struct pbft_digest vhash;
	int ret = pbft_store_make_room(st, key, klen, vlen);

	if (ret <= 0)
		return ret;
	/* Count the new entry and the old one, whose size follows from the change of st->used. */
	op->written += 2 * size + used - st->used;
	if (wrote_too_much(op))
		return 0;
	pbft_value_digest(&vhash, value, vlen);
	memcpy(leaf.vhash, vhash.b, sizeof(leaf.vhash));
	changed(st, &lk, key, klen);
	pbft_trace_write(op, key, klen, &vhash);
	return pbft_store_put(st, st->kv, key, klen, value, vlen) ?:
	       pbft_store_put(st, st->leaf, lk.b, lk.len, &leaf, sizeof(leaf)) ?: 1;
}

int pbft_op_delete(struct pbft_op *op, const void *key, u32 klen)
{
	struct pbft_store *st = op->st;
	const u64 used = st->used;
	struct pbft_leaf_key lk;
	MDB_val v;
	int err = pbft_store_get(st, st->txn, st->kv, key, klen, &v) ?:
		  pbft_store_give_room(st, key, klen);

	if (err)
		return err;
	op->written += used - st->used;
	if (wrote_too_much(op))
		return 0;
	changed(st, &lk, key, klen);
	pbft_trace_write(op, key, klen, NULL);
	return pbft_store_del(st, st->kv, key, klen) ?:
	       pbft_store_del(st, st->leaf, lk.b, lk.len) ?: 1;
}

/* ---- ranges of keys ----------------------------------------------------------------- */

int pbft_pairs_start(struct pbft_op *op, struct pbft_pairs *p, const void *prefix, u32 plen,
		     const void *from, u32 flen)
{
	int rc;

	*p = (struct pbft_pairs){ op, NULL, prefix, from, plen, flen, false, false };
	if (op->read)
		op->since = max(op->since, pbft_recent_any(op->st));
	rc = mdb_cursor_open(op->st->txn, op->st->kv, &p->cur);
	return rc ? pbft_store_fail(op->st, "list keys", rc) : 0;
}

/* Seek to the first key that may be in the range. */
static int begin(struct pbft_pairs *p, MDB_val *k, MDB_val *v)
{
	const bool from = pbft_key_cmp(p->prefix, p->plen, p->from, p->flen) < 0;

	p->begun = true;
	k->mv_size = from ? p->flen : p->plen;
	k->mv_data = (void *)(from ? p->from : p->prefix);
	return mdb_cursor_get(p->cur, k, v, k->mv_size ? MDB_SET_RANGE : MDB_FIRST);
}

int pbft_pairs_next(struct pbft_pairs *p, MDB_val *k, MDB_val *v)
{
	int rc = p->begun ? mdb_cursor_get(p->cur, k, v, MDB_NEXT) : begin(p, k, v);

	p->op->records++;
	while (!rc && !p->inclusive && pbft_key_cmp(p->from, p->flen, k->mv_data, k->mv_size) >= 0)
		rc = mdb_cursor_get(p->cur, k, v, MDB_NEXT);
	if (rc && rc != MDB_NOTFOUND)
		return pbft_store_fail(p->op->st, "list keys", rc);
	return !rc && k->mv_size >= p->plen && !memcmp(k->mv_data, p->prefix, p->plen);
}

void pbft_pairs_end(struct pbft_pairs *p)
{
	mdb_cursor_close(p->cur);
}

int pbft_op_key_before(struct pbft_op *op, const void *key, u32 klen, MDB_val *found)
{
	struct pbft_pairs p;
	MDB_val v;
	int rc = pbft_pairs_start(op, &p, key, klen, key, klen);

	if (rc)
		return rc;
	rc = begin(&p, found, &v);
	if (!rc || rc == MDB_NOTFOUND)
		rc = mdb_cursor_get(p.cur, found, &v, rc ? MDB_LAST : MDB_PREV);
	pbft_pairs_end(&p);
	return !rc ? 0 : rc == MDB_NOTFOUND ? -ENOENT : pbft_store_fail(op->st, "list keys", rc);
}
