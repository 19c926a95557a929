// SPDX-License-Identifier: GPL-2.0
/* Tests the budgets of requests, keys and batches by counting work and bytes, never by timing. */
#include "../../redis/execute.h"
#include "../fake-clock.h"
#include "../requests.h"
#include "../tap.h"
#include "services/mvcc/mvcc.h"
#include "store/cache.h"

#define HOSTILE		101
#define OTHER		102
#define MIB		(1u << 20)
#define BYTES(s)	((struct pbft_slice){ s, sizeof(s) - 1 })
#define ALL_KEYS	"\1\0\0\0\0\1\0\0\0\0"
/* Requests of mvcc: compare all values with "x", get or delete all keys, and put "k" in two ways. */
#define COMPARE		BYTES("\4\0\1\4\3" ALL_KEYS "\1\0\0\0x\0\0")
#define RANGE_ALL	BYTES("\1\0" ALL_KEYS "\0\0\0\0\0\0\0\0\0\0\0\0")
#define DELETE_ALL	BYTES("\3\0" ALL_KEYS)
#define PUT_AGAIN	BYTES("\2\10\1\0\0\0k\0\0\0\0\0\0\0\0\0\0\0\0")
#define PUT_EMPTY	BYTES("\2\0\1\0\0\0k\0\0\0\0\0\0\0\0\0\0\0\0")

static struct pbft_slice requests(struct pbft_slice one, u32 copies)
{
	static u8 buf[PBFT_OP_MAX] = { MVCC_MAGIC, MVCC_OP_REQUESTS };
	struct pbft_kv_writer w = { buf, sizeof(buf), 2 };

	while (copies--)
		mvcc_put_bytes(&w, one.data, one.len);
	return (struct pbft_slice){ buf, w.len };
}

/* Return the code of the last request in a result of mvcc. */
static int code_of(struct pbft_slice result)
{
	struct mvcc_reader r = { result.data, result.len, false };
	int code = mvcc_get(&r, 2) >> 8;

	while (r.left && !r.bad)
		code = *(const u8 *)mvcc_get_string(&r).data;
	return code;
}

static struct pbft_slice list(void)
{
	static u8 buf[32];

	return (struct pbft_slice){ buf, pbft_kv_list(buf, sizeof(buf), "", 0, "", 0, 100000) };
}

static void fill(u32 from, u32 to)
{
	char key[16];

	for (u32 i = from; i < to; i++) {
		snprintf(key, sizeof(key), "%u", i);
		rq_call(OTHER, rq_put(key, 1));
	}
}

static u64 work(void)
{
	return rq_store->apply->budget.work;
}

/* Return by how many bytes @op grows the state. */
static u64 growth(struct pbft_slice op)
{
	const u64 used = rq_store->used;

	rq_call(HOSTILE, op);
	return rq_store->used - used;
}

