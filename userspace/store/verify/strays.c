// SPDX-License-Identifier: GPL-2.0
/*
 * Finds and removes strays: records that the page index does not list, because a key is corrupted.
 * Checking or replacing a page would miss them, because that visits only the keys in its index.
 *
 * A corrupted key may be out of order, and can then make LMDB's search by key miss other records.
 * So each table is read sequentially with a cursor.
 */
#include <errno.h>
#include "scrub.h"

static MDB_dbi table_of(const struct pbft_store *st, enum pbft_scrub_table table)
{
	return table == PBFT_SCRUB_KEYS ? st->kv : table == PBFT_SCRUB_SESSIONS ? st->session :
	       table == PBFT_SCRUB_REPLIES ? st->reply : st->leaf;
}

/*
 * Return the Merkle tree page of the record @key in @table. A stored reply belongs to the same page
 * as its client's session.
 */
static u32 entry_page(const struct pbft_store *st, enum pbft_scrub_table table, const u8 *key,
		      u32 klen)
{
	return pbft_tree_page_of(st->paging,
				 table == PBFT_SCRUB_KEYS ? PBFT_SPACE_KV : PBFT_SPACE_SESSION,
				 key, table == PBFT_SCRUB_KEYS ? klen : min(klen, 4u));
}

/*
 * Does the page index in @txn list the entry @key? Return 1, 0 or -errno.
 *
 * After a restart, @txn may see a later state than the snapshot that is being checked
 * (snapshot_rebuild.c). That does no harm, because the index must list every entry in any state.
 */
static int is_indexed(struct pbft_store *st, MDB_txn *txn, enum pbft_scrub_table table,
		      const u8 *key, u32 klen)
{
	struct pbft_leaf_key lk;
	MDB_val v;
	int err;

	if (!klen || klen > PBFT_STATE_KEY_MAX ||
	    (table == PBFT_SCRUB_SESSIONS && klen != 4) ||
	    (table == PBFT_SCRUB_REPLIES && klen != 5))
		return 0;
	pbft_leaf_key(&lk, entry_page(st, table, key, klen), key,
		      table == PBFT_SCRUB_KEYS ? klen : 4);
	err = pbft_store_get(st, txn, st->leaf, lk.b, lk.len, &v);
	return err == -ENOENT ? 0 : err ? err : 1;
}

/*
 * Delete a stray from the current state, in the open transaction. Return 1 if the state no longer
 * has the stray, 0 if it could not be deleted, or -errno.
 */
static int drop_stray(struct pbft_store *st, enum pbft_scrub_table table,
		      const u8 *key, u32 klen)
{
	MDB_dbi dbi = table_of(st, table);
	MDB_val v;
	int ret = is_indexed(st, st->txn, table, key, klen);

	if (ret)
		/* Stop on an error, or if a later write has added the key to the page index. */
		return ret;
	ret = pbft_scrub_del(st, dbi, key, klen) ?:
	      pbft_store_get(st, st->txn, dbi, key, klen, &v);
	if (ret == -ENOENT)
		return pbft_store_commit(st) ?: 1;
	pbft_store_abort(st);
	return ret;
}

/*
 * Move the scan's position to @k, if that is a valid key after it. Damaged keys may be out of
 * order, and a step backwards would make the scan loop forever.
 */
static bool advance(struct pbft_scrub_walk *w, const MDB_val *k)
{
	if (!k->mv_size || k->mv_size > sizeof(w->key) ||
	    (w->klen && pbft_key_cmp(w->key, w->klen, k->mv_data, k->mv_size) >= 0))
		return false;
	memcpy(w->key, k->mv_data, k->mv_size);
	w->klen = k->mv_size;
	return true;
}

static int walk_seek(MDB_cursor *cur, const struct pbft_scrub_walk *w, MDB_val *k)
{
	MDB_val v;
	int rc;

	k->mv_size = w->klen;
	k->mv_data = (void *)w->key;
	rc = mdb_cursor_get(cur, k, &v, w->klen ? MDB_SET_RANGE : MDB_FIRST);
	if (!rc && w->klen && k->mv_size == w->klen &&
	    !memcmp(k->mv_data, w->key, w->klen))
		rc = mdb_cursor_get(cur, k, &v, MDB_NEXT);
	return rc;
}

/* Report the stray at the scan's position. With @drop, first try to delete it. */
static int report_stray(struct pbft_store *st, const struct pbft_scrub_walk *w, bool drop,
			pbft_stray_fn *bad, void *arg)
{
	/* Give the repair its own transaction, so that aborting it discards no executed batches. */
	int ret = drop ? pbft_store_commit(st) ?: pbft_store_begin(st) : 0;

	if (ret)
		return ret;
	if (drop)
		ret = drop_stray(st, w->table, w->key, w->klen);
	/*
	 * -EIO means that the stray record could not be deleted, perhaps because LMDB's own
	 * structures are damaged. Report that as unrepaired damage instead of failing the scrub.
	 */
	if (ret < 0 && ret != -EIO)
		return ret;
	bad(arg, entry_page(st, w->table, w->key, w->klen), ret > 0);
	return 0;
}

int pbft_scrub_strays(struct pbft_store *st, const struct pbft_snapshot *s,
		      struct pbft_scrub_walk *w, u64 max, pbft_stray_fn *bad, void *arg)
{
	MDB_txn *txn = s ? s->view.txn : st->txn;
	MDB_cursor *cur;
	MDB_val k, v;
	int ret = 0, rc = mdb_cursor_open(txn, table_of(st, w->table), &cur);

