// SPDX-License-Identifier: GPL-2.0
/* Packs ordered operations into requests, and fetches the results that did not fit into a reply. */
#include <errno.h>

#include "pack.h"

/*
 * Size limit of a request that combines several operations. It is small, because losing any
 * fragment of the request delays all of them.
 */
#define REQUEST_BYTES	(12 * 1024)
#define ASK_PAUSE_MIN	(50 * NSEC_PER_MSEC)
#define ASK_PAUSE_MAX	(10 * NSEC_PER_SEC)

static u32 index_of(u64 op)
{
	return op % PBFT_PACKED_MAX;
}

/* Encode as many queued operations as fit in one request. Return a bitmap of those chosen. */
static u64 pack_queued(struct queue *q)
{
	struct packer *k = q->packer;
	u64 parts = 0;

	if (!k->allowed || q->next_op - k->first_queued < 2 ||
	    !pbft_pack_begin(k, index_of(k->first_queued), REQUEST_BYTES))
		return 0;
	for (u64 n = k->first_queued; n < q->next_op; n++) {
		if (!pbft_pack_add(q, &k->ordered.part[index_of(n)], REQUEST_BYTES))
			break;
		parts |= BIT_ULL(index_of(n));
	}
	return parts;
}

/* Put the oldest queued operations, as many as fit, into a new request. Return 0 or -ENOMEM. */
static int assign_slot(struct queue *q)
{
	struct packer *k = q->packer;
	const u32 first = index_of(k->first_queued);
	const u64 parts = pack_queued(q);
	const bool packed = hweight64(parts) > 1;
	const struct buf *op = packed ? &k->scratch : &k->ordered.part[first].op;
	const struct callback *callback = &k->ordered.part[first].callback;
	struct slot *s = pbft_flow_new_request(q->flow, op->data, op->len,
					       packed ? first_expiry(q) : callback->expires);

	if (!s)
		return -ENOMEM;
	if (packed) {
		*cargo_of(q, s) = (struct cargo){ CARGO_PACKED, .op = k->first_queued, .parts = parts };
		k->first_queued += hweight64(parts);
	} else {
		load_operation(q, s, k->first_queued++, callback);
		pbft_part_remove(q, &k->ordered, first);
	}
	return 0;
}

/* Send a request of the packer's own. Return false if memory is short. */
static bool send_own(struct queue *q, enum cargo_kind kind, u32 index, const void *op, u32 len)
{
	const struct slot *s = pbft_flow_new_request(q->flow, op, len, first_expiry(q));

	if (s)
		*cargo_of(q, s) = (struct cargo){ kind, .op = index };
	return s;
}

int pbft_pack_flush(struct queue *q)
{
	int err = 0;

	while (!err && q->packer->first_queued < q->next_op)
		err = has_free_slot(q->flow) ? assign_slot(q) : -EAGAIN;
	return err;
}

/* Ask whether the cluster accepts several operations in one request (packing). */
static void query_packing(struct queue *q, u64 now)
{
	struct packer *k = q->packer;

	if (k->allowed || k->asking || now < k->ask_at || q->next_op - k->first_queued < 2 ||
	    !has_free_slot(q->flow))
		return;
	k->asking = send_own(q, CARGO_QUERY, 0, PBFT_PACKING_QUERY, sizeof(PBFT_PACKING_QUERY) - 1);
}

static void fetch_deferred(struct queue *q)
{
	struct packer *k = q->packer;

	while (k->to_fetch && has_free_slot(q->flow)) {
		const struct pbft_deferred_op op = { PBFT_DEFERRED_MAGIC, __ffs64(k->to_fetch) };

		k->to_fetch &= k->to_fetch - 1;
		if (!send_own(q, CARGO_DEFERRED, op.index, &op, sizeof(op)))
			pbft_part_finish(q, &k->ordered, op.index, -ENOMEM, 0, NULL, 0);
	}
}

void pbft_pack_pump(struct queue *q, u64 now)
{
	struct packer *k = q->packer;

	fetch_deferred(q);
	query_packing(q, now);
	if (pbft_pack_flush(q) == -ENOMEM)
		pbft_part_finish(q, &k->ordered, index_of(k->first_queued++), -ENOMEM, 0, NULL, 0);
}

