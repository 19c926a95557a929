/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire.
 * limit_voter.c submits the estimate periodically, in an operation called a tick.
 */
#ifndef PBFT_PBFTD_APP_TICKER_H
#define PBFT_PBFTD_APP_TICKER_H

#include "core/base/types.h"

#define PBFT_TICK_PERIOD	(250 * NSEC_PER_MSEC)

/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire. @estimate
 * and @seen are values of that clock in ns. The other points in time are CLOCK_MONOTONIC in ns.
 */
struct pbft_ticker {
	u64 timeout;		/* the cluster's Timeout setting */
	u64 estimate, at;	/* our estimate of the lease clock, and when it was updated */
	u64 seen;		/* the lease clock according to the last reply */
	/*
	 * After an outage, or at startup with leases, the estimate does not advance before this
	 * time, so that clients can renew their leases first.
	 */
	u64 hold_until;
	/* When the estimate in flight was submitted; 0: none is in flight. */
	u64 sent_at;
	u64 due;
};

/*
 * Start estimating the lease clock. @timeout is the cluster's Timeout, and @leases says whether any
 * lease exists. If so, the estimate is frozen for a grace period of several Timeouts, so that
 * holders can renew the leases that they could not renew while we were down.
 */
void pbft_ticker_begin(struct pbft_ticker *t, u64 now, u64 timeout, bool leases);
/* Return the estimate of the lease clock to submit now, in ms, and record that it was sent. */
u64 pbft_ticker_send(struct pbft_ticker *t, u64 now);
/* Call when the submitted estimate has been executed. @clock is the resulting lease clock in ms. */
void pbft_ticker_answered(struct pbft_ticker *t, u64 now, u64 clock);

#endif /* PBFT_PBFTD_APP_TICKER_H */
