/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A client of the service mvcc: a key-value store with etcd's data model of revisions,
 * transactions, watches and leases. See pbft_mvcc(3).
 *
 * A struct pbft_mvcc runs on top of a struct pbft_client and has the same threading rule. It queues
 * any number of requests, packs small ones into one operation, and splits large requests and
 * results. Requests that are outstanding together may execute in any order. All callbacks run
 * inside pbft_mvcc_poll(). They may submit requests and open or close watches, keepalives and
 * locks, but must not block or close the struct pbft_mvcc.
 *
 * An error is either a positive enum pbft_mvcc_error, which means that the request has changed
 * nothing, or -errno as in <pbft/client.h>, after which a write may or may not have executed.
 * Timeouts are in ns, and 0 waits for ever.
 */
#ifndef PBFT_PUBLIC_MVCC_H
#define PBFT_PUBLIC_MVCC_H

#include <string.h>

#include <pbft/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_MVCC_LONG_KEY_MAX	4096		/* a key has 1 to this many bytes */
#define PBFT_MVCC_KEY_MAX	500		/* the longest prefix for pbft_mvcc_prefix() */
#define PBFT_MVCC_VALUE_MAX	(1536 * 1024)
#define PBFT_MVCC_REQUEST_MAX	(1552 * 1024)	/* max. bytes of an encoded request */
/* Transactions within these two limits have a shorter encoding, and can share an operation. */
#define PBFT_MVCC_LIST_MAX	128
#define PBFT_MVCC_ENTRIES_MAX	1024
/*
 * The most comparisons or requests in one list, and in a whole transaction, nested ones included.
 * The branches that one execution takes may have PBFT_MVCC_LONG_LIST_MAX requests together.
 */
#define PBFT_MVCC_LONG_LIST_MAX		1024
#define PBFT_MVCC_LONG_ENTRIES_MAX	4096
#define PBFT_MVCC_DEPTH_MAX	32	/* deepest nesting of transactions */
#define PBFT_MVCC_LEASE_KEYS_MAX	(1 << 24)	/* max. keys attached to one lease */
/* The most keys that one request may delete, apart from one large range. */
#define PBFT_MVCC_KEYS_MAX	16384
#define PBFT_MVCC_TTL_MIN	2	/* seconds; a shorter TTL is raised to this */
#define PBFT_MVCC_TTL_MAX	9000000000ll

/* Reasons for which the service refuses a request. The numbers are part of the wire format. */
enum pbft_mvcc_error {
	PBFT_MVCC_MALFORMED = 1,
	PBFT_MVCC_EMPTY_KEY,
	PBFT_MVCC_LONG_KEY,
	PBFT_MVCC_TOO_LARGE,		/* exceeds PBFT_MVCC_VALUE_MAX or PBFT_MVCC_REQUEST_MAX */
	PBFT_MVCC_TOO_MANY_OPS,		/* exceeds PBFT_MVCC_LIST_MAX, _ENTRIES_MAX or _DEPTH_MAX */
	/* The request would compare more than a million keys, or has two large deletions. */
	PBFT_MVCC_TOO_MANY_KEYS,
	/*
	 * One execution of the transaction could put the same key twice, or both put and delete it.
	 */
	PBFT_MVCC_DUPLICATE_KEY,
	PBFT_MVCC_KEY_NOT_FOUND,	/* a PUT with PBFT_MVCC_IGNORE_* found no such key */
	PBFT_MVCC_COMPACTED,
	PBFT_MVCC_FUTURE_REVISION,
	PBFT_MVCC_NO_SPACE,
	PBFT_MVCC_LEASE_NOT_FOUND,
	PBFT_MVCC_LEASE_EXISTS,
	PBFT_MVCC_LEASE_TTL,		/* the TTL is above PBFT_MVCC_TTL_MAX */
	PBFT_MVCC_LEASE_FULL,		/* the lease already has the most keys allowed */
	PBFT_MVCC_OTHER_SERVICE,	/* the cluster runs a service other than mvcc */
	PBFT_MVCC_DENIED,		/* the client's role lacks a permission */
};

/* Return the message for any error of this interface. */
const char *pbft_mvcc_strerror(int err);

struct pbft_slice {
	const void *data;
	size_t len;
};

static inline struct pbft_slice pbft_slice_of(const char *text)
{
	struct pbft_slice s = { text, strlen(text) };

	return s;
}

