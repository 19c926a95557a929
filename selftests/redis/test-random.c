// SPDX-License-Identifier: GPL-2.0
/*
 * Executes random operations, some malformed, on two databases, one of which also undoes and
 * repeats batches. Both must reach the same replies and state, and be empty once all keys are
 * deleted. SEED=N repeats a run, and OPERATIONS=N sets its length.
 */
#include <stdio.h>
#include <time.h>

#include "../unit/tap.h"
#include "execute.h"
#include "lib/ops/cluster_versions.h"
#include "lib/ops/kv.h"
#include "services/redis/redis.h"

static struct pbft_store *db[2];
static u32 done[256];		/* number of operations with each status */

static const char *const args[] = {
	"a", "b", "c", "d", "\"\"", "\\00\\85", "1", "-1", "0", "3", "2", "1.5", "x", "~300",
	"~30000", "*", "EX", "PX", "NX", "XX", "GET", "LEFT", "RIGHT", "BEFORE", "RANK",
	"COUNT", "99999999999",
};

/* Usually generate the right number of arguments, with a key first. */
static void random_command(struct test_op *op)
{
	static const struct {
		const char *name;
		int arity;
	} commands[] = {
#define X(name, arity, reads, first, last, step) { #name, arity },
		PBFT_REDIS_COMMANDS(X)
#undef X
	};
	const u32 which = rand() % ARRAY_SIZE(commands);
	const int arity = commands[which].arity;
	int n = arity < 0 ? -arity + rand() % 3 : arity, len, i;
	char line[256];

	len = snprintf(line, sizeof(line), "%s", commands[which].name);
	n += rand() % 30 ? 0 : 1;
	for (i = 1; i < n; i++)
		len += snprintf(line + len, sizeof(line) - len, " %s",
				args[rand() % (i == 1 ? 6 : ARRAY_SIZE(args))]);
	if (op->len < 1000)		/* so that the command fits the buffer */
		test_op_add(op, line);
}

static void random_op(struct test_op *op)
{
	u32 i, n = 1 + rand() % 4;

	if (!(rand() % 8)) {
		const char *key = args[rand() % 4];

		if (rand() % 2)
			op->len = pbft_kv_put(op->b, sizeof(op->b), key, 1, "1", 1);
		else if (rand() % 2)
			op->len = pbft_kv_delete(op->b, sizeof(op->b), key, 1);
		else
			op->len = pbft_kv_list(op->b, sizeof(op->b), "", 0, key, rand() % 2,
					       rand() % 9);
		return;
	}
	test_op_begin(op, rand() % 4, NULL, 0);
	for (i = 0; i < n; i++)
		random_command(op);
	op->len = min(op->len, (u32)PBFT_OP_MAX);
	if (!(rand() % 10))
		op->b[rand() % op->len] = rand();
	if (!(rand() % 20))
		op->len = rand() % op->len + 1;
}

static bool run_both(const struct test_op *op)
{
	static u8 first[PBFT_OP_MAX];
	struct test_result r[2];
	u32 i;

	for (i = 0; i < 2; i++) {
		test_db = db[i];
		test_undo_mode = i ? rand() % 3 : 0;
		r[i] = test_run(op->b, op->len);
		if (r[i].err)
			return false;
		if (!i)
			memcpy(first, r[i].data, r[i].len);
	}
	done[r[0].status]++;
	return r[0].status == r[1].status && r[0].len == r[1].len &&
	       !memcmp(first, r[1].data, r[1].len);
}

static bool same_state(void)
{
	struct pbft_digest root[2];

	return !pbft_store_checkpoint(db[0], &root[0]) && !pbft_store_checkpoint(db[1], &root[1]) &&
	       pbft_digest_eq(&root[0], &root[1]);
}

static void test_random(u32 steps)
{
	static struct test_op op;
	u32 i;

	for (i = 0; i < steps; i++) {
		/* The later rules meet the earlier records, and then a store that is often full. */
		for (u32 j = 0; j < 2; j++) {
			test_db = db[j];
			if (!i)
				test_redis_enable(0);
			if (i == steps / 3)
				test_redis_enable(PBFT_CLUSTER_VERSION_MAX);
			if (i == steps * 2 / 3)
				test_db->limit = 40000;
		}
		random_op(&op);
		test_now += rand() % 50 ? rand() % 3 : 2000;
		if (!run_both(&op) || (i % 500 == 499 && !same_state()))
			break;
	}
	diag("%u were executed, %u refused", done[PBFT_ST_OK], done[PBFT_ST_APP_ERROR]);
	ok(i == steps, "%u of %u operations have the same results and states", i, steps);
	ok(done[PBFT_ST_OK] > steps / 2 && done[PBFT_ST_APP_ERROR] > steps / 100,
	   "the random run has enough executed and enough refused operations");
}

static void print_left(void)
{
	MDB_cursor *cur;
	MDB_val k, v;
	u32 i, n = 0;

	if (pbft_store_begin(test_db) || mdb_cursor_open(test_db->txn, test_db->kv, &cur))
		return;
	while (!mdb_cursor_get(cur, &k, &v, MDB_NEXT) && n++ < 20) {
		printf("# %zu bytes in", v.mv_size);
		for (i = 0; i < k.mv_size && i < 20; i++)
			printf(" %02x", ((u8 *)k.mv_data)[i]);
		printf("\n");
	}
	mdb_cursor_close(cur);
}

/*
 * After FLUSHALL only the service's records about the generation, the journal of KEYS and the
 * watched keys may remain. They all begin with a zero byte and a type from REDIS_SHARED on.
 */
static void test_nothing_left(void)
{
	struct pbft_op op = { .st = db[0] };
	struct pbft_pairs pairs;
	u32 left = 0;
	MDB_val k, v;

	test_db = db[0];
	test_undo_mode = 0;
	ok(redis_returns("FLUSHALL \"\";DBSIZE", "$-1 :0"), "FLUSHALL leaves no key");
	for (u32 i = 0; i < 1000 && *test_sweep(i % 4).data; i++)
		;
	if (pbft_pairs_start(&op, &pairs, "", 0, "", 0))
		exit(1);
	while (pbft_pairs_next(&pairs, &k, &v) > 0) {
		const u8 *s = k.mv_data;

		left += k.mv_size < 2 || s[0] || s[1] < REDIS_SHARED || s[1] >= REDIS_LATER;
	}
	pbft_pairs_end(&pairs);
	if (left)
		print_left();
	ok(!left, "when all keys are gone, nothing is left");
}

int main(void)
{
	const char *seed = getenv("SEED"), *steps = getenv("OPERATIONS");
	const u32 s = seed ? strtoul(seed, NULL, 0) : (unsigned long)time(NULL);

	diag("SEED=%u", s);
	srand(s);
	test_begin();
	test_redis_open("one");
	db[0] = test_db;
	test_redis_open("two");
	db[1] = test_db;
	test_random(steps ? strtoul(steps, NULL, 0) : 5000);
	ok(!pbft_store_commit(db[1]) && !pbft_store_verify(db[1]), "the database verifies: %s",
	   db[1]->err);
	test_nothing_left();
	pbft_store_close(db[0]);
	pbft_store_close(db[1]);
	return done_testing();
}
