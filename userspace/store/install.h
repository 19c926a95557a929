/* SPDX-License-Identifier: GPL-2.0 */
/* What the files that install a fetched state share. */
#ifndef PBFT_STORE_INSTALL_H
#define PBFT_STORE_INSTALL_H

#include "store.h"

/* An installation in progress. */
struct pbft_install {
	struct pbft_store *st;
	const struct pbft_tree *target;
	DECLARE_BITMAP(pages, PBFT_TREE_PAGES);	/* those that are replaced */
	struct pbft_view before;	/* the old state and the staged pages */
	u64 old_bytes;		/* of the old state's B-tree leaves */
	u64 records, bytes;	/* changed in the open transaction */
	bool partial;		/* a part is committed, so the old state is gone */
};

/* store_stage.c: as pbft_store_staged(). *@data is valid as long as @txn, if that only reads. */
int pbft_store_staged_in(struct pbft_store *st, MDB_txn *txn, u32 page, const u8 **data);

/* store_merge.c: replace the pages of the key-value space. */
int pbft_install_merge(struct pbft_install *in);

/* store_partial.c. These return 0, or -errno with st->err. */
/* Count changes, and commit if the open transaction has become large. */
int pbft_install_changed(struct pbft_install *in, u64 records, u64 bytes);
/* The open transaction completes the state. */
int pbft_install_complete(struct pbft_install *in);
/* -ENODATA: the open transaction sees a partly installed state. */
int pbft_store_check_whole(struct pbft_store *st);
/* At start: empty such a state. Return 1 if it was one, else as above. */
int pbft_store_discard_partial(struct pbft_store *st);
int pbft_store_empty_tables(struct pbft_store *st);

#endif /* PBFT_STORE_INSTALL_H */
