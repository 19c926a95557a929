// SPDX-License-Identifier: GPL-2.0
/* How the service redis executes Redis commands, key-value operations and other operations. */
#include <stdio.h>

#include "lib/ops/kv.h"
#include "execute.h"
#include "../unit/tap.h"

struct line {
	const char *command, *want;
};

static void check_all(const char *name, const struct line *lines, u32 count)
{
	bool good = true;
	u32 i;

	for (i = 0; i < count; i++)
		good &= redis_returns(lines[i].command, lines[i].want);
	ok(good, "%s: %u commands return the expected replies", name, count);
}

#define check(name, ...) do { \
	static const struct line lines[] = { __VA_ARGS__ }; \
	check_all(name, lines, ARRAY_SIZE(lines)); \
} while (0)

static void test_strings(void)
{
	check("GET and SET",
	      { "SET a 1", "+OK" }, { "get a", "$1 1" }, { "GET none", "$-1" },
	      { "SET a 2 NX", "$-1" }, { "SET b 2 XX", "$-1" }, { "SET a 2 XX GET", "$1 1" },
	      { "SET b 3 NX GET", "$-1" }, { "MGET a b none", "*3 $1 2 $1 3 $-1" },
	      { "SET a 1 NX XX", "-ERR syntax error" }, { "SET a 1 EX", "-ERR syntax error" },
	      { "SET a 1 EX 1 PX 1", "-ERR syntax error" }, { "SET a 2 EX x EX 9", "+OK" },
	      { "SET a 1 EX 1 KEEPTTL", "-ERR syntax error" },
	      { "SET a 1 EX 0", "-ERR invalid expire time in 'set' command" },
	      { "SET a 1 EX 9223372036854775807", "-ERR invalid expire time in 'set' command" },
	      { "SET a", "-ERR wrong number of arguments for 'set' command" },
	      { "SETNX a 5", ":0" }, { "SETNX c 5", ":1" }, { "GETSET c 6", "$1 5" },
	      { "GETDEL c", "$1 6" }, { "EXISTS a b c a", ":3" }, { "DEL a b c", ":2" },
	      { "MSET a 1 b 2", "+OK" }, { "MSETNX c 3 b 4", ":0" }, { "MSETNX c 3 d 4", ":1" },
	      { "MSET a 1 b", "-ERR wrong number of arguments for 'mset' command" },
	      { "UNLINK a b c d", ":4" }, { "DBSIZE", ":0" }, { "SET \"\" empty", "+OK" },
	      { "GET \"\"", "$5 empty" }, { "SET \\00 zero", "+OK" }, { "GET \\00", "$4 zero" },
	      { "DEL \"\" \\00", ":2" }, { "NONE a", "-ERR unknown command 'NONE'" });
	check("parts of strings", { "APPEND s abc", ":3" }, { "APPEND s def", ":6" },
	      { "STRLEN s", ":6" }, { "GETRANGE s 1 2", "$2 bc" }, { "GETRANGE s -2 -1", "$2 ef" },
	      { "GETRANGE s -1 -2", "$0 " }, { "GETRANGE s 4 99", "$2 ef" },
	      { "GETRANGE s 6 9", "$0 " }, { "GETRANGE none 0 -1", "$0 " },
	      { "SETRANGE s 2 XY", ":6" }, { "GET s", "$6 abXYef" }, { "SETRANGE t 2 x", ":3" },
	      { "SETRANGE t -1 x", "-ERR offset is out of range" },
	      { "SETRANGE t 60416 x", "-ERR string exceeds maximum allowed size (60416 bytes)" },
	      { "SETRANGE t 9223372036854775807 x",
		"-ERR string exceeds maximum allowed size (60416 bytes)" },
	      { "SETRANGE none 5 \"\"", ":0" }, { "SETRANGE t 60415 x", ":60416" },
	      { "APPEND t x", "-ERR string exceeds maximum allowed size (60416 bytes)" },
	      { "DEL s t", ":2" });
	check("numbers",
	      { "INCR n", ":1" }, { "INCRBY n 41", ":42" }, { "DECR n", ":41" },
	      { "DECRBY n 50", ":-9" }, { "SET n 9223372036854775807", "+OK" },
	      { "INCR n", "-ERR increment or decrement would overflow" },
	      { "DECR n", ":9223372036854775806" },
	      { "DECRBY n -9223372036854775808", "-ERR decrement would overflow" },
	      { "SET n -9223372036854775808", "+OK" }, { "INCRBY n 1", ":-9223372036854775807" },
	      { "SET n 9223372036854775808", "+OK" },
	      { "INCR n", "-ERR value is not an integer or out of range" }, { "SET n 01", "+OK" },
	      { "INCR n", "-ERR value is not an integer or out of range" },
	      { "SET n \"\"", "+OK" },
	      { "INCR n", "-ERR value is not an integer or out of range" }, { "SET n -", "+OK" },
	      { "INCR n", "-ERR value is not an integer or out of range" },
	      { "INCRBY m 1.5", "-ERR value is not an integer or out of range" },
	      { "DEL n", ":1" }, { "INCRBYFLOAT n 0.1", "$3 0.1" },
	      { "INCRBYFLOAT n 0.2", "$3 0.3" }, { "INCRBYFLOAT n -1.3", "$2 -1" },
	      { "INCRBYFLOAT n 5.0e3", "$4 4999" },
	      { "INCRBYFLOAT n 1e-17", "$22 4999.00000000000000001" },
	      { "INCRBYFLOAT n 1e-18", "$22 4999.00000000000000001" },
	      { "SET n 99999999999999999999", "+OK" },
	      { "INCRBYFLOAT n 1", "$21 100000000000000000000" },
	      { "INCRBYFLOAT n 1", "-ERR value is not a valid float" },
	      { "INCRBYFLOAT m 1e99999", "-ERR value is not a valid float" },
	      { "INCRBYFLOAT m nan", "-ERR value is not a valid float" },
	      { "INCRBYFLOAT m 1e", "-ERR value is not a valid float" },
	      { "INCRBYFLOAT m .", "-ERR value is not a valid float" }, { "EXISTS m", ":0" },
	      { "DEL n", ":1" });
}

