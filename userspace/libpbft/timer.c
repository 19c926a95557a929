// SPDX-License-Identifier: GPL-2.0
/*
 * The client's retransmission timer and congestion control.
 *
 * The timeout follows the measured latency as in RFC 6298. It doubles while retransmissions
 * fail, and decreases step by step with successes. A congestion window bounds the bytes in
 * flight, so that a burst of large operations does not overrun the replicas' sockets. The
 * window grows as operations are decided, and halves on loss.
 */
#include "core/base/pace.h"
#include "core/base/report.h"
#include "pack.h"

#define MIN_TIMEOUT	(5 * NSEC_PER_MSEC)
#define WINDOW_START	(64 * 1024)
#define WINDOW_MIN	(16 * 1024)
#define WINDOW_MAX	(1024 * 1024)
#define BACKOFF_MAX	16
/*
 * How many times a fragmented request is retransmitted unchanged, so that a replica can reassemble
 * it from the fragments of different copies. See retransmit().
 */
#define UNCHANGED_MAX	2
/*
 * A request is retransmitted early if only some of its replies or fragments have arrived, but at
 * most this many times. See pbft_client_partly_answered().
 */
#define EARLY_MAX	8
#define HELLO_INTERVAL	(10 * NSEC_PER_SEC)

void pbft_client_timer_init(struct pbft_client *c, u64 now)
{
	c->window = WINDOW_START;
	c->threshold = WINDOW_MAX;
	pbft_client_hold(c, now);
}

/* ---- overdue requests ----------------------------------------------- */

void pbft_client_expect(struct pbft_client *c, u32 replica, u8 flags)
{
	if (!((c->reply_flags[replica] ^ flags) >> PBFT_REPLY_EXPECTED_SHIFT))
		return;
	c->reply_flags[replica] = flags;
	c->expected = pbft_expected_by(&c->voters, c->reply_flags);
}

/*
 * Return the time after which a request also goes to the backups, so that they can time the
 * primary. Unlike the retransmission timeout, it does not grow with the latency of operations,
 * which the primary controls.
 */
u64 pbft_client_overdue_after(const struct pbft_client *c)
{
	return c->round_trip + (c->expected ?: pbft_expected_default(&c->cluster->cfg));
}

/* ---- the retransmission timeout ------------------------------------- */

u64 pbft_client_random(struct pbft_client *c, u64 limit)
{
	u64 z = c->rng += 0x9e3779b97f4a7c15ull;	/* splitmix64 */

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ z >> 27) * 0x94d049bb133111ebull;
	z ^= z >> 31;
	return limit ? z % limit : 0;
}

/*
 * Return the maximum retransmission timeout. The client discards replies that are older than the
 * setting TimeoutMax. Stay below TimeoutMax, so that replies received before and after a
 * retransmission can be counted together.
 */
static u64 timeout_max(const struct pbft_client *c)
{
	u64 t_max = c->cluster->cfg.t_max;

	return min(t_max - t_max / 4, 8 * c->cluster->cfg.t_base);
}

static u64 timeout_min(const struct pbft_client *c)
{
	return max_t(u64, c->cluster->cfg.t_base / 32, MIN_TIMEOUT);
}

/* Return the retransmission timeout without backoff. A steady load has almost no variance. */
static u64 timeout_base(const struct pbft_client *c)
{
	const u64 margin = max(c->srtt / 4, 4 * c->rttvar);

	return c->srtt ? max(c->srtt + margin, timeout_min(c)) : c->cluster->cfg.t_base;
}

static u64 timeout_now(const struct pbft_client *c)
{
	const u64 t = timeout_base(c);

	if (t >= timeout_max(c) >> c->backoff)
		return timeout_max(c);
	return t << c->backoff;
}

/*
 * Return the retransmission timeout, plus up to 1/8 of jitter so that clients do not synchronize.
 */
u64 pbft_client_timeout(struct pbft_client *c)
{
	u64 t = timeout_now(c);

	return t + pbft_client_random(c, t / 8);
}

