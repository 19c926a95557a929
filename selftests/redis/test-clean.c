// SPDX-License-Identifier: GPL-2.0
/* The service redis removes expired keys and deleted elements, from cluster version 6 on. */
#include <stdio.h>

#include "../unit/tap.h"
#include "execute.h"
#include "lib/ops/kv.h"
#include "services/redis/redis.h"
#include "store/format.h"

#define OOM		"-OOM the store is full: there is no room for this value"
#define COUNTS_BYTES	(8 + 2 + 16)	/* the record that remains in an empty store */

static struct test_op op;

static void open_store(u32 version)
{
	static u32 opened;
	char name[16];

	pbft_store_close(test_db);
	snprintf(name, sizeof(name), "db%u", opened++);
	test_redis_open(name);
	test_redis_enable(version);
}

/* Run one operation with @count commands, in which %u is a new number. Return true if none fails. */
static bool pipeline(u32 count, const char *format)
{
	static u32 number;
	struct test_result r;
	char line[64];

	test_op_begin(&op, 0, NULL, 0);
	for (u32 i = 0; i < count; i++) {
		snprintf(line, sizeof(line), format, number++);
		test_op_add(&op, line);
	}
	r = test_run(op.b, op.len);
	return !r.err && !r.status && r.data[1] + 256u * r.data[2] == count &&
	       !memmem(r.data, r.len, "-OOM", 4);
}

static bool needs_sweep(void)
{
	return redis_needs_sweep(test_db, test_now * 1000000);
}

/* Return the number of sweeps until one reports that nothing is left, but at most 1000. */
static u32 sweep_all(void)
{
	u32 sweeps = 1;

	while (sweeps < 1000 && *test_sweep(sweeps % 4).data)
		sweeps++;
	return sweeps;
}

static bool set_expiring(void)
{
	return pipeline(500, "SET page%u ~60 PX 10");
}

static bool replace_hash(void)
{
	return redis_returns("DEL h;SET h 1;DEL h", ":0 +OK :1") && pipeline(1000, "HSET h %u x") &&
	       redis_returns("DEL h", ":1");
}

static bool expire_small_hashes(void)
{
	static u32 number;
	char line[64];

	test_op_begin(&op, 0, NULL, 0);
	for (u32 i = 0; i < 300; i++, number++) {
		snprintf(line, sizeof(line), "HSET h%u f v", number);
		test_op_add(&op, line);
		snprintf(line, sizeof(line), "PEXPIRE h%u 10", number);
		test_op_add(&op, line);
	}
	return !test_run(op.b, op.len).status;
}

/* Return how many times the store grows in 40 rounds of @load, whose data dies after each. */
static u64 growth(u32 version, bool (*load)(void))
{
	u64 first = 1;

	open_store(version);
	for (u32 round = 0; round < 40; round++) {
		if (!load())
			return U64_MAX;
		first = round ? first : test_db->used;
		test_now += 11;
	}
	return test_db->used / first;
}

static void test_rates(void)
{
	ok(growth(6, set_expiring) < 3, "pipelines of expiring keys leave no backlog");
	ok(growth(6, replace_hash) < 3, "nor do large hashes that are deleted");
	ok(growth(6, expire_small_hashes) < 3, "nor small ones that expire");
	ok(growth(5, set_expiring) > 30, "before version 6, an operation removes only one portion");
}

/* Fill the store exactly, with about 1 MB of short records that then expire. */
static void fill_with_dead(u32 version)
{
	open_store(version);
	for (u32 i = 0; i < 10; i++)
		set_expiring();
	test_now += 11;
	test_db->limit = test_db->used;
}

static void test_room(void)
{
	static const char value[60000];
	struct test_result r;

	fill_with_dead(5);
	ok(redis_returns("SET a ~60000", OOM), "before version 6, dead data keeps a write out");
	fill_with_dead(6);
	ok(redis_returns("SET a ~60000", "+OK") && !test_db->refused,
	   "dead data makes room for a write, and the store does not count as full");
	fill_with_dead(6);
	ok(redis_returns("SETRANGE a 60000 x;SETRANGE b 60000 x;APPEND a y", ":60001 :60001 :60002"),
	   "each command of a pipeline finds room, and takes effect once");
	fill_with_dead(6);
	r = test_run(op.b, pbft_kv_put(op.b, sizeof(op.b), "a", 1, value, sizeof(value)));
	ok(!r.status && r.len == 1 && redis_returns("STRLEN a", ":60000"), "so does a plain put");
	sweep_all();
	test_db->limit = test_db->used;
	ok(redis_returns("SET b ~100", OOM) && test_db->refused, "live data is never removed for room");

	open_store(6);
	pipeline(1000, "RPUSH l %u");
	test_db->limit = test_db->used / 2;
	ok(redis_returns("DEL l", ":1") && redis_returns("SET a ~1000", "+OK"),
	   "a store above its limit deletes a list, whose elements then make room");
}

static void test_sweeps(void)
{
	u64 used;
	u32 sweeps;

	open_store(6);
	for (u32 i = 0; i < 10; i++)
		set_expiring();
	used = test_db->used;
	test_now += 10;
	ok(!needs_sweep(), "no sweep is needed in the keys' last millisecond");
	for (u32 i = 0; i < 100; i++)
		test_sweep(3);
	ok(test_db->used == used, "a voter that sends sweeps nevertheless removes nothing");
	pipeline(1000, "HSET h %u x");
	redis_returns("DEL h", ":1");
	ok(needs_sweep(), "a deleted hash needs one");
	test_now++;
	sweeps = sweep_all();
	ok(test_db->used == COUNTS_BYTES && !needs_sweep(), "sweeps remove all dead data");
	ok(sweeps > 10 && sweeps < 100, "each of them is bounded: they were %u", sweeps);

	fill_with_dead(5);
	used = test_db->used;
	ok(test_sweep(0).status == PBFT_ST_APP_ERROR && test_db->used == used,
	   "before version 6, a sweep is refused");
}

static bool info_is(u32 keys, u32 expiring)
{
	char want[80];

	snprintf(want, sizeof(want), "*4 :%u :%u :%llu :%llu", keys, expiring,
		 (unsigned long long)test_db->used, PBFT_STORE_MAP_DEFAULT);
	return redis_returns("INFO", want);
}

static void test_info(void)
{
	open_store(5);
	redis_returns("SET old 1 EX 100;SET older 1 EX 100", "+OK +OK");
	ok(redis_returns("INFO", "-ERR unknown command 'INFO'"), "before version 6, INFO is unknown");
	test_redis_enable(6);
	ok(redis_returns("SET a 1;SET b 1 EX 9;HSET h f v;EXPIRE h 9", "+OK +OK :1 :1") &&
	   info_is(5, 2), "INFO counts the keys, and the expiry times that were set since then");
	ok(redis_returns("DEL old;EXPIRE older 50;RENAME h b", ":1 :1 +OK") && info_is(3, 2),
	   "it follows deletions, new times and renames");
	ok(redis_returns("PERSIST b;SET older 2", ":1 +OK") && info_is(3, 0), "and keys that persist");
}

int main(void)
{
	test_begin();
	test_rates();
	test_room();
	test_sweeps();
	test_info();
	ok(!pbft_store_commit(test_db) && !pbft_store_verify(test_db), "the database verifies: %s",
	   test_db->err);
	pbft_store_close(test_db);
	return done_testing();
}
