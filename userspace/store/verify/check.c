// SPDX-License-Identifier: GPL-2.0
/* Verifies a whole database, or only its latest writes. */
#include <errno.h>
#include "lib/ops/kv.h"
#include "store/offline.h"
#include "scrub.h"
#include "store/sums.h"

/*
 * Check that every key has an entry (a leaf) in the page index. In state format 1, also check that
 * the leaf has the digest of the key's value.
 */
static int check_values(struct pbft_store *st, u64 *count)
{
	struct pbft_digest vhash;
	struct pbft_leaf_key lk;
	const struct pbft_leaf *leaf;
	MDB_cursor *cur;
	MDB_val k, v, l;
	int err = 0, rc = mdb_cursor_open(st->txn, st->kv, &cur);

	if (rc)
		return pbft_store_fail(st, "read the keys", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		if (k.mv_size > PBFT_STATE_KEY_MAX || v.mv_size > PBFT_KV_VALUE_MAX) {
			err = pbft_store_damaged(st, "a key or value is too long");
			break;
		}
		pbft_leaf_key(&lk, pbft_tree_page_of(st->paging, PBFT_SPACE_KV, k.mv_data,
						     k.mv_size),
			      k.mv_data, k.mv_size);
		err = pbft_store_get(st, st->txn, st->leaf, lk.b, lk.len, &l);
		if (err) {
			err = pbft_store_damaged(st, "a key is missing from the index");
			break;
		}
		(*count)++;
		if (st->summed)
			continue;	/* in state format 2, check_pages() hashes the values */
		leaf = l.mv_data;
		pbft_value_digest(&vhash, v.mv_data, v.mv_size);
		if (l.mv_size != sizeof(*leaf) ||
		    le32_to_cpu(leaf->vlen) != v.mv_size ||
		    memcmp(leaf->vhash, &vhash, sizeof(vhash)))
			err = pbft_store_damaged(st, "a value does not match its digest");
	}
	mdb_cursor_close(cur);
	if (!err && rc != MDB_NOTFOUND)
		err = pbft_store_fail(st, "read the keys", rc);
	return err;
}

static int check_replies(struct pbft_store *st)
{
	const struct pbft_reply_rec *rec;
	struct pbft_digest d;
	MDB_cursor *cur;
	MDB_val k, v;
	int err = 0, rc = mdb_cursor_open(st->txn, st->reply, &cur);

	if (rc)
		return pbft_store_fail(st, "read the replies", rc);
	while (!err && !(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		rec = v.mv_data;
		if (v.mv_size < sizeof(*rec) ||
		    v.mv_size - sizeof(*rec) > PBFT_OP_MAX) {
			err = pbft_store_damaged(st, "a reply is malformed");
			break;
		}
		pbft_value_digest(&d, rec->data, v.mv_size - sizeof(*rec));
		if (memcmp(&d, rec->digest, sizeof(d)))
			err = pbft_store_damaged(st, "a reply does not match its digest");
	}
	mdb_cursor_close(cur);
	if (!err && rc != MDB_NOTFOUND)
		err = pbft_store_fail(st, "read the replies", rc);
	return err;
}

static int check_pages(struct pbft_store *st)
{
	struct pbft_tree_node node, want;
	u32 i;
	int err;

	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		want = st->tree.page[i];
		err = pbft_page_compute(st, NULL, i, &node);
		if (!err && test_bit(i, st->dirty))
			err = pbft_page_current(st, i, &want);
		if (err)
			return err;
		if (!pbft_tree_node_eq(&node, &want))
			return pbft_store_damaged(st, "a page does not match its digest");
	}
	return 0;
}

/* Verify those pages of snapshot @s that differ from the current state's. */
static int check_snapshot(struct pbft_store *st, const struct pbft_snapshot *s)
{
	struct pbft_tree_node node;
	u32 i;
	int err;

	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		if (!test_bit(i, st->dirty) &&
		    pbft_digest_eq(&s->tree.page[i].digest, &st->tree.page[i].digest))
			continue;
		err = pbft_page_compute(st, &s->view, i, &node);
		if (err)
			return err;
		if (!pbft_digest_eq(&node.digest, &s->tree.page[i].digest))
			return pbft_store_damaged(st, "a snapshot does not match its digest");
	}
	return 0;
}

static int check_snapshots(struct pbft_store *st)
{
	u32 i;
	int err = 0;

	if (st->undo.damaged)
		return pbft_store_damaged(st, "the undo log cannot restore the earlier snapshots");
	for (i = 0; !err && i < st->n_snapshots; i++)
		err = check_snapshot(st, st->snapshots[i]);
	return err;
}

