// SPDX-License-Identifier: GPL-2.0
/* Verifies a whole database, or only its latest writes, with the scrub's checks. */
#include <errno.h>
#include "store/offline.h"
#include "scrub.h"
#include "store/sums.h"

static void note_stray(void *found, u32 page, bool repaired)
{
	*(bool *)found = true;
}

static int check_keys(struct pbft_store *st)
{
	struct pbft_scrub_walk w = { .table = PBFT_SCRUB_KEYS };
	bool found = false;
	const int ret = pbft_scrub_strays(st, NULL, &w, U64_MAX, note_stray, &found);

	return ret < 0 ? ret : found ? pbft_store_damaged(st, "a key is missing from the index") : 0;
}

static int check_page(struct pbft_store *st, u32 page)
{
	const bool session = pbft_tree_page_space(page) == PBFT_SPACE_SESSION;
	const int bad = pbft_scrub_current(st, page);

	if (bad <= 0)
		return bad;
	/* If either the entries or their stored digests are right, one differs from the other. */
	if (bad == (PBFT_SCRUB_BYTES | PBFT_SCRUB_DIGESTS) || !session)
		return pbft_store_damaged(st, "a page does not match its digest");
	return pbft_store_damaged(st, "a reply does not match its digest");
}

/*
 * Verify those pages of snapshot @s that differ from the current state's. Replies have stored
 * digests, which suffice: a repair cannot reach a damaged reply that was overwritten since.
 */
static int check_snapshot(struct pbft_store *st, const struct pbft_snapshot *s)
{
	int bad = 0;

	for (u32 i = 0; !bad && i < PBFT_TREE_PAGES; i++)
		if (test_bit(i, st->dirty) ||
		    !pbft_digest_eq(&s->tree.page[i].digest, &st->tree.page[i].digest))
			bad = pbft_scrub_digests(st, &s->view, i, &s->tree.page[i]);
	return bad > 0 ? pbft_store_damaged(st, "a snapshot does not match its digest") : bad;
}

int pbft_store_verify(struct pbft_store *st)
{
	const bool mine = pbft_store_idle(st);
	int err = pbft_store_begin(st) ?: check_keys(st);

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++)
		err = check_page(st, i);
	if (!err && st->undo.damaged)
		err = pbft_store_damaged(st, "the undo log cannot restore the earlier snapshots");
	for (u32 i = 0; !err && i < st->n_snapshots; i++)
		err = check_snapshot(st, st->snapshots[i]);
	err = err ?: pbft_store_check_counts(st);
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
	int err = pbft_store_begin(st);

	if (err || st->n_snapshots < 2)
		return err ?: pbft_store_verify(st);
	old = st->snapshots[st->n_snapshots - 2];
	err = verify_changes(st, old, good);
	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++)
		if (!test_bit(i, good) &&
		    (test_bit(i, st->dirty) ||
		     !pbft_tree_node_eq(&st->tree.page[i], &old->tree.page[i])))
			err = pbft_scrub_current(st, i);
	return err > 0 ? pbft_store_damaged(st, "the latest writes do not match their digest") : err;
}
