/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Returns a database's free pages to the file system. LMDB reuses them, but never shrinks its file.
 * A daemon punches holes in the file between batches, which needs neither a pause nor space for a
 * copy. A database that is not in use is rewritten instead, which also shortens the file.
 */
#ifndef PBFT_STORE_FILES_RECLAIM_H
#define PBFT_STORE_FILES_RECLAIM_H

#include "store/store.h"

/*
 * While this file exists in the database's directory, the daemon is asked to reclaim. It removes
 * the file at the end, after writing an error message into it if it has failed.
 */
#define PBFT_RECLAIM_FILE	"compact"

/*
 * Commit, and deallocate free pages from page *@next on for about @ns, advancing *@next. Return 1
 * if more remain, 0 at the end, or -errno with st->err. After -EOPNOTSUPP the store is intact.
 */
int pbft_store_reclaim(struct pbft_store *st, u64 *next, u64 ns);

/* Replace the file of @st, which is open for writing, by a compact copy. Then close @st. */
int pbft_store_rewrite(struct pbft_store *st);

#endif /* PBFT_STORE_FILES_RECLAIM_H */