void pbft_client_restart_timer(struct pbft_client *c, struct slot *s, u64 now)
{
	s->resend_at = now + pbft_client_timeout(c);
	s->resend_early_at = 0;
}

void pbft_client_repeat_soon(const struct pbft_client *c, struct slot *s, u64 now)
{
	s->resend_at = min(s->resend_at, now + timeout_min(c));
}

/*
 * Call this when enough replicas have answered, but the replica chosen to send the full result has
 * not, and may be down. If no round trip has been measured yet, the retransmission timeout is long,
 * so schedule an earlier retransmission.
 */
void pbft_client_await_body(const struct pbft_client *c, struct slot *s, u64 now)
{
	if (!c->srtt)
		pbft_client_repeat_soon(c, s, now);
}

/*
 * Call this when a reply to the request in @s arrives, or a fragment that may belong to one. The
 * remaining replies and fragments are then probably in transit or lost. So ignore the backoff, and
 * retransmit early if nothing more arrives within timeout_base().
 *
 * A Byzantine replica can reply at any time. The regular retransmission is therefore never
 * postponed, and a request gets at most EARLY_MAX early ones.
 */
void pbft_client_partly_answered(const struct pbft_client *c, struct slot *s, u64 now)
{
	const u64 base = timeout_base(c);

	if (!s->resend_early_at) {
		if (s->resend_at < now + 2 * base || s->early_resends == EARLY_MAX)
			return;
		s->early_resends++;
	}
	s->resend_early_at = now + base;
}

static void measured(struct pbft_client *c, u64 rtt)
{
	u64 diff;

	if (!c->srtt) {
		c->srtt = rtt;
		c->rttvar = rtt / 2;
		return;
	}
	diff = rtt > c->srtt ? rtt - c->srtt : c->srtt - rtt;
	c->rttvar += diff / 4 - c->rttvar / 4;
	c->srtt += rtt / 8 - c->srtt / 8;
}

void pbft_client_decided(struct pbft_client *c, struct slot *s, u64 now)
{
	u32 bytes = slot_bytes(c, s);

	/*
	 * Take no round-trip sample from a retransmitted request, because the reply may be for
	 * either copy (Karn's rule). Also take none if another request was retransmitted meanwhile,
	 * because this request may have been held up behind the lost one.
	 */
	if (!s->to_all && s->first_sent > c->resent_at)
		measured(c, now - s->first_sent);
	if (!s->to_all && slot_is_fragmented(c, s))
		pbft_send_pace_delivered(c, s, now);
	c->overdue = c->expected && now - s->first_sent > pbft_client_overdue_after(c);
	c->round_trip = min(c->round_trip, now - s->first_sent);
	/* Keep one doubling until there is a sample, or a timeout that is too short would never grow. */
	if (c->backoff > (s->first_sent <= c->resent_at))
		c->backoff--;
	if (c->window >= c->threshold)
		bytes = (u64)bytes * WINDOW_MIN / c->window;
	c->window = min(c->window + bytes, (u32)WINDOW_MAX);
}

/* Double the timeout and halve the congestion window, at most once per timeout period. */
static void back_off(struct pbft_client *c, u64 now)
{
	if (now < c->backoff_at)
		return;
	c->backoff_at = now + timeout_now(c);
	if (c->backoff < BACKOFF_MAX)
		c->backoff++;
	c->threshold = max(c->window / 2, (u32)WINDOW_MIN);
	c->window = c->threshold;
	/* Send a HELLO, because the replicas may have lost this client's address. */
	pbft_client_hello(c, all_replicas(c));
}

static bool has_reply(const struct pbft_client *c, const struct slot *s)
{
	for (u32 i = 0; i < c->n; i++)
		if (s->votes[i].given)
			return true;
	return false;
}

