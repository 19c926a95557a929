/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire.
 * lease_clock.c submits the estimate periodically, in an operation called a tick.
 */
#ifndef PBFT_PBFTD_VOTES_TICKER_H
#define PBFT_PBFTD_VOTES_TICKER_H

#include "store/service_ops.h"

#define PBFT_TICK_MAGIC		"\0pbfttk\1"
#define PBFT_TICK_PERIOD	(250 * NSEC_PER_MSEC)

/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire. @estimate
 * and @seen are values of that clock in ns. The other points in time are CLOCK_MONOTONIC in ns.
 */
struct pbft_ticker {
	u64 timeout;		/* the cluster's Timeout setting */
	u64 estimate, at;	/* our estimate of the lease clock, and when it was updated */
	u64 seen;		/* the lease clock according to the last reply */
	u64 phase;		/* and its phase; the clock sleeps in the odd ones */
	u64 alarm;		/* the estimate at which we end that sleep */
	/* When our last tick was answered, or none was needed; 0: unknown. */
	u64 served_at;
	/*
	 * After a possible outage the estimate does not advance before @hold_until, so that clients
	 * can renew their leases first. @held_at is the lease clock when that began.
	 */
	u64 hold_until, held_at;
	/* When the estimate in flight was submitted; 0: none is in flight. */
	u64 sent_at;
	u64 due;
	bool needed;		/* ticks were needed when we last looked */
	/*
	 * Ticks were needed before this start, and none has been answered since. The database may
	 * not show that need until it has caught up. If the clock sleeps, this lasts until it has
	 * woken, because only then do we learn the time that we have missed.
	 */
	bool owed;
	u32 prompts;		/* ticks that we have sent in this sleep while @owed */
};

/*
 * Start estimating the lease clock. @t is zero, or from pbft_ticker_load(). @timeout is the
 * cluster's Timeout, and @leases says whether any lease exists.
 */
void pbft_ticker_begin(struct pbft_ticker *t, u64 now, u64 timeout, bool leases);
/* Call once in each period, with the result of needs_ticks(). Return true to submit a tick. */
bool pbft_ticker_wanted(struct pbft_ticker *t, u64 now, int need);
/* Return the tick to submit now, which has our phase and our estimate in ms. Record that it was sent. */
u64 pbft_ticker_send(struct pbft_ticker *t, u64 now);
/* Call with the result of that tick. */
void pbft_ticker_answered(struct pbft_ticker *t, u64 now, const struct pbft_lease_clock *result);

static inline bool pbft_ticker_sleeps(const struct pbft_ticker *t)
{
	return t->phase % 2;
}

/*
 * ticker_file.c: read @t from the database directory @dir. @last_batch_at is the agreed time of the
 * database's last batch. Return a descriptor to save to, or -1.
 */
int pbft_ticker_load(struct pbft_ticker *t, const char *dir, u64 last_batch_at);
bool pbft_ticker_save(const struct pbft_ticker *t, int fd);

#endif /* PBFT_PBFTD_VOTES_TICKER_H */
