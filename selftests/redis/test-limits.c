// SPDX-License-Identifier: GPL-2.0
/*
 * The service redis: transactions, watched keys, the limits of one operation, and operations
 * that pbft-redis would not send. A refused operation must change nothing.
 */
#include <stdio.h>

#include "../unit/tap.h"
#include "execute.h"
#include "lib/ops/kv.h"

static struct test_op op;

static struct test_result run(u8 flags, const void *marks, u32 len, const char *const *commands)
{
	test_op_begin(&op, flags, marks, len);
	for (; *commands; commands++)
		test_op_add(&op, *commands);
	return test_run(op.b, op.len);
}

#define run_atomic(marks, len, ...) \
	run(PBFT_REDIS_ATOMIC, marks, len, (const char *const[]){ __VA_ARGS__, NULL })

/*
 * Does the result's header have the flag @changed (a watched key has changed), and say that @done
 * commands were executed?
 */
static bool head_is(const struct test_result *r, u8 changed, u32 done)
{
	const u8 want[] = { changed, done, done >> 8, done >> 16, done >> 24 };

	return !r->status && r->len >= sizeof(want) && !memcmp(r->data, want, sizeof(want));
}

static bool text_is(const struct test_result *r, const char *want)
{
	return r->status == PBFT_ST_APP_ERROR && r->len == strlen(want) &&
	       !memcmp(r->data, want, r->len);
}

/* ---- transactions ---------------------------------------------------------------- */

static u32 add_mark(u8 *marks, const char *key)
{
	const __le32 len = cpu_to_le32(strlen(key));
	struct test_result r;

	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, "WATCH a");
	op.b[op.len - 1] = *key;
	r = test_run(op.b, op.len);
	memcpy(marks, &len, 4);
	marks[4] = *key;
	memcpy(marks + 5, r.data + PBFT_REDIS_RESULT_HEAD + 4 + 5, PBFT_REDIS_MARK);
	return 5 + PBFT_REDIS_MARK;
}

static void test_watch(void)
{
	static const char *const changes[] = {
		"SET a 2", "EXPIRE a 100", "DEL a", "HSET a b 1", "HINCRBY a b 0", "DEL a",
		"RPUSH a 1", "LSET a 0 1", "LTRIM a 0 -1", "RENAME a b", "RENAME b a", "DEL a",
		"SET a 1", "SET a 1", "EXPIRE a 100", "EXPIRE a 100", "PERSIST a",
		"MSET a 1 a 1", "DEL a",
	};
	struct test_result r;
	u8 marks[128];
	u32 i, len;

	redis_returns("SET a 1", "+OK");
	for (i = 0; i < ARRAY_SIZE(changes); i++) {
		len = add_mark(marks, "c");
		len += add_mark(marks + len, "a");
		r = run_atomic(marks, len, "SET d 1", "STRLEN d");
		if (!head_is(&r, 0, 2))
			break;
		run(0, NULL, 0, (const char *const[]){ changes[i], NULL });
		r = run_atomic(marks, len, "SET d 2");
		if (!head_is(&r, 1, 0) || !redis_returns("GET d", "$1 1"))
			break;
	}
	ok(i == ARRAY_SIZE(changes),
	   "a change of a watched key aborts a transaction: %s",
	   i < ARRAY_SIZE(changes) ? changes[i] : "");
	r = run(0, marks, len, (const char *const[]){ "GET d", NULL });
	ok(head_is(&r, 1, 1),
	   "commands outside a transaction execute, and report the changed watched key");
	redis_returns("SET a 1 PX 10", "+OK");
	len = add_mark(marks, "a");
	test_now += 11;
	r = run_atomic(marks, len, "SET d 2");
	ok(head_is(&r, 1, 0), "a watched key that expires counts as changed");
	len = add_mark(marks, "a");
	r = run_atomic(marks, len, "SET d 2");
	ok(head_is(&r, 0, 1), "a key that had expired before WATCH does not count as changed");
}

static void test_atomic(void)
{
	struct test_result r = run_atomic(NULL, 0, "SET a 1", "HGET a b", "INCR a");

	ok(head_is(&r, 0, 3) && redis_returns("GET a", "$1 2"), "an error does not end a transaction");
	redis_returns("SET big ~60000", "+OK");
	r = run_atomic(NULL, 0, "INCR a", "GET big", "GET big");
	ok(text_is(&r, "ERR the reply has more than 60 KiB: ask for a part of it") &&
	   redis_returns("GET a", "$1 2"),
	   "a reply that is too large aborts a transaction and undoes its writes");
	r = run(0, NULL, 0,
		(const char *const[]){ "INCR a", "GET big", "GET big", "INCR a", NULL });
	ok(head_is(&r, 0, 2) && redis_returns("GET a", "$1 3"),
	   "a pipeline is executed as far as it fits");
	redis_returns("DEL a b c d big", ":3");
}

