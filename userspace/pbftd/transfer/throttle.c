// SPDX-License-Identifier: GPL-2.0
/*
 * Throttles state transfer so that clients have priority. A daemon that is busy with clients spends
 * a fixed share of its time on serving its state to peers. Beyond that share it asks them to pause.
 *
 * A fetching replica pauses only while it fetches the bulk of the state. It then fetches what has
 * changed meanwhile at full speed, because it must outpace the clients' writes. During a pause it
 * keeps fetching from the other peers, so a Byzantine peer cannot stall the transfer.
 *
 * A Byzantine peer never pauses, and never catches up. So each peer has an allowance of time beyond
 * the share, which suffices to fetch the whole state several times. Once that is spent, its requests
 * beyond the share are dropped. Without clients nothing is counted or dropped, because the cluster
 * may be waiting for that peer.
 */
#include "fetch_priv.h"

#define SHARE		16	/* serving peers takes at most 1/SHARE of a busy daemon's time */
/*
 * Ask a peer to pause fetching our state only if the pause would be longer than this. Peers can
 * thus use more than 1/SHARE of our time in brief bursts.
 */
#define CREDIT		(20 * NSEC_PER_MSEC)
/*
 * The least CPU time, in ns, that serving one chunk to a peer is assumed to cost. The measured time
 * may be too low, because the chunk may be sent after the measurement.
 */
#define CHUNK_COST_MIN	2000ull
#define CHECK_INTERVAL	(100 * NSEC_PER_MSEC)
/*
 * Throttle the serving of state transfers only if client requests arrive at least this often. Under
 * a lighter load, a transfer hardly delays the clients.
 */
#define BUSY_GAP	(50 * NSEC_PER_MSEC)
#define PAUSE_MAX	(XFER_STALL / 4)
/*
 * A lagging replica fetches one checkpoint after another. It honors the pause requests of busy
 * peers only for the first PAUSE_TARGETS checkpoints, while it fetches the bulk of the state. The
 * value is 2 because peers may discard the first checkpoint before we request it; the bulk of the
 * state is then fetched from the second checkpoint.
 */
#define PAUSE_TARGETS	2
#define PAUSE_RESET_TIME	(30 * NSEC_PER_SEC)
/* A peer's allowance: time for the changes that it must catch up with, and for four whole states. */
#define ALLOWANCE(bytes)	(2 * NSEC_PER_SEC + 4 * XFER_BYTE_TIME * (bytes))

/* ---- limiting the time spent on serving peers ------------------------------------ */

void pbft_xfer_account_work(struct pbft_xfer *x)
{
	x->pace.worked++;
}

/*
 * Decide whether clients keep this daemon busy. p->worked counts their batches and reads since the
 * last check. If the last check was long ago, that count is outdated, so assume that we are not
 * busy.
 */
static void update_busy(struct xfer_pace *p, u64 now, const struct pbft_tree *tree)
{
	const u64 span = now - p->checked_at;

	if (span < CHECK_INTERVAL)
		return;
	p->busy = span < XFER_STALL && p->worked >= span / BUSY_GAP;
	if (p->worked)
		p->worked_at = now;
	p->has_clients = p->worked_at && now - p->worked_at < XFER_STALL;
	p->allowance = ALLOWANCE(pbft_xfer_state_bytes(tree));
	p->worked = 0;
	p->checked_at = now;
}

bool pbft_pace_admits(struct xfer_pace *p, u64 now, u32 peer, const struct pbft_tree *tree)
{
	update_busy(p, now, tree);
	return !p->has_clients || p->used_by[peer] < now + SHARE * p->allowance;
}

u64 pbft_pace_begin(const struct xfer_pace *p)
{
	return p->has_clients ? clock_ns(CLOCK_THREAD_CPUTIME_ID) : 0;
}

void pbft_pace_end(struct xfer_pace *p, u64 now, u32 peer, u64 began, u32 chunks)
{
	u64 took;

	if (!p->has_clients)
		return;
	took = clock_ns(CLOCK_THREAD_CPUTIME_ID) - began;
	p->used_by[peer] = max(p->used_by[peer], now) + SHARE * (took + chunks * CHUNK_COST_MIN);
	if (!p->busy)
		return;
	took = max_t(u64, took, chunks * CHUNK_COST_MIN);
	p->used = min_t(u64, max(p->used, now) + SHARE * took, now + PAUSE_MAX);
}

u16 pbft_pace_pause_ms(const struct xfer_pace *p, u64 now)
{
	return p->busy && p->used > now + CREDIT ? (p->used - now) / NSEC_PER_MSEC : 0;
}

/* ---- pausing our own fetching when a peer asks for it ---------------------------- */

void pbft_pace_target(struct xfer_pace *p, u64 idle)
{
	memset(p->pause_until, 0, sizeof(p->pause_until));
	if (idle > PAUSE_RESET_TIME)
		p->pause_targets = PAUSE_TARGETS;
	else if (p->pause_targets)
		p->pause_targets--;
}

bool pbft_pace_grant(struct xfer_pace *p, u64 now, u32 peer, u16 ms)
{
	if (!p->pause_targets || !ms)
		return false;
	p->pause_until[peer] = now + min_t(u64, ms * NSEC_PER_MSEC, PAUSE_MAX);
	return true;
}

u64 pbft_pace_deadline(const struct xfer_pace *p, u64 now)
{
	u64 t = U64_MAX;

	for (u32 i = 0; i < PBFT_N_MAX; i++)
		if (p->pause_until[i] > now)
			t = min(t, p->pause_until[i]);
	return t;
}
