/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Packing (Documentation/internals/packing.rst). A client that often has several operations queued
 * gets a packer. From then on its operations wait in the packer until the next poll, which gives a
 * slot to each group of them.
 */
#ifndef PBFT_LIBPBFT_PACK_H
#define PBFT_LIBPBFT_PACK_H

#include "client_priv.h"
#include "core/base/packed.h"

/* An operation that has no slot of its own. */
struct part {
	struct callback callback;
	struct bytes op;
	struct pbft_digest deferred;	/* of a result that has to be fetched */
};

/* The parts for either ordered operations or reads. @used has one bit for each part. */
struct parts {
	struct part part[PBFT_PACKED_MAX];
	u64 used;
};

struct packer {
	u64 expires;		/* no part expires earlier */
	struct bytes scratch;	/* for building a packed operation */

	/* Ordered operation n is part n % PBFT_PACKED_MAX. */
	struct parts ordered;
	u64 first_queued;	/* the operations from here to c->next_op have no slot yet */
	/* Bitmap of the parts whose deferred results must still be requested. */
	u64 to_fetch;
	bool allowed;		/* the cluster executes packed operations */
	bool asking;		/* a SLOT_QUERY request is outstanding */
	u64 ask_at, ask_pause;

	struct parts reads;
	u64 queued;		/* bitmap of the reads that wait for a slot */
	u64 alone;		/* the subset of @queued that must not be packed */
	u64 to_order;		/* reads that have to be ordered instead */
	u64 reads_resume, reads_pause;	/* back-off after the replicas have refused a packed READ */
};

/* parts.c */
/*
 * Called when an operation is submitted while another is queued. Return the packer, or NULL if the
 * client does not pack yet.
 */
struct packer *pbft_packer_needed(struct pbft_client *c);
void pbft_packer_free(struct packer *k);
/* Return 0 or -ENOMEM. */
int pbft_part_add(struct pbft_client *c, struct parts *set, u32 index, const void *op, u32 len,
		  const struct callback *callback);
void pbft_part_remove(struct pbft_client *c, struct parts *set, u32 index);
/* Free the part, and then run its callback. */
void pbft_part_finish(struct pbft_client *c, struct parts *set, u32 index, int err, u8 status,
		      const void *result, u32 len);
/* Start to build a packed operation in k->scratch. Return false if memory is short. */
bool pbft_pack_begin(struct packer *k, u32 first, u32 size);
/* Add @p, unless the operation would exceed @size or its results are likely to be too large. */
bool pbft_pack_add(struct pbft_client *c, const struct part *p, u32 size);

typedef void pbft_unpacked_fn(struct pbft_client *c, u32 index, u8 status, const void *result,
			      u32 len);
/*
 * Call @fn with the result of each part in @mask, in the order of their indexes from @first on. If
 * @result does not hold one result for each part, return false without calling @fn. This function
 * modifies @result.
 */
bool pbft_unpack(struct pbft_client *c, u64 mask, u32 first, void *result, u32 len,
		 pbft_unpacked_fn *fn);

void pbft_packer_expire(struct pbft_client *c, u64 now);
/* Fail all parts with @err. */
void pbft_packer_end(struct pbft_client *c, int err);
/* Drop all parts. The caller must ensure that none of them has a pending callback. */
void pbft_packer_reset(struct pbft_client *c);

/* pack.c: ordered operations */
/* Give slots to the queued operations. Return 0 if none is left, -EAGAIN or -ENOMEM. */
int pbft_pack_flush(struct pbft_client *c);
void pbft_pack_pump(struct pbft_client *c, u64 now);
bool pbft_pack_is_due(const struct pbft_client *c);
/* Complete the request in a slot whose kind is not SLOT_OPERATION. */
void pbft_pack_finished(struct pbft_client *c, const struct slot *s, int err, u8 status,
			const void *result, u32 len);

/* pack_read.c */
/* Queue a read. Return 0, -ENOMEM, or -ENOSPC if it cannot be packed. */
int pbft_pack_read(struct pbft_client *c, const void *op, u32 len, const struct callback *callback,
		   u64 now);
void pbft_pack_read_pump(struct pbft_client *c, u64 now);
bool pbft_pack_read_is_due(const struct pbft_client *c);
/* Called when the packed READ with these @parts has a result, must be ordered, or was refused. */
void pbft_pack_read_done(struct pbft_client *c, u64 parts, u8 status, const struct body *body);
void pbft_pack_read_failed(struct pbft_client *c, u64 parts);
void pbft_pack_read_refused(struct pbft_client *c, u64 parts);

#endif /* PBFT_LIBPBFT_PACK_H */
