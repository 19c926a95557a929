/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Returns a database's free LMDB pages to the file system, which LMDB itself never does.
 *
 * A running daemon punches holes in the file between batches. That needs neither downtime nor disk
 * space for a copy. A database that is not in use is rewritten instead, which also shortens the
 * file.
 */
#ifndef PBFT_STORE_FILES_RECLAIM_H
#define PBFT_STORE_FILES_RECLAIM_H

#include "store/store.h"

/*
 * Creating this file in the database's directory asks the daemon to release free space. The daemon
 * removes the file when it is done. If it has failed, it first writes an error message into the
 * file, which the requester reads through the descriptor that it has kept open.
 */
#define PBFT_RECLAIM_FILE	"compact"
/*
 * The space of a deleted value is free after so many checkpoints. The value first stays in the
 * daemon's last two checkpoints, and then in its undo log. The pages of that log become free
 * another two checkpoints later.
 */
#define PBFT_RECLAIM_CHECKPOINTS	6

/*
 * Spend about @ns nanoseconds punching holes for free LMDB pages from number *@next
 * on, and advance *@next. Return 1 if more remain, 0 at the end, or -errno with a message in
 * st->err. After -EOPNOTSUPP the store is intact.
 */
int pbft_store_reclaim(struct pbft_store *st, u64 *next, u64 ns);
/* Does another process read the database? A backup does, and keeps its pages from becoming free. */
bool pbft_store_has_reader(const struct pbft_store *st);
/* Return the bytes that the file takes on the disk. */
u64 pbft_store_allocated(const struct pbft_store *st);

/*
 * Replace the file of @st, which is open for writing, by a compact copy. The caller then closes
 * @st.
 */
int pbft_store_rewrite(struct pbft_store *st);

#endif /* PBFT_STORE_FILES_RECLAIM_H */
