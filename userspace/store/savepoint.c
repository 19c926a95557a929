// SPDX-License-Identifier: GPL-2.0
/*
 * Savepoints allow a tentatively executed batch, or a single operation, to be rolled back. While a
 * savepoint is active, the previous contents of each changed record are kept in memory.
 *
 * A tentative batch can also be rolled back temporarily, in order to read the committed state or to
 * write it to disk. That rollback saves the batch's writes as redo records, which later restore the
 * batch without executing it again.
 */
#include <errno.h>
#include "cache.h"

/* ---- undo and redo ------------------------------------------------------------ */

void pbft_savepoint_begin(struct pbft_store *st)
{
	st->savepoint.held = true;
	st->savepoint.mark = st->savepoint.log.len;
}

static void release(struct pbft_store *st)
{
	st->savepoint.held = false;
	st->savepoint.log.len = 0;
}

int pbft_savepoint_take_log(struct pbft_store *st, struct buf *out)
{
	struct pbft_savepoint *s = &st->savepoint;
	const size_t len = s->log.len - s->mark;

	*out = (struct buf){ 0 };
	if (len && buf_add(out, s->log.data + s->mark, len))
		return pbft_store_no_memory(st, "a rollback");
	s->log.len = s->mark;
	return 0;
}

static int restore_record(struct pbft_store *st, const struct pbft_undo_rec *r)
{
	const u32 klen = le16_to_cpu(r->klen);

	return r->absent ? pbft_wcache_del(st, r->table, r->key, klen) :
			   pbft_wcache_put(st, r->table, r->key, klen, r->key + klen,
					  le32_to_cpu(r->vlen));
}

/* Apply the undo records in reverse order. */
static int apply_undo(struct pbft_store *st, const struct buf *c)
{
	const struct pbft_undo_rec **recs;
	size_t at, n = 0;
	int err = 0;

	for (at = 0; at < c->len; at += pbft_undo_rec_len(c->data + at))
		n++;
	recs = malloc((n + 1) * sizeof(*recs));
	if (!recs)
		return pbft_store_no_memory(st, "a rollback");
	for (at = 0, n = 0; at < c->len; at += pbft_undo_rec_len(c->data + at))
		recs[n++] = (const void *)(c->data + at);
	while (!err && n)
		err = restore_record(st, recs[--n]);
	free(recs);
	return err;
}

/* Roll back to the state before the batch, and save the redo records in @redo. */
static int rollback_batch(struct pbft_store *st, struct buf *redo)
{
	struct buf back = { 0 };
	int err = pbft_savepoint_take_log(st, &back) ?: apply_undo(st, &back) ?:
		  pbft_savepoint_take_log(st, redo);

	buf_free(&back);
	if (!err) {
		swap(st->head, st->tentative.head);
		swap(st->used, st->tentative.used);
	}
	return err;
}

/* ---- the tentative batch ----------------------------------------------------------- */

int pbft_tentative_suspend(struct pbft_store *st)
{
	int err;

	if (st->tentative.where != PBFT_TENTATIVE_APPLIED)
		return 0;
	err = rollback_batch(st, &st->tentative.redo);
	release(st);
	st->tentative.where = PBFT_TENTATIVE_SUSPENDED;
	return err;
}

int pbft_tentative_confirm(struct pbft_store *st)
{
	struct pbft_tentative_batch *t = &st->tentative;
	int err = 0;

	if (t->where == PBFT_TENTATIVE_APPLIED)
		release(st);
	if (t->where == PBFT_TENTATIVE_SUSPENDED) {
		err = apply_undo(st, &t->redo);
		buf_free(&t->redo);
		st->head = t->head;
		st->used = t->used;
	}
	t->where = PBFT_TENTATIVE_NONE;
	return err;
}

int pbft_tentative_rollback(struct pbft_store *st)
{
	int err = pbft_tentative_suspend(st);

	buf_free(&st->tentative.redo);
	st->tentative.where = PBFT_TENTATIVE_NONE;
	return err;
}

/* ---- one operation ----------------------------------------------------------------- */

/*
 * Start a savepoint for one operation. If the operation is part of a tentative batch, the new
 * savepoint is nested in the batch's savepoint. Record the outer savepoint in @start, so that
 * pbft_store_op_end() can reinstate it.
 */
void pbft_store_op_begin(struct pbft_store *st, struct pbft_op_savepoint *start)
{
	*start = (struct pbft_op_savepoint){ st->savepoint.held, st->savepoint.mark, st->used };
	pbft_savepoint_begin(st);
}

int pbft_store_op_rollback(struct pbft_store *st, const struct pbft_op_savepoint *start)
{
	struct buf back = { 0 };
	int err = pbft_savepoint_take_log(st, &back) ?: apply_undo(st, &back);

	buf_free(&back);
	/* Discard the undo records that the rollback itself has produced. */
	st->savepoint.log.len = st->savepoint.mark;
	st->used = start->used;
	return err;
}

void pbft_store_op_end(struct pbft_store *st, const struct pbft_op_savepoint *start)
{
	if (start->held)
		st->savepoint.mark = start->mark;
	else
		release(st);
}
