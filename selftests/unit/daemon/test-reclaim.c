// SPDX-License-Identifier: GPL-2.0
/*
 * When the daemon returns the database's free pages, and when it does not. The store and its file are
 * real. The time is virtual, and so is the size of the disk.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "../kvstore.h"
#include "../tap.h"
#include "lib/util/clock.h"
#include "pbftd/loop/task.h"
#include "store/space.h"

#define MB		(1ull << 20)
#define VALUE		(32u << 10)
#define VALUES		(MB / VALUE)	/* in a megabyte */
#define INTERVAL	16		/* batches between two checkpoints, in most cases */

extern const struct pbft_task_ops pbft_reclaim_task;

static struct pbft_backend backend;
static struct daemon pbftd = { .backend = &backend };
static struct pbft_task task = { .ops = &pbft_reclaim_task, .d = &pbftd };
static struct pbft_store_opts opts;
static struct pbft_store *st;
static u64 now, most;		/* @most is the largest allocation after a commit */
static u64 disk;		/* the bytes that the file may take; 0: any number */
static pid_t over_quota;	/* this process cannot commit before it has punched a hole */
static bool keeps_blocks;	/* punching a hole has no effect */
static bool readers_full, wants_checkpoint;
static u32 window = 2;		/* the checkpoints in the log window */
static u32 interval, forced, punches;
static u8 version;

static u64 allocated(void)
{
	char path[PATH_MAX];
	struct stat file;

	snprintf(path, sizeof(path), "%s/data.mdb", opts.dir);
	return stat(path, &file) ? 0 : 512ull * file.st_blocks;
}

int __real_fallocate(int fd, int mode, off_t offset, off_t len);
int __wrap_fallocate(int fd, int mode, off_t offset, off_t len);
int __wrap_fstatvfs(int fd, struct statvfs *fs);
int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __real_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned int flags, MDB_txn **txn);
int __wrap_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned int flags, MDB_txn **txn);

int __wrap_mdb_txn_begin(MDB_env *env, MDB_txn *parent, unsigned int flags, MDB_txn **txn)
{
	return readers_full && flags & MDB_RDONLY ? MDB_READERS_FULL :
						    __real_mdb_txn_begin(env, parent, flags, txn);
}

int __wrap_fallocate(int fd, int mode, off_t offset, off_t len)
{
	punches += !!(mode & FALLOC_FL_PUNCH_HOLE);
	return keeps_blocks ? 0 : __real_fallocate(fd, mode, offset, len);
}

int __wrap_fstatvfs(int fd, struct statvfs *fs)
{
	*fs = (struct statvfs){ .f_frsize = 1, .f_blocks = 1 };
	fs->f_bavail = disk ? disk - min(disk, allocated()) : 1ull << 40;
	return 0;
}

int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	int rc = EDQUOT;

	if (getpid() == over_quota && !punches) {
		mdb_txn_abort(txn);
		return rc;
	}
	/* Nothing here crashes, so spare the flushes. */
	mdb_env_set_flags(mdb_txn_env(txn), MDB_NOSYNC, 1);
	rc = __real_mdb_txn_commit(txn);
	most = max(most, allocated());
	return rc;
}

static void force_checkpoint(struct pbft_backend *b)
{
	wants_checkpoint = true;
}

static u64 stable(struct pbft_backend *b)
{
	return st->head.seq - st->head.seq % interval;
}

static void must(int err)
{
	if (!err)
		return;
	printf("Bail out! %s %s\n", st ? st->err : "", pbftd.err);
	exit(1);
}

static void start(void)
{
	must(pbft_apply_open(&st, &opts, pbftd.err, sizeof(pbftd.err)));
	pbftd.store = st;
	task.state = calloc(1, task.ops->size);
	now = now_ns();
	must(task.ops->begin(&task));
}

static void stop(void)
{
	pbft_store_close(st);
	st = NULL;
	free(task.state);
}