bool pbft_pack_is_due(const struct queue *q)
{
	return (q->packer->first_queued < q->next_op || q->packer->to_fetch) && has_free_slot(q->flow);
}

static void query_answered(struct packer *k, u8 status, const void *result, u32 len)
{
	k->asking = false;
	k->allowed = status == PBFT_ST_OK && pbft_op_begins_with(result, len, PBFT_PACKED_MAGIC);
	k->ask_pause = min(max(k->ask_pause + k->ask_pause / 2, ASK_PAUSE_MIN), ASK_PAUSE_MAX);
	/*
	 * A daemon other than pbftd may not recognize our query whether a request may carry several
	 * operations, and may execute the query as an ordinary operation. If the result shows that
	 * this has happened, never send the query again.
	 */
	if (status == PBFT_ST_OK && !pbft_op_begins_with(result, len, PBFT_RESERVED_PREFIX))
		k->ask_at = U64_MAX;
	else
		k->ask_at = now_ns() + k->ask_pause;
}

static void unpacked(struct queue *q, u32 index, u8 status, const void *result, u32 len)
{
	struct packer *k = q->packer;

	if (status != PBFT_PACKED_DEFERRED || len != PBFT_DIGEST_LEN) {
		pbft_part_finish(q, &k->ordered, index, 0, status, result, len);
	} else if (!q->stale) {
		memcpy(k->ordered.part[index].deferred.b, result, len);
		k->to_fetch |= BIT_ULL(index);
	}
}

/*
 * Complete an operation whose result did not fit in the reply and was fetched separately. If the
 * result does not match the digest from that reply, fail with -ESTALE. This happens if the session
 * has ended or the client's key was revoked in the meantime.
 */
static void fetched(struct queue *q, u32 index, u8 status, const void *result, u32 len)
{
	struct parts *set = &q->packer->ordered;
	struct pbft_digest digest;

	pbft_result_digest(&digest, status, result, len);
	if (pbft_digest_eq(&digest, &set->part[index].deferred) || is_dropped(status, result, len))
		pbft_part_finish(q, set, index, 0, status, result, len);
	else
		pbft_part_finish(q, set, index, -ESTALE, 0, NULL, 0);
}

/*
 * Pass the results of a packed request to its operations. If the whole request was refused, as for
 * a revoked client, each operation gets that refusal.
 */
static void packed_answered(struct queue *q, u64 parts, u32 first, u8 status, void *result, u32 len)
{
	const int err = status == PBFT_ST_OK ? -EPROTO : 0;

	if (status == PBFT_ST_OK && pbft_unpack(q, parts, first, result, len, unpacked))
		return;
	for (u32 i = 0; i < hweight64(parts); i++)
		pbft_part_finish(q, &q->packer->ordered, index_of(first + i), err, status, result,
				 len);
}

void pbft_pack_finished(struct queue *q, struct cargo load, const struct outcome *o)
{
	if (load.kind == CARGO_PACKED)
		packed_answered(q, load.parts, index_of(load.op), o->status, o->result, o->len);
	else if (load.kind == CARGO_DEFERRED)
		fetched(q, load.op, o->status, o->result, o->len);
	else
		query_answered(q->packer, o->status, o->result, o->len);
}

void pbft_pack_lost(struct queue *q, struct cargo load, int err)
{
	struct packer *k = q->packer;

	if (load.kind == CARGO_DEFERRED)
		pbft_part_finish(q, &k->ordered, load.op, -ENODATA, 0, NULL, 0);
	else if (load.kind == CARGO_QUERY)
		k->asking = false;
	for (u32 i = 0; i < hweight64(load.parts); i++)
		pbft_part_finish(q, &k->ordered, index_of(load.op + i), err, 0, NULL, 0);
}

void pbft_pack_abandon(struct queue *q)
{
	struct packer *k = q->packer;

	while (k->to_fetch) {
		const u32 index = __ffs64(k->to_fetch);

		k->to_fetch &= ~BIT_ULL(index);
		pbft_part_finish(q, &k->ordered, index, -ENODATA, 0, NULL, 0);
	}
}
