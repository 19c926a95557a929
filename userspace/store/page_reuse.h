/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Speeds up state transfer, so that a replica can catch up with a busy cluster. If a fetched page
 * has a value that the local state already has, the value is neither hashed nor written again. A
 * local value is reused only if this process has verified the page that holds it.
 *
 * These functions need an open transaction, and treat a failed lookup as a missing value.
 */
#ifndef PBFT_STORE_PAGE_REUSE_H
#define PBFT_STORE_PAGE_REUSE_H

#include "store.h"

/*
 * If the local state has the entry @e, set *@vhash to the digest of its value and return true. @st
 * may be NULL.
 */
bool pbft_known_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e,
		      struct pbft_digest *vhash);

/*
 * As pbft_page_verify(), but reuse the digests of values that the local state has. Afterwards
 * st->sum holds the page's index, the list of its keys and value digests.
 */
int pbft_page_verify_known(struct pbft_store *st, u32 page, const struct pbft_tree_node *want,
			   const void *data, u64 len);
/* Write one entry of a fetched page. */
int pbft_page_install_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e);

#endif /* PBFT_STORE_PAGE_REUSE_H */
