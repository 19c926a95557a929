// SPDX-License-Identifier: GPL-2.0
/* Fetches one Merkle tree node in chunks from one peer. fetch_verify.c checks what has arrived. */
#include <errno.h>
#include <stdio.h>
#include "serve_cache.h"

#define RTO_MAX	(1600 * NSEC_PER_MSEC)
#define PEER_PAUSE	(500 * NSEC_PER_MSEC)	/* initial backoff for a peer that gives no data */
#define PROBE_MIN	(5 * NSEC_PER_MSEC)
/*
 * Requests for a tree node are retransmitted early, before their timeout, only if at most this many
 * chunks are missing. Repeating larger requests would be costly.
 */
#define PROBE_CHUNKS	4
#define PROBES		4
/* Consecutive timeouts after which a node is fetched from another peer, from its beginning. */
#define TIMEOUTS	2
#define TIMEOUTS_LARGE	12
/*
 * For this long after a datagram was lost, a fetch that lacks only a few chunks asks for them again
 * before its timeout.
 */
#define LOSSY		(10 * NSEC_PER_SEC)
#define FLOWING		64	/* chunks in one XFER_TIMEOUT that count as progress */
#define NARROW_TRIAL	(4 * NSEC_PER_SEC)	/* a narrow window must end the loss in this time */

/* Add @n to the number of chunks in flight for @j. */
static void add_inflight(struct pbft_xfer *x, struct xfer_job *j, int n)
{
	j->inflight += n;
	x->inflight += n;
	x->asked[j->peer] += n;
}

/* The size of changes is a peer's claim, so it must not keep us from starting further jobs. */
static u64 counted_bytes(const struct xfer_job *j)
{
	return j->level == XFER_CHANGES_LEVEL ? 0 : j->size;
}

static void free_buffers(struct pbft_xfer *x, struct xfer_job *j)
{
	x->job_bytes -= counted_bytes(j);
	pbft_scratch_free(j->buf, j->size);
	pbft_scratch_free(j->state, j->chunks);
	pbft_scratch_free(j->part, j->chunks * sizeof(*j->part));
}

u64 pbft_xfer_job_page_size(const struct pbft_xfer *x, const struct xfer_job *j)
{
	return j->used && j->level >= PBFT_TREE_PAGE_LEVEL && j->level != XFER_CHANGES_LEVEL ?
	       x->target.page[j->index].size : 0;
}

void pbft_xfer_job_free(struct pbft_xfer *x, struct xfer_job *j)
{
	add_inflight(x, j, -j->inflight);
	free_buffers(x, j);
	memset(j, 0, sizeof(*j));
}

/*
 * A queue that is shorter than XFER_WINDOW_MIN chunks loses much of every window. So narrow the
 * window if a third of the chunks were lost, and not only those of faulty peers. A loss shows only
 * after a timeout, so a narrow window grows only once in that time. If the loss does not end, it is
 * random, and a narrow window would only prolong the transfer.
 */
static void judge_window(struct pbft_xfer *x, u64 now)
{
	const bool shared = hweight64(x->losers) > 1 && pbft_has_survivor(&x->voters, x->losers);

	if (now - x->judged_at < XFER_TIMEOUT)
		return;
	/* What we know of the link is outdated after a pause. */
	if (now - x->judged_at > NARROW_TRIAL)
		x->window = max(x->window, (u32)XFER_WINDOW_MIN);
	if (!is_narrow(x) || (x->arrived >= FLOWING && 16 * x->lost < x->arrived))
		x->narrow_until = now + NARROW_TRIAL;
	if (now > x->narrow_until) {
		x->window = XFER_WINDOW_MIN;
		x->wide_until = now + 10 * NARROW_TRIAL;
	} else if (2 * x->lost > x->arrived && shared && now > x->wide_until) {
		x->window = max(min(x->window, (u32)XFER_WINDOW_MIN) / 2, (u32)XFER_WINDOW_NARROW);
	} else if (is_narrow(x) && !pbft_has_survivor(&x->voters, x->losers)) {
		x->window++;
	}
	x->judged_at = now;
	x->senders = 0;
	x->losers = 0;
	x->arrived = 0;
	x->lost = 0;
}

/* ---- requesting chunks from peers ------------------------------------------ */

static u8 level_sent(const struct xfer_job *j)
{
	return j->level == XFER_CHANGES_LEVEL ? PBFT_TREE_PAGE_LEVEL : j->level;
}

