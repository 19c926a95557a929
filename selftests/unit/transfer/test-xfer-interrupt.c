// SPDX-License-Identifier: GPL-2.0
/*
 * Interrupts a catch-up at each of its durable writes, by a kill, a power cut and a full disk. LMDB's
 * commits are atomic, so those writes are the commits, and the flushes and the removal of the file
 * with what was fetched. That file is also torn, as a power cut may leave it before its flush.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "../bits.h"
#include "../kvstore.h"
#include "store/offline.h"
#include "../tap.h"
#include "../xfer-net.h"

#define KEYS	16000
#define MISSED	7000	/* so many that the installation takes several commits */
#define SIZE	1200
#define FLIPS	4
#define LIMIT	(600000 * MS)
#define FETCHED	"copy/" PBFT_FETCHED_FILE

enum fault { KILL, POWER_CUT, DISK_FULL, FAULTS };
enum { COMPLETED, INTERRUPTED, FAILED };

static const char *const names[] = { "a kill", "a power cut", "a full disk" };
static enum fault fault;
static int writes_left = -1;
static bool flushed, whole_pages;

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_fsync(int fd);
int __real_unlink(const char *path);
int __wrap_unlink(const char *path);

/* Return whether this write fails, unless the process ends before it. */
static bool write_fails(void)
{
	if (writes_left) {
		writes_left -= writes_left > 0;
		return false;
	}
	if (fault == POWER_CUT && !flushed)
		__real_unlink(test_path(FETCHED));
	if (fault != DISK_FULL)
		_exit(INTERRUPTED);
	return true;
}

int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	if (!write_fails())
		return __real_mdb_txn_commit(txn);
	mdb_txn_abort(txn);
	errno = ENOSPC;
	return errno;
}

int __wrap_fsync(int fd)
{
	if (write_fails()) {
		errno = ENOSPC;
		return -1;
	}
	flushed = true;
	return 0;
}

int __wrap_unlink(const char *path)
{
	if (fault != DISK_FULL)
		write_fails();
	return __real_unlink(path);
}

static void fill(struct pbft_store *st, u32 keys, u8 version)
{
	struct pbft_digest root;

	test_fill_large(st, 0, keys, SIZE, version);
	if (pbft_store_checkpoint(st, &root))
		printf("Bail out! %s\n", st->err);
}

static int catch_up(int writes)
{
	struct pbft_store *src = test_store("src", 0), *st = test_store("copy", 1);
	bool done;

	network(src, st);
	if (whole_pages)
		serve_no_changes();
	writes_left = writes;
	flushed = false;
	done = fetch(src, st, LIMIT);
	network_end();
	if (!done)
		pbft_store_close(st);
	return done ? COMPLETED : writes_left ? FAILED : INTERRUPTED;
}

/* A start that finishes the installation may be interrupted too. */
static int start(int writes)
{
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;

	writes_left = writes;
	return !test_open(&st, "copy", TEST_CLUSTER, 1, 1, false, err) ? COMPLETED :
	       writes_left ? FAILED : INTERRUPTED;
}

static int in_child(int (*run)(int writes), int writes)
{
	int status;

	fflush(NULL);
	if (!fork())
		_exit(freopen("/dev/null", "w", stdout) ? run(writes) : FAILED);
	wait(&status);
	return WIFEXITED(status) ? WEXITSTATUS(status) : FAILED;
}

static int interrupt(int writes)
{
	char command[PATH_MAX + 64];

	snprintf(command, sizeof(command), "cd '%s' && rm -rf copy && cp -r lagging copy", test_path("."));
	return system(command) ? FAILED : in_child(catch_up, writes);
}

static u64 file_size(void)
{
	struct stat file;

	return stat(test_path(FETCHED), &file) ? 0 : file.st_size;
}

/*
 * Open the copy, and return its last batch if it is intact. Only the state of batch @old may have
 * left a file behind, which ends with a staged page.
 */
static u64 intact_at(u64 old)
{
	struct pbft_store *st = test_store("copy", 1);
	const bool tidy = st->head.seq == old ? file_size() == st->stage_end : !file_size();
	const u64 seq = tidy && !pbft_store_verify(st) ? st->head.seq : U64_MAX;

	pbft_store_close(st);
	return seq;
}

/* Continue the copy's catch-up, and return how many pages that fetches, or U64_MAX. */
static u64 pages_to_finish(void)
{
	struct pbft_store *src = test_store("src", 0), *st = test_store("copy", 1);
	u64 pages;

	network(src, st);
	serve_no_changes();
	pages = fetch(src, st, LIMIT) && same_state(src, st) ? pbft_xfer_stats(peers[0].x)->pages : U64_MAX;
	network_end();
	pbft_store_close(src);
	pbft_store_close(st);
	return pages;
}