/*
 * A range is given by @key and @end. An empty @end selects @key alone, an @end of one zero byte
 * all keys from @key on, and any other the keys from @key up to but excluding @end.
 *
 * Set *@key and *@end to the range of all keys that begin with @prefix. *@end points into @buf.
 */
void pbft_mvcc_long_prefix(struct pbft_slice prefix, struct pbft_slice *key, struct pbft_slice *end,
			   uint8_t buf[PBFT_MVCC_LONG_KEY_MAX + 1]);
/* The same with a smaller buffer. The range is empty if @prefix is longer than @buf. */
void pbft_mvcc_prefix(struct pbft_slice prefix, struct pbft_slice *key, struct pbft_slice *end,
		      uint8_t buf[PBFT_MVCC_KEY_MAX + 1]);

/*
 * One version of a key. In results, keys and values are followed by a NUL that @len does not count.
 */
struct pbft_mvcc_kv {
	struct pbft_slice key, value;
	int64_t create_revision, mod_revision;
	/*
	 * Counts the key's writes, from 1 at its creation. 0: the key is deleted or does not exist.
	 */
	int64_t version;
	int64_t lease;		/* id of the lease that the key is attached to; 0: none */
	/*
	 * The position of this change within its revision. For the events of a large deletion it
	 * rises within each watch, but may differ between watches.
	 */
	uint64_t index;
};

/* ---- requests ------------------------------------------------------------------- */

/*
 * The types of request, with the fields of struct pbft_mvcc_request that each uses. The first four
 * may be part of a transaction. The numbers are part of the wire format.
 */
enum pbft_mvcc_type {
	/*
	 * Uses the request's fields key, end, revision, limit and flags, and its sort and filter
	 * fields.
	 */
	PBFT_MVCC_RANGE = 1,
	PBFT_MVCC_PUT,		/* uses the request's fields key, value, lease and flags */
	PBFT_MVCC_DELETE,	/* uses the request's fields key, end and flags */
	PBFT_MVCC_TXN,		/* uses the request's fields compares, success and failure */
	PBFT_MVCC_COMPACT,	/* discard the history before @revision */
	PBFT_MVCC_GRANT,	/* create a lease with @ttl and id @lease (0: any free id) */
	PBFT_MVCC_RENEW,	/* restart the TTL of @lease */
	PBFT_MVCC_REVOKE,	/* end @lease, and delete its keys */
	PBFT_MVCC_LEASE,	/* get the remaining time of @lease; uses @flags */
	PBFT_MVCC_LEASES,	/* list the ids of all leases */
	PBFT_MVCC_STATUS,	/* get the current and compacted revisions, and the size */
};

#define PBFT_MVCC_KEYS_ONLY	(1u << 0)	/* RANGE: omit values; LEASE: list its keys */
#define PBFT_MVCC_COUNT_ONLY	(1u << 1)	/* RANGE: return only the number of keys */
#define PBFT_MVCC_PREV_KV	(1u << 2)	/* PUT, DELETE, watches: return the replaced versions */
#define PBFT_MVCC_IGNORE_VALUE	(1u << 3)	/* PUT: keep the current value */
#define PBFT_MVCC_IGNORE_LEASE	(1u << 4)	/* PUT: keep the current lease */
#define PBFT_MVCC_DESCEND	(1u << 5)	/* RANGE: reverse the sort order */
/* RANGE: stop counting keys at the limit, so the count may be too low. */
#define PBFT_MVCC_NO_COUNT	(1u << 6)
/* RANGE: lower the memory limit to 32 MiB, so that a page of large values ends before its limit. */
#define PBFT_MVCC_PAGED		(1u << 7)

/* What a range is sorted by, or what a comparison examines. */
enum pbft_mvcc_field {
	PBFT_MVCC_KEY,		/* only for sorting */
	PBFT_MVCC_VERSION,
	PBFT_MVCC_CREATE_REVISION,
	PBFT_MVCC_MOD_REVISION,
	PBFT_MVCC_VALUE,
	PBFT_MVCC_LEASE_ID,	/* only in comparisons */
};

enum pbft_mvcc_relation {
	PBFT_MVCC_EQUAL,
	PBFT_MVCC_GREATER,
	PBFT_MVCC_LESS,
	PBFT_MVCC_NOT_EQUAL,
};

/*
 * A comparison holds if @field of every key in the range is in @relation to @value or @number. If
 * the range has no key, all numbers count as 0 and a comparison of the value fails.
 */
