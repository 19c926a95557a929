// SPDX-License-Identifier: GPL-2.0
/* Measures the database's file, and deallocates its free pages: see space.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "space.h"

/* LMDB's table of free pages, keyed by the transaction that freed them. */
#define FREE_TABLE	0
#define STEP_PAGES	65536
#define RUN_PAGES	2048	/* max. pages to deallocate in one system call */
#define COMMIT_MAX	(1ull << 30)	/* no commit fills more holes than this */
/* A quota does not show in the free space, so a disk counts as full for this long after an error. */
#define STAYS_FULL	(3600 * NSEC_PER_SEC)

/* Reads the table of free pages as of the last commit. */
struct free_list {
	MDB_txn *txn;
	MDB_cursor *cur;
	/*
	 * No snapshot, reader or meta page refers to the pages that were freed up to this
	 * transaction: it precedes the last commit, and no reader sees an earlier one. New readers
	 * start at the last commit.
	 */
	size_t unused;
	size_t id, count;	/* of the current record: its transaction and its number of pages */
	const size_t *pages;	/* may be misaligned */
	int rc;
};

/*
 * Callback of mdb_reader_list(): lower *@oldest to the transaction id of the reader in @line. A
 * line has a pid, a thread and a transaction id, or else is a heading.
 */
static int note_reader(const char *line, void *oldest)
{
	size_t txn;

	if (sscanf(line, "%*d %*x %zu", &txn) == 1)
		*(size_t *)oldest = min(*(size_t *)oldest, txn);
	return 0;
}

static int open_list(struct pbft_store *st, struct free_list *l)
{
	const int err = pbft_store_begin_read(st, &l->txn, "read the free pages");

	if (err)
		return err;
	l->unused = (mdb_txn_id(l->txn) ?: 1) - 1;
	l->cur = NULL;
	l->rc = mdb_reader_list(st->env, note_reader, &l->unused) < 0 ? EINVAL :
		mdb_cursor_open(l->txn, FREE_TABLE, &l->cur);
	return 0;
}

/* Go to the first record of a transaction later than @after. Return false if there is none. */
static bool next_record(struct free_list *l, size_t after)
{
	size_t id = after + 1;
	MDB_val k = { sizeof(id), &id }, v;

	l->rc = l->rc ?: mdb_cursor_get(l->cur, &k, &v, MDB_SET_RANGE);
	if (l->rc)
		return false;
	memcpy(&l->id, k.mv_data, sizeof(l->id));
	if (l->id <= after || v.mv_size < sizeof(l->count)) {
		l->rc = MDB_CORRUPTED;
		return false;
	}
	memcpy(&l->count, v.mv_data, sizeof(l->count));
	l->count = min(l->count, v.mv_size / sizeof(l->count) - 1);
	l->pages = (size_t *)v.mv_data + 1;
	return true;
}

static int close_list(struct pbft_store *st, struct free_list *l)
{
	if (l->cur)
		mdb_cursor_close(l->cur);
	mdb_txn_abort(l->txn);
	return l->rc && l->rc != MDB_NOTFOUND ? pbft_store_fail(st, "read the free pages", l->rc) : 0;
}

static u64 page_size(const struct pbft_store *st)
{
	MDB_stat stat;

	mdb_env_stat(st->env, &stat);
	return stat.ms_psize;
}

static int data_fd(const struct pbft_store *st)
{
	int fd = -1;

	mdb_env_get_fd(st->env, &fd);
	return fd;
}

/* ---- measuring ---------------------------------------------------------------------- */

static u64 table_bytes(MDB_txn *txn, MDB_dbi dbi)
{
	MDB_stat s;

	if (mdb_stat(txn, dbi, &s))
		return 0;
	return (u64)s.ms_psize * (s.ms_branch_pages + s.ms_leaf_pages + s.ms_overflow_pages);
}

int pbft_store_space(struct pbft_store *st, struct pbft_space *out)
{
	const MDB_dbi tables[] = {
		FREE_TABLE, st->meta, st->kv, st->leaf, st->session, st->reply, st->tree_db,
		st->sums_db, st->keys, st->undo.dbi,
	};
	struct free_list l;
	struct stat file;
	int err;

	if (fstat(data_fd(st), &file))
		return pbft_store_fail(st, "measure the database", errno);
	err = open_list(st, &l);
	if (err)
		return err;
	*out = (struct pbft_space){
		.allocated = 512ull * file.st_blocks, .undo = table_bytes(l.txn, st->undo.dbi),
	};
	for (u32 i = 0; i < ARRAY_SIZE(tables); i++)
		out->tables += table_bytes(l.txn, tables[i]);
	for (l.id = l.unused; next_record(&l, l.id);)
		out->held += l.count;
	out->held *= page_size(st);
	return close_list(st, &l);
}

