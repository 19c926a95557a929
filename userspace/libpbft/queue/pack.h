/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Packing sends several operations in one request (Documentation/internals/client.rst). A client
 * that often has several operations queued gets a struct packer. From then on its operations wait
 * there, as "parts", until the next poll groups them into requests.
 */
#ifndef PBFT_LIBPBFT_QUEUE_PACK_H
#define PBFT_LIBPBFT_QUEUE_PACK_H

#include "core/base/packed.h"
#include "queue.h"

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

static inline struct cargo *cargo_of(struct queue *q, const struct slot *s)
{
	return &q->cargo[s->index];
}

/* Store @callback at @to, and note when it expires. */
static inline void keep_callback(struct queue *q, struct callback *to, const struct callback *callback)
{
	*to = *callback;
	if (callback->expires)
		q->expires = min(q->expires, callback->expires);
}

/* Let the new message in @s carry the one operation that has @callback. */
static inline void load_operation(struct queue *q, const struct slot *s, u64 op,
				  const struct callback *callback)
{
	struct cargo *cargo = cargo_of(q, s);

	cargo->kind = CARGO_OPERATION;
	cargo->unordered = false;
	cargo->op = op;
	keep_callback(q, &cargo->callback, callback);
}

/* Return when the first operation times out, as struct slot has it. */
static inline u64 first_expiry(const struct queue *q)
{
	return q->expires == U64_MAX ? 0 : q->expires;
}

/* callback.c */
/* Run the operation's callback, unless it has run already. */
void pbft_queue_call_back(struct queue *q, struct callback *callback, int err, u8 status,
			  const void *result, u32 len);

/* parts.c */
/*
 * Call this when an operation is submitted while another is queued, so that both could share a
 * request. Return the client's struct packer, or NULL if the client cannot pack them yet.
 */
struct packer *pbft_packer_needed(struct queue *q);
void pbft_packer_free(struct packer *k);
/* Store a copy of an operation at @index of @set. Return 0 or -ENOMEM. */
int pbft_part_add(struct queue *q, struct parts *set, u32 index, const void *op, u32 len,
		  const struct callback *callback);
void pbft_part_remove(struct queue *q, struct parts *set, u32 index);
/* Remove the operation at @index of @set, and then run its callback. */
void pbft_part_finish(struct queue *q, struct parts *set, u32 index, int err, u8 status,
		      const void *result, u32 len);
/* Start to build a packed operation in k->scratch. Return false if memory is short. */
bool pbft_pack_begin(struct packer *k, u32 first, u32 size);
/*
 * Append @p to the packed operation that is being built. Return false if that would exceed @size
 * bytes, or if the combined results are likely to be too large.
 */
bool pbft_pack_add(struct queue *q, const struct part *p, u32 size);

typedef void pbft_unpacked_fn(struct queue *q, u32 index, u8 status, const void *result,
			      u32 len);
/*
 * Split the @result of a packed request, and call @fn for each operation whose index is in the
 * bitmap @mask. The calls start at index @first and wrap around at PBFT_PACKED_MAX. If @result does
 * not hold one result for each operation, return false without calling @fn. This function modifies
 * @result.
 */
bool pbft_unpack(struct queue *q, u64 mask, u32 first, void *result, u32 len, pbft_unpacked_fn *fn);

/* Fail all operations that the packer holds with @err. */
void pbft_packer_end(struct queue *q, int err);
/* Drop all operations that the packer holds. None of them may have a callback still to run. */
void pbft_packer_reset(struct queue *q);

/* pack.c: ordered operations */
/*
 * Put the packer's queued operations into requests. Return 0 if none is left, -EAGAIN if the client
 * has no free request slot, or -ENOMEM.
 */
int pbft_pack_flush(struct queue *q);
void pbft_pack_pump(struct queue *q, u64 now);
bool pbft_pack_is_due(const struct queue *q);
/*
 * Handle the result of a request that the packing code has sent. That request either carries
 * several packed operations, fetches a result that did not fit in its reply, or asks whether the
 * cluster supports packing.
 */
void pbft_pack_finished(struct queue *q, struct cargo load, const struct outcome *o);
/* Fail the operations of such a request with @err. */
void pbft_pack_lost(struct queue *q, struct cargo load, int err);
/* Fail those whose results have not been fetched yet. */
void pbft_pack_abandon(struct queue *q);

/* enqueue.c */
/* Put @op into a request of its own. No operation may wait in the packer, or it would be overtaken. */
struct slot *pbft_queue_enqueue_alone(struct queue *q, const void *op, u32 len,
				      const struct callback *callback);
/* Queue an ordered operation, for which has_free_index() must hold. Return 0 or -ENOMEM. */
int pbft_queue_enqueue(struct queue *q, const void *op, u32 len, const struct callback *callback);

/* pack_read.c */
/*
 * Queue a read, to be sent in one READ message with others. Return 0, -ENOMEM, or -ENOSPC if it
 * cannot share a message.
 */
int pbft_pack_read(struct queue *q, const void *op, u32 len, const struct callback *callback,
		   u64 now);
void pbft_pack_read_pump(struct queue *q, u64 now);
bool pbft_pack_read_is_due(const struct queue *q);
/*
 * Handle the outcome of a READ message that carries several reads, listed in the bitmap @parts.
 * Call pbft_pack_read_done() if the READ has a result, pbft_pack_read_failed() if the reads must be
 * retried as ordered operations, and pbft_pack_read_refused() if the replicas have refused the
 * READ.
 */
void pbft_pack_read_done(struct queue *q, u64 parts, const struct outcome *o);
void pbft_pack_read_failed(struct queue *q, u64 parts);
void pbft_pack_read_refused(struct queue *q, u64 parts);

#endif /* PBFT_LIBPBFT_QUEUE_PACK_H */
