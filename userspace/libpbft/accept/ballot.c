// SPDX-License-Identifier: GPL-2.0
/* Stores the replies to one operation, and the full results among them. */
#include <stdlib.h>

#include "accept.h"

const struct body *pbft_ballot_body(const struct ballot *b, const struct pbft_digest *digest)
{
	u32 i;

	for (i = 0; i < BODIES; i++)
		if (b->body[i].used && pbft_digest_eq(&b->body[i].digest, digest))
			return &b->body[i];
	return NULL;
}

static u32 count_votes(const struct accept *a, const struct ballot *b,
		       const struct pbft_digest *digest)
{
	u32 i, count = 0;

	for (i = 0; i < a->voters.n; i++)
		if (b->votes[i].given && pbft_digest_eq(&b->votes[i].digest, digest))
			count += a->voters.weight[i];
	return count;
}

/* Does the result in this reply have the digest it claims? */
static bool body_ok(const struct ballot *b, const struct pbft_reply *m)
{
	u32 len = le32_to_cpu(m->result_len);
	struct pbft_digest claimed, real;
	const struct body *known;

	memcpy(&claimed, &m->result_digest, sizeof(claimed));
	known = pbft_ballot_body(b, &claimed);
	/*
	 * Most replies repeat a result that is already verified, and comparing is cheaper than
	 * hashing.
	 */
	if (known && known->bytes.len == len &&
	    (!len || !memcmp(known->bytes.data, m->result, len)))
		return true;
	pbft_result_digest(&real, m->status, m->result, len);
	return pbft_digest_eq(&real, &claimed);
}

enum reply_form pbft_ballot_check(const struct ballot *b, const struct pbft_reply *m)
{
	if (m->status == PBFT_ST_LOGGED)
		return m->hdr.type == PBFT_REPLY && !m->flags &&
		       le32_to_cpu(m->result_len) == sizeof(m->hdr.seq) &&
		       !memcmp(m->result, &m->hdr.seq, sizeof(m->hdr.seq)) ? REPLY_VALID : REPLY_MALFORMED;
	if (m->status > (m->hdr.type == PBFT_REPLY ? PBFT_ST_APP_ERROR : PBFT_ST_ORDER))
		return REPLY_MALFORMED;
	if (m->flags & PBFT_REPLY_DIGEST_ONLY)
		return m->result_len ? REPLY_MALFORMED : REPLY_VALID;
	return m->full_len == m->result_len && body_ok(b, m) ? REPLY_VALID : REPLY_FALSE_DIGEST;
}

/*
 * Store a full result until enough replicas agree on a digest. Byzantine replicas may send wrong
 * results, so if there is no space, evict the result with the fewest matching replies.
 */
static void keep_body(const struct accept *a, struct ballot *b, const struct pbft_reply *m,
		      u32 sender)
{
	u32 len = le32_to_cpu(m->result_len), i, votes, fewest = U32_MAX;
	struct pbft_digest digest;
	struct body *to = NULL;

	memcpy(&digest, &m->result_digest, sizeof(digest));
	if (pbft_ballot_body(b, &digest))
		return;
	for (i = 0; i < BODIES; i++) {
		votes = b->body[i].used ?
			count_votes(a, b, &b->body[i].digest) : 0;
		if (votes < fewest) {
			fewest = votes;
			to = &b->body[i];
		}
	}
	if (to->used && fewest > count_votes(a, b, &digest))
		return;
	if (!buf_reserve(&to->bytes, len))
		return;
	if (len)
		memcpy(to->bytes.data, m->result, len);
	to->bytes.len = len;
	to->digest = digest;
	to->sender = sender;
	to->used = true;
}

void pbft_ballot_expire(const struct accept *a, struct ballot *b, u64 now)
{
	u32 i;

	for (i = 0; i < a->voters.n; i++)
		if (!still_counts(a, b->votes[i].received_at, now))
			b->votes[i].given = false;
}

void pbft_ballot_add(const struct accept *a, struct ballot *b, const struct pbft_reply *m,
		     u32 sender, u64 now)
{
	struct vote *v = &b->votes[sender];

	pbft_ballot_expire(a, b, now);
	if (unlikely(v->given) && pbft_status_executed(v->status) &&
	    memcmp(&v->digest, &m->result_digest, sizeof(v->digest))) {
		b->retracted = *v;
		b->retracted_by = sender;
	}
	vote_from(v, m, now);
	if (!(m->flags & PBFT_REPLY_DIGEST_ONLY) && m->status != PBFT_ST_LOGGED)
		keep_body(a, b, m, sender);
}

u64 pbft_ballot_answered(const struct accept *a, const struct ballot *b)
{
	u64 who = 0;

	for (u32 i = 0; i < a->voters.n; i++)
		who |= (u64)b->votes[i].given << i;
	return who;
}

void pbft_ballot_free(struct ballot *b)
{
	for (u32 i = 0; i < BODIES; i++)
		free(b->body[i].bytes.data);
}
