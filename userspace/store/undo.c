// SPDX-License-Identifier: GPL-2.0
/*
 * Writes the undo log, from which snapshot_rebuild.c rebuilds the snapshots of checkpoints after a
 * restart. The snapshots themselves are LMDB read transactions, which end with the process.
 *
 * The undo log is an LMDB table. For each snapshot it has the root digest, followed by the previous
 * contents of every record changed since. A change and its undo record are written in the same
 * transaction, so the log matches the state after any crash.
 */
#include <errno.h>
#include <stdio.h>
#include "store.h"

/*
 * Maximum size of a chunk of undo records, chosen to fit one LMDB page. Larger chunks would need
 * adjacent free pages. Random writes leave the free pages scattered, so LMDB would search for a long
 * time and then extend the file. A larger record continues in the next chunks, unless a release that
 * cannot read those may still open the database.
 */
#define CHUNK		4072
#define PENDING_MAX	(64u << 10)

static void undo_key(u8 key[PBFT_UNDO_KEY], u64 seq, u32 part)
{
	pbft_be64(key, seq);
	pbft_be32(key + 8, part);
}

/* ---- collecting undo records --------------------------------------------------- */

int pbft_changes_add(struct pbft_store *st, struct buf *c, enum pbft_table table,
		     const MDB_val *key, const MDB_val *val)
{
	const size_t vlen = val ? val->mv_size : 0;
	const size_t len = sizeof(struct pbft_undo_rec) + key->mv_size + vlen;
	struct pbft_undo_rec *rec;

	if (!buf_reserve(c, c->len + len))
		return pbft_store_no_memory(st, "the undo log");
	rec = (void *)(c->data + c->len);
	rec->table = table;
	rec->absent = !val;
	rec->klen = cpu_to_le16(key->mv_size);
	rec->vlen = cpu_to_le32(vlen);
	memcpy(rec->key, key->mv_data, key->mv_size);
	if (vlen)
		memcpy(rec->key + key->mv_size, val->mv_data, vlen);
	c->len += len;
	return 0;
}

int pbft_undo_add(struct pbft_store *st, enum pbft_table table, const MDB_val *k,
		  const MDB_val *old)
{
	return st->undo.pos.on ? pbft_changes_add(st, &st->undo.pending, table, k, old) : 0;
}

/*
 * Get the cursor of @table, and open it if necessary. Callers use it both to read a record's old
 * value and to write the new one, so that the key is searched for only once.
 */
int pbft_undo_cursor(struct pbft_store *st, enum pbft_table table, MDB_cursor **cur)
{
	MDB_cursor **c = &st->undo.cursor[table];
	int rc = *c ? 0 : mdb_cursor_open(st->txn, pbft_store_dbi(st, table), c);

	if (rc) {
		*cur = *c = NULL;
		return pbft_store_fail(st, "open a cursor", rc);
	}
	*cur = *c;
	return st->undo.pending.len >= PENDING_MAX ? pbft_undo_flush(st) : 0;
}

int pbft_undo_put(struct pbft_store *st, enum pbft_table table, MDB_val *k, MDB_val *v,
		  unsigned int flags)
{
	MDB_val old = *v;
	MDB_cursor *cur;
	int err = pbft_undo_cursor(st, table, &cur), rc;

	if (err)
		return err;
	rc = mdb_cursor_put(cur, k, &old, flags | MDB_NOOVERWRITE);
	if (rc == MDB_KEYEXIST) {
		if (!flags && old.mv_size == v->mv_size &&
		    (!v->mv_size || !memcmp(old.mv_data, v->mv_data, v->mv_size)))
			return 0;
		err = pbft_undo_add(st, table, k, &old);
		if (err)
			return err;
		rc = mdb_cursor_put(cur, k, v, flags | MDB_CURRENT);
	} else if (!rc) {
		*v = old;
		err = pbft_undo_add(st, table, k, NULL);
	}
	return rc ? pbft_store_fail(st, "write a record", rc) : err;
}

int pbft_undo_del(struct pbft_store *st, enum pbft_table table, MDB_val *k)
{
	MDB_cursor *cur;
	MDB_val old;
	int err = pbft_undo_cursor(st, table, &cur), rc;

	if (err)
		return err;
	rc = mdb_cursor_get(cur, k, &old, MDB_SET);
	if (rc == MDB_NOTFOUND)
		return 0;
	if (!rc) {
		err = pbft_undo_add(st, table, k, &old);
		if (err)
			return err;
		rc = mdb_cursor_del(cur, 0);
	}
	return rc ? pbft_store_fail(st, "delete a record", rc) : 0;
}

