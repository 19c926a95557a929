/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Reads a page entry by entry. A client can choose keys that all belong to one page, so a page may
 * be as large as the whole state, and nothing may hold it in memory.
 */
#ifndef PBFT_STORE_PAGE_READER_H
#define PBFT_STORE_PAGE_READER_H

#include "lib/ops/kv.h"
#include "lib/util/buf.h"
#include "store.h"

struct pbft_page_reader {
	struct pbft_page_entry at;	/* the current entry, valid until the next one is read */
	u32 page;
	struct pbft_kv_reader encoded;
	struct pbft_page_entry prev;
	/* The other fields are for a page in the database. @st is NULL for an encoded page. */
	struct pbft_store *st;
	const struct pbft_store_view *view;
	struct pbft_leaf_walk walk;
	struct buf entry;
};

/* Like pbft_kv_read_init(), for an encoded page of any length. */
static inline void pbft_page_read_init(struct pbft_kv_reader *r, const void *data, u64 len)
{
	r->p = data;
	r->end = len ? r->p + len : r->p;
}

/* Read the untrusted encoding @data of @page. */
void pbft_page_open_encoded(struct pbft_page_reader *r, u32 page, const void *data, u64 len);
/* Read @page as the view @v sees it. Return 0 or -errno; pbft_page_close() is safe either way. */
int pbft_page_open(struct pbft_page_reader *r, struct pbft_store *st,
		   const struct pbft_store_view *v, u32 page);
/* Advance r->at. Return 1, 0 at the end, -EBADMSG for a malformed entry, or another -errno. */
int pbft_page_read(struct pbft_page_reader *r);
void pbft_page_close(struct pbft_page_reader *r);

/* Return the encoding of an entry that was read from a page, and set *@len to its length. */
static inline const u8 *pbft_entry_bytes(const struct pbft_page_entry *e, u64 *len)
{
	*len = 2 * sizeof(__le32) + e->klen + e->vlen;
	return e->key - sizeof(__le32);
}

/*
 * Append to @o the current entry of @w, as the page's encoding has it or, with @index, as its index
 * has it. pbft_page_entry_len() only computes that length. Both return 0 or -errno (page.c).
 */
int pbft_page_encode_entry(struct pbft_store *st, const struct pbft_store_view *v,
			   const struct pbft_leaf_walk *w, bool index, struct buf *o);
int pbft_page_entry_len(struct pbft_store *st, const struct pbft_store_view *v,
			const struct pbft_leaf_walk *w, bool index, u64 *len);

/* Check the entries of @r against @want, using @sum. Return 0, -EBADMSG or another -errno. */
int pbft_page_check(struct pbft_page_reader *r, const struct pbft_tree_node *want,
		    struct pbft_page_sum *sum);
/* Write one entry of a fetched page in the open transaction (page.c). */
int pbft_page_install_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e);

#endif /* PBFT_STORE_PAGE_READER_H */
