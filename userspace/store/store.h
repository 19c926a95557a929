/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The application state of one replica in an LMDB environment: key-value pairs, client sessions
 * with their replies, and the log position that they belong to.
 *
 * A batch's changes are committed in one transaction with the new log head, so the database is
 * always exactly between two batches. Everything that enters the digest is the same on every
 * replica. LMDB page numbers, local times and the grouping of batches into transactions do not.
 *
 * The store is not thread-safe. A lock file in the directory enforces a single writer.
 */
#ifndef PBFT_STORE_STORE_H
#define PBFT_STORE_STORE_H

#include <lmdb.h>
#include "shared/read_cache.h"
#include "core/core.h"
#include "core/base/session.h"
#include "lib/membership/members.h"
#include "merkle.h"

enum pbft_sync {
	PBFT_SYNC_CHECKPOINT,	/* committed, and so durable, at checkpoints */
	PBFT_SYNC_ALWAYS,	/* ... and before results are returned */
};

struct pbft_store_opts {
	const char *dir;
	const struct pbft_service_ops *service;	/* NULL: the key-value store */
	const struct pbft_service_ops *next_service;	/* another version of it, or NULL */
	bool any_version;	/* execute with @service, whatever version the state names */
	u64 cluster;		/* 0: any, for reading only */
	u32 epoch, self;	/* @self is PBFT_N_MAX on a non-voting member */
	bool follows;		/* the database may be of an earlier epoch: see pbft_store_move() */
	/* Cluster file that may bootstrap the membership, or NULL. */
	const struct pbft_cluster *file;
	bool open_clients;	/* used until the state has a membership */
	const struct pbft_voters *voters;	/* likewise; NULL: there are none */
	bool uses_limit_ids;	/* likewise: as pbft_cluster_uses_limit_ids() */
	bool uses_subclient_ids;	/* likewise: as pbft_cluster_uses_subclient_ids() */
	enum pbft_sync sync;
	size_t map_size;	/* our vote on the limit, in bytes of keys and values */
	size_t space;		/* address space for the whole file; 0: choose an ample size */
	bool check;		/* verify everything before use */
	bool read_only;
	bool no_copies;		/* do not restore snapshots */
	int stop_fd;		/* when readable, the check is aborted with -EINTR; 0: none */
};

/* In the database directory: see pbftd/config/node_config.h. */
#define PBFT_MEMBERS_DIR	"members"
#define PBFT_STORE_MAP_DEFAULT	(16ull << 30)
#define PBFT_SNAPSHOTS_MAX	40	/* more than L / K can ever need */
#define PBFT_ERR_MAX		448
#define PBFT_STATE_KEY_MAX	509	/* LMDB's limit, less the page number in the index */

struct pbft_past;
struct pbft_recent;
struct pbft_skipped;
struct pbft_traces;
struct pbft_service_ops;
struct pbft_voters;
struct pbft_waiters;

/*
 * A readable state: the one that @txn sees or, with @past, the one that results from undoing the
 * changes in @past from number @since on.
 */
struct pbft_view {
	MDB_txn *txn;
	struct pbft_past *past;
	u32 since;
};

