/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the fetching (fetch*.c) and serving (serve.c) sides of state transfer. */
#ifndef PBFT_PBFTD_TRANSFER_FETCH_PRIV_H
#define PBFT_PBFTD_TRANSFER_FETCH_PRIV_H

#include "lib/util/clock.h"
#include "store/changes.h"
#include "fetch.h"

#define XFER_TIMEOUT	(200 * NSEC_PER_MSEC)	/* shortest retransmission timeout */
#define XFER_JOBS	64	/* max. Merkle tree nodes being fetched at once, one job each */
/* With more than this many bytes buffered, fetch at most XFER_JOBS_MIN tree nodes at once. */
#define XFER_JOB_BYTES	(16ull << 20)
/*
 * Up to this many tree nodes may always be fetched in parallel, so that one slow peer cannot block
 * a transfer.
 */
#define XFER_JOBS_MIN	4
#define XFER_WINDOW_MIN	32	/* bounds of the congestion window, in chunks */
#define XFER_WINDOW_MAX	512
/* Behind a short queue the window is narrow: it falls below XFER_WINDOW_MIN, down to this. */
#define XFER_WINDOW_NARROW	6
/* Number of encoded pages that we cache while peers fetch them. It suffices for four peers. */
#define XFER_CACHE	(4 * XFER_JOBS)
#define XFER_CACHE_BYTES	(128ull << 20)	/* max. bytes of encoded pages to cache */
#define XFER_MORE	15	/* max. additional chunks that one request may ask for */
/* After this long without progress, a transfer switches to a newer checkpoint if there is one. */
#define XFER_STALL	(2 * NSEC_PER_SEC)
/*
 * A page beyond this size is large: it takes so long that its progress counts, and not only its
 * arrival. Each XFER_STEP_CHUNKS chunks are a step of that progress.
 */
#define XFER_LARGE	(4u << 20)
#define XFER_STEP_CHUNKS	128
#define XFER_BYTE_TIME	10	/* assumed time to encode one byte of a page, in ns */
#define XFER_HASH_RATE	(64u << 20)	/* bytes that a slow peer hashes and copies per second */
/*
 * If we still lag after this many state transfers in a row that each took less than XFER_STALL, the
 * cluster reaches checkpoints faster than we can fetch them. We then ask the peers to delay their
 * checkpoints.
 */
#define XFER_LATE	2
/* The level of jobs and cache entries for a page's changes. Datagrams have the page's level. */
#define XFER_CHANGES_LEVEL	6
/* The tree does not give the size of a page's changes, so they begin with it, as le32. */
#define XFER_CHANGES_HEAD	sizeof(__le32)

enum xfer_chunk {
	CHUNK_TODO,
	CHUNK_REQUESTED,
	CHUNK_RECEIVED,
	CHUNK_LOCAL,	/* available locally, so never requested */
};

struct xfer_job {
	bool used;
	u8 level;
	u32 index;
	u32 rid;
	u32 peer;
	/*
	 * We filled in parts of the page from local data, guided by a peer's summary of it
	 * (sketch.h).
	 */
	bool sketched;
	u32 sketch_peer;	/* the peer that sent the page's summary */
	u64 base;		/* at XFER_CHANGES_LEVEL, the batch since which we ask */
	bool unsized;		/* the changes' first bytes, with their size, have not arrived */
	u32 timeouts;		/* consecutive timeouts */
	u32 inflight;
	u32 next;		/* all earlier chunks have been requested */
	u32 chunks, got;
	u64 size;
	u64 deadline;
	u64 probe_at;		/* when to retransmit early, before @deadline; U64_MAX: never */
	u32 probes;		/* early retransmissions to the current peer */
	u64 begun;		/* when the node was requested from the current peer */
	u64 since;		/* when any peer was last asked for this node */
	u8 *buf;
	u8 *state;		/* per chunk, an enum xfer_chunk */
	u16 *part;		/* for each chunk, the number of bytes received so far */
};

