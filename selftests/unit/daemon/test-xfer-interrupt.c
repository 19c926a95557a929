// SPDX-License-Identifier: GPL-2.0
/*
 * Interrupts a catch-up at each of its durable writes, by a kill, a power cut and a full disk. LMDB's
 * commits are atomic, so those writes are the commits and the flushes of the fetched changes.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../kvstore.h"
#include "store/offline.h"
#include "../tap.h"
#include "../xfer-net.h"

#define KEYS	16000
#define MISSED	7000	/* so many that the installation takes several commits */
#define SIZE	1200
#define LIMIT	(600000 * MS)
#define CHANGES	"copy/" PBFT_CHANGES_FILE

enum fault { KILL, POWER_CUT, DISK_FULL, FAULTS };
enum { COMPLETED, INTERRUPTED, FAILED };

static const char *const names[] = { "a kill", "a power cut", "a full disk" };
static enum fault fault;
static int writes_left = -1;
static bool flushed;

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_fsync(int fd);

/* Return whether this write fails, unless the process ends before it. */
static bool write_fails(void)
{
	if (writes_left) {
		writes_left -= writes_left > 0;
		return false;
	}
	if (fault == POWER_CUT && !flushed)
		unlink(test_path(CHANGES));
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

/* Open the copy, and return its last batch if it is intact and has left no file behind. */
static u64 intact_at(void)
{
	struct pbft_store *st = test_store("copy", 1);
	const u64 seq = pbft_store_verify(st) || !access(test_path(CHANGES), F_OK) ? U64_MAX : st->head.seq;

	pbft_store_close(st);
	return seq;
}

int main(void)
{
	struct pbft_store *src, *st;
	u64 before, after, seq;
	int writes, outcome, partly = 0;

	test_begin();
	test_summed = true;
	src = test_store("src", 0);
	st = test_store("lagging", 1);
	fill(src, KEYS, 1);
	fill(st, KEYS, 1);
	fill(src, MISSED, 2);
	before = st->head.seq;
	after = src->head.seq;
	pbft_store_close(src);
	pbft_store_close(st);
	for (fault = KILL; fault < FAULTS; fault++) {
		for (writes = 0; (outcome = interrupt(writes)) == INTERRUPTED; writes++) {
			seq = intact_at();
			ok(seq == before || seq == after, "%s at write %d leaves the %s state",
			   names[fault], writes, seq == after ? "new" : "old");
			partly = partly ?: seq == after ? writes : 0;
		}
		ok(outcome == COMPLETED && partly, "those were all writes, and some were between two commits");
	}
	fault = DISK_FULL;
	ok(interrupt(partly) == INTERRUPTED && in_child(start, 1) == INTERRUPTED && intact_at() == after,
	   "a start on a disk that is still full loses nothing");
	ok(interrupt(partly) == INTERRUPTED && !truncate(test_path(CHANGES), 100) && !intact_at(),
	   "the state is erased only if the fetched changes are lost");
	return done_testing();
}
