// SPDX-License-Identifier: GPL-2.0
/* Takes the program's operations. */
#include <errno.h>

#include "pack.h"

static bool may_owe_more(const struct queue *q)
{
	return q->owed < PBFT_CLIENT_OWED + q->flow->reading_bulk;
}

static int check_room(const struct queue *q)
{
	return has_free_index(q) && may_owe_more(q) ? 0 : -EAGAIN;
}

/* Count an operation unless @err is set, and return that. */
static int owe(struct queue *q, int err)
{
	if (!err) {
		q->owed++;
		q->stats->submitted++;
	}
	return err;
}

int pbft_queue_submit(struct queue *q, const void *op, u32 len, const struct callback *callback)
{
	return owe(q, check_room(q) ?: pbft_queue_enqueue(q, op, len, callback));
}

/*
 * Submit an operation that completes as soon as its order is final (a LOGGED reply). It is never
 * packed with other operations, because that reply and *@ticket refer to a whole request.
 */
int pbft_queue_append(struct queue *q, const void *op, u32 len, const struct callback *callback,
		      u64 *ticket)
{
	const int err = check_room(q) ?: q->packer ? pbft_pack_flush(q) : 0;
	struct slot *s;

	if (err || !has_free_slot(q->flow))
		return err ?: -EAGAIN;
	s = pbft_queue_enqueue_alone(q, op, len, callback);
	if (!s)
		return -ENOMEM;
	request_of(s)->flags = PBFT_REQUEST_LOGGED;
	if (ticket)
		*ticket = s->t;
	return owe(q, 0);
}

/* Fetch the result of such an operation. This works until a newer request reuses its slot. */
int pbft_queue_result(struct queue *q, u64 ticket, const struct callback *callback)
{
	struct slot *s = slot_of(q->flow, ticket);
	struct cargo *cargo = cargo_of(q, s);

	if (ticket <= q->flow->t_offset || s->t != ticket || cargo->kind != CARGO_OPERATION ||
	    q->next_op > cargo->op + PBFT_CLIENT_WINDOW)
		return -ENOENT;
	if (s->state != SLOT_FREE)
		return -EBUSY;
	pbft_flow_ask_result(q->flow, s, callback->expires);
	q->undecided |= BIT_ULL(cargo->op % PBFT_CLIENT_WINDOW);
	keep_callback(q, &cargo->callback, callback);
	return owe(q, 0);
}

/*
 * While small reads are ordered, long polls are not. Bulk reads are ordered then only if an audit
 * asks for that. An audit also compares each operation's replies, so it takes no packed read.
 */
static bool may_read(const struct queue *q, enum read_kind kind, u32 len, u64 now)
{
	const struct flow *f = q->flow;

	if (now < f->order_until && kind != READ_LONG_POLL && (kind != READ_BULK || f->audit->thorough))
		return false;
	if (kind == READ_PACKED && f->audit->thorough)
		return false;
	return f->cluster->cfg.read_only && len <= read_op_max(f->cluster) && may_owe_more(q);
}

int pbft_queue_read(struct queue *q, enum read_kind kind, const void *op, u32 len,
		    const struct callback *callback, u64 now)
{
	struct slot *s;

	if (!may_read(q, kind, len, now))
		return -ENOSPC;
	if (kind == READ_PLAIN && (q->flow->reading ? pbft_packer_needed(q) : q->packer)) {
		const int err = pbft_pack_read(q, op, len, callback, now);

		if (err != -ENOSPC)
			return owe(q, err);
	}
	s = pbft_flow_free_read(q->flow, kind == READ_BULK);
	if (!s || !pbft_flow_new_read(q->flow, s, op, len, callback->expires))
		return s ? -ENOMEM : -ENOSPC;
	s->waits = kind == READ_LONG_POLL;
	load_operation(q, s, 0, callback);
	cargo_of(q, s)->unordered = kind == READ_PACKED;
	return owe(q, 0);
}
