// SPDX-License-Identifier: GPL-2.0
/* The service redis at cluster version 7: clocks, WATCH, FLUSHALL, KEYS and hashes. */
#include <linux/unaligned.h>
#include <stdio.h>
#include <time.h>

#include "../unit/tap.h"
#include "execute.h"
#include "services/redis/redis.h"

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

static struct test_result run(u8 flags, const char *command)
{
	test_op_begin(&op, flags, NULL, 0);
	test_op_add(&op, command);
	return test_run(op.b, op.len);
}

static bool is_busy(struct test_result r)
{
	return r.status == PBFT_ST_APP_ERROR && pbft_is_busy_text(r.data, r.len);
}

/* Run @format with each number below @count, which is a multiple of 500. */
static void repeat(u32 count, const char *format)
{
	char line[64];

	for (u32 i = 0; i < count; i++) {
		if (!(i % 500))
			test_op_begin(&op, 0, NULL, 0);
		snprintf(line, sizeof(line), format, i);
		test_op_add(&op, line);
		if (i % 500 == 499)
			test_run(op.b, op.len);
	}
}

/* Return false if the daemons would never stop sending sweeps. */
static bool sweep_all(void)
{
	for (u32 i = 0; i < 1000; i++) {
		if (!redis_needs_sweep(test_db, test_now * 1000000))
			return true;
		test_sweep(i % 4);
	}
	return false;
}

/* ---- clocks ---------------------------------------------------------------------- */

static u8 kv_get(const char *key)
{
	return *test_run(op.b, pbft_kv_get(op.b, sizeof(op.b), key, strlen(key))).data;
}

static void test_fast_primary(void)
{
	open_store(7);
	redis_returns("SET lock 1 PX 30000", "+OK");
	test_primary_lead = 45000;
	ok(redis_returns("SET lock 2 NX;DBSIZE;TTL lock", "$-1 :1 :29"),
	   "a fast primary ends no key");
	ok(redis_returns("PEXPIREAT lock 1000000020000;EXISTS lock", ":1 :1"),
	   "nor does it make a date count as past");
	ok(kv_get("lock") == PBFT_KV_OK, "nor does it end a key for pbft-kv");
	test_without_clock = true;
	ok(redis_returns("GET lock", "$1 1"), "or for a gateway that sends no clock");
	ok(is_busy(run(PBFT_REDIS_MAY_ASK, "GET lock")), "a gateway that has one is asked for it");
	test_without_clock = false;

	test_primary_lead = 0;
	test_now += 45000;
	test_sweep(0);
	test_sweep(0);
	ok(redis_returns("DBSIZE", ":1"), "the sweeps of one voter remove no key");
	test_sweep(1);
	ok(redis_returns("DBSIZE", ":0"), "those of f + 1 voters do");
}

static void test_other_clocks(void)
{
	open_store(7);
	test_primary_lead = -45000;
	redis_returns("SET a 1 EX 30;SET b 1;EXPIRE b 30", "+OK +OK :1");
	ok(redis_returns("SET c 1;EXPIRE c 0;EXISTS c", "+OK :1 :0"), "a time of 0 deletes a key");
	test_primary_lead = 0;
	test_now += 30000;
	ok(redis_returns("EXISTS a b", ":2"), "a slow primary shortens no time to live");
	test_now += 3600000;
	test_primary_lead = -3600000;
	ok(redis_returns("EXISTS a b", ":2"), "a fast gateway ends no key");
	ok(redis_returns("SET c 1 EX 10", "+OK"), "it sets a time to live");
	test_now -= 3600000 - 70001;
	test_primary_lead = 0;
	ok(redis_returns("EXISTS a b c", ":0"), "which it lengthens by at most ClockSkew");
}

/* ---- WATCH ----------------------------------------------------------------------- */

static u8 marks[5 + PBFT_REDIS_MARK] = { 1, 0, 0, 0, 'w' };

static void watch(void)
{
	memcpy(marks + 5, run(0, "WATCH w").data + PBFT_REDIS_RESULT_HEAD + 9, PBFT_REDIS_MARK);
}

static bool aborts(void)
{
	test_op_begin(&op, PBFT_REDIS_ATOMIC, marks, sizeof(marks));
	test_op_add(&op, "PING");
	return *test_run(op.b, op.len).data;
}

