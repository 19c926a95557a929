// SPDX-License-Identifier: GPL-2.0
/*
 * Installs a fetched state. Verified pages are set aside (staged) as they arrive. When all are
 * there, they replace the local pages, and the log head is updated with them. This takes one
 * transaction, unless that would be too large (partial.c). Until then the replica serves and
 * executes on the old state.
 */
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include "store/changes.h"
#include "store/format.h"
#include "install.h"
#include "store/page_reader.h"
#include "store/sums.h"

/* Is the local @page undamaged and equal to @want? The page's digest must be up to date. */
static bool page_matches(const struct pbft_store *st, u32 page, const struct pbft_tree_node *want)
{
	return !test_bit(page, st->damaged) && pbft_tree_node_eq(&st->tree.page[page], want);
}

bool pbft_store_has_page(const struct pbft_store *st, u32 page,
			 const struct pbft_tree_node *want)
{
	if ((!test_bit(page, st->dirty) && page_matches(st, page, want)) ||
	    pbft_patch_base(st, page, want))
		return true;
	return st->staged[page] && pbft_tree_node_eq(&st->stage_node[page], want);
}

/*
 * After a failed installation, forget the fetched pages that were corrupted on disk, so that they
 * are fetched again. Return true if there were any.
 */
static bool unstage_corrupt(struct pbft_store *st)
{
	bool found = false;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++) {
		const struct pbft_tree_node *node = &st->stage_node[i];

		if (!st->staged[i] || pbft_page_verify(i, node, st->staged[i], node->size) != -EBADMSG)
			continue;
		pbft_stage_forget(st, i);
		found = true;
	}
	return found;
}

static int install_sessions(struct pbft_install *in, u32 page)
{
	struct pbft_store *st = in->st;
	struct pbft_page_reader r;
	int ret = pbft_page_clear(st, page);

	if (ret)
		return ret;
	pbft_page_open_encoded(&r, page, st->staged[page], st->stage_node[page].size);
	while ((ret = pbft_page_read(&r)) > 0) {
		ret = pbft_page_install_entry(st, page, &r.at) ?: pbft_install_changed(in, 1, r.at.vlen);
		if (ret)
			break;
	}
	return ret == -EBADMSG ? pbft_store_damaged(st, "a staged page is malformed") : ret;
}

static u64 leaf_bytes(MDB_txn *txn, MDB_dbi dbi)
{
	MDB_stat stat;

	return mdb_stat(txn, dbi, &stat) ? U32_MAX : (u64)stat.ms_leaf_pages * stat.ms_psize;
}

static void measure_tables(struct pbft_install *in)
{
	struct pbft_store *st = in->st;

	in->old_bytes = leaf_bytes(st->txn, st->kv) + leaf_bytes(st->txn, st->leaf);
}

static int patch_pages(struct pbft_install *in)
{
	int err = 0;

	measure_tables(in);
	for (u32 i = 0; !err && i < PBFT_TREE_SPACE_PAGES; i++) {
		/* Only a patch tells the key log which keys it changes. */
		if (test_bit(i, in->pages))
			err = pbft_key_log_restart(in->st);
		if (!err && test_bit(i, in->patched))
			err = pbft_patch_install(in, i);
		/* The page then differs from the target, which complete() notices. */
		if (err == -EBADMSG)
			err = in->resumed ? 0 : pbft_store_damaged(in->st, "the fetched changes are malformed");
	}
	return err;
}

static int replace_pages(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	int err;

	measure_tables(in);
	err = pbft_install_merge(in);
	for (u32 i = PBFT_TREE_SPACE_PAGES; !err && i < PBFT_TREE_PAGES; i++)
		if (test_bit(i, in->pages))
			err = install_sessions(in, i);
	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		if (test_bit(i, in->pages)) {
			__set_bit(i, st->dirty);
			__clear_bit(i, st->mismatch);
		}
	return err ?: patch_pages(in);
}

static u32 count_damaged(const struct pbft_store *st)
{
	u32 count = 0;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		count += test_bit(i, st->damaged);
	return count;
}

