/* SPDX-License-Identifier: GPL-2.0 */
/* The options of a store and the structures that it keeps in memory. store.h has its functions. */
#ifndef PBFT_STORE_STATE_H
#define PBFT_STORE_STATE_H

#include <lmdb.h>
#include "shared/read_cache.h"
#include "shared/siphash.h"
#include "core/core.h"
#include "core/base/session.h"
#include "lib/membership/members.h"
#include "tree/merkle.h"

enum pbft_sync {
	PBFT_SYNC_CHECKPOINT,	/* changes are committed, and so durable, at checkpoints */
	PBFT_SYNC_ALWAYS,	/* changes are also committed before results are returned */
};

struct pbft_store_opts {
	const char *dir;
	const struct pbft_service_ops *service;	/* NULL: the key-value store */
	const struct pbft_service_ops *next_service;	/* another version of @service, or NULL */
	bool any_version;	/* use @service even if the state requires another version */
	u64 cluster;		/* 0: any, for reading only */
	u32 epoch, self;	/* @self is PBFT_N_MAX on a non-voting member */
	bool follows;	/* the database may be of an earlier epoch: see pbft_store_set_epoch() */
	/* Cluster file that may bootstrap the membership, or NULL. */
	const struct pbft_cluster *file;
	/* The next four come from the configuration, and apply until the state has a membership. */
	bool open_clients;
	const struct pbft_voters *voters;	/* NULL: there are none */
	bool uses_limit_ids;	/* as pbft_cluster_uses_limit_ids() */
	bool uses_subclient_ids;	/* as pbft_cluster_uses_subclient_ids() */
	enum pbft_sync sync;
	size_t map_size;	/* the size limit that we vote for, in bytes of keys and values */
	size_t space;		/* address space for the whole file; 0: choose an ample size */
	bool check;		/* verify everything before use */
	bool read_only;
	bool summed;		/* a new database gets state format 2 */
	bool migrate;		/* vote for state format 2 */
	bool background;	/* a thread may commit the checkpoints */
	bool no_snapshots;		/* do not restore snapshots */
	int stop_fd;		/* when readable, the check is aborted with -EINTR; 0: none */
};

/* The subdirectory of the database with the membership files: see pbftd/config/node_config.h. */
#define PBFT_MEMBERS_DIR	"members"
#define PBFT_STORE_MAP_DEFAULT	(16ull << 30)
#define PBFT_SNAPSHOTS_MAX	40	/* more than the checkpoints of any log window, L / K */
#define PBFT_ERR_MAX		448
#define PBFT_STATE_KEY_MAX	509	/* LMDB's limit, less the page number in the index */

struct pbft_background;
struct pbft_cached;
struct pbft_undo_index;
struct pbft_recent;
struct pbft_skipped;
struct pbft_sums;
struct pbft_traces;
struct pbft_service_ops;
struct pbft_voters;
struct pbft_waiters;

/*
 * A readable version of the state: the one that @txn sees or, if @past is set, an earlier one that
 * results from applying the undo records in @past whose numbers are at least @since.
 */
struct pbft_view {
	MDB_txn *txn;
	struct pbft_undo_index *past;
	u32 since;
	bool summed;		/* it has state format 2 */
};

/* A snapshot of the state after batch @seq. A read transaction pins its pages. */
struct pbft_snapshot {
	u64 seq;
	struct pbft_view view;
	struct pbft_tree tree;
	u64 asked_at;		/* when a peer last requested a part of it; 0: never */
};

#define PBFT_PINS	8

/* A snapshot that is kept only for peers, with the time and the file size when it was pinned. */
struct pbft_pin {
	struct pbft_snapshot *copy;	/* NULL: the slot is free */
	u64 since, file_bytes;
};

/* The tables that make up the state, by the numbers they have in the undo log. */
enum pbft_table {
	PBFT_TABLE_NONE,
	PBFT_TABLE_HEAD,	/* the "head" record of the meta table */
	PBFT_TABLE_KV,
	PBFT_TABLE_LEAF,
	PBFT_TABLE_SESSION,
	PBFT_TABLE_REPLY,
	PBFT_TABLE_TREE,
	PBFT_TABLES,
};

/* A sequence of struct pbft_undo_rec. */
struct pbft_changes {
	u8 *buf;
	size_t len, cap;
};

/* The writer of the undo log, which records the changes after a checkpoint (undo.c). */
struct pbft_undo {
	MDB_dbi dbi;
	struct pbft_undo_pos {
		bool on;	/* a snapshot exists, so changes are logged */
		u64 seq;	/* of the newest snapshot */
		u32 part;	/* the next chunk's number */
	} pos, committed;
	struct MDB_cursor *cursor[PBFT_TABLES];	/* of the open transaction */
	struct pbft_changes pending;	/* undo records that are not written yet */
	bool damaged;		/* the undo log was damaged at startup */
};

/* The records that execution has written recently (cache.c). */
struct pbft_wcache {
	struct pbft_cached **bucket;	/* NULL until the first write */
	u32 buckets, count;
	struct pbft_cached **dirty;	/* records not written to LMDB yet; @buckets entries */
	u32 n_dirty;
	size_t bytes;
	struct pbft_cached *root;	/* of the treap of keys, if @ordered */
	bool ordered;
	bool many_tombstones;			/* a scan has had to skip many deleted keys */
	struct pbft_siphash_key key;	/* random, so that clients cannot cause collisions */
};

