// SPDX-License-Identifier: GPL-2.0
/*
 * A voter's estimate of the lease clock, the replicated time against which leases expire. Two rules
 * ensure that no lease expires early. The estimate advances no faster than real time, except to
 * catch up with the lease clock. And unless that clock sleeps, it is never more than PBFT_TICK_LEAD
 * ahead of the clock's last known value. The proof is in Documentation/internals/mvcc.rst.
 */
#include "lib/util/clock.h"
#include "ticker.h"

/*
 * If our updates of the lease clock get no reply for OUTAGE times the cluster's Timeout, the
 * cluster may have been unavailable. We then freeze our estimate of that clock for GRACE Timeouts.
 * Clients retransmit within 8 Timeouts, which is less than GRACE, so their renewals arrive before
 * their leases can expire.
 */
#define OUTAGE	3
#define GRACE	10
#define LEAD	(PBFT_TICK_LEAD * NSEC_PER_MSEC)
#define PROMPTS		4	/* ticks for which a stale voter lets the others end a sleep */

void pbft_ticker_begin(struct pbft_ticker *t, u64 now, u64 timeout, bool leases)
{
	t->timeout = timeout;
	t->at = t->at ?: now;
	t->sent_at = 0;
	t->due = 0;
	t->owed = leases || t->needed;
	if (!t->owed)
		t->served_at = now;
}

static bool was_unserved(const struct pbft_ticker *t, u64 now)
{
	return !t->served_at || now - t->served_at >= PBFT_TICK_PERIOD + OUTAGE * t->timeout;
}

static void advance(struct pbft_ticker *t, u64 now)
{
	const u64 since = max(t->at, t->hold_until);

	if (now > since && !was_unserved(t, now))
		t->estimate = min(t->estimate + now - since,
				  pbft_ticker_sleeps(t) ? U64_MAX : t->seen + LEAD);
	t->at = now;
}

/* If the state disagrees with us on whether the clock sleeps, a tick tells us its phase. */
bool pbft_ticker_wanted(struct pbft_ticker *t, u64 now, int need)
{
	if (pbft_ticker_sleeps(t)) {
		t->owed |= was_unserved(t, now);
		advance(t, now);
		need = need != PBFT_TICKS_ASLEEP || t->estimate >= t->alarm;
	}
	t->needed = need || t->owed;
	if (!t->needed)
		t->served_at = now;
	return t->needed;
}

u64 pbft_ticker_send(struct pbft_ticker *t, u64 now)
{
	advance(t, now);
	t->sent_at = now;
	/*
	 * Our estimate lacks the time that we have missed. With a Byzantine one it could end the sleep
	 * and keep the clock behind. So first send 0, which makes the others report but does not count.
	 */
	if (pbft_ticker_sleeps(t) && t->owed && t->prompts++ < PROMPTS)
		return t->phase << PBFT_TICK_TIME_BITS;
	return t->phase << PBFT_TICK_TIME_BITS | t->estimate / NSEC_PER_MSEC;
}

/*
 * Begin the grace period after a possible outage, or end it if there was none. After an outage all
 * correct voters freeze their estimates, which are at most LEAD ahead of @clock. If the clock moves
 * further than that, a correct voter was served all along, and only we were cut off or stopped.
 */
static void update_hold(struct pbft_ticker *t, u64 now, u64 clock)
{
	if (was_unserved(t, now)) {
		t->hold_until = now + GRACE * t->timeout;
		t->held_at = clock;
	} else if (clock > t->held_at + LEAD) {
		t->hold_until = min(t->hold_until, now);
	}
}

/*
 * Leases get deadlines again from the end of a sleep on, so our estimate may lead the clock of that
 * moment by at most LEAD. If we have missed that moment, only the clock itself is safe.
 *
 * We cannot notice an outage during a sleep. So end it early enough that the first lease's holder has
 * as long to renew as after an outage.
 */
static void update_phase(struct pbft_ticker *t, const struct pbft_lease_clock *c)
{
	const u64 margin = min(c->deadline, (OUTAGE + GRACE) * t->timeout / NSEC_PER_MSEC);
	const bool missed = c->phase - t->phase > 1;

	if (missed || (pbft_ticker_sleeps(t) && c->phase != t->phase))
		t->estimate = missed ? 0 : min(t->estimate, c->since * NSEC_PER_MSEC + LEAD);
	t->phase = c->phase;
	t->owed = pbft_ticker_sleeps(t) && (t->owed || missed);
	t->prompts = t->owed ? t->prompts : 0;
	t->alarm = min(c->deadline - margin, c->since + PBFT_SLEEP_MAX) * NSEC_PER_MSEC;
}

/*
 * Handle the reply to the operation that submitted our estimate of the lease clock (the replicated
 * time against which leases expire). advance() must run before t->seen is updated,
 * so that the old agreed value still limits how far our estimate advances.
 */
void pbft_ticker_answered(struct pbft_ticker *t, u64 now, const struct pbft_lease_clock *result)
{
	const u64 clock = result->time * NSEC_PER_MSEC;

	update_hold(t, now, clock);
	advance(t, now);
	t->sent_at = 0;
	t->served_at = now;
	update_phase(t, result);
	/* The clock never falls, so a saved estimate above it was of another cluster. */
	t->estimate = clock < t->seen ? clock : max(t->estimate, clock);
	t->seen = clock;
}
