/* SPDX-License-Identifier: GPL-2.0 */
/* The parsed form of the batch in a PRE-PREPARE or BATCH message. */
#ifndef PBFT_CORE_STATE_BATCH_H
#define PBFT_CORE_STATE_BATCH_H

#include "core/core.h"

struct pbft_batch_item {
	const struct pbft_request *msg;	/* NULL: the request has not arrived yet */
	u32 msg_len;			/* length of @msg, authenticator included */
	u32 client;
	u64 session;
	u64 t;
	/* The buffer that holds @msg, if the request arrived separately from the batch. */
	struct pbft_buf *buf;
	bool authentic;			/* the request had a valid MAC at this replica */
	/*
	 * Replicas that reported a valid MAC for this request (ENDORSE) while the batch was waiting
	 * to be accepted.
	 */
	u64 endorsers;
};

struct pbft_batch {
	refcount_t refs;
	u64 seq;
	u64 time;		/* the timestamp that the proposer gave the batch */
	u32 count;
	u32 missing;		/* number of items whose request has not arrived */
	/* The batch carries all its requests in full, each with a MAC that is valid for us. */
	bool sealed;
	bool copied;		/* @copy, the hash of the client MACs, has been computed */
	struct pbft_copy copy;
	struct pbft_digest digest;
	struct pbft_buf *buf;	/* the PRE-PREPARE or BATCH that carried the batch */
	struct pbft_digest *digests;	/* the digest of each item's request */
	struct pbft_batch_item items[];
};

/*
 * Parse the batch in @pkt, and verify the stated digest against the message's contents. Return NULL
 * on a mismatch or if out of memory.
 */
struct pbft_batch *pbft_batch_parse(const struct pbft_core *c, const struct pbft_packet *pkt,
				    const struct pbft_verdict *verdict);
/* Like pbft_batch_parse(), for our own new PRE-PREPARE, whose digests need no verification. */
struct pbft_batch *pbft_batch_own(const struct pbft_core *c, const struct pbft_packet *pkt);
/*
 * @from is another copy of batch @b. Merge its MAC verification results into @b: which requests had
 * a valid MAC for us, and which replicas have reported a valid MAC for each request.
 */
void pbft_batch_inherit(struct pbft_batch *b, const struct pbft_batch *from);
/*
 * Return the hash of the client MACs in @b, which tells apart copies of one batch. @b is NULL for
 * the null batch.
 */
const struct pbft_copy *pbft_batch_copy(struct pbft_batch *b);
/* Are the batch's time and request numbers in range, with no request repeated? */
bool pbft_batch_valid(const struct pbft_batch *b);
/* May a primary propose the complete batch @b? It must be valid and within pbft_batch_limit(). */
bool pbft_batch_fits(const struct pbft_core *c, const struct pbft_batch *b);
u32 pbft_batch_wire_size(const struct pbft_batch *b);
void pbft_batch_write(void *dst, const struct pbft_wire_id *id, u8 type, u32 sender,
		      u64 view, const struct pbft_batch *b);
struct pbft_buf *pbft_batch_message(const struct pbft_core *c, u8 type, u64 view,
				    const struct pbft_batch *b);
u64 pbft_batch_memory(const struct pbft_batch *b);

#endif /* PBFT_CORE_STATE_BATCH_H */
