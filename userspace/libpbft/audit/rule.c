// SPDX-License-Identifier: GPL-2.0
/*
 * Decides whether a reply contradicts the agreed result. Every exception here stands for a way in
 * which correct replicas give different answers.
 */
#include "core/base/packed.h"
#include "lib/health/query.h"
#include "lib/ops/mvcc.h"
#include "rule.h"

/* A poll's result without events has at most this many bytes: magic, code, position, more, witness. */
#define QUIET_MAX	23
/* The offsets of the store's size(8) and of its fullness(1) in the results of STATUS and WATCH. */
#define STATUS_SIZE	18
#define STATUS_FULL	34

/* ---- the class of a read ---------------------------------------------------------- */

static bool is_status(u8 opcode)
{
	return opcode == PBFT_MVCC_STATUS || opcode == MVCC_OP_WATCH;
}

static enum audit_class class_of_many(struct mvcc_reader parts)
{
	while (parts.left && !parts.bad) {
		const struct pbft_slice part = mvcc_get_string(&parts);

		if (part.len && is_status(*(const u8 *)part.data & ~MVCC_SPARSE))
			return AUDIT_NEVER;
	}
	return AUDIT_READ;
}

/* An operation of another service that resembles one of mvcc is merely compared less often. */
static enum audit_class class_of(const u8 *op, u32 len)
{
	u8 opcode;

	if (len < 2 || (op[0] != MVCC_MAGIC && op[0] != MVCC_MAGIC_LONG))
		return pbft_op_begins_with(op, len, PBFT_FOLLOW_MAGIC) ? AUDIT_POLL : AUDIT_READ;
	opcode = op[1] & ~MVCC_SPARSE;
	switch (opcode) {
	case MVCC_OP_PAGE:
	case MVCC_OP_VALUE:
	case MVCC_OP_VALUES:
		return AUDIT_HISTORY;
	case MVCC_OP_EVENTS:
		return AUDIT_POLL;
	case MVCC_OP_MANY:
		return class_of_many((struct mvcc_reader){ op + 2, len - 2, false });
	default:
		return is_status(opcode) ? AUDIT_STATUS : AUDIT_READ;
	}
}

/* The reply to a packed READ names one range for all its operations, which holds only for plain reads. */
static enum audit_class class_of_packed(const struct pbft_packed *p)
{
	const struct pbft_packed_op *o = pbft_packed_first(p);

	for (u32 i = 0; i < p->count; i++, o = pbft_packed_next(o))
		if (class_of(o->op, pbft_packed_op_len(o)) != AUDIT_READ)
			return AUDIT_NEVER;
	return AUDIT_READ;
}

/*
 * Does this result of a packed READ leave an operation out? The daemon does that when it has worked
 * enough, whereas the module's read cache answers all.
 */
static bool is_partial(const u8 *result, u32 len)
{
	const struct pbft_packed_result *r;

	for (u32 at = 0; at + sizeof(*r) <= len; at += sizeof(*r) + le16_to_cpu(r->len)) {
		r = (const void *)(result + at);
		if (r->status == PBFT_PACKED_ALONE)
			return true;
	}
	return false;
}

/* ---- the agreed result ------------------------------------------------------------ */

/* Return those of the replicas @who whose reply names the same view and batch as @v. */
static u64 at_same_place(const struct vote *votes, u64 who, const struct vote *v)
{
	u64 same = 0;

	for_each_replica(i, who)
		same |= (u64)(votes[i].seq == v->seq && votes[i].view == v->view) << i;
	return same;
}

/* Find a batch that so many of the replicas @who have named that the others can be held to it. */
static void find_place(struct agreed *a, const struct pbft_voters *voters, const struct vote *votes,
		       u64 who)
{
	a->since = U64_MAX;
	a->seq = 0;
	for_each_replica(i, who) {
		const u64 same = at_same_place(votes, who, &votes[i]);

		if (a->class == AUDIT_ORDERED ? pbft_is_quorum(voters, same) :
						pbft_has_honest(voters, same)) {
			a->since = votes[i].seq;
			a->seq = votes[i].seq;
			a->view = votes[i].view;
			return;
		}
	}
}

/* The intersection of the ranges lies within that of a correct replica. */
static void intersect_ranges(struct agreed *a, const struct vote *votes, u64 who)
{
	a->since = 0;
	a->seq = U64_MAX;
	for_each_replica(i, who) {
		a->since = max(a->since, votes[i].since);
		a->seq = min(a->seq, votes[i].seq);
	}
}

