/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The application state of one replica in an LMDB environment: key-value pairs, client sessions
 * with their replies, and the log position that they belong to.
 *
 * A batch's changes are committed in the same transaction as its log position, so the database
 * never holds part of a batch. Until that commit the changes are kept in a cache (cache.h).
 *
 * The state digest covers only data that is the same on every replica. It does not depend on LMDB
 * page numbers, local times, or the grouping of batches into transactions.
 *
 * The store is not thread-safe. A lock file in the directory enforces a single writer.
 */
#ifndef PBFT_STORE_STORE_H
#define PBFT_STORE_STORE_H

#include "record.h"

/**
 * pbft_store_open() - open the database in opts->dir, or create it
 *
 * This rejects, without changing it, a database of another cluster, epoch, replica or service, one
 * of an unknown format, a damaged one, and a directory that holds other files. Return 0, or -errno
 * with an error message in @err. That is -EMEDIUMTYPE if the database needs pbft-convert.
 */
int pbft_store_open(struct pbft_store **out, const struct pbft_store_opts *opts,
		    char *err, size_t errlen);
/* Close the store and discard the batches that are not on disk yet. @st may be NULL. */
void pbft_store_close(struct pbft_store *st);
/* Durably assign the database to replica @self in @epoch. Return 0 or -errno. */
int pbft_store_set_epoch(struct pbft_store *st, u32 epoch, u32 self);

/* ---- batches and their commits ----------------------------------------- */

struct pbft_store_req {
	u32 client;
	u64 session, t;
	const void *op;
	u32 op_len;
};

void pbft_store_results_free(struct pbft_store_results *res);

/*
 * Make the tentatively executed batch final. This and the next two functions return 0, or -errno
 * with st->err, and do nothing if there is no tentative batch.
 */
int pbft_tentative_confirm(struct pbft_store *st);
/* Roll back the tentative batch and discard it. */
int pbft_tentative_rollback(struct pbft_store *st);
/*
 * Roll back the tentative batch temporarily, until it is confirmed or discarded. st->head is then
 * the head before that batch.
 */
int pbft_tentative_suspend(struct pbft_store *st);
/* Make all applied batches durable, except a tentative one. */
int pbft_store_commit(struct pbft_store *st);
/*
 * Commit if opts.sync requires durability before results are returned. Otherwise the changes
 * stay in memory until the next checkpoint. A crash then leaves the database at the last
 * checkpoint, and the later batches are applied again.
 */
int pbft_store_flush(struct pbft_store *st);

/* ---- savepoints (savepoint.c) ------------------------------------------------- */

/* Start a savepoint, for a tentative batch or for one operation. */
void pbft_savepoint_begin(struct pbft_store *st);
/*
 * Move the undo records that were logged since the savepoint to @out. The caller frees @out.
 * Return 0 or -ENOMEM.
 */
int pbft_savepoint_take_log(struct pbft_store *st, struct buf *out);

struct pbft_op_savepoint {
	bool held;
	size_t mark;
	u64 used;
};

void pbft_store_op_begin(struct pbft_store *st, struct pbft_op_savepoint *start);
/* Roll back to @start. Return 0 or -errno. */
int pbft_store_op_rollback(struct pbft_store *st, const struct pbft_op_savepoint *start);
void pbft_store_op_end(struct pbft_store *st, const struct pbft_op_savepoint *start);

/* ---- space accounting (quota.c) --------------------------------------------- */

/*
 * Account in st->used for replacing an entry of @old bytes by one of @size bytes. A missing entry has
 * 0 bytes. Return false if that would exceed the store's size limit.
 */
bool pbft_quota_charge(struct pbft_store *st, u64 old, u64 size);
/* Recompute st->used after the state was loaded or replaced. */
int pbft_store_compute_usage(struct pbft_store *st);
/*
 * Return the last batch that is sure to fit within the store's size limit, assuming that no batch
 * exceeds @batch_limit bytes. Return 0 if that is unknown. Call this before executing a batch, not
 * after, because space freed by a tentative batch is lost again on rollback.
 */
u64 pbft_quota_safe_seq(const struct pbft_store *st, u32 batch_limit);
/*
 * Get the size limit that this database's daemon last announced to its peers, or 0 if none is
 * recorded. The record is local and not part of the state. Return 0, or -errno with st->err.
 */
