// SPDX-License-Identifier: GPL-2.0
/* Acts on the replicas' answers to a HELLO, and repeats it when that is due. */
#include "core/base/subclient.h"
#include "session.h"

#define HELLO_INTERVAL	(10 * NSEC_PER_SEC)
#define SILENCE_MIN	(5 * NSEC_PER_MSEC)
#define RENEW_NS	(PBFT_LEASE_NS / 3)
/*
 * If the lease on the client's id has not been renewed for this long, new requests are held back
 * until the replicas have confirmed a renewal.
 */
#define CONFIRM_NS	(PBFT_LEASE_NS / 2)

/* Return the replicas that have accepted the client's HELLO. */
static u64 accepted_by(const struct session *s)
{
	return vouched(s->accept, all_replicas(s->accept) & ~s->hello_wait);
}

/* ---- changing the number or the id ----------------------------------------------------- */

void pbft_session_restart(struct session *s, u64 now)
{
	s->hello_floor = 0;
	pbft_session_hold(s, now);
	pbft_session_hello(s, s->hello_wait);
}

void pbft_session_renew(struct session *s, u64 now)
{
	s->begun = false;
	s->attempt = 0;
	pbft_session_next_number(s, 0);
	pbft_session_restart(s, now);
}

/* A request in flight may have executed, and would execute again if it were resent under another id. */
static bool may_move(const struct session *s, const struct activity *act)
{
	return s->sub.enabled && !act->in_flight;
}

enum session_event pbft_session_move(struct session *s, const struct activity *act, u64 now)
{
	if (!may_move(s, act))
		return SESSION_GOES_ON;
	if (!pbft_subclient_next(s))
		return SESSION_NO_ID;
	pbft_session_renew(s, now);
	return SESSION_RENEWED;
}

/* f + 1 replicas have refused the HELLO. Go on under another number or id if that is safe. */
static enum session_event refused(struct session *s, const struct activity *act, u64 now)
{
	/*
	 * If our session has been in use, or if the replicas have accepted an earlier HELLO of it,
	 * then the newer session belongs to another program that has since taken over the client
	 * id. Do not take the id back.
	 */
	s->begun |= act->has_sent || (s->newest && s->newest < s->hello_session);
	if (!s->begun && !(s->busy && may_move(s, act)) &&
	    pbft_session_next_number(s, pbft_session_known_number(s))) {
		pbft_session_restart(s, now);
		return SESSION_RESTARTED;
	}
	return pbft_session_move(s, act, now) ?: SESSION_STALE;
}

/* ---- answers --------------------------------------------------------------------------- */

/*
 * May a request in flight still complete? A correct replica refuses us even if another machine was
 * the first only there, and in the crash model one refusal is credible. The remaining replicas may
 * be down, so wait for them only for TimeoutMax.
 */
static bool may_complete(const struct session *s, const struct activity *act, u64 now)
{
	const struct accept *a = s->accept;

	return act->in_flight && pbft_is_quorum(&a->voters, all_replicas(a) & ~s->replaced) &&
	       still_counts(a, act->in_flight_since, now);
}

/*
 * Handle a HELLO-ACK in which a replica reports a newer session of this client. That replica will
 * send no more replies to our session. Act only when f + 1 replicas report this in answer to the
 * same HELLO, so that at least one of them is correct.
 */
static enum session_event on_replaced(struct session *s, const struct pbft_head *head,
				      const struct activity *act, u64 now)
{
	const struct accept *a = s->accept;

	if (!still_counts(a, s->hello_first_sent, now))
		return SESSION_GOES_ON;
	s->known[head->sender] = head->view;
	s->replaced |= BIT_ULL(head->sender);
	s->busy |= (u64)(head->seq == PBFT_HELLO_BUSY) << head->sender;
	if (pbft_has_honest(&a->voters, vouched(a, s->replaced)) && !may_complete(s, act, now))
		return refused(s, act, now);
	pbft_session_outbid(s);
	return SESSION_GOES_ON;
}