struct pbft_mvcc_compare {
	uint32_t field, relation;
	struct pbft_slice key, end, value;
	int64_t number;
};

/* One request to the service. Fields that its @type does not use must be zero. */
struct pbft_mvcc_request {
	uint32_t type, flags;
	struct pbft_slice key, end, value;
	int64_t revision;	/* RANGE: read at this revision; 0: the current one */
	int64_t limit;		/* RANGE: the maximum number of keys to return; 0: all */
	int64_t lease, ttl;
	uint32_t sort;		/* enum pbft_mvcc_field */
	/* RANGE: omit keys whose revisions are outside these bounds; 0: no bound. */
	int64_t min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;
	/* TXN: run @success if all comparisons hold, and otherwise @failure. */
	const struct pbft_mvcc_compare *compares;
	const struct pbft_mvcc_request *success, *failure;
	size_t n_compares, n_success, n_failure;
};

struct pbft_mvcc_response {
	uint32_t type;		/* the request's enum pbft_mvcc_type */
	bool succeeded;		/* TXN: the comparisons held */
	bool more;		/* RANGE: more keys match than the limit allows */
	bool full;		/* STATUS: the store has no room for a large request */
	int64_t revision;	/* the store's revision after this request */
	/*
	 * RANGE: the number of keys in the range, before filters and limit. DELETE: the number of
	 * keys deleted.
	 */
	int64_t count;
	/*
	 * The keys that the request returns. For RANGE, the keys in the range. For PUT and DELETE,
	 * the versions that were replaced. For LEASE, the lease's keys, without metadata.
	 */
	struct pbft_mvcc_kv *kvs;
	size_t n_kvs;
	struct pbft_mvcc_response *responses;	/* TXN: responses of the branch that ran */
	size_t n_responses;
	int64_t lease;		/* GRANT, RENEW, LEASE: the lease's id */
	/* GRANT, RENEW, LEASE: seconds that remain; -1 if the lease does not exist. */
	int64_t ttl;
	int64_t granted_ttl;
	int64_t *leases;	/* LEASES: the ids of all leases */
	size_t n_leases;
	int64_t compacted;	/* STATUS: the oldest revision that can be read, or 0 */
	int64_t bytes;		/* STATUS: the size that counts against the store's limit */
};

/* Free a response that a callback or pbft_mvcc_call() has returned. NULL is allowed. */
void pbft_mvcc_response_free(struct pbft_mvcc_response *response);

/* ---- the client ------------------------------------------------------------------- */

struct pbft_mvcc;

/*
 * Create an mvcc client on top of @client. @client must outlive the mvcc client, and can have only
 * one mvcc client at a time. It can still be used for other operations. Return 0 or -errno.
 */
int pbft_mvcc_open(struct pbft_mvcc **mvcc, struct pbft_client *client);
/*
 * Free @mvcc, which may be NULL. Outstanding requests end with -ECANCELED. Close all its watches,
 * keepalives and locks first.
 */
void pbft_mvcc_close(struct pbft_mvcc *mvcc);
/*
 * Like pbft_mvcc_strerror(), but for PBFT_MVCC_DENIED name the role and the permission that the
 * latest such request lacked. Call it in the request's callback, or right after pbft_mvcc_call().
 */
const char *pbft_mvcc_explain(const struct pbft_mvcc *mvcc, int err);
/*
 * Limit the memory of one response to @bytes. A larger response fails with -EFBIG, and so does a
 * watch that reaches a revision whose events exceed the limit. A range with a limit ends early with
 * @more instead, unless it is sorted by value. The default is SIZE_MAX.
 */
void pbft_mvcc_set_memory_limit(struct pbft_mvcc *mvcc, size_t bytes);

/*
 * Call these instead of pbft_client_deadline() and pbft_client_poll(). The descriptor to poll is
 * still pbft_client_fd().
 */
uint64_t pbft_mvcc_deadline(const struct pbft_mvcc *mvcc);
int pbft_mvcc_poll(struct pbft_mvcc *mvcc, uint64_t wait);

/*
 * The completion callback of a request. @response is NULL unless @err is 0, and the callback must
 * free it. -ENODATA means that a write has executed, but the history was compacted before its large
 * result had been read.
 */
typedef void (*pbft_mvcc_done_fn)(void *arg, int err, struct pbft_mvcc_response *response);

/*
 * Queue a copy of @request. Return 0, after which @done is called once, or an error, such as a
 * limit that the request exceeds. A request that times out while it is queued is not sent.
 */
