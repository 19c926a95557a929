/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Internals of the client of the service mvcc. Requests, watches, keepalives and locks are *tasks*:
 * state machines that queue operations and set a timer. queue.c runs them.
 */
#ifndef PBFT_LIBPBFT_MVCC_PRIV_H
#define PBFT_LIBPBFT_MVCC_PRIV_H

#include <errno.h>
#include <stdlib.h>

#include "lib/membership/members.h"
#include "lib/ops/mvcc.h"
#include "lib/ops/mvcc_selection.h"
#include "libpbft/client.h"

/*
 * How an operation is sent. Each mode has its own queue and its own limit on operations in flight.
 */
enum mvcc_mode {
	/*
	 * A lease renewal. It is an ordered operation that is sent before all other queued ones, so
	 * that a long queue does not let the lease expire. Grants and revocations can be combined
	 * with renewals, so they go the same way.
	 */
	MVCC_RENEWAL,
	MVCC_ORDERED,
	MVCC_READ,
	MVCC_BULK,		/* a read that continues a list, a large value or old events */
	MVCC_POLL,		/* a long poll: a read that waits for a change */
	MVCC_MODES,
};

/* A flag that the replicas have refused is not used again for so long. */
#define MVCC_REFUSED_PAUSE	(10 * NSEC_PER_SEC)
#define MVCC_POLLS	4	/* maximum number of long polls in flight */
/* Large values are fetched in portions of about this size, where not all are needed at once. */
#define MVCC_PORTION	(2u << 20)

struct mvcc_task {
	struct pbft_mvcc *m;
	struct list_head node;	/* in m->tasks */
	struct list_head ops;
	u32 generation;		/* that of @m when the task was started */
	u64 at;			/* when to call @timer; U64_MAX: never */
	/*
	 * Called at the time @at. It is also called when the client is closed, with m->closing set,
	 * and must then end the task.
	 */
	void (*timer)(struct mvcc_task *t, u64 now);
};

/*
 * Receives the result of an operation. @err is -errno or the result's code, and @r reads the fields
 * that follow the code.
 */
typedef void mvcc_reply_fn(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r);

struct pbft_mvcc {
	struct pbft_client *client;
	size_t memory_limit;
	struct list_head queue[MVCC_MODES];
	struct list_head sent;
	u32 generation;		/* that of the transport when we last looked */
	/* Operations of the tasks from before fork(). They fail instead of being sent. */
	struct list_head inherited;
	u32 in_flight[MVCC_MODES];
	/* Of the operations in flight; for MVCC_BULK, of the results that they expect. */
	u32 bytes[MVCC_MODES];
	u64 unsplit_until;	/* until then, pages are asked for without MVCC_SPLIT */
	u64 unselected_until;	/* the same for requests and MVCC_SELECT */
	bool blocked;		/* @client cannot take another operation for now */
	struct list_head tasks;
	struct list_head dormant;	/* tasks that only need to be ended at the close */
	u64 timer_at;		/* lower bound on the expiry times of the timers in @tasks */
	int called;		/* number of user callbacks that have run during this poll */
	bool polling, closing;
	u64 reverted;		/* that statistic of @client when we last looked */
	u64 revision;		/* the highest revision that any result has reported */

	struct mvcc_count *counts;	/* NULL until a list is read in pages: see count.c */

	struct mvcc_call *uploading[MVCC_UPLOADS];
	struct list_head wait_to_upload;
	struct list_head wait_to_grow;

	struct mvcc_watches *watches;	/* NULL until the first watch is opened */
	char denial[PBFT_ROLE_REFUSAL_MAX];	/* the reason for the latest PBFT_MVCC_DENIED */
};

/* ---- queue.c --------------------------------------------------------------------- */

void mvcc_task_start(struct mvcc_task *t, struct pbft_mvcc *m,
		     void (*timer)(struct mvcc_task *t, u64 now));
/* Was the task started before fork(), so that it belongs to another process? */
bool mvcc_task_is_inherited(const struct mvcc_task *t);
void mvcc_task_set_timer(struct mvcc_task *t, u64 at);
/* Drop the task's queued operations, and ignore the replies to those that were already sent. */
void mvcc_task_cancel(struct mvcc_task *t);
/* Like mvcc_task_cancel(), and unregister the task, so that the caller may free it. */
void mvcc_task_end(struct mvcc_task *t);

