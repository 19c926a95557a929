// SPDX-License-Identifier: GPL-2.0
/*
 * Read-only operations (protocol.rst, "Reads"). Every replica answers from its own state, and the
 * client accepts the result on which a quorum agrees. If no quorum can agree, the client submits the
 * read as an ordered operation. If replies are only missing, it repeats the read (read_repeat.c).
 *
 * A client that reads often asks only the quorum that answered first the last time. It asks the
 * other replicas as soon as that quorum disagrees or is slow. It also sends an occasional read to
 * all, so that it finds faster replicas and keeps measuring the round-trip time.
 */
#include "priv.h"

/* A client sends this many reads to all replicas before it starts to ask only a quorum. */
#define READS_TO_ALL	256
/*
 * A read first goes to one quorum only. The client waits at least this long before it asks the
 * other replicas too. A shorter timer would make the kernel reprogram the hardware timer at each
 * sleep, which costs more than sending a datagram.
 */
#define QUORUM_WAIT	(10 * NSEC_PER_MSEC)
/*
 * Reads go first to one quorum of replicas. That quorum counts as slow if a read takes longer than
 * twice the usual round-trip time plus QUORUM_SLACK.
 */
#define QUORUM_SLACK	NSEC_PER_MSEC

void pbft_read_order(struct flow *f, struct slot *s)
{
	s->state = SLOT_ORDER;
	f->to_order |= BIT_ULL(s->index - FIRST_READ);
}

/* ---- choosing the replicas ------------------------------------------------ */

/* A bulk read goes to all replicas, so that no single one can delay its quorum. */
static void send_read(struct flow *f, struct slot *s, u64 now)
{
	const u64 t_base = f->cluster->cfg.t_base;
	const bool to_all = !f->read_quorum || s->waits || f->audit->thorough || s->t <= READS_TO_ALL ||
			    is_bulk(s) || now - f->read_all_at >= t_base / 40 ||
			    now < f->read_all_until;

	s->state = SLOT_SENT;
	s->first_sent = now;
	s->measures = to_all && !s->waits;
	s->read = (struct read_progress){ .beside = s->read.beside };
	pbft_read_begin(f, s, to_all ? all_replicas(f->accept) : f->read_quorum, now);
	if (s->waits)
		s->resend_at += t_base * 3 / 4;
	else if (to_all)
		f->read_all_at = now;
	else
		s->resend_at = min(s->resend_at, now + max_t(u64, 2 * f->read_rtt, QUORUM_WAIT));
}

/*
 * Record which @quorum answered a read first, and how long it took. Only reads that were sent to
 * all replicas update the estimated round-trip time, so that a slow quorum cannot raise it.
 */
static void record_quorum(struct flow *f, const struct slot *s, u64 quorum, u64 now)
{
	/* The time of a repeated read may be due to loss, and would raise its own timeout without end. */
	const u64 took = min(now - s->first_sent, s->read.repeats ? pbft_read_timeout(f) : U64_MAX);

	if (!s->measures) {
		if (!s->waits && took > 2 * f->read_rtt + QUORUM_SLACK)
			f->read_all_until = now + 10 * QUORUM_WAIT;
		return;
	}
	f->read_quorum = quorum;
	f->read_rtt = f->read_rtt || s->read.repeats ? (7 * read_round_trip(f) + took) / 8 : took;
}

/* ---- accepting a result --------------------------------------------------- */

/*
 * Handle a reply to a long poll, a read that replicas may leave unanswered for up to half of the
 * setting Timeout. Once a correct replica has answered, the others should follow soon, so shorten
 * the read's timeout. Also update flow.batch, the last batch known to be committed. Both steps need
 * f + 1 replies, so that Byzantine replicas alone cannot cause them.
 */
static void waiting_read_voted(struct flow *f, struct slot *s, bool agreed, u64 now)
{
	const u64 spread = agreed ? 0 : f->cluster->cfg.t_base / 4;
	u64 seq[PBFT_N_MAX], given = 0, answered = 0;

	for (u32 i = 0; i < f->n; i++) {
		const struct vote *v = &s->ballot.votes[i];

		seq[i] = v->seq;
		given |= (u64)v->given << i;
		answered |= (u64)(v->given && v->status != PBFT_ST_ORDER) << i;
	}
	if (pbft_has_honest(&f->accept->voters, given))
		f->batch = pbft_honest_bound(&f->accept->voters, given, seq);
	if (pbft_has_honest(&f->accept->voters, answered))
		s->resend_at = min(s->resend_at, now + spread + pbft_read_timeout(f));
}

/* Once replies differ, do not wait for a replica that has lately left such a read unanswered. */
static u64 awaited(const struct flow *f, const struct slot *s, const struct read_tally *t, u64 now)
{
	u64 who = t->missing;

	for (u32 i = 0; t->differing && !is_bulk(s) && i < f->n; i++)
		who &= ~((u64)(now < f->peers[i].absent_until) << i);
	return who;
}

void pbft_read_voted(struct flow *f, struct slot *s, u64 now, struct outcome *o)
{
	const struct read_tally t = pbft_ballot_tally(f->accept, &s->ballot, s->asked);
	const struct body *body = t.agreed ? pbft_ballot_body(&s->ballot, &t.best->digest) : NULL;

	if (s->waits)
		waiting_read_voted(f, s, t.agreed, now);
	if (t.agreed)
		pbft_audit_agreed(f->audit, &(struct agreement){
			request_of(s), &s->ballot, t.agreeing, body, s->asked, s->read.agreed_at,
		}, now);
	/* The audit may have called the program, which may have closed the client. */
	if (s->state != SLOT_SENT)
		return;
	if (t.agreed && !s->read.agreed_at) {
		if (s->read.repeats == s->read.unanswered && !reads_rest(f))
			record_quorum(f, s, t.agreeing, now);
		s->read.agreed_at = now;
	}
	if (body) {
		pbft_read_delivered(f, s, body, now);
		pbft_flow_release(f, s);
		set_result(o, s, t.best->status, body->bytes.data, body->bytes.len);
		return;
	}
	if (!pbft_read_await_body(f, s, &t, now))
		pbft_read_order(f, s);
	if (t.agreed || pbft_is_quorum(&f->accept->voters, t.agreeing | awaited(f, s, &t, now)) ||
	    pbft_read_ask_others(f, s, now) || pbft_read_disputed(f, s, &t, now))
		return;
	if (t.refusing)
		*o = (struct outcome){ .kind = OUTCOME_REFUSED, .slot = s };
	else
		pbft_read_order(f, s);
}

/* ---- timers ----------------------------------------------------------------- */

void pbft_read_pump(struct flow *f, u64 now)
{
	for (struct slot *s = read_slot(f, 0), *end = s + f->reads_used; s < end; s++)
		if (s->state == SLOT_QUEUED)
			send_read(f, s, now);
}

void pbft_read_expire(struct flow *f, u64 now)
{
	for (struct slot *s = read_slot(f, 0), *end = s + f->reads_used; s < end; s++)
		if (s->state == SLOT_SENT && now >= slot_resend_due(s) && !pbft_read_overdue(f, s, now))
			pbft_read_order(f, s);
}

u64 pbft_read_deadline(const struct flow *f)
{
	u64 at = U64_MAX;

	for (const struct slot *s = f->slots + FIRST_READ, *end = s + f->reads_used; s < end; s++) {
		if (s->state == SLOT_QUEUED && !f->session->held)
			return 0;
		if (s->state == SLOT_SENT)
			at = min(at, slot_resend_due(s));
	}
	return at;
}