/* ---- limits of one operation ---- */

static void fill_list(u32 count, u32 at_once, const char *push)
{
	u32 i, j;

	for (i = 0; i < count; i += at_once) {
		test_op_begin(&op, 0, NULL, 0);
		for (j = 0; j < at_once; j++)
			test_op_add(&op, push);
		test_run(op.b, op.len);
	}
}

static void test_limits(void)
{
	u32 i;

	fill_list(20000, 1000, "RPUSH l x");
	fill_list(200, 5, "RPUSH m ~10000");
	redis_returns("LSET m 100 middle", "+OK");
	ok(redis_returns("LLEN l", ":20000") &&
		   redis_returns("LREM l 0 y", "-ERR the command looks at too many elements") &&
		   redis_returns("LRANGE l 0 -1",
				 "-ERR the reply has more than 60 KiB: ask for a part of it") &&
		   redis_returns("LINSERT m BEFORE middle y",
				 "-ERR the command writes more than 1 MiB") &&
		   redis_returns("LINDEX l 0", "$1 x"),
	   "commands that would scan, return or move much of a large list are refused");
	ok(redis_returns("LTRIM l 19990 -1", "+OK") && redis_returns("LLEN l", ":10") &&
		   redis_returns("DEL l m", ":2"),
	   "a large list can be trimmed and deleted");
	for (i = 0; i < 2000 && test_db->used > 500; i++)
		redis_returns("PING", "+PONG");
	ok(test_db->used < 500,
	   "later operations free the remains of a deleted list (%u operations)", i);
	ok(redis_returns("SET ~241 1", "-ERR a key has at most 240 bytes") &&
		   redis_returns("SET ~240 1", "+OK") &&
		   redis_returns("HSET h ~241 1", "-ERR a field has at most 240 bytes") &&
		   redis_returns("HSET h ~240 1", ":1") &&
		   redis_returns("SET s ~60417",
				 "-ERR string exceeds maximum allowed size (60416 bytes)") &&
		   redis_returns("HSET h a ~60417",
				 "-ERR string exceeds maximum allowed size (60416 bytes)") &&
		   redis_returns("RPUSH m ~60417",
				 "-ERR string exceeds maximum allowed size (60416 bytes)") &&
		   redis_returns("EXISTS m s", ":0") && redis_returns("SET s ~60416", "+OK") &&
		   redis_returns("HSET h a ~60416", ":1"),
	   "the size limits of keys, fields and values are enforced");
	test_db->limit = test_db->used;
	ok(redis_returns("MSET s 1 t ~60416 u 2",
			 "-OOM the store is full: there is no room for this value") &&
		   redis_returns("STRLEN s", ":60416") && redis_returns("DEL s h ~240", ":3"),
	   "a full store refuses writes but allows deletions");
	test_db->limit = 1u << 26;
}

/* Small operations that would keep replicas busy for seconds must be cut short. */
static void test_work(void)
{
	struct test_result r;
	char line[600];
	u32 i;

	redis_returns("SET big ~60000", "+OK");
	redis_returns("SET big2 ~60000", "+OK");
	test_op_begin(&op, 0, NULL, 0);
	for (i = 0; i < 1000; i++)
		test_op_add(&op, "WATCH big big2 big big2");
	r = test_run(op.b, op.len);
	ok(!r.status && r.data[1] + 256 * r.data[2] < 1000,
	   "an operation with 1000 WATCHes is cut short");
	for (i = 0; i < 2000; i++) {
		snprintf(line, sizeof(line), "SET %0200u 1", i);
		if (!redis_returns(line, "+OK"))
			return;
	}
	memset(line, 0, sizeof(line));
	strcpy(line, "SCAN \"\" 1000 *");
	memset(line + strlen(line), '0', 190);
	strcat(line, "*x \"\"");
	test_op_begin(&op, 0, NULL, 0);
	for (i = 0; i < 200; i++)
		test_op_add(&op, line);
	r = test_run(op.b, op.len);
	ok(head_is(&r, 0, 2) || head_is(&r, 0, 1),
	   "an operation with 200 SCANs of a slow pattern is cut short after %u", r.data[1]);
	ok(redis_returns("FLUSHALL \"\";DBSIZE", "$-1 :0"), "one FLUSHALL deletes all keys");
}

/* ---- malformed operations ---- */

static bool malformed(const char *bytes, u32 len)
{
	const struct test_result r = test_run(bytes, len);

	return text_is(&r, "ERR malformed operation");
}

