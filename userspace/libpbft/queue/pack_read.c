// SPDX-License-Identifier: GPL-2.0
/*
 * Packs several reads into one READ message. Unlike packed writes, this needs no query beforehand,
 * because a replica that cannot unpack such a READ merely refuses it.
 */
#include <errno.h>

#include "pack.h"

#define PAUSE_MIN	NSEC_PER_SEC
#define PAUSE_MAX	(64 * NSEC_PER_SEC)

int pbft_pack_read(struct queue *q, const void *op, u32 len, const struct callback *callback,
		   u64 now)
{
	struct packer *k = q->packer;
	u32 index;
	int err;

	if (k->reads.used == U64_MAX || now < k->reads_resume)
		return -ENOSPC;
	index = __ffs64(~k->reads.used);
	err = pbft_part_add(q, &k->reads, index, op, len, callback);
	if (!err)
		k->queued |= BIT_ULL(index);
	return err;
}

/* Encode as many queued reads as fit in one READ. Return a bitmap of those chosen. */
static u64 pack_queued(struct queue *q)
{
	const u32 size = read_op_max(q->flow->cluster);
	struct packer *k = q->packer;
	u64 parts = 0;

	if (k->alone || hweight64(k->queued) < 2 || !pbft_pack_begin(k, 0, size))
		return 0;
	for (u64 left = k->queued; left; left &= left - 1) {
		if (!pbft_pack_add(q, &k->reads.part[__ffs64(left)], size))
			break;
		parts |= BIT_ULL(__ffs64(left));
	}
	return parts;
}

static void assign_slot(struct queue *q, struct slot *s)
{
	struct packer *k = q->packer;
	const u32 first = __ffs64(k->alone ?: k->queued);
	const u64 parts = pack_queued(q);
	const bool packed = hweight64(parts) > 1;
	const struct buf *op = packed ? &k->scratch : &k->reads.part[first].op;
	const struct callback *callback = &k->reads.part[first].callback;

	k->queued &= packed ? ~parts : ~BIT_ULL(first);
	k->alone &= k->queued;
	if (!pbft_flow_new_read(q->flow, s, op->data, op->len,
				packed ? first_expiry(q) : callback->expires)) {
		k->to_order |= packed ? parts : BIT_ULL(first);
	} else if (packed) {
		*cargo_of(q, s) = (struct cargo){ CARGO_PACKED, .parts = parts };
	} else {
		load_operation(q, s, 0, callback);
		pbft_part_remove(q, &k->reads, first);
	}
}

static void order_reads(struct queue *q)
{
	struct packer *k = q->packer;

	while (k->to_order && has_free_index(q)) {
		const u32 index = __ffs64(k->to_order);
		const struct part *p = &k->reads.part[index];
		const int err = p->callback.owed ?
				pbft_queue_enqueue(q, p->op.data, p->op.len, &p->callback) : 0;

		k->to_order &= k->to_order - 1;
		if (err)
			pbft_part_finish(q, &k->reads, index, err, 0, NULL, 0);
		else
			pbft_part_remove(q, &k->reads, index);
	}
}

/*
 * Is a slot for a READ free now, or will one be soon? Not if all slots hold long polls, because the
 * replicas delay the reply to a long poll until its result changes.
 */
static bool slot_will_be_free(const struct queue *q)
{
	for (u32 i = 0; i < PBFT_CLIENT_READS; i++)
		if (read_slot(q->flow, i)->state == SLOT_FREE || !read_slot(q->flow, i)->waits)
			return true;
	return false;
}

void pbft_pack_read_pump(struct queue *q, u64 now)
{
	struct packer *k = q->packer;

	if (k->queued && (now < q->flow->order_until || !slot_will_be_free(q))) {
		k->to_order |= k->queued;
		k->queued = 0;
		k->alone = 0;
	}
	while (k->queued && has_free_read(q->flow))
		assign_slot(q, pbft_flow_free_read(q->flow, false));
	order_reads(q);
}

bool pbft_pack_read_is_due(const struct queue *q)
{
	const struct packer *k = q->packer;

	return (k->queued && (has_free_read(q->flow) || !slot_will_be_free(q))) ||
	       (k->to_order && has_free_index(q));
}

static void send_alone(struct packer *k, u64 parts)
{
	k->queued |= parts & k->reads.used;
	k->alone |= parts & k->reads.used;
}

static void unpacked(struct queue *q, u32 index, u8 status, const void *result, u32 len)
{
	if (status == PBFT_PACKED_ALONE)
		send_alone(q->packer, BIT_ULL(index));
	else
		pbft_part_finish(q, &q->packer->reads, index, 0, status, result, len);
}

void pbft_pack_read_done(struct queue *q, u64 parts, const struct outcome *o)
{
	if (o->status == PBFT_ST_OK && pbft_unpack(q, parts, 0, o->result, o->len, unpacked))
		q->packer->reads_pause = 0;
	else
		pbft_pack_read_refused(q, parts);
}

void pbft_pack_read_failed(struct queue *q, u64 parts)
{
	q->packer->to_order |= parts;
}

/*
 * The replicas have refused a packed READ. Resend its reads one by one and pause packing, because
 * they are likely to refuse the next one too.
 */
void pbft_pack_read_refused(struct queue *q, u64 parts)
{
	struct packer *k = q->packer;
	const u64 now = now_ns();

	send_alone(k, parts);
	if (now < k->reads_resume)
		return;
	k->reads_pause = min(max(2 * k->reads_pause, PAUSE_MIN), PAUSE_MAX);
	k->reads_resume = now + k->reads_pause;
}