int pbft_store_announced_size(struct pbft_store *st, u64 *bytes);
/* Record the size limit that the daemon announces to its peers. It is durable on return. */
int pbft_store_set_announced_size(struct pbft_store *st, u64 bytes);

/* ---- checkpoints (checkpoint.c) ------------------------------------------ */

/*
 * Commit, compute the state digest and take a snapshot at st->head. Return 0 with *@root, or -errno
 * with st->err.
 */
int pbft_store_checkpoint(struct pbft_store *st, struct pbft_digest *root);
/*
 * Like pbft_store_checkpoint(), but take no snapshot in memory. The undo log keeps enough records
 * to restore, after a restart, the snapshots from batch @oldest on.
 */
int pbft_store_write_checkpoint(struct pbft_store *st, u64 oldest);
/*
 * Make room for a new snapshot at st->head: discard the snapshots at or after st->head, and the
 * oldest snapshot if the array is full. Return the sequence number of the oldest remaining
 * snapshot, or st->head.seq if none remains.
 */
u64 pbft_store_evict_snapshots(struct pbft_store *st);
/* Add a snapshot of the state on disk to st->snapshots. @seq is the last batch in that state. */
int pbft_store_take_snapshot(struct pbft_store *st, u64 seq);
/*
 * Call between batches. When a checkpoint is near, this hashes some of the changed pages in
 * advance, so that the checkpoint takes less time. Return 0, or -errno.
 */
int pbft_store_prehash(struct pbft_store *st);
/* Drop the snapshots before @seq, but always keep the last two. */
void pbft_store_discard(struct pbft_store *st, u64 seq);
/* Like pbft_store_discard(), but keep for a limited time the snapshots that peers are fetching. */
void pbft_store_discard_idle(struct pbft_store *st, u64 seq, u64 now);
void pbft_snapshot_close(struct pbft_snapshot *s);
/* Return the snapshot at @seq with digest @root, or NULL. */
struct pbft_snapshot *pbft_store_snapshot(struct pbft_store *st, u64 seq,
					  const struct pbft_digest *root);
/* Is there a snapshot at @seq whose digest is not @root? */
bool pbft_store_differs(const struct pbft_store *st, u64 seq, const struct pbft_digest *root);
/* Compute the digest of the state at st->head, without taking a checkpoint. */
int pbft_store_root(struct pbft_store *st, struct pbft_digest *root);

/* ---- background checkpoints (background.c) ------------------------------------ */

/*
 * Take a checkpoint at st->head, in a thread if possible, so that the next batches can be executed
 * meanwhile. The previous one must have been collected. Return 0, or -errno with st->err.
 */
int pbft_store_checkpoint_start(struct pbft_store *st);
/*
 * Make batch @seq durable without waiting. Return 0 if it is durable, 1 if the caller must ask again
 * later, or -errno. If the commit thread is free, this starts a commit. The caller collects that like
 * a checkpoint, but gets no digest.
 */
int pbft_store_commit_soon(struct pbft_store *st, u64 seq);
/*
 * The same, but begin no commit until the thread has been free for as long as its last commit took.
 * On a disk that cannot keep up, a further commit would stop the clients, and a checkpoint is near.
 */
int pbft_store_commit_when_idle(struct pbft_store *st, u64 seq);
/*
 * Get the result of pbft_store_checkpoint_start(). Return 1 with its head and digest once it is
 * durable, 0 if none was started or if it is still running and @wait is false, or -errno with
 * st->err.
 */
int pbft_store_checkpoint_collect(struct pbft_store *st, bool wait, struct pbft_log_head *head,
				  struct pbft_digest *root);
/* Has a checkpoint been started whose result has not been collected yet? */
bool pbft_store_checkpoint_pending(const struct pbft_store *st);
/* Return the last batch whose commit is known to have succeeded. */
u64 pbft_store_durable(const struct pbft_store *st);
/* Return for how many nanoseconds the thread has worked on its commit at time @now, or 0. */
u64 pbft_store_commit_age(const struct pbft_store *st, u64 now);
/*
 * Return a descriptor that becomes readable when the thread has committed the pending checkpoint,
 * or -1 if there is no thread to wait for.
 */
int pbft_store_checkpoint_fd(const struct pbft_store *st);
/*
 * Return true if the checkpoint thread has been started and not yet joined. Meanwhile that thread
 * owns the write transaction, the Merkle tree and the page hashes in st->sums.
 */