/* Overwrite the file with zeros at a random place in its second half. */
static bool lose_block(void)
{
	static const u8 zeros[4096];
	const u64 half = file_size() / 2;
	FILE *f = fopen(test_path(FETCHED), "r+");

	return f && !fseek(f, half + random() % half, SEEK_SET) && fwrite(zeros, sizeof(zeros), 1, f) &&
	       !fclose(f);
}

/* At the first write all pages have arrived, but nothing is flushed. */
static void test_torn_file(void)
{
	fault = KILL;
	ok(interrupt(0) == INTERRUPTED && !pages_to_finish(), "a kill loses no fetched page");
	ok(interrupt(0) == INTERRUPTED && !truncate(test_path(FETCHED), file_size() - 1) &&
	   pages_to_finish() == 1, "a torn page is fetched again, and no other");
	for (int i = 0; i < 3; i++)
		ok(interrupt(0) == INTERRUPTED && lose_block() &&
		   pages_to_finish() < PBFT_TREE_SPACE_PAGES * 2 / 3,
		   "a lost block costs at most the pages that follow it");
}

/* Flip bits in the records of the copy, whose installation is interrupted, and one in its file. */
static bool flip_bits(void)
{
	MDB_env *env = flip_open(test_path("copy"));
	const long at = random() % (file_size() / 2);
	FILE *f = fopen(test_path(FETCHED), "r+");
	bool done = env && f;
	int byte;

	for (int i = 0; done && i < FLIPS; i++)
		done = flip_random_bit(env, &(struct flip){ .table = i ? "kv" : "leaf" });
	mdb_env_close(env);
	/* A damaged header of a page would lose all later ones, so choose a byte of a value. */
	fseek(f, at, SEEK_SET);
	for (int same = 0, last = EOF; same < 100; last = byte) {
		byte = fgetc(f);
		same = byte == last ? same + 1 : 0;
	}
	return done && !fseek(f, -1, SEEK_CUR) && fputc(byte ^ 1, f) != EOF && !fclose(f);
}

static void test_damage(int writes, u64 after)
{
	struct pbft_store *st;
	bool kept;
	int pages;

	ok(interrupt(writes) == INTERRUPTED && flip_bits() && in_child(start, -1) == COMPLETED,
	   "an installation is resumed on a damaged database");
	st = test_store("copy", 1);
	/* Whole pages may have overwritten all damage, whereas the damaged patch is always written. */
	kept = st->head.seq == after && (st->awaits_repair || whole_pages);
	pages = pbft_store_find_damage(st, NULL, NULL);
	pbft_store_close(st);
	ok(kept, "it keeps the new state, which awaits its repair even after another start");
	ok(pages >= 0 && pages_to_finish() < PBFT_TREE_SPACE_PAGES / 8,
	   "only the %d damaged pages are fetched", pages);
	st = test_store("copy", 1);
	ok(!st->awaits_repair, "the repaired state may execute");
	pbft_store_close(st);
}

static void test_each_write(u64 before, u64 after)
{
	int writes, outcome, partly = 0;

	diag("fetching %s", whole_pages ? "whole pages" : "changes");
	for (fault = KILL; fault < FAULTS; fault++) {
		for (writes = 0; (outcome = interrupt(writes)) == INTERRUPTED; writes++) {
			const u64 seq = intact_at(before);

			ok(seq == before || seq == after, "%s at write %d leaves the %s state",
			   names[fault], writes, seq == after ? "new" : "old");
			partly = partly ?: seq == after ? writes : 0;
		}
		ok(outcome == COMPLETED && partly, "those were all writes, and some were between two commits");
	}
	fault = DISK_FULL;
	ok(interrupt(partly) == INTERRUPTED && in_child(start, 1) == INTERRUPTED &&
	   intact_at(before) == after, "a start on a disk that is still full loses nothing");
	ok(interrupt(partly) == INTERRUPTED && !truncate(test_path(FETCHED), 100) && !intact_at(before),
	   "the state is erased only if what was fetched is lost");
	test_damage(partly, after);
}

int main(int argc, char **argv)
{
	const unsigned int seed = argc > 1 ? atoi(argv[1]) : time(NULL);
	struct pbft_store *src, *st;
	u64 before, after;

	test_begin();
	diag("seed %u", seed);
	srandom(seed);
	src = test_store("src", 0);
	st = test_store("lagging", 1);
	fill(src, KEYS, 1);
	fill(st, KEYS, 1);
	fill(src, MISSED, 2);
	before = st->head.seq;
	after = src->head.seq;
	pbft_store_close(src);
	pbft_store_close(st);
	test_each_write(before, after);
	whole_pages = true;
	test_each_write(before, after);
	test_torn_file();
	return done_testing();
}