/* Add this to an opcode to send the operation with MVCC_MAGIC_LONG. */
#define MVCC_LONG	0x80
/*
 * Add this if the service may refuse the request for its size, and with it the whole operation, or if
 * an operation that is usually brief has a long result.
 */
#define MVCC_ALONE	0x40

/*
 * Queue an operation of @opcode with a copy of its @fields. @fn gets its result. With
 * MVCC_OP_REQUESTS, @fields holds one request, which may be sent together with others. Return 0 or
 * -ENOMEM.
 *
 * MVCC_SPARSE may be added to @opcode.
 */
int mvcc_send(struct mvcc_task *t, enum mvcc_mode way, u8 opcode, const struct pbft_kv_writer *fields,
	      mvcc_reply_fn *fn, void *arg);

/* Extract one request's result from the result of MVCC_OP_REQUESTS. Return its code, or -errno. */
int mvcc_unpack(struct mvcc_reader *packed, struct mvcc_reader *one);

/*
 * Initializes a struct pbft_kv_writer with a buffer on the stack, which is large enough for a few
 * numbers and a range of short keys. A range of long keys needs MVCC_LONG_FIELDS_MAX bytes.
 */
#define MVCC_FIELDS	{ (u8[MVCC_FIELDS_MAX]) { 0 }, MVCC_FIELDS_MAX, 0 }
#define MVCC_FIELDS_MAX	(64 + 2 * MVCC_SHORT_BOUND_MAX)
#define MVCC_LONG_FIELDS_MAX	(64 + 2 * MVCC_BOUND_MAX)

/* If @err is PBFT_MVCC_DENIED, keep its reason, which is in @r (error.c). Return @err. */
int mvcc_note_denial(struct pbft_mvcc *m, int err, const struct mvcc_reader *r);

/* ---- the time of leases (keepalive.c) ------------------------------------------------ */

/*
 * Leases expire also while this machine is suspended, so their times are of CLOCK_BOOTTIME. Return
 * such a time as one of CLOCK_MONOTONIC, which holds until the next suspension.
 */
u64 mvcc_monotonic(u64 boot_time);
/* Call the task's timer at @boot_time. It is also called earlier, and must then repeat this. */
void mvcc_task_wake_by(struct mvcc_task *t, u64 boot_time);
/* Return the time of CLOCK_BOOTTIME before which the renewed lease cannot expire. */
u64 mvcc_keepalive_until(const struct pbft_mvcc_keepalive *k);

/* ---- memory of results (arena.c) ---------------------------------------------------- */

/* Allocations that are freed together. After one has failed, @err has the reason. */
struct mvcc_arena {
	struct mvcc_block *blocks;
	size_t total, limit;
	int err;
};

void *mvcc_alloc(struct mvcc_arena *a, size_t size);
/* Copy @s, and append a zero byte. */
struct pbft_slice mvcc_copy(struct mvcc_arena *a, struct pbft_slice s);
/* Return @array, or a larger copy, with space for one element more than @count. NULL on failure. */
void *mvcc_grow(struct mvcc_arena *a, void *array, size_t count, size_t size);
void mvcc_arena_free(struct mvcc_arena *a);

/* ---- versions and their values (value.c) ------------------------------------------------ */

/*
 * Decode one version of a key. If the result omits the value as too large, kv->value.data is NULL.
 */
void mvcc_get_version(struct mvcc_reader *r, struct pbft_mvcc_kv *kv);
/* Copy the key of @kv, and its value if present, from the reply's buffer into the arena @a. */
void mvcc_keep_version(struct mvcc_arena *a, struct pbft_mvcc_kv *kv);
/* Append a copy of @kv to the keys of @res. A failure is stored in a->err. */
void mvcc_append_version(struct mvcc_arena *a, struct pbft_mvcc_response *res, struct pbft_mvcc_kv kv);

/* The state of fetching the values that were too large to be in a result. It starts zeroed. */
struct mvcc_fetch {
	struct pbft_mvcc_kv **missing;
	size_t count, bytes;
	size_t next, offset;	/* index in @missing and offset of the next piece to request */
	u32 in_flight;
	struct mvcc_piece *spare;	/* the records of reads that have been answered */
	struct mvcc_arena *arena;
	int (*check)(struct mvcc_task *t);	/* if set, an error from it ends the fetch early */
	void (*done)(struct mvcc_task *t, int err);
};