bool pbft_store_busy(const struct pbft_store *st);
/* Wait for the checkpoint thread. Return 0, or its -errno with st->err. */
int pbft_store_join(struct pbft_store *st);
void pbft_background_free(struct pbft_store *st);

/* ---- snapshots that peers are fetching (snapshot_pin.c) ----------------------- */

/*
 * As pbft_store_snapshot(), but also search the snapshots that are kept only for peers, and record
 * that a peer has asked for the snapshot at @now. If @seq is U64_MAX, only @root must match.
 */
struct pbft_snapshot *pbft_store_peer_snapshot(struct pbft_store *st, u64 now, u64 seq,
					       const struct pbft_digest *root);
/*
 * Keep the snapshot @s open, instead of discarding it, if a peer is fetching it. Return true if it
 * was kept; the store then closes it later.
 */
bool pbft_store_pin(struct pbft_store *st, struct pbft_snapshot *s, u64 now);
/* Close the snapshots that pbft_store_pin() has kept for too long, or all if @now is U64_MAX. */
void pbft_store_unpin(struct pbft_store *st, u64 now);

/* ---- pages (page.c) ------------------------------------------------------ */

/* In the functions below, a NULL view @v means the state in the open transaction. */

/*
 * Check that the untrusted @data is the encoding of @page with the digest and size in @want. Return
 * 0, -EBADMSG if it is not, or -ENOMEM.
 */
int pbft_page_verify(u32 page, const struct pbft_tree_node *want,
		     const void *data, u64 len);
/* The same, but leave the page's hash in @sum. */
int pbft_page_verify_into(struct pbft_page_sum *sum, u32 page, const struct pbft_tree_node *want,
			  const void *data, u64 len);
/* Delete all entries of @page in the open transaction. */
int pbft_page_clear(struct pbft_store *st, u32 page);
/**
 * pbft_page_prefill() - fill in a page that is being fetched with the values that we already have
 * @index: the page's keys and value digests, from a peer; verified by
 *	pbft_page_index_ok() against @want
 * @buf: want->size bytes; everything but the missing values is filled in
 * @missing: called for each byte range that neither the local state nor a staged page has
 *
 * Return 0, or -errno with st->err.
 */
int pbft_page_prefill(struct pbft_store *st, u32 page,
		      const struct pbft_tree_node *want, const void *index,
		      u8 *buf, void (*missing)(void *arg, u64 off, u64 len),
		      void *arg);
/* Compute the digest and sizes of @page by reading all its entries. */
int pbft_page_compute(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		      struct pbft_tree_node *out);
/*
 * Compute the Merkle tree node of a changed page. This takes constant time for a page of keys,
 * whose hash is updated incrementally (sums.h).
 */
int pbft_page_current(struct pbft_store *st, u32 page, struct pbft_tree_node *out);

/* ---- buffers that grow with a page (disk.c) --------------------------------- */

#define PBFT_SCRATCH_HEAP	(4u << 20)

/*
 * Allocate @len zero bytes. Up to PBFT_SCRATCH_HEAP they come from malloc(). A larger buffer maps
 * a nameless file beside the database, so the kernel can evict it. Return NULL with st->err set.
 */
void *pbft_scratch_alloc(struct pbft_store *st, u64 len);
void pbft_scratch_free(void *buf, u64 len);
/* Open a nameless file beside the database. Return its descriptor, or -1 with errno set. */
int pbft_scratch_file(struct pbft_store *st);

/* ---- fetched states (replace/) ---------------------------------------------- */

/* Bring st->tree up to date with the state at st->head, in a transaction. */
int pbft_store_update_tree(struct pbft_store *st);
/* Bring st->tree up to date and commit, unless there is nothing to write. */
int pbft_store_commit_tree(struct pbft_store *st);
/* Keep a fetched and verified page until pbft_store_install(), also across a restart. */
int pbft_store_stage(struct pbft_store *st, u32 page,
		     const struct pbft_tree_node *node, const void *data);
/* Delete the staged pages and the patches, because their transfer has ended or was abandoned. */
void pbft_store_unstage(struct pbft_store *st);
/*
 * Do we already have @page with the contents that @want describes, either in the local state or
 * fetched or patched but not installed yet? Call pbft_store_update_tree() first, because a local
 * page with an outdated digest never matches.
 */
bool pbft_store_has_page(const struct pbft_store *st, u32 page,
			 const struct pbft_tree_node *want);
