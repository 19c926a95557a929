// SPDX-License-Identifier: GPL-2.0
/*
 * Snapshots must survive the process that made them, however it ends. Each must be unchanged
 * byte for byte, the state must be unaffected, and execution must continue as in a store that
 * was never closed.
 *
 * Child processes work on the store "main" and are killed. The parent has a reference store,
 * "twin", whose snapshots it records in advance. SEED in the environment repeats a random run.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "../snapshots.h"
#include "../pages.h"
#include "../tap.h"

/* ---- killing the process at a chosen LMDB commit ----------------------------------- */

int __real_mdb_txn_commit(struct MDB_txn *txn);
int __wrap_mdb_txn_commit(struct MDB_txn *txn);

static u32 commits, die_at;	/* commits so far, and the one at which to exit; 0: never */
static bool die_before;
static pid_t dying_pid;		/* the process that exits at commit die_at; its children do not */

int __wrap_mdb_txn_commit(struct MDB_txn *txn)
{
	bool die = getpid() == dying_pid && ++commits == die_at;
	int rc;

	if (die && die_before)
		_exit(77);
	rc = __real_mdb_txn_commit(txn);
	if (die)
		_exit(77);
	return rc;
}

/* ---- runs in a child process, which end in different ways -------------------------- */

enum end { CLOSE, DIE, DIE_IN_BATCH };

struct plan {
	const char *name;
	u64 seed, until;
	u32 often;
	enum end end;
	enum pbft_sync sync;
	u32 die_at;		/* exit at the LMDB commit with this number; 0: never */
	bool die_before, check;
};

static int open_as(struct pbft_store **st, const char *name, enum pbft_sync sync,
		   bool check, bool read_only, char *err)
{
	struct pbft_store_opts opts = {
		.dir = test_path(name), .cluster = TEST_CLUSTER, .epoch = 1,
		.sync = sync, .check = check, .map_size = 1u << 30,
		.read_only = read_only,
	};

	err[0] = 0;
	return pbft_apply_open(st, &opts, err, PBFT_ERR_MAX);
}

static int run_child(const struct plan *l)
{
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;

	rng = l->seed;
	commits = 0;
	dying_pid = getpid();
	die_at = l->die_at;
	die_before = l->die_before;
	if (open_as(&st, l->name, l->sync, l->check, false, err)) {
		diag("%s", err);
		return 1;
	}
	if (st->lost[0]) {
		diag("%s", st->lost);
		return 1;
	}
	if (!all_right(st) || !go(st, l->until, l->often) || pbft_store_flush(st) ||
	    !all_right(st)) {
		diag("at %llu: %s", (unsigned long long)st->head.seq, st->err);
		return 1;
	}
	if (l->end == DIE_IN_BATCH && apply(st))
		return 1;
	if (l->end == CLOSE)
		pbft_store_close(st);
	return 0;
}

/*
 * Execute the run @l in a child process. Return its exit status, which is 77 if it died at the
 * planned commit.
 */
