// SPDX-License-Identifier: GPL-2.0
/*
 * Encodes what peers request, and caches it, because it is requested in many chunks.
 *
 * A page can be as large as the whole state. So it is encoded in parts of PART_BYTES, as is its
 * index. A bookmark for each part names the entry in which the part begins. A sketch is computed
 * only as far as it has been requested. Memory and the time for one request are thus bounded.
 */
#include <errno.h>
#include <malloc.h>
#include "serve_cache.h"
#include "sketch.h"

#define PART_BYTES	(256u << 10)
#define PARTS_KEPT	8	/* parts of one encoding, for retransmissions and other peers */
#define SKIP_MAX	(1u << 16)	/* entries that one request may skip to find its part */
/* The values of xfer_cached.part for the entries that hold a struct bookmarks or a sketch. */
#define BOOKMARKS	U64_MAX
#define SKETCH		(U64_MAX - 1)

struct bookmarks {
	u64 count;
	/* The entry with @key begins at offset @off. The key of the first bookmark is empty. */
	struct bookmark {
		u64 off;
		struct pbft_leaf_key key;
	} last, of[];		/* @last is the furthest entry that was visited */
};

/* ---- the cache ------------------------------------------------------------------------- */

/* A buffer that is backed by a file takes no memory of its own, but its disk space is limited too. */
static u64 cost_of(const struct xfer_cached *c)
{
	return c->part < SKETCH || c->len <= PBFT_SCRATCH_HEAP ? c->len : c->len / 16;
}

static void cached_free(struct pbft_xfer *x, struct xfer_cached *c)
{
	x->cache_bytes -= cost_of(c);
	if (c->part < SKETCH)
		free(c->buf);
	else
		pbft_scratch_free(c->buf, c->len);
	memset(c, 0, sizeof(*c));
}

void pbft_xfer_cache_free(struct pbft_xfer *x)
{
	const bool used = x->cache_bytes;
	u32 i;

	for (i = 0; i < XFER_CACHE; i++)
		cached_free(x, &x->cache[i]);
	if (used)
		malloc_trim(0);
}

/*
 * Should the cached page @a be evicted before @b? Evict pages that were sent completely first.
 * Otherwise pages that peers are still fetching could keep evicting each other, and each would be
 * encoded again and again.
 */
static bool evicts_before(const struct xfer_cached *a, const struct xfer_cached *b)
{
	if (!a->used || !b->used)
		return !a->used && b->used;
	return a->fully_sent != b->fully_sent ? a->fully_sent : a->used < b->used;
}

/* Evict the least useful entry, and more while the cache is too large. Return a free entry. */
static struct xfer_cached *evict_cached(struct pbft_xfer *x)
{
	struct xfer_cached *oldest;
	u32 i;

	do {
		oldest = NULL;
		for (i = 0; i < XFER_CACHE; i++) {
			struct xfer_cached *c = &x->cache[i];

			if (x->cache_bytes > XFER_CACHE_BYTES && !c->used)
				continue;
			if (!oldest || evicts_before(c, oldest))
				oldest = c;
		}
		cached_free(x, oldest);
	} while (x->cache_bytes > XFER_CACHE_BYTES);
	return oldest;
}

static bool belongs_to(const struct xfer_cached *c, const struct xfer_range *r)
{
	return c->used && c->page == r->page && c->level == r->level &&
	       pbft_digest_eq(&c->root, &r->s->tree.root.digest);
}

static struct xfer_cached *find(struct pbft_xfer *x, const struct xfer_range *r, u64 part)
{
	for (struct xfer_cached *c = x->cache; c < x->cache + XFER_CACHE; c++) {
		if (c->part == part && belongs_to(c, r)) {
			c->used = ++x->cache_clock;
			return c;
		}
	}
	return NULL;
}

/* Let the cache take over @buf. This may evict any other entry. */
static struct xfer_cached *add(struct pbft_xfer *x, const struct xfer_range *r, u64 part, void *buf,
			       u64 len)
{
	struct xfer_cached *c = evict_cached(x);

	*c = (struct xfer_cached){
		.root = r->s->tree.root.digest, .page = r->page, .level = r->level, .part = part,
		.buf = buf, .len = len, .used = ++x->cache_clock,
	};
	x->cache_bytes += cost_of(c);
	return c;
}

