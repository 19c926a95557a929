/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files that install a fetched state. */
#ifndef PBFT_STORE_INSTALL_H
#define PBFT_STORE_INSTALL_H

#include "store.h"

/* An installation in progress. */
struct pbft_install {
	struct pbft_store *st;
	const struct pbft_tree *target;
	DECLARE_BITMAP(pages, PBFT_TREE_PAGES);	/* the pages to replace */
	/* A read-only view of the old state and of the staged pages. */
	struct pbft_view before;
	u64 old_bytes;		/* size of the old state's B-tree leaves */
	u64 records, bytes;	/* changed in the open transaction */
	bool was_summed;	/* the old state has format 2 */
	bool partial;		/* a part is committed, so the old state is gone */
};

/* stage.c: as pbft_store_staged(). If @txn is read-only, *@data is valid until it ends. */
int pbft_store_staged_in(struct pbft_store *st, MDB_txn *txn, u32 page, const u8 **data);

/* merge.c: replace the pages of the key-value space. */
int pbft_install_merge(struct pbft_install *in);

/* partial.c. These return 0, or -errno with st->err. */
/* Add @records and @bytes to the open transaction's size, and commit it if it has become large. */
int pbft_install_changed(struct pbft_install *in, u64 records, u64 bytes);
/* Delete the record that marks the state as partly installed, in the last transaction. */
int pbft_install_complete(struct pbft_install *in);
/* Return -ENODATA if the open transaction sees a partly installed state. */
int pbft_store_check_complete(struct pbft_store *st);
/* At startup, empty a partly installed state. Return 1 if there was one, 0 or -errno. */
int pbft_store_discard_partial(struct pbft_store *st);
int pbft_store_empty_tables(struct pbft_store *st);

#endif /* PBFT_STORE_INSTALL_H */
