// SPDX-License-Identifier: GPL-2.0
/*
 * Passes each reply to the rule of audit_rule.c, whether it arrives before or after the replicas have
 * agreed. At the agreement, the replies in the slot are judged, and the result is kept in a record for
 * those that are still to come.
 *
 * A healthy cluster should not pay for this. So a late reply is authenticated only if it differs. One
 * that equals the agreed result can do no harm, whoever has sent it.
 */
#include <errno.h>

#include "lib/health/query.h"
#include "standing.h"

/* A table doubles rather than forget a result that a replica has owed for less than Timeout. */
#define RECORDS_MIN	16
#define RECORDS_MAX	8192
#define DOCTOR_WAIT	(200 * NSEC_PER_MSEC)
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

int pbft_audit_reserve(struct pbft_client *c, u32 n)
{
	struct audit *a = &c->audit;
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

void pbft_audit_new_epoch(struct pbft_client *c)
{
	clear(&c->audit.requests);
	clear(&c->audit.reads);
	pbft_standing_follow(c);
}

void pbft_audit_free(struct pbft_client *c)
{
	free(c->audit.requests.record);
	free(c->audit.reads.record);
	free(c->audit.standing);
}

/* Count a missing result against @replica, but only if it has answered another operation after @since. */
static void withheld(struct pbft_client *c, const struct audit_record *r, u32 replica, u64 since, u64 now)
{
	if (c->audit.standing[replica].answered_at > since && !pbft_agreed_is_quiet(&r->agreed))
		pbft_standing_incomparable(c, replica, run_of(r->agreed.class), now);
}

static void retire(struct pbft_client *c, const struct audit_record *r, u64 now)
{
	if (r->agreed.class != AUDIT_ORDERED)
		for_each_replica(i, r->awaited)
			withheld(c, r, i, r->at, now);
}

static struct audit_record *make_room(struct pbft_client *c, struct audit_table *table, u64 t, u64 now)
{
	struct audit_record *r = &table->record[t & table->mask];

	while (unlikely(r->awaited) && r->t != t) {
		if (now - r->at >= c->cluster->cfg.t_base || table->mask + 1 == RECORDS_MAX ||
		    !resize(table, 2 * (table->mask + 1))) {
			retire(c, r, now);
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

static void blame(struct pbft_client *c, struct audit_record *r, u64 now)
{
	const u64 who = r->wrong & ~r->blamed;

	if (likely(!who) || !is_established(&c->voters, r->equal))
		return;
	r->blamed = r->wrong;
	for_each_replica(i, who) {
		c->audit.standing[i].compared += !(r->equal & BIT_ULL(i));
		pbft_standing_wrong(c, i, now);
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

static void incomparable(struct pbft_client *c, const struct audit_record *r, u32 replica, u64 batch,
			 u64 now)
{
	struct difference d = { .agreed = r->agreed.seq, .named = batch };

	memcpy(&d.result, &r->agreed.digest, sizeof(d.result));
	pbft_standing_incomparable(c, replica, run_of(r->agreed.class), now);
	if (r->agreed.class == AUDIT_ORDERED)
		pbft_standing_differs(c, replica, r->subject, NULL, now);
	else if (is_single_read(&r->agreed))
		pbft_standing_differs(c, replica, r->subject, &d, now);
}

/* After a restart or a repair, a correct replica refuses reads until the log has grown by a window. */
static void refused(struct pbft_client *c, const struct audit_record *r, u32 replica, u64 now)
{
	struct incomparable_run *run = &c->audit.standing[replica].run[run_of(r->agreed.class)];

	run->refused_at = run->refused_at ?: r->agreed.seq;
	if (r->agreed.seq > run->refused_at + 2 * c->cluster->cfg.l)
		withheld(c, r, replica, run->last_at, now);
}

static void end_runs(struct pbft_client *c, const struct audit_record *r, u32 replica, u64 now)
{
	struct standing *s = &c->audit.standing[replica];
	struct incomparable_run *run = &s->run[run_of(r->agreed.class)];

	run->refused_at = 0;
	/* To agree that nothing has happened says nothing of a replica's events. */
	if (run->count && !pbft_agreed_is_quiet(&r->agreed))
		run->count = 0;
	if (s->narrow_at && is_single_read(&r->agreed))
		pbft_standing_compared(c, replica, r->subject, now);
}

/*
 * Note the verdict on a reply that names @batch. Each operation counts at most once as compared, and
 * once as wrong, for a replica.
 */
static void note(struct pbft_client *c, struct audit_record *r, u32 replica, enum verdict verdict,
		 u64 batch, u64 now)
{
	struct standing *s = &c->audit.standing[replica];
	const u64 bit = BIT_ULL(replica);

	if (verdict != VERDICT_NONE && verdict != VERDICT_REFUSED)
		s->answered_at = now;
	if (verdict == VERDICT_EQUAL) {
		s->compared += !((r->equal | r->blamed) & bit);
		r->equal |= bit;
	} else if (verdict == VERDICT_WRONG) {
		r->wrong |= bit;
	} else if (verdict == VERDICT_INCOMPARABLE && r->awaited & bit) {
		incomparable(c, r, replica, batch, now);
	} else if (verdict == VERDICT_REFUSED && r->awaited & bit) {
		refused(c, r, replica, now);
	}
	if (verdict == VERDICT_EQUAL || verdict == VERDICT_WRONG)
		end_runs(c, r, replica, now);
	r->awaited &= ~bit;
}

static enum verdict compare_vote(const struct audit_record *r, struct slot *s, const struct vote *v)
{
	const struct body *body = pbft_client_find_body(s, &v->digest);

	return pbft_agreed_compare(&r->agreed, v, body && body->bytes.len == v->len ? body->bytes.data : NULL);
}

void pbft_audit_agreed(struct pbft_client *c, struct slot *s, u64 who, const struct body *body, u64 now)
{
	const struct pbft_request *m = request_of(s);
	const bool read = m->hdr.type == PBFT_READ;
	const u64 t = pbft_wire_number(c, s);
	struct audit_record *r = make_room(c, read ? &c->audit.reads : &c->audit.requests, t, now);

	/* A read agrees again with each further reply until its full result arrives. */
	if (r->t != t || r->session != c->session || !read || !s->read.agreed_at) {
		r->session = c->session;
		r->t = t;
		r->at = now;
		r->awaited = read ? s->asked : all_replicas(c);
		r->equal = 0;
		r->wrong = 0;
		r->blamed = 0;
	}
	pbft_agreed_init(&r->agreed, &c->voters, s, who, body);
	r->subject = is_single_read(&r->agreed) ? hash_operation(m) : c->view;
	for (u32 i = 0; i < c->n; i++)
		if (s->votes[i].given)
			note(c, r, i, who & BIT_ULL(i) ? VERDICT_EQUAL : compare_vote(r, s, &s->votes[i]),
			     s->votes[i].seq, now);
	if (unlikely(s->retracted.given) && compare_vote(r, s, &s->retracted) == VERDICT_WRONG)
		r->wrong |= BIT_ULL(s->retracted_by);
	blame(c, r, now);
}

void pbft_audit_false_digest(struct pbft_client *c, u32 replica, u64 now)
{
	c->audit.standing[replica].compared++;
	pbft_standing_wrong(c, replica, now);
}

/* ---- replies after the decision --------------------------------------------------------- */

static struct audit_record *record_for(struct pbft_client *c, const struct pbft_reply *m)
{
	const struct audit_table *table = m->hdr.type == PBFT_REPLY ? &c->audit.requests : &c->audit.reads;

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

bool pbft_audit_skims(struct pbft_client *c, const struct pbft_reply *m, u32 sender, u64 now)
{
	struct audit_record *r = record_for(c, m);

	if (!is_about(r, m))
		return !is_too_late(r, m);
	/* An equal reply may decide whether another is blamed, and then has to be authentic. */
	if (!is_same(&r->agreed, m) || !is_established(&c->voters, r->equal))
		return false;
	note(c, r, sender, VERDICT_EQUAL, le64_to_cpu(m->hdr.seq), now);
	return true;
}

void pbft_audit_late(struct pbft_client *c, const struct pbft_reply *m, u32 sender, bool whole, u64 now)
{
	struct audit_record *r = record_for(c, m);
	const u8 *bytes = whole && !(m->flags & PBFT_REPLY_DIGEST_ONLY) ? m->result : NULL;
	struct pbft_digest real;
	struct vote v;

	if (!is_about(r, m)) {
		if (is_too_late(r, m))
			pbft_standing_incomparable(c, sender, m->hdr.type == PBFT_REPLY ? RUN_ORDERED :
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
	note(c, r, sender, r->wrong & BIT_ULL(sender) ? VERDICT_WRONG :
			   pbft_agreed_compare(&r->agreed, &v, bytes), v.seq, now);
	blame(c, r, now);
}

static bool awaits_any(const struct audit_table *table)
{
	for (u32 i = 0; i <= table->mask; i++)
		if (table->record[i].awaited)
			return true;
	return false;
}

int pbft_client_await_replies(struct pbft_client *c, u64 wait)
{
	const u64 end = expires_at(now_ns(), wait ?: 1) ?: U64_MAX;

	if (!c)
		return -EINVAL;
	if (c->transport->calling || c->owed)
		return -EBUSY;
	while (awaits_any(&c->audit.requests) || awaits_any(&c->audit.reads)) {
		const u64 now = now_ns();
		int ret;

		if (now >= end)
			return -ETIMEDOUT;
		pbft_transport_wait(c->transport, end, now);
		ret = pbft_client_poll(c, 0);
		if (ret < 0)
			return ret;
	}
	return 0;
}

/* ---- pbftctl doctor ----------------------------------------------------------------------- */

int pbft_audit_begin(struct pbft_client *c, bool ordered)
{
	for (u32 i = 0; i < c->audit.known; i++) {
		c->audit.standing[i].compared = 0;
		c->audit.standing[i].wrong = 0;
	}
	c->audit.thorough = true;
	c->order_until = ordered ? U64_MAX : 0;
	return 0;
}

void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result)
{
	pbft_client_await_replies(c, DOCTOR_WAIT);
	for (u32 i = 0; i < c->audit.known; i++) {
		const struct standing *s = &c->audit.standing[i];

		result->compared[i] += s->compared;
		result->wrong[i] += s->wrong;
		result->proven |= (u64)!!s->wrong << i;
	}
	c->audit.thorough = false;
}