/* Add @kv to the values to fetch, if its value is missing. A failure is stored in a->err. */
void mvcc_fetch_add(struct mvcc_fetch *f, struct mvcc_arena *a, struct pbft_mvcc_kv *kv);
/*
 * Fetch the missing values and then call @done, possibly before this function returns. Task @t must
 * have no other operation meanwhile.
 */
void mvcc_fetch_start(struct mvcc_fetch *f, struct mvcc_task *t, struct mvcc_arena *a,
		      void (*done)(struct mvcc_task *t, int err));
/* A read of values, which has this @arg, has left the queue. */
void mvcc_fetch_sent(struct mvcc_task *t, void *arg);

/* ---- requests (encode.c, call.c, range.c) ------------------------------------------------ */

struct mvcc_encoding {
	struct pbft_kv_writer w;	/* the caller frees w.out */
	bool writes;
	bool selectable;		/* it has a range to which MVCC_SELECT can apply */
	u8 long_keys;			/* MVCC_LONG or 0 */
	u8 alone;			/* MVCC_ALONE or 0 */
	u8 sparse;			/* MVCC_SPARSE if it only reads, and has a range of keys; or 0 */
	u32 entries;			/* its comparisons and requests */
};

/* A private flag of a RANGE of a prefix: only the contenders of the lock with that prefix pass. */
#define MVCC_CONTENDERS	(1u << 30)

/* Check a RANGE, PUT, DELETE or TXN request, and encode it, with or without MVCC_SELECT. */
int mvcc_encode(struct mvcc_encoding *out, const struct pbft_mvcc_request *rq, u32 private_flags,
		bool select);
/* Encode a range for such keys. Return MVCC_LONG if the operation needs that, or else 0. */
u8 mvcc_encode_range(struct pbft_kv_writer *w, struct pbft_slice key, struct pbft_slice end);
/*
 * Copy to @a the parts of @rq that are needed to complete its response. Values and comparisons are
 * not copied.
 */
void mvcc_copy_request(struct mvcc_arena *a, struct pbft_mvcc_request *rq);
/*
 * Return the flags and the limit to send for a range request. They can differ from those in @rq,
 * because sorting and filtering are completed by the client.
 */
u32 mvcc_range_flags(const struct pbft_mvcc_request *rq);
u32 mvcc_range_limit(const struct pbft_mvcc_request *rq);
/* Would MVCC_SELECT let the service omit keys of the range? The second gives its limit then. */
bool mvcc_is_selectable(const struct pbft_mvcc_request *rq);
u32 mvcc_selection_limit(const struct pbft_mvcc_request *rq);
struct mvcc_selection mvcc_selection_of(const struct pbft_mvcc_request *rq);

/*
 * The progress of reading a range of keys, page by page, into a response. A PUT or DELETE with
 * PBFT_MVCC_PREV_KV also uses this struct, to read the previous values.
 */
struct mvcc_pages {
	const struct pbft_mvcc_request *rq;
	struct pbft_mvcc_response *response;
	struct mvcc_pos at;
	struct pbft_slice next;	/* where the next page begins; NULL: the range is complete */
	u64 counted;
	u64 requested;		/* number of pages after the first */
	size_t comparable;	/* so many of the response's first keys can be sorted */
	bool cut;		/* the memory limit has ended the range before its own limit */
	size_t kept;		/* bytes that the candidates took after the last selection */
};

/* Sort the keys of a complete range, and apply its limit (sort.c). */
void mvcc_sort_and_limit(const struct mvcc_pages *p);
/* Drop the keys that cannot be within the limit, and copy the others to the arena @to. */
void mvcc_select(struct mvcc_pages *p, struct mvcc_arena *to);

/* The pages that follow a page with MVCC_SPLIT. They are read at once, and then decoded in order. */
struct mvcc_ahead {
	struct mvcc_arena arena;
	struct mvcc_split {
		struct pbft_slice end;	/* empty: that of the range */
		struct pbft_slice result;
	} *page;
	u32 count, arrived;
};