/* Find or add the entry with BOOKMARKS or a SKETCH. A new one has @len zero bytes. */
static void *find_or_add(struct pbft_xfer *x, const struct xfer_range *r, u64 part, u64 len)
{
	const struct xfer_cached *c = find(x, r, part);
	void *buf = c ? c->buf : pbft_scratch_alloc(x->st, len);

	if (buf && !c)
		add(x, r, part, buf, len);
	return buf;
}

/* ---- pages and their indexes ----------------------------------------------------------- */

u64 pbft_xfer_encoded_size(const struct pbft_tree_node *page, u8 level)
{
	return level == PBFT_TREE_PAGE_LEVEL ? page->size :
	       level == PBFT_TREE_INDEX_LEVEL ? page->index : pbft_sketch_size(page->size);
}

static u64 total_of(const struct xfer_range *r)
{
	return pbft_xfer_encoded_size(&r->s->tree.page[r->page], r->level);
}

/* The current entry of @w has @len bytes from @off on. Note the parts that begin in it. */
static void note_entry(struct bookmarks *b, const struct pbft_leaf_walk *w, u64 off, u64 len)
{
	if (off < b->last.off)
		return;
	b->last.off = off;
	b->last.key.len = w->key.mv_size;
	memcpy(b->last.key.b, w->key.mv_data, w->key.mv_size);
	while (b->count * PART_BYTES < off + len)
		b->of[b->count++] = b->last;
}

/*
 * Append to @o the entries that overlap the bytes from @from to @to, and cut off what precedes
 * @from. @b is NULL if the encoding has only one part.
 */
static int encode_range(struct pbft_xfer *x, const struct xfer_range *r, struct bookmarks *b,
			u64 from, u64 to, struct buf *o)
{
	const struct bookmark start = !b ? (struct bookmark){ 0 } :
				      from / PART_BYTES < b->count ? b->of[from / PART_BYTES] : b->last;
	const bool index = r->level == PBFT_TREE_INDEX_LEVEL;
	const struct pbft_store_view *v = &r->s->view;
	struct pbft_leaf_walk w;
	u64 off, len = 0;
	u32 skipped = 0;
	int err = pbft_walk_start(x->st, v, r->page, &w);

	if (err)
		return err;
	if (start.key.len)
		pbft_walk_seek(&w, &start.key);
	for (off = start.off; !err && off < to; off += len) {
		const u64 had = o->len;

		err = pbft_walk_next(x->st, &w) > 0 && skipped < SKIP_MAX ? 0 : -ENODATA;
		if (!err && off < from)
			err = pbft_page_entry_len(x->st, v, &w, index, &len);
		if (!err && off < from && off + len <= from) {
			skipped++;
		} else if (!err) {
			err = pbft_page_encode_entry(x->st, v, &w, index, o);
			len = o->len - had;
		}
		/* A damaged page may be longer than the tree says. */
		if (!err && b && off + len <= total_of(r))
			note_entry(b, &w, off, len);
		if (!err && off < from && o->len) {
			o->len -= from - off;
			memmove(o->data, o->data + (from - off), o->len);
		}
	}
	pbft_walk_end(&w);
	return err;
}

/* Make room for another part of the encoding of @r, so that one page never fills the cache. */
static void evict_part(struct pbft_xfer *x, const struct xfer_range *r)
{
	struct xfer_cached *oldest = NULL;
	u32 count = 0;

	for (struct xfer_cached *c = x->cache; c < x->cache + XFER_CACHE; c++) {
		if (c->part >= SKETCH || !belongs_to(c, r))
			continue;
		count++;
		if (!oldest || c->used < oldest->used)
			oldest = c;
	}
	if (count >= PARTS_KEPT)
		cached_free(x, oldest);
}