static u64 seq_sent(const struct pbft_xfer *x, const struct xfer_job *j)
{
	return j->level == XFER_CHANGES_LEVEL ? j->base : x->head.seq;
}

static void request_chunks(struct pbft_xfer *x, const struct xfer_job *j, u32 chunk, u8 more)
{
	const struct pbft_xfer_get get = {
		PBFT_XFER_OF(PBFT_XFER_GET), .level = level_sent(j), .more = more,
		.rid = cpu_to_le32(j->rid), .index = cpu_to_le32(j->index),
		.seq = cpu_to_le64(seq_sent(x, j)), .root = x->target.root.digest,
		.offset = cpu_to_le64((u64)chunk * xfer_chunk_max(x) + j->part[chunk]),
		.len = cpu_to_le32(chunk_len(x, j, chunk) - j->part[chunk]),
		.form = cpu_to_le16(j->level == XFER_CHANGES_LEVEL ? PBFT_XFER_CHANGES : 0),
	};

	x->ops->send(x->arg, j->peer, &get, sizeof(get));
}

/*
 * May we request another chunk from @peer? Even when the congestion window is full, a peer with
 * less than an equal share of it may be asked, so that a slow or Byzantine peer cannot occupy the
 * whole window.
 */
static bool has_share(const struct pbft_xfer *x, u32 peer)
{
	return x->inflight < x->window || x->asked[peer] < max(x->window / x->choice, 1u);
}

static bool is_unrequested(const struct xfer_job *j, u32 chunk)
{
	return chunk < j->chunks && j->state[chunk] == CHUNK_TODO && !j->part[chunk];
}

/* Return how many chunks after j->next can be requested in the same datagram. */
static u8 count_extra_chunks(const struct pbft_xfer *x, const struct xfer_job *j)
{
	u8 more = 0;

	if (j->timeouts || is_narrow(x) || !has_share(x, j->peer) || !is_unrequested(j, j->next))
		return 0;
	while (more < x->more[j->peer] && is_unrequested(j, j->next + more + 1))
		more++;
	return more;
}

/* Request as many further chunks of @j as the window allows, but keep at least one in flight. */
static void request_more(struct pbft_xfer *x, struct xfer_job *j)
{
	u8 more;

	for (; j->next < j->chunks; j->next++) {
		if (j->state[j->next] != CHUNK_TODO)
			continue;
		if (j->inflight && !has_share(x, j->peer))
			break;
		more = count_extra_chunks(x, j);
		memset(j->state + j->next, CHUNK_REQUESTED, 1 + more);
		add_inflight(x, j, 1 + more);
		request_chunks(x, j, j->next, more);
	}
}

/* Request all chunks that have not arrived, including those that were requested before. */
static void request_again(struct pbft_xfer *x, struct xfer_job *j)
{
	u32 i;

	for (i = 0; i < j->chunks; i++)
		if (j->state[i] == CHUNK_REQUESTED)
			j->state[i] = CHUNK_TODO;
	add_inflight(x, j, -j->inflight);
	j->next = 0;
	request_more(x, j);
}

/*
 * Schedule an early retransmission (a probe) for @j, a few round trips from now. Do so only if few
 * chunks are missing and a datagram was lost recently. Without this, nearly every transfer on a
 * lossy network would wait for several timeouts, and we would never catch up with a busy cluster.
 */
static void plan_probe(const struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	const bool lossy = x->lost_at && now - x->lost_at < LOSSY;

	j->probe_at = lossy && x->rtt && j->chunks - j->got <= PROBE_CHUNKS && j->probes < PROBES &&
		      !(x->silent & BIT_ULL(j->peer)) ?
			now + (max(3 * x->rtt, PROBE_MIN) << j->probes) : U64_MAX;
}

void pbft_xfer_job_probe(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	x->lost_at = now;
	j->probes++;
	plan_probe(x, j, now);
	request_again(x, j);
}

/* May we ask @peer? Not if it has sent bad data, is in backoff, or has asked us to pause. */
static bool peer_is_eligible(const struct pbft_xfer *x, u32 peer, u64 now)
{
	if (!(x->peers & ~x->blamed & BIT_ULL(peer)) || x->absent_until[peer] > now ||
	    x->pace.pause_until[peer] > now)
		return false;
	/* Send only one request at a time to a peer that has stopped answering. */
	return !(x->silent & BIT_ULL(peer)) || !x->asked[peer];
}