static bool any_record_has(const char *text)
{
	struct pbft_op scan = { .st = test_db };
	struct pbft_pairs pairs;
	bool found = false;
	MDB_val k, v;

	if (pbft_pairs_start(&scan, &pairs, "", 0, "", 0))
		abort();
	while (pbft_pairs_next(&pairs, &k, &v) > 0)
		found |= memmem(k.mv_data, k.mv_size, text, strlen(text)) ||
			 memmem(v.mv_data, v.mv_size, text, strlen(text));
	pbft_pairs_end(&pairs);
	return found;
}

static void test_watch(void)
{
	u64 used;

	open_store(7);
	watch();
	repeat(5000, "SET k%u 1");
	redis_returns("DEL w;FLUSHALL x", ":0 $-1");
	run(0, "WATCH w");
	ok(!aborts(), "only a write of the watched key aborts a transaction");
	redis_returns("SET w 1;DEL w", "+OK :1");
	run(0, "WATCH w");
	ok(aborts(), "a key that comes and goes does so, even if another client watches it again");
	watch();
	test_run(op.b, pbft_kv_put(op.b, sizeof(op.b), "w", 1, "1", 1));
	test_run(op.b, pbft_kv_delete(op.b, sizeof(op.b), "w", 1));
	ok(aborts(), "so do the writes of pbft-kv");
	redis_returns("SET w 1", "+OK");
	watch();
	redis_returns("FLUSHALL x", "$-1");
	ok(aborts(), "and a FLUSHALL that deletes the key");

	run(0, "SET token 1");
	run(0, "WATCH token");
	ok(any_record_has("token"), "a watched key is stored");
	run(0, "FLUSHALL x");
	sweep_all();
	ok(!any_record_has("token"), "its name does not outlast a FLUSHALL");
	watch();
	repeat(16000, "WATCH a%05u");
	ok(!aborts(), "a WATCH outlasts that of 16000 other keys");
	repeat(1000, "WATCH b%05u");
	used = test_db->used;
	test_db->limit = used;
	repeat(1000, "WATCH c%05u");
	ok(aborts() && test_db->used == used, "the records of WATCH are bounded");
	watch();
	ok(!aborts(), "WATCH works in a full store");
}

/* ---- FLUSHALL -------------------------------------------------------------------- */

static void test_flush(void)
{
	open_store(6);
	repeat(3000, "SET k%u ~100 EX 100");
	redis_returns("HSET h f v;RPUSH \\00 a;SET \"\" 1", ":1 :1 +OK");
	test_redis_enable(7);
	test_db->limit = test_db->used;
	test_op_begin(&op, PBFT_REDIS_ATOMIC, NULL, 0);
	test_op_add(&op, "FLUSHALL x");
	test_op_add(&op, "ECHO ~30000");
	op.b[op.len++] = 0;
	ok(test_run(op.b, op.len).status && redis_returns("DBSIZE", ":3003"),
	   "a FLUSHALL that is rolled back deletes nothing");
	ok(redis_returns("FLUSHALL x;DBSIZE;EXISTS k1 h \\00 \"\"", "$-1 :0 :0"),
	   "one FLUSHALL empties a full store");
	ok(redis_returns("SET k1 ~60000;HSET h g v;HKEYS h", "+OK :1 *1 $1 g"),
	   "its keys make room for new ones");
	redis_returns("FLUSHALL x;SET k2 1;HSET h a b", "$-1 +OK :1");
	ok(sweep_all() && test_db->used < 500, "sweeps remove all earlier generations");
	ok(redis_returns("SCAN \"\" 9 * \"\";HGETALL h", "*2 $-1 *2 $1 h $2 k2 *2 $1 a $1 b"),
	   "and leave the current one");
}

/* ---- KEYS ------------------------------------------------------------------------ */

static struct pbft_redis_page page;

/* Get the next page of a listing. Return the last millisecond that it gives for "a", or -2. */
static s64 next_page(void)
{
	char line[16 + 3 * sizeof(page)] = "KEYS ";
	struct test_result r;
	const u8 *entry;

	for (u32 i = 0; i < sizeof(page); i++)
		sprintf(line + strlen(line), "\\%02x", ((u8 *)&page)[i]);
	r = run(0, strcat(line, " *"));
	memcpy(&page, r.data + PBFT_REDIS_RESULT_HEAD + strlen("*2\r\n$274\r\n"), sizeof(page));
	entry = memmem(r.data + sizeof(page), r.len - sizeof(page), "\1\0\0\0a", 5);
	return entry ? (s64)get_unaligned_le64(entry + 5) : -2;
}

