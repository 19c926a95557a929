// SPDX-License-Identifier: GPL-2.0
/*
 * Checkpoints: the state digest, and snapshots of earlier states.
 *
 * Taking a snapshot costs nothing, because LMDB is copy-on-write and a read transaction prevents
 * the reuse of the pages that it sees. Read transactions do not survive a restart, so the next
 * process restores the snapshots from the undo log.
 */
#include <errno.h>
#include <stdio.h>
#include "lib/log/log.h"
#include "cache.h"
#include "format.h"

/* Spread the hashing of changed pages over this many batches before each checkpoint. */
#define AHEAD		8
#define KV_MIDS		(PBFT_TREE_SPACE_PAGES / PBFT_TREE_FANOUT)

/*
 * A page whose digest cannot be computed is damaged. Give it a digest that no other replica
 * computes, so that our state digest differs and a state transfer replaces the page.
 */
static void mark_damaged(struct pbft_store *st, u32 page, struct pbft_tree_node *node)
{
	if (!test_bit(page, st->damaged))
		pbft_log(LOG_ERR, "%s; this replica's state is wrong until the damaged part has been fetched from the other replicas", st->err);
	__set_bit(page, st->damaged);
	st->err[0] = 0;
	memset(node, 0, sizeof(*node));
	memset(&node->digest, 0xff, sizeof(node->digest));
	node->digest.b[0] = st->opts.self;
	node->summed = pbft_tree_page_space(page) == PBFT_SPACE_KV;
}

/*
 * Rehash the dirty pages under node @mid on level 2 of the Merkle tree. Set *@changed if any page
 * was dirty.
 */
static int update_pages(struct pbft_store *st, struct pbft_tree *tree, u32 mid, bool *changed)
{
	int err;

	*changed = false;
	for (u32 i = mid * PBFT_TREE_FANOUT; i < (mid + 1) * PBFT_TREE_FANOUT; i++) {
		if (!test_bit(i, st->dirty))
			continue;
		err = test_bit(i, st->mismatch) ? pbft_store_damaged(st, "a page does not match its digest") :
						  pbft_page_current(st, i, &tree->page[i]);
		if (err == -EIO && tree == &st->tree)
			mark_damaged(st, i, &tree->page[i]);
		else if (err)
			return err;
		*changed = true;
	}
	return 0;
}

/* Update the Merkle tree, recomputing only the dirty pages. */
static int update_tree(struct pbft_store *st, struct pbft_tree *tree,
		       bool changed[PBFT_TREE_MIDS])
{
	for (u32 mid = 0; mid < PBFT_TREE_MIDS; mid++) {
		int err = update_pages(st, tree, mid, &changed[mid]);

		if (err)
			return err;
	}
	pbft_tree_build(tree, changed);
	return 0;
}

/*
 * Return how far the hashing of pages for the next checkpoint should have advanced by now. The unit
 * is a "mid": a level 2 node of the Merkle tree, with all pages below it. The hashing is spread
 * evenly over the AHEAD batches before the checkpoint. The checkpoint interval is taken to be the
 * distance between the last two snapshots.
 */
static u32 mids_due(const struct pbft_store *st)
{
	u64 last, interval, left;

	if (st->n_snapshots < 2)
		return 0;
	last = st->snapshots[st->n_snapshots - 1]->seq;
	interval = last - st->snapshots[st->n_snapshots - 2]->seq;
	left = last + interval - st->head.seq;
	if (interval < 4 * AHEAD || !left || left > AHEAD)
		return 0;
	return (AHEAD + 1 - left) * KV_MIDS / AHEAD;
}

static int prepare_mid(struct pbft_store *st, u32 mid)
{
	bool changed;
	int err = update_pages(st, &st->tree, mid, &changed);

	if (err || !changed)
		return err;
	for (u32 i = 0; i < PBFT_TREE_FANOUT; i++)
		__clear_bit(mid * PBFT_TREE_FANOUT + i, st->dirty);
	pbft_tree_build_node(&st->tree, PBFT_TREE_PAGE_LEVEL - 1, mid);
	return pbft_store_write_tree(st, mid);
}

/*
 * Hash some changed pages in advance of the next checkpoint. Pages of client sessions are left out,
 * because they would change again before then.
 */
int pbft_store_prehash(struct pbft_store *st)
{
	/*
	 * Hash pages in advance only if this thread will compute the next checkpoint's digest
	 * itself (@ours). The background commit thread, if enabled, normally computes the digest.
	 * It cannot do so if we have a write transaction open, because LMDB cannot pass a write
	 * transaction to another thread.
	 */
	const bool ours = st->opts.background ? !!st->txn : !pbft_store_idle(st);
	const u32 due = ours && st->tentative.where == PBFT_TENTATIVE_NONE ? mids_due(st) : 0;
	int err = st->prepared < due ? pbft_wcache_drain(st) : 0;

	while (!err && st->prepared < due)
		err = prepare_mid(st, st->prepared++);
	return err;
}