static void test_hashes(void)
{
	check("hashes",
	      { "HSET h a 1 b 2", ":2" }, { "HSET h a 3 \"\" 4", ":1" }, { "HGET h a", "$1 3" },
	      { "HLEN h", ":3" }, { "HGETALL h", "*6 $0  $1 4 $1 a $1 3 $1 b $1 2" },
	      { "HKEYS h", "*3 $0  $1 a $1 b" }, { "HVALS h", "*3 $1 4 $1 3 $1 2" },
	      { "HMGET h a none", "*2 $1 3 $-1" }, { "TYPE h", "+hash" },
	      { "HSCAN h \"\" 1 *", "*2 $1 f *2 $0  $1 4" },
	      { "HSCAN h f 9 [a-b]", "*2 $-1 *4 $1 a $1 3 $1 b $1 2" },
	      { "HSCAN h \"\" 2 x*", "*2 $2 fa *0" }, { "HSCAN none \"\" 2 *", "*2 $-1 *0" },
	      { "HSETNX h a 1", ":0" }, { "HSETNX h c 1", ":1" }, { "HEXISTS h c", ":1" },
	      { "HSTRLEN h c", ":1" }, { "HINCRBY h c 4", ":5" }, { "HINCRBY h d 4", ":4" },
	      { "HINCRBYFLOAT h d 0.5", "$3 4.5" },
	      { "HINCRBY h d 1", "-ERR hash value is not an integer" }, { "HSET h x y", ":1" },
	      { "HINCRBYFLOAT h x 1", "-ERR hash value is not a float" }, { "HLEN h", ":6" },
	      { "HSET h a", "-ERR wrong number of arguments for 'hset' command" },
	      { "HSET h a 1 b", "-ERR wrong number of arguments for 'hset' command" },
	      { "GET h", "-WRONGTYPE Operation against a key holding the wrong kind of value" },
	      { "MGET h", "*1 $-1" }, { "RENAME h g", "+OK" }, { "HGET g a", "$1 3" },
	      { "EXPIRE g 5", ":1" }, { "HSET g z 1", ":1" }, { "TTL g", ":5" },
	      { "RENAME g h", "+OK" }, { "TTL h", ":5" }, { "PERSIST h", ":1" },
	      { "HDEL h a b c d x z none", ":6" }, { "HDEL h \"\"", ":1" }, { "EXISTS h", ":0" },
	      { "DBSIZE", ":0" }, { "HSET h a 1", ":1" }, { "SET h 1", "+OK" },
	      { "HGET h a", "-WRONGTYPE Operation against a key holding the wrong kind of value" },
	      { "DEL h", ":1" }, { "HSET h b 1", ":1" }, { "HGETALL h", "*2 $1 b $1 1" },
	      { "DEL h", ":1" });
}

