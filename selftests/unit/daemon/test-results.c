// SPDX-License-Identifier: GPL-2.0
/* Tests the bounds on the results that the state keeps for clients. */
#include "../requests.h"
#include "../tap.h"
#include "apply/limit.h"
#include "lib/util/clock.h"
#include "store/format.h"
#include "store/state_record.h"

#define HOSTILE	101
#define OTHER	102
#define LARGE	59000
#define LIMIT	(16u << 20)
#define KEY_MAX	(PBFT_RESULTS_TOTAL_MIN / 2)

static void open_store(const char *service)
{
	const u64 limit[sizeof(struct pbft_limit) / sizeof(u64)] = { LIMIT };

	rq_time = 0;
	rq_open(service);
	rq_must(pbft_state_put_numbers(rq_store, PBFT_SESSION_LIMIT, 0, limit, ARRAY_SIZE(limit)));
}

/* Add up the clients' large results in the database itself. */
static u64 stored(void)
{
	MDB_cursor *cur;
	u64 bytes = 0;
	MDB_val k, v;

	rq_must(pbft_store_begin(rq_store));
	rq_must(mdb_cursor_open(rq_store->txn, rq_store->reply, &cur));
	while (!mdb_cursor_get(cur, &k, &v, MDB_NEXT)) {
		const u32 len = v.mv_size - sizeof(struct pbft_reply_rec), id = pbft_be32_get(k.mv_data);

		if (len > PBFT_RESULT_SMALL && id != PBFT_SESSION_LIMIT && id != PBFT_SESSION_HOLDERS)
			bytes += len;
	}
	mdb_cursor_close(cur);
	return bytes;
}

static bool is_counted(void)
{
	return stored() == rq_store->apply->holders.bytes;
}

static void fill_window(u32 client)
{
	for (u32 i = 0; i < PBFT_CLIENT_WINDOW; i++)
		rq_add(client, rq_echo(LARGE));
	rq_run();
}

/* Send request @t of @client again. If it were executed, it would now write a key. */
static bool is_dropped(u32 client, u64 t)
{
	rq_add_at(client, 1, t, rq_put("twice", 1));
	return rq_contains(rq_run(), PBFT_DROPPED_TEXT);
}

static struct pbft_slice fetch(u32 client, u8 index)
{
	const struct pbft_deferred_op op = { PBFT_DEFERRED_MAGIC, index };

	return rq_call(client, (struct pbft_slice){ &op, sizeof(op) });
}

static void test_bounds(void)
{
	open_store("kv");
	rq_call(OTHER, rq_echo(LARGE));
	for (u32 i = 0; i < 4; i++) {
		rq_call(pbft_subclient(HOSTILE, i), rq_packed(rq_echo(LARGE), 64));
		fill_window(pbft_subclient(HOSTILE, i));
	}
	ok(stored() <= KEY_MAX + LARGE + 1 && is_counted(), "a key's sub-clients share one bound");
	ok(is_dropped(HOSTILE, 2) && !rq_store->used, "a repeated operation is not executed again");
	ok(rq_contains(fetch(HOSTILE, 1), PBFT_DROPPED_TEXT), "a dropped deferred result says so too");
	for (u32 key = 200; key < 204; key++)
		fill_window(key);
	ok(stored() <= PBFT_RESULTS_TOTAL_MIN && is_counted(), "all keys together have a bound");
	ok(!is_dropped(OTHER, 1), "a key with few results keeps them");
	ok(is_dropped(200, 1) && !is_dropped(200, 64), "a client loses its oldest result first");
	rq_add_at(200, 2, 1, rq_echo(1));
	rq_call(201, rq_echo(1));
	ok(is_counted(), "the results of an ended session no longer count");
}

static void test_order(void)
{
	const u32 idle = pbft_subclient(OTHER, 1);
	bool complete = true;

	open_store("kv");
	rq_call(idle, rq_echo(LARGE));
	rq_time += 120 * NSEC_PER_SEC;
	rq_call(OTHER, rq_packed(rq_echo(LARGE), 64));
	fill_window(pbft_subclient(OTHER, 2));
	fill_window(pbft_subclient(OTHER, 3));
	ok(is_dropped(idle, 1), "an idle client loses its results first");
	for (u32 i = 1; i < 64; i++)
		complete &= fetch(OTHER, i).len == LARGE + 1;
	ok(complete, "results that await their fetch are dropped last");
	ok(!fetch(OTHER, 1).len && is_counted(), "a fetched result is stored only once");
}

static void test_many_clients(void)
{
	open_store("kv");
	for (u32 i = 0; i < PBFT_HOLDERS_MAX + 2; i++) {
		rq_time += 60 * NSEC_PER_SEC;
		rq_call(1000 + i, rq_echo(PBFT_RESULT_SMALL));
	}
	rq_reopen();
	ok(is_dropped(1001, 1) && !is_dropped(1002, 1) && is_counted(),
	   "in a full table, the client that has been idle longest makes room");
}

static void test_limit(const char *service)
{
	open_store(service);
	fill_window(HOSTILE);
	rq_store->used = LIMIT - LIMIT / PBFT_RESULTS_SHARE - 1500;
	ok(rq_call(OTHER, rq_put("a", 1000)).len == 1, "%s: results take only their share", service);
	ok(rq_call(OTHER, rq_put("b", 1000)).len == 2, "they count towards the store's limit");
	ok(pbft_quota_safe_seq(rq_store, 1000) == rq_store->head.seq, "no batch is promised their space");
}

static void test_upgrade(void)
{
	open_store("kv");
	rq_must(pbft_store_enable_version(rq_store, 0));
	for (u32 i = 0; i < 3; i++)
		fill_window(pbft_subclient(HOSTILE, i));
	ok(stored() == 3 * 64 * (LARGE + 1), "before version 3, nothing is dropped");
	rq_must(pbft_store_enable_version(rq_store, PBFT_CLUSTER_VERSION_MAX));
	for (u32 i = 0; i < 3; i++)
		rq_call(pbft_subclient(HOSTILE, i), rq_echo(LARGE));
	ok(is_counted(), "older results count once their client stores another");
}

/* Return the state's digest after some batches, with rollbacks and restarts if @disturbed. */
static struct pbft_digest digest_after(bool disturbed)
{
	struct pbft_digest root;

	open_store("kv");
	for (u32 i = 0; i < 4; i++) {
		if (disturbed && i == 2) {
			rq_tentative = true;
			fill_window(pbft_subclient(HOSTILE, 9));
			rq_tentative = false;
			rq_must(pbft_tentative_rollback(rq_store));
		}
		if (disturbed && i == 3)
			rq_reopen();
		fill_window(pbft_subclient(HOSTILE, i));
	}
	rq_must(pbft_store_checkpoint(rq_store, &root));
	return root;
}

int main(void)
{
	const struct pbft_digest plain = digest_after(false), disturbed = digest_after(true);

	ok(pbft_digest_eq(&plain, &disturbed), "a rollback or restart does not change what is dropped");
	test_bounds();
	test_order();
	test_many_clients();
	test_limit("kv");
	test_limit("mvcc");
	test_upgrade();
	pbft_store_close(rq_store);
	return done_testing();
}