struct xfer_cached {
	struct pbft_digest root;	/* root digest of the state that the page belongs to */
	/* The page was sent completely, so it is probably not needed again. */
	bool fully_sent;
	u64 used, len;
	u64 part;		/* which part of the encoding @buf holds (serve_cache.c) */
	u32 page;
	u8 level;		/* what @buf holds: the page, its index or its sketch (sketch.h) */
	u8 *buf;
};

/*
 * Rate limits for serving one peer. Each field is a virtual clock that a request advances by its
 * cost. It may run ahead of the real time only by a fixed burst allowance.
 */
struct xfer_budget {
	u64 requests, encoding;
};

struct xfer_pace {
	/* The fields up to @used_by limit the time that we spend on serving peers' state transfers. */
	u32 worked;		/* client batches and reads since @checked_at */
	u64 checked_at;
	u64 worked_at;		/* the last check that found any; 0: none has */
	bool has_clients;	/* that was less than XFER_STALL ago */
	bool busy;		/* clients are so active that serving peers is throttled */
	/*
	 * A virtual clock that advances with the time that we spend on serving peers. While it is
	 * far ahead of the real time, serving takes too much of our time, so we ask the peers that
	 * fetch from us to pause.
	 */
	u64 used;
	/* The time for which we serve one peer beyond the share, and a clock like @used for each. */
	u64 allowance, used_by[PBFT_N_MAX];
	/*
	 * A busy peer may ask us to pause fetching. This counts down the checkpoint transfers,
	 * including the current one, in which we still honor pause requests. At 0 we fetch at full
	 * speed, so that we catch up.
	 */
	u32 pause_targets;
	u64 pause_until[PBFT_N_MAX];
};

struct xfer_target {
	struct pbft_log_head head;
	struct pbft_digest root;
	u64 peers;
};

struct pbft_xfer {
	struct pbft_voters voters;	/* weights of the peers; all zero: equal weights */
	struct pbft_store *st;
	u32 mtu;
	const struct pbft_xfer_ops *ops;
	void *arg;
	struct pbft_xfer_stats stats;
	u8 *packet;		/* buffer of @mtu bytes for building a datagram */
	struct xfer_pace pace;

	/* The state of fetching from peers. */
	bool active;
	bool single;		/* fetching only @page, not a whole state */
	u32 page;
	struct pbft_log_head head;
	/* The Merkle tree being fetched. Only the children of the nodes in @known are filled in. */
	struct pbft_tree target;
	bool known[PBFT_TREE_PAGE_LEVEL][PBFT_TREE_MIDS];
	u64 peers, blamed;
	bool superseded;	/* a newer checkpoint, @newer, has been requested meanwhile */
	struct xfer_target newer;
	u64 lacking;		/* peers that do not have the checkpoint being fetched */
	u64 moved_at;		/* when this transfer began, or a node last arrived */
	bool was_hashing;	/* we have passed over a large page since the last event */
	u64 begun_at;
	u64 installed;		/* sequence number of the last installed state */
	/* How many short state transfers in a row have ended with this replica still lagging. */
	u32 late;
	u32 present[PBFT_TREE_MIDS];	/* bitmap of the pages that need not be fetched */
	u64 failed[PBFT_TREE_SPACE_PAGES];	/* the peers that did not deliver a page's changes */
	u64 doubted;		/* peers that were slower than others, or whose changes were wrong */
	/* The level 2 node at which a checkpoint's pages begin to be fetched, and the last one used. */
	u32 first_mid, last_mid;
	/* For each peer, how many chunks we may ask for in one request, minus one. */
	u8 more[PBFT_N_MAX];
	u64 silent;		/* peers that timed out and have not answered since */
	u64 absent_until[PBFT_N_MAX];
	u8 failures[PBFT_N_MAX];	/* consecutive failures of each peer */
	u32 last_peer, last_rid;
	u64 retry;		/* when to try again, if no peer could be asked */
	u32 inflight, window;	/* chunks in flight, and their limit, which shrinks on loss */
	u64 shrunk_at;		/* when the window was last reduced */
	/* Since @judged_at: the chunks that have arrived, those that have not, and the peers of each. */
	u64 judged_at, senders, losers;
	u32 arrived, lost;
	u64 narrow_until, wide_until;	/* see judge_window() */
	u32 asked[PBFT_N_MAX];	/* chunks in flight from each peer */
	u32 choice;		/* number of usable peers, among which @window is shared */
	u64 rto;		/* retransmission timeout in ns; adapts to loss */
	/* Smoothed time from requesting a tree node to its first chunk; 0: unknown. */
	u64 rtt;
	u64 lost_at;		/* when a request last had to be repeated; 0: never */
	u64 job_bytes;
	u32 damaged;		/* damaged local pages found during this transfer */
	struct xfer_job jobs[XFER_JOBS];