/*
 * Retransmit a request to all replicas, and ask each for the full result. Do not back off if only
 * the full result is missing, because then only the replica that was to send it has failed.
 *
 * Asking every replica for the full result (PBFT_REPLIER_ALL) changes the request's bytes, and
 * fragments of different versions of a request cannot be combined. An unanswered fragmented request
 * therefore stays unchanged for UNCHANGED_MAX retransmissions, so that its fragments complete those
 * of the earlier copies. It must change after that, because replicas recognize a retransmission by
 * PBFT_REPLIER_ALL, and only then relay it to the primary at once.
 */
static void retransmit(struct pbft_client *c, struct slot *s, u64 now)
{
	pbft_client_expire_votes(c, s, now);
	if (!s->body_asked_at && pbft_client_lacks_body(c, s)) {
		s->body_asked_at = now;
		if (slot_has_replier(s))
			c->peers[s->replier].avoid_until = now + AVOID_NS;
	} else {
		const u64 executed = pbft_client_reported_by_quorum(c, offsetof(struct pbft_report, executed));

		if (s->t == c->oldest && !s->resend_early_at &&
		    pbft_client_check_session(c, executed, false, now))
			return;
		back_off(c, now);
		if (s->t == c->oldest && slot_is_fragmented(c, s))
			pbft_send_pace_lost(c, s, timeout_now(c), now);
		pbft_client_query_health(c, s, now);
		c->resent_at = now;
	}
	c->stats.retransmits++;
	s->to_all = true;
	if (slot_has_replier(s) &&
	    (!slot_is_fragmented(c, s) || has_reply(c, s) ||
	     ++s->unchanged_resends > UNCHANGED_MAX))
		s->sealed = false;
	pbft_client_transmit(c, s, now);
}

/*
 * Must the retransmission of @s be postponed? A replica reassembles at most PBFT_REASM_SLOTS of our
 * fragmented requests at a time. If we kept retransmitting more requests, they would evict each
 * other before their lost fragments arrived. So only the oldest PBFT_REASM_SLOTS fragmented
 * requests are retransmitted more than once. Call this for each sent request in order; *@fragmented
 * counts the fragmented requests so far.
 */
static bool must_wait_for_reassembly(const struct pbft_client *c, const struct slot *s,
				     u32 *fragmented, u64 now)
{
	if (!slot_is_fragmented(c, s))
		return false;
	/* A request that blocks the client is also sent in a version that asks for digests. */
	*fragmented += pbft_client_is_blocked_by(c, s, now) ? 2 : 1;
	return *fragmented > PBFT_REASM_SLOTS && s->to_all;
}

/* Handle all expired timers. Callbacks may submit operations meanwhile. */
void pbft_client_expire(struct pbft_client *c, u64 now)
{
	u64 t, end = c->next_t;
	u32 fragmented = 0;

	c->listened = true;
	if (c->reading)
		pbft_client_read_expire(c, now);
	for (t = c->oldest; t < end; t++) {
		struct slot *s = slot_of(c, t);

		if (s->t == t && s->state == SLOT_SENT && s->paced.left) {
			fragmented++;
		} else if (s->t == t && s->state == SLOT_SENT) {
			const bool must_wait = must_wait_for_reassembly(c, s, &fragmented, now);

			if (now >= slot_resend_due(s) && must_wait)
				pbft_client_restart_timer(c, s, now);
			else if (now >= slot_resend_due(s))
				retransmit(c, s, now);
			else if (s->copy_at && now >= s->copy_at)
				pbft_client_copy(c, s, now);
		}
		if (s->t == t && s->state != SLOT_FREE && has_expired(&s->callback, now))
			pbft_slot_finish(c, s, -ETIMEDOUT, 0, NULL, 0);
	}
	if (c->parts)
		pbft_packer_expire(c, now);
}

/* ---- HELLO ---------------------------------------------------------- */

/*
 * The answers may be for any copy of the HELLO, so time them from the first. An estimate that is too
 * long is soon corrected by the operations. One that is too short would have every read repeated.
 */
