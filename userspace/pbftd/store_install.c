// SPDX-License-Identifier: GPL-2.0
/*
 * A state that came from elsewhere: pages are staged as they arrive, verified,
 * and replace the local ones in one transaction together with the log head.
 * Until then the state served and executed on is the old one.
 */
#include <errno.h>
#include <stdio.h>
#include "store.h"

/* Does the state, refreshed, have @page so? */
static bool stands(const struct pbft_store *st, u32 page, const struct pbft_tree_node *want)
{
	return !test_bit(page, st->damaged) && pbft_tree_node_eq(&st->tree.page[page], want);
}

bool pbft_store_has(const struct pbft_store *st, u32 page,
		    const struct pbft_tree_node *want)
{
	if (!test_bit(page, st->dirty) && stands(st, page, want))
		return true;
	return st->staged[page] && pbft_tree_node_eq(&st->stage_node[page], want);
}

/* An installation has failed. Return: some staged pages have spoilt, and count as missing. */
static bool drop_spoilt(struct pbft_store *st)
{
	bool found = false;
	const u8 *data;
	u32 i;

	if (pbft_store_begin(st))
		return false;
	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		const struct pbft_tree_node *node = &st->stage_node[i];

		if (!st->staged[i] || pbft_store_staged(st, i, &data) ||
		    pbft_page_verify(i, node, data, node->size) != -EBADMSG)
			continue;
		st->staged[i] = false;
		found = true;
	}
	pbft_store_abort(st);
	return found;
}

/*
 * A disk may have changed a staged page since it was verified. Each value from there is hashed as
 * it is written, so the root shows that before anything is committed.
 */
static int install_page(struct pbft_store *st, u32 page,
			const struct pbft_tree_node *want)
{
	const u8 *data;
	u8 *copy;
	int err = pbft_store_staged(st, page, &data);

	if (err)
		return err;
	if (st->held[page])
		return pbft_page_install(st, page, data, want->size, data + want->size);
	/* The bytes must outlive the writes that follow. */
	copy = malloc(want->size + 1);
	if (!copy) {
		snprintf(st->err, sizeof(st->err), "out of memory for a page");
		return -ENOMEM;
	}
	memcpy(copy, data, want->size);
	err = pbft_page_install(st, page, copy, want->size, NULL);
	free(copy);
	return err;
}

/* Nothing of it is to stay, and no way leads through it. */
static int empty_tables(struct pbft_store *st)
{
	const MDB_dbi tables[] = { st->kv, st->leaf, st->session, st->reply };
	u32 i;
	int rc;

	for (i = 0; i < ARRAY_SIZE(tables); i++) {
		rc = mdb_drop(st->txn, tables[i], 0);
		if (rc)
			return pbft_store_fail(st, "empty a table", rc);
	}
	return 0;
}

/* Where something is damaged, what no page would replace goes first. */
static int clean_up(struct pbft_store *st)
{
	u32 i;

	if (st->scrambled)
		return empty_tables(st);
	for (i = 0; i < PBFT_TREE_PAGES; i++)
		if (test_bit(i, st->damaged))
			return pbft_store_sweep(st);
	return pbft_store_balanced(st) ? 0 : pbft_store_sweep(st);
}

static int install_pages(struct pbft_store *st, const struct pbft_tree *target, u64 seq)
{
	u32 i;
	int err;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		if (!pbft_store_has(st, i, &target->page[i]))
			return -EAGAIN;
	pbft_store_tell_difference(st, target, seq);
	err = clean_up(st);
	if (err)
		return err;
	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		if (stands(st, i, &target->page[i]))
			continue;
		err = install_page(st, i, &target->page[i]);
		if (err)
			return err;
		__set_bit(i, st->dirty);
	}
	return 0;
}

/* All pages are there: but nothing else may be, either. */
static int check_balance(struct pbft_store *st)
{
	return pbft_store_balanced(st) ? 0 :
	       pbft_store_damaged(st, "the index has entries without a key or session");
}

/* What was installed is sound. */
static void note_installed(struct pbft_store *st, const struct pbft_tree *before)
{
	u32 i;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		if (!stands(st, i, &before->page[i]))
			__set_bit(i, st->sound);
	memset(st->damaged, 0, sizeof(st->damaged));
	pbft_store_forget_staged(st);
	st->scrambled = false;
}

/* The caller's transaction is lost: go back to what is on disk. */
static void back_out(struct pbft_store *st, const struct pbft_tree *tree)
{
	pbft_store_abort(st);
	memset(st->dirty, 0, sizeof(st->dirty));
	st->tree = *tree;
}

int pbft_store_install(struct pbft_store *st, const struct pbft_tree *target,
		       const struct pbft_log_head *head)
{
	struct pbft_tree *before = malloc(sizeof(*before));
	struct pbft_log_head old = st->head;
	struct pbft_digest root;
	int err;

	if (!before) {
		snprintf(st->err, sizeof(st->err), "out of memory");
		return -ENOMEM;
	}
	/* So that backing out of what follows costs nothing else. */
	err = pbft_store_keep(st) ?: pbft_store_tidy(st) ?: pbft_store_begin(st);
	*before = st->tree;
	if (!err) {
		pbft_undo_stop(st);
		err = install_pages(st, target, head->seq) ?: check_balance(st) ?: pbft_store_refresh(st);
	}
	if (!err && !pbft_digest_eq(&st->tree.root.digest, &target->root.digest)) {
		snprintf(st->err, sizeof(st->err),
			 "%s: the installed state has another digest than the pages it came from",
			 st->opts.dir);
		err = -EIO;
	}
	if (!err)
		err = pbft_store_check_state(st);
	if (!err) {
		int rc = mdb_drop(st->txn, st->stage, 0);

		st->head = *head;
		err = rc ? pbft_store_fail(st, "clear the staged pages", rc) :
			   pbft_store_checkpoint(st, &root);
	}
	if (err) {
		back_out(st, before);
		st->head = old;
	} else {
		note_installed(st, before);
		st->installs++;
		err = pbft_store_weigh(st);
	}
	if (err == -EIO && drop_spoilt(st))
		err = -EAGAIN;
	if (err == -EIO && !st->scrambled) {
		/* Keys in a wrong order, maybe: without what is here it will do. */
		st->scrambled = true;
		memset(st->damaged, 0xff, sizeof(st->damaged));
		err = -EAGAIN;
	}
	free(before);
	return err;
}
