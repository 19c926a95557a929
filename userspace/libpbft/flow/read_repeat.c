// SPDX-License-Identifier: GPL-2.0
/*
 * Repeats an unordered read whose replies are lost or late (Documentation/internals/client.rst).
 * Ordering it would not help, because that needs the same replicas and the same links.
 *
 * A read has two timers. Until a quorum agrees, it is repeated to the replicas whose reply is missing.
 * The other timer waits for the one replica that sends the full result, the replier. That is asked
 * again while its fragments add up, and is replaced otherwise. Each kind of repetition has a bound,
 * after which the read is ordered after all.
 */
#include "priv.h"

#define REPEATS_MAX	16
/* The timeout doubles with each of these repetitions, so together they last about one Timeout. */
#define UNANSWERED_MAX	4
#define REPLIER_MAX	8	/* repetitions with one replier, which also has only one Timeout */
/* A result may come this much later than the quorum's digests, or one round trip if that is more. */
#define BODY_WAIT	(30 * NSEC_PER_MSEC)
#define FRAGMENT_WAIT	(10 * NSEC_PER_MSEC)	/* the least pause that ends a burst of fragments */
/* Random loss takes one or two fragments of a burst. A queue that overflows takes more. */
#define BURST_LOSS	3
#define BURST_MIN	3	/* even a short queue passes this many fragments of most bursts */
/* How long small reads are ordered after one has found no quorum in all its repetitions. */
#define TIMED_OUT_NS	(5 * NSEC_PER_SEC)

u64 pbft_read_timeout(const struct flow *f)
{
	return max(2 * read_round_trip(f), f->cluster->cfg.t_base / 32);
}

static void transmit(struct flow *f, struct slot *s, u64 to, u64 now)
{
	if (to & BIT_ULL(s->replier)) {
		s->last_sent = now;
		s->resend_early_at = 0;
		s->read.fragments_since = 0;
	}
	pbft_read_transmit(f, s, to);
	s->resend_at = now + min(pbft_read_timeout(f) << s->read.unanswered, f->cluster->cfg.t_base);
}

static void begin_round(struct flow *f, struct slot *s, u64 to, u64 repliers, u64 now)
{
	ballot_forget_votes(f->accept, &s->ballot);
	if (s->reasm)
		pbft_reasm_free(s->reasm);
	s->asked = 0;
	s->read.asked_replier = 0;
	s->read.agreed_at = 0;
	pbft_read_set_replier(f, s, pbft_read_repliers(f, repliers, now), now);
	transmit(f, s, to, now);
}

void pbft_read_begin(struct flow *f, struct slot *s, u64 to, u64 now)
{
	begin_round(f, s, to, to, now);
}

bool pbft_read_ask_others(struct flow *f, struct slot *s, u64 now)
{
	if (s->asked == all_replicas(f->accept))
		return false;
	f->read_quorum = 0;
	transmit(f, s, all_replicas(f->accept) & ~s->asked, now);
	return true;
}

/* The reads' own round trip grows with the losses that caused them to be repeated, so bound it. */
static u64 repetition_gap(const struct flow *f)
{
	return min(read_round_trip(f), 3 * f->session->round_trip) * PBFT_OP_MAX / f->bulk.bytes;
}

static bool may_repeat(struct flow *f, struct slot *s, u64 now)
{
	if (s->read.repeats == REPEATS_MAX)
		return false;
	s->read.repeats++;
	f->stats->retransmits++;
	if (is_bulk(s))
		f->bulk.repeat_at = now + repetition_gap(f);
	return true;
}

/* Ask all replicas anew, because the new replier's result may be newer than the others' digests. */
static bool start_over(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	if (!may_repeat(f, s, now))
		return false;
	begin_round(f, s, all_replicas(f->accept), t->agreeing & ~BIT_ULL(s->replier) ?: all_replicas(f->accept), now);
	return true;
}

/* Start over only once, because a result that changes all the time has to be ordered. */
static bool settle_dispute(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	if (s->read.disputed)
		return false;
	s->read.disputed = true;
	return start_over(f, s, t, now);
}

/* Replies to a bulk read differ only while a replica lags, and repeated ones by their age. */
bool pbft_read_disputed(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	return (is_bulk(s) || s->read.repeats) && settle_dispute(f, s, t, now);
}

/* ---- the full result ------------------------------------------------------------------ */

