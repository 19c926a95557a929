/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the fetching (fetch*.c) and serving (serve.c) sides of state transfer. */
#ifndef PBFT_PBFTD_TRANSFER_FETCH_PRIV_H
#define PBFT_PBFTD_TRANSFER_FETCH_PRIV_H

#include "lib/util/clock.h"
#include "fetch.h"

#define XFER_TIMEOUT	(200 * NSEC_PER_MSEC)	/* ns: the shortest timeout */
#define XFER_JOBS	64	/* nodes being fetched at a time */
/* While the jobs' buffers exceed this size, only XFER_JOBS_MIN jobs run. */
#define XFER_JOB_BYTES	(16ull << 20)
/* Jobs allowed whatever their size, so that one slow peer cannot block the transfer. */
#define XFER_JOBS_MIN	4
#define XFER_WINDOW_MIN	32	/* bounds of the window of chunks in flight */
#define XFER_WINDOW_MAX	512
/* Encoded pages that are cached for later chunk requests, for several fetching peers at once. */
#define XFER_CACHE	(4 * XFER_JOBS)
#define XFER_CACHE_BYTES	(128ull << 20)	/* most bytes in that cache */
#define XFER_MORE	15	/* most chunks per request after the first */
/* After this long without progress, a newer target replaces the current one. */
#define XFER_STALL	(2 * NSEC_PER_SEC)
/* After this many short transfers in a row, ask the peers to delay their checkpoints. */
#define XFER_LATE	2
#define XFER_STAGE_GROUP	64	/* pages staged in one transaction */
#define XFER_STAGE_BYTES	(16ull << 20)	/* most bytes staged in one transaction */

struct xfer_job {
	bool used;
	u8 level;
	u32 index;
	u32 rid;
	u32 peer;
	bool sketched;		/* parts of the page were filled in locally according to a sketch */
	u32 sketch_peer;	/* the peer that sent the sketch */
	u32 timeouts;		/* consecutive timeouts */
	u32 inflight;
	u32 next;		/* all earlier chunks have been requested */
	u32 chunks, got;
	u64 size;
	u64 deadline;
	u64 probe_at;		/* when to ask again before the deadline; U64_MAX: not planned */
	u32 probes;		/* early repetitions since the peer was asked */
	u64 begun;		/* when this job's peer was asked */
	u64 since;		/* when any peer was last asked for this node */
	u8 *buf;
	u8 *state;		/* of each chunk: enum xfer_chunk */
	u16 *part;		/* bytes received of each chunk */
};

struct xfer_cached {
	struct pbft_digest root;	/* root digest of the state that the page belongs to */
	bool given;		/* its last byte was sent, so it is probably not needed again */
	u64 used, len;
	u32 page;
	u8 level;		/* the page, its index or its sketch */
	u8 *buf;
};

/*
 * A peer's rate limits, as virtual times: each request advances them by its cost, and they may run
 * ahead of the clock only by a fixed credit.
 */
struct xfer_budget {
	u64 requests, encoding;
};

struct xfer_pace {
	/* serving */
	u32 worked;		/* client batches and reads since @checked_at */
	u64 checked_at;
	bool busy;		/* the last interval had enough client work to throttle serving */
	u64 used;		/* virtual time up to which serving has used its share */
	/* fetching */
	/*
	 * Pauses that busy peers request are granted for this many more target states, counting the
	 * current one.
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
	struct pbft_voters voters;	/* all zero: peers weigh the same */
	struct pbft_store *st;
	u32 mtu;
	const struct pbft_xfer_ops *ops;
	void *arg;
	struct pbft_xfer_stats stats;
	u8 *packet;		/* mtu bytes to build one datagram in */
	struct xfer_pace pace;

	/* fetching */
	bool active;
	bool single;		/* fetching only @page, not a whole state */
	u32 page;
	struct pbft_log_head head;
	struct pbft_tree target;	/* the children of a known node are verified */
	bool known[PBFT_TREE_PAGE_LEVEL][PBFT_TREE_MIDS];
	u64 peers, blamed;
	bool overtaken;		/* @newer is a newer target */
	struct xfer_target newer;
	u64 lacking;		/* peers that do not have the current target */
	u64 moved_at;		/* when the target was set, or a node last arrived */
	u64 begun_at;
	u64 installed;		/* sequence number of the last installed state */
	u32 late;		/* consecutive targets that closely followed the previous one */
	u32 here[PBFT_TREE_MIDS];	/* bitmap of pages known to be available locally */
	u8 more[PBFT_N_MAX];	/* more_max of each peer */
	u64 silent;		/* peers that did not answer, and have not since */
	u64 absent_until[PBFT_N_MAX];
	u8 strikes[PBFT_N_MAX];	/* consecutive failures of each peer */
	u32 last_peer, last_rid;
	u64 retry;		/* when to retry after no peer was eligible */
	u32 inflight, window;	/* chunks; the window shrinks on loss */
	u64 shrunk_at;		/* when the window was last reduced */
	u32 asked[PBFT_N_MAX];	/* chunks in flight from each peer */
	u32 choice;		/* number of eligible peers at the last selection */
	u64 rto;		/* timeout in ns: grows with timeouts, shrinks with answers */
	u64 rtt;		/* smoothed time until a node's first chunk; 0: not measured */
	u64 lost_at;		/* when a request last had to be repeated; 0: never */
	u64 job_bytes;
	u32 staged;		/* pages since the last commit */
	u64 staged_bytes;
	u32 damaged;		/* damaged local pages found for this target */
	struct xfer_job jobs[XFER_JOBS];

