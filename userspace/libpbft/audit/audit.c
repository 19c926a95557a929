// SPDX-License-Identifier: GPL-2.0
/*
 * Passes each reply to the rule of rule.c, whether it arrives before or after the replicas have
 * agreed. At the agreement, the replies in the ballot are judged, and the result is kept in a record for
 * those that are still to come.
 *
 * A healthy cluster should not pay for this. So a late reply is authenticated only if it differs. One
 * that equals the agreed result can do no harm, whoever has sent it.
 */
#include <errno.h>
#include <stdlib.h>

#include "lib/health/query.h"
#include "standing.h"

/* A table doubles rather than forget a result that a replica has owed for less than Timeout. */
#define RECORDS_MIN	16
#define RECORDS_MAX	8192
#define GOLDEN_RATIO	0x9e3779b97f4a7c15ull

struct audit_record {
	u64 session, t;		/* as in the messages; @t is 0 in an unused record */
	u64 at;
	u64 subject;		/* selects the struct narrow_run in which a differing reply counts */
	/* Bitmaps of replicas. */
	u64 awaited;		/* they were asked, and have not answered */
	u64 equal, wrong;
	u64 blamed;		/* those of @wrong that have been counted */
	struct agreed agreed;
};

/* ---- the tables -------------------------------------------------------------------- */

static bool resize(struct audit_table *table, u32 size)
{
	struct audit_record *record = calloc(size, sizeof(*record));

	if (!record)
		return false;
	for (u32 i = 0; table->record && i <= table->mask; i++)
		if (table->record[i].t)
			record[table->record[i].t & (size - 1)] = table->record[i];
	free(table->record);
	table->record = record;
	table->mask = size - 1;
	return true;
}

int pbft_audit_reserve(struct audit *a, u32 n)
{
	struct standing *standing = reallocarray(a->standing, n, sizeof(*standing));

	if (!standing)
		return -ENOMEM;
	a->standing = standing;
	return (a->requests.record || resize(&a->requests, RECORDS_MIN)) &&
	       (a->reads.record || resize(&a->reads, RECORDS_MIN)) ? 0 : -ENOMEM;
}

static void clear(struct audit_table *table)
{
	memset(table->record, 0, (table->mask + 1) * sizeof(*table->record));
}

void pbft_audit_follow(struct audit *a, const struct pbft_cluster *cluster)
{
	a->cluster = cluster;
	clear(&a->requests);
	clear(&a->reads);
	pbft_standing_follow(a);
}

void pbft_audit_free(struct audit *a)
{
	free(a->requests.record);
	free(a->reads.record);
	free(a->standing);
}

/* Count a missing result against @replica, but only if it has answered another operation after @since. */
static void withheld(struct audit *a, const struct audit_record *r, u32 replica, u64 since, u64 now)
{
	if (a->standing[replica].answered_at > since && !pbft_agreed_is_quiet(&r->agreed))
		pbft_standing_incomparable(a, replica, run_of(r->agreed.class), now);
}

static void retire(struct audit *a, const struct audit_record *r, u64 now)
{
	if (r->agreed.class != AUDIT_ORDERED)
		for_each_replica(i, r->awaited)
			withheld(a, r, i, r->at, now);
}

static struct audit_record *make_room(struct audit *a, struct audit_table *table, u64 t, u64 now)
{
	struct audit_record *r = &table->record[t & table->mask];

	while (unlikely(r->awaited) && r->t != t) {
		if (now - r->at >= a->cluster->cfg.t_base || table->mask + 1 == RECORDS_MAX ||
		    !resize(table, 2 * (table->mask + 1))) {
			retire(a, r, now);
			break;
		}
		r = &table->record[t & table->mask];
	}
	return r;
}

/* ---- judging replies ---------------------------------------------------------------- */

/*
 * Without unordered reads, a client accepts f + 1 replies. Those are not held against others until
 * they are a majority. If more than f replicas are faulty, the correct ones would be named otherwise.
 */
static bool is_established(const struct pbft_voters *v, u64 equal)
{
	return pbft_is_quorum(v, equal) ||
	       (pbft_has_survivor(v, equal) && 2 * pbft_weight(v, equal) > v->total);
}

