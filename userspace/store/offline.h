/* SPDX-License-Identifier: GPL-2.0 */
/* Functions for tools that use a database directory, whether or not its daemon is running. */
#ifndef PBFT_STORE_OFFLINE_H
#define PBFT_STORE_OFFLINE_H

#include "service_ops.h"

/* Names of files in the database directory. */
#define PBFT_STORE_LOCK		"pbftd.lock"
#define PBFT_CONVERTING_FILE	"converting"	/* pbft-convert has not finished */
#define PBFT_CONVERTED_DIR	"converted"	/* the copy on which pbft-convert works */
#define PBFT_UNCONVERTED_FILE	"data.mdb.unconverted"	/* what pbft-convert has replaced */
#define PBFT_CHECKPOINTS_FILE	"checkpoints"	/* ids of recent checkpoints (snapshot/attest.h) */
#define PBFT_LEASE_CLOCK_FILE	"lease-clock"	/* see pbftd/votes/ticker_file.c */
#define PBFT_FETCHED_FILE	"fetched"	/* but not installed yet (replace/stage.c) */
#define PBFT_RETENTION_FILE	"retention"	/* see pbftd/votes/retention.c */
#define PBFT_SUSPECT_FILE	"suspect"	/* see pbft_store_set_suspect() */
#define PBFT_DAMAGED_FILE	"data.mdb.damaged."	/* the start of such a name (set_aside.c) */
/* What the daemon has last run with, for a replay of its journal (pbftd/config/used_files.c). */
#define PBFT_USED_CLUSTER_FILE	"used.conf"
#define PBFT_JOURNAL_LINK	"used.journal"	/* exists unless pbft_journal_beside() finds it */

/* Value of pbft_store_opts.self: the database belongs to the first replica that opens it. */
#define PBFT_SELF_ANY		0xffffffffu

/* Set @path to the journal in or next to the database's directory @dir. Is there one? */
bool pbft_journal_beside(const char *dir, char path[PATH_MAX]);
/* Delete the databases that were set aside. Call this when the store has a stable checkpoint. */
void pbft_store_delete_set_aside(const struct pbft_store *st);
/* Has the last daemon closed the database in an orderly way? */
bool pbft_store_was_closed(struct pbft_store *st);
/* Does a daemon hold the lock of the database in @dir? */
bool pbft_store_in_use(const char *dir);

/*
 * Make sure that no reader of the database in @dir, in another PID namespace, has our process id.
 * This may return in a child process, for which the parent then waits. So a tool calls it before it
 * opens the database or starts a thread.
 */
void pbft_store_take_free_pid(const char *dir);

/*
 * Read the cluster id and epoch, or the service's name, that the database belongs to. Both need an
 * open transaction, and return 0, or -errno with a message in st->err.
 */
int pbft_store_identity(struct pbft_store *st, u64 *cluster, u32 *epoch);
int pbft_store_stored_name(struct pbft_store *st, char name[PBFT_SERVICE_NAME_MAX + 1]);

/*
 * Return the next record of @table, in key order, that has changed since the snapshot @v, with its
 * value in that snapshot, or NULL at the end. Set the iterator *@at to 0 before the first call.
 */
const struct pbft_undo_rec *pbft_store_view_next_change(const struct pbft_store_view *v,
							enum pbft_table table, u32 *at);

/*
 * The address range of LMDB's file mapping. The caller zero-initializes this struct, and
 * pbft_store_unmap_pages() fills it in.
 */
struct pbft_mapping {
	unsigned long from, to;
};

/*
 * Remove the database's memory pages from this process's resident set. Pointers into the database
 * stay valid. Return 0, or -errno with a message in st->err, after which the store must not be
 * read.
 */
int pbft_store_unmap_pages(struct pbft_store *st, struct pbft_mapping *map);
/*
 * Replace the file of @st, which is open for writing, by a compact copy. Return 0, or -errno with
 * st->err; -ENOSPC means that the disk has no room for the copy. The caller then closes @st.
 */
int pbft_store_rewrite(struct pbft_store *st);
/* Evict the database from the page cache where possible, so that later reads hit the disk. */
void pbft_store_drop_cache(struct pbft_store *st);
/*
 * Turn the kernel's read-ahead off if this process has read more from disks than the whole file, since
 * it has started or last dropped the cache. Return true if this call has done so.
 */
bool pbft_store_limit_read_ahead(struct pbft_store *st);

#endif /* PBFT_STORE_OFFLINE_H */