/*
 * The answers may be for any copy of the HELLO, so time them from the first. An estimate that is too
 * long is soon corrected by the operations. One that is too short would have every read repeated.
 */
static void on_accepted(struct session *s, u32 replica, u64 now)
{
	const struct pbft_voters *voters = &s->accept->voters;

	if (!pbft_is_quorum(voters, s->accepted) &&
	    pbft_is_quorum(voters, s->accepted | BIT_ULL(replica)) && now > s->hello_first_sent)
		s->round_trip = min(now - s->hello_first_sent, session_config(s)->t_base / 4);
	s->hello_wait &= ~(1ull << replica);
	s->accepted |= BIT_ULL(replica);
	pbft_session_outbid(s);
	if (!s->newest && pbft_has_survivor(voters, accepted_by(s))) {
		s->newest = s->hello_session;
		s->newest_at = now;
	}
	if (s->hello_wait)
		return;
	s->hello_interval = session_config(s)->t_base;
	s->hello_at = now + HELLO_INTERVAL;
}

enum session_event pbft_session_acked(struct session *s, const struct pbft_hello_ack *m,
				      const struct pbft_head *head, const struct activity *act,
				      u64 now)
{
	/* Ignore a HELLO-ACK that answers an earlier HELLO or is a replay. */
	if (le64_to_cpu(m->session) != s->hello_session)
		return SESSION_GOES_ON;
	if (head->seq == PBFT_HELLO_REPLACED || head->seq == PBFT_HELLO_BUSY)
		return on_replaced(s, head, act, now);
	pbft_accept_view(s->accept, head->sender, head->view, now);
	on_accepted(s, head->sender, now);
	return SESSION_GOES_ON;
}

/* ---- holding requests back ------------------------------------------------------------- */

/*
 * Have enough replicas accepted the HELLO? Until then the others may yet refuse the session, after
 * which only requests that were never sent can go on in another one. So wait for as many as a
 * request needs to complete anyway: f + 1, or a quorum with ReadOnly.
 *
 * Also wait for a quorum if a replica has refused the HELLO, because another id may do better.
 */
static bool is_accepted(const struct session *s, const struct activity *act)
{
	if (session_config(s)->read_only || (s->replaced && may_move(s, act)))
		return pbft_is_quorum(&s->accept->voters, accepted_by(s));
	return s->newest;
}

/*
 * Return the time until which requests are held back while we wait for HELLO-ACKs. Once enough
 * replicas have accepted the HELLO, wait only briefly, because the others may be down.
 */
static u64 held_until(const struct session *s, const struct activity *act)
{
	return is_accepted(s, act) ? s->newest_at + session_config(s)->t_base / 10 : U64_MAX;
}

static bool may_release(const struct session *s, const struct activity *act, u64 now)
{
	const struct accept *a = s->accept;
	const bool primary = !(s->hello_wait >> a->view % a->voters.n & 1);

	return is_accepted(s, act) &&
	       ((primary && !pbft_has_survivor(&a->voters, s->hello_wait)) || now >= held_until(s, act));
}

/* ---- timers ---------------------------------------------------------------------------- */

/*
 * Renew the lease on the client's id if that is due. After a long idle period the lease may have
 * expired, and another machine may have taken the id. In that case hold back requests until the
 * replicas answer, because we can switch to another id only while no request is in flight.
 */
static void renew_lease(struct session *s, const struct activity *act, u64 now)
{
	if (!s->sub.enabled || now < s->sub.renewed_at + RENEW_NS)
		return;
	if (now >= s->sub.renewed_at + CONFIRM_NS && !act->in_flight)
		pbft_session_hold(s, now);
	pbft_session_hello(s, all_replicas(s->accept));
}

/*
 * Return when the next HELLO is due. While requests wait for HELLO-ACKs, repeat it quickly, because
 * a replica that has just started drops messages for a moment. The pause then grows to a third of
 * the time spent waiting.
 */
static u64 hello_due(const struct session *s)
{
	const u64 t_base = session_config(s)->t_base;

	if (!s->held)
		return s->hello_at;
	return s->hello_sent + min(max(t_base / 50, (s->hello_sent - s->held_since) / 3), t_base);
}