static void test_keys(void)
{
	u64 used;

	open_store(6);
	ok(redis_returns("KEYS a b", "-ERR unknown command 'KEYS'"), "version 6 has no pages");
	open_store(7);
	repeat(25000, "SET k%u 1");
	used = test_db->used;
	ok(next_page() == -2 && page.restarted && !page.last, "a listing takes several pages");
	redis_returns("SET a 1", "+OK");
	ok(next_page() == -1 && !page.restarted, "it reports a new key that it has passed");
	redis_returns("PEXPIRE a 9000", ":1");
	ok(next_page() == (s64)test_now + 9000, "and that key's expiry time");
	redis_returns("DEL a", ":1");
	ok(!next_page(), "and its deletion");
	test_now += 30001;
	ok(sweep_all() && test_db->used < used + 200, "sweeps remove a journal that nobody reads");
	ok(next_page() == -2 && page.restarted, "its listing then begins again");
	for (u32 i = 0; i < 2; i++) {
		repeat(17000, "SET a%u 1");
		repeat(17000, "DEL a%u");
	}
	ok(next_page() == -2 && page.restarted, "so does one that the journal has overtaken");
	redis_returns("FLUSHALL x", "$-1");
	ok(next_page() == -2 && page.restarted && page.last, "and one that meets a FLUSHALL");
}

/* ---- hashes ---------------------------------------------------------------------- */

static void make_wrong_hashes(void)
{
	open_store(6);
	ok(redis_returns("HSET h a 1 a 2 b 3;HSET ghost a 1 a 2;HDEL ghost a", ":3 :2 :1") &&
	   redis_returns("HSET large f 1 f 2;DBSIZE", ":2 :3"),
	   "version 6 counts a repeated field twice");
	repeat(40000, "HSET large f%u 1");
	test_redis_enable(7);
}

static void test_hashes(void)
{
	make_wrong_hashes();
	ok(redis_returns("HSET new a 1 a 2;HGETALL new", ":1 *2 $1 a $1 2"), "version 7 does not");
	ok(redis_returns("HKEYS h;HLEN h;TYPE ghost", "*2 $1 a $1 b :2 +none"),
	   "a command corrects a stored size");
	ok(is_busy(run(PBFT_REDIS_ATOMIC, "HLEN large")), "a large hash takes several operations");
	redis_returns("HDEL large f f9999;HSET large a 1 b 1 z 1 f1 2", ":2 :3");
	redis_returns("RENAME large l", "+OK");
	ok(is_busy(run(0, "HLEN l")) && redis_returns("HLEN l", ":40002"),
	   "its count follows the writes between them");

	make_wrong_hashes();
	ok(redis_returns("HDEL h a b;DBSIZE", ":2 :2"), "a hash ends with its last field");
	ok(sweep_all() && redis_returns("DBSIZE;HLEN large", ":1 :40001"),
	   "sweeps correct the other hashes");
}

/* ---- lists ----------------------------------------------------------------------- */

static void make_long_list(u32 version)
{
	open_store(version);
	repeat(40000, "RPUSH l e%u");
}

static void test_long_list(void)
{
	u64 used;

	make_long_list(6);
	ok(redis_returns("LREM l 1 e0", "-ERR the command looks at too many elements") &&
	   redis_returns("LINSERT l BEFORE e0 x", "-ERR the command looks at too many elements") &&
	   redis_returns("LTRIM l 0 17999", "-ERR the command looks at too many elements"),
	   "version 6 keeps its refusals");

	make_long_list(7);
	ok(redis_returns("LREM l 1 e1;LREM l -1 e39998;LRANGE l 0 1;LRANGE l -2 -1",
			 ":1 :1 *2 $2 e0 $2 e2 *2 $6 e39997 $6 e39999"),
	   "LREM works near both ends of a long list");
	ok(redis_returns("LINSERT l AFTER e0 x;LINSERT l BEFORE e0 y;LRANGE l 0 3;LINDEX l -1",
			 ":39999 :40000 *4 $1 y $2 e0 $1 x $2 e2 $6 e39999"),
	   "LINSERT works near its head");
	used = test_db->used;
	ok(redis_returns("LTRIM l 10001 28000;LLEN l;LINDEX l 0;LINDEX l -1",
			 "+OK :18000 $6 e10000 $6 e27999"), "LTRIM keeps about half of it");
	ok(redis_returns("LPUSH l a;RPUSH l z;RENAME l m", ":18001 :18002 +OK") && sweep_all() &&
	   redis_returns("LRANGE m 0 1;LRANGE m -2 -1", "*2 $1 a $6 e10000 *2 $6 e27999 $1 z"),
	   "sweeps spare the elements that have replaced trimmed ones");
	ok(!any_record_has("e9999") && !any_record_has("e28001") && test_db->used < used / 2,
	   "they remove the others");
}