/**
 * pbft_store_install() - replace the state with @target at @head
 *
 * Each page of @target must match a local or a fetched page (pbft_store_has_page()). A page that
 * matched earlier may no longer do so, if it has changed since or was found to be damaged.
 *
 * Return 0, -EAGAIN if pages are missing, or another -errno with st->err.
 */
int pbft_store_install(struct pbft_store *st, const struct pbft_tree *target,
		       const struct pbft_log_head *head);

/* ---- cleanup after damage (verify/strays.c) --------------------------------- */

/*
 * Remove, in the open transaction, the records that the page index does not list, and those that are
 * out of order. Return 1 if there were any, 0 if not, or -errno with a message in st->err.
 */
int pbft_store_sweep(struct pbft_store *st);
/*
 * Mark in st->damaged each page that would not match its digest after a sweep. The store must be
 * idle, and is not changed. Return the number of newly marked pages, or -errno. That is -EINTR once
 * @stop, which may be NULL, returns true.
 */
int pbft_store_find_damage(struct pbft_store *st, bool (*stop)(void *arg), void *arg);
/* Does the page index have exactly as many entries as there are keys and sessions? */
bool pbft_store_counts_match(struct pbft_store *st);
int pbft_store_check_counts(struct pbft_store *st);	/* 0, or -EIO with st->err */

/* ---- the disk (disk.c) ---------------------------------------------------------- */

/*
 * Return the real cause of the LMDB error @rc, such as ENOSPC, or else @rc. This is needed because
 * LMDB reports any short write as EIO.
 */
int pbft_store_error_cause(const struct pbft_store *st, int rc);
/* Preallocate LMDB's lock file, because writing to its mapping on a full disk raises SIGBUS. */
int pbft_store_prealloc_lock(struct pbft_store *st);
/* Sync the database directory and its parent, so that new entries are durable. */
int pbft_store_sync_dirs(struct pbft_store *st);

/* ---- a database that is beyond repair (set_aside.c) ----------------------------- */

/* A file in @dir marks its database as suspect, so that the next start verifies its structure. */
void pbft_store_set_suspect(const char *dir, bool suspect);
bool pbft_store_is_suspect(const char *dir);
/* Is @sig one that LMDB raises on a damaged database? */
bool pbft_is_crash_signal(int sig);
/* Mark the database in @dir as suspect if this process ever dies of such a signal. */
void pbft_store_note_crashes(const char *dir);
/* Refuse a file that is not our database for reason @why, or has ceased to be. Return -EINVAL. */
int pbft_store_unrecognized(struct pbft_store *st, const char *why);
/*
 * Rename the file of @st, which holds the lock, and log the error @why. The caller then closes @st,
 * and the next pbft_store_open() begins an empty database. Return 0, or -errno with st->err.
 */
int pbft_store_set_aside(struct pbft_store *st, const char *why);

/* ---- key rotation (identity.c) ----------------------------------------------------- */

/* Get the generation of the session keys that this replica used last, or return -ENOENT. */
int pbft_store_generation(struct pbft_store *st, u8 *generation);
/* Record the generation of this replica's session keys. It is durable on return. */
int pbft_store_set_generation(struct pbft_store *st, u8 generation);

/* ---- verification (verify/, lifecycle/precheck.c) --------------------------- */

/* Verify all values, digests, indexes and snapshots. Return 0, or -errno with st->err. */
int pbft_store_verify(struct pbft_store *st);
/* Verify LMDB's pages, while nobody writes them. Return 0, or -errno with st->err. */
int pbft_store_verify_structure(struct pbft_store *st);
/*
 * After a machine crash, verify what has changed since the second-to-last checkpoint: single keys
 * where that is possible, and otherwise whole pages. Older data is left to the background scrub,
 * because several commits have flushed it since.
 */
int pbft_store_verify_recent(struct pbft_store *st);
/*
 * Check an existing database in a child process, because a damaged one may crash its reader. Return
 * 0, or -errno with an error message in @err. With @opts->replaceable, damage is -EUCLEAN.
 */
int pbft_store_precheck(const struct pbft_store_opts *opts, char *err,
			size_t errlen);
/* Would pbft_store_open() return -EMEDIUMTYPE? Then set @err. Only LMDB's lock file is written. */
bool pbft_store_needs_conversion(const struct pbft_store_opts *opts, char *err, size_t errlen);

#endif /* PBFT_STORE_STORE_H */