/* A snapshot of the state after batch @seq. A read transaction pins its pages. */
struct pbft_snapshot {
	u64 seq;
	struct pbft_view view;
	struct pbft_tree tree;
	u64 asked_at;		/* last request by a peer; 0: never */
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

/* The writer of the undo log, which records the changes after a checkpoint (undo.c). */
struct pbft_undo {
	MDB_dbi dbi;
	struct pbft_undo_pos {
		bool on;	/* a snapshot exists, so changes are logged */
		u64 seq;	/* of the newest snapshot */
		u32 part;	/* the next chunk's number */
	} pos, committed;
	struct MDB_cursor *cursor[PBFT_TABLES];	/* of the open transaction */
	u8 *buf;		/* undo records that are not written yet */
	size_t len, cap;
	bool held;		/* a savepoint is active, so records stay in @buf */
	size_t mark;		/* offset of the savepoint in @buf */
	bool damaged;		/* the undo log was damaged at startup */
};

/* Records of the undo log, in their order. */
struct pbft_changes {
	u8 *buf;
	size_t len;
};

/* A tentative batch, which may have to be rolled back (savepoint.c). */
struct pbft_tried {
	enum {
		PBFT_TRIED_NONE,
		PBFT_TRIED_IN,		/* the state includes it */
		PBFT_TRIED_ASIDE,	/* it is rolled back, and @way redoes it */
	} where;
	struct pbft_log_head head;	/* of the other state: before the batch, or after it */
	u64 used;		/* likewise */
	struct pbft_changes way;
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
	u32 count, room;
};

struct pbft_store {
	MDB_env *env;
	MDB_dbi meta, kv, leaf, session, reply, tree_db, stage;
	struct pbft_undo undo;
	struct pbft_tried tried;
	MDB_txn *txn;			/* the open write transaction, or NULL */
	int lock_fd;
	struct pbft_store_opts opts;
	const struct pbft_service_ops *service;	/* NULL: the key-value store */
	struct pbft_log_head head;	/* includes the open transaction */
	struct pbft_tree tree;		/* valid for pages that are not dirty */
	DECLARE_BITMAP(dirty, PBFT_TREE_PAGES);
	u32 prepared;			/* level 2 nodes hashed ahead; their parents may be stale */
	DECLARE_BITMAP(sound, PBFT_TREE_PAGES);	/* verified by this process */
	DECLARE_BITMAP(damaged, PBFT_TREE_PAGES);	/* found damaged by this process */
	bool scrambled;		/* LMDB's B-tree is corrupt, so all pages must be replaced */
	struct pbft_page_sum sum;
	u32 n_snapshots;
	struct pbft_snapshot *snapshots[PBFT_SNAPSHOTS_MAX];	/* by seq, ascending */
	struct pbft_recent *recent;	/* when keys last changed; NULL before the first read */
	struct pbft_store_results read_result;	/* of the last read */
	struct pbft_waiters *waiters;	/* reads that wait for a change; NULL: none may */
	u64 batch_work;			/* what the service has counted in the current batch */
	bool batch_ticked;		/* the service has executed a tick in it */
	struct pbft_skipped *skipped;	/* operations to refuse; NULL: not loaded yet */
	u32 n_skipped;
	struct pbft_members members;	/* as of pbft_store_members(), or the last batch */
	struct pbft_failed {		/* set when the service fails again on the retry */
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
	bool wants_cluster_version;	/* a client needs the next one; not part of the state */
	bool limit_replicated;	/* @limit is from the state (apply/limit.c), not announced */
	u64 limit_falls_at;	/* the first batch with a lower limit; 0: none is pending */
	u32 installs;		/* number of fetched states installed */
	u32 open_requests;	/* examined by this process, within their relays' quotas */
	bool refused;		/* a write was refused because of the limit */
	char err[PBFT_ERR_MAX];
	char lost[PBFT_ERR_MAX];	/* why snapshots could not be restored, or "" */
};

/**
 * pbft_store_open() - open the database in opts->dir, or create it
 *
 * This rejects, without changing it, a database of another cluster, epoch, replica or service, one
 * of an unknown format, a damaged one, and a directory that holds other files. Return 0, or -errno
 * with an error message in @err.
 */
int pbft_store_open(struct pbft_store **out, const struct pbft_store_opts *opts,
		    char *err, size_t errlen);
/* Uncommitted batches are discarded. @st may be NULL. */
void pbft_store_close(struct pbft_store *st);
/* Durably assign the database to replica @self in @epoch. Return 0 or -errno. */
int pbft_store_move(struct pbft_store *st, u32 epoch, u32 self);

/* ---- membership (apply/membership.c) ------------------------------------ */

/* Bring st->members up to date. Return 0, or -errno with st->err. */
int pbft_store_members(struct pbft_store *st);
/* Return the last batch of our epoch according to st->members, or 0 if it is not known. */
u64 pbft_store_end(const struct pbft_store *st);
/* Return the last batch that may be answered LOGGED, given free space up to batch @room. */
u64 pbft_store_members_room(const struct pbft_store *st, u64 room);

/* ---- execution (apply/batch.c) ----------------------------------------- */

struct pbft_store_req {
	u32 client;
	u64 session, t;
	const void *op;
	u32 op_len;
};

void pbft_store_results_free(struct pbft_store_results *res);

/**
 * pbft_store_apply() - execute the batch that leads to @head
 * @res: one result is appended for each request
 *
 * A preceding tentative batch becomes final. This opens a transaction if none is open, and
 * pbft_store_commit() ends it. @count is 0 for a null batch. Return 0; -EINVAL if @head is not the
 * next sequence number; or -EIO, -ENOSPC or -ENOMEM with st->err, after which the store must be
 * closed.
 */
int pbft_store_apply(struct pbft_store *st, const struct pbft_log_head *head,
		     const struct pbft_store_req *reqs, u32 count,
		     struct pbft_store_results *res);
/**
 * pbft_store_try() - like pbft_store_apply(), but execute the batch tentatively
 *
 * Until the batch is final it is not made durable and enters no digest. Everything except execution
 * and reads sees the state before it.
 */
int pbft_store_try(struct pbft_store *st, const struct pbft_log_head *head,
		   const struct pbft_store_req *reqs, u32 count,
		   struct pbft_store_results *res);
/*
 * Make the tentative batch final. These three return like pbft_store_apply(), and do nothing if
 * there is no tentative batch.
 */
int pbft_store_keep(struct pbft_store *st);
/* Roll it back and discard it. */
int pbft_store_take_back(struct pbft_store *st);
/* Roll it back until it is kept or discarded. st->head is then the head before it. */
int pbft_store_set_aside(struct pbft_store *st);
/**
 * pbft_store_read() - answer a read-only request from the state at st->head
 * @res: its data is valid until the next call
 * @since: the result is the same in every state from this batch on
 *
 * Only operations that change nothing, and requests for stored results, are answered. Return 1 with
 * an answer, 0 without one, or -errno with st->err.
 */
int pbft_store_read(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_result *res, u64 *since);
/* Return the invalidation tags of the last read, or NULL if its result must not be cached. */
const struct pbft_topics *pbft_recent_topics(const struct pbft_store *st);
/* Return the tags changed since the last call, valid until the next batch. NULL means all. */
const struct pbft_topics *pbft_recent_changes(struct pbft_store *st);
/* Makes all that was applied durable. */
int pbft_store_commit(struct pbft_store *st);
/*
 * Commit if opts.sync requires durability before results are returned. Otherwise the transaction
 * stays open until the next checkpoint. A crash then leaves the database at the last checkpoint,
 * and the later batches are applied again.
 */
int pbft_store_flush(struct pbft_store *st);

/*
 * Refuse operation @number of batch @seq whenever it is executed. All replicas must do the same.
 * The setting is durable on return. Return 0, or -errno with st->err.
 */
int pbft_store_skip(struct pbft_store *st, u64 seq, u32 number);

/* ---- checksums of recent operations (apply/op_digest.c) ------------------------- */

struct pbft_traced {
	u64 seq, sum;		/* @sum covers the result and the writes */
	u32 number, client;
	u32 len;		/* of the operation */
	u8 text[44];		/* its first bytes */
};

/*
 * Return the first traced operation at or after @number of batch @seq, or the one @skip entries
 * later. Return NULL if there is none, or it is no longer kept.
 */
const struct pbft_traced *pbft_traced_from(struct pbft_store *st, u64 seq, u32 number, u32 skip);

/* ---- the savepoint of one operation (savepoint.c) ----------------------------- */

struct pbft_op_start {
	bool held;
	size_t mark;
	u64 used;
};

void pbft_store_op_begin(struct pbft_store *st, struct pbft_op_start *start);
/* Roll back to @start. Return 0 or -errno. */
int pbft_store_op_undo(struct pbft_store *st, const struct pbft_op_start *start);
void pbft_store_op_end(struct pbft_store *st, const struct pbft_op_start *start);

/* ---- space accounting (quota.c) --------------------------------------------- */

/* Account for a value of @vlen bytes. Return 1, 0 if it exceeds the limit, or -errno. */
int pbft_store_make_room(struct pbft_store *st, const u8 *key, u32 klen, u32 vlen);
/* Release the space of @key, which is about to be deleted. */
int pbft_store_give_room(struct pbft_store *st, const u8 *key, u32 klen);
/* Recompute st->used after the state was loaded or replaced. */
int pbft_store_weigh(struct pbft_store *st);
/*
 * Return the last batch that cannot hit the limit if no batch exceeds @batch_limit bytes, or 0 if
 * that is unknown. Call before executing a batch, because a rollback may restore what it deletes.
 */
u64 pbft_store_room_until(const struct pbft_store *st, u32 batch_limit);

/* ---- checkpoints (checkpoint.c) ------------------------------------------ */

/*
 * Commit, compute the state digest and take a snapshot at st->head. Return 0 with *@root, or -errno
 * with st->err.
 */
int pbft_store_checkpoint(struct pbft_store *st, struct pbft_digest *root);
/* Call between batches to hash ahead when a checkpoint is near. Return 0, or -errno. */
int pbft_store_prepare(struct pbft_store *st);
/* Drop the snapshots before @seq, but always keep the last two. */
void pbft_store_discard(struct pbft_store *st, u64 seq);
/* The same, but pin for a while those that peers are fetching. */
void pbft_store_discard_idle(struct pbft_store *st, u64 seq, u64 now);
void pbft_snapshot_close(struct pbft_snapshot *s);
/* Return the snapshot at @seq with digest @root, or NULL. */
struct pbft_snapshot *pbft_store_snapshot(struct pbft_store *st, u64 seq,
					  const struct pbft_digest *root);
/* Is there a snapshot at @seq whose digest is not @root? */
bool pbft_store_differs(const struct pbft_store *st, u64 seq, const struct pbft_digest *root);
/* The digest of the state at st->head, without changing anything. */
int pbft_store_root(struct pbft_store *st, struct pbft_digest *root);

/* ---- snapshots that peers are fetching (snapshot_pin.c) ----------------------- */

/* As pbft_store_snapshot(), but include pinned snapshots and record the peer's request. */
struct pbft_snapshot *pbft_store_serve(struct pbft_store *st, u64 now, u64 seq,
				       const struct pbft_digest *root);
/* Return true if @s was pinned, in which case the store owns it. */
bool pbft_store_pin(struct pbft_store *st, struct pbft_snapshot *s, u64 now);
/* Close the pins that have expired, or all if @now is U64_MAX. */
void pbft_store_unpin(struct pbft_store *st, u64 now);

/* ---- pages (page.c) ------------------------------------------------------ */

/*
 * Encode a page for a peer. The caller frees *@out. Here and below, a NULL @v means the state in
 * the open transaction.
 */
int pbft_page_encode(struct pbft_store *st, const struct pbft_view *v, u32 page,
		     u8 **out, u64 *len);
/*
 * Check that the untrusted @data is the encoding of @page with the digest and size in @want. Return
 * 0, -EBADMSG if it is not, or -ENOMEM.
 */
int pbft_page_verify(u32 page, const struct pbft_tree_node *want,
		     const void *data, u64 len);
/* Replace @page in the open transaction. This checks the format of @data, but not its digest. */
int pbft_page_install(struct pbft_store *st, u32 page, const void *data, u64 len);
/* Encode a page's index. Each entry is le32 key length, le32 value length, key, value digest. */
int pbft_page_index(struct pbft_store *st, const struct pbft_view *v, u32 page,
		    u8 **out, u64 *len);
/**
 * pbft_page_prefill() - build a page's encoding from its index and local data
 * @index: verified by pbft_page_index_ok() against @want
 * @buf: want->size bytes; everything but the missing values is filled in
 * @missing: called for each byte range that neither the local state nor a staged page has
 *
 * Return 0, or -errno with st->err.
 */
int pbft_page_prefill(struct pbft_store *st, u32 page,
		      const struct pbft_tree_node *want, const void *index,
		      u8 *buf, void (*missing)(void *arg, u64 off, u64 len),
		      void *arg);
/* Compute @page's node from its entries. */
int pbft_page_compute(struct pbft_store *st, const struct pbft_view *v, u32 page,
		      struct pbft_tree_node *out);

/* ---- fetched states (stage.c, install.c) ------------------------------------ */

/* Bring st->tree up to date with the state at st->head, in a transaction. */
int pbft_store_refresh(struct pbft_store *st);
/* Refresh and commit, unless there is nothing to write. */
int pbft_store_tidy(struct pbft_store *st);
/* Stage a verified page for pbft_store_install() in the database, where it survives a restart. */
int pbft_store_stage(struct pbft_store *st, u32 page,
		     const struct pbft_tree_node *node, const void *data);
/*
 * Stage in memory a page that @sum has just verified. Return true if the store has taken ownership
 * of the malloc'd *@data, or false if the memory budget is used up.
 */
bool pbft_store_hold(struct pbft_store *st, u32 page, const struct pbft_tree_node *node, u8 **data,
		     const struct pbft_page_sum *sum);
/* Write the pages that are staged in memory into the open transaction. */
int pbft_store_spill(struct pbft_store *st);
/* Get a staged page. Return 0, -EAGAIN if it is gone and now counts as missing, or an error. */
int pbft_store_staged(struct pbft_store *st, u32 page, const u8 **data);
/* Mark all pages as not staged, without touching the database. */
void pbft_store_forget_staged(struct pbft_store *st);
/* Delete the staged pages, because the target was abandoned. */
int pbft_store_unstage(struct pbft_store *st);
/* Does @page match @want, either in the refreshed state or as a staged page? */
bool pbft_store_has(const struct pbft_store *st, u32 page,
		    const struct pbft_tree_node *want);
/**
 * pbft_store_install() - replace the state with @target at @head
 *
 * Return 0; -EAGAIN if pages are missing, because the state has changed since they were compared or
 * more damage was found; or another -errno with st->err.
 */
int pbft_store_install(struct pbft_store *st, const struct pbft_tree *target,
		       const struct pbft_log_head *head);

/* ---- cleanup after damage (sweep.c) ----------------------------------------- */

/*
 * Remove, in the open transaction, the records that no page lists. Return 0, -EIO if the remaining
 * keys are out of order, or another -errno with st->err.
 */
int pbft_store_sweep(struct pbft_store *st);
/* Are there as many entries in the index as keys and sessions? */
bool pbft_store_balanced(struct pbft_store *st);

/* ---- snapshots that survive a restart (undo.c, snapshot_restore.c) ---------- */

/* An undo record has the contents of a record before one change. */
struct pbft_undo_rec {
	u8 table;		/* enum pbft_table */
	u8 absent;		/* the record did not exist */
	__le16 klen;
	__le32 vlen;
	u8 key[];		/* followed by the value */
} __packed;

/* Undo records in chronological order. @head is the log position when they were written. */
struct pbft_undo_chunk {
	__le64 head;
	u8 recs[];
} __packed;

#define PBFT_UNDO_KEY	12	/* be64 snapshot, be32 part: 0 is the root digest, then chunks */

/* Write or delete a record of the state, and collect its undo record. */
int pbft_undo_put(struct pbft_store *st, enum pbft_table table, MDB_dbi dbi,
		  MDB_val *k, MDB_val *v, unsigned int flags);
int pbft_undo_del(struct pbft_store *st, enum pbft_table table, MDB_dbi dbi, MDB_val *k);
/* Write the collected undo records to the database. */
int pbft_undo_flush(struct pbft_store *st);
static inline size_t pbft_undo_rec_len(const u8 *rec)
{
	const struct pbft_undo_rec *r = (const void *)rec;

	return sizeof(*r) + le16_to_cpu(r->klen) + (size_t)le32_to_cpu(r->vlen);
}

/* Start a savepoint: collect undo records even without a snapshot, and keep them in memory. */
void pbft_undo_hold(struct pbft_store *st);
/* Take the records collected since the savepoint, which the caller frees. Return 0 or -ENOMEM. */
int pbft_undo_collected(struct pbft_store *st, struct pbft_changes *out);
void pbft_undo_release(struct pbft_store *st);
/* Are changes to be collected? */
static inline bool pbft_undo_on(const struct pbft_store *st)
{
	return st->undo.pos.on || st->undo.held;
}
/* Record a snapshot of the state that is about to be committed, and prune those before @oldest. */
int pbft_undo_checkpoint(struct pbft_store *st, u64 oldest);
/* Stop logging, because the state is being replaced and older snapshots cannot be restored. */
void pbft_undo_stop(struct pbft_store *st);
/* The write transaction has ended. */
void pbft_undo_ended(struct pbft_store *st, bool committed);

/*
 * Restore the snapshots from the undo log. Losing some is not an error; st->lost then has the
 * reason.
 */
int pbft_past_restore(struct pbft_store *st);
void pbft_view_close(struct pbft_view *v);
int pbft_view_get(struct pbft_store *st, const struct pbft_view *v, MDB_dbi dbi,
		  const void *key, size_t klen, MDB_val *val);

/* An iterator over the leaves of a page. */
struct pbft_leaf_walk {
	MDB_val key, val;	/* as stored: the key is prefixed with the page number */
	MDB_cursor *cur;
	struct pbft_view view;
	u32 page, at;		/* @at: the next change in view.past */
	u8 prefix[2];
	enum { PBFT_WALK_FIRST, PBFT_WALK_NEXT, PBFT_WALK_AT, PBFT_WALK_END } state;
	MDB_val ckey, cval;	/* where @cur is */
};

int pbft_walk_start(struct pbft_store *st, const struct pbft_view *v, u32 page,
		    struct pbft_leaf_walk *w);
/* Return 1 with an entry, 0 at the end, or -errno. */
int pbft_walk_next(struct pbft_store *st, struct pbft_leaf_walk *w);
void pbft_walk_end(struct pbft_leaf_walk *w);

/* ---- the disk (disk.c) ---------------------------------------------------------- */

/*
 * LMDB reports a short write as EIO. Return the real cause if it can be found, or else the LMDB
 * error @rc.
 */
int pbft_store_reason(const struct pbft_store *st, int rc);
/* Preallocate LMDB's lock file, because writing to its mapping on a full disk raises SIGBUS. */
int pbft_store_lock_room(struct pbft_store *st);
/* Sync the database directory and its parent, so that new entries are durable. */
int pbft_store_sync_dirs(struct pbft_store *st);

/* ---- keys (key_generation.c) -------------------------------------------------- */

/* The generation of our keys that was used last. -ENOENT: not recorded. */
int pbft_store_generation(struct pbft_store *st, u8 *generation);
/* Durable on return. */
int pbft_store_set_generation(struct pbft_store *st, u8 generation);

/* ---- verification (check.c) ------------------------------------------------ */

/* Verify all values, digests, indexes and snapshots. Return 0, or -errno with st->err. */
int pbft_store_verify(struct pbft_store *st);
/*
 * Check an existing database in a child process, which damage may crash. Return 0, or -errno with
 * an error message in @err.
 */
int pbft_store_precheck(const struct pbft_store_opts *opts, char *err,
			size_t errlen);

/* ---- internal to the store -------------------------------------------------- */

#define PBFT_LEAF_KEY_MAX	(2 + PBFT_STATE_KEY_MAX)

struct pbft_leaf_key {
	u8 b[PBFT_LEAF_KEY_MAX];
	u32 len;
};

/* A leaf of the key-value space. The leaves of sessions have an empty value. */
struct pbft_leaf {
	u8 vhash[PBFT_DIGEST_LEN];
	__le32 vlen;
} __packed;

struct pbft_session_rec {
	__le64 session;
	__le64 next;
} __packed;

/* A stored reply. */
struct pbft_reply_rec {
	__le64 t;
	__le32 status;
	u8 digest[PBFT_DIGEST_LEN];	/* of the bytes */
	u8 data[];
} __packed;

static inline void pbft_be16(u8 *p, u32 v)
{
	p[0] = v >> 8;
	p[1] = v;
}

static inline void pbft_be32(u8 *p, u32 v)
{
	pbft_be16(p, v >> 16);
	pbft_be16(p + 2, v);
}

static inline u32 pbft_be32_get(const u8 *p)
{
	return (u32)p[0] << 24 | (u32)p[1] << 16 | (u32)p[2] << 8 | p[3];
}

/* A reply's key is the client id and the slot in its window. */
static inline void pbft_reply_key(u8 key[5], u32 client, u64 t)
{
	pbft_be32(key, client);
	key[4] = t % PBFT_CLIENT_WINDOW;
}

void pbft_leaf_key(struct pbft_leaf_key *k, u32 page, const void *key, u32 klen);
void pbft_value_digest(struct pbft_digest *out, const void *data, u32 len);

/* One entry of an encoded page, as pbft_page_next() returns it. */
struct pbft_page_entry {
	const u8 *key, *value;
	u32 klen, vlen;
};

struct pbft_kv_reader;
/* Return 1 with an entry, 0 at the end, or -EBADMSG. @prev must be zeroed initially. */
int pbft_page_next(struct pbft_kv_reader *r, u32 page,
		   struct pbft_page_entry *prev, struct pbft_page_entry *e);
/* Compute the value digest that enters the page's digest. Return 0 or -EBADMSG. */
int pbft_page_entry_digest(u32 page, const struct pbft_page_entry *e,
			   struct pbft_digest *vhash);

/* Call @fn for each reply of a verified session, in order. Stop at and return a nonzero result. */
int pbft_page_each_reply(const struct pbft_page_entry *e,
			 int (*fn)(void *arg, u64 t, u32 status, const void *data,
				   u32 len), void *arg);

/* As LMDB orders keys. */
static inline int pbft_key_cmp(const void *a, u32 alen, const void *b, u32 blen)
{
	int c = memcmp(a, b, min(alen, blen));

	return c ? c : alen < blen ? -1 : alen > blen;
}

/* Return the timestamp t of a session's oldest stored reply. */
static inline u64 pbft_session_low(u64 next)
{
	return next > PBFT_CLIENT_WINDOW ? next - PBFT_CLIENT_WINDOW : 1;
}

/* service_name.c: record the service's name in a new database. Return 0 or -errno. */
int pbft_store_name(struct pbft_store *st);
/* Check that the database is of our service. @named is false for the key-value store's format. */
int pbft_store_check_name(struct pbft_store *st, bool named);
/* Check that a fetched state is of our service. */
int pbft_store_check_state(struct pbft_store *st);

/* apply/skip.c: is operation @number of batch @seq to be skipped? Return 1, 0 or -errno. */
int pbft_store_skips(struct pbft_store *st, u64 seq, u32 number);

/*
 * apply/membership.c: update the membership before each batch, test whether an operation is a
 * membership operation (1, 0 or -errno), and execute one.
 */
struct pbft_op;
int pbft_store_members_batch(struct pbft_store *st, const struct pbft_log_head *head);
int pbft_store_for_members(struct pbft_store *st, const void *op, u32 len);
int pbft_store_members_execute(struct pbft_op *op);

/* diff.c: log how the staged pages of @target differ from our snapshot at @seq. */
void pbft_store_log_difference(struct pbft_store *st, const struct pbft_tree *target, u64 seq);

/* session.c: *@known is set if @client has a session. Return 0 or -errno. */
/* Return the registered id of @client, which may be a sub-client: what a service calls it. */
u32 pbft_store_key_owner(const struct pbft_store *st, u32 client);
int pbft_store_load_session(struct pbft_store *st, u32 client, struct pbft_session *s, bool *known);
void pbft_store_session_damaged(struct pbft_store *st, u32 client);
int pbft_store_save_session(struct pbft_store *st, u32 client, const struct pbft_session *s,
			    bool known);
int pbft_store_keep_reply(struct pbft_store *st, u32 client, u64 t, u8 status, const void *data,
			  u32 len);
int pbft_store_drop_replies(struct pbft_store *st, u32 client);
/* apply/batch.c: execute a read. Return 1 with a result unchanged since *@since, 0 without. */
int pbft_store_peek(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_store_results *res, u64 *since);
/* apply/read.c: the result of the current read must not be cached. */
void pbft_recent_uncached(struct pbft_store *st);
/* apply/read.c: the current batch changes @key, changes everything, or has been applied. */
void pbft_recent_changed(struct pbft_store *st, const void *key, u32 klen);
void pbft_recent_all_changed(struct pbft_store *st);
void pbft_recent_batch(struct pbft_store *st);
/* During a read, return the last batch that changed @key, or that changed any key. */
u64 pbft_recent_key(const struct pbft_store *st, const void *key, u32 klen);
u64 pbft_recent_any(const struct pbft_store *st);

/* Set st->err for the LMDB error @rc. Return -ENOSPC for a full map, -ENOMEM, or else -EIO. */
int pbft_store_fail(struct pbft_store *st, const char *what, int rc);
int pbft_store_damaged(struct pbft_store *st, const char *what);	/* -EIO */
int pbft_store_begin(struct pbft_store *st);	/* no-op when one is open */
void pbft_store_abort(struct pbft_store *st);
int pbft_store_put(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen, const void *val, size_t vlen);
/* Put a record of val->mv_size bytes, which the caller fills in at once. */
int pbft_store_reserve(struct pbft_store *st, MDB_dbi dbi, const void *key,
		       size_t klen, MDB_val *val);
/* 0, -ENOENT or an error; *@val is valid until the next write. */
int pbft_store_get(struct pbft_store *st, MDB_txn *txn, MDB_dbi dbi,
		   const void *key, size_t klen, MDB_val *val);
int pbft_store_del(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen);	/* a missing record is not an error */
void pbft_store_drop(struct pbft_store *st, u32 i);	/* drops snapshots[i] */
int pbft_store_write_head(struct pbft_store *st);
int pbft_store_write_tree(struct pbft_store *st, u32 mid);
/* Unless @dirty is NULL, it receives the pages whose stored digests are out of date. */
int pbft_store_load_head(struct pbft_store *st, const struct pbft_view *v,
			 struct pbft_log_head *head, unsigned long *dirty);
int pbft_store_load_tree(struct pbft_store *st, const struct pbft_view *v,
			 struct pbft_tree *tree);
enum pbft_table pbft_store_table(const struct pbft_store *st, MDB_dbi dbi,
				 const void *key, size_t klen);
void pbft_boot_id(char out[40]);

/* The record in the meta database that a run leaves for the next one. */
struct pbft_run_rec {
	char boot_id[40];
	u8 clean;
	u8 sync;
	u8 reserved[6];
} __packed;

#endif /* PBFT_STORE_STORE_H */