static int run(const struct plan *l)
{
	int status;
	pid_t pid;

	fflush(NULL);
	pid = fork();
	if (!pid) {
		status = run_child(l);
		fflush(stdout);
		_exit(status);
	}
	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		return -1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static void copy_database(const char *from, const char *to)
{
	char command[300];

	snprintf(command, sizeof(command), "rm -rf %s && mkdir %s && cp %s/data.mdb %s/",
		 test_path(to), test_path(to), test_path(from), test_path(to));
	if (system(command))
		diag("%s failed", command);
}

static void test_ends(void)
{
	prepare(6 * K);
	ok(!run(&(struct plan){ .name = "main", .until = 3 * K + 5 }),
	   "a store with three snapshots is closed");
	ok(!run(&(struct plan){ .name = "main", .until = 3 * K + 5 }),
	   "the snapshots are intact when the store is reopened");
	ok(!run(&(struct plan){ .name = "main", .until = 4 * K + 3, .end = DIE, .often = 2 }),
	   "a reopened store executes further batches and exits without closing");
	ok(!run(&(struct plan){ .name = "main", .until = 4 * K, .end = DIE_IN_BATCH }),
	   "the snapshots survive an exit without a close");
	ok(!run(&(struct plan){ .name = "main", .until = 5 * K + 1, .check = true,
				.sync = PBFT_SYNC_ALWAYS, .end = DIE }),
	   "the database passes a full check after an exit with an uncommitted batch");
	ok(!run(&(struct plan){ .name = "main", .until = 6 * K }),
	   "the snapshots survive an exit with sync mode always");
}

static void test_random(void)
{
	struct plan l = { .name = "main" };
	u64 at = 6 * K;
	u32 i, failed = 0;

	for (i = 0; i < 16 && !failed; i++) {
		u64 state = rng;

		at += below(3 * K);
		l.until = at;
		l.often = below(6);
		l.end = below(3);
		l.sync = below(2) ? PBFT_SYNC_ALWAYS : PBFT_SYNC_CHECKPOINT;
		l.check = !below(4);
		l.seed = state;
		prepare(at + 1);
		failed = run(&l);
		if (failed)
			diag("run %u, to %llu, often %u, end %u, sync %u", i,
			     (unsigned long long)at, l.often, l.end, l.sync);
	}
	ok(!failed, "the snapshots survive runs of random length with random kinds of exit");
}

/*
 * Kill the process before and after each LMDB commit, from opening the database through two
 * checkpoints. The next run must find the state and all snapshots intact.
 */
static void test_commits(void)
{
	u64 begin = 3 * K + 3, end = 5 * K + 2;
	u32 i, died = 0, failed = 0;

	prepare(end);
	run(&(struct plan){ .name = "base", .until = begin, .end = DIE, .often = 2 });
	for (i = 0; !failed; i++) {
		struct plan l = { .name = "killed", .seed = 1, .until = end, .often = 3,
				  .die_at = 1 + i / 2, .die_before = i % 2 };
		int status;

		copy_database("base", "killed");
		status = run(&l);
		if (!status)
			break;
		died++;
		l.die_at = 0;
		failed = status != 77 || run(&l);
		if (failed)
			diag("%s commit %u", l.die_before ? "before" : "after", 1 + i / 2);
	}
	ok(!failed && died > 8,
	   "the snapshots survive a kill before and after each of %u commits", died / 2);
}

/* ---- old formats, damage, installed states and a full database --------------------- */

static struct pbft_store *reopen(struct pbft_store *st, const char *name)
{
	char err[PBFT_ERR_MAX];

	pbft_store_close(st);
	if (open_as(&st, name, PBFT_SYNC_CHECKPOINT, false, false, err)) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	return st;
}

static struct pbft_store *made(const char *name, u64 seq)
{
	struct pbft_store *st;
	char err[PBFT_ERR_MAX];

	prepare(seq);
	if (open_as(&st, name, PBFT_SYNC_CHECKPOINT, false, false, err) ||
	    !go(st, seq, 0) || pbft_store_commit(st)) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	return st;
}

/*
 * Snapshots are rebuilt from the undo log after a restart, but a database of an earlier release has
 * no undo log. That database must stay usable after an upgrade, and also after a downgrade and a
 * second upgrade.
 */
static void test_older(void)
{
	struct pbft_store *st = made("older", 2 * K + 2);
	char err[PBFT_ERR_MAX];

	pbft_store_begin(st);
	ok(!mdb_drop(st->txn, st->undo.dbi, 1),
	   "the test drops the undo log, as in a database of an earlier version");
	mdb_txn_commit(st->txn);
	st->txn = NULL;
	st->opts.read_only = true;
	pbft_store_close(st);
	ok(!open_as(&st, "older", PBFT_SYNC_CHECKPOINT, true, true, err) &&
	   st->head.seq == 2 * K + 2, "a database without an undo log can be read: %s", err);
	st = reopen(st, "older");
	ok(!st->n_snapshots && !st->lost[0] && go(st, 4 * K + 1, 0),
	   "a database without an undo log opens without snapshots, and executes batches");
	pbft_store_commit(st);
	st = reopen(st, "older");
	ok(copies_right(st, 3 * K, 4 * K) && st->n_snapshots == 2,
	   "new snapshots of an upgraded database survive a restart");

	/* Act as the earlier version again, which changes the state but not the undo log. */
	st->undo.pos.on = false;
	go(st, 4 * K + 3, 0);
	pbft_store_commit(st);
	st = reopen(st, "older");
	ok(!st->n_snapshots && strstr(st->lost, "an earlier version"),
	   "snapshots that an earlier version has invalidated are gone: %s", st->lost);
	ok(go(st, 6 * K, 0), "execution continues after the snapshots were invalidated");
	st = reopen(st, "older");
	ok(!st->lost[0] && copies_right(st, 5 * K, 6 * K) && st->n_snapshots == 2,
	   "snapshots taken after the invalidation survive a restart");
	pbft_store_close(st);
}

enum damage { CUT, TABLE, ROOT, MISSING, KEY, LENGTH };

/*
 * Damage the undo log of the snapshot at @seq. @part 0 is the record with its root digest, and
 * later parts are chunks of changes.
 */
static void damage(struct pbft_store *st, enum damage what, u64 seq, u32 part)
{
	u8 key[PBFT_UNDO_KEY + 1] = { [6] = seq >> 8, [7] = seq, [11] = part };
	struct pbft_undo_chunk *chunk;
	MDB_val v;
	u8 *bytes;

	pbft_store_begin(st);
	if (pbft_store_get(st, st->txn, st->undo.dbi, key, PBFT_UNDO_KEY, &v)) {
		diag("no chunk %u of %llu", part, (unsigned long long)seq);
		return;
	}
	bytes = malloc(v.mv_size);
	memcpy(bytes, v.mv_data, v.mv_size);
	chunk = (void *)bytes;
	if (what == TABLE)
		chunk->recs[0] = PBFT_TABLES;
	else if (what == ROOT)
		bytes[3] ^= 1;
	else if (what == LENGTH)
		((struct pbft_undo_rec *)chunk->recs)->vlen = cpu_to_le32(U32_MAX);
	if (what == MISSING)
		pbft_store_del(st, st->undo.dbi, key, PBFT_UNDO_KEY);
	else
		pbft_store_put(st, st->undo.dbi, key, PBFT_UNDO_KEY + (what == KEY),
			       bytes, v.mv_size - (what == CUT));
	free(bytes);
	pbft_store_commit(st);
}

static void test_damage(void)
{
	static const struct {
		enum damage what;
		u32 part;
		u64 left;	/* the first snapshot that survives */
		const char *text;
	} cases[] = {
		{ CUT, 1, 4 * K, "a truncated chunk" },
		{ TABLE, 1, 4 * K, "an invalid table number" },
		{ LENGTH, 1, 4 * K, "an oversized value length" },
		{ MISSING, 1, 4 * K, "a missing chunk" },
		{ MISSING, 0, 4 * K, "a missing root digest" },
		{ ROOT, 0, 4 * K, "a wrong root digest" },
		{ CUT, 0, 4 * K, "a truncated root digest" },
		{ KEY, 1, 4 * K, "an invalid key" },
	};
	struct pbft_store *st = made("good", 5 * K + 3);
	char err[PBFT_ERR_MAX];
	const char *reason;
	u32 i;

	pbft_store_close(st);
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		copy_database("good", "bad");
		open_as(&st, "bad", PBFT_SYNC_CHECKPOINT, false, false, err);
		damage(st, cases[i].what, 3 * K, cases[i].part);
		st = reopen(st, "bad");
		reason = "damaged";
		if (cases[i].what == ROOT)
			reason = "expected state";
		ok(strstr(st->lost, reason) && st->n_snapshots == 2 &&
		   st->snapshots[0]->seq == cases[i].left &&
		   copies_right(st, 4 * K, 5 * K),
		   "%s in the undo log loses only the snapshots up to it: %s",
		   cases[i].text, st->lost);
		pbft_store_close(st);
		ok(open_as(&st, "bad", PBFT_SYNC_CHECKPOINT, true, false, err) == -EIO &&
		   strstr(err, "damaged"), "--check refuses a damaged undo log: %s", err);
		open_as(&st, "bad", PBFT_SYNC_CHECKPOINT, false, false, err);
		ok(go(st, 6 * K + 1, 0) && !pbft_store_commit(st),
		   "execution continues despite a damaged undo log");
		st = reopen(st, "bad");
		ok(!st->lost[0] && copies_right(st, 4 * K, 6 * K),
		   "later snapshots are intact after damage to the undo log");
		pbft_store_close(st);
	}
}

