// SPDX-License-Identifier: GPL-2.0
/*
 * Code that is common to packing ordered operations and packing reads: it stores the operations
 * (parts) that share a request, encodes them, and splits their results.
 */
#include <errno.h>
#include <stdlib.h>

#include "pack.h"

/*
 * A client counts the operations that are submitted while an earlier operation is still queued.
 * When the count reaches this value, it starts to pack several operations into one request. It
 * starts earlier if it would otherwise have to order a read.
 */
#define BACKLOG_MIN	128
/*
 * Add no more operations to a request if their results together are expected to exceed this many
 * bytes, judging by recent results.
 */
#define RESULT_BYTES	(16 * 1024)

/*
 * Two kinds of client never pack several operations into one request. One is the client through
 * which a voter submits the requests of open (unregistered) clients, because each of its operations
 * counts against a quota (lib/open/relay_quota.c). The other is a client that audits the replicas
 * (pbftctl doctor), because it compares replies one by one.
 */
struct packer *pbft_packer_needed(struct queue *q)
{
	if (q->packer || (++q->backlog < BACKLOG_MIN && has_free_read(q->flow)) ||
	    q->flow->audit->thorough || pbft_is_relay(q->flow->channel->id))
		return q->packer;
	q->packer = calloc(1, sizeof(*q->packer));
	if (q->packer)
		q->packer->first_queued = q->next_op;
	return q->packer;
}

void pbft_packer_free(struct packer *k)
{
	if (!k)
		return;
	for (u32 i = 0; i < PBFT_PACKED_MAX; i++) {
		free(k->ordered.part[i].op.data);
		free(k->reads.part[i].op.data);
	}
	free(k->scratch.data);
	free(k);
}

int pbft_part_add(struct queue *q, struct parts *set, u32 index, const void *op, u32 len,
		  const struct callback *callback)
{
	struct part *p = &set->part[index];

	if (!buf_reserve(&p->op, len))
		return -ENOMEM;
	if (len)
		memcpy(p->op.data, op, len);
	p->op.len = len;
	keep_callback(q, &p->callback, callback);
	set->used |= BIT_ULL(index);
	q->parts++;
	return 0;
}

void pbft_part_remove(struct queue *q, struct parts *set, u32 index)
{
	set->used &= ~BIT_ULL(index);
	q->parts--;
}

void pbft_part_finish(struct queue *q, struct parts *set, u32 index, int err, u8 status,
		      const void *result, u32 len)
{
	/*
	 * If an earlier callback has closed the client, this operation has already been cancelled.
	 */
	if (!(set->used & BIT_ULL(index)))
		return;
	pbft_part_remove(q, set, index);
	if (set == &q->packer->ordered)
		q->undecided &= ~BIT_ULL(index);
	else if (!err)
		q->stats->reads++;
	if (!err)
		q->stats->completed++;
	pbft_queue_call_back(q, &set->part[index].callback, err, status, result, len);
}

static void clear_queues(struct queue *q)
{
	struct packer *k = q->packer;

	k->first_queued = q->next_op;
	k->to_fetch = 0;
	k->queued = 0;
	k->alone = 0;
	k->to_order = 0;
}

void pbft_packer_end(struct queue *q, int err)
{
	clear_queues(q);
	for (u32 i = 0; i < PBFT_PACKED_MAX; i++)
		pbft_part_finish(q, &q->packer->reads, i, err, 0, NULL, 0);
	for (u32 i = 0; i < PBFT_PACKED_MAX; i++)
		pbft_part_finish(q, &q->packer->ordered, (q->next_op + i) % PBFT_PACKED_MAX, err, 0,
				 NULL, 0);
}

void pbft_packer_reset(struct queue *q)
{
	clear_queues(q);
	q->packer->ordered.used = 0;
	q->packer->reads.used = 0;
	q->packer->asking = false;
	q->parts = 0;
}

bool pbft_pack_begin(struct packer *k, u32 first, u32 size)
{
	const struct pbft_packed head = { .magic = PBFT_PACKED_MAGIC, .first = first };

	if (!buf_reserve(&k->scratch, size))
		return false;
	memcpy(k->scratch.data, &head, sizeof(head));
	k->scratch.len = sizeof(head);
	return true;
}

bool pbft_pack_add(struct queue *q, const struct part *p, u32 size)
{
	struct buf *b = &q->packer->scratch;
	struct pbft_packed *head = (void *)b->data;
	struct pbft_packed_op *o = (void *)(b->data + b->len);

	if (b->len + sizeof(*o) + p->op.len > size ||
	    (head->count + 1) * q->result_len > RESULT_BYTES ||
	    pbft_op_begins_with(p->op.data, p->op.len, PBFT_RESERVED_PREFIX))
		return false;
	o->len = cpu_to_le16(p->op.len);
	if (p->op.len)
		memcpy(o->op, p->op.data, p->op.len);
	b->len += sizeof(*o) + p->op.len;
	head->count++;
	return true;
}

static bool has_results(const u8 *at, u32 len, u32 count)
{
	const struct pbft_packed_result *r;

	while (len >= sizeof(*r)) {
		r = (const void *)at;
		if (!r->count || r->count > count || le16_to_cpu(r->len) > len - sizeof(*r))
			return false;
		count -= r->count;
		at += sizeof(*r) + le16_to_cpu(r->len);
		len -= sizeof(*r) + le16_to_cpu(r->len);
	}
	return !len && !count;
}

bool pbft_unpack(struct queue *q, u64 mask, u32 first, void *result, u32 len, pbft_unpacked_fn *fn)
{
	u8 *at = result;
	u32 index = first;

	if (!has_results(at, len, hweight64(mask)))
		return false;
	while (mask) {
		const struct pbft_packed_result r = *(struct pbft_packed_result *)at;
		const u32 size = le16_to_cpu(r.len);
		u8 *bytes = at + sizeof(r);

		/*
		 * Callbacks expect an 8-byte aligned result, so move the result down to an aligned
		 * address. This overwrites only bytes that have already been decoded.
		 */
		at = bytes + size;
		bytes = memmove(bytes - (uintptr_t)bytes % 8, bytes, size);
		for (u32 left = r.count; left; index = (index + 1) % PBFT_PACKED_MAX) {
			if (!(mask & BIT_ULL(index)))
				continue;
			mask &= ~BIT_ULL(index);
			left--;
			fn(q, index, r.status, size ? bytes : NULL, size);
		}
	}
	return true;
}
