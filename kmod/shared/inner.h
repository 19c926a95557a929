/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Verifies the messages that are embedded in another message, such as the requests in a
 * PRE-PREPARE. The core has no keys, so the module and the userspace replica do this before they
 * pass the outer message to the core.
 */
#ifndef PBFT_SHARED_INNER_H
#define PBFT_SHARED_INNER_H

#include "core/core.h"
#include "crypt.h"

/*
 * Return true if the embedded message @it has a valid MAC for this replica. In that case, @hash
 * must have been filled in by pbft_mac_input(), or marked as invalid.
 */
typedef bool pbft_inner_verify_fn(void *ctx, const struct pbft_inner *it,
				  struct pbft_request_hash *hash);

/*
 * A batch lists a digest for each of its requests. Return true if the digest that message @outer
 * lists for the embedded request @it equals the one computed in @hash. A RELAY holds no batch, so
 * return false for it.
 */
static inline bool pbft_entry_digest_ok(const struct pbft_hdr *outer, const struct pbft_inner *it,
					const struct pbft_request_hash *hash)
{
	const struct pbft_entry *e = (const void *)((const u8 *)outer + it->off);

	return hash->valid && outer->type != PBFT_RELAY && pbft_digest_eq(&e->digest, &hash->digest);
}

/*
 * Call @verify for each message that is embedded in the well-formed message @data, and record the
 * results in @verdict. @n is the number of replicas. Return how many messages failed verification.
 */
static inline u32 pbft_verify_inner(const void *data, u32 len, u32 n, pbft_inner_verify_fn *verify,
				    void *ctx, struct pbft_verdict *verdict)
{
	struct pbft_request_hash hash;
	struct pbft_inner it;
	u32 failed = 0;
	bool more;

	memset(verdict, 0, sizeof(*verdict));
	for (more = pbft_inner_first(data, len, n, &it); more && it.index < PBFT_BATCH_MAX;
	     more = pbft_inner_next(data, len, n, &it)) {
		if (!it.data)
			continue;
		if (!verify(ctx, &it, &hash)) {
			failed++;
			continue;
		}
		__set_bit(it.index, verdict->inner_ok);
		if (pbft_entry_digest_ok(data, &it, &hash))
			__set_bit(it.index, verdict->digest_ok);
	}
	return failed;
}

#endif /* PBFT_SHARED_INNER_H */