static void blame(struct audit *a, struct audit_record *r, u64 now)
{
	const u64 who = r->wrong & ~r->blamed;

	if (likely(!who) || !is_established(&a->accept->voters, r->equal))
		return;
	r->blamed = r->wrong;
	for_each_replica(i, who) {
		a->standing[i].compared += !(r->equal & BIT_ULL(i));
		pbft_standing_wrong(a, i, now);
	}
}

static bool is_single_read(const struct agreed *a)
{
	return a->class == AUDIT_READ && !a->packed;
}

static u64 hash_operation(const struct pbft_request *m)
{
	const u32 len = le32_to_cpu(m->op_len);
	u64 hash = len, word;
	u32 at = 0;

	for (; at + sizeof(word) <= len; at += sizeof(word)) {
		memcpy(&word, m->op + at, sizeof(word));
		hash = (hash ^ hash >> 32 ^ word) * GOLDEN_RATIO;
	}
	for (word = 1; at < len; at++)
		word = word << 8 | m->op[at];
	return (hash ^ hash >> 32 ^ word) * GOLDEN_RATIO;
}

static void incomparable(struct audit *a, const struct audit_record *r, u32 replica, u64 batch,
			 u64 now)
{
	struct difference d = { .agreed = r->agreed.seq, .named = batch };

	memcpy(&d.result, &r->agreed.digest, sizeof(d.result));
	pbft_standing_incomparable(a, replica, run_of(r->agreed.class), now);
	if (r->agreed.class == AUDIT_ORDERED)
		pbft_standing_differs(a, replica, r->subject, NULL, now);
	else if (is_single_read(&r->agreed))
		pbft_standing_differs(a, replica, r->subject, &d, now);
}

/* After a restart or a repair, a correct replica refuses reads until the log has grown by a window. */
static void refused(struct audit *a, const struct audit_record *r, u32 replica, u64 now)
{
	struct incomparable_run *run = &a->standing[replica].run[run_of(r->agreed.class)];

	run->refused_at = run->refused_at ?: r->agreed.seq;
	if (r->agreed.seq > run->refused_at + 2 * a->cluster->cfg.l)
		withheld(a, r, replica, run->last_at, now);
}

static void end_runs(struct audit *a, const struct audit_record *r, u32 replica, u64 now)
{
	struct standing *s = &a->standing[replica];
	struct incomparable_run *run = &s->run[run_of(r->agreed.class)];

	run->refused_at = 0;
	/* To agree that nothing has happened says nothing of a replica's events. */
	if (run->count && !pbft_agreed_is_quiet(&r->agreed))
		run->count = 0;
	if (s->narrow_at && is_single_read(&r->agreed))
		pbft_standing_compared(a, replica, r->subject, now);
}

/*
 * Note the verdict on a reply that names @batch. Each operation counts at most once as compared, and
 * once as wrong, for a replica.
 */
static void note(struct audit *a, struct audit_record *r, u32 replica, enum verdict verdict,
		 u64 batch, u64 now)
{
	struct standing *s = &a->standing[replica];
	const u64 bit = BIT_ULL(replica);

	if (verdict != VERDICT_NONE && verdict != VERDICT_REFUSED)
		s->answered_at = now;
	if (verdict == VERDICT_EQUAL) {
		s->compared += !((r->equal | r->blamed) & bit);
		r->equal |= bit;
	} else if (verdict == VERDICT_WRONG) {
		r->wrong |= bit;
	} else if (verdict == VERDICT_INCOMPARABLE && r->awaited & bit) {
		incomparable(a, r, replica, batch, now);
	} else if (verdict == VERDICT_REFUSED && r->awaited & bit) {
		refused(a, r, replica, now);
	}
	if (verdict == VERDICT_EQUAL || verdict == VERDICT_WRONG)
		end_runs(a, r, replica, now);
	r->awaited &= ~bit;
}

static enum verdict compare_vote(const struct audit_record *r, const struct ballot *b,
				 const struct vote *v)
{
	const struct body *body = pbft_ballot_body(b, &v->digest);

	return pbft_agreed_compare(&r->agreed, v,
				   body && body->bytes.len == v->len ? body->bytes.data : NULL);
}