/*
 * Stage the pages of the reference store's snapshot @s that @st lacks. With @bad, corrupt the last
 * one.
 */
static void stage(struct pbft_store *st, struct pbft_snapshot *s, bool bad)
{
	u32 i, last = 0;

	for (i = 0; i < PBFT_TREE_PAGES; i++) {
		u8 *data = NULL;
		u64 len = 0;

		if (pbft_store_has_page(st, i, &s->tree.page[i]))
			continue;
		test_encode(twin, &s->view, i, false, &data, &len);
		pbft_store_stage(st, i, &s->tree.page[i], data);
		free(data);
		last = i;
	}
	if (bad) {
		const u64 at = st->stage_node[last].size - 1;
		const u8 flipped = st->staged[last][at] ^ 1;

		if (pwrite(st->stage_fd, &flipped, 1, st->stage_off[last] + at) != 1)
			printf("Bail out! the staged page cannot be changed\n");
	}
}

static u32 missing(const struct pbft_store *st, const struct pbft_snapshot *s)
{
	u32 i, count = 0;

	for (i = 0; i < PBFT_TREE_PAGES; i++)
		count += !pbft_store_has_page(st, i, &s->tree.page[i]);
	return count;
}

static void test_install(void)
{
	struct pbft_store *st = made("installed", 3 * K + 1);
	struct pbft_log_head head = { 0 };
	struct pbft_snapshot *s;

	prepare(12 * K);
	s = pbft_store_snapshot(twin, twin->head.seq / K * K, &roots[twin->head.seq / K * K]);
	pbft_store_update_tree(st);
	stage(st, s, true);
	head.seq = s->seq;
	head.time = s->seq * 1000;
	head.chain.b[0] = s->seq;
	ok(pbft_store_install(st, &s->tree, &head) == -EAGAIN && missing(st, s) == 1 && !st->btree_corrupt,
	   "a corrupted staged page, and no other, has to be fetched again");
	ok(st->head.seq == 3 * K + 1 && go(st, 4 * K + 2, 0),
	   "a state that cannot be installed leaves the old one");
	pbft_store_commit(st);
	st = reopen(st, "installed");
	ok(!st->lost[0] && all_right(st), "a failed installation leaves the snapshots intact");
	pbft_store_unstage(st);
	pbft_store_update_tree(st);
	stage(st, s, false);
	ok(!pbft_store_install(st, &s->tree, &head),
	   "a correctly staged state is installed: %s", st->err);
	ok(st->n_snapshots > 4 && copies_right(st, K, 4 * K),
	   "older snapshots stay available after an installation");
	st = reopen(st, "installed");
	ok(!st->lost[0] && st->n_snapshots == 1 && copies_right(st, s->seq, s->seq),
	   "only the snapshot of the installed state survives a restart");
	prepare(s->seq + 2 * K + 1);
	ok(go(st, s->seq + 2 * K + 1, 2), "execution continues from the installed state");
	pbft_store_commit(st);
	st = reopen(st, "installed");
	ok(!st->lost[0] && st->n_snapshots == 3 &&
	   copies_right(st, s->seq, s->seq + 2 * K),
	   "the installed snapshot and later ones survive a restart");
	pbft_store_close(st);
}

