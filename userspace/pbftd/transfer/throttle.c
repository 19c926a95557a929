// SPDX-License-Identifier: GPL-2.0
/*
 * State transfer, its pace: clients go first. A daemon that has clients gives a share of its time
 * to those who fetch, and asks them for a rest beyond that. Nothing is dropped or queued for it.
 *
 * Who fetches grants rests for the bulk of a state. What has changed meanwhile must come faster than
 * it changes, so it comes at full speed. A liar gets a rest for itself alone.
 */
#include "fetch_priv.h"

#define SHARE		16	/* serving takes one part in so many of the time */
#define CREDIT		(20 * NSEC_PER_MSEC)	/* ... and may be so far ahead of that */
#define CHUNK_LEAST	2000ull	/* ns: a datagram may be sent after we have looked at the clock */
#define LOOK_EVERY	(100 * NSEC_PER_MSEC)
#define BUSY_GAP	(50 * NSEC_PER_MSEC)	/* clients that come more rarely hardly notice us */
#define REST_MAX	(XFER_STALL / 4)
#define POLITE_TARGETS	2	/* the first may be gone before it is asked for */
#define POLITE_AGAIN	(30 * NSEC_PER_SEC)

/* ---- serving --------------------------------------------------------------------- */

void pbft_xfer_worked(struct pbft_xfer *x)
{
	x->pace.worked++;
}

/* Work that may be long ago does not count. */
static void look(struct xfer_pace *p, u64 now)
{
	const u64 span = now - p->looked_at;

	if (span < LOOK_EVERY)
		return;
	p->busy = span < XFER_STALL && p->worked >= span / BUSY_GAP;
	p->worked = 0;
	p->looked_at = now;
}

u64 pbft_pace_begin(struct xfer_pace *p, u64 now)
{
	look(p, now);
	return p->busy ? clock_ns(CLOCK_THREAD_CPUTIME_ID) : 0;
}

void pbft_pace_end(struct xfer_pace *p, u64 now, u64 began, u32 chunks)
{
	u64 took;

	if (!p->busy)
		return;
	took = max_t(u64, clock_ns(CLOCK_THREAD_CPUTIME_ID) - began, chunks * CHUNK_LEAST);
	p->used = min_t(u64, max(p->used, now) + SHARE * took, now + REST_MAX);
}

u16 pbft_pace_rest(const struct xfer_pace *p, u64 now)
{
	return p->busy && p->used > now + CREDIT ? (p->used - now) / NSEC_PER_MSEC : 0;
}

/* ---- fetching -------------------------------------------------------------------- */

void pbft_pace_target(struct xfer_pace *p, u64 idle)
{
	memset(p->rest_until, 0, sizeof(p->rest_until));
	if (idle > POLITE_AGAIN)
		p->polite = POLITE_TARGETS;
	else if (p->polite)
		p->polite--;
}

bool pbft_pace_grant(struct xfer_pace *p, u64 now, u32 peer, u16 ms)
{
	if (!p->polite || !ms)
		return false;
	p->rest_until[peer] = now + min_t(u64, ms * NSEC_PER_MSEC, REST_MAX);
	return true;
}

u64 pbft_pace_deadline(const struct xfer_pace *p, u64 now)
{
	u64 t = U64_MAX;

	for (u32 i = 0; i < PBFT_N_MAX; i++)
		if (p->rest_until[i] > now)
			t = min(t, p->rest_until[i]);
	return t;
}