int pbft_store_verify(struct pbft_store *st)
{
	MDB_stat leaves, sessions;
	u64 count = 0;
	bool mine = pbft_store_idle(st);
	int err = pbft_store_begin(st);

	if (!err)
		err = check_values(st, &count) ?: check_replies(st) ?:
		      check_pages(st) ?: check_snapshots(st);
	if (!err && (mdb_stat(st->txn, st->leaf, &leaves) ||
		     mdb_stat(st->txn, st->session, &sessions) ||
		     leaves.ms_entries != count + sessions.ms_entries))
		err = pbft_store_damaged(st, "the index has entries without a key or session");
	if (mine)
		pbft_store_abort(st);
	return err;
}

/* The pages' homomorphic hashes, while the recent changes are being taken out of them. */
struct rollback {
	struct pbft_summed page[PBFT_TREE_SPACE_PAGES];
	struct pbft_expander expander;
};

static int change_sum(struct rollback *b, u32 page, const MDB_val *key, const MDB_val *val,
		      bool remove)
{
	return pbft_summed_change(&b->page[page], &b->expander, page, key->mv_data, key->mv_size,
				  val->mv_data, val->mv_size, remove);
}

/* Replace a key's present entry in its page's hash with the earlier entry @r. */
static int roll_back(struct pbft_store *st, struct rollback *b, const struct pbft_undo_rec *r,
		     unsigned long *good)
{
	const MDB_val key = { le16_to_cpu(r->klen), (void *)r->key };
	const MDB_val was = { le32_to_cpu(r->vlen), (void *)(r->key + key.mv_size) };
	const u32 page = pbft_tree_page_of(st->paging, PBFT_SPACE_KV, key.mv_data, key.mv_size);
	struct pbft_leaf_key lk;
	MDB_val is, leaf;
	int err;

	if (key.mv_size > PBFT_STATE_KEY_MAX)
		return pbft_store_damaged(st, "a key in the undo log is too long");
	pbft_leaf_key(&lk, page, key.mv_data, key.mv_size);
	err = pbft_store_get(st, st->txn, st->kv, key.mv_data, key.mv_size, &is);
	if (err && err != -ENOENT)
		return err;
	if (err != pbft_store_get(st, st->txn, st->leaf, lk.b, lk.len, &leaf))
		__clear_bit(page, good);
	if ((!err && change_sum(b, page, &key, &is, true)) ||
	    (!r->absent && change_sum(b, page, &key, &was, false)))
		return pbft_store_no_memory(st, "the check");
	return 0;
}

/*
 * Verify the keys that have changed since the snapshot @old, without reading any others. A page's
 * stored hash covers the values that were written. Rolling it back with the values that are read
 * gives the snapshot's digest only if those are the same. Mark such pages in @good.
 */
static int verify_changes(struct pbft_store *st, const struct pbft_snapshot *old,
			  unsigned long *good)
{
	struct rollback *b = calloc(1, sizeof(*b));
	const struct pbft_undo_rec *r;
	struct pbft_tree_node node;
	u32 at = 0;
	int err;

	if (!b)
		return pbft_store_no_memory(st, "the check");
	err = pbft_sums_load(st);
	for (u32 i = 0; i < PBFT_TREE_SPACE_PAGES; i++)
		if (pbft_sums_has(st, i)) {
			b->page[i] = *pbft_sums_get(st, i);
			__set_bit(i, good);
		}
	while (!err && (r = pbft_store_view_next_change(&old->view, PBFT_TABLE_KV, &at)))
		err = roll_back(st, b, r, good);
	for (u32 i = 0; i < PBFT_TREE_SPACE_PAGES; i++) {
		pbft_summed_node(&b->page[i], i, &node);
		if (!pbft_tree_node_eq(&node, &old->tree.page[i]))
			__clear_bit(i, good);
	}
	pbft_expander_free(&b->expander);
	free(b);
	return err;
}

int pbft_store_verify_recent(struct pbft_store *st)
{
	DECLARE_BITMAP(good, PBFT_TREE_PAGES) = { 0 };
	const struct pbft_snapshot *old;
	struct pbft_tree_node node;
	u64 bytes;
	u32 i;
	int err = pbft_store_begin(st);

	if (err || st->n_snapshots < 2)
		return err ?: pbft_store_verify(st);
	old = st->snapshots[st->n_snapshots - 2];
	err = st->summed ? verify_changes(st, old, good) : 0;
	for (i = 0; !err && i < PBFT_TREE_PAGES; i++) {
		if (test_bit(i, good))
			continue;
		node = st->tree.page[i];
		if (test_bit(i, st->dirty))
			err = pbft_page_current(st, i, &node);
		else if (pbft_tree_node_eq(&node, &old->tree.page[i]))
			continue;
		if (!err)
			err = pbft_scrub_entries(st, NULL, i, &node, &bytes);
		if (err > 0)
			err = pbft_store_damaged(st, "the latest writes do not match their digest");
	}
	return err;
}