/* Test a return to an earlier state, a repeated checkpoint, and very many checkpoints. */
static void test_numbers(void)
{
	struct pbft_store *st = made("numbers", 5 * K);
	struct pbft_snapshot *s;
	struct pbft_digest root;
	struct pbft_log_head head = { 0 };
	u32 i;

	st = reopen(st, "numbers");
	ok(copies_right(st, 2 * K, 5 * K), "a state that is at a checkpoint has its snapshot");
	ok(!pbft_store_checkpoint(st, &root) && pbft_digest_eq(&root, &roots[5 * K]),
	   "a repeated checkpoint returns the same digest");
	ok(go(st, 5 * K + 2, 0), "execution continues after a repeated checkpoint");
	pbft_store_commit(st);
	st = reopen(st, "numbers");
	ok(all_right(st), "all snapshots survive a restart after a repeated checkpoint");

	s = twin->snapshots[0];
	prepare(s->seq + K + 1);
	pbft_store_close(st);
	st = made("numbers2", s->seq + K + 1);
	pbft_store_update_tree(st);
	stage(st, s, false);
	head.seq = s->seq;
	head.time = s->seq * 1000;
	head.chain.b[0] = s->seq;
	ok(!pbft_store_install(st, &s->tree, &head),
	   "an older state can be installed: %s", st->err);
	st = reopen(st, "numbers2");
	ok(st->n_snapshots == 1 && copies_right(st, s->seq, s->seq) && st->head.seq == s->seq,
	   "an installed older state has the only snapshot after a restart");
	pbft_store_close(st);

	st = made("back", 3 * K);
	st->head.seq = 2 * K + 1;
	ok(!pbft_store_checkpoint(st, &root), "a checkpoint is taken below the last snapshot");
	st = reopen(st, "back");
	ok(!st->lost[0] && st->n_snapshots == 1 && st->snapshots[0]->seq == 2 * K + 1,
	   "a checkpoint below the last snapshot replaces all snapshots");
	pbft_store_close(st);

	st = test_store("many", 0);
	for (i = 0; i < PBFT_SNAPSHOTS_MAX + 10; i++)
		if (apply(st) || pbft_store_checkpoint(st, &root))
			break;
	pbft_store_close(st);
	st = made("many", 0);
	ok(st->n_snapshots == PBFT_SNAPSHOTS_MAX && st->snapshots[0]->seq == 11 && !st->lost[0],
	   "of very many snapshots the last ones are kept");
	for (i = 0; i < st->n_snapshots; i++)
		if (!pbft_digest_eq(&st->snapshots[i]->tree.root.digest,
				    &roots[st->snapshots[i]->seq]))
			break;
	ok(i == st->n_snapshots, "the kept snapshots have their original digests");
	pbft_store_close(st);
}

