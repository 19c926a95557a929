// SPDX-License-Identifier: GPL-2.0
/* Writes a changed record to LMDB, and updates everything that is derived from it. */
#include <errno.h>
#include "cache.h"
#include "changes.h"
#include "sums.h"

/* Hashing a value of this size again costs more than looking its digest up. */
#define KEPT_DIGEST_MIN	2048

struct write {
	struct pbft_store *st;
	enum pbft_table table;
	MDB_val *key;
	MDB_val *old, *new;	/* NULL if the record does not exist */
	u32 page;
	struct pbft_digest vhash;	/* digest of the new value, for PBFT_TABLE_KV */
};

/*
 * An event never changes, so the index can keep the digest of a large one until it is purged. The
 * length tells it from the 36 bytes that state format 1 has left. Other writers leave it out.
 */
static bool keeps_digest(const struct write *w, const MDB_val *value)
{
	return value->mv_size >= KEPT_DIGEST_MIN &&
	       pbft_is_in_sequence(w->st->paging, w->key->mv_data, w->key->mv_size);
}

static void old_digest(const struct write *w, struct pbft_digest *out)
{
	struct pbft_leaf_key lk;
	MDB_val kept;

	pbft_leaf_key(&lk, w->page, w->key->mv_data, w->key->mv_size);
	if (keeps_digest(w, w->old) &&
	    !mdb_get(w->st->txn, w->st->leaf, &(MDB_val){ lk.len, lk.b }, &kept) &&
	    kept.mv_size == sizeof(*out))
		memcpy(out, kept.mv_data, sizeof(*out));
	else
		pbft_value_digest(out, w->old->mv_data, w->old->mv_size);
}

/* Remove the old entry from the page's homomorphic hash (sums.h), and add the new one. */
static int update_sum(struct write *w)
{
	const MDB_val *k = w->key;
	struct pbft_digest old;
	int err = pbft_sums_load(w->st);

	if (w->new)
		pbft_value_digest(&w->vhash, w->new->mv_data, w->new->mv_size);
	if (err || !pbft_sums_has(w->st, w->page))
		return err;
	if (w->old) {
		old_digest(w, &old);
		err = pbft_sums_update(w->st, w->page, k->mv_data, k->mv_size, w->old->mv_size,
				       &old, true);
	}
	if (!err && w->new)
		err = pbft_sums_update(w->st, w->page, k->mv_data, k->mv_size, w->new->mv_size,
				       &w->vhash, false);
	return err;
}

/* Update the record's entry (leaf) in the page index. Overwriting a value rarely changes it. */
static int update_leaf(const struct write *w)
{
	const size_t len = w->table == PBFT_TABLE_KV && w->new && keeps_digest(w, w->new) ?
			   sizeof(w->vhash) : 0;
	struct pbft_store *st = w->st;
	struct pbft_leaf_key lk;

	if (w->table == PBFT_TABLE_REPLY || (w->old && w->new && !len))
		return 0;
	pbft_leaf_key(&lk, w->page, w->key->mv_data, w->key->mv_size);
	if (!w->new)
		return pbft_store_del(st, st->leaf, lk.b, lk.len);
	return pbft_store_put(st, st->leaf, lk.b, lk.len, &w->vhash, len);
}

/*
 * The next digest of a page without a homomorphic hash is computed from its stored records. So
 * compare those with the present digest before the first write, or damage would become part of it.
 */
static int compare_page(struct pbft_store *st, u32 page)
{
	struct pbft_tree_node node;
	struct pbft_wcache cache;
	int err;

	if (test_bit(page, st->dirty) || test_bit(page, st->compared))
		return 0;
	/* The cache has the new records already, so set it aside, as the commit thread does. */
	cache = st->cache;
	st->cache = (struct pbft_wcache){ 0 };
	err = pbft_page_current(st, page, &node);
	st->cache = cache;
	if (err && err != -EIO)
		return err;
	__set_bit(page, st->compared);
	if (err || !pbft_tree_node_eq(&node, &st->tree.page[page]))
		__set_bit(page, st->mismatch);
	return 0;
}

static bool is_same(const MDB_val *a, const MDB_val *b)
{
	if (!a || !b)
		return a == b;
	return a->mv_size == b->mv_size && !memcmp(a->mv_data, b->mv_data, a->mv_size);
}

int pbft_write_back(struct pbft_store *st, enum pbft_table table, MDB_val *key, MDB_val *val)
{
	struct write w = { .st = st, .table = table, .key = key, .new = val };
	MDB_cursor *cur;
	MDB_val old;
	int rc, err = pbft_undo_cursor(st, table, &cur);

	if (err)
		return err;
	rc = mdb_cursor_get(cur, key, &old, MDB_SET);
	if (rc && rc != MDB_NOTFOUND)
		return pbft_store_fail(st, "read a record", rc);
	w.old = rc ? NULL : &old;
	/*
	 * Find the record's Merkle tree page. A client's session and its stored replies are in the
	 * same page, which is chosen by the client id at the start of their keys.
	 */
	w.page = table == PBFT_TABLE_KV ?
			 pbft_tree_page_of(st->paging, PBFT_SPACE_KV, key->mv_data, key->mv_size) :
			 pbft_tree_page_of(st->paging, PBFT_SPACE_SESSION, key->mv_data, sizeof(u32));
	err = table == PBFT_TABLE_KV ? pbft_key_log_add(st, w.page, key) : 0;
	if (err || is_same(w.old, val))
		return err;
	err = compare_page(st, w.page) ?: pbft_undo_add(st, table, key, w.old) ?:
	      table == PBFT_TABLE_KV ? update_sum(&w) : 0;
	if (err)
		return err;
	__set_bit(w.page, st->dirty);
	rc = val ? mdb_cursor_put(cur, key, val, w.old ? MDB_CURRENT : 0) : mdb_cursor_del(cur, 0);
	return rc ? pbft_store_fail(st, "write a record", rc) : update_leaf(&w);
}