	/* The state of serving peers. */
	struct xfer_cached cache[XFER_CACHE];
	u64 cache_clock, cache_bytes, served_at;
	struct xfer_budget budget[PBFT_N_MAX];
	u64 encoding;		/* like xfer_budget.encoding, for all peers together */
};

/* If this subtree of the state being fetched equals ours, copy its nodes instead of fetching. */
void pbft_xfer_adopt(struct pbft_xfer *x, u32 level, u32 index);
/* Request the missing parts of the state being fetched, and install it once it is complete. */
int pbft_xfer_advance(struct pbft_xfer *x, u64 now);

/* ---- fetch_node.c: a job fetches one node of the Merkle tree from one peer ---- */

/*
 * Can we start fetching another tree node? That needs a free job slot, and a peer with room in the
 * congestion window.
 */
bool pbft_xfer_job_can_start(struct pbft_xfer *x, u64 now);
/*
 * Return the Merkle tree level of the node that @j fetches. For a job that fetches only a page's
 * summary (its index or sketch), return the level of pages.
 */
u32 pbft_xfer_job_level(const struct xfer_job *j);
/* Return the size of the page that @j fetches, or whose summary it fetches, or else 0. */
u64 pbft_xfer_job_page_size(const struct pbft_xfer *x, const struct xfer_job *j);
/* Start fetching a node. A job slot must be free. Return 0 or -ENOMEM. */
int pbft_xfer_job_start(struct pbft_xfer *x, u64 now, u32 level, u32 index);
/* Ask idle peers for nodes that other peers are slow to deliver. Return 0 or -ENOMEM. */
int pbft_xfer_job_hedge(struct pbft_xfer *x, u64 now);
/*
 * Fetch the whole node again from one other peer. All chunks then come from that peer, so it alone
 * is to blame if the node is wrong.
 */