int pbft_store_update_tree(struct pbft_store *st)
{
	bool changed[PBFT_TREE_MIDS];
	u32 mid;
	int err = pbft_tentative_suspend(st) ?: pbft_wcache_drain(st);

	if (!err)
		err = update_tree(st, &st->tree, changed);
	for (mid = 0; !err && mid < PBFT_TREE_MIDS; mid++)
		if (changed[mid])
			err = pbft_store_write_tree(st, mid);
	if (err)
		return err;
	memset(st->dirty, 0, sizeof(st->dirty));
	st->prepared = 0;
	return 0;
}

int pbft_store_commit_tree(struct pbft_store *st)
{
	static const DECLARE_BITMAP(none, PBFT_TREE_PAGES);
	const int err = pbft_store_join(st);

	if (err || (pbft_store_idle(st) && !st->prepared && !memcmp(st->dirty, none, sizeof(none))))
		return err;
	return pbft_store_update_tree(st) ?: pbft_store_commit(st);
}

int pbft_store_root(struct pbft_store *st, struct pbft_digest *root)
{
	struct pbft_tree *tree = malloc(sizeof(*tree));
	bool changed[PBFT_TREE_MIDS], mine = pbft_store_idle(st);
	int err;

	if (!tree)
		return pbft_store_error(st, -ENOMEM, "out of memory");
	err = pbft_wcache_drain(st);
	*tree = st->tree;
	if (!err)
		err = update_tree(st, tree, changed);
	if (mine)
		pbft_store_abort(st);
	*root = tree->root.digest;
	free(tree);
	return err;
}

void pbft_snapshot_close(struct pbft_snapshot *s)
{
	pbft_store_view_close(&s->view);
	free(s);
}

static void unlink_snapshot(struct pbft_store *st, u32 i)
{
	st->n_snapshots--;
	memmove(&st->snapshots[i], &st->snapshots[i + 1],
		(st->n_snapshots - i) * sizeof(st->snapshots[0]));
}

void pbft_store_drop_snapshot(struct pbft_store *st, u32 i)
{
	pbft_snapshot_close(st->snapshots[i]);
	unlink_snapshot(st, i);
}

u64 pbft_store_evict_snapshots(struct pbft_store *st)
{
	while (st->n_snapshots &&
	       st->snapshots[st->n_snapshots - 1]->seq >= st->head.seq)
		pbft_store_drop_snapshot(st, st->n_snapshots - 1);
	if (st->n_snapshots == PBFT_SNAPSHOTS_MAX)
		pbft_store_drop_snapshot(st, 0);
	return st->n_snapshots ? st->snapshots[0]->seq : st->head.seq;
}

int pbft_store_take_snapshot(struct pbft_store *st, u64 seq)
{
	struct pbft_snapshot *s = calloc(1, sizeof(*s));
	int rc;

	if (!s)
		return pbft_store_no_memory(st, "a snapshot");
	s->seq = seq;
	s->tree = st->tree;
	/*
	 * Clear the read transactions of dead processes, such as a killed dump tool, because they
	 * would keep LMDB from reusing any freed page.
	 */
	mdb_reader_check(st->env, NULL);
	rc = pbft_store_begin_read(st, &s->view.txn, "keep a snapshot");
	if (rc) {
		free(s);
		return rc;
	}
	st->snapshots[st->n_snapshots++] = s;
	return 0;
}

int pbft_store_write_checkpoint(struct pbft_store *st, u64 oldest)
{
	return pbft_store_update_tree(st) ?: pbft_undo_checkpoint(st, oldest) ?:
	       pbft_store_commit(st);
}

int pbft_store_checkpoint(struct pbft_store *st, struct pbft_digest *root)
{
	const int err = pbft_store_join(st) ?: pbft_tentative_suspend(st) ?:
			pbft_store_write_checkpoint(st, pbft_store_evict_snapshots(st)) ?:
			pbft_store_take_snapshot(st, st->head.seq);

	if (!err)
		*root = st->tree.root.digest;
	return err;
}

void pbft_store_discard_idle(struct pbft_store *st, u64 seq, u64 now)
{
	pbft_store_unpin(st, now);
	while (st->n_snapshots > 2 && st->snapshots[0]->seq < seq) {
		if (!pbft_store_pin(st, st->snapshots[0], now))
			pbft_snapshot_close(st->snapshots[0]);
		unlink_snapshot(st, 0);
	}
}

void pbft_store_discard(struct pbft_store *st, u64 seq)
{
	pbft_store_discard_idle(st, seq, U64_MAX);
}

bool pbft_store_differs(const struct pbft_store *st, u64 seq, const struct pbft_digest *root)
{
	u32 i;

	for (i = 0; i < st->n_snapshots; i++)
		if (st->snapshots[i]->seq == seq)
			return !pbft_digest_eq(&st->snapshots[i]->tree.root.digest, root);
	return false;
}

struct pbft_snapshot *pbft_store_snapshot(struct pbft_store *st, u64 seq,
					  const struct pbft_digest *root)
{
	u32 i;

	for (i = 0; i < st->n_snapshots; i++) {
		struct pbft_snapshot *s = st->snapshots[i];

		if (s->seq == seq && pbft_digest_eq(&s->tree.root.digest, root))
			return s;
	}
	return NULL;
}
