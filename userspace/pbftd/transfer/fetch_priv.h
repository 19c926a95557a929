/* SPDX-License-Identifier: GPL-2.0 */
/* State transfer: what fetching (xfer.c) and serving (xfer_serve.c) share. */
#ifndef PBFT_PBFTD_TRANSFER_FETCH_PRIV_H
#define PBFT_PBFTD_TRANSFER_FETCH_PRIV_H

#include "lib/util/clock.h"
#include "fetch.h"

#define XFER_TIMEOUT	(200 * NSEC_PER_MSEC)	/* ns: the least patience */
#define XFER_JOBS	64	/* nodes being fetched at a time */
#define XFER_JOB_BYTES	(16ull << 20)	/* ... unless they are so large together */
#define XFER_JOBS_MIN	4	/* of any size, so that one slow peer cannot hold all memory */
#define XFER_FLIGHT_MIN	32	/* chunks asked for and not here: limits of the limit */
#define XFER_FLIGHT_MAX	512
/* Encoded pages kept for the chunks still to come, of several who fetch at a time. */
#define XFER_CACHE	(4 * XFER_JOBS)
#define XFER_CACHE_BYTES	(128ull << 20)	/* ... unless they are so large together */
#define XFER_MORE	15	/* chunks that one request may bring behind its first */
#define XFER_STALL	(2 * NSEC_PER_SEC)	/* without a node a target gives way to a newer one */
#define XFER_LATE	2	/* after so many states that came too late, peers are asked to wait */
#define XFER_STAGE_GROUP	64	/* pages staged in one transaction */
#define XFER_STAGE_BYTES	(16ull << 20)	/* ... unless they are so large together */

struct xfer_job {
	bool used;
	u8 level;
	u32 index;
	u32 rid;
	u32 peer;
	u32 timeouts;		/* in a row */
	u32 inflight;
	u32 next;		/* the chunks before were asked for */
	u32 chunks, got;
	u64 size;
	u64 deadline;
	u64 begun;		/* when its peer was asked for it */
	u64 since;		/* when somebody was asked for its node last */
	u8 *buf;
	u8 *state;		/* of each chunk: enum xfer_chunk */
	u16 *part;		/* ... and bytes of it that have come */
};

struct xfer_cached {
	struct pbft_digest root;	/* of the state it belongs to */
	bool given;		/* up to its end: nobody waits for more, maybe */
	u64 used, len;
	u32 page;
	u8 level;		/* the page, or its index */
	u8 *buf;
};

/* Up to when a peer has used its time: what it asks for takes some, and it has credit. */
struct xfer_budget {
	u64 requests, encoding;
};

struct xfer_pace {
	/* serving */
	u32 worked;		/* batches and reads of clients since ... */
	u64 looked_at;
	bool busy;		/* they were many in the time before */
	u64 used;		/* up to when serving has used its share */
	/* fetching */
	u32 polite;		/* for so many targets, this one included, peers get their rest */
	u64 rest_until[PBFT_N_MAX];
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
	bool single;		/* not a state, only the page @page of one */
	u32 page;
	struct pbft_log_head head;
	struct pbft_tree target;	/* nodes below a known one are right */
	bool known[PBFT_TREE_PAGE_LEVEL][PBFT_TREE_MIDS];
	u64 peers, blamed;
	bool overtaken;		/* there is a newer target ... */
	struct xfer_target newer;
	u64 lacking;		/* peers that do not have this one */
	u64 moved_at;		/* when it was begun, or a node of it arrived */
	u64 begun_at;
	u64 installed;		/* the last state that was */
	u32 late;		/* targets in a row that came soon after the one before */
	u32 here[PBFT_TREE_MIDS];	/* a bit for each page that is known not to be missing */
	u8 more[PBFT_N_MAX];	/* more_max of each peer */
	u64 silent;		/* peers that did not answer, and have not since */
	u64 absent_until[PBFT_N_MAX];
	u8 strikes[PBFT_N_MAX];	/* times in a row that it had no answer */
	u32 last_peer, last_rid;
	u64 retry;		/* no peer to ask: look again then */
	u32 inflight, flight_max;	/* chunks; the limit follows the losses */
	u64 shrunk_at;		/* when it was lowered last */
	u32 asked[PBFT_N_MAX];	/* chunks in flight from each peer */
	u32 choice;		/* so many peers could be asked when one was chosen last */
	u64 patience;		/* ns for an answer: grows with timeouts, shrinks with answers */
	u64 job_bytes;
	u32 staged;		/* pages since the last commit */
	u64 staged_bytes;
	u32 damaged;		/* pages found so for this target */
	struct xfer_job jobs[XFER_JOBS];

