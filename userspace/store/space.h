/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Returns a database's free LMDB pages to the file system, which LMDB itself never does. A *pass*
 * punches a hole for each of them, which needs neither downtime nor disk space.
 * Documentation/internals/store.rst says why a running daemon does not shorten the file instead.
 */
#ifndef PBFT_STORE_SPACE_H
#define PBFT_STORE_SPACE_H

#include "store.h"

/*
 * Creating this file in the database's directory asks the daemon to release free space. The daemon
 * removes the file when it is done. If it has failed, it first writes an error message into the
 * file, which the requester reads through the descriptor that it has kept open.
 */
#define PBFT_RECLAIM_FILE	"compact"

/* What the database's file takes on the disk, and what for, in bytes. */
struct pbft_space {
	u64 allocated;
	u64 tables;	/* the pages of all tables */
	u64 undo;	/* the part of @tables that is the undo log */
	u64 held;	/* the pages that only a snapshot or another reader keeps from being free */
};

/* Measure the last commit, without waiting for the next. Return 0, or -errno with st->err. */
int pbft_store_space(struct pbft_store *st, struct pbft_space *out);
/*
 * Spend about @ns nanoseconds punching holes for free LMDB pages from number *@next
 * on, and advance *@next. Return 1 if more remain, 0 at the end, or -errno with a message in
 * st->err. After -EOPNOTSUPP the store is intact.
 */
int pbft_store_reclaim(struct pbft_store *st, u64 *next, u64 ns);
/*
 * Make a whole pass over the pages that have become free since the last call. No write transaction
 * may be open. Return 0, or -errno with st->err.
 */
int pbft_store_reclaim_now(struct pbft_store *st);
/*
 * Call pbft_store_reclaim_now() if the disk has no room for the file's holes and @more bytes, or
 * has lately been full (st->opts.full_at). LMDB fills the holes before it reuses newer free pages,
 * and cannot repeat a commit that has failed.
 */
void pbft_store_make_room(struct pbft_store *st, u64 more);

#endif /* PBFT_STORE_SPACE_H */
