// SPDX-License-Identifier: GPL-2.0
/*
 * Code that is common to packing ordered operations and packing reads: it stores the operations
 * (parts) that share a request, encodes them, and splits their results.
 */
#include <errno.h>

#include "pack.h"

/*
 * A client counts the operations that are submitted while an earlier operation is still queued.
 * When the count reaches this value, it starts to pack several operations into one request.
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
 * (audit.h), because it compares replies one by one.
 */
struct packer *pbft_packer_needed(struct pbft_client *c)
{
	if (c->packer || ++c->backlog < BACKLOG_MIN || c->audit.thorough || pbft_is_relay(c->id))
		return c->packer;
	c->packer = calloc(1, sizeof(*c->packer));
	if (c->packer) {
		c->packer->expires = U64_MAX;
		c->packer->first_queued = c->next_op;
	}
	return c->packer;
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

int pbft_part_add(struct pbft_client *c, struct parts *set, u32 index, const void *op, u32 len,
		  const struct callback *callback)
{
	struct part *p = &set->part[index];

	if (!buf_reserve(&p->op, len))
		return -ENOMEM;
	if (len)
		memcpy(p->op.data, op, len);
	p->op.len = len;
	p->callback = *callback;
	if (callback->expires)
		c->packer->expires = min(c->packer->expires, callback->expires);
	set->used |= BIT_ULL(index);
	c->parts++;
	return 0;
}

void pbft_part_remove(struct pbft_client *c, struct parts *set, u32 index)
{
	set->used &= ~BIT_ULL(index);
	c->parts--;
}

void pbft_part_finish(struct pbft_client *c, struct parts *set, u32 index, int err, u8 status,
		      const void *result, u32 len)
{
	/*
	 * If an earlier callback has closed the client, this operation has already been cancelled.
	 */
	if (!(set->used & BIT_ULL(index)))
		return;
	pbft_part_remove(c, set, index);
	if (set == &c->packer->ordered)
		c->undecided &= ~BIT_ULL(index);
	else if (!err)
		c->stats.reads++;
	if (!err)
		c->stats.completed++;
	pbft_client_call_back(c, &set->part[index].callback, err, status, result, len);
}

/*
 * Report -ETIMEDOUT for the operations in @set that have expired. Each keeps its slot in set->part[]
 * until the request that carries it is answered.
 */
static void expire(struct pbft_client *c, struct parts *set, u64 now)
{
	for (u64 left = set->used; left; left &= left - 1) {
		struct callback *callback = &set->part[__ffs64(left)].callback;

		if (!callback->owed || !callback->expires)
			continue;
		if (now >= callback->expires)
			pbft_client_call_back(c, callback, -ETIMEDOUT, 0, NULL, 0);
		else
			c->packer->expires = min(c->packer->expires, callback->expires);
	}
}

void pbft_packer_expire(struct pbft_client *c, u64 now)
{
	if (now < c->packer->expires)
		return;
	c->packer->expires = U64_MAX;
	expire(c, &c->packer->ordered, now);
	expire(c, &c->packer->reads, now);
}

static void clear_queues(struct pbft_client *c)
{
	struct packer *k = c->packer;

	k->first_queued = c->next_op;
	k->to_fetch = 0;
	k->queued = 0;
	k->alone = 0;
	k->to_order = 0;
}

void pbft_packer_end(struct pbft_client *c, int err)
{
	clear_queues(c);
	for (u32 i = 0; i < PBFT_PACKED_MAX; i++)
		pbft_part_finish(c, &c->packer->reads, i, err, 0, NULL, 0);
	for (u32 i = 0; i < PBFT_PACKED_MAX; i++)
		pbft_part_finish(c, &c->packer->ordered, (c->next_op + i) % PBFT_PACKED_MAX, err, 0,
				 NULL, 0);
}

void pbft_packer_reset(struct pbft_client *c)
{
	clear_queues(c);
	c->packer->ordered.used = 0;
	c->packer->reads.used = 0;
	c->packer->asking = false;
	c->parts = 0;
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

bool pbft_pack_add(struct pbft_client *c, const struct part *p, u32 size)
{
	struct buf *b = &c->packer->scratch;
	struct pbft_packed *head = (void *)b->data;
	struct pbft_packed_op *o = (void *)(b->data + b->len);

	if (b->len + sizeof(*o) + p->op.len > size ||
	    (head->count + 1) * c->result_len > RESULT_BYTES ||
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

bool pbft_unpack(struct pbft_client *c, u64 mask, u32 first, void *result, u32 len,
		 pbft_unpacked_fn *fn)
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
			fn(c, index, r.status, size ? bytes : NULL, size);
		}
	}
	return true;
}