/*
 * Return the usable peer with the fewest fetches in flight, round-robin among equals, or -1. Skip
 * the peers in @except.
 */
static int next_peer(struct pbft_xfer *x, u64 now, u64 except)
{
	u32 load[PBFT_N_MAX] = { 0 }, i, p;
	int best = -1;

	for (i = 0; i < XFER_JOBS; i++)
		load[x->jobs[i].peer] += !!x->jobs[i].inflight;
	x->choice = 0;
	for (i = 1; i <= PBFT_N_MAX; i++) {
		p = (x->last_peer + i) % PBFT_N_MAX;
		if (!peer_is_eligible(x, p, now))
			continue;
		x->choice++;
		if (!(except & BIT_ULL(p)) && (best < 0 || load[p] < load[best]))
			best = p;
	}
	x->choice = max(x->choice, 1u);
	return best;
}

static int pick_peer(struct pbft_xfer *x, const struct xfer_job *j, u64 now)
{
	int peer;

	if (!(x->peers & ~x->blamed))
		x->blamed = 0;
	peer = next_peer(x, now, j->level == XFER_CHANGES_LEVEL ? x->failed[j->index] : 0);
	if (peer >= 0)
		x->last_peer = peer;
	return peer;
}

void pbft_xfer_pause_peer(struct pbft_xfer *x, u32 peer, u64 now)
{
	if (x->absent_until[peer] > now)
		return;
	x->absent_until[peer] = now + (PEER_PAUSE << x->failures[peer]);
	if (x->failures[peer] < 5)
		x->failures[peer]++;
}

/* Request from @peer all chunks of @j that we lack locally. No chunk of @j may be in flight. */
void pbft_xfer_job_assign(struct pbft_xfer *x, struct xfer_job *j, u32 peer, u64 now)
{
	u32 i;

	j->peer = peer;
	j->rid = ++x->last_rid;
	j->timeouts = 0;
	j->got = 0;
	memset(j->part, 0, j->chunks * sizeof(*j->part));
	for (i = 0; i < j->chunks; i++) {
		if (j->state[i] == CHUNK_LOCAL)
			j->got++;
		else
			j->state[i] = CHUNK_TODO;
	}
	j->begun = now;
	j->since = now;
	j->deadline = now + x->rto;
	j->probes = 0;
	plan_probe(x, j, now);
	request_again(x, j);
}

void pbft_xfer_job_restart(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	int peer;

	add_inflight(x, j, -j->inflight);
	peer = pick_peer(x, j, now);
	if (peer >= 0) {
		pbft_xfer_job_assign(x, j, peer, now);
		return;
	}
	x->retry = min(x->retry, now + XFER_TIMEOUT);
	x->retry = min(x->retry, pbft_pace_deadline(&x->pace, now));
	pbft_xfer_job_free(x, j);
}

/* Return the size of what @j fetches. Of changes, we ask for one chunk until we know more. */
static u64 node_size(const struct pbft_xfer *x, const struct xfer_job *j)
{
	u32 first;

	if (j->level == XFER_CHANGES_LEVEL)
		return xfer_chunk_max(x);
	if (j->level >= PBFT_TREE_PAGE_LEVEL)
		return pbft_xfer_encoded_size(&x->target.page[j->index], j->level);
	return pbft_tree_children(j->level, j->index, &first) * sizeof(struct pbft_tree_child);
}

/* Allocate the buffers for @j to fetch @size bytes. */
static int job_memory(struct pbft_xfer *x, struct xfer_job *j, u64 size)
{
	j->size = size;
	x->job_bytes += counted_bytes(j);
	j->chunks = DIV_ROUND_UP(j->size, xfer_chunk_max(x));
	j->buf = pbft_scratch_alloc(x->st, j->size);
	j->state = pbft_scratch_alloc(x->st, j->chunks);
	j->part = pbft_scratch_alloc(x->st, j->chunks * sizeof(*j->part));
	if (j->buf && j->state && j->part)
		return 0;
	pbft_xfer_job_free(x, j);
	return -ENOMEM;
}

int pbft_xfer_job_to_page(struct pbft_xfer *x, struct xfer_job *j)
{
	free_buffers(x, j);
	j->level = PBFT_TREE_PAGE_LEVEL;
	return job_memory(x, j, node_size(x, j));
}

