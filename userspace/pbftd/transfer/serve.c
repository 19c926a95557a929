// SPDX-License-Identifier: GPL-2.0
/*
 * The serving side of state transfer. It answers peers' requests from our snapshots of recent
 * checkpoints, never from the current state.
 *
 * Each peer has two rate limits. One is on datagrams per second. The other is on the time that we
 * spend encoding pages for it, because the thread that executes batches does the encoding. A peer
 * may have one whole state encoded at full speed, and after that gets a fraction of our time.
 */
#include <errno.h>
#include <malloc.h>
#include "fetch_priv.h"
#include "sketch.h"

/* Time charged to a peer per datagram sent, which limits each peer to about 80 MB/s. */
#define REQUEST_COST	(NSEC_PER_SEC / 60000)
#define REQUEST_CREDIT	(100 * NSEC_PER_MSEC)
/*
 * The time spent encoding pages for a peer is multiplied by this factor and charged to the peer's
 * rate limit, so that one peer gets at most 1/4 of our time.
 */
#define ENCODE_COST	4
#define ENCODE_CREDIT	(1000 * NSEC_PER_MSEC)
/*
 * Assumed time to encode one byte of a page, in ns. It sets the burst size of the per-peer rate
 * limit, so that one burst is enough to encode the whole state.
 */
#define ENCODE_BYTE	10

/*
 * Is a peer within its rate limit? Each request advances the peer's virtual time @used by its cost,
 * and @used may run ahead of @now by less than @credit.
 */
static bool has_credit(u64 used, u64 now, u64 credit)
{
	return used < now + credit;
}

static void charge(u64 *used, u64 now, u64 cost)
{
	*used = max(*used, now) + cost;
}

