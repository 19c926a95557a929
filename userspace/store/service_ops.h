/* SPDX-License-Identifier: GPL-2.0 */
/* The interface of a service. The store records its name; apply/ calls its functions. */
#ifndef PBFT_STORE_SERVICE_OPS_H
#define PBFT_STORE_SERVICE_OPS_H

#include "store.h"

#define PBFT_SERVICE_NAME_MAX	15
/* Maximum number of bytes that one operation may write, including the entries that it replaces. */
#define PBFT_OP_WRITES_MAX	(1u << 20)

struct pbft_ballot;
struct pbft_op;

/*
 * The lease clock, the replicated time against which leases expire, counts milliseconds. A correct
 * voter's estimate of it advances no faster than real time, and stays within PBFT_TICK_LEAD of the
 * last clock value that the voter has seen.
 */
#define PBFT_TICK_LEAD		600
/* A result of needs_ticks(): the last tick has left work that is already due. */
#define PBFT_TICKS_OVERDUE	2
/* Another result: the clock sleeps, and nothing needs it before the first deadline. */
#define PBFT_TICKS_ASLEEP	3
/* Like PBFT_TICKS_OVERDUE, but no client waits for the work, so it yields to a state transfer. */
#define PBFT_TICKS_BACKLOG	4
/*
 * From cluster version 4 on, the clock sleeps while all deadlines are far away. It counts its phases,
 * of which the odd ones are sleeps. A tick names the phase in the bits above its estimate.
 */
#define PBFT_TICK_TIME_BITS	44
#define PBFT_TICK_TIME_MAX	((1ull << PBFT_TICK_TIME_BITS) - 1)
#define PBFT_SLEEP_MAX		300000	/* the voters end a sleep after this many ms */

/* The result of a tick, as numbers of 8 bytes. Before cluster version 4 it has only the first. */
struct pbft_lease_clock {
	u64 time;
	u64 phase, since;	/* the current phase, and the clock's value when it began */
	u64 deadline;		/* the first deadline of a lease */
};

/* One voter's estimate of the lease clock, the replicated time against which leases expire. */
struct pbft_tick {
	const struct pbft_voters *voters;
	u32 epoch, voter;
	u64 time;
};

struct pbft_history {
	u64 oldest, newest;	/* the revisions that can be read */
	u64 voted;		/* the voter's last vote for compaction in this epoch, or 0 */
};

struct pbft_service_ops {
	const char *name;	/* 1 to 15 of a-z, 0-9 and '-' */
	bool has_versions;	/* it is upgraded apart from pbftd: apply/service_version.h */
	u32 version;		/* 0: the service declares no version */
	/*
	 * The service may refuse an operation (PBFT_ST_APP_ERROR) after it has already written, so
	 * the caller must be able to undo those writes.
	 */
	bool refuses;
	/* The service answers read-only requests, identically for all clients. */
	bool reads;
	/*
	 * If set, open (unregistered) clients may use only key-value operations, and each client
	 * sees only its own keys (apply/open_namespace.c).
	 */
	bool confines;
	/*
	 * Optional: return the most bytes by which a batch of @size bytes can grow the state. Such
	 * a service enforces the size limit st->limit itself, so the store refuses no write.
	 */
	u64 (*batch_growth)(u32 size);
	/*
	 * Optional: clients may read the records whose keys have this prefix, and wait for new ones
	 * (apply/follow.c).
	 */
	const char *publishes;
	/*
	 * Optional: tell the service which operations will be executed next, in this order. All
	 * callbacks return 0, or a fatal -errno with st->err.
	 */
	int (*begin)(const struct pbft_service_ops *s, struct pbft_store *st,
		     const struct pbft_log_head *head, const struct pbft_store_req *const *reqs,
		     u32 count);
	int (*execute)(const struct pbft_service_ops *s, struct pbft_op *op);
	/*
	 * Optional, for a service that can fail, in which case execute() returns
	 * PBFT_SERVICE_FAILED. Restart the service, so that the failing operation can be
	 * identified. Return 0 or -errno.
	 */
	int (*restart)(const struct pbft_service_ops *s);
	/*
	 * Return true if the service's last failure was a crash, and not a lack of time or memory.
	 * A service that has restart() must provide this too.
	 */
	bool (*crashed)(const struct pbft_service_ops *s);
	/*
	 * Optional, for a service with a replicated clock for leases. While needs_ticks() returns
	 * 1, the daemons periodically submit operations called ticks, which advance that clock.
	 * While it returns PBFT_TICKS_OVERDUE they do so without a pause. tick() executes one, and
	 * its result is a struct pbft_lease_clock.
	 */
	int (*needs_ticks)(struct pbft_store *st);
	int (*tick)(struct pbft_op *op, const struct pbft_tick *tick);
	/*
	 * Optional, for a service that keeps old revisions. retain() executes a vote to discard
	 * those before b->value.
	 */
	int (*history)(struct pbft_store *st, u32 epoch, u32 voter, struct pbft_history *h);
	int (*retain)(struct pbft_op *op, const struct pbft_ballot *b);
	/*
	 * Optional, for a service whose data expires by the agreed time. While needs_sweep() returns
	 * 1 for their clocks' @time, the daemons submit operations called sweeps. sweep() executes
	 * one, and its result is a byte that is 1 if it may have left dead data.
	 */
	int (*needs_sweep)(struct pbft_store *st, u64 time);
	int (*sweep)(struct pbft_op *op);
};

static inline const char *pbft_store_service_name(const struct pbft_store *st)
{
	return st->service ? st->service->name : "kv";
}

static inline bool pbft_service_enforces_limit(const struct pbft_store *st)
{
	return st->service && st->service->batch_growth;
}

/* Is the service the plain key-value store? No other service may have its name. */
static inline bool pbft_store_is_kv(const struct pbft_store *st)
{
	return !strcmp(pbft_store_service_name(st), "kv");
}

#endif /* PBFT_STORE_SERVICE_OPS_H */