void pbft_client_hello_acked(struct pbft_client *c, u32 replica, u64 now)
{
	if (!pbft_is_quorum(&c->voters, c->accepted) &&
	    pbft_is_quorum(&c->voters, c->accepted | BIT_ULL(replica)) && now > c->hello_first_sent)
		c->round_trip = min(now - c->hello_first_sent, c->cluster->cfg.t_base / 4);
	c->hello_wait &= ~(1ull << replica);
	c->accepted |= BIT_ULL(replica);
	pbft_client_outbid(c);
	if (!c->newest && pbft_has_survivor(&c->voters, client_accepted_by(c))) {
		c->newest = c->hello_session;
		c->newest_at = now;
	}
	if (c->hello_wait)
		return;
	c->hello_interval = c->cluster->cfg.t_base;
	c->hello_at = now + HELLO_INTERVAL;
}

/*
 * Return when the next HELLO is due. While requests wait for HELLO-ACKs, repeat it quickly, because
 * a replica that has just started drops messages for a moment. The pause then grows to a third of
 * the time spent waiting.
 */
u64 pbft_client_hello_due(const struct pbft_client *c)
{
	u64 pause = max(c->cluster->cfg.t_base / 50, (c->hello_sent - c->held_since) / 3);

	return c->held ? c->hello_sent + min(pause, c->cluster->cfg.t_base) : c->hello_at;
}

/* Operations that are held back may time out too, so ask for the reports that explain it. */
static void query_health_while_held(struct pbft_client *c, u64 now)
{
	if (!c->held || now - c->held_since < c->cluster->cfg.t_base / 2)
		return;
	if (c->oldest != c->next_t)
		pbft_client_query_health(c, slot_of(c, c->oldest), now);
	else if (c->reads[0].state != SLOT_FREE)
		pbft_client_query_health(c, &c->reads[0], now);
}

/*
 * While operations are outstanding, repeat HELLO to the replicas that have not answered it.
 * Also repeat it to all replicas periodically, because a restarted replica has lost the
 * client's address.
 */
static void repeat_hello(struct pbft_client *c, u64 now)
{
	if (!client_waits(c) || now < pbft_client_hello_due(c))
		return;
	pbft_client_check_port(c, now);
	if (c->held && still_counts(c, c->hello_first_sent, now)) {
		/*
		 * Repeat the same HELLO, so that late answers to the earlier copy still count. Wait
		 * until the socket has been emptied, because it may hold those answers.
		 */
		if (!c->transport->rx_drained)
			return;
		pbft_client_resend_hello(c, c->hello_wait);
		if (!pbft_is_quorum(&c->voters, client_accepted_by(c)))
			pbft_subclient_unanswered(c, now);
		query_health_while_held(c, now);
		return;
	}
	if (!c->hello_wait)
		c->hello_wait = all_replicas(c);
	pbft_client_hello(c, c->hello_wait);
	c->hello_at = now + c->hello_interval;
	c->hello_interval = min(2 * c->hello_interval, (u64)HELLO_INTERVAL);
}

/*
 * Send a HELLO to each replica that has been silent while others answered, at growing intervals. It
 * may have restarted and forgotten our address. That goes unnoticed while the other replicas'
 * replies suffice, but requests would time out once a second replica restarts. A gap of up to two
 * round trips does not count as silence, because a slow replica may reply only during the next
 * operation.
 */
