/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which of the program's operations share a message, and who gets its result?
 *
 * The ordered operations are numbered separately from requests, because a request may pack several
 * of them (pack.h). Operation n has bit n % PBFT_CLIENT_WINDOW in @undecided.
 */
#ifndef PBFT_LIBPBFT_QUEUE_QUEUE_H
#define PBFT_LIBPBFT_QUEUE_QUEUE_H

#include "libpbft/flow/flow.h"

/* Maximum number of outstanding operations, counting ordered ones and reads, but no bulk reads. */
#define PBFT_CLIENT_OWED	(PBFT_CLIENT_WINDOW + PBFT_CLIENT_READS)

struct callback {
	/* The operation's completion callback has not run yet. */
	bool owed;
	u64 expires;		/* when the operation times out; 0: never */
	pbft_done_fn done;
	void *arg;
};

enum cargo_kind {
	CARGO_OPERATION,	/* one of the program's operations, with its callback */
	CARGO_PACKED,
	/*
	 * Fetches one result of a multi-operation (packed) request that did not fit in the reply.
	 */
	CARGO_DEFERRED,
	CARGO_QUERY,	/* asks whether a request may hold several operations */
};

/* What the message in a slot carries. */
struct cargo {
	u8 kind;		/* enum cargo_kind */
	bool unordered;		/* this read fails instead of being ordered */
	u64 op;			/* the number of its first ordered operation */
	u64 parts;		/* for CARGO_PACKED, the bitmap of its operations (pack.h) */
	struct callback callback;
};

/* What the queues of one event loop share. */
struct calls {
	bool calling;		/* a function of the program is running */
	bool answered;		/* an operation has got its result; the event loop clears this */
	int called;		/* callbacks run during pbft_transport_poll() */
};

struct queue {
	struct flow *flow;
	struct calls *calls;
	struct pbft_client_stats *stats;
	bool stale;		/* the session has ended, so new operations are refused */
	u64 expires;		/* no operation times out before this */
	u64 next_op;		/* the number of the next ordered operation */
	/*
	 * Bitmap of the operations that have no result yet, by operation number modulo the window.
	 */
	u64 undecided;
	struct packer *packer;	/* combines operations into one request; NULL: not in use */
	/*
	 * How many operations were submitted while another was queued. Packing several operations
	 * into one request starts when this reaches BACKLOG_MIN.
	 */
	u32 backlog;
	u32 parts;		/* number of operations that @packer holds */
	/* Moving average of result sizes. It limits how many operations share one request. */
	u32 result_len;
	u32 owed;		/* number of callbacks that have not run yet */
	/* Those of them that a child of fork() has inherited, and that are to get -ESTALE. */
	struct callback *orphans;
	u32 n_orphans;
	bool orphaning;		/* callbacks are added to @orphans instead of being run */
	int called;		/* callbacks run during the current pbft_client_poll() */
	struct cargo cargo[SLOTS];	/* by the index of the slot */
};

static inline bool queue_waits(const struct queue *q)
{
	return flow_waits(q->flow) || q->parts;
}

static inline bool has_free_index(const struct queue *q)
{
	return !(q->undecided & BIT_ULL(q->next_op % PBFT_CLIENT_WINDOW));
}

/* Return the size of the longest operation in a READ, which must fit in one datagram. */
static inline u32 read_op_max(const struct pbft_cluster *cluster)
{
	const u32 room = pbft_cluster_msg_max(cluster);

	return min_t(u32, room - sizeof(struct pbft_request) - PBFT_MAC_LEN, PBFT_OP_MAX);
}

/* ---- submit.c: these return 0 or -errno, and then owe the callback --------------------- */

int pbft_queue_submit(struct queue *q, const void *op, u32 len, const struct callback *callback);
int pbft_queue_append(struct queue *q, const void *op, u32 len, const struct callback *callback,
		      u64 *ticket);
int pbft_queue_result(struct queue *q, u64 ticket, const struct callback *callback);

enum read_kind {
	READ_PLAIN,
	READ_LONG_POLL,
	READ_BULK,
	READ_PACKED,		/* by the caller, so it cannot be ordered */
};

/* Return -ENOSPC if the read cannot be sent as such now. */
int pbft_queue_read(struct queue *q, enum read_kind kind, const void *op, u32 len,
		    const struct callback *callback, u64 now);

/* ---- callback.c ------------------------------------------------------------------------ */

/* Make sure that pbft_queue_orphan() has memory. */
bool pbft_queue_reserve_orphans(struct queue *q);
void pbft_queue_fail_orphans(struct queue *q);

/* ---- queue.c: callbacks may run in these, except in the last three --------------------- */

/* Put the waiting operations into messages. */
void pbft_queue_pump(struct queue *q, u64 now);
/* Handle OUTCOME_RESULT, OUTCOME_LOST or OUTCOME_REFUSED. */
void pbft_queue_settle(struct queue *q, const struct outcome *o);
/* Fail the operations that have timed out. Call this from q->expires on. */
void pbft_queue_expire(struct queue *q, u64 now);
/* Fail the operations of all requests, which will not be sent again. */
void pbft_queue_abandon(struct queue *q);
/* Fail all outstanding operations with @err, and refuse further ones. */
void pbft_queue_end(struct queue *q, int err);
/* In a child of fork(), drop all operations, and leave their callbacks to the next poll. */
void pbft_queue_orphan(struct queue *q);
/* Does pbft_queue_pump() have work? */
bool pbft_queue_is_due(const struct queue *q);
void pbft_queue_free(struct queue *q);

#endif /* PBFT_LIBPBFT_QUEUE_QUEUE_H */
