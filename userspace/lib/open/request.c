// SPDX-License-Identifier: GPL-2.0
/* The digests of an open client's request: for its signature, its id and its proof of work. */
#include "open.h"

bool pbft_is_open_op(const void *op, u32 len)
{
	return len >= PBFT_OPEN_EMPTY && !memcmp(op, PBFT_OPEN_MAGIC, PBFT_OPEN_EMPTY);
}

struct pbft_digest pbft_open_to_sign(const struct pbft_open_request *r, u32 len)
{
	const size_t from = offsetof(struct pbft_open_request, cluster);

	return pbft_hash_labelled("pbft open request v1", (const u8 *)r + from, len - from);
}

/*
 * The id covers the signature, so that a copy of a request with a forged signature gets another id,
 * and cannot make the real request look like a duplicate.
 */
struct pbft_digest pbft_open_id(const struct pbft_open_request *r, u32 len)
{
	const size_t from = offsetof(struct pbft_open_request, signature);

	return pbft_hash_labelled("pbft open id v1", (const u8 *)r + from, len - from);
}

bool pbft_open_has_work(const struct pbft_open_request *r, const struct pbft_digest *id, u32 bits)
{
	const struct {
		struct pbft_digest id;
		__le64 stamp, nonce;
	} all = { *id, r->stamp, r->nonce };
	const struct pbft_digest d = pbft_hash_labelled("pbft open work v1", &all, sizeof(all));
	__le64 low;

	memcpy(&low, d.b, sizeof(low));
	return bits < 64 && !(le64_to_cpu(low) & (BIT_ULL(bits) - 1));
}

bool pbft_open_solve(struct pbft_open_request *r, const struct pbft_digest *id,
		     const struct pbft_open_challenge *challenge, u32 tries)
{
	r->stamp = challenge->stamp;
	for (; tries; tries--, r->nonce = cpu_to_le64(le64_to_cpu(r->nonce) + 1))
		if (pbft_open_has_work(r, id, challenge->bits))
			return true;
	return false;
}