/* Execute a batch that writes @size bytes to @key, or deletes it if that is 0. */
static void put(u32 key, u32 size)
{
	struct pbft_digest root;

	version = version % 250 + 1;
	test_fill_large(st, key, key + 1, size, size ? version : 0);
	must(pbft_store_flush(st));
	if (st->head.seq % interval)
		return;
	must(pbft_store_checkpoint(st, &root));
	pbft_store_discard(st, st->head.seq - min_t(u64, st->head.seq, window * interval));
}

static void put_all(u32 from, u32 to, u32 size)
{
	for (u32 key = from; key < to; key++)
		put(key, size);
}

/* Let @seconds pass, in which only a forced checkpoint brings batches. */
static void rest(u32 seconds)
{
	while (seconds--) {
		now += NSEC_PER_SEC;
		do {
			task.due = 0;
			must(task.ops->run(&task, now));
		} while (task.due);
		forced += wants_checkpoint;
		for (; wants_checkpoint; wants_checkpoint = st->head.seq % interval)
			put(U32_MAX - 1, 0);
	}
}

static void begin_case(const char *name, enum pbft_sync sync)
{
	static char dir[PATH_MAX];

	snprintf(dir, sizeof(dir), "%s-%d", test_path(name), sync);
	opts = (struct pbft_store_opts){
		.dir = dir, .cluster = TEST_CLUSTER, .epoch = 1, .sync = sync,
	};
	diag("%s%s", name, sync == PBFT_SYNC_ALWAYS ? ", with --sync always" : "");
	interval = INTERVAL;
	forced = 0;
	punches = 0;
	disk = 0;
	start();
}

/* Store 24 MB and delete all but one, for which the tables need 4 MB. Return what the file takes. */
static u64 grow_and_shrink(void)
{
	put_all(0, 24 * VALUES, VALUE);
	rest(1);
	put_all(VALUES, 24 * VALUES, 0);
	return allocated();
}

static void test_stays_returned(enum pbft_sync sync)
{
	u64 full;

	begin_case("deletion", sync);
	full = grow_and_shrink();
	rest(25);
	ok(allocated() < 6 * MB, "the space returns: %llu of %llu MB are left", allocated() / MB,
	   full / MB);
	ok(forced <= 4, "%u checkpoints were forced for that", forced);
	forced = 0;
	most = 0;
	for (u32 i = 0; i < 40; i++) {
		put_all(0, INTERVAL, VALUE);
		rest(1);
	}
	ok(most < full * 2 / 3 && !forced, "it stays returned under writes: at most %llu MB", most / MB);
	ok(!pbft_store_verify(st), "the state and its snapshots are intact");
	stop();
}

static void test_large_window(void)
{
	begin_case("large-window", PBFT_SYNC_CHECKPOINT);
	window = 16;
	grow_and_shrink();
	rest(25);
	ok(allocated() < 6 * MB && forced <= 4, "%u checkpoints suffice: %llu MB are left", forced,
	   allocated() / MB);
	window = 2;
	stop();
}

static void test_restart(u32 after)
{
	begin_case(after ? "restart-later" : "restart", PBFT_SYNC_CHECKPOINT);
	put_all(0, 12 * VALUES, VALUE);
	/* One checkpoint has all of this deletion. */
	test_fill_large(st, VALUES, 12 * VALUES, 0, 0);
	put_all(0, INTERVAL + after, 8);
	stop();
	start();
	rest(25);
	ok(allocated() < 4 * MB, "the space returns after a restart: %llu MB are left",
	   allocated() / MB);
	stop();
}

/* The state gains 6 MB in each @period of seconds, and then loses them, as to a purge. */
static void test_cycle(const char *name, u32 period)
{
	const u32 rate = 6 * VALUES / period;

	begin_case(name, PBFT_SYNC_CHECKPOINT);
	for (u32 s = 0; s < 4 * period; s++) {
		put_all(s % period * rate, (s % period + 1) * rate, VALUE);
		rest(1);
		if (s % period == period - 1)
			test_fill_large(st, 0, period * rate, 0, 0);
	}
	ok(!punches && !forced, "an even load causes %u holes and %u checkpoints", punches, forced);
	stop();
}

