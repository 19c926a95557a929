/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A mock cluster that connects the mvcc client library directly to one store, in virtual time. It
 * orders operations into batches and holds long polls until they can be answered. Its four
 * simulated voters submit ticks, which are the operations that advance the lease clock.
 */
#ifndef PBFT_SELFTESTS_MVCC_DIRECT_H
#define PBFT_SELFTESTS_MVCC_DIRECT_H

#include "../unit/fake-clock.h"
#include "apply/waiters.h"
#include "lib/util/clock.h"
#include "services/mvcc/mvcc.h"

#define DIRECT_TIMEOUT	NSEC_PER_SEC
#define DIRECT_LOADER	102	/* the client that submits direct.load */
#define TEXT(s)		pbft_slice_of(s)

struct direct {
	struct pbft_store *st;
	struct pbft_waiters waiters;
	struct pbft_client *client;	/* only its fields are real */
	struct pbft_mvcc *m;
	u64 agreed;		/* timestamp that the next batch will get */
	bool ticking;		/* the simulated voters advance the lease clock */
	u32 silent;		/* a bitmap of those that do not */
	bool order_reads;	/* order reads like writes, as if the setting ReadOnly were off */
	bool reads_fail;	/* the replicas do not agree on any unordered read */
	u64 ordered, reads;	/* the client's ordered operations and unordered reads so far */
	u64 read_bytes;		/* of the results of those reads */
	u64 packed_reads;	/* how many of @reads were packed READs */
	/* Background load: direct_execute() puts this operation into its batch first. */
	struct pbft_slice load;
	u32 load_count;		/* copies of @load in each batch; less than PBFT_CLIENT_WINDOW */
	u64 ticks;		/* how many have executed */
	struct pbft_lease_clock clock;
	u32 largest_batch;	/* most units of work in any batch so far */
};

extern struct direct direct;

/* Start with an empty store of @limit bytes. */
void direct_open(u64 limit);
void direct_close(void);
/* Run the client and the voters for @ns of virtual time. */
void direct_run(u64 ns);

/* Execute one batch of one operation of @client. The result is valid until the next batch. */
struct mvcc_reader direct_execute(u32 client, const void *op, u32 len);
/*
 * Let voter @voter vote to advance the lease clock to @time, or with U64_MAX as far as it can. Return
 * the clock afterwards, and leave the whole result in direct.clock.
 */
u64 direct_tick(u32 voter, u64 time);
/* Act as if the store had been restored from a snapshot. */
void direct_restore(void);
/* Replace the store by an empty one. The client repeats its unanswered reads there. */
void direct_lose_history(void);
/* Count the records of type @type in the store's database. */
u32 direct_records(enum mvcc_record type);

/*
 * Send one request through the client library, wait for its response and return its error code. The
 * response stays in direct_response until the next call.
 */
extern struct pbft_mvcc_response *direct_response;
int direct_call(const struct pbft_mvcc_request *rq);
#define CALL(t, ...)	direct_call(&(struct pbft_mvcc_request){ .type = t, __VA_ARGS__ })
#define PUT(k, v, ...)	CALL(PBFT_MVCC_PUT, .key = TEXT(k), .value = TEXT(v), __VA_ARGS__)
#define GET(k, ...)	CALL(PBFT_MVCC_RANGE, .key = TEXT(k), __VA_ARGS__)

/* Return the store's revision, or -1. */
s64 direct_revision(void);

/* What a watch has reported so far. */
struct direct_watch {
	struct pbft_mvcc_watch *w;
	size_t events, updates;
	bool created;
	int err;
};

/* Open a watch of previous versions too. The second also waits until it is created or refused. */
void direct_watch_open(struct direct_watch *w, struct pbft_slice key, struct pbft_slice end,
		       s64 start);
void direct_watch(struct direct_watch *w, struct pbft_slice key, struct pbft_slice end, s64 start);

/* Seed random_below() from the environment variable SEED, or else from the time. Print the seed. */
void seed_random(void);
extern u64 random_state;
u64 random_below(u64 limit);

#endif /* PBFT_SELFTESTS_MVCC_DIRECT_H */