	/* serving */
	struct xfer_cached cache[XFER_CACHE];
	u64 cache_clock, cache_bytes, served_at;
	struct xfer_budget budget[PBFT_N_MAX];
};

/* xfer.c */
/* Where the subtree at a node is the one we have, all of it is known. */
void pbft_xfer_adopt(struct pbft_xfer *x, u32 level, u32 index);
/* Go on: ask for what is missing, install when nothing is. */
int pbft_xfer_advance(struct pbft_xfer *x, u64 now);

/* xfer_job.c */
/* Is there room for one more job, and a peer that may be asked for more? */
bool pbft_xfer_job_room(struct pbft_xfer *x, u64 now);
/* The level of its node: an index is asked for on the way to its page. */
u32 pbft_xfer_job_level(const struct xfer_job *j);
/* Fetch a node, in a place that is free. Return 0 or -ENOMEM. */
int pbft_xfer_job_start(struct pbft_xfer *x, u64 now, u32 level, u32 index);
/* Ask idle peers for what others take long to give. Return 0 or -ENOMEM. */
int pbft_xfer_job_help(struct pbft_xfer *x, u64 now);
/* Begin again, with another peer: one peer, one verdict. */
void pbft_xfer_job_restart(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_free(struct pbft_xfer *x, struct xfer_job *j);
/* The job that asked @peer for this; NULL: none did. */
struct xfer_job *pbft_xfer_job_find(struct pbft_xfer *x, u32 peer,
				    const struct pbft_xfer_hdr *h);
/* @len bytes of @h's data. Return 0 or the store's error. */
int pbft_xfer_job_recv(struct pbft_xfer *x, u64 now, struct xfer_job *j,
		       const struct pbft_xfer_hdr *h, u32 len);
void pbft_xfer_job_none(struct pbft_xfer *x, struct xfer_job *j, u64 now);
void pbft_xfer_job_timeout(struct pbft_xfer *x, struct xfer_job *j, u64 now);

/* xfer_check.c */
/*
 * Look at some of the pages that are here, when nothing else is missing: those that are
 * damaged are missing then. *@done: there are no more. Return 0 or the store's error.
 */
int pbft_xfer_check(struct pbft_xfer *x, bool *done);

/* xfer_pace.c */
/* Around the answer to a request. The second takes what the first has returned. */
u64 pbft_pace_begin(struct xfer_pace *p, u64 now);
void pbft_pace_end(struct xfer_pace *p, u64 now, u64 began, u32 chunks);
/* The rest to ask for, in ms. */
u16 pbft_pace_rest(const struct xfer_pace *p, u64 now);
/* A new target comes @idle ns after the last one has moved. */
void pbft_pace_target(struct xfer_pace *p, u64 idle);
/* @peer asks for a rest of @ms. Return true if it gets one. */
bool pbft_pace_grant(struct xfer_pace *p, u64 now, u32 peer, u16 ms);
/* When the next rest ends; U64_MAX: nobody rests. */
u64 pbft_pace_deadline(const struct xfer_pace *p, u64 now);

/* xfer_serve.c */
void pbft_xfer_serve(struct pbft_xfer *x, u64 now, u32 peer,
		     const struct pbft_xfer_hdr *req, u32 len);
void pbft_xfer_cache_free(struct pbft_xfer *x);

static inline u32 xfer_chunk_max(const struct pbft_xfer *x)
{
	return x->mtu - sizeof(struct pbft_xfer_hdr);
}

#endif /* PBFT_PBFTD_TRANSFER_FETCH_PRIV_H */
