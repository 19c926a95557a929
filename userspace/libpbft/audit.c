// SPDX-License-Identifier: GPL-2.0
#include <errno.h>

#include "audit.h"
#include "client_priv.h"
#include "lib/health/query.h"

/* An audit compares the replies to at most this many operations, and ignores later ones. */
#define OPERATIONS	128
#define LATE_NS		(200 * NSEC_PER_MSEC)

struct audit {
	u32 count;
	/* Replicas whose result did not match the digest that they sent with it. */
	u64 malformed;
	struct audited {
		u8 type;
		u64 session, t;
		struct vote votes[PBFT_N_MAX];
	} op[OPERATIONS];
};

int pbft_audit_begin(struct pbft_client *c, bool ordered)
{
	c->audit = calloc(1, sizeof(*c->audit));
	c->order_until = ordered ? U64_MAX : 0;
	return c->audit ? 0 : -ENOMEM;
}

static struct audited *find_or_add(struct audit *a, const struct pbft_reply *m)
{
	const u64 session = le64_to_cpu(m->session), t = le64_to_cpu(m->t);
	struct audited *op;

	for (op = a->op; op < a->op + a->count; op++)
		if (op->type == m->hdr.type && op->session == session && op->t == t)
			return op;
	if (a->count == OPERATIONS)
		return NULL;
	a->count++;
	op->type = m->hdr.type;
	op->session = session;
	op->t = t;
	return op;
}

void pbft_audit_reply(struct pbft_client *c, const struct pbft_reply *m,
		      const struct pbft_head *head)
{
	const bool read = head->type == PBFT_READ_REPLY;
	struct pbft_digest real;
	struct audited *op;
	struct vote *v;

	/*
	 * Ignore replies to operations that we never sent. Otherwise a Byzantine replica could fill
	 * the audit table with invented operations.
	 */
	if ((m->status != PBFT_ST_OK && m->status != PBFT_ST_APP_ERROR) ||
	    le64_to_cpu(m->session) != c->session ||
	    le64_to_cpu(m->t) > (read ? c->last_read : c->last_sent_t - c->t_offset))
		return;
	op = find_or_add(c->audit, m);
	if (!op)
		return;
	v = &op->votes[head->sender];
	*v = (struct vote){
		.given = true, .tentative = m->flags & PBFT_REPLY_TENTATIVE, .status = m->status,
		.view = head->view, .seq = head->seq,
		.since = read ? head->seq - min(head->seq, (u64)le16_to_cpu(m->same)) : head->seq,
	};
	memcpy(&v->digest, &m->result_digest, sizeof(v->digest));
	if (m->flags & PBFT_REPLY_DIGEST_ONLY)
		return;
	pbft_result_digest(&real, m->status, m->result, le32_to_cpu(m->result_len));
	c->audit->malformed |= (u64)!pbft_digest_eq(&real, &v->digest) << head->sender;
}

/*
 * Must the replies @v and @w have the same result if both replicas are correct? A read reply is
 * valid for a range of batches, and two read replies must agree if both ranges include batch @seq.
 * The caller has already checked that the range of @v includes @seq.
 */
static bool comparable(const struct audited *op, const struct vote *v, const struct vote *w,
		       u64 seq)
{
	if (!w->given)
		return false;
	if (op->type == PBFT_READ_REPLY)
		return w->since <= seq && seq <= w->seq;
	/*
	 * A tentative reply can be compared only with a reply for the same view and sequence
	 * number.
	 */
	return (!v->tentative && !w->tentative) || (v->view == w->view && v->seq == w->seq);
}

/*
 * Compare the reply of replica @id with the result that counts as correct. That is a result sent by
 * a quorum, or by more than f replicas that also form a majority. Return 1 if they differ, 0 if
 * they match, or -1 if there is no such result.
 */
static int check_vote(const struct pbft_client *c, const struct audited *op, u32 id)
{
	const struct vote *v = &op->votes[id];

	for (u32 i = 0; v->given && i < c->n; i++) {
		const struct vote *w = &op->votes[i];
		const u64 seq = min(v->seq, w->seq);
		u64 same = 0;

		if (op->type == PBFT_READ_REPLY && seq < v->since)
			continue;
		for (u32 j = 0; w->given && j < c->n; j++)
			same |= (u64)(comparable(op, v, &op->votes[j], seq) &&
				      pbft_digest_eq(&op->votes[j].digest, &w->digest)) << j;
		/*
		 * Treat a result as correct only if a majority sent it. Otherwise two equally large
		 * groups with different results would both be reported as wrong.
		 */
		if (pbft_is_quorum(&c->voters, same) || (pbft_has_survivor(&c->voters, same) &&
		    2 * pbft_weight(&c->voters, same) > c->voters.total))
			return !pbft_digest_eq(&v->digest, &w->digest);
	}
	return -1;
}

void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result)
{
	struct audit *a = c->audit;
	u32 wrong_reads[PBFT_N_MAX] = { 0 };

	if (!a)
		return;
	pbft_client_poll(c, LATE_NS);
	result->proven |= a->malformed;
	for (const struct audited *op = a->op; op < a->op + a->count; op++) {
		for_each_replica(id, all_replicas(c)) {
			const int wrong = check_vote(c, op, id);

			result->compared[id] += wrong >= 0;
			result->wrong[id] += wrong > 0;
			/*
			 * One wrong read result does not prove a replica faulty, because the read
			 * may have seen a tentative batch that was rolled back.
			 */
			if (wrong > 0 && (op->type == PBFT_REPLY || ++wrong_reads[id] > 1))
				result->proven |= BIT_ULL(id);
		}
	}
	free(a);
	c->audit = NULL;
}