int pbft_mvcc_submit(struct pbft_mvcc *mvcc, const struct pbft_mvcc_request *request,
		     uint64_t timeout, pbft_mvcc_done_fn done, void *arg);
/* Submit @request and wait for it. @response may be NULL. Other callbacks run meanwhile. */
int pbft_mvcc_call(struct pbft_mvcc *mvcc, const struct pbft_mvcc_request *request,
		   uint64_t timeout, struct pbft_mvcc_response **response);

/*
 * Decides whether a response that needs further reads may grow now. @arg is that of the request's
 * callback. If @complete is set, the whole response takes @bytes. Otherwise it has taken @bytes so
 * far, and the function is called again. Return 0 to go on, -EAGAIN to wait for
 * pbft_mvcc_readmit(), or another error to end the request with, although it may have executed.
 */
typedef int (*pbft_mvcc_admit_fn)(void *arg, size_t bytes, bool complete);

/* Like pbft_mvcc_submit(), but let @admit pace the reading of a large response. */
int pbft_mvcc_submit_paced(struct pbft_mvcc *mvcc, const struct pbft_mvcc_request *request,
			   uint64_t timeout, pbft_mvcc_admit_fn admit, pbft_mvcc_done_fn done,
			   void *arg);

/* A request whose callback has not run yet. */
struct pbft_mvcc_pending;

/* Like pbft_mvcc_submit_paced(), and set *@pending, which is valid until the callback runs. */
int pbft_mvcc_start(struct pbft_mvcc_pending **pending, struct pbft_mvcc *mvcc,
		    const struct pbft_mvcc_request *request, uint64_t timeout,
		    pbft_mvcc_admit_fn admit, pbft_mvcc_done_fn done, void *arg);
/*
 * Drop what has not been sent of the request, and let the next pbft_mvcc_poll() end it with
 * -ECANCELED. It may have executed all the same.
 */
void pbft_mvcc_cancel(struct pbft_mvcc_pending *pending);
/* Return the memory that the request takes, without its response. */
size_t pbft_mvcc_pending_bytes(const struct pbft_mvcc_pending *pending);
/* Make the next pbft_mvcc_poll() ask again for each response that waits. */
void pbft_mvcc_readmit(struct pbft_mvcc *mvcc);

/* ---- watches ------------------------------------------------------------------------ */

struct pbft_mvcc_event {
	/* The key after the change. If kv.version is 0, it was deleted at kv.mod_revision. */
	struct pbft_mvcc_kv kv;
	/*
	 * With PBFT_MVCC_PREV_KV, the key before the change. prev.version is 0 if the key did not
	 * exist.
	 */
	struct pbft_mvcc_kv prev;
};

/* What a watch's callback receives. It is valid only during the callback. */
struct pbft_mvcc_update {
	bool created;		/* this is the watch's first update, which has no events */
	/*
	 * If @created is set, the store's current revision. Otherwise the revision up to which all
	 * events have been delivered.
	 */
	int64_t revision;
	/* With @created or PBFT_MVCC_COMPACTED, the oldest revision that can be watched, or 0. */
	int64_t compacted;
	/* The events, in order. Those of one revision are never split over two updates. */
	const struct pbft_mvcc_event *events;
	size_t n_events;
};

/* A watch's callback. After an error it is not called again, but the watch must still be closed. */
typedef void (*pbft_mvcc_watch_fn)(void *arg, int err, const struct pbft_mvcc_update *update);

struct pbft_mvcc_watch;

/*
 * Deliver every event of the range from revision @start on, or after the current revision if @start
 * is 0, once and in order. @flags is 0 or PBFT_MVCC_PREV_KV. A watch waits through outages. It ends
 * with PBFT_MVCC_COMPACTED if the events that it needs have been compacted, or were lost when the
 * cluster was restored from a backup. Return 0 or an error.
 */
int pbft_mvcc_watch_open(struct pbft_mvcc_watch **watch, struct pbft_mvcc *mvcc,
			 struct pbft_slice key, struct pbft_slice end, int64_t start, uint32_t flags,
			 pbft_mvcc_watch_fn fn, void *arg);
void pbft_mvcc_watch_close(struct pbft_mvcc_watch *watch);
/* A paused watch gets no events and buffers none. It catches up when it is resumed. */
void pbft_mvcc_watch_pause(struct pbft_mvcc_watch *watch, bool paused);
/*
 * Return the revision up to which all of the watch's events have been delivered, or 0 before the
 * first update. It may lag behind the store's revision while only unwatched keys change. For a
 * watch that starts at a future revision, return its start revision minus 1.
 */
