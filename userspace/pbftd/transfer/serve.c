// SPDX-License-Identifier: GPL-2.0
/*
 * The serving side of state transfer. It answers peers' requests from our snapshots of recent
 * checkpoints, never from the current state.
 *
 * Each peer has two rate limits. One is on datagrams per second. The other is on the time that we
 * spend encoding pages for it, because the thread that executes batches does the encoding. A peer
 * may have one whole state encoded at full speed, and after that gets a fraction of our time.
 * While we have clients, throttle.c also limits a peer that never stops fetching.
 */
#include <errno.h>
#include "serve_cache.h"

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
 * Even within such bursts, all peers together get only two thirds of our time, and 250 ms of it in
 * one piece. A queue of their requests is then dropped before it can cause a view change. A peer that
 * is not in a burst has twice that credit and so up to 500 ms, so that the others cannot starve it.
 */
#define SHARED_COST(ns)	((ns) * 3 / 2)
#define SHARED_CREDIT	(125 * NSEC_PER_MSEC)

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

/*
 * Return how much page encoding time a peer may use in one burst. It suffices for the whole
 * snapshot @s, because the peer may have to fetch all of it from us.
 */
static u64 encode_credit(const struct pbft_snapshot *s)
{
	return ENCODE_CREDIT + pbft_xfer_state_bytes(&s->tree) * XFER_BYTE_TIME * ENCODE_COST;
}

static bool may_encode(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_snapshot *s)
{
	const u64 used = x->budget[peer].encoding;

	if (has_credit(x->encoding, now, (used <= now ? 2 : 1) * SHARED_CREDIT) &&
	    (has_credit(used, now, ENCODE_CREDIT) || has_credit(used, now, encode_credit(s))))
		return true;
	x->stats.throttled++;
	return false;
}

static void charge_encoding(struct pbft_xfer *x, u64 now, u32 peer, u64 began)
{
	const u64 took = now_ns() - began;

	charge(&x->budget[peer].encoding, now, ENCODE_COST * took);
	charge(&x->encoding, now, SHARED_COST(took));
}

/*
 * Return the bytes of @r. Return NULL if they are not available, or if @peer has exceeded its
 * budget of encoding time.
 */
static const u8 *page_range(struct pbft_xfer *x, u64 now, u32 peer, const struct xfer_range *r)
{
	const u8 *bytes = pbft_xfer_cached(x, r, false);
	u64 began;

	if (bytes || !may_encode(x, now, peer, r->s))
		return bytes;
	began = now_ns();
	bytes = pbft_xfer_cached(x, r, true);
	charge_encoding(x, now, peer, began);
	return bytes;
}

static void answer(struct pbft_xfer *x, u32 peer, const struct pbft_xfer_get *req,
		   enum pbft_xfer_type type, u64 off, const void *data, u32 len)
{
	struct pbft_xfer_answer *h = (void *)x->packet;

	memcpy(h, req, sizeof(*h));
	h->hdr.type = type;
	h->more_max = cpu_to_le16(XFER_MORE);
	h->pause_ms = cpu_to_le16(pbft_pace_pause_ms(&x->pace, x->served_at));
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

/* Send the requested chunks of the encoded @node or, if that is NULL, of a page of @s. */
static void send_chunks(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_xfer_get *req,
			const struct pbft_snapshot *s, const u8 *node, u64 total)
{
	struct xfer_range r = {
		.s = s, .level = req->level, .page = le32_to_cpu(req->index),
		.off = le64_to_cpu(req->offset),
	};
	const u32 want = le32_to_cpu(req->len), most = min(want, xfer_chunk_max(x));
	u32 more = min_t(u32, req->more, XFER_MORE);

	for (;; r.off += want) {
		const u8 *bytes;

		r.len = min_t(u64, most, total - r.off);
		bytes = node ? node + r.off : page_range(x, now, peer, &r);
		if (!bytes)
			return;
		x->stats.served++;
		answer(x, peer, req, PBFT_XFER_DATA, r.off, bytes, r.len);
		if (!more-- || r.off + want >= total || !may_answer(x, now, peer))
			return;
	}
}

static void answer_none(struct pbft_xfer *x, u32 peer, const struct pbft_xfer_get *req)
{
	x->stats.served_none++;
	answer(x, peer, req, PBFT_XFER_NONE, le64_to_cpu(req->offset), NULL, 0);
}

static void serve_changes(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_xfer_get *req,
			  const struct pbft_snapshot *s)
{
	const u64 since = min(le64_to_cpu(req->seq), s->seq);
	const struct xfer_range r = {
		s, XFER_CHANGES_LEVEL, le32_to_cpu(req->index), le64_to_cpu(req->offset),
		(1 + req->more) * xfer_chunk_max(x),
	};
	const struct xfer_cached *c = pbft_xfer_cached_changes(x, &r, since, false);

	if (!c) {
		u64 began;

		if (!may_encode(x, now, peer, s))
			return;
		began = now_ns();
		c = pbft_xfer_cached_changes(x, &r, since, true);
		charge_encoding(x, now, peer, began);
	}
	if (!c)
		answer_none(x, peer, req);
	else if (r.off >= c->len)
		x->stats.unexpected++;
	else
		send_chunks(x, now, peer, req, s, c->buf, c->len);
}

static void serve(struct pbft_xfer *x, u64 now, u32 peer, const struct pbft_xfer_get *req, u32 len)
{
	const bool changes = req->level == PBFT_TREE_PAGE_LEVEL &&
			     le16_to_cpu(req->form) == PBFT_XFER_CHANGES;
	u8 node[PBFT_TREE_NODE_MAX] __aligned(8);
	u64 total, off = le64_to_cpu(req->offset);
	u32 index = le32_to_cpu(req->index);
	struct pbft_snapshot *s;
	bool interior;

	if (len != sizeof(*req) || req->level > PBFT_TREE_SKETCH_LEVEL ||
	    index >= pbft_tree_count(min_t(u32, req->level, PBFT_TREE_PAGE_LEVEL))) {
		x->stats.unexpected++;
		return;
	}
	if (!may_answer(x, now, peer))
		return;
	x->served_at = now;
	interior = req->level < PBFT_TREE_PAGE_LEVEL;
	s = pbft_store_peer_snapshot(x->st, now, changes ? U64_MAX : le64_to_cpu(req->seq),
				     &req->root);
	if (!s) {
		answer_none(x, peer, req);
		return;
	}
	if (changes) {
		serve_changes(x, now, peer, req, s);
		return;
	}
	total = interior ? pbft_tree_encode(&s->tree, req->level, index, node) :
			   pbft_xfer_encoded_size(&s->tree.page[index], req->level);
	if (off >= total)
		x->stats.unexpected++;
	else
		send_chunks(x, now, peer, req, s, interior ? node : NULL, total);
}

void pbft_xfer_serve(struct pbft_xfer *x, u64 now, u32 peer,
		     const struct pbft_xfer_get *req, u32 len)
{
	const u64 served = x->stats.served;
	u64 began;

	if (!pbft_pace_admits(&x->pace, now, peer, &x->st->tree)) {
		x->stats.throttled++;
		return;
	}
	began = pbft_pace_begin(&x->pace);
	serve(x, now, peer, req, len);
	pbft_pace_end(&x->pace, now, peer, began, x->stats.served - served);
}

void pbft_xfer_discard(struct pbft_xfer *x, u64 now, u64 seq)
{
	pbft_store_discard_idle(x->st, seq, now);
	if (now - x->served_at > XFER_STALL)
		pbft_xfer_cache_free(x);
}
