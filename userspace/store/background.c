// SPDX-License-Identifier: GPL-2.0
/*
 * Commits a checkpoint in a background thread, while the main thread executes the next batches.
 *
 * The background thread gets copies of struct pbft_store and of the changed records, so the threads
 * share no memory that either writes. Meanwhile the main thread reads those records from the
 * write-back cache, and uncached ones through a read transaction. For any other use of the database
 * it first joins the background thread. It then copies back the Merkle tree, the homomorphic page
 * hashes (sums.h) and the undo log's position.
 *
 * If a write transaction is already open, for example after the repair of a page, the main
 * thread commits the checkpoint itself. LMDB cannot pass a write transaction to another thread.
 */
#include <errno.h>
#include "cache.h"
#include "lib/util/clock.h"
#include "lib/util/worker.h"

/* The buffer of changed records is freed after a commit if it is larger than this. */
#define CHANGES_KEPT	(4u << 20)

struct pbft_background {
	struct pbft_store writer;	/* the commit thread's own copy of the store */
	struct buf changes;		/* the new contents of the changed records */
	u64 oldest;			/* oldest snapshot that the undo log must still cover */
	u64 durable;			/* the last batch that was committed before */
	u64 began;			/* when the last commit began, in ns */
	u64 rests_until;		/* pbft_store_commit_when_idle() begins none before this */
	struct pbft_worker *worker;
	bool checkpoint;		/* or else only a commit */
	bool running;			/* the thread's result has not been collected */
	bool pending;			/* the checkpoint's digest has not been collected yet */
	/* The thread's error. It is never cleared, because a failed commit has lost its changes. */
	int err;
	struct pbft_log_head head;
	struct pbft_digest root;
};

static int write_changes(struct pbft_store *st, const struct buf *c)
{
	int err = pbft_store_open_txn(st);

	for (size_t at = 0; !err && at < c->len; at += pbft_undo_rec_len(c->data + at)) {
		struct pbft_undo_rec *r = (void *)(c->data + at);
		MDB_val key = { le16_to_cpu(r->klen), r->key };
		MDB_val val = { le32_to_cpu(r->vlen), r->key + key.mv_size };

		err = pbft_write_back(st, r->table, &key, r->absent ? NULL : &val);
	}
	return err;
}

static int run(void *arg)
{
	struct pbft_background *b = arg;

	b->err = write_changes(&b->writer, &b->changes) ?:
		 b->checkpoint ? pbft_store_write_checkpoint(&b->writer, b->oldest) :
				 pbft_store_commit_tree(&b->writer);
	if (b->err)
		pbft_store_abort(&b->writer);
	return b->err;
}

/*
 * Copy the store to @w for the commit thread, except for the fields that execution keeps using. The
 * thread retains its own buffer for hashing pages.
 */
static void copy_to_writer(struct pbft_store *st, struct pbft_store *w)
{
	const struct pbft_page_sum sum = w->sum;

	*w = *st;
	w->sum = sum;
	w->cache = (struct pbft_wcache){ 0 };
	w->savepoint = (struct pbft_savepoint){ 0 };
	w->tentative = (struct pbft_tentative_batch){ 0 };
	w->reader = NULL;
	w->background = NULL;
	w->n_snapshots = 0;
	memset(st->dirty, 0, sizeof(st->dirty));
	st->committed = st->head.seq;
}

/*
 * Copy the commit thread's results back to @st. Do not overwrite st->dirty, because the executing
 * thread may meanwhile have marked the page of a damaged session as dirty.
 */
static void copy_from_writer(struct pbft_store *st, const struct pbft_store *w)
{
	st->tree = w->tree;
	st->undo = w->undo;
	st->written = w->written;
	st->reclaimed = w->reclaimed;
	st->sums = w->sums;
	st->prepared = w->prepared;
	memcpy(st->compared, w->compared, sizeof(st->compared));
	memcpy(st->mismatch, w->mismatch, sizeof(st->mismatch));
	for (u32 i = 0; i < ARRAY_SIZE(st->damaged); i++)
		st->damaged[i] |= w->damaged[i];
}

static int finish(struct pbft_store *st, struct pbft_background *b)
{
	copy_from_writer(st, &b->writer);
	pbft_store_close_reader(st);
	if (b->changes.cap > CHANGES_KEPT)
		buf_free(&b->changes);
	b->root = st->tree.root.digest;
	b->rests_until = 2 * now_ns() - b->began;
	return b->err || !b->checkpoint ? 0 : pbft_store_take_snapshot(st, b->head.seq);
}