static int write_chunk(struct pbft_store *st, const u8 *recs, size_t len)
{
	struct pbft_undo *u = &st->undo;
	u8 key[PBFT_UNDO_KEY];
	MDB_val k = { sizeof(key), key };
	struct pbft_undo_chunk *chunk;
	MDB_val v = { sizeof(*chunk) + len, NULL };
	int rc;

	undo_key(key, u->pos.seq, u->pos.part);
	rc = mdb_put(st->txn, u->dbi, &k, &v, MDB_RESERVE);
	if (rc)
		return pbft_store_fail(st, "write the undo log", rc);
	chunk = v.mv_data;
	chunk->head = cpu_to_le64(st->head.seq);
	memcpy(chunk->recs, recs, len);
	u->pos.part++;
	return 0;
}

int pbft_undo_flush(struct pbft_store *st)
{
	struct buf *u = &st->undo.pending;
	size_t at = 0, from = 0, len;
	int err = 0;

	for (; !err && at < u->len; at += len) {
		len = pbft_undo_rec_len(u->data + at);
		/* Only a record that fits no chunk is split, and never in its header. */
		if (at > from &&
		    at - from + (len > CHUNK ? sizeof(struct pbft_undo_rec) : len) > CHUNK) {
			err = write_chunk(st, u->data + from, at - from);
			from = at;
		}
		for (; !err && at + len - from > CHUNK; from += CHUNK)
			err = write_chunk(st, u->data + from, CHUNK);
	}
	if (!err && at > from)
		err = write_chunk(st, u->data + from, at - from);
	u->len = 0;
	return err;
}

/* ---- checkpoints ------------------------------------------------------------------ */

/* Set *@same if the newest snapshot in the undo log is a snapshot of the current state. */
static int snapshot_is_current(struct pbft_store *st, bool *same)
{
	const struct pbft_undo_pos *pos = &st->undo.pos;
	u8 key[PBFT_UNDO_KEY];
	MDB_val v;
	int err;

	*same = false;
	if (!pos->on || pos->seq != st->head.seq)
		return 0;
	undo_key(key, pos->seq, 0);
	err = pbft_store_get(st, st->txn, st->undo.dbi, key, sizeof(key), &v);
	if (err)
		return err == -ENOENT ? 0 : err;
	*same = v.mv_size == PBFT_DIGEST_LEN &&
		!memcmp(v.mv_data, st->tree.root.digest.b, PBFT_DIGEST_LEN);
	return 0;
}

/* Delete from the undo log the snapshots before batch @oldest, and their undo records. */
static int prune(struct pbft_store *st, u64 oldest)
{
	u8 limit[PBFT_UNDO_KEY];
	MDB_cursor *cur;
	MDB_val k, v;
	int rc = mdb_cursor_open(st->txn, st->undo.dbi, &cur);

	if (rc)
		return pbft_store_fail(st, "shorten the undo log", rc);
	undo_key(limit, oldest, 0);
	while (!(rc = mdb_cursor_get(cur, &k, &v, MDB_FIRST)) &&
	       pbft_key_cmp(k.mv_data, k.mv_size, limit, sizeof(limit)) < 0) {
		rc = mdb_cursor_del(cur, 0);
		if (rc)
			break;
	}
	mdb_cursor_close(cur);
	return rc && rc != MDB_NOTFOUND ?
		       pbft_store_fail(st, "shorten the undo log", rc) : 0;
}

/* Empty the undo log, because it does not match the current state. */
static int reset_log(struct pbft_store *st)
{
	int rc = mdb_drop(st->txn, st->undo.dbi, 0);

	return rc ? pbft_store_fail(st, "empty the undo log", rc) : 0;
}

int pbft_undo_checkpoint(struct pbft_store *st, u64 oldest)
{
	struct pbft_undo_pos *pos = &st->undo.pos;
	u8 key[PBFT_UNDO_KEY];
	bool same;
	int err = snapshot_is_current(st, &same);

	if (err)
		return err;
	if (same)
		return prune(st, oldest);
	if (pos->seq >= st->head.seq)
		pbft_undo_stop(st);
	/*
	 * Write the position of the last batch (st->head) first, because it must be part of the
	 * snapshot that starts below.
	 */
	err = pbft_store_write_head(st);
	if (!err)
		err = pos->on ? pbft_undo_flush(st) ?: prune(st, oldest) :
				reset_log(st);
	if (err)
		return err;
	undo_key(key, st->head.seq, 0);
	pos->on = true;
	pos->seq = st->head.seq;
	pos->part = 1;
	return pbft_store_put(st, st->undo.dbi, key, sizeof(key),
			      st->tree.root.digest.b, PBFT_DIGEST_LEN);
}

void pbft_undo_stop(struct pbft_store *st)
{
	st->undo.pos.on = false;
	st->undo.pending.len = 0;
}

void pbft_undo_ended(struct pbft_store *st, bool committed)
{
	struct pbft_undo *u = &st->undo;

	memset(u->cursor, 0, sizeof(u->cursor));	/* LMDB has closed the cursors */
	if (committed) {
		u->committed = u->pos;
	} else {
		u->pos = u->committed;
		u->pending.len = 0;
	}
}
