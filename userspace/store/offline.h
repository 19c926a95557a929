/* SPDX-License-Identifier: GPL-2.0 */
/* Functions for tools that use a database directory, whether or not its daemon is running. */
#ifndef PBFT_STORE_OFFLINE_H
#define PBFT_STORE_OFFLINE_H

#include "service_ops.h"

/* Files in the directory. */
#define PBFT_STORE_LOCK		"pbftd.lock"
#define PBFT_CHECKPOINTS_FILE	"checkpoints"	/* see snapshot/attest.h */

/* Value of pbft_store_opts.self: the database belongs to the first replica that opens it. */
#define PBFT_SELF_ANY		0xffffffffu

/* Does a daemon hold the lock of the database in @dir? */
bool pbft_store_in_use(const char *dir);

/* These need a transaction, and return 0 or -errno with st->err. */
int pbft_store_identity(struct pbft_store *st, u64 *cluster, u32 *epoch);
int pbft_store_stored_name(struct pbft_store *st, char name[PBFT_SERVICE_NAME_MAX + 1]);

/*
 * Iterate, in the order of their keys, over the records of @table that have changed since the
 * snapshot @v, and return each with its value in that snapshot. *@at is 0 at first.
 */
const struct pbft_undo_rec *pbft_view_next_change(const struct pbft_view *v, enum pbft_table table,
						  u32 *at);

/* LMDB's mapping of the file. It is all zero until it is first needed. */
struct pbft_mapping {
	unsigned long from, to;
};

/*
 * Take the pages that were read out of this process's resident set. Pointers to them stay valid.
 * Return 0, or -errno with st->err, after which the store must not be read.
 */
int pbft_store_unmap_pages(struct pbft_store *st, struct pbft_mapping *map);

#endif /* PBFT_STORE_OFFLINE_H */
