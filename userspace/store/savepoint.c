// SPDX-License-Identifier: GPL-2.0
/*
 * Savepoints, for tentative batches and for single operations. A tentative batch is executed like
 * any other in the open transaction, and its undo records are collected as usual. They stay in
 * memory until the batch is final, so that it can be rolled back.
 *
 * The rollback in turn collects redo records. A batch can therefore be set aside while the
 * committed state is needed or made durable, and be restored without being executed again.
 */
#include <errno.h>
#include <stdio.h>
#include "store.h"

/* ---- undo and redo ------------------------------------------------------------ */

static MDB_dbi dbi_of(const struct pbft_store *st, u8 table)
{
	switch (table) {
	case PBFT_TABLE_KV:
		return st->kv;
	case PBFT_TABLE_LEAF:
		return st->leaf;
	case PBFT_TABLE_SESSION:
		return st->session;
	default:	/* execution changes no other table */
		return st->reply;
	}
}

/* Mark the record's page dirty, because its digest may have been computed since the change. */
static void touch(struct pbft_store *st, const struct pbft_undo_rec *r)
{
	const u32 klen = le16_to_cpu(r->klen);

	if (r->table == PBFT_TABLE_KV)
		__set_bit(pbft_tree_page_of(PBFT_SPACE_KV, r->key, klen), st->dirty);
	else if (r->table != PBFT_TABLE_LEAF)
		__set_bit(pbft_tree_page_of(PBFT_SPACE_SESSION, r->key, 4), st->dirty);
}

static int put_back(struct pbft_store *st, const struct pbft_undo_rec *r)
{
	const MDB_dbi dbi = dbi_of(st, r->table);
	const u32 klen = le16_to_cpu(r->klen);

	touch(st, r);
	return r->absent ? pbft_store_del(st, dbi, r->key, klen) :
			   pbft_store_put(st, dbi, r->key, klen, r->key + klen,
					  le32_to_cpu(r->vlen));
}

static int no_memory(struct pbft_store *st)
{
	snprintf(st->err, sizeof(st->err), "out of memory for a tentative batch");
	return -ENOMEM;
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
		return no_memory(st);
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
	pbft_undo_release(st);
	st->tried.where = PBFT_TRIED_ASIDE;
	return err;
}

int pbft_store_keep(struct pbft_store *st)
{
	struct pbft_tried *t = &st->tried;
	int err = 0;

	if (t->where == PBFT_TRIED_IN)
		pbft_undo_release(st);
	if (t->where == PBFT_TRIED_ASIDE) {
		err = pbft_store_begin(st) ?: go_back(st, &t->way);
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
	*start = (struct pbft_op_start){ st->undo.held, st->undo.mark, st->used };
	pbft_undo_hold(st);
}

int pbft_store_op_undo(struct pbft_store *st, const struct pbft_op_start *start)
{
	struct pbft_changes back = { 0 };
	int err = pbft_undo_collected(st, &back) ?: go_back(st, &back);

	forget(&back);
	/* Discard the undo records that the rollback itself has produced. */
	st->undo.len = st->undo.mark;
	st->used = start->used;
	return err;
}

void pbft_store_op_end(struct pbft_store *st, const struct pbft_op_start *start)
{
	if (start->held)
		st->undo.mark = start->mark;
	else
		pbft_undo_release(st);
}