#define MODEL_MAX	4000

static struct {
	u8 at[MODEL_MAX];	/* each element is one letter */
	u32 len;
} model;

static void model_insert(u32 i, u8 letter)
{
	memmove(model.at + i + 1, model.at + i, model.len++ - i);
	model.at[i] = letter;
}

static u8 model_remove(u32 i)
{
	const u8 letter = model.at[i];

	memmove(model.at + i, model.at + i + 1, --model.len - i);
	return letter;
}

static void model_lrem(int count, u8 letter)
{
	u32 left = abs(count) ?: model.len;

	for (u32 seen = 0; left && seen < model.len; seen++) {
		const u32 i = count < 0 ? model.len - 1 - seen : seen;

		if (model.at[i] == letter) {
			model_remove(i);
			left--;
			seen--;
		}
	}
}

/* Apply a random command to the model, and add it to the operation. */
static void add_random_change(void)
{
	const u8 letter = 'a' + rand() % 26, *pivot = memchr(model.at, letter, model.len);
	const u32 from = rand() % (model.len / 2 + 1), kept = rand() % (model.len - from + 1);
	const int count = rand() % 7 - 3;
	const bool left = rand() % 2;
	char line[64];
	u8 moved;

	switch (model.len ? rand() % 6 : 0) {
	case 0:
		snprintf(line, sizeof(line), "%cPUSH l %c", left ? 'L' : 'R', letter);
		model_insert(left ? 0 : model.len, letter);
		break;
	case 1:
		snprintf(line, sizeof(line), "%cPOP l", left ? 'L' : 'R');
		model_remove(left ? 0 : model.len - 1);
		break;
	case 2:
		snprintf(line, sizeof(line), "LMOVE l l %s", left ? "LEFT RIGHT" : "RIGHT LEFT");
		moved = model_remove(left ? 0 : model.len - 1);
		model_insert(left ? model.len : 0, moved);
		break;
	case 3:
		snprintf(line, sizeof(line), "LINSERT l %s %c z", left ? "BEFORE" : "AFTER", letter);
		if (pivot)
			model_insert(pivot - model.at + !left, 'z');
		break;
	case 4:
		snprintf(line, sizeof(line), "LREM l %d %c", count, letter);
		model_lrem(count, letter);
		break;
	default:
		snprintf(line, sizeof(line), "LTRIM l %u %u", from + !kept, from + kept - !!kept);
		memmove(model.at, model.at + from, kept);
		model.len = kept;
	}
	test_op_add(&op, line);
}

static bool list_is_model(void)
{
	static char want[8 * MODEL_MAX];
	char *at = want + sprintf(want, "*%u", model.len);

	for (u32 i = 0; i < model.len; i++)
		at += sprintf(at, " $1 %c", model.at[i]);
	return redis_returns("LRANGE l 0 -1", want);
}

static void test_random_lists(void)
{
	const u32 seed = getenv("SEED") ? strtoul(getenv("SEED"), NULL, 0) : (u32)time(NULL);
	bool same = true;
	char line[16];

	diag("SEED=%u", seed);
	srand(seed);
	open_store(7);
	for (u32 round = 0; same && round < 1000; round++) {
		test_op_begin(&op, 0, NULL, 0);
		for (u32 more = model.len < 20 ? rand() % 500 : 0; more; more--) {
			model_insert(model.len, 'a' + rand() % 26);
			snprintf(line, sizeof(line), "RPUSH l %c", model.at[model.len - 1]);
			test_op_add(&op, line);
		}
		for (u32 i = 0; i < 4; i++)
			add_random_change();
		test_run(op.b, op.len);
		same = list_is_model() && (round % 4 || (sweep_all() && list_is_model()));
	}
	ok(same, "a list follows its model, whenever trimmed elements are removed");
	run(0, "DEL l");
	ok(sweep_all() && test_db->used < 200, "nothing is left of it");
}

int main(void)
{
	test_begin();
	test_fast_primary();
	test_other_clocks();
	test_watch();
	test_flush();
	test_keys();
	test_hashes();
	test_long_list();
	test_random_lists();
	ok(!pbft_store_commit(test_db) && !pbft_store_verify(test_db), "the database verifies: %s",
	   test_db->err);
	pbft_store_close(test_db);
	return done_testing();
}
