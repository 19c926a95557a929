// SPDX-License-Identifier: GPL-2.0
/*
 * Tests tentative batches. In random runs, a store executes batches tentatively, and then undoes
 * them, rolls them back temporarily for a commit, or makes them final. It must always equal a
 * reference store that executes only final batches.
 */
#include <stdio.h>

#include "../kvstore.h"
#include "store/verify/scrub.h"
#include "../tap.h"

#define INTERVAL	16	/* batches between checkpoints */
#define REQUESTS	10

static u64 rng;

static u32 pick(u32 n)
{
	rng ^= rng << 13;
	rng ^= rng >> 7;
	rng ^= rng << 17;
	return (rng >> 20) % n;
}

struct run {
	struct pbft_store *st, *model;
	struct pbft_store_results res, want;
	u64 checkpoint;			/* the last checkpoint; @root is its digest */
	struct pbft_digest root;
	/*
	 * How often a tentative batch was rolled back temporarily (@suspended), undone (@back) and
	 * made final (@kept), and how often the store was reopened.
	 */
	u32 suspended, back, kept, reopened;
	const char *wrong;		/* the first failure, or NULL */
};

static void expect(struct run *l, bool good, const char *what)
{
	if (good || l->wrong)
		return;
	l->wrong = what;
	diag("at batch %llu: %s: %s", (unsigned long long)l->model->head.seq, what,
	     l->st->err);
}

/* ---- tentative batches ------------------------------------------------------------- */

/*
 * Tentatively execute a batch at @seq: if @right, the one that will commit, and otherwise a random
 * one.
 */
static int try_batch(struct run *l, u64 seq, bool right)
{
	struct pbft_log_head head = { .seq = seq, .time = seq * 1000 };
	static struct test_batch b, other;
	const u64 number = seq - 1 - seq / 7;
	u32 i;

	head.chain.b[0] = seq;
	test_batch(&b, number, REQUESTS);
	if (right && seq % 7 == 0)
		b.count = 0;
	if (!right) {
		head.chain.b[1] = 1 + pick(255);
		head.time += pick(1000);
		test_batch(&other, 1000 + pick(100000), REQUESTS);
		b.count = 1 + pick(REQUESTS);
		for (i = 0; i < b.count; i++) {
			b.reqs[i].op = other.reqs[i].op;
			b.reqs[i].op_len = other.reqs[i].op_len;
			b.reqs[i].session += !pick(20);
		}
	}
	return pbft_apply_tentative(l->st, &head, b.reqs, b.count, &l->res);
}

static bool same_results(const struct pbft_store_results *a,
			 const struct pbft_store_results *b)
{
	u32 i;

	if (a->count != b->count || a->bytes.len != b->bytes.len || memcmp(a->bytes.data, b->bytes.data, a->bytes.len))
		return false;
	for (i = 0; i < a->count; i++)
		if (a->r[i].status != b->r[i].status || a->r[i].len != b->r[i].len)
			return false;
	return true;
}

static void empty(struct pbft_store_results *res)
{
	res->count = 0;
	res->bytes.len = 0;
}

/* ---- commits and reads while a batch is tentative ---------------------------------- */

static void read_something(struct run *l)
{
	static const u8 op[] = { 2, 8, 0, 0, 0, 'k', 'e', 'y', '/', '0', '0', '0', '1' };
	struct pbft_read read = { .client = 100, .session = 1, .t = 1, .op = op,
				  .op_len = sizeof(op) };
	struct pbft_result res;
	u64 since = 0;

	expect(l, pbft_apply_read(l->st, &read, &res, &since) >= 0 &&
	       since <= l->st->head.seq, "a read is answered");
}

static bool same_head(const struct run *l)
{
	return !memcmp(&l->st->head, &l->model->head, sizeof(l->st->head));
}

static void commit_or_read(struct run *l)
{
	const u32 what = pick(8);

	if (what == 0)
		expect(l, !pbft_store_commit(l->st), "a commit");
	else if (what == 1)
		expect(l, !pbft_store_update_tree(l->st), "the tree is brought up to date");
	else if (what == 2)
		expect(l, !pbft_store_set_generation(l->st, pick(200)), "keys");
	if (what < 3) {
		expect(l, same_head(l), "a commit sees the state before the tentative batch");
		l->suspended++;
	}
	if (what < 5)
		read_something(l);
}

/* ---- a random run ------------------------------------------------------------------ */

static void same_state(struct run *l)
{
	struct pbft_digest a, b;

	expect(l, same_head(l), "the heads are the same");
	expect(l, !pbft_store_root(l->st, &a) && !pbft_store_root(l->model, &b) &&
	       pbft_digest_eq(&a, &b), "the states are the same");
}

/*
 * Simulate a restart: reopen the store, check its last snapshot, and execute again the batches that
 * were not durable.
 */