/*
 * If the database is damaged, remove the records that replacing pages would leave behind. That may
 * take a record from any page, so all pages must have been verified with that in mind.
 */
static int clean_up(struct pbft_store *st)
{
	int ret;

	if (st->btree_corrupt)
		return pbft_store_empty_tables(st);
	ret = count_damaged(st) || !pbft_store_counts_match(st) ? pbft_store_sweep(st) : 0;
	if (ret > 0 && st->searched != st->head.seq + 1)
		return pbft_store_damaged(st, "a key has changed");
	return min(ret, 0);
}

static int install_pages(struct pbft_install *in)
{
	const struct pbft_tree *target = in->target;
	struct pbft_store *st = in->st;
	u32 i;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		if (!pbft_store_has_page(st, i, &target->page[i]))
			return -EAGAIN;
	pbft_store_log_difference(st, target, in->head.seq);
	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		const enum pbft_patch_base base = pbft_patch_base(st, i, &target->page[i]);

		if (page_matches(st, i, &target->page[i]))
			continue;
		if (base != PBFT_PATCH_LOCAL)
			__set_bit(i, in->pages);
		if (base != PBFT_PATCH_NONE)
			__set_bit(i, in->patched);
	}
	return clean_up(st) ?: replace_pages(in);
}

/*
 * A resumed installation has no old state to return to. So give the pages that differ the target's
 * digests all the same. They are then damaged pages of the new state, and only they are fetched.
 */
static int keep_damaged(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	int err = pbft_store_put(st, st->meta, PBFT_DAMAGED, strlen(PBFT_DAMAGED), "", 0);

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		if (!pbft_tree_node_eq(&st->tree.page[i], &in->target->page[i]))
			pbft_sums_invalidate(st, i);
	st->tree = *in->target;
	for (u32 mid = 0; !err && mid < PBFT_TREE_MIDS; mid++)
		err = pbft_store_write_tree(st, mid);
	return err;
}

/* Check what was written against the target, and give the state the target's head. */
static int complete(struct pbft_install *in)
{
	struct pbft_store *st = in->st;
	int err = pbft_store_update_tree(st);

	if (err)
		return err;
	if (pbft_store_counts_match(st) && pbft_digest_eq(&st->tree.root.digest, &in->target->root.digest))
		err = in->resumed ? 0 : pbft_store_del(st, st->meta, PBFT_DAMAGED, strlen(PBFT_DAMAGED));
	else if (in->resumed)
		err = keep_damaged(in);
	else
		err = pbft_store_damaged(st, "the digest of the installed state does not match the fetched pages");
	err = err ?: pbft_store_check_state(st) ?: pbft_install_complete(in);
	st->head = in->head;
	return err;
}

/*
 * An empty state has the highest version, but its replica has not voted for that. If the fetched
 * state has a lower version than the one @before, let the releases of that version open it.
 */
static int lower_format(struct pbft_store *st, u32 before)
{
	u32 version;
	const int err = pbft_store_enabled_version(st, NULL, &version);

	return err || version >= before ? err : pbft_format_set(st, version);
}

/* Mark the replaced pages as verified. */
static void note_installed(const struct pbft_install *in)
{
	struct pbft_store *st = in->st;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		if (test_bit(i, in->pages) && !in->resumed)
			__set_bit(i, st->sound);
	memset(st->damaged, 0, sizeof(st->damaged));
	memset(st->mismatch, 0, sizeof(st->mismatch));
	pbft_store_unstage(st);
	st->searched = 0;
	st->btree_corrupt = false;
	st->met_damage = false;
	st->awaits_repair = false;
	st->installs++;
}

/*
 * Prepare to write @page again. If its fetched copy is lost or damaged, leave a page of keys as it
 * is. That will not do for a page of sessions, because a daemon needs the members in order to start.
 */