/* A checkpoint comes only every 32 s, and replaces the whole state. */
static void test_overwrites(enum pbft_sync sync)
{
	begin_case("overwrites", sync);
	interval = 4 * VALUES;
	for (u32 i = 0; i < 8 * interval; i += 4) {
		put_all(i % interval, i % interval + 4, VALUE);
		rest(1);
	}
	ok(!punches && !forced, "an even load causes %u holes and %u checkpoints", punches, forced);
	stop();
}

static void test_large_blocks(void)
{
	begin_case("large-blocks", PBFT_SYNC_CHECKPOINT);
	keeps_blocks = true;
	grow_and_shrink();
	rest(25);
	ok(punches, "a pass is tried");
	punches = 0;
	rest(600);
	ok(!punches, "it is not repeated if the file system keeps the space");
	keeps_blocks = false;
	stop();
}

static void test_no_reader(void)
{
	u64 full;

	begin_case("readers", PBFT_SYNC_CHECKPOINT);
	full = grow_and_shrink();
	close(open(test_path("readers-0/" PBFT_RECLAIM_FILE), O_WRONLY | O_CREAT, 0600));
	must(pbft_store_commit(st));
	readers_full = true;
	ok(!task.ops->run(&task, now), "a pass waits while other programs have all of LMDB's readers");
	readers_full = false;
	rest(25);
	ok(allocated() < full / 2, "the space returns afterwards");
	stop();
}

/* The task does not run here, as if the commits followed each other without a pause. */
static void test_small_disk(enum pbft_sync sync)
{
	begin_case("small-disk", sync);
	grow_and_shrink();
	rest(25);
	disk = allocated() + 10 * MB;
	most = 0;
	for (u32 i = 0; i < 20; i++)
		put_all(0, INTERVAL, VALUE);
	ok(most <= disk, "the commits fit into what others have left: %llu of %llu MB", most / MB,
	   disk / MB);
	ok(!pbft_store_verify(st), "the state and its snapshots are intact");
	stop();
}

static void test_start(bool quota)
{
	u64 full;

	begin_case(quota ? "quota" : "full-disk", PBFT_SYNC_CHECKPOINT);
	put_all(0, 8 * VALUES, VALUE);
	put_all(0, 8 * VALUES, 0);
	stop();
	full = allocated();
	disk = quota ? 0 : full;
	over_quota = quota ? getpid() : 0;
	start();
	over_quota = 0;
	ok(allocated() < full / 2, "a start without space returns the free pages: %llu of %llu MB are left",
	   allocated() / MB, full / MB);
	ok(!pbft_store_verify(st), "the state and its snapshots are intact");
	stop();
}

static bool can_punch(void)
{
	const int fd = open(test_path("probe"), O_RDWR | O_CREAT, 0600);
	const bool can = !fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 4096);

	close(fd);
	return can;
}

int main(void)
{
	static const struct pbft_backend_ops ops = {
		.force_checkpoint = force_checkpoint, .stable = stable,
	};

	backend.ops = &ops;
	test_begin();
	if (!can_punch()) {
		ok(true, "# SKIP this file system cannot punch holes");
		return done_testing();
	}
	for (enum pbft_sync sync = 0; sync <= PBFT_SYNC_ALWAYS; sync++) {
		test_stays_returned(sync);
		test_overwrites(sync);
		test_small_disk(sync);
	}
	test_large_window();
	test_restart(0);
	test_restart(6 * INTERVAL);
	test_cycle("short-cycle", 10);
	test_cycle("long-cycle", 60);
	test_large_blocks();
	test_no_reader();
	test_start(false);
	test_start(true);
	return done_testing();
}