bool pbft_store_busy(const struct pbft_store *st)
{
	return st->background && st->background->running;
}

int pbft_store_join(struct pbft_store *st)
{
	struct pbft_background *b = st->background;
	int err;

	if (pbft_store_busy(st)) {
		pbft_worker_collect(b->worker);
		b->running = false;
		err = finish(st, b);
		if (err) {
			b->err = err;
			memcpy(b->writer.err, st->err, sizeof(st->err));
		}
	}
	if (!b || !b->err)
		return 0;
	memcpy(st->err, b->writer.err, sizeof(st->err));
	st->met_damage |= b->writer.met_damage;
	st->met_full_disk |= b->writer.met_full_disk;
	return b->err;
}

u64 pbft_store_durable(const struct pbft_store *st)
{
	const struct pbft_background *b = st->background;

	return b && (b->running || b->err) ? b->durable : st->committed;
}

static bool can_hand_over(const struct pbft_store *st)
{
	return !st->txn && st->opts.background && st->opts.sync != PBFT_SYNC_ALWAYS;
}

static int start(struct pbft_store *st, bool checkpoint)
{
	struct pbft_background *b = st->background ?: calloc(1, sizeof(*b));
	int err;

	if (!b)
		return pbft_store_no_memory(st, "a checkpoint");
	st->background = b;
	err = pbft_store_join(st) ?: pbft_tentative_suspend(st);
	if (err)
		return err;
	b->head = st->head;
	b->durable = st->committed;
	b->checkpoint = checkpoint;
	b->began = now_ns();
	if (!can_hand_over(st)) {
		err = checkpoint ? pbft_store_checkpoint(st, &b->root) : pbft_store_commit(st);
		b->pending = !err;
		return err;
	}
	pbft_wcache_trim(st);
	b->changes.len = 0;
	err = pbft_wcache_export(st, &b->changes);
	if (err)
		return err;
	b->oldest = checkpoint ? pbft_store_evict_snapshots(st) : 0;
	copy_to_writer(st, &b->writer);
	b->pending = true;
	b->worker = b->worker ?: pbft_worker_new(run, b);
	b->running = b->worker && pbft_worker_start(b->worker);
	if (b->running)
		return 0;
	run(b);
	return finish(st, b) ?: pbft_store_join(st);
}

int pbft_store_checkpoint_start(struct pbft_store *st)
{
	return start(st, true);
}

int pbft_store_commit_soon(struct pbft_store *st, u64 seq)
{
	int err;

	if (seq <= (pbft_store_busy(st) ? st->background->durable : st->committed))
		return 0;
	if (!can_hand_over(st))
		return pbft_store_commit(st);
	if (!pbft_store_checkpoint_pending(st)) {
		err = start(st, false);
		if (err)
			return err;
	}
	/* A commit is pending, either this one or an earlier one, so the caller must ask again. */
	return 1;
}

int pbft_store_commit_when_idle(struct pbft_store *st, u64 seq)
{
	const bool rests = st->background && now_ns() < st->background->rests_until;

	return rests && seq > st->committed ? 1 : pbft_store_commit_soon(st, seq);
}

bool pbft_store_checkpoint_pending(const struct pbft_store *st)
{
	return st->background && st->background->pending;
}

u64 pbft_store_commit_age(const struct pbft_store *st, u64 now)
{
	return pbft_store_busy(st) ? now - min(now, st->background->began) : 0;
}

int pbft_store_checkpoint_fd(const struct pbft_store *st)
{
	return pbft_store_busy(st) ? pbft_worker_fd(st->background->worker) : -1;
}

int pbft_store_checkpoint_collect(struct pbft_store *st, bool wait, struct pbft_log_head *head,
				  struct pbft_digest *root)
{
	struct pbft_background *b = st->background;

	if (!pbft_store_checkpoint_pending(st) ||
	    (b->running && !wait && !pbft_worker_has_finished(b->worker)))
		return 0;
	b->pending = false;
	if (pbft_store_join(st))
		return b->err;
	*head = b->head;
	*root = b->root;
	return b->checkpoint;
}

void pbft_background_free(struct pbft_store *st)
{
	struct pbft_background *b = st->background;

	if (!b)
		return;
	pbft_store_join(st);
	pbft_worker_free(b->worker);
	pbft_page_sum_free(&b->writer.sum);
	free(b->changes.data);
	free(b);
	st->background = NULL;
}