void pbft_audit_agreed(struct audit *a, const struct agreement *g, u64 now)
{
	const struct pbft_request *m = g->request;
	const u64 t = le64_to_cpu(m->hdr.seq), session = le64_to_cpu(m->session);
	struct audit_record *r = make_room(a, m->hdr.type == PBFT_READ ? &a->reads : &a->requests, t, now);
	const struct ballot *b = g->ballot;
	const u32 n = a->accept->voters.n;

	/* A read agrees again with each further reply until its full result arrives. */
	if (r->t != t || r->session != session || !g->again) {
		r->session = session;
		r->t = t;
		r->at = now;
		r->awaited = g->asked;
		r->equal = 0;
		r->wrong = 0;
		r->blamed = 0;
	}
	pbft_agreed_init(&r->agreed, &a->accept->voters, g);
	r->subject = is_single_read(&r->agreed) ? hash_operation(m) : a->accept->view;
	for (u32 i = 0; i < n; i++)
		if (b->votes[i].given)
			note(a, r, i, g->who & BIT_ULL(i) ? VERDICT_EQUAL : compare_vote(r, b, &b->votes[i]),
			     b->votes[i].seq, now);
	if (unlikely(b->retracted.given) && compare_vote(r, b, &b->retracted) == VERDICT_WRONG)
		r->wrong |= BIT_ULL(b->retracted_by);
	blame(a, r, now);
}

void pbft_audit_false_digest(struct audit *a, u32 replica, u64 now)
{
	a->standing[replica].compared++;
	pbft_standing_wrong(a, replica, now);
}

/* ---- replies after the decision --------------------------------------------------------- */

static struct audit_record *record_for(struct audit *a, const struct pbft_reply *m)
{
	const struct audit_table *table = m->hdr.type == PBFT_REPLY ? &a->requests : &a->reads;

	return &table->record[le64_to_cpu(m->t) & table->mask];
}

static bool is_about(const struct audit_record *r, const struct pbft_reply *m)
{
	return r->t && r->t == le64_to_cpu(m->t) && r->session == le64_to_cpu(m->session);
}

static bool is_too_late(const struct audit_record *r, const struct pbft_reply *m)
{
	return r->t > le64_to_cpu(m->t) && r->session == le64_to_cpu(m->session) &&
	       pbft_status_executed(m->status);
}

static bool is_same(const struct agreed *a, const struct pbft_reply *m)
{
	const u32 len = le32_to_cpu(m->result_len);

	if (m->status != a->status || memcmp(&m->result_digest, &a->digest, sizeof(a->digest)))
		return false;
	return m->flags & PBFT_REPLY_DIGEST_ONLY ||
	       (a->has_bytes && len == a->len && !memcmp(m->result, a->bytes, len));
}

bool pbft_audit_skims(struct audit *a, const struct pbft_reply *m, u32 sender, u64 now)
{
	struct audit_record *r = record_for(a, m);

	if (!is_about(r, m))
		return !is_too_late(r, m);
	/* An equal reply may decide whether another is blamed, and then has to be authentic. */
	if (!is_same(&r->agreed, m) || !is_established(&a->accept->voters, r->equal))
		return false;
	note(a, r, sender, VERDICT_EQUAL, le64_to_cpu(m->hdr.seq), now);
	return true;
}

void pbft_audit_late(struct audit *a, const struct pbft_reply *m, u32 sender, bool whole, u64 now)
{
	struct audit_record *r = record_for(a, m);
	const u8 *bytes = whole && !(m->flags & PBFT_REPLY_DIGEST_ONLY) ? m->result : NULL;
	struct pbft_digest real;
	struct vote v;

	if (!is_about(r, m)) {
		if (is_too_late(r, m))
			pbft_standing_incomparable(a, sender, m->hdr.type == PBFT_REPLY ? RUN_ORDERED :
											  RUN_READS, now);
		return;
	}
	vote_from(&v, m, now);
	if (bytes && pbft_status_executed(v.status)) {
		v.len = le32_to_cpu(m->result_len);
		pbft_result_digest(&real, v.status, bytes, v.len);
		if (!pbft_digest_eq(&real, &v.digest))
			r->wrong |= BIT_ULL(sender);
	}
	note(a, r, sender, r->wrong & BIT_ULL(sender) ? VERDICT_WRONG :
			   pbft_agreed_compare(&r->agreed, &v, bytes), v.seq, now);
	blame(a, r, now);
}

static bool awaits_any(const struct audit_table *table)
{
	for (u32 i = 0; i <= table->mask; i++)
		if (table->record[i].awaited)
			return true;
	return false;
}

bool pbft_audit_awaits(const struct audit *a)
{
	return awaits_any(&a->requests) || awaits_any(&a->reads);
}