static void hello_to_silent(struct pbft_client *c, u64 now)
{
	const u64 base = c->cluster->cfg.t_base, least = max_t(u64, base / 32, MIN_TIMEOUT);
	const u64 silence = max(least, 2 * c->srtt);
	u64 latest = 0, silent = 0, pause = base;

	if (now < c->recheck_at || !client_waits(c))
		return;
	for (u32 i = 0; i < c->n; i++)
		latest = max(latest, c->peers[i].seen_at);
	for (u32 i = 0; i < c->n; i++) {
		const u64 at = c->peers[i].seen_at;

		/* Skip replicas that have never answered, because repeat_hello() handles them. */
		if (!at || latest - at < silence)
			continue;
		silent |= BIT_ULL(i);
		pause = min(pause, (latest - at) / 8);
	}
	c->recheck_at = now + (silent ? max(pause, silence) : least);
	if (!silent)
		return;
	/*
	 * Forget which replicas have reported a newer session, so that reports from replicas that
	 * were faulty at different times cannot add up to f + 1.
	 */
	c->replaced = 0;
	c->busy = 0;
	pbft_client_resend_hello(c, silent);
}

/* ---- first transmission --------------------------------------------- */

bool pbft_client_may_send(const struct pbft_client *c, const struct slot *s)
{
	/* No request overtakes the fragments of an earlier one. */
	return !c->pace.busy && (!c->flight || c->flight + slot_bytes(c, s) <= c->window);
}

/*
 * Hold back requests until the replicas have answered a HELLO. Their answers tell the client which
 * replica is the primary, and whether there is a newer session. Without them the first request
 * would go to the primary of view 0, and would be delayed by a timeout if that replica is down.
 */
void pbft_client_hold(struct pbft_client *c, u64 now)
{
	c->hello_wait = all_replicas(c);
	c->hello_interval = c->cluster->cfg.t_base;
	c->hello_at = now + c->hello_interval;
	c->newest = 0;
	c->held = true;
	c->held_since = now;
}

/*
 * Have enough replicas accepted the HELLO? Until then the others may yet refuse the session, after
 * which only requests that were never sent can go on in another one. So wait for as many as a
 * request needs to complete anyway: f + 1, or a quorum with ReadOnly.
 *
 * Also wait for a quorum if a replica has refused the HELLO, because another id may do better.
 */
static bool is_accepted(const struct pbft_client *c)
{
	if (c->cluster->cfg.read_only || (c->replaced && client_may_move(c)))
		return pbft_is_quorum(&c->voters, client_accepted_by(c));
	return c->newest;
}

/*
 * Return the time until which requests are held back while we wait for HELLO-ACKs. Once enough
 * replicas have accepted the HELLO, wait only briefly, because the others may be down.
 */
u64 pbft_client_held_until(const struct pbft_client *c)
{
	return is_accepted(c) ? c->newest_at + c->cluster->cfg.t_base / 10 : U64_MAX;
}

static bool still_held(struct pbft_client *c, u64 now)
{
	bool primary = !(c->hello_wait >> c->view % c->n & 1);

	if (c->held && is_accepted(c) &&
	    ((primary && !pbft_has_survivor(&c->voters, c->hello_wait)) ||
	     now >= pbft_client_held_until(c)))
		c->held = false;
	return c->held;
}

void pbft_client_pump(struct pbft_client *c, u64 now)
{
	bool held;

	/*
	 * Send nothing before the socket has been read once, because HELLO-ACKs may be waiting
	 * there if the program has not polled since it opened the client.
	 */
	if (!c->listened)
		return;
	pbft_subclient_renew(c, now);
	held = still_held(c, now);
	repeat_hello(c, now);
	if (held)
		return;
	hello_to_silent(c, now);
	if (c->reading || c->parts)
		pbft_client_read_pump(c, now);
	if (c->parts)
		pbft_pack_pump(c, now);
	pbft_send_pace_pump(c, now);
	for (; c->first_unsent < c->next_t; c->first_unsent++) {
		struct slot *s = slot_of(c, c->first_unsent);

		if (s->state != SLOT_QUEUED)
			continue;
		if (!pbft_client_may_send(c, s))
			break;
		s->state = SLOT_SENT;
		s->first_sent = now;
		c->last_sent_t = max(c->last_sent_t, s->t);
		c->flight += slot_bytes(c, s);
		pbft_client_transmit(c, s, now);
		pbft_send_pace_pump(c, now);
	}
}
