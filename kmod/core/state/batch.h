/* SPDX-License-Identifier: GPL-2.0 */
/* Batches: what a PRE-PREPARE or BATCH message carries, taken apart. */
#ifndef PBFT_CORE_STATE_BATCH_H
#define PBFT_CORE_STATE_BATCH_H

#include "core/core.h"

struct pbft_batch_item {
	const struct pbft_request *msg;	/* NULL: not here yet */
	u32 msg_len;			/* authenticator included */
	u32 client;
	u64 session;
	u64 t;
	struct pbft_buf *buf;		/* holds msg, if the batch's own buffer does not */
	bool authentic;			/* this replica has authenticated it itself */
	u64 vouched;			/* replicas that endorsed it while the batch was held */
};

struct pbft_batch {
	refcount_t refs;
	u64 seq;
	u64 time;		/* as proposed */
	u32 count;
	u32 missing;		/* items whose request is not here */
	bool sealed;		/* all requests are in its message, with MACs that hold here */
	bool copied;		/* @copy is known */
	struct pbft_copy copy;
	struct pbft_digest digest;
	struct pbft_buf *buf;	/* the message it came in */
	struct pbft_digest *digests;	/* D(request) of each item */
	struct pbft_batch_item items[];
};

/*
 * The batch in @pkt. Its digest is computed from what the message carries, and must be the one
 * that it states. NULL: it is not, or memory is short.
 */
struct pbft_batch *pbft_batch_parse(const struct pbft_core *c, const struct pbft_packet *pkt,
				    const struct pbft_verdict *verdict);
/* The same for a PRE-PREPARE that we have just made: what it states is so. */
struct pbft_batch *pbft_batch_own(const struct pbft_core *c, const struct pbft_packet *pkt);
/* @b and @from are one batch: what was known of @from's requests holds for @b. */
void pbft_batch_inherit(struct pbft_batch *b, const struct pbft_batch *from);
/* Which copy this is. NULL, for the null batch: there is only one. */
const struct pbft_copy *pbft_batch_copy(struct pbft_batch *b);
/* Could this be, as far as its time and its requests' numbers go? */
bool pbft_batch_sane(const struct pbft_batch *b);
/* Complete, sane, and no larger than journals were made for: may a primary propose it? */
bool pbft_batch_fits(const struct pbft_core *c, const struct pbft_batch *b);
u32 pbft_batch_wire_size(const struct pbft_batch *b);
void pbft_batch_write(void *dst, const struct pbft_wire_id *id, u8 type, u32 sender,
		      u64 view, const struct pbft_batch *b);
struct pbft_buf *pbft_batch_message(const struct pbft_core *c, u8 type, u64 view,
				    const struct pbft_batch *b);
u64 pbft_batch_memory(const struct pbft_batch *b);

#endif /* PBFT_CORE_STATE_BATCH_H */