/*
 * Decide what to fetch first for @page. If the page is large and we may have some of its entries,
 * first fetch a summary that shows which ones we lack: its sketch (sketch.h) or its index of value
 * digests. When repairing a damaged page, never use the index, because it is compared with our own
 * value digests, which may be wrong.
 */
static u8 first_level(const struct pbft_xfer *x, u32 page)
{
	const struct pbft_tree_node *want = &x->target.page[page];

	if (want->size <= 4 * xfer_chunk_max(x) ||
	    !(x->single || x->st->tree.page[page].size || x->st->staged[page]))
		return PBFT_TREE_PAGE_LEVEL;
	if (want->summed)
		return PBFT_TREE_SKETCH_LEVEL;
	return !x->single && want->index < want->size / 2 ? PBFT_TREE_INDEX_LEVEL :
							    PBFT_TREE_PAGE_LEVEL;
}

/* Some slots are reserved for hedging, because a slow peer may hold all the others. */
static bool has_free_slot(const struct pbft_xfer *x, bool hedge)
{
	u32 used = 0;

	for (u32 i = 0; i < XFER_JOBS; i++)
		used += x->jobs[i].used;
	return used < (x->job_bytes > XFER_JOB_BYTES ? XFER_JOBS_MIN :
		       hedge ? XFER_JOBS : XFER_JOBS - XFER_JOBS_MIN);
}

bool pbft_xfer_job_can_start(struct pbft_xfer *x, u64 now)
{
	int peer;

	if (!has_free_slot(x, false))
		return false;
	peer = next_peer(x, now, 0);
	return peer < 0 || has_share(x, peer);
}

u32 pbft_xfer_job_level(const struct xfer_job *j)
{
	return min((u32)j->level, (u32)PBFT_TREE_PAGE_LEVEL);
}

static int start_job(struct pbft_xfer *x, u64 now, u32 level, u32 index, bool hedge)
{
	struct xfer_job *j = x->jobs;
	int err;

	while (j->used)
		j++;
	j->used = true;
	j->level = level;
	j->index = index;
	if (level == PBFT_TREE_PAGE_LEVEL) {
		j->base = pbft_xfer_changes_since(x, index, hedge);
		j->unsized = j->base;
		j->level = j->base ? XFER_CHANGES_LEVEL : first_level(x, index);
	}
	/*
	 * Our copy of this page may be damaged, so stop trusting that it is sound.
	 * Keep trusting that only if we are fetching a whole state and have executed nothing since
	 * the previous state transfer, which verified our pages.
	 */
	if (level == PBFT_TREE_PAGE_LEVEL && (x->single || x->installed != x->st->head.seq))
		__clear_bit(index, x->st->sound);
	err = job_memory(x, j, node_size(x, j));
	if (!err)
		pbft_xfer_job_restart(x, j, now);
	return err;
}

int pbft_xfer_job_start(struct pbft_xfer *x, u64 now, u32 level, u32 index)
{
	return start_job(x, now, level, index, false);
}

static bool same_node(const struct xfer_job *a, const struct xfer_job *b)
{
	return a->used && b->used && a->index == b->index &&
	       pbft_xfer_job_level(a) == pbft_xfer_job_level(b);
}

/*
 * Return how long a tree node may take to arrive before we ask one more peer for it. The time
 * doubles with each peer, because our own link may be the bottleneck and every duplicate adds load
 * to it.
 */
static u64 hedge_delay(const struct pbft_xfer *x, const struct xfer_job *j)
{
	const struct xfer_job *k;
	u64 wait = is_large(x, j) ? RTO_MAX : XFER_TIMEOUT;

	for (k = x->jobs; k < x->jobs + XFER_JOBS && wait < RTO_MAX; k++)
		if (k != j && same_node(k, j))
			wait *= 2;
	return wait;
}

/*
 * Of the fetches that are so slow that another peer should be asked too, return the one that has
 * waited longest. Return NULL if there is none.
 */
static struct xfer_job *most_overdue(struct pbft_xfer *x, u64 now)
{
	struct xfer_job *late = NULL, *j;

	for (j = x->jobs; j < x->jobs + XFER_JOBS; j++)
		if (j->used && now - j->since >= hedge_delay(x, j) &&
		    (!late || j->since < late->since))
			late = j;
	return late;
}

