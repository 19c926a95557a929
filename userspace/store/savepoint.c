// SPDX-License-Identifier: GPL-2.0
/*
 * Savepoints, for tentative batches and for single operations. A tentative batch is executed like
 * any other, and the cache collects the previous contents of the records that it changes. They stay
 * in memory until the batch is final, so that it can be rolled back.
 *
 * The rollback in turn collects redo records. A batch can therefore be set aside while the
 * committed state is needed or made durable, and be restored without being executed again.
 */
#include <errno.h>
#include "cache.h"

/* ---- undo and redo ------------------------------------------------------------ */

void pbft_undo_hold(struct pbft_store *st)
{
	st->savepoint.held = true;
	st->savepoint.mark = st->savepoint.log.len;
}

static void release(struct pbft_store *st)
{
	st->savepoint.held = false;
	st->savepoint.log.len = 0;
}

int pbft_undo_collected(struct pbft_store *st, struct pbft_changes *out)
{
	struct pbft_savepoint *s = &st->savepoint;
	const size_t len = s->log.len - s->mark;

	*out = (struct pbft_changes){ malloc(len + 1), len, len };
	if (!out->buf)
		return pbft_store_no_memory(st, "a rollback");
	if (len)
		memcpy(out->buf, s->log.buf + s->mark, len);
	s->log.len = s->mark;
	return 0;
}

static int put_back(struct pbft_store *st, const struct pbft_undo_rec *r)
{
	const u32 klen = le16_to_cpu(r->klen);

	return r->absent ? pbft_wcache_del(st, r->table, r->key, klen) :
			   pbft_wcache_put(st, r->table, r->key, klen, r->key + klen,
					  le32_to_cpu(r->vlen));
}

/* Apply the undo records in reverse order. */
static int go_back(struct pbft_store *st, const struct pbft_changes *c)
{
	const struct pbft_undo_rec **recs;
	size_t at, n = 0;
	int err = 0;

	for (at = 0; at < c->len; at += pbft_undo_rec_len(c->buf + at))
		n++;
	recs = malloc((n + 1) * sizeof(*recs));
	if (!recs)
		return pbft_store_no_memory(st, "a rollback");
	for (at = 0, n = 0; at < c->len; at += pbft_undo_rec_len(c->buf + at))
		recs[n++] = (const void *)(c->buf + at);
	while (!err && n)
		err = put_back(st, recs[--n]);
	free(recs);
	return err;
}

static void forget(struct pbft_changes *c)
{
	free(c->buf);
	memset(c, 0, sizeof(*c));
}

/* Roll back to the state before the batch, and save the redo records in @way. */
static int leave(struct pbft_store *st, struct pbft_changes *way)
{
	struct pbft_changes back = { 0 };
	int err = pbft_undo_collected(st, &back) ?: go_back(st, &back) ?:
		  pbft_undo_collected(st, way);

	forget(&back);
	if (!err) {
		swap(st->head, st->tried.head);
		swap(st->used, st->tried.used);
	}
	return err;
}

/* ---- the batch ------------------------------------------------------------------- */

int pbft_store_set_aside(struct pbft_store *st)
{
	int err;

	if (st->tried.where != PBFT_TRIED_IN)
		return 0;
	err = leave(st, &st->tried.way);
	release(st);
	st->tried.where = PBFT_TRIED_ASIDE;
	return err;
}

int pbft_store_keep(struct pbft_store *st)
{
	struct pbft_tried *t = &st->tried;
	int err = 0;

	if (t->where == PBFT_TRIED_IN)
		release(st);
	if (t->where == PBFT_TRIED_ASIDE) {
		err = go_back(st, &t->way);
		forget(&t->way);
		st->head = t->head;
		st->used = t->used;
	}
	t->where = PBFT_TRIED_NONE;
	return err;
}

int pbft_store_take_back(struct pbft_store *st)
{
	int err = pbft_store_set_aside(st);

	forget(&st->tried.way);
	st->tried.where = PBFT_TRIED_NONE;
	return err;
}

/* ---- one operation ----------------------------------------------------------------- */

/* Savepoints nest: the operation may belong to a tentative batch. */
void pbft_store_op_begin(struct pbft_store *st, struct pbft_op_start *start)
{
	*start = (struct pbft_op_start){ st->savepoint.held, st->savepoint.mark, st->used };
	pbft_undo_hold(st);
}

int pbft_store_op_undo(struct pbft_store *st, const struct pbft_op_start *start)
{
	struct pbft_changes back = { 0 };
	int err = pbft_undo_collected(st, &back) ?: go_back(st, &back);

	forget(&back);
	/* Discard the undo records that the rollback itself has produced. */
	st->savepoint.log.len = st->savepoint.mark;
	st->used = start->used;
	return err;
}

void pbft_store_op_end(struct pbft_store *st, const struct pbft_op_start *start)
{
	if (start->held)
		st->savepoint.mark = start->mark;
	else
		release(st);
}
