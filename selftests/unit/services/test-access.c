// SPDX-License-Identifier: GPL-2.0
/* Roles on the paths around the services: batches, stored results, polls and the read cache. */
#include "../../members/fixture.h"
#include "../requests.h"
#include "../roles.h"
#include "../tap.h"
#include "apply/recent.h"
#include "apply/waiters.h"

#define RULES	"allow a write a\nallow b write b\nassign 101 a\nassign 102 b\nassign 103 a\n"
#define TEXT(s)	((struct pbft_slice){ s, sizeof(s) - 1 })

static struct pbft_cache *cache;
static u32 announced, executed;
static u64 since;

static bool denied(struct pbft_slice result)
{
	return rq_contains(result, PBFT_DENIED_TEXT);
}

static struct pbft_slice get(const char *key)
{
	static u8 op[64];

	return (struct pbft_slice){ op, pbft_kv_get(op, sizeof(op), key, strlen(key)) };
}

static struct pbft_slice range(const char *key)
{
	static u8 op[64];
	struct pbft_kv_writer w = { op, sizeof(op), 0 };

	mvcc_put_bytes(&w, (u8 []){ MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_RANGE, 0 }, 4);
	mvcc_put_range(&w, (struct pbft_slice){ key, strlen(key) }, (struct pbft_slice){ 0 });
	mvcc_put(&w, 0, 8);
	mvcc_put(&w, 0, 4);
	return (struct pbft_slice){ op, w.len };
}

static struct pbft_slice change(const char *steps)
{
	make_change(rq_store->members.now, steps, "12");
	return (struct pbft_slice){ &next_op, next_op_len };
}

static void open_with_rules(const char *service)
{
	rq_open(service);
	test_set_rules(rq_store, RULES);
}

/* Execute an unordered read, and pass its answer to the cache as the module does. */
static struct pbft_slice ask(u32 client, struct pbft_slice op)
{
	const struct pbft_read read = { .client = client, .op = op.data, .op_len = op.len };
	struct pbft_result res;
	const struct pbft_read_answer ans = { .seq = rq_store->head.seq, .res = &res };
	struct pbft_entries entries;

	rq_must(pbft_apply_read(rq_store, &read, &res, &since) != 1);
	entries = pbft_offered_read(rq_store);
	if (pbft_recent_read_tags(rq_store))
		pbft_cache_insert(cache, &read, &ans, pbft_recent_read_tags(rq_store));
	pbft_cache_fill(cache, ans.seq, &entries);
	return (struct pbft_slice){ res.data, res.len };
}

static void order(u32 client, struct pbft_slice op)
{
	struct pbft_entries entries;

	rq_call(client, op);
	entries = pbft_offered_writes(rq_store, rq_store->head.seq);
	pbft_cache_advance(cache, rq_store->head.seq, pbft_recent_changes(rq_store));
	pbft_cache_fill(cache, rq_store->head.seq, &entries);
}

static bool hits(u32 client, struct pbft_slice op)
{
	const struct pbft_read read = { .client = client, .op = op.data, .op_len = op.len };

	return pbft_cache_find(cache, &read, &(struct pbft_read_answer){ 0 });
}

static void test_cache(const char *service, struct pbft_slice (*read)(const char *key))
{
	open_with_rules(service);
	cache = pbft_cache_new(private_key(0));
	rq_must(pbft_offers_enable(rq_store, true));
	order(100, rq_put("b", 1));
	ask(100, read("b"));
	ask(102, read("b"));
	ask(101, read("a"));
	ok(!pbft_recent_read_tags(rq_store), "%s: a released module caches no answer to a role", service);
	ask(103, read("a2"));
	ok(hits(100, read("b")) && hits(102, read("b")) && hits(101, read("a")) &&
	   hits(103, rq_packed(read("a"), 2)), "the clients of a role share cached results");
	ok(!hits(101, read("b")) && !hits(101, rq_packed(read("b"), 2)) && !hits(100, read("a")),
	   "no result passes to another role");
	order(101, rq_put("a", 1));
	ok(hits(101, read("a")) && !hits(101, read("b")), "a write caches its value for its role");
	order(100, change("disallow a a allow a read c"));
	ask(101, read("c"));
	ok(hits(101, read("c")) && !hits(101, read("a")), "a cached result ends with its permission");
	pbft_cache_free(cache);
	cache = NULL;
}