/*
 * The database runs out of space again and again, at varying points. Each time it is reopened with
 * more space, the state and the snapshots must be intact.
 */
static void test_full(void)
{
	struct pbft_store_opts opts = {
		.cluster = TEST_CLUSTER, .epoch = 1, .sync = PBFT_SYNC_ALWAYS,
		.space = 1 << 20,
	};
	char err[PBFT_ERR_MAX] = "";
	bool right = true;
	u64 at = 0;
	u32 full = 0;

	prepare(10 * K);
	while (right && at < 10 * K) {
		struct pbft_store *st;

		opts.dir = test_path("full");
		opts.space += 256 << 10;
		if (pbft_apply_open(&st, &opts, err, sizeof(err))) {
			right = strstr(err, "cannot map");
			continue;
		}
		right = !st->lost[0] && all_right(st);
		if (right && !go(st, 10 * K, 1)) {
			right = strstr(st->err, "cannot map");
			full++;
		}
		at = st->head.seq;
		pbft_store_close(st);
	}
	ok(right && full > 4,
	   "the state and snapshots survive running out of space %u times: %s", full,
	   err);
}

int main(void)
{
	const char *env = getenv("SEED");

	rng = env ? strtoull(env, NULL, 0) : (u64)time(NULL) * 1000 + getpid();
	diag("SEED=%llu", (unsigned long long)rng);
	test_begin();
	twin = test_store("twin", 0);
	test_ends();
	test_random();
	test_commits();
	test_older();
	test_damage();
	test_install();
	test_numbers();
	test_full();
	forget_history();
	return done_testing();
}