	/* serving */
	struct xfer_cached cache[XFER_CACHE];
	u64 cache_clock, cache_bytes, served_at;
	struct xfer_budget budget[PBFT_N_MAX];
};

/* fetch.c */
/* If the target's subtree at this node equals ours, copy its nodes instead of fetching them. */
void pbft_xfer_adopt(struct pbft_xfer *x, u32 level, u32 index);
/* Request what is missing, and install the state when nothing is. */
int pbft_xfer_advance(struct pbft_xfer *x, u64 now);

/* fetch_node.c */
/* Is there a free job slot, and a peer whose share of the window is not used up? */
bool pbft_xfer_job_can_start(struct pbft_xfer *x, u64 now);
/* Return the tree level of the job's node. An index or a sketch counts as its page. */
u32 pbft_xfer_job_level(const struct xfer_job *j);
/* Start fetching a node. A job slot must be free. Return 0 or -ENOMEM. */
int pbft_xfer_job_start(struct pbft_xfer *x, u64 now, u32 level, u32 index);
/* Ask idle peers for nodes that other peers are slow to deliver. Return 0 or -ENOMEM. */
int pbft_xfer_job_hedge(struct pbft_xfer *x, u64 now);
/* Fetch the whole node again from one other peer, which alone is to blame if the node is wrong. */
void pbft_xfer_job_restart(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_free(struct pbft_xfer *x, struct xfer_job *j);
/* Return the job that the answer @h from @peer belongs to, or NULL. */
struct xfer_job *pbft_xfer_job_find(struct pbft_xfer *x, u32 peer,
				    const struct pbft_xfer_hdr *h);
/* Receive @len bytes of @h's data. Return 0 or the store's error. */
int pbft_xfer_job_recv(struct pbft_xfer *x, u64 now, struct xfer_job *j,
		       const struct pbft_xfer_hdr *h, u32 len);
void pbft_xfer_job_none(struct pbft_xfer *x, struct xfer_job *j, u64 now);
/* Repeat the requests of a small node early, without counting that against the peer. */
void pbft_xfer_job_probe(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_timeout(struct pbft_xfer *x, struct xfer_job *j, u64 now);

/* verify_local.c */
/*
 * Once nothing else is missing, verify some of the local pages; damaged ones then count as missing.
 * *@done is set when all are verified. Return 0 or the store's error.
 */
int pbft_xfer_check(struct pbft_xfer *x, bool *done);

/* throttle.c */
/* Call before and after serving a request. @began is the result of pbft_pace_begin(). */
u64 pbft_pace_begin(struct xfer_pace *p, u64 now);
void pbft_pace_end(struct xfer_pace *p, u64 now, u64 began, u32 chunks);
/* Return the pause, in ms, to request from the fetching peer. */
u16 pbft_pace_pause_ms(const struct xfer_pace *p, u64 now);
/* Call when a new target state is set, @idle ns after the previous one last made progress. */
void pbft_pace_target(struct xfer_pace *p, u64 idle);
/* @peer requests a pause of @ms. Return true if it is granted. */
bool pbft_pace_grant(struct xfer_pace *p, u64 now, u32 peer, u16 ms);
/* Return when the next pause ends, or U64_MAX if there is none. */
u64 pbft_pace_deadline(const struct xfer_pace *p, u64 now);

/* serve.c */
void pbft_xfer_serve(struct pbft_xfer *x, u64 now, u32 peer,
		     const struct pbft_xfer_hdr *req, u32 len);
void pbft_xfer_cache_free(struct pbft_xfer *x);

static inline u32 xfer_chunk_max(const struct pbft_xfer *x)
{
	return x->mtu - sizeof(struct pbft_xfer_hdr);
}

#endif /* PBFT_PBFTD_TRANSFER_FETCH_PRIV_H */
