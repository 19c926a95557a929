// SPDX-License-Identifier: GPL-2.0
/*
 * Ends operations: by the outcomes of their messages, by their timeouts, or all at once. A slot is
 * always freed before a callback runs, so that the callback can submit the next operation.
 */
#include <errno.h>
#include <stdlib.h>

#include "pack.h"

/* End the one operation of the message in @s, which has been released. */
static void finish(struct queue *q, const struct slot *s, int err, u8 status, const void *result,
		   u32 len)
{
	struct cargo *cargo = cargo_of(q, s);

	if (!is_read(s))
		q->undecided &= ~BIT_ULL(cargo->op % PBFT_CLIENT_WINDOW);
	else if (!err)
		q->stats->reads++;
	if (!err)
		q->stats->completed++;
	pbft_queue_call_back(q, &cargo->callback, err, status, result, len);
}

/* Release the slot, and fail its operation if it has only one. The packer has the others. */
static void fail(struct queue *q, struct slot *s, int err)
{
	pbft_flow_release(q->flow, s);
	if (cargo_of(q, s)->kind == CARGO_OPERATION)
		finish(q, s, err, 0, NULL, 0);
}

static void lose(struct queue *q, struct slot *s, int err)
{
	const struct cargo cargo = *cargo_of(q, s);

	fail(q, s, err);
	if (cargo.kind != CARGO_OPERATION)
		pbft_pack_lost(q, cargo, err);
}

void pbft_queue_settle(struct queue *q, const struct outcome *o)
{
	struct slot *s = o->slot;
	const struct cargo *cargo = cargo_of(q, s);

	if (o->kind == OUTCOME_LOST) {
		lose(q, s, o->err);
	} else if (o->kind == OUTCOME_REFUSED && cargo->kind == CARGO_OPERATION) {
		pbft_read_order(q->flow, s);
	} else if (o->kind == OUTCOME_REFUSED) {
		pbft_flow_release(q->flow, s);
		pbft_pack_read_refused(q, cargo->parts);
	} else if (cargo->kind == CARGO_OPERATION) {
		finish(q, s, 0, o->status, o->result, o->len);
	} else if (is_read(s)) {
		pbft_pack_read_done(q, cargo->parts, o);
	} else {
		pbft_pack_finished(q, *cargo, o);
	}
}

/* ---- ordering reads -------------------------------------------------------------------- */

static bool needs_index(const struct cargo *cargo)
{
	return cargo->kind == CARGO_OPERATION && !cargo->unordered;
}

/* Resubmit the read in @s as an ordered operation. If the window is full, a later poll tries again. */
static void order(struct queue *q, struct slot *s)
{
	const struct pbft_request *m = request_of(s);
	const struct cargo *cargo = cargo_of(q, s);
	int err = 0;

	if (cargo->kind == CARGO_PACKED)
		pbft_pack_read_failed(q, cargo->parts);
	else if (cargo->unordered)
		err = -EAGAIN;
	else if (!has_free_index(q))
		return;
	else if (cargo->callback.owed)
		err = pbft_queue_enqueue(q, m->op, le32_to_cpu(m->op_len), &cargo->callback);
	if (err)
		fail(q, s, err);
	else
		pbft_flow_release(q->flow, s);
}

void pbft_queue_pump(struct queue *q, u64 now)
{
	/* A callback may release the other slots too. */
	for (u64 left = q->flow->to_order; left; left &= (left - 1) & q->flow->to_order)
		order(q, read_slot(q->flow, __ffs64(left)));
	if (q->parts)
		pbft_pack_read_pump(q, now);
	if (q->parts)
		pbft_pack_pump(q, now);
}

bool pbft_queue_is_due(const struct queue *q)
{
	for (u64 left = q->flow->to_order; left; left &= left - 1)
		if (has_free_index(q) || !needs_index(&q->cargo[FIRST_READ + __ffs64(left)]))
			return true;
	return q->parts && (pbft_pack_is_due(q) || pbft_pack_read_is_due(q));
}

/* ---- timeouts -------------------------------------------------------------------------- */

/* If @callback has not expired, note when it will. */
static bool has_expired(struct queue *q, const struct callback *callback, u64 now)
{
	if (!callback->owed || !callback->expires)
		return false;
	if (now < callback->expires)
		q->expires = min(q->expires, callback->expires);
	return now >= callback->expires;
}

static void expire_parts(struct queue *q, struct parts *set, u64 now)
{
	for (u64 left = set->used; left; left &= (left - 1) & set->used) {
		struct callback *callback = &set->part[__ffs64(left)].callback;

		if (has_expired(q, callback, now))
			pbft_queue_call_back(q, callback, -ETIMEDOUT, 0, NULL, 0);
	}
}

/*
 * A read that times out is dropped. An ordered operation keeps its slot or its part, because the
 * session's later requests need it to execute.
 */
void pbft_queue_expire(struct queue *q, u64 now)
{
	struct flow *f = q->flow;

	q->expires = U64_MAX;
	for (struct slot *s = read_slot(f, 0); s < read_slot(f, f->reads_used); s++)
		if (s->state != SLOT_FREE && has_expired(q, &cargo_of(q, s)->callback, now))
			fail(q, s, -ETIMEDOUT);
	for (u64 t = f->oldest, end = f->next_t; t < end; t++) {
		const struct slot *s = slot_of(f, t);
		struct callback *callback = &cargo_of(q, s)->callback;

		if (s->t == t && s->state != SLOT_FREE && has_expired(q, callback, now))
			pbft_queue_call_back(q, callback, -ETIMEDOUT, 0, NULL, 0);
	}
	if (q->packer) {
		expire_parts(q, &q->packer->ordered, now);
		expire_parts(q, &q->packer->reads, now);
	}
}

/* ---- ending all operations ------------------------------------------------------------- */

void pbft_queue_abandon(struct queue *q)
{
	struct flow *f = q->flow;

	for (const u64 end = f->next_t; f->oldest < end;)
		lose(q, slot_of(f, f->oldest), -ETIMEDOUT);
	if (q->packer)
		pbft_pack_abandon(q);
}

void pbft_queue_end(struct queue *q, int err)
{
	struct flow *f = q->flow;

	q->stale = true;	/* keeps the callbacks that run below from submitting operations */
	pbft_queue_fail_orphans(q);
	for (struct slot *s = read_slot(f, 0); s < read_slot(f, f->reads_used); s++)
		if (s->state != SLOT_FREE)
			fail(q, s, err);
	while (f->oldest < f->next_t)
		fail(q, slot_of(f, f->oldest), err);
	if (q->packer)
		pbft_packer_end(q, err);
}

/* We may have been called to submit an operation, so callbacks must wait for the next poll. */
void pbft_queue_orphan(struct queue *q)
{
	q->orphaning = true;
	pbft_queue_end(q, -ESTALE);
	q->orphaning = false;
	q->undecided = 0;
	if (q->packer)
		pbft_packer_reset(q);
}

void pbft_queue_free(struct queue *q)
{
	pbft_packer_free(q->packer);
	free(q->orphans);
}