/* These two scopes have the same hash buckets. */
static void test_colliding_scopes(void)
{
	cache = pbft_cache_new(private_key(0));
	for (u32 i = 0; i < 2; i++) {
		const struct pbft_nl_entry e = {
			.client = 100 + i, .op_len = 1, .status = PBFT_ENTRY_SCOPED, .scope = i << 15,
		};
		u8 bytes[sizeof(e) + 1];

		*(u8 *)mempcpy(bytes, &e, sizeof(e)) = 'a' + i;
		pbft_cache_fill(cache, 0, &(struct pbft_entries){ bytes, sizeof(bytes) });
	}
	ok(hits(101, TEXT("b")) && !hits(101, TEXT("a")), "scopes stay apart within a bucket");
	pbft_cache_free(cache);
	cache = NULL;
}

/* With a known hash, a role could track a foreign key by reading one of its own that collides. */
static void test_secret_tags(void)
{
	u16 tags[2][8];

	open_with_rules("kv");
	for (u32 run = 0; run < 2; run++) {
		rq_reopen();
		for (u8 key = 0; key < ARRAY_SIZE(*tags); key++)
			tags[run][key] = pbft_key_tag(rq_store, &key, 1);
	}
	ok(memcmp(tags[0], tags[1], sizeof(*tags)), "the invalidation tags of keys are unpredictable");
}

static void test_changes(void)
{
	open_with_rules("kv");
	ok(!pbft_apply_max_logged_seq(rq_store, 9), "no write is confirmed before its role is checked");
	ask(101, get("a"));
	rq_add(100, change("assign 101 b"));
	ok(!denied(rq_call(101, get("a"))), "a change of the rules does not affect its own batch");
	ok(denied(ask(101, get("a"))) && since == 1, "a refusal is no older than the rules");
	ok(denied(rq_call(101, get("a"))), "the change applies to the next batch");
	rq_tentative = true;
	rq_call(100, change("assign 101 all"));
	rq_tentative = false;
	ok(!denied(ask(101, get("a"))) && since == 3, "a result is no older than its permission");
	rq_must(pbft_tentative_rollback(rq_store));
	ok(denied(ask(101, get("a"))), "a change that is undone grants nothing");
	rq_reopen();
	ok(denied(ask(101, get("a"))), "the rules hold after a restart");
}

/*
 * If the last batch is tentative or not durable, the replica sends a result at once that is older and
 * not timeless. It then names the batch before, and clients compare it with the results of that one.
 */
static void test_latest_events(bool tentative)
{
	u8 put[64], poll[64] = { MVCC_MAGIC, MVCC_OP_EVENTS, 0 };
	struct pbft_kv_writer w = { poll, sizeof(poll), 3 };

	mvcc_put_pos(&w, (struct mvcc_pos){ 2, 0 });
	mvcc_put(&w, 1, 8);
	mvcc_put(&w, 0, 8);
	mvcc_put_range(&w, TEXT("b"), TEXT(""));
	open_with_rules("mvcc");
	ask(101, get("a"));
	rq_call(100, change("assign 101 b"));
	rq_tentative = tentative;
	rq_call(100, (struct pbft_slice){ put, pbft_kv_put(put, sizeof(put), "b", 1, "unsure", 6) });
	rq_tentative = false;
	ok(rq_contains(ask(101, (struct pbft_slice){ poll, w.len }), "unsure") &&
	   (!since || since == rq_store->head.seq),
	   "a role's watch does not pass an event of a %s batch for an older one",
	   tentative ? "tentative" : "committed");
	if (tentative)
		return;
	rq_call(100, change("allow b read c"));
	ask(101, (struct pbft_slice){ poll, w.len });
	ok(since == rq_store->head.seq, "its events are no older than the rules");
}

/*
 * Does @op show the tentative write in a way that makes the replica hold the result back? It sends
 * one at once that is older than the tentative batch, and not timeless.
 */
static bool is_held(u32 client, struct pbft_slice op)
{
	return rq_contains(ask(client, op), "unsure") && (!since || since == rq_store->head.seq);
}

static void check_tentative(u32 client, struct pbft_slice op, bool stream, const char *what)
{
	ok(is_held(client, op) && rq_store->apply->read_streams == stream,
	   "%s %s a role waits for a tentative batch, and %s", what, client == 100 ? "without" : "with",
	   stream ? "continues a stream" : "is no stream");
}

static void write_tentatively(const char *key)
{
	u8 put[64];

	ask(101, get("a"));
	rq_call(100, change("assign 101 b"));
	rq_tentative = true;
	rq_call(100, (struct pbft_slice){ put, pbft_kv_put(put, sizeof(put), key, strlen(key), "unsure", 6) });
	rq_tentative = false;
}