	if (rc)
		return pbft_store_fail(st, "scan for stray records", rc);
	for (rc = walk_seek(cur, w, &k); !rc && ret >= 0 && max; max--) {
		ret = is_indexed(st, txn, w->table, k.mv_data, k.mv_size);
		if (!advance(w, &k))
			rc = MDB_CORRUPTED;
		else if (!ret)
			ret = report_stray(st, w, s, bad, arg);
		rc = rc ?: mdb_cursor_get(cur, &k, &v, MDB_NEXT);
	}
	mdb_cursor_close(cur);
	if (ret < 0 || !rc)
		return ret < 0 ? ret : 1;
	/* We cannot tell which page is damaged, so report the page of the last good key. */
	if (rc != MDB_NOTFOUND)
		bad(arg, entry_page(st, w->table, w->key, w->klen), false);
	w->klen = 0;
	return ++w->table < PBFT_SCRUB_TABLES;
}

/* ---- sweeping the current state ------------------------------------------------------ */

/* Return 1 if the record @k belongs in @table, 0 if it is a stray, or -errno. */
static int belongs(struct pbft_store *st, enum pbft_scrub_table table, const MDB_val *k)
{
	const u8 *b = k->mv_data;
	u32 page;

	if (table != PBFT_SCRUB_INDEX)
		return is_indexed(st, st->txn, table, b, k->mv_size);
	page = k->mv_size <= 2 || k->mv_size > PBFT_LEAF_KEY_MAX ? PBFT_TREE_PAGES : b[0] << 8 | b[1];
	return page < PBFT_TREE_PAGES &&
	       pbft_tree_page_of(st->paging, pbft_tree_page_space(page), b + 2, k->mv_size - 2) == page;
}

/* Does a search for the key @k lead to the record with the value @v? */
static bool is_found(struct pbft_store *st, MDB_dbi dbi, MDB_val k, const MDB_val *v)
{
	MDB_val found;

	return !mdb_get(st->txn, dbi, &k, &found) && found.mv_data == v->mv_data;
}

/*
 * Delete the strays of @table or, with @hidden, the records that a search misses. Return how many
 * there were, or -errno.
 */
static int sweep_once(struct pbft_store *st, enum pbft_scrub_table table, bool hidden)
{
	const MDB_dbi dbi = table_of(st, table);
	int deleted = 0, ret = 0, rc;
	MDB_cursor *cur;
	MDB_stat stat;
	MDB_val k, v;

	rc = mdb_stat(st->txn, dbi, &stat) ?: mdb_cursor_open(st->txn, dbi, &cur);
	if (rc)
		return pbft_store_fail(st, "scan for stray records", rc);
	while (ret >= 0 && !rc && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		ret = hidden ? is_found(st, dbi, k, &v) : belongs(st, table, &k);
		deleted += !ret;
		/* The count ends the scan of a B-tree that has a cycle. */
		rc = !stat.ms_entries-- ? MDB_CORRUPTED : ret ? 0 : mdb_cursor_del(cur, 0);
	}
	mdb_cursor_close(cur);
	return ret < 0 ? ret : rc == MDB_NOTFOUND ? deleted :
						    pbft_store_fail(st, "scan for stray records", rc);
}

/*
 * A table is in order if a search finds each of its records. Removing the strays usually achieves
 * that. It does not if a damaged key equals another valid one, or has been copied to an inner node.
 */
static int sweep_table(struct pbft_store *st, enum pbft_scrub_table table, bool *changed)
{
	int ret = sweep_once(st, table, false);

	for (bool more = ret >= 0; more; more = ret > 0) {
		*changed |= ret > 0;
		ret = sweep_once(st, table, true);
	}
	return ret;
}

int pbft_store_sweep(struct pbft_store *st)
{
	bool changed = false;
	int err = sweep_table(st, PBFT_SCRUB_INDEX, &changed);

	for (u32 table = 0; !err && table < PBFT_SCRUB_TABLES; table++)
		err = sweep_table(st, table, &changed);
	return err ?: changed;
}

int pbft_store_find_damage(struct pbft_store *st, bool (*stop)(void *arg), void *arg)
{
	int found = 0, ret = pbft_store_begin(st) ?: pbft_store_sweep(st);

	for (u32 page = 0; ret >= 0 && page < PBFT_TREE_PAGES; page++) {
		ret = stop && stop(arg) ? -EINTR : pbft_scrub_current(st, page);
		ret = ret == -EIO ? 1 : ret;
		found += ret > 0 && !test_bit(page, st->damaged);
		if (ret >= 0)
			__set_bit(page, ret ? st->damaged : st->sound);
	}
	pbft_store_abort(st);
	st->searched = ret < 0 ? 0 : st->head.seq + 1;
	return ret < 0 ? ret : found;
}

bool pbft_store_counts_match(struct pbft_store *st)
{
	MDB_stat leaves, keys, sessions;

	return !mdb_stat(st->txn, st->leaf, &leaves) && !mdb_stat(st->txn, st->kv, &keys) &&
	       !mdb_stat(st->txn, st->session, &sessions) &&
	       leaves.ms_entries == keys.ms_entries + sessions.ms_entries;
}

int pbft_store_check_counts(struct pbft_store *st)
{
	return pbft_store_counts_match(st) ? 0 :
	       pbft_store_damaged(st, "the index has entries without a key or session");
}
