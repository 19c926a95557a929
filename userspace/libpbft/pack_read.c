// SPDX-License-Identifier: GPL-2.0
/*
 * Packs several reads into one READ message. Unlike packed writes, this needs no query beforehand,
 * because a replica that cannot unpack such a READ merely refuses it.
 */
#include <errno.h>

#include "pack.h"

#define PAUSE_MIN	NSEC_PER_SEC
#define PAUSE_MAX	(64 * NSEC_PER_SEC)

int pbft_pack_read(struct pbft_client *c, const void *op, u32 len, const struct callback *callback,
		   u64 now)
{
	struct packer *k = c->packer;
	u32 index;
	int err;

	if (k->reads.used == U64_MAX || now < k->reads_resume)
		return -ENOSPC;
	index = __ffs64(~k->reads.used);
	err = pbft_part_add(c, &k->reads, index, op, len, callback);
	if (!err)
		k->queued |= BIT_ULL(index);
	return err;
}

/* Encode as many queued reads as fit in one READ. Return a bitmap of those chosen. */
static u64 pack_queued(struct pbft_client *c)
{
	const u32 size = pbft_read_op_max(c);
	struct packer *k = c->packer;
	u64 parts = 0;

	if (k->alone || hweight64(k->queued) < 2 || !pbft_pack_begin(k, 0, size))
		return 0;
	for (u64 left = k->queued; left; left &= left - 1) {
		if (!pbft_pack_add(c, &k->reads.part[__ffs64(left)], size))
			break;
		parts |= BIT_ULL(__ffs64(left));
	}
	return parts;
}

static void assign_slot(struct pbft_client *c, struct slot *s)
{
	struct packer *k = c->packer;
	const u32 first = __ffs64(k->alone ?: k->queued);
	const u64 parts = pack_queued(c);
	const bool packed = hweight64(parts) > 1;
	const struct buf *op = packed ? &k->scratch : &k->reads.part[first].op;

	k->queued &= packed ? ~parts : ~BIT_ULL(first);
	k->alone &= k->queued;
	if (!pbft_client_new_read(c, s, packed ? SLOT_PACKED : SLOT_OPERATION, op->data, op->len)) {
		k->to_order |= packed ? parts : BIT_ULL(first);
	} else if (packed) {
		s->parts = parts;
	} else {
		s->callback = k->reads.part[first].callback;
		pbft_part_remove(c, &k->reads, first);
	}
}

static void order_reads(struct pbft_client *c)
{
	struct packer *k = c->packer;

	while (k->to_order && has_free_index(c)) {
		const u32 index = __ffs64(k->to_order);
		const struct part *p = &k->reads.part[index];
		const int err = p->callback.owed ?
				pbft_client_enqueue(c, p->op.data, p->op.len, &p->callback) : 0;

		k->to_order &= k->to_order - 1;
		if (err)
			pbft_part_finish(c, &k->reads, index, err, 0, NULL, 0);
		else
			pbft_part_remove(c, &k->reads, index);
	}
}

/*
 * Is a slot for a READ free now, or will one be soon? Not if all slots hold long polls, because the
 * replicas delay the reply to a long poll until its result changes.
 */
static bool slot_will_be_free(const struct pbft_client *c)
{
	for (u32 i = 0; i < PBFT_CLIENT_READS; i++)
		if (c->reads[i].state == SLOT_FREE || !c->reads[i].waits)
			return true;
	return false;
}

void pbft_pack_read_pump(struct pbft_client *c, u64 now)
{
	struct packer *k = c->packer;

	if (k->queued && (now < c->order_until || !slot_will_be_free(c))) {
		k->to_order |= k->queued;
		k->queued = 0;
		k->alone = 0;
	}
	while (k->queued && has_free_read(c))
		assign_slot(c, pbft_client_free_read(c));
	order_reads(c);
}

bool pbft_pack_read_is_due(const struct pbft_client *c)
{
	const struct packer *k = c->packer;

	return (k->queued && (has_free_read(c) || !slot_will_be_free(c))) ||
	       (k->to_order && has_free_index(c));
}

static void send_alone(struct packer *k, u64 parts)
{
	k->queued |= parts & k->reads.used;
	k->alone |= parts & k->reads.used;
}

static void unpacked(struct pbft_client *c, u32 index, u8 status, const void *result, u32 len)
{
	if (status == PBFT_PACKED_ALONE)
		send_alone(c->packer, BIT_ULL(index));
	else
		pbft_part_finish(c, &c->packer->reads, index, 0, status, result, len);
}

void pbft_pack_read_done(struct pbft_client *c, u64 parts, u8 status, const struct body *body)
{
	if (status == PBFT_ST_OK &&
	    pbft_unpack(c, parts, 0, body->bytes.data, body->bytes.len, unpacked))
		c->packer->reads_pause = 0;
	else
		pbft_pack_read_refused(c, parts);
}

void pbft_pack_read_failed(struct pbft_client *c, u64 parts)
{
	c->packer->to_order |= parts;
}

/*
 * The replicas have refused a packed READ. Resend its reads one by one and pause packing, because
 * they are likely to refuse the next one too.
 */
void pbft_pack_read_refused(struct pbft_client *c, u64 parts)
{
	struct packer *k = c->packer;
	const u64 now = now_ns();

	send_alone(k, parts);
	if (now < k->reads_resume)
		return;
	k->reads_pause = min(max(2 * k->reads_pause, PAUSE_MIN), PAUSE_MAX);
	k->reads_resume = now + k->reads_pause;
}
