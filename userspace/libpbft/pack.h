/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Packing sends several operations in one request (Documentation/internals/packing.rst). A client
 * that often has several operations queued gets a struct packer. From then on its operations wait
 * there, as "parts", until the next poll groups them into requests.
 */
#ifndef PBFT_LIBPBFT_PACK_H
#define PBFT_LIBPBFT_PACK_H

#include "client_priv.h"
#include "core/base/packed.h"

/* One operation that waits in struct packer to be sent in a single request with others. */
struct part {
	struct callback callback;
	struct buf op;
	/*
	 * Digest of the operation's result, if the result was too large for the reply and must be
	 * fetched separately.
	 */
	struct pbft_digest deferred;
};

/*
 * A set of operations that may share a request: either a client's ordered operations or its reads.
 * @used is the bitmap of the entries of @part that are in use.
 */
struct parts {
	struct part part[PBFT_PACKED_MAX];
	u64 used;
};

struct packer {
	u64 expires;		/* no operation in the packer times out before this */
	struct buf scratch;	/* for building a packed operation */

	/* Ordered operation number n is stored at index n % PBFT_PACKED_MAX. */
	struct parts ordered;
	/*
	 * The number of the first operation that still waits to be packed into a request. All later
	 * ones wait too.
	 */
	u64 first_queued;
	/*
	 * Bitmap of the operations whose results did not fit in the reply, and are still to be
	 * requested.
	 */
	u64 to_fetch;
	bool allowed;		/* the cluster accepts several operations in one request */
	bool asking;		/* we await the cluster's answer on whether it supports packing */
	u64 ask_at, ask_pause;

	struct parts reads;
	u64 queued;		/* bitmap of the reads that are not in a READ message yet */
	u64 alone;		/* the reads in @queued that each need their own READ message */
	u64 to_order;		/* bitmap of the reads that must be retried as ordered operations */
	/*
	 * If the replicas refuse a READ that packs several reads, packing pauses for @reads_pause
	 * ns, until @reads_resume.
	 */
	u64 reads_resume, reads_pause;
};

/* parts.c */
/*
 * Call this when an operation is submitted while another is queued, so that both could share a
 * request. Return the client's struct packer, or NULL if the client cannot pack them yet.
 */
struct packer *pbft_packer_needed(struct pbft_client *c);
void pbft_packer_free(struct packer *k);
/* Store a copy of an operation at @index of @set. Return 0 or -ENOMEM. */
int pbft_part_add(struct pbft_client *c, struct parts *set, u32 index, const void *op, u32 len,
		  const struct callback *callback);
void pbft_part_remove(struct pbft_client *c, struct parts *set, u32 index);
/* Remove the operation at @index of @set, and then run its callback. */
void pbft_part_finish(struct pbft_client *c, struct parts *set, u32 index, int err, u8 status,
		      const void *result, u32 len);
/* Start to build a packed operation in k->scratch. Return false if memory is short. */
bool pbft_pack_begin(struct packer *k, u32 first, u32 size);
/*
 * Append @p to the packed operation that is being built. Return false if that would exceed @size
 * bytes, or if the combined results are likely to be too large.
 */
bool pbft_pack_add(struct pbft_client *c, const struct part *p, u32 size);

typedef void pbft_unpacked_fn(struct pbft_client *c, u32 index, u8 status, const void *result,
			      u32 len);
/*
 * Split the @result of a packed request, and call @fn for each operation whose index is in the
 * bitmap @mask. The calls start at index @first and wrap around at PBFT_PACKED_MAX. If @result does
 * not hold one result for each operation, return false without calling @fn. This function modifies
 * @result.
 */
bool pbft_unpack(struct pbft_client *c, u64 mask, u32 first, void *result, u32 len,
		 pbft_unpacked_fn *fn);

void pbft_packer_expire(struct pbft_client *c, u64 now);
/* Fail all operations that the packer holds with @err. */
void pbft_packer_end(struct pbft_client *c, int err);
/* Drop all operations that the packer holds. None of them may have a callback still to run. */
void pbft_packer_reset(struct pbft_client *c);

/* pack.c: ordered operations */
/*
 * Put the packer's queued operations into requests. Return 0 if none is left, -EAGAIN if the client
 * has no free request slot, or -ENOMEM.
 */
int pbft_pack_flush(struct pbft_client *c);
void pbft_pack_pump(struct pbft_client *c, u64 now);
bool pbft_pack_is_due(const struct pbft_client *c);
/*
 * Handle the result of a request that the packing code has sent. That request either carries
 * several packed operations, fetches a result that did not fit in its reply, or asks whether the
 * cluster supports packing.
 */
void pbft_pack_finished(struct pbft_client *c, const struct slot *s, int err, u8 status,
			const void *result, u32 len);

/* pack_read.c */
/*
 * Queue a read, to be sent in one READ message with others. Return 0, -ENOMEM, or -ENOSPC if it
 * cannot share a message.
 */
int pbft_pack_read(struct pbft_client *c, const void *op, u32 len, const struct callback *callback,
		   u64 now);
void pbft_pack_read_pump(struct pbft_client *c, u64 now);
bool pbft_pack_read_is_due(const struct pbft_client *c);
/*
 * Handle the outcome of a READ message that carries several reads, listed in the bitmap @parts.
 * Call pbft_pack_read_done() if the READ has a result, pbft_pack_read_failed() if the reads must be
 * retried as ordered operations, and pbft_pack_read_refused() if the replicas have refused the
 * READ.
 */
void pbft_pack_read_done(struct pbft_client *c, u64 parts, u8 status, const struct body *body);
void pbft_pack_read_failed(struct pbft_client *c, u64 parts);
void pbft_pack_read_refused(struct pbft_client *c, u64 parts);

#endif /* PBFT_LIBPBFT_PACK_H */