static u32 common_len(const struct vote *votes, u64 who)
{
	const u32 len = votes[__ffs64(who)].len;

	for_each_replica(i, who)
		if (votes[i].len != len)
			return 0;
	return len;
}

void pbft_agreed_init(struct agreed *a, const struct pbft_voters *voters, const struct agreement *g)
{
	const struct pbft_request *m = g->request;
	const struct vote *votes = g->ballot->votes;
	const struct body *body = g->body;
	const u64 who = g->who;
	const struct vote *first = &votes[__ffs64(who)];
	const u32 op_len = le32_to_cpu(m->op_len);

	a->digest = first->digest;
	a->status = first->status;
	a->packed = m->hdr.type == PBFT_READ && pbft_packed_check(m->op, op_len);
	a->class = m->hdr.type != PBFT_READ ? AUDIT_ORDERED :
		   a->packed ? class_of_packed((const void *)m->op) : class_of(m->op, op_len);
	a->len = body ? body->bytes.len : common_len(votes, who);
	a->has_bytes = body && a->len <= sizeof(a->bytes);
	if (a->has_bytes && a->len)
		memcpy(a->bytes, body->bytes.data, a->len);
	a->complete = a->packed && body && !is_partial(body->bytes.data, a->len);
	if (a->class == AUDIT_READ)
		intersect_ranges(a, votes, who);
	else
		find_place(a, voters, votes, who);
}

bool pbft_agreed_is_quiet(const struct agreed *a)
{
	return a->class == AUDIT_POLL && a->len <= QUIET_MAX;
}

/* ---- comparing a reply with it ------------------------------------------------------ */

/* Is this what a replica answers after it has dropped or erased the stored result of a request? */
static bool is_forgotten(u8 status, const struct pbft_digest *digest)
{
	struct pbft_digest dropped, erased;

	if (status != PBFT_ST_APP_ERROR)
		return false;
	pbft_result_digest(&dropped, status, PBFT_DROPPED_TEXT, strlen(PBFT_DROPPED_TEXT));
	pbft_result_digest(&erased, status, "", 0);
	return pbft_digest_eq(digest, &dropped) || pbft_digest_eq(digest, &erased);
}

/* The agreed result is final. A tentative one may stem from a batch of another view, which is undone. */
static bool order_binds(const struct agreed *a, const struct vote *v)
{
	if (is_forgotten(a->status, &a->digest) || is_forgotten(v->status, &v->digest))
		return false;
	return !v->tentative || (a->since <= a->seq && v->seq == a->seq && v->view == a->view);
}

static bool state_binds(const struct agreed *a, const struct vote *v, const u8 *bytes)
{
	const u64 since = a->class == AUDIT_READ ? v->since : v->seq;

	if (a->class == AUDIT_NEVER || max(since, a->since) > min(v->seq, a->seq))
		return false;
	/* Two results of a packed READ that leave different operations out have different lengths. */
	return !a->packed || v->len == a->len || (a->complete && bytes && !is_partial(bytes, v->len));
}

static enum verdict compare_status(const struct agreed *a, const struct vote *v, const u8 *bytes)
{
	if (!a->has_bytes || !bytes)
		return VERDICT_INCOMPARABLE;
	if (v->status != a->status || v->len != a->len)
		return VERDICT_WRONG;
	for (u32 i = 0; i < a->len; i++)
		if (bytes[i] != a->bytes[i] && i != STATUS_FULL &&
		    (i < STATUS_SIZE || i >= STATUS_SIZE + sizeof(u64)))
			return VERDICT_WRONG;
	return VERDICT_EQUAL;
}

enum verdict pbft_agreed_compare(const struct agreed *a, const struct vote *v, const u8 *bytes)
{
	if (!pbft_status_executed(v->status))
		return a->class == AUDIT_ORDERED ? VERDICT_NONE : VERDICT_REFUSED;
	if (v->status == a->status && pbft_digest_eq(&v->digest, &a->digest))
		return VERDICT_EQUAL;
	if (a->class == AUDIT_ORDERED)
		return order_binds(a, v) ? VERDICT_WRONG : VERDICT_INCOMPARABLE;
	/* A poll that times out has the result of its arrival, but names the latest batch. */
	if (pbft_agreed_is_quiet(a) && v->len <= QUIET_MAX)
		return VERDICT_NONE;
	if (!state_binds(a, v, bytes))
		return VERDICT_INCOMPARABLE;
	return a->class == AUDIT_STATUS ? compare_status(a, v, bytes) : VERDICT_WRONG;
}
