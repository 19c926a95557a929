// SPDX-License-Identifier: GPL-2.0
/*
 * Decides when to accept the result of an ordered operation.
 *
 * An operation is decided by f + 1 committed replies that agree on status and result digest. If the
 * cluster serves unordered reads, the client needs a quorum instead, so that later reads see the
 * operation. If some replies are tentative, it needs a quorum of replies from one view (Castro and
 * Liskov 2002, section 4.1). Only one replica has to send the result itself, because any result
 * that matches the digest will do.
 *
 * An operation from pbft_client_append() needs no result, but only replies with the status LOGGED,
 * which say that its order is final. pbft_accept_logged() decides when enough of those have
 * arrived.
 */
#include "accept.h"
#include "core/base/logged_cert.h"

static bool votes_match(const struct vote *a, const struct vote *b)
{
	return a->given && b->given && a->status == b->status &&
	       pbft_digest_eq(&a->digest, &b->digest) &&
	       (a->status != PBFT_ST_OUT_OF_ORDER || a->seq == b->seq);
}

static bool enough_votes(const struct accept *a, u64 who, u8 status)
{
	bool executed = status == PBFT_ST_OK || status == PBFT_ST_APP_ERROR;

	if (!executed)
		return pbft_has_honest(&a->voters, who);
	/*
	 * Require a quorum if the cluster serves unordered reads, so that later reads see the
	 * operation, and otherwise f + 1 replies. Even with FaultModel = crash, one reply is not
	 * enough, because results may still differ: one replica may have more free space than the
	 * others, or a damaged database.
	 */
	return a->read_only ? pbft_is_quorum(&a->voters, who) :
					   pbft_has_survivor(&a->voters, who);
}

static bool says_dropped(const struct vote *v)
{
	struct pbft_digest dropped;

	if (v->status != PBFT_ST_APP_ERROR)
		return false;
	pbft_result_digest(&dropped, v->status, PBFT_DROPPED_TEXT, strlen(PBFT_DROPPED_TEXT));
	return pbft_digest_eq(&v->digest, &dropped);
}

/*
 * Correct replicas differ if some have dropped a result that others still have in their caches.
 * Both answers confirm the execution, so they count together towards a quorum.
 */
static bool confirms_execution(const struct vote *v, const struct vote *w)
{
	return w->given && !w->tentative &&
	       (w->status == PBFT_ST_OK || w->status == PBFT_ST_APP_ERROR) &&
	       (says_dropped(v) || says_dropped(w));
}

/* How the replies stand to one of them, as bitmaps of replicas. */
struct support {
	u64 matching;
	u64 committed, same_view;	/* subsets of @matching */
	u64 dissenting;
	u64 executed;			/* those of @dissenting that confirm the execution */
};

static inline struct support support_for(const struct accept *a, const struct ballot *b,
					 const struct vote *v)
{
	struct support s = {};

	for (u32 i = 0, n = a->voters.n; i < n; i++) {
		const struct vote *w = &b->votes[i];

		if (votes_match(v, w)) {
			s.matching |= BIT_ULL(i);
			s.committed |= (u64)!w->tentative << i;
			s.same_view |= (u64)(w->view == v->view) << i;
		} else if (w->given && w->status != PBFT_ST_LOGGED) {
			s.dissenting |= BIT_ULL(i);
			s.executed |= (u64)confirms_execution(v, w) << i;
		}
	}
	return s;
}

static inline bool certified(const struct accept *a, const struct vote *v, struct support s)
{
	if (s.executed && pbft_has_survivor(&a->voters, s.committed))
		s.committed |= s.executed;
	return v->status != PBFT_ST_LOGGED && (enough_votes(a, vouched(a, s.committed), v->status) ||
					       pbft_is_quorum(&a->voters, s.same_view));
}

bool pbft_ballot_lacks_body(const struct accept *a, const struct ballot *b)
{
	u32 i;

	for (i = 0; i < a->voters.n; i++) {
		const struct vote *v = &b->votes[i];

		if (v->given && v->status != PBFT_ST_OUT_OF_ORDER &&
		    certified(a, v, support_for(a, b, v)))
			return !pbft_ballot_body(b, &v->digest);
	}
	return false;
}

/* Return the batch in which enough replicas have confirmed the request's commit, or 0. */
static u64 logged_in(const struct accept *a, const struct ballot *b)
{
	struct pbft_timed_vote timed[PBFT_N_MAX];
	u32 count = 0;

	for (u32 i = 0; i < a->voters.n; i++) {
		const struct vote *v = &b->votes[i];

		if (v->given)
			timed[count++] = (struct pbft_timed_vote){ v->view, v->seq, v->status,
								   v->tentative, i };
	}
	return count ? pbft_accept_logged(&a->voters, a->read_only, timed, count) : 0;
}