static u64 body_wait(const struct flow *f)
{
	return max_t(u64, read_round_trip(f), BODY_WAIT);
}

static bool has_begun(const struct slot *s)
{
	return s->read.fragments_since || s->read.asked_replier;
}

static bool is_body_due(const struct slot *s, u64 now)
{
	return s->resend_early_at && now >= s->resend_early_at;
}

static u64 due_since(const struct slot *s)
{
	return s->read.agreed_at ?: s->read.fragments_since ?: s->last_sent;
}

static void blame_replier(struct flow *f, const struct slot *s, u64 now)
{
	pbft_read_judge_replier(f, s->replier, now - due_since(s) + 2 * read_round_trip(f));
	f->peers[s->replier].avoid_until = now + AVOID_NS;
}

/* Is the replier's result all that the read lacks? */
static bool needs_replier(const struct flow *f, const struct slot *s, const struct read_tally *t)
{
	return t->agreed || (t->missing & BIT_ULL(s->replier) && has_begun(s) &&
			     pbft_is_quorum(&f->accept->voters, t->agreeing | BIT_ULL(s->replier)));
}

bool pbft_read_await_body(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	if (t->agreed && BIT_ULL(s->replier) & (t->differing | t->refusing)) {
		blame_replier(f, s, now);
		return settle_dispute(f, s, t, now);
	}
	if (!needs_replier(f, s, t))
		s->resend_early_at = s->ballot.votes[s->replier].given ? 0 : s->resend_early_at;
	else if (!s->resend_early_at)
		s->resend_early_at = now + (s->read.fragments_since ? 0 : body_wait(f));
	return true;
}

/*
 * On a slow link a burst takes long, and so may its pauses. A faulty replier can use that for half of
 * Timeout, but then counts as slow, and is no longer waited for.
 */
void pbft_read_fragment_arrived(struct flow *f, struct slot *s, u32 count, u64 now)
{
	struct read_progress *p = &s->read;
	const u64 most = f->slow_repliers & BIT_ULL(s->replier) ? body_wait(f) :
								  f->cluster->cfg.t_base / 2;
	u64 pause;

	if (!p->fragments_since) {
		p->fragments_since = now;
		p->fragments_missing = count;
		p->fragments_arrived = 0;
	}
	/* Other reads wait for this burst only while its sender would be judged for it. */
	if (!s->waits && p->fragments_missing && now < p->fragments_since + most) {
		f->flowing_at = now;
		f->flowing_sent = s->last_sent;
	}
	p->fragments_arrived++;
	p->fragments_missing -= !!p->fragments_missing;
	pause = max_t(u64, (read_round_trip(f) + now - p->fragments_since) / 2, FRAGMENT_WAIT);
	s->resend_early_at = min(now + pause, p->fragments_since + most);
}

/*
 * Behind a short queue a result needs many bursts. So the repetitions do not count while their bursts
 * are of some length and bring new fragments. The replier's time stays limited.
 */
static void note_new_fragments(struct slot *s)
{
	struct read_progress *p = &s->read;
	u32 held = 0;

	for (u32 i = 0; s->reasm && i < PBFT_REASM_SLOTS; i++)
		held = max(held, s->reasm->slot[i].buf ? s->reasm->slot[i].got : 0);
	if (held > p->fragments_held && p->fragments_arrived >= BURST_MIN && p->asked_replier > 1) {
		p->repeats -= p->asked_replier - 1;
		p->asked_replier = 1;
	}
	p->fragments_held = held;
}

static bool body_overdue(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	const struct read_progress *p = &s->read;
	const bool adds_up = has_begun(s) && p->asked_replier < REPLIER_MAX &&
			     !(f->slow_repliers & BIT_ULL(s->replier)) &&
			     now < due_since(s) + f->cluster->cfg.t_base;

	/* Stray fragments of a faulty replier must not use up the repetitions. */
	if (!needs_replier(f, s, t)) {
		s->resend_early_at = 0;
		return true;
	}
	if (!p->fragments_since || p->fragments_missing >= BURST_LOSS)
		pbft_read_lost(f, s, BIT_ULL(s->replier), now);
	if (!adds_up) {
		blame_replier(f, s, now);
		return start_over(f, s, t, now);
	}
	if (!may_repeat(f, s, now))
		return false;
	s->read.asked_replier++;
	transmit(f, s, BIT_ULL(s->replier), now);
	s->resend_early_at = now + read_round_trip(f) + body_wait(f);
	return true;
}