static void test_tentative_events(u32 client)
{
	u8 poll[64] = { MVCC_MAGIC, MVCC_OP_EVENTS, 0 };
	struct pbft_kv_writer w = { poll, sizeof(poll), 3 };

	mvcc_put_pos(&w, (struct mvcc_pos){ 2, 0 });
	mvcc_put(&w, 1, 8);
	mvcc_put(&w, 0, 8);
	mvcc_put_range(&w, TEXT("b"), TEXT(""));
	open_with_rules("mvcc");
	write_tentatively("b");
	check_tentative(client, (struct pbft_slice){ poll, w.len }, true, "a watch");
	check_tentative(client, range("b"), false, "a Range");
	check_tentative(client, rq_packed((struct pbft_slice){ poll, w.len }, 2), true, "a packed poll");
	check_tentative(client, rq_packed(range("b"), 2), false, "a packed Range");
}

static void test_tentative_records(u32 client)
{
	static struct pbft_service_ops service;

	open_with_rules("kv");
	service = *pbft_service_of(rq_store);
	service.publishes = "b/";
	rq_store->service = &service;
	write_tentatively("b/1");
	check_tentative(client, TEXT(PBFT_FOLLOW_MAGIC), true, "follow");
	check_tentative(client, get("b/1"), false, "a get");
}

static void test_reused_id(void)
{
	const struct pbft_deferred_op fetch = { PBFT_DEFERRED_MAGIC, 1 };
	const u32 client = pbft_subclient(104, 127), size = 40000;
	char steps[128];
	u8 op[64];
	struct pbft_slice both = rq_packed(get("x"), 2);

	both.data = memcpy(op, both.data, both.len);
	op[both.len - 1] = 'y';
	open_with_rules("kv");
	rq_call(100, rq_put("x", size));
	rq_call(100, rq_put("y", size + 1));
	ok(rq_call(client, both).len > size, "a client has one result stored, and one deferred");
	rq_call(100, change("revoke 104"));
	for (u32 i = 0; i < 2 * first_file()->cfg.l; i++)
		rq_call(100, rq_echo(0));
	sprintf(steps, "client 104 %s assign 104 a", public_text(500));
	rq_call(100, change(steps));
	rq_add_at(client, 1, 1, both);
	ok(!rq_run().len, "a later client with its id does not get the first");
	ok(!rq_call(client, (struct pbft_slice){ &fetch, sizeof(fetch) }).len, "nor the second");
}

static int announce(const struct pbft_service_ops *s, struct pbft_store *st,
		    const struct pbft_log_head *head, const struct pbft_store_req *const *reqs,
		    u32 count)
{
	announced += count;
	return 0;
}

static int execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	executed++;
	return 0;
}

static void test_custom_service(void)
{
	static const struct pbft_service_ops service = {
		.name = "kv", .publishes = "b/", .begin = announce, .execute = execute,
	};
	const struct pbft_slice follow = TEXT(PBFT_FOLLOW_MAGIC);
	const struct pbft_read poll = { .client = 102, .op = follow.data, .op_len = follow.len };
	struct pbft_waiters waiters;

	open_with_rules("kv");
	rq_store->service = &service;
	rq_call(100, change("allow a read c"));
	ok(denied(rq_call(101, TEXT("clear"))) && denied(rq_call(101, rq_packed(TEXT("buy"), 2))) &&
	   !announced && !executed, "a custom service does not see a refused operation");
	ok(!denied(rq_call(101, TEXT("add"))) && announced == 1 && executed == 1,
	   "it gets one that begins with a writable prefix");
	ok(denied(rq_call(101, follow)) && denied(ask(101, follow)), "follow needs the published prefix");
	pbft_waiters_init(&waiters, rq_store);
	ok(!denied(ask(102, follow)) &&
	   pbft_waiters_add(&waiters, &poll, &(struct pbft_read_answer){ 0 }, U64_MAX, 0),
	   "with that prefix it waits");
	rq_call(100, change("disallow b b"));
	ok(!pbft_waiters_deadline(&waiters), "a change of the rules wakes it");
	pbft_waiters_destroy(&waiters);
}

int main(void)
{
	test_cache("kv", get);
	test_cache("mvcc", range);
	test_colliding_scopes();
	test_secret_tags();
	test_changes();
	test_latest_events(true);
	test_latest_events(false);
	for (u32 client = 100; client <= 101; client++) {
		test_tentative_events(client);
		test_tentative_records(client);
	}
	test_reused_id();
	test_custom_service();
	pbft_store_close(rq_store);
	return done_testing();
}