/* Encode @part with the beginning of the next one, so that a chunk never spans two. */
static struct xfer_cached *add_part(struct pbft_xfer *x, const struct xfer_range *r, u64 part)
{
	const u64 total = total_of(r), from = part * PART_BYTES;
	const u64 size = sizeof(struct bookmarks) +
			 DIV_ROUND_UP(total, PART_BYTES) * sizeof(struct bookmark);
	struct bookmarks *b = total > PART_BYTES ? find_or_add(x, r, BOOKMARKS, size) : NULL;
	struct buf o = { 0 };

	evict_part(x, r);
	if ((b || total <= PART_BYTES) &&
	    !encode_range(x, r, b, from, min(total, from + PART_BYTES + xfer_chunk_max(x)), &o))
		return add(x, r, part, o.data, o.len);
	free(o.data);
	return NULL;
}

static const u8 *page_bytes(struct pbft_xfer *x, const struct xfer_range *r, bool encode)
{
	const u64 part = r->off / PART_BYTES, end = r->off % PART_BYTES + r->len;
	struct xfer_cached *c = find(x, r, part);

	/* The part is too short if it was encoded for a smaller Mtu. */
	if (c && c->len < end) {
		cached_free(x, c);
		c = NULL;
	}
	c = c ?: encode ? add_part(x, r, part) : NULL;
	if (!c)
		return NULL;
	c->fully_sent = end >= min_t(u64, c->len, PART_BYTES);
	return c->buf + r->off % PART_BYTES;
}

/* ---- sketches -------------------------------------------------------------------------- */

/* A small page is sketched from its encoding, of which the peer will request parts next. */
static int extend_sketch(struct pbft_xfer *x, const struct xfer_range *r)
{
	const u64 size = r->s->tree.page[r->page].size;
	const struct xfer_range whole = { r->s, PBFT_TREE_PAGE_LEVEL, r->page, 0, size };
	const bool small = size <= PART_BYTES;
	struct pbft_page_reader page;
	struct pbft_sketch *sketch;
	const u8 *data = NULL;
	int err = 0;

	if (small && size && !page_bytes(x, &whole, true))
		return -ENODATA;
	sketch = find_or_add(x, r, SKETCH, sizeof(*sketch) + total_of(r));
	if (!sketch)
		return -ENOMEM;
	data = small ? page_bytes(x, &whole, false) : NULL;
	if (data)
		pbft_page_open_encoded(&page, r->page, data, size);
	else
		err = pbft_page_open(&page, x->st, &r->s->view, r->page);
	err = err ?: pbft_sketch_extend(sketch, &page, &r->s->tree.root.digest, size,
					small ? U64_MAX : r->off + r->len);
	pbft_page_close(&page);
	return err;
}

static const u8 *sketch_bytes(struct pbft_xfer *x, const struct xfer_range *r, bool encode)
{
	struct xfer_cached *c = find(x, r, SKETCH);
	const struct pbft_sketch *sketch = c ? (const void *)c->buf : NULL;

	if (!sketch || !pbft_sketch_has(sketch, r->off + r->len))
		return encode && !extend_sketch(x, r) ? sketch_bytes(x, r, false) : NULL;
	c->fully_sent = r->off + r->len == total_of(r);
	return (const u8 *)sketch->slot + r->off;
}

const u8 *pbft_xfer_cached(struct pbft_xfer *x, const struct xfer_range *r, bool encode)
{
	return (r->level == PBFT_TREE_SKETCH_LEVEL ? sketch_bytes : page_bytes)(x, r, encode);
}

/* ---- changes --------------------------------------------------------------------------- */

const struct xfer_cached *pbft_xfer_cached_changes(struct pbft_xfer *x, const struct xfer_range *r,
						   u64 since, bool encode)
{
	struct xfer_cached *c = find(x, r, since);
	struct buf o = { 0 };

	if (!c && encode) {
		if (buf_add_u32(&o, 0) || pbft_key_log_changes(x->st, r->s, r->page, since, &o)) {
			free(o.data);
			return NULL;
		}
		buf_set_u32(&o, 0, o.len);
		c = add(x, r, since, o.data, o.len);
	}
	if (c)
		c->fully_sent = r->off + r->len >= c->len;
	return c;
}
