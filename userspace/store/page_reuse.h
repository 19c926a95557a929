/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Values of a fetched page that are here already, byte for byte. They are neither hashed nor written
 * again, so a busy cluster can be caught up with. Only pages count that this process has seen to be
 * sound. All of these need an open transaction, and take an error for "no".
 */
#ifndef PBFT_STORE_PAGE_REUSE_H
#define PBFT_STORE_PAGE_REUSE_H

#include "store.h"

/* Is @e here? Then *@vhash is its digest. @st may be NULL. */
bool pbft_known_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e,
		      struct pbft_digest *vhash);

/* store_page.c: as pbft_page_verify(). st->sum has the page's index afterwards. */
int pbft_page_verify_known(struct pbft_store *st, u32 page, const struct pbft_tree_node *want,
			   const void *data, u64 len);
/* store_page.c: write one entry. @digest is that of its value, or NULL: it is computed. */
int pbft_page_install_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e,
			    const u8 *digest);

#endif /* PBFT_STORE_PAGE_REUSE_H */
