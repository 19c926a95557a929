// SPDX-License-Identifier: GPL-2.0
/* LMDB's transactions and errors, and access to single records. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>
#include "cache.h"
#include "space.h"
#include "sums.h"

int pbft_store_error(struct pbft_store *st, int rc, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(st->err, sizeof(st->err), fmt, ap);
	va_end(ap);
	return rc;
}

int pbft_store_fail(struct pbft_store *st, const char *what, int rc)
{
	rc = pbft_store_error_cause(st, rc);
	if (rc == MDB_MAP_FULL)
		return pbft_store_error(st, -ENOSPC, "%s: cannot map %zu bytes of address space for the database: is there a limit (ulimit -v)?",
					st->opts.dir, st->opts.space);
	/* MDB_BAD_TXN follows one of the others in a transaction that went on, as the scrub's does. */
	if (rc == MDB_CORRUPTED || rc == MDB_PAGE_NOTFOUND || rc == MDB_INCOMPATIBLE ||
	    rc == MDB_CURSOR_FULL || rc == MDB_PAGE_FULL || rc == MDB_BAD_TXN)
		return pbft_store_damaged(st, "its keys are out of order, or its B-tree is broken");
	if (rc == MDB_BAD_VALSIZE)
		return pbft_store_damaged(st, "a record names a key of an impossible length");
	st->met_full_disk |= rc == ENOSPC || rc == EDQUOT;
	snprintf(st->err, sizeof(st->err), "%s: cannot %s: %s", st->opts.dir, what,
		 mdb_strerror(rc));
	return rc == ENOMEM ? -ENOMEM : rc == ENOSPC || rc == EDQUOT || rc == EFBIG ? -ENOSPC : -EIO;
}

int pbft_store_damaged(struct pbft_store *st, const char *what)
{
	st->met_damage = true;
	return pbft_store_error(st, -EIO, "%s: the database is damaged: %s", st->opts.dir, what);
}

int pbft_store_no_memory(struct pbft_store *st, const char *what)
{
	return pbft_store_error(st, -ENOMEM, "out of memory for %s", what);
}

int pbft_store_explain(struct pbft_store *st, int rc)
{
	if (rc >= 0 || st->err[0])
		return rc;
	if (rc == -ENOENT || rc == -EBADMSG)
		return pbft_store_damaged(st, "a record is missing or malformed");
	return rc == -ENOMEM ? pbft_store_no_memory(st, "the state") :
			       pbft_store_refuse(st, rc, strerror(-rc));
}

/* ---- transactions ----------------------------------------------------- */

void pbft_store_close_reader(struct pbft_store *st)
{
	if (st->reader)
		mdb_txn_abort(st->reader);
	st->reader = NULL;
}

int pbft_store_begin_read(struct pbft_store *st, MDB_txn **txn, const char *what)
{
	int rc = mdb_txn_begin(st->env, NULL, MDB_RDONLY, txn);

	/* Processes that were killed keep their places in LMDB's table of readers. */
	if (rc == MDB_READERS_FULL && !mdb_reader_check(st->env, NULL))
		rc = mdb_txn_begin(st->env, NULL, MDB_RDONLY, txn);
	if (rc == MDB_READERS_FULL)
		snprintf(st->err, sizeof(st->err),
			 "%s: cannot %s: too many programs read the database at once", st->opts.dir, what);
	else if (rc == EAGAIN)
		snprintf(st->err, sizeof(st->err),
			 "%s: cannot %s: the database is locked by a program in another container or PID namespace that has our process id, %d: wait until it has ended",
			 st->opts.dir, what, getpid());
	else
		return rc ? pbft_store_fail(st, what, rc) : 0;
	return -EBUSY;
}

static int begin_txn(struct pbft_store *st, bool read_only, MDB_txn **txn)
{
	int rc;

	if (*txn)
		return 0;
	if (read_only)
		return pbft_store_begin_read(st, txn, "begin a transaction");
	pbft_store_make_room(st, 0);
	rc = mdb_txn_begin(st->env, NULL, 0, txn);
	return rc ? pbft_store_fail(st, "begin a transaction", rc) : 0;
}

/*
 * Return the write transaction if one is open, or else a read transaction. The read transaction may
 * miss the latest background commit. That is safe, because the write-back cache still holds that
 * commit's records.
 */
int pbft_store_read_txn(struct pbft_store *st, MDB_txn **txn)
{
	const int err = st->txn ? 0 : begin_txn(st, true, &st->reader);

	*txn = st->txn ?: st->reader;
	return err;
}

int pbft_store_open_txn(struct pbft_store *st)
{
	if (st->txn)
		return 0;
	pbft_store_close_reader(st);
	st->cache.spilled = 0;
	return pbft_store_join(st) ?: begin_txn(st, st->opts.read_only, &st->txn);
}