static void test_malformed(void)
{
	ok(malformed("\7", 1) && malformed("\7\0", 2) && malformed("\7\0\1\0\0\0", 6) &&
		   malformed("\7\0\0\0\0\0\0", 7) && malformed("\7\0\0\0\0\0\0\0\0\0", 10) &&
		   malformed("\7\0\0\0\0\0\377\377\377\377", 10) &&
		   malformed("\7\0\0\0\0\0\1\0\0\0\377\377\377\377", 14) &&
		   malformed("\7\0\5\0\0\0\1\0\0\0a", 11),
	   "malformed operations are refused");
	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, "SET a 1");
	op.b[op.len++] = 0;
	ok(malformed((char *)op.b, op.len) && redis_returns("EXISTS a", ":0"),
	   "a malformed operation writes nothing");
	ok(redis_returns("SCAN \"\" 0 * \"\"", "-ERR syntax error") &&
		   redis_returns("SCAN \"\" 1 ~257 \"\"", "-ERR a pattern has at most 256 bytes"),
	   "SCAN with bad arguments is refused");
}

/* ---- key-value operations on the same data ---- */

static bool kv_returns(int len, u8 status, const char *want, u32 want_len)
{
	const struct test_result r = test_run(op.b, len);

	return r.status == status && r.len == want_len && !memcmp(r.data, want, want_len);
}

static void test_kv(void)
{
	static const char long_key[241] = "k";
	u8 *b = op.b;

	redis_returns("SET a 1 EX 100;HSET h f v", "+OK :1");
	ok(kv_returns(pbft_kv_get(b, sizeof(op.b), "a", 1), 0, "\0\1\0\0\0001", 6) &&
	   kv_returns(pbft_kv_cas(b, sizeof(op.b), "a", 1, "1", 1, true, "2", 1), 0, "\0", 1) &&
	   redis_returns("GET a;TTL a", "$1 2 :-1"),
	   "key-value operations and Redis commands share their strings");
	ok(kv_returns(pbft_kv_get(b, sizeof(op.b), "h", 1), 3, "\3\2", 2) &&
		   kv_returns(pbft_kv_cas(b, sizeof(op.b), "h", 1, "", 0, false, "2", 1), 3, "\3\2",
			      2) &&
		   kv_returns(pbft_kv_get(b, sizeof(op.b), long_key, 241), 3, "\3\3", 2),
	   "key-value operations on a hash or an oversized key are refused with the reason");
	ok(kv_returns(pbft_kv_list(b, sizeof(op.b), "", 0, "", 0, 9), 0,
		      "\0\0\1\0\0\0a\1\0\0\0002\1\0\0\0h\6\0\0\0(hash)", 27),
	   "a key-value LIST returns keys of all Redis types");
	ok(kv_returns(pbft_kv_put(b, sizeof(op.b), "h", 1, "1", 1), 0, "\0", 1) &&
		   redis_returns("TYPE h", "+string") &&
		   kv_returns(pbft_kv_delete(b, sizeof(op.b), "h", 1), 0, "\0", 1) &&
		   kv_returns(pbft_kv_delete(b, sizeof(op.b), "h", 1), 0, "\1", 1) &&
		   redis_returns("DBSIZE", ":1"),
	   "a key-value PUT replaces a hash, and DELETE removes the key");
}

static void test_reads(void)
{
	struct test_result r;

	redis_returns("SET r 1;SET e 1 EX 100", "+OK +OK");
	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, "GET r");
	ok(test_read(op.b, op.len, &r) && r.len == 12, "GET is answered as an unordered read");
	test_op_add(&op, "GET e");
	ok(!test_read(op.b, op.len, &r), "a read of a key with a TTL must be ordered");
	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, "INCR r");
	ok(!test_read(op.b, op.len, &r) && redis_returns("GET r", "$1 1"),
	   "a write is not executed as an unordered read");
	test_op_begin(&op, 0, NULL, 0);
	test_op_add(&op, "DBSIZE");
	ok(!test_read(op.b, op.len, &r), "DBSIZE is ordered while a key may have expired");
	redis_returns("PERSIST e", ":1");
	ok(test_read(op.b, op.len, &r), "DBSIZE is an unordered read if no key expires");
}

int main(void)
{
	test_begin();
	test_redis_open("redis");
	test_watch();
	test_atomic();
	test_limits();
	test_work();
	test_malformed();
	test_kv();
	test_reads();
	ok(!pbft_store_commit(test_db) && !pbft_store_verify(test_db), "the database verifies: %s",
	   test_db->err);
	pbft_store_close(test_db);
	return done_testing();
}