/* ---- passes ------------------------------------------------------------------------- */

/*
 * Mark in @pages, which begins with page @first, the unused pages that were freed after transaction
 * @after. They stay unused, because we are the only writer.
 */
static void find_free(struct free_list *l, size_t after, u64 first, unsigned long *pages)
{
	size_t page;

	for (l->id = after; next_record(l, l->id) && l->id <= l->unused;)
		for (size_t i = 0; i < l->count; i++) {
			memcpy(&page, (const u8 *)l->pages + i * sizeof(page), sizeof(page));
			if (page - first < STEP_PAGES)
				__set_bit(page - first, pages);
		}
}

static int punch(struct pbft_store *st, u64 offset, u64 len)
{
	if (!fallocate(data_fd(st), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, len))
		return 0;
	return pbft_store_error(st, -EOPNOTSUPP, "%s: cannot free unused space while the replica runs, because the file system cannot punch holes (%s): stop the replica, then run pbftctl compact again",
				st->opts.dir, strerror(errno));
}

/* A commit that has failed may have written behind the last page. */
static int cut_tail(struct pbft_store *st, u64 end)
{
	struct stat file;

	if (fstat(data_fd(st), &file) || ((u64)file.st_size > end && ftruncate(data_fd(st), end)))
		return pbft_store_fail(st, "shorten the database", errno);
	return 0;
}

/* As pbft_store_reclaim(), for the pages that were freed after transaction @after, up to *@upto. */
static int step(struct pbft_store *st, size_t after, size_t *upto, u64 *next, u64 ns)
{
	DECLARE_BITMAP(pages, STEP_PAGES) = { 0 };
	const u64 size = page_size(st);
	struct free_list l;
	MDB_envinfo info;
	u32 at = 0, run;
	int err = open_list(st, &l);

	if (err)
		return err;
	find_free(&l, after, *next, pages);
	*upto = min(*upto, l.unused);
	err = close_list(st, &l);
	for (const u64 until = now_ns() + ns; !err && at < STEP_PAGES; at += run ?: 1) {
		for (run = 0; run < RUN_PAGES && at + run < STEP_PAGES && test_bit(at + run, pages);)
			run++;
		if (run && at && now_ns() >= until)
			break;
		if (run)
			err = punch(st, (*next + at) * size, run * size);
	}
	*next += at;
	mdb_env_info(st->env, &info);
	if (err || *next <= info.me_last_pgno)
		return err ?: 1;
	return cut_tail(st, (info.me_last_pgno + 1) * size);
}

int pbft_store_reclaim(struct pbft_store *st, u64 *next, u64 ns)
{
	size_t upto = SIZE_MAX;

	/* A writer may be reusing the free pages. */
	return st->txn || pbft_store_busy(st) ? 1 : step(st, 0, &upto, next, ns);
}

/*
 * LMDB stores the rest of a record that it has begun to use under older transactions, where this
 * may miss it. That does no harm, because those pages are the next that it uses.
 */
int pbft_store_reclaim_now(struct pbft_store *st)
{
	size_t upto = SIZE_MAX;
	u64 next = 0;
	int ret;

	while ((ret = step(st, st->reclaimed, &upto, &next, NSEC_PER_SEC)) > 0)
		;
	if (!ret)
		st->reclaimed = upto;
	return ret;
}

static bool may_fill_disk(const struct pbft_store *st, u64 more)
{
	struct statvfs fs;
	struct stat file;
	u64 holes;

	if (st->opts.full_at && now_ns() - st->opts.full_at < STAYS_FULL)
		return true;
	if (fstat(data_fd(st), &file))
		return false;
	holes = file.st_size - min_t(u64, file.st_size, 512ull * file.st_blocks);
	/* A file system that reports no size, such as ramfs, imposes no limit. */
	return holes + more && !fstatvfs(data_fd(st), &fs) && fs.f_blocks &&
	       (u64)fs.f_bavail * fs.f_frsize < min(holes, COMMIT_MAX) + more;
}

void pbft_store_make_room(struct pbft_store *st, u64 more)
{
	/* The commit may succeed all the same, and otherwise reports its own error. */
	if (!st->opts.read_only && may_fill_disk(st, more) && pbft_store_reclaim_now(st))
		st->err[0] = 0;
}