int pbft_store_begin(struct pbft_store *st)
{
	const int err = pbft_wcache_drain(st);

	if (!err)
		pbft_wcache_clear(st);
	return err;
}

void pbft_store_abort(struct pbft_store *st)
{
	if (pbft_store_idle(st))
		return;
	/*
	 * Wait for the commit thread. Ignore its error, because the next pbft_store_join() returns
	 * it again.
	 */
	pbft_store_join(st);
	pbft_wcache_clear(st);
	st->savepoint.held = false;
	st->savepoint.log.len = 0;
	if (!st->txn)
		return;
	mdb_txn_abort(st->txn);
	st->txn = NULL;
	buf_reset(&st->written);
	pbft_undo_ended(st, false);
	pbft_sums_ended(st, false);
}

int pbft_store_end_txn(struct pbft_store *st)
{
	const int rc = mdb_txn_commit(st->txn);

	st->txn = NULL;
	pbft_undo_ended(st, !rc);
	pbft_sums_ended(st, !rc);
	/* LMDB writes a page to where its header says, so damage can cause any error. */
	if (rc && rc != ENOSPC && rc != EDQUOT && st->opts.replaceable)
		pbft_store_set_suspect(st->opts.dir, true);
	return rc ? pbft_store_fail(st, "commit", rc) : 0;
}

/* ---- records ---------------------------------------------------------- */

MDB_dbi pbft_store_dbi(const struct pbft_store *st, enum pbft_table table)
{
	switch (table) {
	case PBFT_TABLE_KV:
		return st->kv;
	case PBFT_TABLE_LEAF:
		return st->leaf;
	case PBFT_TABLE_SESSION:
		return st->session;
	case PBFT_TABLE_REPLY:
		return st->reply;
	case PBFT_TABLE_TREE:
		return st->tree_db;
	default:
		return st->meta;
	}
}

/* Return the state table that a record belongs to, or PBFT_TABLE_NONE if it is not in the state. */
enum pbft_table pbft_store_table(const struct pbft_store *st, MDB_dbi dbi,
				 const void *key, size_t klen)
{
	if (dbi == st->kv)
		return PBFT_TABLE_KV;
	if (dbi == st->leaf)
		return PBFT_TABLE_LEAF;
	if (dbi == st->session)
		return PBFT_TABLE_SESSION;
	if (dbi == st->reply)
		return PBFT_TABLE_REPLY;
	if (dbi == st->tree_db)
		return PBFT_TABLE_TREE;
	if (dbi == st->meta && klen == 4 && !memcmp(key, "head", 4))
		return PBFT_TABLE_HEAD;
	return PBFT_TABLE_NONE;
}

static int put(struct pbft_store *st, MDB_dbi dbi, const void *key, size_t klen,
	       MDB_val *v, unsigned int flags)
{
	enum pbft_table table = pbft_store_table(st, dbi, key, klen);
	MDB_val k = { klen, (void *)key };
	int rc;

	if (table && st->undo.pos.on)
		return pbft_undo_put(st, table, &k, v, flags);
	rc = mdb_put(st->txn, dbi, &k, v, flags);
	return rc ? pbft_store_fail(st, "write a record", rc) : 0;
}

int pbft_store_put(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen, const void *val, size_t vlen)
{
	MDB_val v = { vlen, (void *)val };

	return put(st, dbi, key, klen, &v, 0);
}

int pbft_store_reserve(struct pbft_store *st, MDB_dbi dbi, const void *key,
		       size_t klen, MDB_val *val)
{
	return put(st, dbi, key, klen, val, MDB_RESERVE);
}

int pbft_store_get(struct pbft_store *st, MDB_txn *txn, MDB_dbi dbi,
		   const void *key, size_t klen, MDB_val *val)
{
	MDB_val k = { klen, (void *)key };
	const enum pbft_table table = txn == st->txn ? pbft_store_table(st, dbi, key, klen) : 0;
	int rc = pbft_wcache_get(st, table, &k, val);

	if (rc != -EAGAIN)
		return rc;
	rc = txn ? 0 : pbft_store_read_txn(st, &txn);
	if (rc)
		return rc;
	rc = mdb_get(txn, dbi, &k, val);
	if (rc == MDB_NOTFOUND)
		return -ENOENT;
	return rc ? pbft_store_fail(st, "read a record", rc) : 0;
}

int pbft_store_del(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen)
{
	enum pbft_table table = pbft_store_table(st, dbi, key, klen);
	MDB_val k = { klen, (void *)key };
	int rc;

	if (table && st->undo.pos.on)
		return pbft_undo_del(st, table, &k);
	rc = mdb_del(st->txn, dbi, &k, NULL);
	return rc && rc != MDB_NOTFOUND ?
		       pbft_store_fail(st, "delete a record", rc) : 0;
}
