/* SPDX-License-Identifier: GPL-2.0 */
/* A voter's estimate of the lease clock, which limit_voter.c submits to the log as ticks. */
#ifndef PBFT_PBFTD_APP_TICKER_H
#define PBFT_PBFTD_APP_TICKER_H

#include "core/base/types.h"

#define PBFT_TICK_PERIOD	(250 * NSEC_PER_MSEC)

/* Times are CLOCK_MONOTONIC ns, and values of the lease clock are in ns too. */
struct pbft_ticker {
	u64 timeout;		/* Timeout of the cluster file */
	u64 estimate, at;	/* the estimate, and the time up to which it has been advanced */
	u64 seen;		/* the lease clock, as returned by the last tick */
	u64 hold_until;		/* the estimate does not advance before this time */
	u64 sent_at;		/* when the outstanding tick was sent; 0: there is none */
	u64 due;
};

/*
 * Start the estimate. If the state has @leases, pause it at first, because their holders may have
 * been unable to renew them.
 */
void pbft_ticker_begin(struct pbft_ticker *t, u64 now, u64 timeout, bool leases);
/* Return the time, in ms, for a tick that is sent now. */
u64 pbft_ticker_send(struct pbft_ticker *t, u64 now);
/* Call when the tick has been executed. @clock is the resulting lease clock in ms. */
void pbft_ticker_answered(struct pbft_ticker *t, u64 now, u64 clock);

#endif /* PBFT_PBFTD_APP_TICKER_H */