static void test_mvcc_work(void)
{
	struct pbft_slice result;
	size_t page;

	rq_open("mvcc");
	fill(0, 1000);
	ok(rq_reads(requests(COMPARE, 1)), "a READ compares a thousand values");
	ok(!rq_reads(requests(COMPARE, 56)) && rq_store->apply->read_records < 10000,
	   "a READ that does so 56 times is given up early, and has to be ordered");
	page = rq_call(HOSTILE, requests(RANGE_ALL, 1)).len;
	rq_add(HOSTILE, requests(COMPARE, 64));
	result = rq_call(HOSTILE, requests(RANGE_ALL, 1));
	ok(!code_of(result) && result.len < page, "a range beyond the budget gets a shorter page");
	fill(1000, PBFT_MVCC_KEYS_MAX);
	rq_call(HOSTILE, rq_packed(requests(COMPARE, 40), 64));
	ok(work() < PBFT_REQUEST_WORK, "2560 packed transactions have one budget");
	rq_add(HOSTILE, requests(COMPARE, 1));
	ok(rq_call(HOSTILE, list()).len > 5000, "a LIST gets a page although its key's work is spent");
	rq_call(HOSTILE, rq_packed(list(), 64));
	ok(work() > PBFT_REQUEST_WORK && work() < 3 * PBFT_REQUEST_WORK / 2,
	   "packed LISTs pay for their values, and become shorter");

	rq_add(HOSTILE, requests(COMPARE, 1));
	ok(code_of(rq_call(pbft_subclient(HOSTILE, 1), requests(COMPARE, 1))) == MVCC_BUSY,
	   "sub-clients share their key's budget");
	rq_add(HOSTILE, requests(COMPARE, 1));
	rq_add(HOSTILE + 2, requests(COMPARE, 1));
	ok(code_of(rq_call(OTHER, requests(COMPARE, 1))) == MVCC_BUSY,
	   "the large work of a third key waits for another batch");
	page = rq_call(OTHER, list()).len;
	rq_add(HOSTILE, requests(COMPARE, 1));
	rq_add(HOSTILE + 2, requests(COMPARE, 1));
	ok(rq_call(OTHER, list()).len == page, "their work does not shorten the third key's LIST");
	rq_add(HOSTILE, rq_packed(requests(COMPARE, 40), 64));
	ok(!code_of(rq_call(OTHER, requests(DELETE_ALL, 1))),
	   "after one key's worst, another deletes the most keys allowed in the same batch");

	fill(20000, 30000);
	rq_call(OTHER, requests(DELETE_ALL, 1));
	rq_call(OTHER, rq_put("last", 1));
	rq_add(HOSTILE, requests(COMPARE, 64));
	rq_add(HOSTILE + 2, requests(COMPARE, 64));
	ok(rq_contains(rq_call(OTHER, list()), "last"), "other keys cannot make a LIST fail");
	fill(0, 1000);
	rq_add(HOSTILE, requests(COMPARE, 64));
	ok(!code_of(rq_call(HOSTILE, requests(PUT_EMPTY, 64))), "plain puts run beyond the budget");
}

static void test_mvcc_memory(void)
{
	rq_open("mvcc");
	for (u32 size = 7000; size < PBFT_KV_VALUE_MAX; size *= 8) {
		u64 bytes;

		rq_call(HOSTILE, rq_put("k", size));
		bytes = growth(rq_packed(requests(PUT_AGAIN, 64), 47));
		ok(bytes > MIB && bytes < 10 * MIB, "3008 puts that keep %u bytes store little", size);
	}
	fake_now = 1;
	rq_call(HOSTILE, requests(PUT_AGAIN, 64));
	ok(rq_cost > 10000, "a request's cost includes the later commit of what it has written");
}

/* Compact all history, without the grace period that only ticks would end. */
static int release_history(const struct pbft_service_ops *s, struct pbft_op *op)
{
	struct mvcc m;

	rq_must(mvcc_begin(&m, op));
	m.meta.compacted = m.revision;
	m.meta.released = m.revision;
	m.meta_changed = true;
	return mvcc_end(&m);
}

static void test_mvcc_cleanup(void)
{
	const struct pbft_service_ops releaser = { .name = "mvcc", .execute = release_history };
	const struct pbft_service_ops *mvcc;
	u64 used;

	rq_open("mvcc");
	while (rq_store->used < PBFT_CLEANUP_BYTES + 8 * MIB)
		rq_call(OTHER, rq_put("k", 56000));
	mvcc = rq_store->service;
	rq_store->service = &releaser;
	rq_call(OTHER, rq_echo(1));
	rq_store->service = mvcc;
	used = rq_store->used;
	rq_call(OTHER, rq_packed(requests(PUT_EMPTY, 16), 16));
	ok(rq_store->used < used && used - rq_store->used < PBFT_CLEANUP_BYTES + 4 * MIB,
	   "a batch removes a bounded amount of compacted history");
	ok(rq_store->apply->budget.account->bytes < MIB, "no key pays for that history");
}

/* Add @op to a result of rq_packed(). */
static struct pbft_slice append(struct pbft_slice packed, struct pbft_slice op)
{
	struct pbft_kv_writer w = { (u8 *)packed.data, PBFT_OP_MAX, packed.len };

