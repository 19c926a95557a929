/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Maintains a homomorphic hash ("sum") for each Merkle tree page that holds keys. A write updates
 * the sum without reading the page's other entries. A missing sum is recomputed from the entries.
 *
 * All functions need an open transaction. Those that return int return 0, or -errno with st->err.
 */
#ifndef PBFT_STORE_SUMS_H
#define PBFT_STORE_SUMS_H

#include "store.h"

/*
 * Load the pages' homomorphic hashes (sums) from the database. Call this before a page of keys
 * changes, and before any of the functions from pbft_sums_has() to pbft_sums_invalidate().
 */
int pbft_sums_load(struct pbft_store *st);
bool pbft_sums_has(const struct pbft_store *st, u32 page);
/* Compute the digest of @page from its homomorphic hash. Return false if it has no such hash. */
bool pbft_sums_node(const struct pbft_store *st, u32 page, struct pbft_tree_node *out);
/* Return the homomorphic hash of @page, which must have one. */
const struct pbft_summed *pbft_sums_get(const struct pbft_store *st, u32 page);
/* Set the homomorphic hash of a page that has none yet. */
void pbft_sums_set(struct pbft_store *st, u32 page, const struct pbft_summed *sum);
/*
 * Add an entry to the homomorphic hash of @page, which must have one, or remove an entry from it.
 */
int pbft_sums_update(struct pbft_store *st, u32 page, const void *key, u32 klen, u32 vlen,
		     const struct pbft_digest *vhash, bool remove);
/* Discard the homomorphic hash of @page. Call if its entries change without pbft_sums_update(). */
void pbft_sums_invalidate(struct pbft_store *st, u32 page);
/*
 * Call before @page is replaced. This resets its homomorphic hash to that of an empty page, to
 * which the caller then adds the new entries.
 */
int pbft_sums_restart(struct pbft_store *st, u32 page);

/* Write the changes of the homomorphic hashes to the database. Call this just before a commit. */
int pbft_sums_save(struct pbft_store *st);
/*
 * Call when the write transaction ends. If it changed any page's hash and was aborted, this drops
 * all hashes from memory, so that the committed ones are loaded again.
 */
void pbft_sums_ended(struct pbft_store *st, bool committed);
void pbft_sums_free(struct pbft_store *st);

#endif /* PBFT_STORE_SUMS_H */
