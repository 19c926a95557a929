// SPDX-License-Identifier: GPL-2.0
/*
 * pbftd checks a database in a child process before it uses it. Tests the error that is reported
 * for each way in which that child can end.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../kvstore.h"
#include "../tap.h"

#define KEYS	100
#define LARGE	10000	/* one such value makes a page large enough for a stored hash */

/* If not 0, the child kills itself with this signal when it starts. */
static int child_signal;
static bool child_waits;	/* the child hangs when it starts */

pid_t __real_getppid(void);
pid_t __wrap_getppid(void);
pid_t __wrap_getppid(void)
{
	if (child_signal)
		kill(getpid(), child_signal);
	while (child_waits)
		pause();
	return __real_getppid();
}

static int check(const char *name, int stop_fd, char *err)
{
	const struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1, .check = true,
		.stop_fd = stop_fd,
	};

	err[0] = 0;
	return pbft_store_precheck(&opts, err, PBFT_ERR_MAX);
}

static void damage(const char *name, const char *key)
{
	struct pbft_store *st = test_store(name, 0);
	MDB_val k = { strlen(key), (void *)key }, v = { 5, "other" };

	if (pbft_store_begin(st) || mdb_put(st->txn, st->kv, &k, &v, 0) || pbft_store_commit(st))
		diag("not damaged");
	pbft_store_close(st);
}

/*
 * Create a database with three checkpoints of @keys new keys each, whose values have @size bytes.
 * Then damage @key, unless it is NULL, and make the database look as after a power cut.
 */
static void power_cut(const char *name, u32 keys, u32 size, const char *key)
{
	struct pbft_run_rec run = { .boot_id = "another boot" };
	struct pbft_store *st = test_store(name, 0);
	struct pbft_digest root;
	u32 i;

	for (i = 0; i < 3; i++) {
		test_fill_large(st, keys * i, keys * (i + 1), size, 1);
		pbft_store_checkpoint(st, &root);
	}
	pbft_store_close(st);
	if (key)
		damage(name, key);
	st = test_store(name, 0);
	pbft_store_begin(st);
	pbft_store_put(st, st->meta, "run", 3, &run, sizeof(run));
	pbft_store_commit(st);
	st->opts.read_only = true;	/* so that closing does not record a clean shutdown */
	pbft_store_close(st);
}

static int check_recent(const char *name, char *err)
{
	const struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1,
	};

	err[0] = 0;
	return pbft_store_precheck(&opts, err, PBFT_ERR_MAX);
}

static u32 page_of(char key[16], u32 number)
{
	const int len = sprintf(key, "large-%u", number);

	return pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, key, len);
}

/* Find an old key that shares its page with a key of the last checkpoint. */
static bool find_neighbours(char old[16], char recent[16])
{
	for (u32 i = 0; i < KEYS; i++)
		for (u32 j = 2 * KEYS; j < 3 * KEYS; j++)
			if (page_of(old, i) == page_of(recent, j))
				return true;
	return false;
}

/* The check reads only the changed keys of a page whose hash is stored. */
static void test_single_keys(void)
{
	char old[16], recent[16], err[PBFT_ERR_MAX];

	ok(find_neighbours(old, recent), "%s and %s share a page", old, recent);
	power_cut("intact", KEYS, LARGE, NULL);
	ok(!check_recent("intact", err), "an intact database passes: %s", err);
	power_cut("recent", KEYS, LARGE, recent);
	ok(check_recent("recent", err) == -EIO, "a damaged new key is found: %s", err);
	power_cut("old", KEYS, LARGE, old);
	ok(!check_recent("old", err) && check("old", 0, err) == -EIO,
	   "the old keys of a changed page are read only by a full check");
}

int main(void)
{
	struct pbft_store *st;
	char err[PBFT_ERR_MAX];
	int fds[2];

	test_begin();
	st = test_store("good", 0);
	test_fill(st, 50, 5);
	pbft_store_close(st);
	st = test_store("bad", 0);
	test_fill(st, 50, 5);
	pbft_store_close(st);
	damage("bad", "key/0001");

	ok(!check("good", 0, err), "the precheck passes an intact database: %s", err);
	ok(check("bad", 0, err) == -EIO && strstr(err, "damaged"),
	   "the precheck rejects a damaged database: %s", err);
	signal(SIGCHLD, SIG_IGN);
	ok(!check("good", 0, err) && check("bad", 0, err) == -EIO,
	   "the precheck gives the same verdicts if SIGCHLD is ignored");
	signal(SIGCHLD, SIG_DFL);

	child_signal = SIGKILL;
	ok(check("good", 0, err) == -ECHILD && !strstr(err, "damaged"),
	   "the checker is killed: the database is not called damaged: %s", err);
	child_signal = SIGBUS;
	ok(check("good", 0, err) == -EIO && strstr(err, "damaged"),
	   "a checker that dies of SIGBUS means that the database is damaged: %s", err);
	child_signal = 0;

	child_waits = true;
	if (pipe(fds) || write(fds[1], "", 1) != 1)
		diag("no pipe");
	ok(check("good", fds[0], err) == -EINTR, "a stop request interrupts the precheck");
	ok(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD,
	   "an interrupted precheck leaves no child process");
	child_waits = false;

	power_cut("last", 10, 100, "large-25");
	ok(check_recent("last", err) == -EIO,
	   "after a power cut, the precheck finds damage in recently written data: %s", err);
	power_cut("first", 10, 100, "large-3");
	ok(!check_recent("first", err),
	   "after a power cut, the precheck skips data that was written long before: %s", err);
	ok(check("first", 0, err) == -EIO,
	   "a full check finds damage in data that was written long before: %s", err);
	test_single_keys();
	return done_testing();
}