static void cached_free(struct pbft_xfer *x, struct xfer_cached *c)
{
	x->cache_bytes -= c->len;
	free(c->buf);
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

static struct xfer_cached *find_cached(struct pbft_xfer *x, const struct pbft_digest *root,
				       u8 level, u32 page)
{
	u32 i;

	for (i = 0; i < XFER_CACHE; i++) {
		struct xfer_cached *c = &x->cache[i];

		if (c->used && c->page == page && c->level == level &&
		    pbft_digest_eq(&c->root, root))
			return c;
	}
	return NULL;
}

static struct xfer_cached *add_cached(struct pbft_xfer *x, const struct pbft_snapshot *s,
				      u8 level, u32 page)
{
	const struct pbft_digest *root = &s->tree.root.digest;
	struct xfer_cached *c, new = { .root = *root, .page = page, .level = level };

	if (level == PBFT_TREE_SKETCH_LEVEL) {
		/*
		 * A page's sketch (a short summary, see sketch.h) is computed from the encoded
		 * page. Cache the encoded page too, because the peer will request parts of it next.
		 */
		c = find_cached(x, root, PBFT_TREE_PAGE_LEVEL, page) ?:
		    add_cached(x, s, PBFT_TREE_PAGE_LEVEL, page);
		new.buf = c ? pbft_sketch_make(root, c->buf, c->len) : NULL;
		if (!new.buf)
			return NULL;
		new.len = pbft_sketch_size(c->len);
	} else if (level == PBFT_TREE_INDEX_LEVEL ?
			   pbft_page_index(x->st, &s->view, page, &new.buf, &new.len) :
			   pbft_page_encode(x->st, &s->view, page, &new.buf, &new.len)) {
		return NULL;
	}
	new.used = ++x->cache_clock;
	c = evict_cached(x);
	*c = new;
	x->cache_bytes += c->len;
	return c;
}

/*
 * Return how much page encoding time a peer may use in one burst. It suffices for the whole
 * snapshot @s, because the peer may have to fetch all of it from us.
 */
static u64 encode_credit(const struct pbft_snapshot *s)
{
	u64 bytes = 0;
	u32 i;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		bytes += s->tree.page[i].size;
	return ENCODE_CREDIT + bytes * ENCODE_BYTE * ENCODE_COST;
}

/*
 * Return an encoded page of snapshot @s or, depending on @level, the page's index (its keys and
 * value digests) or its sketch (sketch.h). The result is cached, because a large one is requested
 * in many chunks. Return NULL if the page is damaged or @peer has exceeded its budget of encoding
 * time.
 */
static struct xfer_cached *cached_page(struct pbft_xfer *x, u64 now, u32 peer,
				       const struct pbft_snapshot *s, u8 level, u32 page)
{
	struct xfer_cached *c = find_cached(x, &s->tree.root.digest, level, page);
	u64 *used = &x->budget[peer].encoding, began;

	if (!c && !has_credit(*used, now, ENCODE_CREDIT) &&
	    !has_credit(*used, now, encode_credit(s))) {
		x->stats.throttled++;
		return NULL;
	}
	if (!c) {
		began = now_ns();
		c = add_cached(x, s, level, page);
		charge(used, now, ENCODE_COST * (now_ns() - began));
	}
	if (c)
		c->used = ++x->cache_clock;
	return c;
}

static void answer(struct pbft_xfer *x, u32 peer, const struct pbft_xfer_hdr *req,
		   enum pbft_xfer_type type, u64 off, const void *data, u32 len)
{
	struct pbft_xfer_hdr *h = (void *)x->packet;

	*h = *req;
	h->type = type;
	h->more_max = cpu_to_le16(XFER_MORE);
	h->rest = cpu_to_le16(pbft_pace_pause_ms(&x->pace, x->served_at));
	h->offset = cpu_to_le64(off);
	h->len = cpu_to_le32(len);
	if (len)
		memcpy(h->data, data, len);
	x->ops->send(x->arg, peer, h, sizeof(*h) + len);
}

static bool may_answer(struct pbft_xfer *x, u64 now, u32 peer)
{
	if (!has_credit(x->budget[peer].requests, now, REQUEST_CREDIT)) {
		x->stats.throttled++;
		return false;
	}
	charge(&x->budget[peer].requests, now, REQUEST_COST);
	return true;
}

/* Send the requested chunks of @bytes. Return true if the last byte was among them. */
static bool send_chunks(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_xfer_hdr *req,
			const u8 *bytes, u64 total)
{
	const u32 want = le32_to_cpu(req->len);
	u32 more = min_t(u32, req->more, XFER_MORE), len;

	for (u64 off = le64_to_cpu(req->offset);; off += want) {
		len = min_t(u64, want, total - off);
		len = min(len, xfer_chunk_max(x));
		x->stats.served++;
		answer(x, peer, req, PBFT_XFER_DATA, off, bytes + off, len);
		if (!more-- || off + want >= total || !may_answer(x, now, peer))
			return off + len == total;
	}
}

static void serve(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_xfer_hdr *req, u32 len)
{
	u8 node[PBFT_TREE_NODE_MAX] __aligned(8);
	u64 total, off = le64_to_cpu(req->offset);
	u32 index = le32_to_cpu(req->index);
	struct xfer_cached *c = NULL;
	struct pbft_snapshot *s;
	struct pbft_digest root;
	const u8 *bytes = node;
	bool fully_sent;

	if (len != sizeof(*req) + PBFT_DIGEST_LEN ||
	    req->level > PBFT_TREE_SKETCH_LEVEL ||
	    index >= pbft_tree_count(min_t(u32, req->level, PBFT_TREE_PAGE_LEVEL))) {
		x->stats.unexpected++;
		return;
	}
	if (!may_answer(x, now, peer))
		return;
	x->served_at = now;
	memcpy(root.b, req->data, sizeof(root.b));
	s = pbft_store_peer_snapshot(x->st, now, le64_to_cpu(req->seq), &root);
	if (!s) {
		x->stats.served_none++;
		answer(x, peer, req, PBFT_XFER_NONE, off, NULL, 0);
		return;
	}
	if (req->level < PBFT_TREE_PAGE_LEVEL) {
		total = pbft_tree_encode(&s->tree, req->level, index, node);
	} else {
		c = cached_page(x, now, peer, s, req->level, index);
		if (!c)
			return;
		bytes = c->buf;
		total = c->len;
	}
	if (off >= total) {
		x->stats.unexpected++;
		return;
	}
	fully_sent = send_chunks(x, now, peer, req, bytes, total);
	if (c)
		c->fully_sent = fully_sent;
}

void pbft_xfer_serve(struct pbft_xfer *x, u64 now, u32 peer,
		     const struct pbft_xfer_hdr *req, u32 len)
{
	const u64 began = pbft_pace_begin(&x->pace, now), served = x->stats.served;

	serve(x, now, peer, req, len);
	pbft_pace_end(&x->pace, now, began, x->stats.served - served);
}

void pbft_xfer_discard(struct pbft_xfer *x, u64 now, u64 seq)
{
	pbft_store_discard_idle(x->st, seq, now);
	if (now - x->served_at > XFER_STALL)
		pbft_xfer_cache_free(x);
}
