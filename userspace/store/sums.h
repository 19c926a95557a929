/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The homomorphic hashes ("sums") of the pages of keys, which every write updates. They follow from
 * the entries, so a page may lack its sum, which is then computed again. In state format 1 a page
 * has one only while the migration is being prepared.
 *
 * All functions need an open transaction. Those that return int return 0, or -errno with st->err.
 */
#ifndef PBFT_STORE_SUMS_H
#define PBFT_STORE_SUMS_H

#include "store.h"

/*
 * Load the sums. Call this before a page of keys changes, and before any of the functions from
 * pbft_sums_has() to pbft_sums_invalidate().
 */
int pbft_sums_load(struct pbft_store *st);
bool pbft_sums_has(const struct pbft_store *st, u32 page);
/* Return false if @page has no sum. */
bool pbft_sums_node(const struct pbft_store *st, u32 page, struct pbft_tree_node *out);
/* Set the sum of a page that has none. */
void pbft_sums_set(struct pbft_store *st, u32 page, const struct pbft_summed *sum);
/* Add an entry to a page that has a sum, or remove one. */
int pbft_sums_update(struct pbft_store *st, u32 page, const void *key, u32 klen, u32 vlen,
		     const struct pbft_digest *vhash, bool remove);
/* Invalidate the sum of @page, because its entries change without pbft_sums_update(). */
void pbft_sums_invalidate(struct pbft_store *st, u32 page);
/* @page is replaced. In state format 2 it gets the empty sum, to which the caller adds entries. */
int pbft_sums_restart(struct pbft_store *st, u32 page);

/* Write what has changed, just before a commit. */
int pbft_sums_save(struct pbft_store *st);
/* Delete the stored sums. */
int pbft_sums_erase(struct pbft_store *st);
/* The transaction has ended. */
void pbft_sums_ended(struct pbft_store *st, bool committed);
void pbft_sums_free(struct pbft_store *st);

/* page.c: the node that @page has in state format 2. This gives it a sum if it has none. */
int pbft_page_summed(struct pbft_store *st, u32 page, struct pbft_tree_node *out);

#endif /* PBFT_STORE_SUMS_H */