	((struct pbft_packed *)w.out)->count++;
	mvcc_put(&w, op.len, 2);
	mvcc_put_bytes(&w, op.data, op.len);
	return (struct pbft_slice){ w.out, w.len };
}

static struct pbft_slice piece(u32 index)
{
	static u8 buf[PBFT_OP_MAX] = { MVCC_MAGIC, MVCC_OP_UPLOAD };
	struct pbft_kv_writer w = { buf, sizeof(buf), 3 };

	mvcc_put(&w, index * MVCC_PIECE, 4);
	mvcc_put(&w, MVCC_PIECE, 4);
	return (struct pbft_slice){ buf, w.len + MVCC_PIECE };
}

/* A client sends further pieces without waiting, and they must not extend an abandoned upload. */
static void test_upload(void)
{
	struct pbft_slice both;

	rq_open("mvcc");
	fill(0, 1000);
	rq_call(HOSTILE, piece(0));
	rq_add(HOSTILE, requests(COMPARE, 64));
	ok(!code_of(rq_call(HOSTILE, piece(0))), "an upload begins although its key's work is spent");
	rq_call(HOSTILE, piece(1));
	for (u32 i = 1; i <= 20; i++)
		rq_add(pbft_subclient(HOSTILE, i), rq_packed(rq_echo(59000), 64));
	both = append(rq_packed(piece(0), 1), BYTES("x"));
	ok(rq_contains(rq_call(HOSTILE, both), PBFT_BUSY_TEXT), "the key's memory is spent");
	ok(!code_of(rq_call(HOSTILE, piece(1))), "an upload has begun in that packed request too");
}

static struct pbft_slice redis(const char *command, u32 copies)
{
	static struct test_op op;

	test_op_begin(&op, 0, "", 0);
	while (copies--)
		test_op_add(&op, command);
	return (struct pbft_slice){ op.b, op.len };
}

static bool is_busy(u32 client, struct pbft_slice op)
{
	return rq_contains(rq_call(client, op), PBFT_BUSY_TEXT);
}

static void test_redis(void)
{
	rq_open("redis");
	rq_call(OTHER, redis("rpush l a a a a a a a a", 500));
	ok(!is_busy(OTHER, rq_packed(redis("lrange l 0 599", 1), 64)), "a long pipeline executes");
	ok(is_busy(HOSTILE, rq_packed(redis("lpos l b", 1), 64)) &&
	   work() < 3 * PBFT_REQUEST_WORK / 2, "packed searches have one budget");
	rq_add(HOSTILE, rq_packed(redis("lpos l b", 1), 64));
	ok(!is_busy(HOSTILE, redis("lpos l b", 1)), "the next request has a budget of its own");
	rq_call(OTHER, redis("set ~200 1", 1));
	ok(rq_reads(redis("scan \"\" 10 ~200 hash", 1)) &&
	   !rq_reads(redis("scan \"\" 10 ~200 hash", 200)),
	   "a READ pays for matching patterns");
}

static void test_redis_guarantees(void)
{
	const char *scan = "scan \"\" 10 ~200 hash";
	struct pbft_slice result, both;
	char command[32];

	rq_open("redis");
	for (u32 i = 0; i < 10; i++) {
		snprintf(command, sizeof(command), "set ~%u 1", 200 + i);
		rq_call(OTHER, redis(command, 1));
	}
	ok(rq_reads(redis(scan, 7)) && work() > PBFT_READ_WORK, "a READ of redis may do more work");
	result = rq_call(OTHER, redis(scan, 100));
	ok(((const u8 *)result.data)[1] == 100 && work() > PBFT_REQUEST_WORK,
	   "the first operation of a request is not limited by the budget");
	ok(!is_busy(OTHER, rq_packed(redis(scan, 50), 3)) && work() < 5 * PBFT_REQUEST_WORK / 4,
	   "later ones end after their last complete command");
	rq_call(OTHER, redis("rpush l a a a a a a a a", 32));
	both = rq_packed(redis(scan, 100), 1);
	ok(!is_busy(OTHER, append(both, redis("lpos l b", 1))) && work() > PBFT_REQUEST_WORK,
	   "a short search runs beyond the budget");
	rq_call(OTHER, redis("rpush l a a a a a a a a", 96));
	both = rq_packed(redis(scan, 100), 1);
	ok(!is_busy(OTHER, append(both, redis("lpos l ~2000", 1))),
	   "so does a longer one whose bytes pay for it");
}

