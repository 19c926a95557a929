// SPDX-License-Identifier: GPL-2.0
/*
 * Tests pbftd's key-value store: operations, sessions, restarts, databases that it must refuse to
 * open, and readers in other processes. Also checks that the digest does not depend on how batches
 * are grouped into transactions.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "../kvstore.h"
#include "lib/ops/kv.h"
#include "lib/ops/cluster_versions.h"
#include "store/identity.h"
#include "../tap.h"

static struct pbft_store_results res;

/* ---- operations and sessions --------------------------------------------------- */

static struct pbft_store *one;

/* Execute a batch of one operation, and return its status. *@data is valid until the next call. */
static u8 run(u32 client, u64 session, u64 t, const u8 *op, int len,
	      const u8 **data, u32 *dlen)
{
	struct pbft_store_req req = { client, session, t, op, len };
	struct pbft_log_head head = { .seq = one->head.seq + 1 };

	res.count = 0;
	res.bytes.len = 0;
	if (pbft_apply_batch(one, &head, &req, 1, &res) || res.count != 1) {
		diag("%s", one->err);
		return 255;
	}
	*data = res.bytes.data + res.r[0].off;
	*dlen = res.r[0].len;
	return res.r[0].status;
}

static bool is(u8 status, const u8 *data, u32 len, const char *want, u32 wlen)
{
	return status == PBFT_ST_OK && len == wlen && !memcmp(data, want, wlen);
}

static void test_operations(void)
{
	const u8 *d;
	u8 op[512];
	u32 n;
	u8 s;

	one = test_store("ops", 0);
	s = run(100, 1, 1, op, pbft_kv_get(op, 512, "a", 1), &d, &n);
	ok(is(s, d, n, "\1", 1), "GET of a missing key returns not found");
	s = run(100, 1, 2, op, pbft_kv_put(op, 512, "a", 1, "one", 3), &d, &n);
	ok(is(s, d, n, "\0", 1), "PUT succeeds");
	s = run(100, 1, 3, op, pbft_kv_get(op, 512, "a", 1), &d, &n);
	ok(is(s, d, n, "\0\3\0\0\0one", 8), "GET returns the stored value");
	s = run(100, 1, 4, op,
		pbft_kv_cas(op, 512, "a", 1, "two", 3, true, "x", 1), &d, &n);
	ok(is(s, d, n, "\2\1\3\0\0\0one", 9), "a refused CAS returns the value");
	s = run(100, 1, 5, op,
		pbft_kv_cas(op, 512, "a", 1, "one", 3, true, "two", 3), &d, &n);
	ok(is(s, d, n, "\0", 1), "CAS with the right old value succeeds");
	s = run(100, 1, 6, op,
		pbft_kv_cas(op, 512, "b", 1, "one", 3, true, "x", 1), &d, &n);
	ok(is(s, d, n, "\2\0", 2), "CAS with an old value fails for a missing key");
	s = run(100, 1, 7, op,
		pbft_kv_cas(op, 512, "b", 1, NULL, 0, false, "", 0), &d, &n);
	ok(is(s, d, n, "\0", 1), "CAS without an old value creates a missing key");
	s = run(100, 1, 8, op, pbft_kv_list(op, 512, "", 0, "", 0, 1), &d, &n);
	ok(is(s, d, n, "\0\1\1\0\0\0a\3\0\0\0two", 14),
	   "a LIST that reaches its limit reports that more keys follow");
	s = run(100, 1, 9, op, pbft_kv_list(op, 512, "", 0, "a", 1, 9), &d, &n);
	ok(is(s, d, n, "\0\0\1\0\0\0b\0\0\0\0", 11), "LIST continues after a given key");
	s = run(100, 1, 10, op, pbft_kv_list(op, 512, "c", 1, "", 0, 9), &d, &n);
	ok(is(s, d, n, "\0\0", 2), "LIST of an unused prefix is empty");
	s = run(100, 1, 11, op, pbft_kv_delete(op, 512, "a", 1), &d, &n);
	ok(is(s, d, n, "\0", 1), "DELETE of an existing key succeeds");
	s = run(100, 1, 12, op, pbft_kv_delete(op, 512, "a", 1), &d, &n);
	ok(is(s, d, n, "\1", 1), "DELETE of a deleted key returns not found");
	s = run(100, 1, 13, op, pbft_kv_echo(op, 512, 3, 5), &d, &n);
	ok(is(s, d, n, "\0\0\0\0\0\0", 6), "ECHO returns a result of the requested length");
	s = run(100, 1, 14, (const u8 *)"\77", 1, &d, &n);
	ok(s == PBFT_ST_APP_ERROR && n == 1 && d[0] == PBFT_KV_INVALID,
	   "a malformed operation is refused, and counts as executed");
}