struct mvcc_call {
	/* Must be first, because pbft_mvcc_response_free() casts it to struct mvcc_call. */
	struct pbft_mvcc_response response;
	struct mvcc_task task;
	struct mvcc_arena arena;	/* holds the response's data */
	struct mvcc_arena request_arena;
	struct mvcc_arena candidates;	/* keys of a sorted range that may yet miss its limit */
	struct pbft_mvcc_request rq;
	struct mvcc_encoding encoded;
	/* If @encoded has MVCC_SELECT, the request without that, for a cluster of version 6. */
	struct mvcc_encoding unselected;
	u64 known_count;		/* of the range's keys, if an earlier page has told; or 0 */
	size_t omitted;			/* bytes of the values that the pages have left out */
	u32 refusals;			/* how often the request has been answered BUSY */
	u64 expires;			/* when the call times out; 0: never */
	bool canceled;
	pbft_mvcc_done_fn done;
	void *arg;

	struct list_head waiting;	/* in m->wait_to_upload or m->wait_to_grow */
	int slot;			/* this call's index in m->uploading, or -1 */
	size_t uploaded;		/* bytes of @encoded that are queued or sent */

	pbft_mvcc_admit_fn admit;
	size_t admitted;		/* the size that @admit was last asked for */
	void (*resume)(struct mvcc_call *c);	/* set while the call waits for @admit */

	struct mvcc_pages *pages;
	size_t n_pages, pages_done;
	struct pbft_slice list_from;	/* where a list of leases or of their keys continues */
	struct mvcc_fetch fetch;
	struct mvcc_ahead ahead;
};

static inline void mvcc_ahead_free(struct mvcc_ahead *a)
{
	mvcc_arena_free(&a->arena);
	*a = (struct mvcc_ahead){ .arena.limit = SIZE_MAX };
}

static inline struct mvcc_call *to_call(struct mvcc_task *t)
{
	return container_of(t, struct mvcc_call, task);
}

/* Send the request again from its start. This and the next six functions may free @c. */
void mvcc_call_restart(struct mvcc_call *c);
/* Queue the next piece of a large request. Call this when the last one has left the queue. */
void mvcc_call_continue_upload(struct mvcc_call *c);
/* Restart a request that was answered BUSY. */
void mvcc_call_retry(struct mvcc_call *c);
void mvcc_call_finish(struct mvcc_call *c, int err);
/* The request has executed, so a write must not report an error that promises no change. */
void mvcc_call_fail_result(struct mvcc_call *c, int err);
/*
 * Ask whether the response may grow by the values of c->fetch, and further unless it is then
 * @complete. If not, either @resume is called later or the call has ended.
 */
bool mvcc_call_may_grow(struct mvcc_call *c, bool complete, void (*resume)(struct mvcc_call *c));
/*
 * Decode the result of a RANGE, PUT, DELETE or TXN, fetch any remaining pages and large values, and
 * finish the call.
 */
void mvcc_call_decode(struct mvcc_call *c, struct mvcc_reader *r);
/*
 * Like pbft_mvcc_submit(), but also return the call in *@call, so that the caller can cancel it
 * with mvcc_call_abandon(), which does not run its callback. @rq may have MVCC_CONTENDERS.
 */
int mvcc_call_start(struct mvcc_call **call, struct pbft_mvcc *m, const struct pbft_mvcc_request *rq,
		    u64 timeout, pbft_mvcc_done_fn done, void *arg);
void mvcc_call_abandon(struct mvcc_call *c);

/*
 * Send a request for compaction, leases or the status, that is, of type PBFT_MVCC_COMPACT or higher
 * (admin.c). Return 0 or -ENOMEM.
 */
int mvcc_admin_send(struct mvcc_call *c);

/* count.c: if @c continues a list, take its count from the previous page instead of asking for it. */
void mvcc_count_recall(struct mvcc_call *c);
/* Complete the count of the response, and keep what remains of it for the list's next page. */
void mvcc_count_remember(struct mvcc_call *c);

/* watch.c: the history has become another one. Forget its revisions, and end all watches as compacted. */
void mvcc_forget_history(struct pbft_mvcc *m);
/* Make the watches fail soon, because they are all from before fork(). */
void mvcc_disown_watches(struct pbft_mvcc *m);

#endif /* PBFT_LIBPBFT_MVCC_PRIV_H */
