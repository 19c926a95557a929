// SPDX-License-Identifier: GPL-2.0
/*
 * The client's retransmission timeout and congestion control.
 *
 * The timeout follows the measured latency as in RFC 6298. It doubles while retransmissions
 * fail, and decreases step by step with successes. A congestion window bounds the bytes in
 * flight, so that a burst of large operations does not overrun the replicas' sockets. The
 * window grows as operations are decided, and halves on loss.
 */
#include "core/base/pace.h"
#include "priv.h"

#define MIN_TIMEOUT	(5 * NSEC_PER_MSEC)
#define WINDOW_START	(64 * 1024)
#define WINDOW_MIN	(16 * 1024)
#define WINDOW_MAX	(1024 * 1024)
#define BACKOFF_MAX	16
/*
 * A request is retransmitted early if only some of its replies or fragments have arrived, but at
 * most this many times. See pbft_flow_partly_answered().
 */
#define EARLY_MAX	8

void pbft_flow_estimates_init(struct flow *f)
{
	f->window = WINDOW_START;
	f->threshold = WINDOW_MAX;
}

/* ---- overdue requests ----------------------------------------------- */

void pbft_flow_expect(struct flow *f, u32 replica, u8 flags)
{
	if (!((f->reply_flags[replica] ^ flags) >> PBFT_REPLY_EXPECTED_SHIFT))
		return;
	f->reply_flags[replica] = flags;
	f->expected = pbft_expected_by(&f->accept->voters, f->reply_flags);
}

/*
 * Return the time after which a request also goes to the backups, so that they can time the
 * primary. Unlike the retransmission timeout, it does not grow with the latency of operations,
 * which the primary controls.
 */
u64 pbft_flow_overdue_after(const struct flow *f)
{
	return f->session->round_trip + (f->expected ?: pbft_expected_default(&f->cluster->cfg));
}

/* ---- the retransmission timeout ------------------------------------- */

/*
 * Return the maximum retransmission timeout. The client discards replies that are older than the
 * setting TimeoutMax. Stay below TimeoutMax, so that replies received before and after a
 * retransmission can be counted together.
 */
static u64 timeout_max(const struct flow *f)
{
	u64 t_max = f->cluster->cfg.t_max;

	return min(t_max - t_max / 4, 8 * f->cluster->cfg.t_base);
}

static u64 timeout_min(const struct flow *f)
{
	return max_t(u64, f->cluster->cfg.t_base / 32, MIN_TIMEOUT);
}

/* Return the retransmission timeout without backoff. A steady load has almost no variance. */
static u64 timeout_base(const struct flow *f)
{
	const u64 margin = max(f->srtt / 4, 4 * f->rttvar);

	return f->srtt ? max(f->srtt + margin, timeout_min(f)) : f->cluster->cfg.t_base;
}

u64 pbft_flow_timeout_now(const struct flow *f)
{
	const u64 t = timeout_base(f);

	if (t >= timeout_max(f) >> f->backoff)
		return timeout_max(f);
	return t << f->backoff;
}

/*
 * Return the retransmission timeout, plus up to 1/8 of jitter so that clients do not synchronize.
 */
u64 pbft_flow_timeout(struct flow *f)
{
	u64 t = pbft_flow_timeout_now(f);

	return t + channel_random(f->channel, t / 8);
}

void pbft_flow_restart_timer(struct flow *f, struct slot *s, u64 now)
{
	s->resend_at = now + pbft_flow_timeout(f);
	s->resend_early_at = 0;
}

void pbft_flow_repeat_soon(const struct flow *f, struct slot *s, u64 now)
{
	s->resend_at = min(s->resend_at, now + timeout_min(f));
}

/*
 * Call this when a reply to the request in @s arrives, or a fragment that may belong to one. The
 * remaining replies and fragments are then probably in transit or lost. So ignore the backoff, and
 * retransmit early if nothing more arrives within timeout_base().
 *
 * A Byzantine replica can reply at any time. The regular retransmission is therefore never
 * postponed, and a request gets at most EARLY_MAX early ones.
 */
void pbft_flow_partly_answered(const struct flow *f, struct slot *s, u64 now)
{
	const u64 base = timeout_base(f);

	if (!s->resend_early_at) {
		if (s->resend_at < now + 2 * base || s->early_resends == EARLY_MAX)
			return;
		s->early_resends++;
	}
	s->resend_early_at = now + base;
}

static void measured(struct flow *f, u64 rtt)
{
	u64 diff;

	if (!f->srtt) {
		f->srtt = rtt;
		f->rttvar = rtt / 2;
		return;
	}
	diff = rtt > f->srtt ? rtt - f->srtt : f->srtt - rtt;
	f->rttvar += diff / 4 - f->rttvar / 4;
	f->srtt += rtt / 8 - f->srtt / 8;
}

void pbft_flow_decided(struct flow *f, struct slot *s, u64 now)
{
	u32 bytes = slot_bytes(f, s);

	/*
	 * Take no round-trip sample from a retransmitted request, because the reply may be for
	 * either copy (Karn's rule). Also take none if another request was retransmitted meanwhile,
	 * because this request may have been held up behind the lost one.
	 */
	if (!s->to_all && s->first_sent > f->resent_at)
		measured(f, now - s->first_sent);
	if (!s->to_all && slot_is_fragmented(f, s))
		pbft_send_pace_delivered(f, s, now);
	f->overdue = f->expected && now - s->first_sent > pbft_flow_overdue_after(f);
	f->session->round_trip = min(f->session->round_trip, now - s->first_sent);
	/* Keep one doubling until there is a sample, or a timeout that is too short would never grow. */
	if (f->backoff > (s->first_sent <= f->resent_at))
		f->backoff--;
	if (f->window >= f->threshold)
		bytes = (u64)bytes * WINDOW_MIN / f->window;
	f->window = min(f->window + bytes, (u32)WINDOW_MAX);
}

/* Double the timeout and halve the congestion window, at most once per timeout period. */
void pbft_flow_back_off(struct flow *f, u64 now)
{
	if (now < f->backoff_at)
		return;
	f->backoff_at = now + pbft_flow_timeout_now(f);
	if (f->backoff < BACKOFF_MAX)
		f->backoff++;
	f->threshold = max(f->window / 2, (u32)WINDOW_MIN);
	f->window = f->threshold;
	/* Send a HELLO, because the replicas may have lost this client's address. */
	pbft_session_hello(f->session, all_replicas(f->accept));
}