static bool is_final_result(const struct vote *v)
{
	return v->given && !v->tentative && pbft_status_executed(v->status) && !says_dropped(v);
}

/*
 * Return the replicas that have sent a final result, if these differ so much that none can be
 * accepted, whatever the others send. Faulty replicas alone cannot cause that.
 */
static u64 irreconcilable(const struct accept *a, const struct ballot *b)
{
	u64 open = 0;

	for (u32 i = 0; i < a->voters.n; i++)
		open |= (u64)!is_final_result(&b->votes[i]) << i;
	for (u32 i = 0; i < a->voters.n; i++) {
		u64 same = open;

		for (u32 j = 0; j < a->voters.n; j++)
			same |= (u64)votes_match(&b->votes[i], &b->votes[j]) << j;
		if (enough_votes(a, vouched(a, same), PBFT_ST_OK))
			return 0;
	}
	return all_replicas(a) & ~open;
}

/* Each report of a skip counts once, so forget them. */
static enum ruling_kind skipped(const struct accept *a, struct ballot *b, u64 seq, struct ruling *r)
{
	r->seq = seq;
	b->out_of_order = seq;
	for (u32 i = 0; i < a->voters.n; i++)
		if (b->votes[i].status == PBFT_ST_OUT_OF_ORDER)
			b->votes[i].given = false;
	return RULING_OUT_OF_ORDER;
}

/* What follows from the reply @v, which has the support @s? */
static inline enum ruling_kind rule_on(const struct accept *a, struct ballot *b, const struct vote *v,
				       struct support s, struct ruling *r)
{
	if (!certified(a, v, s))
		return RULING_WAIT;
	if (v->status == PBFT_ST_OUT_OF_ORDER)
		return skipped(a, b, v->seq, r);
	if (v->status == PBFT_ST_STALE)
		return RULING_STALE;
	*r = (struct ruling){
		.status = v->status, .body = pbft_ballot_body(b, &v->digest), .who = s.matching,
		.dissenting = s.dissenting,
	};
	return r->body ? RULING_RESULT : RULING_NO_BODY;
}

/* Does the reply @m count, after the same replica's earlier reply @v? */
static bool counts(const struct accept *a, const struct ballot *b, const struct vote *v,
		   const struct pbft_reply *m, bool logged, u64 now)
{
	const bool given = v->given && still_counts(a, v->received_at, now);

	if (given && !v->tentative && m->flags & PBFT_REPLY_TENTATIVE)
		return false;
	/* A LOGGED reply confirms only the commit, so it does not replace a final result. */
	if (m->status == PBFT_ST_LOGGED)
		return logged && !(given && !v->tentative && pbft_status_executed(v->status));
	return m->status != PBFT_ST_OUT_OF_ORDER ||
	       (le64_to_cpu(m->hdr.seq) > b->out_of_order &&
		(!given || v->status == PBFT_ST_OUT_OF_ORDER));
}

enum ruling_kind pbft_ballot_rule(const struct accept *a, struct ballot *b,
				  const struct pbft_reply *m, u32 sender, bool logged, u64 now,
				  struct ruling *r)
{
	const struct vote *v = &b->votes[sender];
	enum ruling_kind kind;
	struct support s;

	if (!counts(a, b, v, m, logged, now))
		return RULING_IGNORED;
	pbft_ballot_add(a, b, m, sender, now);
	s = support_for(a, b, v);
	kind = rule_on(a, b, v, s, r);
	if (kind > RULING_NO_BODY)
		return kind;
	r->seq = logged ? logged_in(a, b) : 0;
	if (r->seq)
		return RULING_LOGGED;
	if (likely(!s.dissenting))
		return kind;
	/* A reply that differs from the others may have completed their quorum. */
	for (u64 left = s.executed; left && kind != RULING_RESULT; left &= left - 1) {
		const struct vote *w = &b->votes[__ffs64(left)];
		const enum ruling_kind other = rule_on(a, b, w, support_for(a, b, w), r);

		kind = other == RULING_WAIT ? kind : other;
	}
	if (kind == RULING_RESULT || v->tentative)
		return kind;
	r->who = irreconcilable(a, b);
	return r->who ? RULING_DIFFERENT : kind;
}
