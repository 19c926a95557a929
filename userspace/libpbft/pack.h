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

/* The parts of one kind. The bitmaps have a bit for each. */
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
	u64 to_fetch;		/* their deferred results have not been requested yet */
	bool allowed;		/* the cluster executes packed operations */
	bool asking;		/* the query whether it does is outstanding */
	u64 ask_at, ask_pause;

	struct parts reads;
	u64 queued;		/* reads that wait for a slot ... */
	u64 alone;		/* ... and of these, those that need one of their own */
	u64 to_order;		/* reads that have to be ordered instead */
	u64 reads_resume, reads_pause;	/* replicas have refused a packed READ */
};

/* parts.c */
/* An operation finds another one queued. Return the packer, or NULL if the client has none yet. */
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
 * Call @fn for the parts in @mask, in the order of their indexes from @first on. Return false, having
 * called nothing, if @result does not have a result for each. This modifies @result.
 */
bool pbft_unpack(struct pbft_client *c, u64 mask, u32 first, void *result, u32 len,
		 pbft_unpacked_fn *fn);

void pbft_packer_expire(struct pbft_client *c, u64 now);
/* Fail all parts with @err. */
void pbft_packer_end(struct pbft_client *c, int err);
/* Drop all parts. None may have a callback left to run. */
void pbft_packer_reset(struct pbft_client *c);

/* pack.c: ordered operations */
/* Give slots to the queued operations. Return 0 if none is left, -EAGAIN or -ENOMEM. */
int pbft_pack_flush(struct pbft_client *c);
void pbft_pack_pump(struct pbft_client *c, u64 now);
bool pbft_pack_is_due(const struct pbft_client *c);
/* The request of a slot whose kind is not SLOT_OPERATION has ended. */
void pbft_pack_finished(struct pbft_client *c, const struct slot *s, int err, u8 status,
			const void *result, u32 len);

/* pack_read.c */
/* Queue a read. Return 0, -ENOMEM, or -ENOSPC if it cannot be packed. */
int pbft_pack_read(struct pbft_client *c, const void *op, u32 len, const struct callback *callback,
		   u64 now);
void pbft_pack_read_pump(struct pbft_client *c, u64 now);
bool pbft_pack_read_is_due(const struct pbft_client *c);
/* The packed READ with these @parts has a result, cannot get one, or was refused. */
void pbft_pack_read_done(struct pbft_client *c, u64 parts, u8 status, const struct body *body);
void pbft_pack_read_failed(struct pbft_client *c, u64 parts);
void pbft_pack_read_refused(struct pbft_client *c, u64 parts);

#endif /* PBFT_LIBPBFT_PACK_H */
