// SPDX-License-Identifier: GPL-2.0
/*
 * Throttles state transfer so that clients have priority. A daemon that is busy with clients spends
 * a fixed share of its time on fetching peers, and beyond that asks them to pause. It neither drops
 * nor queues their requests for this purpose.
 *
 * The fetching replica grants pauses only for the bulk of a state. It fetches later changes at full
 * speed, because it must outpace the writes. A Byzantine peer can pause only the requests to
 * itself.
 */
#include "fetch_priv.h"

#define SHARE		16	/* serving takes at most 1/SHARE of the time */
#define CREDIT		(20 * NSEC_PER_MSEC)	/* allowed burst beyond that share */
/* Least ns charged per chunk, because it may be sent after the measurement. */
#define CHUNK_LEAST	2000ull
#define LOOK_EVERY	(100 * NSEC_PER_MSEC)
/* Clients with longer gaps between requests are hardly affected by serving. */
#define BUSY_GAP	(50 * NSEC_PER_MSEC)
#define REST_MAX	(XFER_STALL / 4)
#define POLITE_TARGETS	2	/* the first target may be discarded before we request it */
#define POLITE_AGAIN	(30 * NSEC_PER_SEC)

/* ---- serving --------------------------------------------------------------------- */

void pbft_xfer_worked(struct pbft_xfer *x)
{
	x->pace.worked++;
}

/* Update @busy. After a long interval the counted work may be old, so it is ignored. */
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