/* ---- the quorum ------------------------------------------------------------------------- */

/*
 * Give up on the missing replies. If the others differ, then later such reads need not wait for them.
 * If no quorum answers at all, it may still execute ordered requests. A silent replica may be the
 * primary, so those go to all replicas at once.
 */
static void give_up(struct flow *f, const struct slot *s, const struct read_tally *t, u64 now)
{
	if (s->waits || is_bulk(s))
		return;
	f->overdue = true;
	for (u32 i = 0; t->differing && i < f->n; i++)
		if (t->missing & BIT_ULL(i))
			f->peers[i].absent_until = now + TIMED_OUT_NS;
	if (!t->differing)
		f->order_until = now + TIMED_OUT_NS;
}

static u64 heard_since(const struct flow *f, u64 time)
{
	u64 who = 0;

	for (u32 i = 0; i < f->n; i++)
		who |= (u64)(f->channel->peers[i].seen_at > time) << i;
	return who;
}

/* Where a replica has dissented, the missing ones are needed, and ordering would need no more. */
static bool quorum_overdue(struct flow *f, struct slot *s, const struct read_tally *t, u64 now)
{
	const u32 most = (t->differing | t->refusing) && !is_bulk(s) ? 1 : UNANSWERED_MAX;
	const u64 active = t->missing & ~f->slow_repliers & heard_since(f, s->last_sent);

	if (pbft_read_ask_others(f, s, now))
		return true;
	if (s->read.unanswered >= most || !may_repeat(f, s, now)) {
		give_up(f, s, t, now);
		return false;
	}
	/* One timeout may be a pause of the replicas, unless they have answered later reads. */
	if (s->read.unanswered++)
		pbft_read_lost(f, s, BIT_ULL(s->replier), now);
	else if (f->flowing_sent > s->last_sent && pbft_has_honest(&f->accept->voters, active))
		pbft_read_lost(f, s, active, now);
	/* A replica may have lost our address in a restart. */
	if (now >= f->session->hello_first_sent + pbft_read_timeout(f))
		pbft_session_hello(f->session, all_replicas(f->accept));
	pbft_flow_query_health(f, s, now);
	/* A replier that has begun to send is asked later, because its burst may crowd the digests out. */
	transmit(f, s, t->missing & ~((u64)has_begun(s) << s->replier), now);
	return true;
}

/*
 * Return the earliest time to repeat a read. Its replies are not lost but queued while those of a read
 * that was sent no later still arrive. And repetitions must not exceed the window either. A
 * read that waits for its role's share has as much time as a long poll.
 */
static u64 earliest_repeat(const struct flow *f, const struct slot *s, u64 now)
{
	const bool burst_ended = s->read.fragments_since && is_body_due(s, now);
	const u64 at = is_bulk(s) ? f->bulk.repeat_at : 0;

	if (!burst_ended && reads_rest(f))
		return max(at, s->last_sent + f->cluster->cfg.t_base * 3 / 4);
	if (burst_ended || f->flowing_sent > s->last_sent)
		return at;
	return max(at, f->flowing_at + FRAGMENT_WAIT);
}

bool pbft_read_overdue(struct flow *f, struct slot *s, u64 now)
{
	const u64 earliest = earliest_repeat(f, s, now);
	struct read_tally t;

	/* The replies may be in the socket, behind those of a large transfer. */
	if (!f->channel->port->rx_drained && now < slot_resend_due(s) + pbft_read_timeout(f))
		return true;
	if (now < earliest) {
		s->resend_at = max(s->resend_at, earliest);
		s->resend_early_at = s->resend_early_at ? max(s->resend_early_at, earliest) : 0;
		return true;
	}
	pbft_ballot_expire(f->accept, &s->ballot, now);
	t = pbft_ballot_tally(f->accept, &s->ballot, s->asked);
	if (is_body_due(s, now)) {
		note_new_fragments(s);
		return body_overdue(f, s, &t, now);
	}
	if (!needs_replier(f, s, &t) || !s->resend_early_at)
		return quorum_overdue(f, s, &t, now);
	pbft_read_ask_others(f, s, now);
	s->resend_at = now + f->cluster->cfg.t_base;
	return true;
}