int64_t pbft_mvcc_watch_revision(const struct pbft_mvcc_watch *watch);
/*
 * Ask for a call of the watch's callback as soon as the watch reaches @revision, even if there are
 * no events. @revision must be one that the cluster has already reported in some response. If the
 * watch has already reached it, no such call is made.
 */
void pbft_mvcc_watch_sync(struct pbft_mvcc_watch *watch, int64_t revision);

/* ---- keepalives and locks ---------------------------------------------------------------- */

/*
 * Called after each renewal: the lease lasts at least until CLOCK_MONOTONIC time @until, unless it
 * is revoked. After an error, such as PBFT_MVCC_LEASE_NOT_FOUND, it is not called again.
 */
typedef void (*pbft_mvcc_keepalive_fn)(void *arg, int err, uint64_t until);

struct pbft_mvcc_keepalive;

/* Renew @lease now and after every third of its TTL, also through outages. Return 0 or -errno. */
int pbft_mvcc_keepalive_open(struct pbft_mvcc_keepalive **keepalive, struct pbft_mvcc *mvcc,
			     int64_t lease, pbft_mvcc_keepalive_fn fn, void *arg);
/* Stop renewing. The lease then expires, unless the caller revokes it first. */
void pbft_mvcc_keepalive_close(struct pbft_mvcc_keepalive *keepalive);

/*
 * Called with 0 when the lock is acquired. @token is a fencing token, larger than that of every
 * earlier holder. After an error the callback is not called again. An error means that the lock was
 * not acquired or has been lost: its lease has ended (PBFT_MVCC_LEASE_NOT_FOUND), its key was
 * deleted (PBFT_MVCC_KEY_NOT_FOUND), or the lease could not be renewed in time (-ETIMEDOUT).
 */
typedef void (*pbft_mvcc_lock_fn)(void *arg, int err, int64_t token);

struct pbft_mvcc_lock;

/*
 * Queue for the lock @name under a new lease of @ttl seconds. Contenders get it in the order of
 * their arrival. A leader election is a lock whose holder publishes @value. The keys are those of
 * etcd's lock and election recipes: "@name/" and the lease id in hexadecimal. Return 0 or an error.
 */
int pbft_mvcc_lock_open(struct pbft_mvcc_lock **lock, struct pbft_mvcc *mvcc,
			struct pbft_slice name, struct pbft_slice value, int64_t ttl,
			pbft_mvcc_lock_fn fn, void *arg);
/*
 * Make the lock's callback fail with -EBUSY if another contender still precedes this one after
 * @wait ns. With 0, the lock is taken only if it is free.
 */
void pbft_mvcc_lock_set_wait(struct pbft_mvcc_lock *lock, uint64_t wait);
/*
 * Return the lock's lease, or 0 before it is granted. Keys that are attached to this lease are
 * deleted when the lock is released.
 */
int64_t pbft_mvcc_lock_lease(const struct pbft_mvcc_lock *lock);
/*
 * Return the time of CLOCK_MONOTONIC, in ns, before which the lock's lease cannot expire. Each
 * renewal advances it, and a suspension of the machine brings it forward, so ask before each step.
 * It is 0 before the lock is acquired, after it is lost, and in a child of fork().
 */
uint64_t pbft_mvcc_lock_valid_until(const struct pbft_mvcc_lock *lock);
/*
 * Free @lock, and submit a request that revokes its lease; @timeout and @done are as for
 * pbft_mvcc_submit(). If that request fails, the lock is released when its TTL expires. Return 0,
 * or PBFT_MVCC_LEASE_NOT_FOUND without calling @done if there is no lease yet. A child of fork()
 * only frees its copy of its parent's lock, and gets -ESTALE without a call of @done.
 */
int pbft_mvcc_lock_close(struct pbft_mvcc_lock *lock, uint64_t timeout, pbft_mvcc_done_fn done,
			 void *arg);
/*
 * Submit a request that finds the holder of the lock @name; otherwise like pbft_mvcc_submit(). If
 * the lock is free, the response has no key. If not, it has one key, whose value is the holder's
 * value and whose create_revision is the holder's token.
 */
int pbft_mvcc_lock_holder(struct pbft_mvcc *mvcc, struct pbft_slice name, uint64_t timeout,
			  pbft_mvcc_done_fn done, void *arg);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_MVCC_H */