static void test_sessions(void)
{
	struct pbft_store *st = one;
	const u8 *d;
	u8 op[512], s;
	u32 n;
	u64 t;

	s = run(100, 1, 3, op, pbft_kv_delete(op, 512, "b", 1), &d, &n);
	ok(is(s, d, n, "\0\3\0\0\0one", 8),
	   "a repeated request number gets the stored reply, whatever its operation");
	s = run(100, 1, 16, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(s == PBFT_ST_OUT_OF_ORDER && !n, "a request number that skips ahead is out of order");
	s = run(101, 5, 2, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(s == PBFT_ST_OUT_OF_ORDER && !n, "the first request of a session must have number 1");
	for (t = 15; t < 90; t++)
		s = run(100, 1, t, op, pbft_kv_put(op, 512, "k", 1, &t, 8), &d, &n);
	ok(s == PBFT_ST_OK, "a session executes more requests than its window holds");
	s = run(100, 1, 25, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(s == PBFT_ST_STALE, "a request older than the reply window is stale");
	s = run(100, 1, 26, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(is(s, d, n, "\0", 1), "the oldest reply in the window is still stored");
	s = run(100, 2, 1, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(s == PBFT_ST_OK, "a newer session replaces the old one");
	s = run(100, 1, 90, op, pbft_kv_get(op, 512, "b", 1), &d, &n);
	ok(s == PBFT_ST_STALE, "a request of the replaced session is stale");
	ok(!pbft_store_commit(st) && !pbft_store_verify(st),
	   "the database verifies: %s", st->err);
	{
		struct pbft_log_head far = { .seq = st->head.seq + 2 };

		ok(pbft_apply_batch(st, &far, NULL, 0, &res) == -EINVAL,
		   "a batch that skips a sequence number is refused");
	}
	pbft_store_close(one);
}

/* ---- unordered reads --------------------------------------------------------------- */

/*
 * Execute @op as an unordered read. Return the result of pbft_apply_read(), which fills in @r and
 * @since.
 */
static int read_op(const u8 *op, int len, struct pbft_result *r, u64 *since)
{
	struct pbft_read read = { .client = 100, .session = 1, .t = 1, .op = op, .op_len = len };

	return pbft_apply_read(one, &read, r, since);
}

static void test_reads(void)
{
	struct pbft_read owed = { .client = 100, .owed = true, .session = 1, .t = 2 };
	struct pbft_result r;
	u64 since = 0, head;
	const u8 *d;
	u8 op[512];
	u32 n;

	one = test_store("reads", 0);
	run(100, 1, 1, op, pbft_kv_put(op, 512, "a", 1, "one", 3), &d, &n);
	run(100, 1, 2, op, pbft_kv_put(op, 512, "b", 1, "two", 3), &d, &n);
	ok(read_op(op, pbft_kv_get(op, 512, "a", 1), &r, &since) == 1 &&
	   is(r.status, r.data, r.len, "\0\3\0\0\0one", 8), "an unordered read returns the value");
	ok(since == 2, "the first unordered read is valid only since the current batch");
	run(100, 1, 3, op, pbft_kv_put(op, 512, "b", 1, "x", 1), &d, &n);
	run(100, 1, 4, op, pbft_kv_get(op, 512, "a", 1), &d, &n);
	ok(read_op(op, pbft_kv_get(op, 512, "a", 1), &r, &since) == 1 && since == 2,
	   "the result for an unchanged key stays valid since the same batch");
	ok(read_op(op, pbft_kv_get(op, 512, "b", 1), &r, &since) == 1 && since == 3,
	   "the result for a changed key is valid since its change");
	ok(read_op(op, pbft_kv_list(op, 512, "", 0, "", 0, 9), &r, &since) == 1 && since == 3,
	   "the result of a LIST is valid since the last change of any key");
	run(100, 1, 5, op, pbft_kv_delete(op, 512, "a", 1), &d, &n);
	ok(read_op(op, pbft_kv_get(op, 512, "a", 1), &r, &since) == 1 && since == 5 &&
	   is(r.status, r.data, r.len, "\1", 1),
	   "the result for a deleted key is valid since its deletion");
	ok(!read_op(op, pbft_kv_put(op, 512, "a", 1, "y", 1), &r, &since) &&
	   !read_op(op, pbft_kv_delete(op, 512, "b", 1), &r, &since) &&
	   !read_op(op, pbft_kv_cas(op, 512, "a", 1, NULL, 0, false, "y", 1), &r, &since) &&
	   !read_op(op, 0, &r, &since),
	   "a write or a malformed operation gets no answer as an unordered read");
	head = one->head.seq;
	ok(read_op(op, pbft_kv_get(op, 512, "b", 1), &r, &since) == 1 &&
	   is(r.status, r.data, r.len, "\0\1\0\0\0x", 6) && one->head.seq == head,
	   "writes that are sent as unordered reads change nothing");
	ok(pbft_apply_read(one, &owed, &r, &since) == 1 &&
	   is(r.status, r.data, r.len, "\0", 1),
	   "a lookup returns the stored result of an executed request");
	owed.t = 6;
	ok(!pbft_apply_read(one, &owed, &r, &since),
	   "a lookup finds no result for a request that was not executed");
	owed.session = 2;
	owed.t = 1;
	ok(!pbft_apply_read(one, &owed, &r, &since),
	   "a lookup finds no result for a future session");
	ok(!pbft_store_commit(one) && !pbft_store_verify(one), "the database verifies");
	pbft_store_close(one);
}

/* ---- determinism and restart --------------------------------------------------- */

static void test_determinism(void)
{
	struct pbft_store *a = test_store("a", 0), *b = test_store("b", 1);
	struct pbft_store *c = test_store("c", 2);
	struct pbft_digest ra, rb, rc, before;

	test_fill(a, 64, 1);
	test_fill(b, 64, 7);
	test_fill(c, 30, 64);
	ok(!pbft_store_checkpoint(c, &rc), "one store takes an additional checkpoint midway");
	test_fill(c, 64, 64);
	ok(!pbft_store_checkpoint(a, &ra) && !pbft_store_checkpoint(b, &rb) &&
	   !pbft_store_checkpoint(c, &rc), "checkpoints are taken");
	ok(pbft_digest_eq(&ra, &rb) && pbft_digest_eq(&ra, &rc),
	   "the digest does not depend on how batches were grouped");
	ok(pbft_store_snapshot(a, 64, &ra) && !pbft_store_snapshot(a, 63, &ra) &&
	   !pbft_store_snapshot(a, 64, &(struct pbft_digest){ 0 }),
	   "a snapshot is found by sequence number and digest");

	test_fill(a, 100, 3);
	test_fill(b, 90, 3);
	ok(test_apply(b, 91, &res) == 0, "a batch is applied and not committed");
	pbft_store_close(b);
	b = test_store("b", 1);
	ok(b->head.seq == 90, "after a restart the head is the committed one");
	ok(!pbft_store_root(b, &before) && !pbft_digest_eq(&before, &rb),
	   "the digest can be computed between checkpoints");
	test_fill(b, 100, 50);
	ok(!pbft_store_checkpoint(a, &ra) && !pbft_store_checkpoint(b, &rb) &&
	   pbft_digest_eq(&ra, &rb),
	   "pages changed before a restart are in the next digest");
	ok(!pbft_store_verify(a) && !pbft_store_verify(b),
	   "the restarted and the uninterrupted database both verify: %s%s", a->err, b->err);

	test_fill(a, 128, 3);
	pbft_store_checkpoint(a, &ra);
	pbft_store_discard(a, 128);
	ok(a->n_snapshots == 2 && a->snapshots[0]->seq == 100,
	   "the last two snapshots stay");
	pbft_store_close(a);
	pbft_store_close(b);
	pbft_store_close(c);
}

/* ---- several operations of a client in a batch ------------------------------------- */

/* The clients' next request numbers, used to generate mostly valid requests. */
struct clients {
	u64 session[4], next[4];
};

static u32 pick(u32 n)
{
	return rand() % n;
}

static void random_request(struct clients *c, struct pbft_store_req *req, u8 op[64])
{
	const u32 who = pick(4), key = pick(50);

	if (!pick(12)) {
		c->session[who]++;
		c->next[who] = 1;
	}
	*req = (struct pbft_store_req){ 100 + who, c->session[who], c->next[who], op, 0 };
	if (!pick(8))
		req->t = req->t > 5 ? req->t - pick(5) : req->t + 1;
	else if (!pick(12))
		req->session--;
	else
		c->next[who]++;
	req->op_len = pick(3) ? pbft_kv_put(op, 64, &key, 4, &req->t, 8) :
				pbft_kv_delete(op, 64, &key, 4);
}

static void test_one_by_one(void)
{
	struct pbft_store *whole = test_store("whole", 0), *single = test_store("single", 1);
	struct clients c = { { 1, 1, 1, 1 }, { 1, 1, 1, 1 } };
	struct pbft_store_results all = { 0 }, each = { 0 };
	struct pbft_store_req reqs[PBFT_BATCH_MAX];
	static u8 ops[PBFT_BATCH_MAX][64];
	const u32 seed = time(NULL);
	struct pbft_digest a, b;
	bool same = true;
	u32 i, n, round;

	srand(seed);
	for (round = 0; same && round < 100; round++) {
		struct pbft_log_head head = { .seq = whole->head.seq + 1 };

		n = pick(PBFT_BATCH_MAX + 1);
		for (i = 0; i < n; i++)
			random_request(&c, &reqs[i], ops[i]);
		all.bytes.len = all.count = each.bytes.len = each.count = 0;
		same = !pbft_apply_batch(whole, &head, reqs, n, &all);
		for (i = 0; same && i < n; i++) {
			head.seq = single->head.seq + 1;
			same = !pbft_apply_batch(single, &head, &reqs[i], 1, &each) &&
			       each.r[i].status == all.r[i].status && each.r[i].len == all.r[i].len;
		}
		same = same && all.bytes.len == each.bytes.len && (!all.bytes.len || !memcmp(all.bytes.data, each.bytes.data, all.bytes.len));
	}
	ok(same && !pbft_store_checkpoint(whole, &a) && !pbft_store_checkpoint(single, &b) &&
	   pbft_digest_eq(&a, &b),
	   "a batch has the same effect as its requests executed singly (seed %u)", seed);
	pbft_store_results_free(&all);
	pbft_store_results_free(&each);
	pbft_store_close(whole);
	pbft_store_close(single);
}

/* ---- databases that the store must refuse to open ---------------------------------- */

static void refused(const char *name, u64 cluster, u32 epoch, u32 self, bool check,
		    const char *message, const char *what)
{
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	int rc = test_open(&st, name, cluster, epoch, self, check, err);

	ok(rc < 0 && strstr(err, message), "%s", what);
	diag("%s", rc ? err : "it was opened");
	if (!rc)
		pbft_store_close(st);
}

static void patch_file(const char *path, const char *find, const char *with)
{
	int fd = open(path, O_RDWR);
	struct stat sb;
	u8 *buf, *p;

	fstat(fd, &sb);
	buf = malloc(sb.st_size);
	if (pread(fd, buf, sb.st_size, 0) != sb.st_size)
		diag("short read");
	for (p = buf; (p = memmem(p, sb.st_size - (p - buf), find, strlen(find)));
	     p++)
		if (pwrite(fd, with, strlen(with), p - buf) < 0)
			diag("no write");
	free(buf);
	close(fd);
}

static void write_file(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	fputs(text, f);
	fclose(f);
}

/* Make database @name look as after a power cut: it has another boot id, and no clean shutdown. */
static void fake_crash(const char *name)
{
	struct pbft_store *st = test_store(name, 0);
	struct pbft_run_rec run = { .boot_id = "another boot" };

	pbft_store_begin(st);
	pbft_store_put(st, st->meta, "run", 3, &run, sizeof(run));
	pbft_store_commit(st);
	st->opts.read_only = true;	/* so that closing does not record a clean shutdown */
	pbft_store_close(st);
}

static void test_refusals(void)
{
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;

	refused("a", 0x99, 1, 0, false, "belongs to cluster 0x1234",
		"another cluster's database is refused");
	refused("a", TEST_CLUSTER, 2, 0, false, "in epoch 1",
		"another epoch's database is refused");
	refused("a", TEST_CLUSTER, 1, 3, false, "belongs to replica 0",
		"another replica's database is refused");
	st = test_store("a", 0);
	refused("a", TEST_CLUSTER, 1, 0, false, "another pbftd", "a database in use is refused");
	pbft_store_close(st);

	mkdir(test_path("other"), 0700);
	write_file(test_path("other/notes.txt"), "mine\n");
	refused("other", TEST_CLUSTER, 1, 0, false, "a directory of its own",
		"a directory with other files is refused");
	mkdir(test_path("text"), 0700);
	write_file(test_path("text/data.mdb"), "this is no database");
	refused("text", TEST_CLUSTER, 1, 0, false, "damaged",
		"a text file is refused as a database");

	ok(!test_open(&st, "a", TEST_CLUSTER, 1, 0, true, err),
	   "--check passes an intact database: %s", err);
	pbft_store_close(st);
	fake_crash("a");
	ok(!test_open(&st, "a", TEST_CLUSTER, 1, 0, false, err),
	   "an intact database is opened after a crash of the machine: %s", err);
	pbft_store_close(st);

	fake_crash("a");
	patch_file(test_path("a/data.mdb"), "key/0123", "key/0X23");
	refused("a", TEST_CLUSTER, 1, 0, false, "damaged",
		"a corrupted database is refused after a crash of the machine");
	refused("a", TEST_CLUSTER, 1, 0, true, "damaged",
		"a corrupted database is refused with --check");
	if (truncate(test_path("c/data.mdb"), 16384))
		diag("not truncated");
	refused("c", TEST_CLUSTER, 1, 2, true, "damaged", "a truncated database is refused");
	patch_file(test_path("b/data.mdb"),
		   (char[]){ 'V', 'D', 'B', PBFT_FORMAT_OF(PBFT_CLUSTER_VERSION_MAX), 0 }, "VDB\77");
	refused("b", TEST_CLUSTER, 1, 1, false, "format 63",
		"a database of an unknown format is refused");
}

/* Create a fresh LMDB environment, with one table if @table is given. */
static void make_env(const char *name, const char *table)
{
	const char *path = test_path(name);
	MDB_env *env;
	MDB_txn *txn;
	MDB_dbi dbi;

	mkdir(path, 0700);
	if (mdb_env_create(&env) || mdb_env_set_maxdbs(env, 1) ||
	    mdb_env_open(env, path, 0, 0600))
		diag("no environment");
	else if (table && (mdb_txn_begin(env, NULL, 0, &txn) ||
			   mdb_dbi_open(txn, table, MDB_CREATE, &dbi) || mdb_txn_commit(txn)))
		diag("no table");
	mdb_env_close(env);
}

static void starts(const char *name, const char *what)
{
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	u32 i;

	for (i = 0; i < 2; i++) {
		if (test_open(&st, name, TEST_CLUSTER, 1, 0, false, err))
			break;
		test_fill(st, 10 * (i + 1), 5);
		pbft_store_close(st);
	}
	ok(i == 2, "%s: %s", what, err);
}

/* A database whose first start was interrupted before any commit must be usable as a new one. */
static void test_interrupted(void)
{
	make_env("begun", NULL);
	starts("begun", "a database that has no tables yet is a new one");
	mkdir(test_path("empty"), 0700);
	write_file(test_path("empty/data.mdb"), "");
	starts("empty", "an empty file is used as a new database");
	make_env("foreign", "theirs");
	refused("foreign", TEST_CLUSTER, 1, 0, false, "not a database of pbftd",
		"a database with a foreign table is refused");
}

/* ---- other processes that read --------------------------------------------------- */

/*
 * Start a process that is reading database @name, like `pbftd --dump-records`. Return its pid or
 * -1.
 */
static pid_t begin_reader(const char *name)
{
	const char *path = test_path(name);
	int ready[2];
	MDB_env *env;
	MDB_txn *txn;
	char byte = 0;
	pid_t pid;

	if (pipe(ready))
		return -1;
	pid = fork();
	if (!pid) {
		if (!mdb_env_create(&env) && !mdb_env_open(env, path, MDB_RDONLY, 0600) &&
		    !mdb_txn_begin(env, NULL, MDB_RDONLY, &txn) &&
		    write(ready[1], &byte, 1) == 1)
			pause();
		_exit(1);
	}
	close(ready[1]);
	if (read(ready[0], &byte, 1) != 1) {
		waitpid(pid, NULL, 0);
		pid = -1;
	}
	close(ready[0]);
	return pid;
}

static void test_killed_reader(void)
{
	struct pbft_store *st = test_store("read", 0);
	struct pbft_digest root;
	int dead = -1;
	pid_t pid;

	test_fill(st, 10, 5);
	pid = begin_reader("read");
	ok(pid > 0, "another process reads the database");
	if (pid > 0) {
		kill(pid, SIGKILL);
		waitpid(pid, NULL, 0);
	}
	ok(!pbft_store_checkpoint(st, &root) && !mdb_reader_check(st->env, &dead) && !dead,
	   "a killed reader pins no pages beyond the next checkpoint");
	pbft_store_close(st);
}

/*
 * If root reads a database that has no lock file yet, as after a restore, the new lock file must
 * belong to the database's owner.
 */
static void test_root_reader(void)
{
	const struct pbft_store_opts opts = { .dir = strdupa(test_path("owned")), .read_only = true };
	const uid_t owner = 12345;
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	struct stat sb;

	pbft_store_close(test_store("owned", 0));
	if (unlink(test_path("owned/lock.mdb")) || chown(test_path("owned/data.mdb"), owner, owner)) {
		ok(errno == EPERM || errno == EINVAL, "root as a reader # SKIP only root can change owners");
		return;
	}
	if (!pbft_store_open(&st, &opts, err, sizeof(err)))
		pbft_store_close(st);
	ok(!stat(test_path("owned/lock.mdb"), &sb) && sb.st_uid == owner,
	   "the lock file that root creates as a reader belongs to the database's owner");
}

int main(void)
{
	test_begin();
	test_operations();
	test_sessions();
	test_reads();
	test_determinism();
	test_one_by_one();
	test_refusals();
	test_interrupted();
	test_killed_reader();
	test_root_reader();
	pbft_store_results_free(&res);
	return done_testing();
}