static void reopen(struct run *l, const char *name)
{
	struct pbft_snapshot *s;
	u64 bytes;
	u32 i;

	pbft_store_close(l->st);
	l->st = test_store(name, 0);
	l->reopened++;
	expect(l, l->st->head.seq <= l->model->head.seq, "nothing is durable that is not final");
	expect(l, !l->st->lost[0], "snapshots are present");
	s = l->checkpoint ? pbft_store_snapshot(l->st, l->checkpoint, &l->root) : NULL;
	expect(l, s || !l->checkpoint, "the last snapshot is present");
	for (i = 0; s && i < PBFT_TREE_PAGES; i++)
		expect(l, !pbft_scrub_page(l->st, s, i, &bytes), "the last snapshot is unchanged");
	while (!l->wrong && l->st->head.seq < l->model->head.seq)
		expect(l, !test_apply(l->st, l->st->head.seq + 1, &l->res),
		       "the lost batches execute again");
}

static void checkpoint(struct run *l)
{
	struct pbft_digest root;

	expect(l, !pbft_tentative_confirm(l->st) && !pbft_store_checkpoint(l->st, &l->root) &&
	       !pbft_store_checkpoint(l->model, &root), "a checkpoint");
	expect(l, same_head(l) && pbft_digest_eq(&root, &l->root), "the digests are the same");
	l->checkpoint = l->model->head.seq;
}

static void one_batch(struct run *l, const char *name)
{
	const u64 seq = l->model->head.seq + 1;
	bool tentative = pick(4);

	while (!l->wrong && !pick(3)) {
		expect(l, !try_batch(l, seq, false),
		       "a tentative batch that will be undone executes");
		commit_or_read(l);
		if (!pick(8)) {
			reopen(l, name);
			continue;
		}
		expect(l, !pbft_tentative_rollback(l->st), "the tentative batch is rolled back");
		l->back++;
		if (!pick(4))
			same_state(l);
	}
	empty(&l->res);
	empty(&l->want);
	expect(l, !(tentative ? try_batch(l, seq, true) : test_apply(l->st, seq, &l->res)),
	       "the batch that commits executes");
	if (tentative)
		commit_or_read(l);
	expect(l, !test_apply(l->model, seq, &l->want) && same_results(&l->res, &l->want),
	       "the results are the same");
	l->kept += tentative;
}

static void random_run(u64 seed, u64 batches)
{
	struct run l = { 0 };
	char name[2][16];

	rng = seed * 0x9e3779b97f4a7c15ull + 1;
	snprintf(name[0], sizeof(name[0]), "life%u", (u32)seed);
	snprintf(name[1], sizeof(name[1]), "model%u", (u32)seed);
	l.st = test_store(name[0], 0);
	l.model = test_store(name[1], 0);
	while (!l.wrong && l.model->head.seq < batches) {
		one_batch(&l, name[0]);
		if (l.model->head.seq % INTERVAL == 0)
			checkpoint(&l);
		else if (!pick(20))
			reopen(&l, name[0]);
	}
	expect(&l, !pbft_tentative_confirm(l.st) && !pbft_store_commit(l.st) &&
	       !pbft_store_verify(l.st), "the database verifies");
	same_state(&l);
	ok(!l.wrong && l.kept && l.back && l.suspended && l.reopened,
	   "run %llu matches the reference: %u kept, %u undone, %u suspended, %u restarts",
	   (unsigned long long)seed, l.kept, l.back, l.suspended, l.reopened);
	pbft_store_close(l.st);
	pbft_store_close(l.model);
	pbft_store_results_free(&l.res);
	pbft_store_results_free(&l.want);
}

static u32 dirty_pages(const struct pbft_store *st)
{
	u32 count = 0;

	for (u32 i = 0; i < PBFT_TREE_PAGES; i++)
		count += test_bit(i, st->dirty);
	return count;
}

/*
 * Hashing changed pages ahead of a checkpoint must not affect the digest. The test writes the same
 * keys repeatedly, so that some change after their page has been hashed.
 */
static void test_prepare(void)
{
	struct pbft_store *early = test_store("early", 0), *late = test_store("late", 0);
	struct pbft_digest a, b;
	bool same = true;

	for (u32 seq = 1; seq <= 158; seq++) {
		test_fill_large(early, seq % 29, seq % 29 + 1, 20, seq);
		test_fill_large(late, seq % 29, seq % 29 + 1, 20, seq);
		same &= !pbft_store_prehash(early);
		if (seq == 128)
			ok(!pbft_store_begin(early) && !pbft_store_begin(late) &&
			   3 * dirty_pages(early) < dirty_pages(late),
			   "prehashing leaves few dirty pages for the checkpoint");
		if (seq % 32 == 0)
			same &= !pbft_store_checkpoint(early, &a) &&
				!pbft_store_checkpoint(late, &b) && pbft_digest_eq(&a, &b);
	}
	ok(same && early->prepared && !pbft_store_commit(early),
	   "a store that prehashes gets the same checkpoint digests");
	pbft_store_close(early);
	early = test_store("early", 0);
	ok(!pbft_store_verify(early) && pbft_store_snapshot(early, 128, &b) &&
	   !pbft_store_root(early, &a) && !pbft_store_root(late, &b) && pbft_digest_eq(&a, &b),
	   "a store that is closed during prehashing keeps its state and its snapshot");
	pbft_store_close(early);
	pbft_store_close(late);
}

int main(void)
{
	u64 seed;

	test_begin();
	for (seed = 1; seed <= 12; seed++)
		random_run(seed, 150);
	test_prepare();
	return done_testing();
}
