// SPDX-License-Identifier: GPL-2.0
/*
 * Removes records with corrupted keys, before state transfer replaces the pages of a damaged
 * database. Replacing a page would leave these records behind, because it removes only the keys
 * that the page's index lists.
 *
 * A corrupted key may be out of order, and can then make LMDB's search by key miss other records.
 * So each table is read sequentially with a cursor.
 */
#include <errno.h>
#include "store/store.h"

struct table {
	MDB_dbi dbi;
	u32 space;
	/*
	 * How many leading bytes of a record's key the page index stores, or 0 if it stores the
	 * whole key.
	 */
	u32 klen;
};

/* Does the page index list the entry that the record @k belongs to? Return 1, 0 or -errno. */
static int has_leaf(struct pbft_store *st, const struct table *t, const MDB_val *k)
{
	const u32 klen = t->klen ? t->klen : k->mv_size;
	struct pbft_leaf_key lk;
	MDB_val v;
	int err;

	if (!k->mv_size || k->mv_size < klen || klen > PBFT_LEAF_KEY_MAX - 2)
		return 0;
	pbft_leaf_key(&lk, pbft_tree_page_of(st->paging, t->space, k->mv_data, klen),
		      k->mv_data, klen);
	err = pbft_store_get(st, st->txn, st->leaf, lk.b, lk.len, &v);
	return err == -ENOENT ? 0 : err ? err : 1;
}

/*
 * Is the index entry @k filed under the page that its key hashes to? If not, mark its page dirty.
 */
static bool leaf_in_right_page(struct pbft_store *st, const MDB_val *k)
{
	const u8 *b = k->mv_data;
	const u32 page = k->mv_size < 2 ? PBFT_TREE_PAGES : b[0] << 8 | b[1];

	if (page >= PBFT_TREE_PAGES)
		return false;
	if (k->mv_size > 2 && k->mv_size <= PBFT_LEAF_KEY_MAX &&
	    pbft_tree_page_of(st->paging, pbft_tree_page_space(page), b + 2,
			      k->mv_size - 2) == page)
		return true;
	__set_bit(page, st->dirty);
	return false;
}

/* Return true if @k sorts after the previous key @last, and then copy @k to @last. */
static bool ascends(struct pbft_leaf_key *last, const MDB_val *k)
{
	if (last->len && pbft_key_cmp(last->b, last->len, k->mv_data, k->mv_size) >= 0)
		return false;
	last->len = k->mv_size;
	memcpy(last->b, k->mv_data, k->mv_size);
	return true;
}

/*
 * Delete the records of table @dbi that the page index does not list. If @t is NULL, @dbi is the
 * index itself, and the entries that are filed under the wrong page are deleted.
 */
static int sweep(struct pbft_store *st, MDB_dbi dbi, const struct table *t)
{
	struct pbft_leaf_key last = { .len = 0 };
	MDB_cursor *cur;
	MDB_val k, v;
	int ret = 0, rc = mdb_cursor_open(st->txn, dbi, &cur);

	if (rc)
		return pbft_store_fail(st, "scan for stray records", rc);
	while (!rc && ret >= 0 && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		ret = t ? has_leaf(st, t, &k) : leaf_in_right_page(st, &k);
		if (!ret)
			rc = mdb_cursor_del(cur, 0);
		else if (ret > 0 && !ascends(&last, &k))
			ret = pbft_store_damaged(st, "keys are out of order");
	}
	mdb_cursor_close(cur);
	if (ret < 0)
		return ret;
	return rc == MDB_NOTFOUND ? 0 : pbft_store_fail(st, "scan for stray records", rc);
}

int pbft_store_sweep(struct pbft_store *st)
{
	const struct table tables[] = {
		{ st->kv, PBFT_SPACE_KV, 0 },
		{ st->session, PBFT_SPACE_SESSION, 0 },
		{ st->reply, PBFT_SPACE_SESSION, 4 },
	};
	int err = sweep(st, st->leaf, NULL);
	u32 i;

	for (i = 0; !err && i < ARRAY_SIZE(tables); i++)
		err = sweep(st, tables[i].dbi, &tables[i]);
	return err;
}

bool pbft_store_counts_match(struct pbft_store *st)
{
	MDB_stat leaves, keys, sessions;

	return !mdb_stat(st->txn, st->leaf, &leaves) && !mdb_stat(st->txn, st->kv, &keys) &&
	       !mdb_stat(st->txn, st->session, &sessions) &&
	       leaves.ms_entries == keys.ms_entries + sessions.ms_entries;
}
