// SPDX-License-Identifier: GPL-2.0
/*
 * A restricted client sends random key-value and Redis operations: ordered and unordered, alone and
 * packed, valid and damaged. They run on two stores that differ only in the keys that the client
 * may not read. Its results must be equal, and the keys that it may not write must stay unchanged.
 */
#include <time.h>

#include "../../redis/execute.h"
#include "../requests.h"
#include "../roles.h"
#include "../tap.h"
#include "lib/crypto/sign.h"

#define OPERATIONS	30000
#define RULES	"allow app write w/\nallow app write %00%80\nallow app read r/\nassign 101 app\n"
#define KEY(s)	{ s, sizeof(s) - 1 }
#define PICK(a)	((a)[lrand48() % ARRAY_SIZE(a)])

enum { HIDDEN = 8, PROTECTED = 12 };

/* The hidden keys, the read-only ones, and the client's own. Redis has records below 00 80. */
static const struct pbft_slice keys[] = {
	KEY("w"), KEY("w0"), KEY("r"), KEY("r0"), KEY("\0"), KEY("\0\x81"), KEY("0"), KEY("1"),
	KEY("r/"), KEY("r/1"), KEY("r/2"), KEY("r/3"),
	KEY("w/"), KEY("w/1"), KEY("w/2"), KEY("w/\xff"), KEY("\0\x80"), KEY("\0\x80w0"),
};

static const struct pbft_slice words[] = {
	KEY(""), KEY("*"), KEY("0"), KEY("1"), KEY("-1"), KEY("99"), KEY("left"), KEY("get"),
};

static const struct command {
	struct pbft_slice name;
	int arity;
} commands[] = {
#define X(name, arity, reads, first, last, step) { KEY(#name), arity },
	PBFT_REDIS_COMMANDS(X)
#undef X
};

static struct test_op op;
static bool redis;

static struct pbft_slice encoded(void)
{
	return (struct pbft_slice){ op.b, op.len };
}

static void add_command(const struct pbft_slice *arg, u32 count)
{
	struct pbft_kv_writer w = { op.b, sizeof(op.b), op.len };

	mvcc_put(&w, count, 4);
	for (u32 i = 0; i < count; i++)
		pbft_kv_write_string(&w, arg[i].data, arg[i].len);
	op.len = w.len;
}

static u64 add_hash(u64 hash, struct pbft_slice result)
{
	u64 next;

	memcpy(&next, pbft_hash_labelled("test", result.data, result.len).b, sizeof(next));
	return hash * 31 + next;
}

/* The @variant decides which hidden keys exist, and their types. */
static void fill(u32 variant)
{
	for (u32 i = 0; i < PROTECTED; i++) {
		const u32 kind = (i + (i < HIDDEN ? variant : 0)) % 4;
		const struct pbft_slice value = { &"1234"[kind], 1 };
		const struct pbft_slice arg[] = {
			{ kind == 2 ? "hmset" : "rpush", 5 }, keys[i], value, value,
		};

		test_op_begin(&op, 0, NULL, 0);
		if (redis && kind >= 2)
			add_command(arg, ARRAY_SIZE(arg));
		else
			op.len = pbft_kv_put(op.b, PBFT_OP_MAX, keys[i].data, keys[i].len, value.data, 1);
		if (kind)
			rq_call(100, encoded());
	}
}

/* Return the value of @key, or for Redis the checksum that WATCH takes of all its contents. */
static struct pbft_slice inspect(struct pbft_slice key)
{
	test_op_begin(&op, 0, NULL, 0);
	if (redis)
		add_command((struct pbft_slice []){ KEY("watch"), key }, 2);
	else
		op.len = pbft_kv_get(op.b, PBFT_OP_MAX, key.data, key.len);
	return rq_call(100, encoded());
}

static u64 hash_protected(void)
{
	u64 hash = 0;

	for (u32 i = 0; i < PROTECTED; i++)
		hash = add_hash(hash, inspect(keys[i]));
	return hash;
}