static int resume_page(struct pbft_install *in, u32 page)
{
	struct pbft_store *st = in->st;
	const struct pbft_tree_node *node = &st->stage_node[page];
	const int err = !test_bit(page, in->pages) ? 0 : !st->staged[page] ? -EBADMSG :
			pbft_page_verify(page, node, st->staged[page], node->size);

	if (err && err != -EBADMSG)
		return pbft_store_explain(st, err);
	if (err && pbft_tree_page_space(page) == PBFT_SPACE_SESSION)
		return pbft_store_damaged(st, "a staged page of sessions is lost");
	/* The stored hashes lack some of the writes so far, so they are computed from the records. */
	if (err || test_bit(page, in->patched)) {
		pbft_sums_invalidate(st, page);
		__set_bit(page, st->dirty);
	}
	if (err)
		__clear_bit(page, in->pages);
	return 0;
}

int pbft_install_resume(struct pbft_store *st)
{
	struct pbft_tree *target = calloc(1, sizeof(*target));
	struct pbft_install in = { .st = st, .target = target, .partial = true, .resumed = true };
	int err = !target ? pbft_store_no_memory(st, "a state") :
			    pbft_stage_load(st, true) ?: pbft_install_load(&in, target) ?: pbft_sums_load(st);

	for (u32 i = 0; !err && i < PBFT_TREE_PAGES; i++)
		err = resume_page(&in, i);
	err = err ?: pbft_key_log_restart(st) ?: replace_pages(&in) ?: complete(&in) ?:
	      pbft_store_write_checkpoint(st, st->head.seq);
	if (!err)
		note_installed(&in);
	free(target);
	return err;
}

/* Abort the transaction and return to the committed state. */
static void abort_install(struct pbft_store *st, const struct pbft_tree *tree)
{
	pbft_store_abort(st);
	pbft_sums_free(st);
	memset(st->dirty, 0, sizeof(st->dirty));
	st->tree = *tree;
}

/*
 * An installation has failed with -EIO, while @damaged pages were known. Find out what else must be
 * fetched, and return -EAGAIN, or a fatal error if nothing can help.
 */
static int find_cause(struct pbft_store *st, u32 damaged)
{
	const bool searched = st->searched == st->head.seq + 1;
	int ret;

	pbft_patches_free(st);
	if (unstage_corrupt(st))
		return -EAGAIN;
	if (st->btree_corrupt)
		return -EIO;
	ret = pbft_store_find_damage(st, NULL, NULL);
	if (ret < 0 && ret != -EIO)
		return ret;
	if (ret < 0 || (searched && count_damaged(st) == damaged)) {
		/* LMDB's B-tree may be corrupt, so fetch every page and reuse no local data. */
		st->btree_corrupt = true;
		memset(st->damaged, 0xff, sizeof(st->damaged));
	}
	return -EAGAIN;
}

int pbft_store_install(struct pbft_store *st, const struct pbft_tree *target,
		       const struct pbft_log_head *head)
{
	struct pbft_tree *before = malloc(sizeof(*before));
	struct pbft_install in = { .st = st, .target = target, .head = *head };
	const u32 damaged = count_damaged(st);
	struct pbft_log_head old;
	struct pbft_digest root;
	u32 version;
	int err;

	if (!before)
		return pbft_store_error(st, -ENOMEM, "out of memory");
	/*
	 * Commit the executed batches first, so that aborting the installation does not lose them.
	 */
	err = pbft_tentative_confirm(st) ?: pbft_store_commit_tree(st) ?: pbft_store_begin(st);
	*before = st->tree;
	old = st->head;
	if (!err) {
		pbft_undo_stop(st);
		err = pbft_store_enabled_version(st, NULL, &version) ?: install_pages(&in) ?:
		      complete(&in) ?: lower_format(st, version) ?: pbft_store_checkpoint(st, &root);
	}
	if (err) {
		abort_install(st, before);
		st->head = old;
	} else {
		note_installed(&in);
		err = pbft_store_compute_usage(st);
	}
	free(before);
	malloc_trim(0);
	/*
	 * If the installation failed after it had overwritten part of the old state (partial.c), it
	 * cannot be retried. Return a fatal error; opening the store again finishes the installation.
	 */
	if (err && in.partial)
		st->awaits_repair = false;
	return err == -EIO && !in.partial ? find_cause(st, damaged) : err;
}
