/* SPDX-License-Identifier: GPL-2.0 */
/* The encodings of pages, of their indexes and of their sketches that peers are fetching. */
#ifndef PBFT_PBFTD_TRANSFER_SERVE_CACHE_H
#define PBFT_PBFTD_TRANSFER_SERVE_CACHE_H

#include "fetch_priv.h"

/* A range of the encoding of a page in the snapshot @s or, by @level, of its index or sketch. */
struct xfer_range {
	const struct pbft_snapshot *s;
	u8 level;
	u32 page;
	u64 off;
	u32 len;		/* at most one chunk */
};

/* Return the length of the whole encoding of @page at @level. */
u64 pbft_xfer_encoded_size(const struct pbft_tree_node *page, u8 level);
/*
 * Return the bytes of @r, which are valid until the next call. Unless @encode is set, only the cache
 * is searched. Return NULL if they are not available, because the page is damaged or because more
 * work is needed than one request may cause.
 */
const u8 *pbft_xfer_cached(struct pbft_xfer *x, const struct xfer_range *r, bool encode);
/*
 * Return the changes of r->page since batch @since, behind their size, or NULL. Unless @encode is
 * set, only the cache is searched.
 */
const struct xfer_cached *pbft_xfer_cached_changes(struct pbft_xfer *x, const struct xfer_range *r,
						   u64 since, bool encode);

#endif /* PBFT_PBFTD_TRANSFER_SERVE_CACHE_H */