void pbft_xfer_job_restart(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_assign(struct pbft_xfer *x, struct xfer_job *j, u32 peer, u64 now);
/* Let @j, which has fetched a page's summary, fetch the page. Return 0, or -ENOMEM and free @j. */
int pbft_xfer_job_to_page(struct pbft_xfer *x, struct xfer_job *j);
/* Back off from @peer, exponentially with each consecutive failure. */
void pbft_xfer_pause_peer(struct pbft_xfer *x, u32 peer, u64 now);
void pbft_xfer_job_stop_others(struct pbft_xfer *x, const struct xfer_job *j, u64 now);
void pbft_xfer_job_free(struct pbft_xfer *x, struct xfer_job *j);
/* Return the fetch that the answer @h from @peer belongs to, or NULL. */
struct xfer_job *pbft_xfer_job_find(struct pbft_xfer *x, u32 peer,
				    const struct pbft_xfer_answer *h);
/* Process an answer with @len bytes of data for @j. Return 0 or the store's error. */
int pbft_xfer_job_recv(struct pbft_xfer *x, u64 now, struct xfer_job *j,
		       const struct pbft_xfer_answer *h, u32 len);
void pbft_xfer_job_none(struct pbft_xfer *x, struct xfer_job *j, u64 now);
/* Retransmit the requests for a small node before the timeout, without penalizing the peer. */
void pbft_xfer_job_probe(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_timeout(struct pbft_xfer *x, struct xfer_job *j, u64 now);

/*
 * fetch_verify.c: verify and store the complete node of @j. Return 0, -errno, or 1 if it does not
 * match its parent's digest. The caller then rejects it.
 */
int pbft_xfer_job_verify(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_reject(struct pbft_xfer *x, struct xfer_job *j, u64 now);

/* ---- fetch_changes.c ---- */

/*
 * Return the batch since which to fetch the changes of @page, or 0 to fetch the page itself. @hedge
 * says that another peer is slow to deliver.
 */
u64 pbft_xfer_changes_since(const struct pbft_xfer *x, u32 page, bool hedge);
/* Free @j, and do not ask its peer for these changes again. pbft_xfer_advance() asks another. */
void pbft_xfer_changes_failed(struct pbft_xfer *x, struct xfer_job *j);
/* Return the size that the first @len bytes of changes announce, or 0 if it is impossible. */
u32 pbft_xfer_changes_size(const struct pbft_tree_node *page, const struct pbft_xfer_answer *h,
			   u32 len);
/* Like pbft_xfer_job_verify(). */
int pbft_xfer_changes_verify(struct pbft_xfer *x, struct xfer_job *j, u64 now);

/*
 * Once nothing is left to fetch, verify some of the local pages that will be reused
 * (verify_local.c). Damaged ones are then fetched too. *@done is set when all are verified. Return
 * 0 or the store's error.
 */
int pbft_xfer_check(struct pbft_xfer *x, bool *done);

/* May we serve a request of @peer? @tree is that of our state, whose size sets the allowance. */
bool pbft_pace_admits(struct xfer_pace *p, u64 now, u32 peer, const struct pbft_tree *tree);
/*
 * Call these two before and after serving a peer's request, to measure its CPU time for the
 * throttling in throttle.c. @began is the result of pbft_pace_begin().
 */
u64 pbft_pace_begin(const struct xfer_pace *p);
void pbft_pace_end(struct xfer_pace *p, u64 now, u32 peer, u64 began, u32 chunks);
/* Return the pause, in ms, to request from the fetching peer. */
u16 pbft_pace_pause_ms(const struct xfer_pace *p, u64 now);
/*
 * Call when we begin to fetch a new checkpoint. This cancels the pauses that busy peers have
 * requested, and decrements p->pause_targets, the number of checkpoints for which we still honor
 * pause requests. @idle is the time in ns since a transfer last made progress. If it exceeds
 * PAUSE_RESET_TIME, p->pause_targets is reset to its maximum instead.
 */
void pbft_pace_target(struct xfer_pace *p, u64 idle);
/* @peer, from which we fetch state, asks us to pause for @ms. Return true if we will. */
bool pbft_pace_grant(struct xfer_pace *p, u64 now, u32 peer, u16 ms);
/* Return when the next pause that a peer has asked for ends, or U64_MAX if there is none. */
u64 pbft_pace_deadline(const struct xfer_pace *p, u64 now);

/* Answer a peer's GET request from our snapshots (serve.c). */
void pbft_xfer_serve(struct pbft_xfer *x, u64 now, u32 peer,
		     const struct pbft_xfer_get *req, u32 len);
void pbft_xfer_cache_free(struct pbft_xfer *x);

static inline u64 pbft_xfer_state_bytes(const struct pbft_tree *tree)
{
	u64 bytes = 0;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		bytes += tree->page[i].size;
	return bytes;
}

static inline u32 xfer_chunk_max(const struct pbft_xfer *x)
{
	return x->mtu - PBFT_XFER_LEN;
}

static inline u32 chunk_len(const struct pbft_xfer *x, const struct xfer_job *j, u32 chunk)
{
	u32 max = xfer_chunk_max(x);

	return min((u64)max, j->size - (u64)chunk * max);
}

static inline bool is_narrow(const struct pbft_xfer *x)
{
	return x->window < XFER_WINDOW_MIN;
}

static inline bool is_large(const struct pbft_xfer *x, const struct xfer_job *j)
{
	return pbft_xfer_job_page_size(x, j) > XFER_LARGE;
}

#endif /* PBFT_PBFTD_TRANSFER_FETCH_PRIV_H */