/*
 * Ask idle peers for tree nodes that another peer is slow to deliver. The slow fetch continues,
 * because all peers may be equally slow. The first complete answer wins.
 */
int pbft_xfer_job_hedge(struct pbft_xfer *x, u64 now)
{
	struct xfer_job *j;
	int peer, err = 0;

	while (!err) {
		peer = next_peer(x, now, 0);
		if (peer < 0 || x->asked[peer] || !has_free_slot(x, true))
			break;
		j = most_overdue(x, now);
		if (!j)
			break;
		j->since = now;
		err = start_job(x, now, pbft_xfer_job_level(j), j->index, true);
		/* The disk may lack the space for a second copy of a large page. */
		if (err && is_large(x, j)) {
			x->st->err[0] = 0;
			return 0;
		}
	}
	return err;
}

/*
 * Called when @j has received its tree node. Cancel the other fetches of that node, and back off
 * from the peers that were slower.
 */
void pbft_xfer_job_stop_others(struct pbft_xfer *x, const struct xfer_job *j, u64 now)
{
	struct xfer_job *k;

	for (k = x->jobs; k < x->jobs + XFER_JOBS; k++) {
		if (k == j || !same_node(k, j))
			continue;
		if (now - k->begun >= XFER_TIMEOUT && k->begun <= j->begun) {
			x->lost_at = now;
			x->silent |= BIT_ULL(k->peer);
			x->doubted |= BIT_ULL(k->peer);
			pbft_xfer_pause_peer(x, k->peer, now);
		}
		pbft_xfer_job_free(x, k);
	}
}

/* ---- handling peers' answers -------------------------------------------------- */

struct xfer_job *pbft_xfer_job_find(struct pbft_xfer *x, u32 peer,
				    const struct pbft_xfer_answer *h)
{
	u32 i;

	for (i = 0; i < XFER_JOBS; i++) {
		struct xfer_job *j = &x->jobs[i];

		if (j->used && j->peer == peer && j->rid == le32_to_cpu(h->rid) &&
		    level_sent(j) == h->level && j->index == le32_to_cpu(h->index) &&
		    seq_sent(x, j) == le64_to_cpu(h->seq))
			return j;
	}
	return NULL;
}

/*
 * Store the data of @h, and return true if it completes a chunk. If the peer's datagrams are
 * smaller than ours, request the rest of the chunk.
 */
static bool receive_chunk(struct pbft_xfer *x, struct xfer_job *j,
			  const struct pbft_xfer_answer *h, u32 len)
{
	u64 off = le64_to_cpu(h->offset), chunk = off / xfer_chunk_max(x);
	u32 at = off % xfer_chunk_max(x);

	if (chunk >= j->chunks || !len || len != le32_to_cpu(h->len) ||
	    (u64)at + len > chunk_len(x, j, chunk)) {
		x->stats.unexpected++;
		return false;
	}
	if (j->state[chunk] != CHUNK_REQUESTED || at != j->part[chunk])
		return false;	/* a duplicate */
	memcpy(j->buf + off, h->data, len);
	x->stats.bytes += len;
	j->part[chunk] += len;
	if (j->part[chunk] < chunk_len(x, j, chunk)) {
		request_chunks(x, j, chunk, 0);
		return false;
	}
	j->state[chunk] = CHUNK_RECEIVED;
	return true;
}

/*
 * A chunk of a large page has arrived. The transfer has not stalled while steps follow each other,
 * and no other peer is asked while they do so at a fair rate, which is 40 in a second.
 */
static void note_progress(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	if (j->got % XFER_STEP_CHUNKS)
		return;
	x->moved_at = now;
	j->since = min(now, j->since + XFER_TIMEOUT / 8);
}

/* The first bytes of changes have arrived, and say that there are @size in all. */
static int set_size(struct pbft_xfer *x, struct xfer_job *j, u32 size)
{
	int err;

	free_buffers(x, j);
	err = job_memory(x, j, size);
	if (err)
		return err;
	j->unsized = false;
	j->state[0] = CHUNK_REQUESTED;
	return 0;
}

static int reject(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	pbft_xfer_job_reject(x, j, now);
	return j->used ? 0 : pbft_xfer_advance(x, now);
}

