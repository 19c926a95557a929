/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Connects the client of the service mvcc directly to one store. It stands in for the cluster: it
 * orders operations into batches, holds waiting reads, and lets four voters tick, in virtual time.
 */
#ifndef PBFT_SELFTESTS_MVCC_DIRECT_H
#define PBFT_SELFTESTS_MVCC_DIRECT_H

#include "apply/waiters.h"
#include "lib/util/clock.h"
#include "services/mvcc/mvcc.h"

#define DIRECT_TIMEOUT	NSEC_PER_SEC
#define TEXT(s)		pbft_slice_of(s)

struct direct {
	struct pbft_store *st;
	struct pbft_waiters waiters;
	struct pbft_mvcc *m;
	u64 now;		/* CLOCK_MONOTONIC */
	u64 agreed;		/* the time of the next batch */
	bool ticking;		/* the voters submit ticks */
	bool order_reads;	/* as in a cluster without ReadOnly */
	u64 ordered, reads;	/* operations of the client so far */
	struct pbft_slice load;	/* an operation that fills the batches of direct_execute() ... */
	u32 load_count;		/* ... this many times, below PBFT_CLIENT_WINDOW */
	u32 largest_batch;	/* most work that one batch has done */
};

extern struct direct direct;

/* Start with an empty store of @limit bytes. */
void direct_open(u64 limit);
void direct_close(void);
/* Run the client and the voters for @ns of virtual time. */
void direct_run(u64 ns);

/* Execute one batch of one operation of @client. The result is valid until the next batch. */
struct mvcc_reader direct_execute(u32 client, const void *op, u32 len);
/* Submit a tick of @voter, and return the clock. */
u64 direct_tick(u32 voter, u64 time);
/* Act as if the store had been restored from a snapshot. */
void direct_restore(void);
/* Count the records of one type. */
u32 direct_records(enum mvcc_record type);

/* These return the error, and leave the response in direct_response until the next call. */
extern struct pbft_mvcc_response *direct_response;
int direct_call(const struct pbft_mvcc_request *rq);
#define CALL(t, ...)	direct_call(&(struct pbft_mvcc_request){ .type = t, __VA_ARGS__ })
#define PUT(k, v, ...)	CALL(PBFT_MVCC_PUT, .key = TEXT(k), .value = TEXT(v), __VA_ARGS__)
#define GET(k, ...)	CALL(PBFT_MVCC_RANGE, .key = TEXT(k), __VA_ARGS__)

/* Print the seed, which SEED in the environment overrides, and start the generator. */
void seed_random(void);
u64 random_below(u64 limit);

#endif /* PBFT_SELFTESTS_MVCC_DIRECT_H */
