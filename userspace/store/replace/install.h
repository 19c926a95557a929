/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files that install a fetched state. */
#ifndef PBFT_STORE_REPLACE_INSTALL_H
#define PBFT_STORE_REPLACE_INSTALL_H

#include "store/store.h"

/* The progress of replacing the local state with @target, which was fetched from peers. */
struct pbft_install {
	struct pbft_store *st;
	const struct pbft_tree *target;
	struct pbft_log_head head;	/* of @target */
	DECLARE_BITMAP(pages, PBFT_TREE_PAGES);	/* the pages to replace with staged ones */
	DECLARE_BITMAP(patched, PBFT_TREE_PAGES);	/* the pages to patch after that */
	u64 old_bytes;		/* bytes of LMDB leaf pages that the old state occupies */
	u64 records, bytes;	/* how much the open transaction has written */
	/* Part of the fetched state is committed, so the old state is lost. */
	bool partial;
	bool resumed;		/* an earlier attempt has committed that part */
};

/* Append the node->size bytes of a page, or of a patch, to the file of stage.c, at *@off. */
int pbft_stage_append(struct pbft_store *st, u32 page, const struct pbft_tree_node *node,
		      const void *data, u64 *off);
/* Give back the space of a page or patch in that file, because a later version has replaced it. */
void pbft_stage_release(struct pbft_store *st, u64 off, u64 len);
/* At startup, find the pages in that file. Unless an installation @resumes, they must be for st->head. */
int pbft_stage_load(struct pbft_store *st, bool resumes);
/* These forget one staged page, or all and the patches, but leave the file. */
void pbft_stage_forget(struct pbft_store *st, u32 page);
void pbft_stage_close(struct pbft_store *st);

/* Replace the pages of keys that are set in in->pages with the fetched ones (merge.c). */
int pbft_install_merge(struct pbft_install *in);

/*
 * Count @records and @bytes as written, and commit the open transaction if it has become large.
 * Return 0, or -errno with a message in st->err.
 */
int pbft_install_changed(struct pbft_install *in, u64 records, u64 bytes);
/* Call in the last transaction, to delete the record that marks the state as partly installed. */
int pbft_install_complete(struct pbft_install *in);
/* Read the record of an interrupted installation into @in, @target and the store's patches. */
int pbft_install_load(struct pbft_install *in, struct pbft_tree *target);
/*
 * At startup, finish an interrupted installation, and store PBFT_DAMAGED if some pages are wrong.
 * Return 0, or -errno. If it cannot be finished for damage, that is -EIO with st->met_damage.
 */
int pbft_install_resume(struct pbft_store *st);
/* Erase the state instead, in the open transaction. */
int pbft_store_discard_partial(struct pbft_store *st);
int pbft_store_empty_tables(struct pbft_store *st);

#endif /* PBFT_STORE_REPLACE_INSTALL_H */