int pbft_xfer_job_recv(struct pbft_xfer *x, u64 now, struct xfer_job *j,
		       const struct pbft_xfer_answer *h, u32 len)
{
	int ret;

	if (j->unsized) {
		const u32 size = h->offset ? 0 :
				 pbft_xfer_changes_size(&x->target.page[j->index], h, len);

		if (!size)
			return reject(x, j, now);
		ret = set_size(x, j, size);
		if (ret)
			return ret;
	}
	if (!receive_chunk(x, j, h, len))
		return 0;
	add_inflight(x, j, -1);
	/* On a slow link many pages advance together, and none is complete for seconds. */
	x->senders |= BIT_ULL(j->peer);
	if (++x->arrived >= FLOWING && pbft_has_survivor(&x->voters, x->senders))
		x->moved_at = now;
	judge_window(x, now);
	/*
	 * If the peer asks for a pause because it is busy, shrink the congestion window, so that
	 * our bursts of requests delay its clients less.
	 */
	if (pbft_pace_grant(&x->pace, now, j->peer, le16_to_cpu(h->pause_ms)))
		x->window -= x->window > XFER_WINDOW_MIN;
	else if (!is_narrow(x) && x->window < XFER_WINDOW_MAX && j->got % 4 == 0)
		x->window++;
	/* Measure the RTT only if no request was repeated (Karn's rule). */
	if (!j->got && !j->timeouts && !j->probes)
		x->rtt = x->rtt ? x->rtt - x->rtt / 8 + (now - j->begun) / 8 : now - j->begun + 1;
	j->got++;
	j->timeouts = 0;
	if (is_large(x, j))
		note_progress(x, j, now);
	plan_probe(x, j, now);
	x->rto -= (x->rto - XFER_TIMEOUT) / 64;
	j->deadline = now + x->rto;
	x->failures[j->peer] = 0;
	x->lacking &= ~BIT_ULL(j->peer);
	x->more[j->peer] = min_t(u32, le16_to_cpu(h->more_max), XFER_MORE);
	x->silent &= ~BIT_ULL(j->peer);
	if (j->got < j->chunks) {
		request_more(x, j);
		/*
		 * This tree node is arriving slowly, so request it also from peers that have become
		 * idle.
		 */
		if (now - j->since < (is_large(x, j) ? RTO_MAX : XFER_TIMEOUT))
			return 0;
		return pbft_xfer_job_can_start(x, now) ? pbft_xfer_advance(x, now) :
							 pbft_xfer_job_hedge(x, now);
	}
	ret = pbft_xfer_job_verify(x, j, now);
	if (ret)
		return ret < 0 ? ret : reject(x, j, now);
	x->moved_at = now;
	/*
	 * Free @j if its tree node is complete. If what arrived was only a page's summary (see
	 * receive_index()), @j stays in use to fetch the page itself.
	 */
	if (j->used && j->got == j->chunks)
		pbft_xfer_job_free(x, j);
	return pbft_xfer_advance(x, now);
}

void pbft_xfer_job_timeout(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	x->stats.timeouts++;
	x->lost_at = now;
	x->lost += j->inflight;
	x->losers |= BIT_ULL(j->peer);
	judge_window(x, now);
	if (!is_narrow(x) && now - x->shrunk_at > x->rto) {
		x->shrunk_at = now;
		x->rto = min(x->rto * 2, RTO_MAX);
		x->window = max(x->window / 2, (u32)XFER_WINDOW_MIN);
	}
	j->timeouts++;
	/* Other peers are asked meanwhile, so do not hurry to discard progress that was costly. */
	if ((is_large(x, j) || is_narrow(x)) && j->got ? j->timeouts > TIMEOUTS_LARGE :
	    j->timeouts > TIMEOUTS || x->silent & BIT_ULL(j->peer)) {
		x->silent |= BIT_ULL(j->peer);
		pbft_xfer_pause_peer(x, j->peer, now);
		/* Another peer's changes may have another size, so they get a new job. */
		if (j->level == XFER_CHANGES_LEVEL)
			pbft_xfer_job_free(x, j);
		else
			pbft_xfer_job_restart(x, j, now);
		return;
	}
	j->deadline = now + (x->rto << min_t(u32, j->timeouts, TIMEOUTS));
	request_again(x, j);
}

void pbft_xfer_job_none(struct pbft_xfer *x, struct xfer_job *j, u64 now)
{
	x->lacking |= BIT_ULL(j->peer);
	x->silent &= ~BIT_ULL(j->peer);
	pbft_xfer_pause_peer(x, j->peer, now);
	pbft_xfer_job_restart(x, j, now);
}
