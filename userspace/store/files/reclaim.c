// SPDX-License-Identifier: GPL-2.0
/* Deallocates the free pages of the database: see reclaim.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/clock.h"
#include "reclaim.h"

/* LMDB's table of free pages, keyed by the transaction that freed them. */
#define FREE_TABLE	0
#define STEP_PAGES	65536
#define RUN_PAGES	2048	/* max. pages to deallocate in one system call */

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

/*
 * Mark in @pages the free LMDB pages that LMDB could reuse in its next transaction, starting at
 * page @first. These pages were freed before the last commit and before the oldest open read
 * transaction began, so no snapshot, reader or meta page refers to them. They stay unused, because
 * we are the only writer and new readers start at the last commit.
 */
static int find_free(struct pbft_store *st, u64 first, unsigned long *pages)
{
	MDB_cursor *cur;
	MDB_txn *txn;
	MDB_val k, v;
	size_t oldest, id, count, page;
	int rc = pbft_store_begin_read(st, &txn, "read the free pages");

	if (rc)
		return rc;
	oldest = mdb_txn_id(txn);
	rc = mdb_reader_list(st->env, note_reader, &oldest) < 0 ? EINVAL :
	     mdb_cursor_open(txn, FREE_TABLE, &cur);
	if (rc)
		goto out;
	while (!(rc = mdb_cursor_get(cur, &k, &v, MDB_NEXT))) {
		memcpy(&id, k.mv_data, sizeof(id));
		memcpy(&count, v.mv_data, sizeof(count));
		if (id >= oldest)
			break;
		for (size_t i = 1; i <= count && i < v.mv_size / sizeof(page); i++) {
			memcpy(&page, (size_t *)v.mv_data + i, sizeof(page));
			if (page - first < STEP_PAGES)
				__set_bit(page - first, pages);
		}
	}
	mdb_cursor_close(cur);
out:
	mdb_txn_abort(txn);
	return rc && rc != MDB_NOTFOUND ? pbft_store_fail(st, "read the free pages", rc) : 0;
}

static int punch(struct pbft_store *st, u64 offset, u64 len)
{
	int fd;

	mdb_env_get_fd(st->env, &fd);
	if (!fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, len))
		return 0;
	return pbft_store_error(st, -EOPNOTSUPP, "%s: cannot free unused space while the replica runs, because the file system cannot punch holes (%s): stop the replica, then run pbftctl compact again",
				st->opts.dir, strerror(errno));
}

int pbft_store_reclaim(struct pbft_store *st, u64 *next, u64 ns)
{
	DECLARE_BITMAP(pages, STEP_PAGES) = { 0 };
	MDB_envinfo info;
	MDB_stat stat;
	u32 at = 0, run;
	u64 until;
	int err;

	/* A writer may be reusing the free pages. */
	if (st->txn || pbft_store_busy(st))
		return 1;
	err = find_free(st, *next, pages);
	mdb_env_info(st->env, &info);
	mdb_env_stat(st->env, &stat);
	for (until = now_ns() + ns; !err && at < STEP_PAGES; at += run ?: 1) {
		for (run = 0; run < RUN_PAGES && at + run < STEP_PAGES && test_bit(at + run, pages);)
			run++;
		if (run && at && now_ns() >= until)
			break;
		if (run)
			err = punch(st, (*next + at) * stat.ms_psize, (u64)run * stat.ms_psize);
	}
	*next += at;
	return err ?: *next <= info.me_last_pgno;
}

u64 pbft_store_allocated(const struct pbft_store *st)
{
	struct stat file;
	int fd;

	return mdb_env_get_fd(st->env, &fd) || fstat(fd, &file) ? 0 : 512ull * file.st_blocks;
}

static int write_copy(struct pbft_store *st, int dir)
{
	const int fd = openat(dir, "data.new", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	struct stat sb;
	int rc;

	if (fd < 0)
		return errno;
	rc = mdb_env_copyfd2(st->env, fd, MDB_CP_COMPACT);
	if (!rc && (fstatat(dir, "data.mdb", &sb, 0) || fchown(fd, sb.st_uid, sb.st_gid) ||
		    fchmod(fd, sb.st_mode & 0777) || fsync(fd)))
		rc = errno;
	close(fd);
	return rc;
}

/*
 * Callback of mdb_reader_list(): set *@found if another process reads the database. The database
 * file must not be replaced then, because that reader of the old file would share LMDB's lock file
 * with a daemon that uses the new file.
 */
static int has_reader(const char *line, void *found)
{
	const long pid = strtol(line, NULL, 10);

	if (pid && pid != getpid())
		*(bool *)found = true;
	return 0;
}

bool pbft_store_has_reader(const struct pbft_store *st)
{
	bool found = false;

	mdb_reader_check(st->env, NULL);
	mdb_reader_list(st->env, has_reader, &found);
	return found;
}

int pbft_store_rewrite(struct pbft_store *st)
{
	const int dir = open(st->opts.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool readers;
	int rc;

	if (dir < 0)
		return pbft_store_fail(st, "open the directory", errno);
	unlinkat(dir, "data.new", 0);
	rc = write_copy(st, dir);
	readers = pbft_store_has_reader(st);
	if (!rc && !readers && (renameat(dir, "data.new", dir, "data.mdb") || fsync(dir)))
		rc = errno;
	unlinkat(dir, "data.new", 0);
	close(dir);
	st->opts.read_only = true;	/* closing the store must not write to the old file */
	if (rc || !readers)
		return rc ? pbft_store_fail(st, "replace the database by a compact copy", rc) : 0;
	return pbft_store_error(st, -EBUSY, "%s: cannot replace the database by a compact copy: another program, such as a backup, is reading it",
				st->opts.dir);
}