/* While a savepoint is active, @log collects the previous contents of each changed record. */
struct pbft_savepoint {
	struct pbft_changes log;
	bool held;
	size_t mark;		/* offset of the innermost savepoint in @log */
};

/* A tentative batch, which may have to be rolled back (savepoint.c). */
struct pbft_tentative_batch {
	enum {
		PBFT_TENTATIVE_NONE,
		PBFT_TENTATIVE_APPLIED,		/* the state includes the batch */
		/* The batch is rolled back, and @redo has its redo records. */
		PBFT_TENTATIVE_SUSPENDED,
	} where;
	/*
	 * @head and @used are those of the state before the batch while it is applied, and of the
	 * state after it while it is set aside.
	 */
	struct pbft_log_head head;
	u64 used;		/* see @head */
	struct pbft_changes redo;
};

/* Results of one or more batches, kept until they are committed. */
struct pbft_store_results {
	u8 *buf;
	size_t len, cap;
	struct pbft_store_result {
		u8 status;	/* enum pbft_reply_status */
		u32 len;
		size_t off;	/* in buf */
	} *r;
	u32 count, capacity;
};

struct pbft_store {
	MDB_env *env;
	MDB_dbi meta, kv, leaf, session, reply, tree_db, stage, sums_db;
	struct pbft_wcache cache;
	struct pbft_savepoint savepoint;
	struct pbft_undo undo;
	struct pbft_tentative_batch tentative;
	MDB_txn *txn;			/* the open write transaction, or NULL */
	MDB_txn *reader;		/* serves lookups while there is no @txn, or NULL */
	struct pbft_background *background;	/* the commit thread; NULL until first used */
	u64 committed;			/* the last batch whose commit has begun */
	int lock_fd;
	struct pbft_store_opts opts;
	const struct pbft_service_ops *service;	/* NULL: the key-value store */
	struct pbft_log_head head;	/* includes what is not committed yet */
	struct pbft_tree tree;		/* valid for pages that are not dirty */
	bool summed;			/* the state has format 2 */
	struct pbft_sums *sums;		/* NULL: not loaded */
	DECLARE_BITMAP(dirty, PBFT_TREE_PAGES);
	/*
	 * Number of level 2 nodes of @tree that were hashed in advance of the next checkpoint.
	 * Their parents may be out of date.
	 */
	u32 prepared;
	DECLARE_BITMAP(sound, PBFT_TREE_PAGES);	/* verified by this process */
	DECLARE_BITMAP(damaged, PBFT_TREE_PAGES);	/* found damaged by this process */
	bool btree_corrupt;	/* LMDB's B-tree is corrupt, so all pages must be replaced */
	struct pbft_page_sum sum;
	u32 n_snapshots;
	struct pbft_snapshot *snapshots[PBFT_SNAPSHOTS_MAX];	/* by seq, ascending */
	struct pbft_recent *recent;	/* when keys last changed; NULL before the first read */
	struct pbft_store_results read_result;	/* of the last read */
	struct pbft_waiters *waiters;	/* reads that wait for a change; NULL: none may */
	/* Units of work that the service has done in the current batch. */
	u64 batch_work;
	bool batch_ticked;		/* the service has executed a tick in the current batch */
	struct pbft_skipped *skipped;	/* operations to refuse; NULL: not loaded yet */
	u32 n_skipped;
	struct pbft_members members;	/* as of the last pbft_store_members() or batch */
	struct pbft_failed {		/* set if the service fails again after a restart */
		struct pbft_log_head head;
		u32 number;		/* the failing operation; 0: no failure */
		bool crashed;		/* it failed on its own, not for lack of time or memory */
	} failed;
	/* We have voted to refuse this operation, and must not execute it. */
	struct pbft_withheld {
		u64 seq;
		u32 number;
	} withheld;
	struct pbft_traces *traces;	/* NULL: no operation has been traced */
	bool staged[PBFT_TREE_PAGES];
	struct pbft_tree_node stage_node[PBFT_TREE_PAGES];
	u8 *held[PBFT_TREE_PAGES];	/* staged in memory: the page, then its index */
	u64 held_bytes;
	struct pbft_pin pins[PBFT_PINS];
	u64 used, limit;	/* bytes of keys and values, and their limit */
	/*
	 * A client has tried to pack operations, which needs cluster version 1. This flag is local,
	 * and not part of the replicated state.
	 */
	bool wants_cluster_version;
	bool limit_replicated;	/* @limit was decided by votes in the log (apply/limit.c) */
	u64 limit_falls_at;	/* the first batch with a lower limit; 0: none is pending */
	u32 installs;		/* number of fetched states installed */
	/*
	 * Number of open clients' requests that this process has examined, not counting those that
	 * exceeded their relay's quota.
	 */
	u32 open_requests;
	bool refused;		/* a write was refused because of the limit */
	char err[PBFT_ERR_MAX];
	char lost[PBFT_ERR_MAX];	/* why snapshots could not be restored, or "" */
};

#endif /* PBFT_STORE_STATE_H */