static void test_lists(void)
{
	check("lists",
	      { "RPUSH l a b c", ":3" }, { "LPUSH l y z", ":5" },
	      { "LRANGE l 0 -1", "*5 $1 z $1 y $1 a $1 b $1 c" },
	      { "LRANGE l -2 9", "*2 $1 b $1 c" }, { "LRANGE l 3 1", "*0" },
	      { "LINDEX l -1", "$1 c" }, { "LINDEX l 5", "$-1" }, { "LPOP l", "$1 z" },
	      { "RPOP l 2", "*2 $1 c $1 b" },
	      { "LPOP l -1", "-ERR value is out of range, must be positive" },
	      { "RPUSH l b a b", ":5" }, { "LREM l 1 b", ":1" },
	      { "LRANGE l 0 -1", "*4 $1 y $1 a $1 a $1 b" }, { "LREM l -1 a", ":1" },
	      { "LRANGE l 0 -1", "*3 $1 y $1 a $1 b" }, { "LREM l 0 x", ":0" },
	      { "LINSERT l BEFORE a 1", ":4" }, { "LINSERT l AFTER b 2", ":5" },
	      { "LINSERT l AFTER x 2", ":-1" }, { "LRANGE l 0 -1", "*5 $1 y $1 1 $1 a $1 b $1 2" },
	      { "LSET l 1 a", "+OK" }, { "LSET l 5 a", "-ERR index out of range" },
	      { "LPOS l a", ":1" }, { "LPOS l a RANK 2", ":2" }, { "LPOS l a RANK -1", ":2" },
	      { "LPOS l a COUNT 0", "*2 :1 :2" }, { "LPOS l a RANK -1 COUNT 1 MAXLEN 2", "*0" },
	      { "LTRIM l 1 3", "+OK" }, { "LRANGE l 0 -1", "*3 $1 a $1 a $1 b" },
	      { "LTRIM l 2 2", "+OK" }, { "LRANGE l 0 -1", "*1 $1 b" }, { "RPUSH l c", ":2" },
	      { "RPOPLPUSH l l", "$1 c" }, { "LMOVE l m LEFT RIGHT", "$1 c" },
	      { "LMOVE l m LEFT LEFT", "$1 b" }, { "EXISTS l", ":0" },
	      { "LRANGE m 0 -1", "*2 $1 b $1 c" }, { "LPUSHX l 1", ":0" }, { "RPUSHX m 1", ":3" },
	      { "LPOP l", "$-1" }, { "LPOP l 1", "*-1" }, { "LPOP m 0", "*0" },
	      { "LTRIM m 9 9", "+OK" }, { "LLEN m", ":0" }, { "DBSIZE", ":0" });
}