/* Add requests of @key that write, or replace, somewhat more than PBFT_KEY_BYTES. */
static void add_rewrites(u32 key)
{
	for (u32 i = 0; i < 10; i++)
		rq_add(pbft_subclient(key, i), rq_packed(redis("setrange s 60000 x", 1), 64));
}

static void test_batch_memory(void)
{
	rq_open("redis");
	add_rewrites(HOSTILE);
	ok(rq_contains(rq_run(), PBFT_BUSY_TEXT), "a key's packed operations have a bound in bytes");
	add_rewrites(HOSTILE);
	ok(!is_busy(OTHER, rq_packed(rq_echo(1), 2)), "another key is not affected");
	add_rewrites(HOSTILE);
	ok(!is_busy(HOSTILE, rq_echo(1)), "nor is a request that is not packed");
	for (u32 key = 200; key < 203; key++)
		add_rewrites(key);
	ok(is_busy(OTHER, rq_packed(rq_echo(1), 2)), "the batch has a bound too");
}

/* Add a packed request of @client that stores 64 new strings of 60 KB, which expire soon. */
static void add_strings(u32 client)
{
	const struct pbft_packed head = { .magic = PBFT_PACKED_MAGIC, .count = 64 };
	u8 buf[PBFT_OP_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };
	static struct test_op op;
	static u32 number;
	char command[64];

	mvcc_put_bytes(&w, &head, sizeof(head));
	for (u32 i = 0; i < head.count; i++) {
		test_op_begin(&op, 0, "", 0);
		snprintf(command, sizeof(command), "setrange %u 60000 x", ++number);
		test_op_add(&op, command);
		snprintf(command, sizeof(command), "expire %u 1", number);
		test_op_add(&op, command);
		mvcc_put(&w, op.len, 2);
		mvcc_put_bytes(&w, op.b, op.len);
	}
	rq_add(client, (struct pbft_slice){ buf, w.len });
}

static void test_shared_memory(void)
{
	u64 used;

	rq_time = 1000000;
	rq_open("redis");
	for (u32 i = 0; i < PBFT_BATCH_MAX - 2; i++)
		rq_add(pbft_subclient(HOSTILE, i / 8), rq_echo(1));
	add_strings(HOSTILE);
	ok(rq_contains(rq_call(OTHER, rq_packed(redis("setrange s 60000 x", 1), 2)), ":60001"),
	   "one key cannot use up the growth that another's packed request may cause");
	while (rq_store->used < 70 * MIB) {
		add_strings(HOSTILE);
		rq_run();
		rq_must(pbft_wcache_make_room(rq_store));
	}
	ok(rq_store->committed, "large writes are committed without waiting for a checkpoint");
	used = rq_store->used;
	rq_time = 100000000000;	/* more than ClockSkew later, so that no sweep has to confirm it */
	ok(!is_busy(OTHER, rq_packed(rq_echo(1), 64)) && rq_store->used < used &&
	   used - rq_store->used < PBFT_CLEANUP_BYTES + 2 * MIB,
	   "a batch removes a bounded amount of expired data");
	ok(rq_store->apply->budget.account->bytes < MIB, "no key pays for that");
}

int main(void)
{
	test_mvcc_work();
	test_mvcc_memory();
	test_mvcc_cleanup();
	test_upload();
	test_redis();
	test_redis_guarantees();
	test_batch_memory();
	test_shared_memory();
	pbft_store_close(rq_store);
	return done_testing();
}
