// SPDX-License-Identifier: GPL-2.0
/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire. Two rules
 * ensure that no lease expires early. The estimate advances no faster than real time, except to
 * catch up with the lease clock. And it is never more than PBFT_TICK_LEAD ahead of the last known
 * value of that clock. The proof is in Documentation/internals/mvcc.rst.
 */
#include "lib/util/clock.h"
#include "store/service_ops.h"
#include "ticker.h"

/*
 * If our update of the lease clock gets no reply for OUTAGE times the cluster's Timeout, we
 * conclude that the cluster was unavailable. We then freeze our estimate of that clock for GRACE
 * Timeouts. Clients retransmit within 8 Timeouts, which is less than GRACE, so their renewals
 * arrive before their leases can expire.
 */
#define OUTAGE	3
#define GRACE	10

void pbft_ticker_begin(struct pbft_ticker *t, u64 now, u64 timeout, bool leases)
{
	*t = (struct pbft_ticker){
		.timeout = timeout, .at = now, .hold_until = leases ? now + GRACE * timeout : 0,
	};
}

static void advance(struct pbft_ticker *t, u64 now)
{
	const u64 since = max(t->at, t->hold_until);

	if (now > since)
		t->estimate = min(t->estimate + now - since, t->seen + PBFT_TICK_LEAD * NSEC_PER_MSEC);
	t->at = now;
}

u64 pbft_ticker_send(struct pbft_ticker *t, u64 now)
{
	advance(t, now);
	t->sent_at = now;
	return t->estimate / NSEC_PER_MSEC;
}

/*
 * Handle the reply to the operation that submitted our estimate of the lease clock (the replicated
 * time against which leases expire). @clock is the new agreed value. advance() must run before
 * t->seen is updated, so that the old agreed value still limits how far our estimate advances.
 */
void pbft_ticker_answered(struct pbft_ticker *t, u64 now, u64 clock)
{
	if (now - t->sent_at >= OUTAGE * t->timeout)
		t->hold_until = now + GRACE * t->timeout;
	advance(t, now);
	t->sent_at = 0;
	t->seen = max(t->seen, clock * NSEC_PER_MSEC);
	t->estimate = max(t->estimate, t->seen);
}