static void test_expiry(void)
{
	check("a time to live",
	      { "SET a 1 EX 10", "+OK" }, { "TTL a", ":10" }, { "PTTL a", ":10000" },
	      { "EXPIRETIME a", ":1000000010" }, { "PEXPIRETIME a", ":1000000010000" },
	      { "SET a 2 KEEPTTL", "+OK" }, { "TTL a", ":10" }, { "INCR a", ":3" },
	      { "TTL a", ":10" }, { "RENAME a b", "+OK" }, { "TTL b", ":10" }, { "TTL a", ":-2" },
	      { "SET b 1", "+OK" }, { "TTL b", ":-1" }, { "EXPIRE b 5 XX", ":0" },
	      { "EXPIRE b 5 GT", ":0" }, { "EXPIRE b 5 LT", ":1" }, { "EXPIRE b 6 LT", ":0" },
	      { "EXPIRE b 6 GT", ":1" }, { "EXPIRE b 7 NX", ":0" }, { "PERSIST b", ":1" },
	      { "PERSIST b", ":0" }, { "EXPIRE b 9 NX", ":1" }, { "EXPIRE none 9", ":0" },
	      { "GETEX b PERSIST", "$1 1" }, { "TTL b", ":-1" }, { "GETEX b PX 500", "$1 1" },
	      { "PTTL b", ":500" }, { "GETEX b", "$1 1" }, { "PTTL b", ":500" },
	      { "EXPIRE b 9223372036854775807", "-ERR invalid expire time in 'expire' command" },
	      { "EXPIRE b -1", ":1" }, { "EXISTS b", ":0" }, { "SETEX a 5 1", "+OK" },
	      { "PSETEX b 5000 2", "+OK" },
	      { "SETEX a -5 1", "-ERR invalid expire time in 'setex' command" },
	      { "EXPIREAT b 1000000005", ":1" }, { "PEXPIREAT a 1000000005000", ":1" });
	test_now += 5000;
	ok(redis_returns("EXISTS a b", ":2"),
	   "a key still exists in the last millisecond of its TTL");
	test_now++;
	ok(redis_returns("GET a", "$-1") && !test_sweep(0).status && !test_sweep(1).status &&
	   redis_returns("DBSIZE", ":0"),
	   "expired keys are removed, including those that are not accessed");
}

static void fill(u32 count)
{
	char line[64];
	u32 i;

	for (i = 0; i < count; i++) {
		snprintf(line, sizeof(line), "SET key%u %u", i, i);
		if (!redis_returns(line, "+OK"))
			return;
	}
}

static void test_many_keys(void)
{
	fill(5);
	check("SCAN",
	      { "SCAN \"\" 2 * \"\"", "*2 $4 key1 *2 $4 key0 $4 key1" },
	      { "SCAN key3 9 * \"\"", "*2 $-1 *1 $4 key4" },
	      { "SCAN \"\" 9 *[1-2] \"\"", "*2 $-1 *2 $4 key1 $4 key2" },
	      { "SCAN \"\" 9 * hash", "*2 $-1 *0" }, { "SET \"\" 1", "+OK" },
	      { "SET \\00\\85 1 EX 100", "+OK" },
	      { "SCAN \\00\\01 1 * \"\"", "*2 $4 key0 *1 $4 key0" }, { "TTL \\00\\85", ":100" });
	ok(redis_returns("FLUSHALL \"\"", "$-1") && redis_returns("DBSIZE", ":0"),
	   "FLUSHALL deletes all keys");
}

int main(void)
{
	test_begin();
	test_redis_open("redis");
	test_strings();
	test_hashes();
	test_lists();
	test_expiry();
	test_many_keys();
	ok(!pbft_store_commit(test_db) && !pbft_store_verify(test_db), "the database verifies: %s",
	   test_db->err);
	pbft_store_close(test_db);
	return done_testing();
}