static enum session_event repeat_while_held(struct session *s, const struct activity *act, u64 now)
{
	const struct pbft_voters *voters = &s->accept->voters;
	const u64 t_base = session_config(s)->t_base;

	/*
	 * Repeat the same HELLO, so that late answers to the earlier copy still count. Wait
	 * until the socket has been emptied, because it may hold those answers.
	 */
	if (!s->channel->port->rx_drained)
		return SESSION_GOES_ON;
	pbft_session_resend_hello(s, s->hello_wait);
	/*
	 * If some replicas have granted our id to us, and others have granted it to another machine
	 * with the same key or know a newer session, try the next id.
	 */
	if (now - s->held_since > t_base && s->replaced && may_move(s, act) &&
	    !pbft_is_quorum(voters, accepted_by(s)) &&
	    pbft_is_quorum(voters, accepted_by(s) | s->replaced))
		return pbft_session_move(s, act, now);
	return now - s->held_since < t_base / 2 ? SESSION_GOES_ON : SESSION_UNANSWERED;
}

/*
 * While operations are outstanding, repeat HELLO to the replicas that have not answered it.
 * Also repeat it to all replicas periodically, because a restarted replica has lost the
 * client's address.
 */
static enum session_event repeat_hello(struct session *s, const struct activity *act, u64 now)
{
	pbft_session_check_port(s, now);
	if (s->held && still_counts(s->accept, s->hello_first_sent, now))
		return repeat_while_held(s, act, now);
	if (!s->hello_wait)
		s->hello_wait = all_replicas(s->accept);
	pbft_session_hello(s, s->hello_wait);
	s->hello_at = now + s->hello_interval;
	s->hello_interval = min(2 * s->hello_interval, (u64)HELLO_INTERVAL);
	return SESSION_GOES_ON;
}

/*
 * Send a HELLO to each replica that has been silent while others answered, at growing intervals. It
 * may have restarted and forgotten our address. That goes unnoticed while the other replicas'
 * replies suffice, but requests would time out once a second replica restarts. A gap of up to two
 * round trips does not count as silence, because a slow replica may reply only during the next
 * operation.
 */
static void hello_to_silent(struct session *s, u64 srtt, u64 now)
{
	const u64 base = session_config(s)->t_base, least = max_t(u64, base / 32, SILENCE_MIN);
	const u64 silence = max(least, 2 * srtt);
	u64 latest = 0, silent = 0, pause = base;

	for (u32 i = 0; i < s->channel->n; i++)
		latest = max(latest, s->channel->peers[i].seen_at);
	for (u32 i = 0; i < s->channel->n; i++) {
		const u64 at = s->channel->peers[i].seen_at;

		/* Skip replicas that have never answered, because repeat_hello() handles them. */
		if (!at || latest - at < silence)
			continue;
		silent |= BIT_ULL(i);
		pause = min(pause, (latest - at) / 8);
	}
	s->recheck_at = now + (silent ? max(pause, silence) : least);
	if (!silent)
		return;
	/*
	 * Forget which replicas have reported a newer session, so that reports from replicas that
	 * were faulty at different times cannot add up to f + 1.
	 */
	s->replaced = 0;
	s->busy = 0;
	pbft_session_resend_hello(s, silent);
}

enum session_event pbft_session_pump(struct session *s, const struct activity *act, u64 now)
{
	enum session_event event = SESSION_GOES_ON;

	if (act->waits)
		renew_lease(s, act, now);
	s->held = s->held && !may_release(s, act, now);
	if (act->waits && now >= hello_due(s))
		event = repeat_hello(s, act, now);
	if (act->waits && !s->held && now >= s->recheck_at)
		hello_to_silent(s, act->srtt, now);
	return event;
}

u64 pbft_session_deadline(const struct session *s, const struct activity *act)
{
	return s->held ? min(hello_due(s), held_until(s, act)) : s->hello_at;
}
