/* SPDX-License-Identifier: GPL-2.0 */
/*
 * State transfer by changes, for the pages of keys.
 *
 * The changes of a page since batch X are the keys that were written after X, with their values in
 * a snapshot. They are encoded as a struct pbft_undo_rec for each key, in ascending order. Further
 * keys do no harm, so the changes turn any version of the page from X on into the snapshot's.
 *
 * A serving replica finds the keys in its key log. A fetching replica verifies them with the page's
 * sum, and keeps them as a patch until the state is installed. Neither reads the page's other values.
 */
#ifndef PBFT_STORE_CHANGES_H
#define PBFT_STORE_CHANGES_H

#include "store.h"

/* The longest encoding of a page's changes. It bounds the time that a peer's request takes. */
#define PBFT_CHANGES_MAX	(1u << 20)

/* The same for changes that lead to @page. Beyond this, the page itself is cheaper to fetch. */
static inline u32 pbft_changes_max(const struct pbft_tree_node *page)
{
	return min_t(u64, page->size * 2 + 4096, PBFT_CHANGES_MAX);
}

/* ---- the key log (key_log.c) ------------------------------------------------ */

/* Note that the open transaction writes @key in @page. Return 0 or -ENOMEM. */
int pbft_key_log_add(struct pbft_store *st, u32 page, const struct MDB_val *key);
/* Write the noted keys to the database. Call this just before st->head is committed. */
int pbft_key_log_save(struct pbft_store *st);
/* Let the log begin anew with the next commit, because keys change without being noted. */
int pbft_key_log_restart(struct pbft_store *st);
/*
 * Append to @out the changes of @page from batch @since to the snapshot @s. Return 0, -ENOENT if the
 * key log does not reach back that far, -E2BIG if @out would exceed pbft_changes_max(), or -errno.
 */
int pbft_key_log_changes(struct pbft_store *st, const struct pbft_snapshot *s, u32 page, u64 since,
			 struct buf *out);

/* ---- patches (replace/patch.c) ------------------------------------------------------ */

/*
 * Note that @page has just been staged as it is after batch @seq, with the sum @sum, so that later
 * changes can be applied to it. Return 0 or -ENOMEM.
 */
int pbft_patch_staged(struct pbft_store *st, u32 page, u64 seq, const struct pbft_summed *sum);
/*
 * Return the batch as of which we have @page: patched, staged or in the state. Return 0 if changes
 * cannot be applied to it, or if it is empty. The state's digests must be up to date.
 */
u64 pbft_patch_since(const struct pbft_store *st, u32 page);
/*
 * Verify that the untrusted changes @data turn our version of @page into @want, which is the page
 * after batch @seq, and add them to its patch. pbft_patch_since() must not be 0. Return 0, -EBADMSG
 * if the changes or our records are wrong, or another -errno with st->err.
 */
int pbft_patch_add(struct pbft_store *st, u32 page, u64 seq, const struct pbft_tree_node *want,
		   const u8 *data, u32 len);

/* The version of a page to which a patch applies: that in our state, or one that was fetched. */
enum pbft_patch_base {
	PBFT_PATCH_NONE,	/* there is no such patch */
	PBFT_PATCH_LOCAL,
	PBFT_PATCH_STAGED,
};

struct pbft_patch {
	enum pbft_patch_base base;
	struct pbft_tree_node from, to;	/* the page without and with the patch */
	u64 seq;			/* @to is the page after this batch */
	struct pbft_summed sum;		/* of @to */
	u64 off, len;			/* where the changes are in the file */
};

struct pbft_patches {
	struct pbft_patch page[PBFT_TREE_SPACE_PAGES];
};

enum pbft_patch_base pbft_patch_base(const struct pbft_store *st, u32 page,
				     const struct pbft_tree_node *want);

struct pbft_install;
/*
 * Write the patch of @page to the open transaction. Return 0, -EBADMSG if its file is damaged, or
 * another -errno with st->err.
 */
int pbft_patch_install(struct pbft_install *in, u32 page);

int pbft_patches_prepare(struct pbft_store *st);
void pbft_patches_free(struct pbft_store *st);

#endif /* PBFT_STORE_CHANGES_H */