static int random_kv(void)
{
	const struct pbft_slice k = PICK(keys), v = PICK(words), from = PICK(keys);

	switch (lrand48() % 5) {
	case 0:
		return pbft_kv_put(op.b, PBFT_OP_MAX, k.data, k.len, v.data, v.len);
	case 1:
		return pbft_kv_get(op.b, PBFT_OP_MAX, k.data, k.len);
	case 2:
		return pbft_kv_delete(op.b, PBFT_OP_MAX, k.data, k.len);
	case 3:
		return pbft_kv_cas(op.b, PBFT_OP_MAX, k.data, k.len, "2", 1, lrand48() % 2, v.data, v.len);
	default:
		return pbft_kv_list(op.b, PBFT_OP_MAX, k.data, k.len - lrand48() % 2, from.data,
				    from.len, 100);
	}
}

static void random_redis(void)
{
	test_op_begin(&op, lrand48() % 4, NULL, 0);
	do {
		const struct command *c = &PICK(commands);
		const u32 count = c->arity > 0 ? c->arity : lrand48() % 3 - c->arity;
		struct pbft_slice arg[8] = { c->name };

		for (u32 i = 1; i < count; i++)
			arg[i] = lrand48() % (i + 1) < 2 ? PICK(keys) : PICK(words);
		add_command(arg, count);
	} while (lrand48() % 3 == 0);
}

static struct pbft_slice random_result(void)
{
	struct pbft_read read = { .client = pbft_subclient(101, lrand48() % 2) };
	struct pbft_slice sent;
	struct pbft_result res;
	u64 since;

	if (redis && lrand48() % 4)
		random_redis();
	else
		op.len = random_kv();
	if (lrand48() % 8 == 0)
		op.b[1 + lrand48() % (op.len - 1)] ^= 1 << lrand48() % 8;
	sent = lrand48() % 3 ? encoded() : rq_packed(encoded(), 2);
	read.op = sent.data;
	read.op_len = sent.len;
	if (lrand48() % 2 && pbft_apply_read(rq_store, &read, &res, &since) == 1)
		return (struct pbft_slice){ res.data, res.len };
	return rq_call(read.client, sent);
}

static u64 run(const char *service, u32 variant, long seed)
{
	u64 hash = 0, before;
	u32 refused = 0;

	srand48(seed);
	redis = !strcmp(service, "redis");
	rq_open(service);
	test_set_rules(rq_store, RULES);
	fill(variant);
	before = hash_protected();
	for (u32 i = 0; i < OPERATIONS; i++) {
		const struct pbft_slice result = random_result();

		refused += rq_contains(result, "the role app has no ");
		hash = add_hash(hash, result);
	}
	ok(refused > OPERATIONS / 4 && refused < OPERATIONS * 3 / 4, "%s: some operations are refused", service);
	ok(hash_protected() == before, "%s: no protected key has changed", service);
	return hash;
}

static bool replies(u8 flags, const char *first, const char *second, const char *text)
{
	test_op_begin(&op, flags, NULL, 0);
	test_op_add(&op, first);
	test_op_add(&op, second);
	return rq_contains(rq_call(101, encoded()), text);
}

static void test_redis(void)
{
	const u8 marks[5 + PBFT_REDIS_MARK] = { 1, 0, 0, 0, 'w' };

	ok(replies(0, "get w", "set w/t old", "\"w\"\r\n+OK"), "a pipeline continues after NOPERM");
	ok(replies(PBFT_REDIS_ATOMIC, "set w/t new", "get w", PBFT_DENIED_TEXT) &&
	   replies(0, "ping", "get w/t", "PONG\r\n$3\r\nold"), "a transaction is refused as a whole");
	ok(replies(0, "mset w/t w", "get r/1", "+OK\r\n$1"), "a value is not taken for a key");
	ok(replies(0, "ping", "dbsize", "-NOPERM"), "a count of all keys needs all keys");
	test_op_begin(&op, 0, marks, sizeof(marks));
	ok(rq_contains(rq_call(101, encoded()), PBFT_DENIED_TEXT), "a forged WATCH cannot guess a value");
}

int main(void)
{
	static const char *const services[] = { "kv", "mvcc", "redis" };
	const long seed = getenv("SEED") ? atol(getenv("SEED")) : time(NULL);

	diag("SEED=%ld", seed);
	for (u32 i = 0; i < ARRAY_SIZE(services); i++)
		ok(run(services[i], 0, seed) == run(services[i], 1, seed),
		   "%s: no result depends on a hidden key", services[i]);
	test_redis();
	pbft_store_close(rq_store);
	return done_testing();
}
