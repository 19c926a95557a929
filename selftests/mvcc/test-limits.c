// SPDX-License-Identifier: GPL-2.0
/*
 * Tests of the service mvcc at its limits: large data, a full store, and the bound on the work in
 * one batch. Also tests clients that use the plain key-value operations.
 */
#include <stdlib.h>

#include "../unit/tap.h"
#include "direct.h"
#include "libpbft/mvcc/priv.h"
#include "store/format.h"

#define OTHER	101	/* id of a client that sends raw operations, bypassing the library */
#define ALL	.key = { "", 1 }, .end = { "", 1 }

static u8 bytes[PBFT_MVCC_REQUEST_MAX];

static void count_done(void *arg, int err, struct pbft_mvcc_response *res)
{
	*(int *)arg += err ? 1000000 : 1;
	pbft_mvcc_response_free(res);
}

/* Put @count keys named @prefix and a number, all outstanding at once. */
static bool fill(const char *prefix, u32 count, u32 vlen, s64 lease)
{
	int done = 0;
	char key[32];

	for (u32 i = 0; i < count; i++) {
		const struct pbft_mvcc_request rq = {
			PBFT_MVCC_PUT, .key = { key, sprintf(key, "%s%06u", prefix, i) },
			.value = { bytes + i % 1000, vlen }, .lease = lease,
		};

		pbft_mvcc_submit(direct.m, &rq, 0, count_done, &done);
	}
	while (done < (int)count)
		pbft_mvcc_poll(direct.m, U64_MAX);
	return done == (int)count;
}

static bool is_value(const struct pbft_mvcc_kv *kv, const u8 *value, size_t len)
{
	return kv->value.len == len && !memcmp(kv->value.data, value, len) &&
	       !((const u8 *)kv->value.data)[len];
}

static void large_requests(void)
{
	struct pbft_mvcc_request puts[128];
	const struct pbft_slice most = { bytes, PBFT_MVCC_VALUE_MAX };
	const struct pbft_slice key = { bytes, PBFT_MVCC_LONG_KEY_MAX };
	bool right;
	s64 before;

	direct_open(1u << 30);
	ok(!CALL(PBFT_MVCC_PUT, .key = key, .value = most) && !CALL(PBFT_MVCC_RANGE, .key = key) &&
	   is_value(direct_response->kvs, bytes, most.len), "the largest key and value are stored");
	ok(!CALL(PBFT_MVCC_DELETE, PBFT_MVCC_PREV_KV, .key = key) &&
	   is_value(direct_response->kvs, bytes, most.len),
	   "a deletion returns the largest value as the previous one");
	before = direct_revision();
	ok(CALL(PBFT_MVCC_PUT, .key = key, .value = { bytes, most.len + 1 }) == PBFT_MVCC_TOO_LARGE &&
	   CALL(PBFT_MVCC_PUT, .key = { bytes, key.len + 1 }) == PBFT_MVCC_LONG_KEY &&
	   CALL(PBFT_MVCC_PUT) == PBFT_MVCC_EMPTY_KEY,
	   "an oversized value, an oversized key and an empty key are refused");
	ok(!CALL(PBFT_MVCC_RANGE, .key = { bytes, 5000 }) && !direct_response->count,
	   "a key that is too long to exist is not found");
	for (u32 i = 0; i < ARRAY_SIZE(puts); i++)
		puts[i] = (struct pbft_mvcc_request){
			PBFT_MVCC_PUT, .key = { bytes + i, 8 }, .value = { bytes + i, 12000 },
		};
	puts[127].lease = 99;
	ok(CALL(PBFT_MVCC_TXN, .success = puts, .n_success = 128) == PBFT_MVCC_LEASE_NOT_FOUND &&
	   direct_revision() == before && !CALL(PBFT_MVCC_RANGE, ALL) && !direct_response->count,
	   "a transaction of 1.5 MB that fails at its last put changes nothing");
	puts[127].lease = 0;
	ok(!CALL(PBFT_MVCC_TXN, .success = puts, .n_success = 128) && direct_revision() == before + 1 &&
	   !CALL(PBFT_MVCC_RANGE, ALL) && direct_response->n_kvs == 128,
	   "a transaction of 128 puts takes one revision");
	right = fill("large", 12, 300000, 0) && !GET("large", .end = TEXT("m"));
	for (u32 i = 0; right && i < 12; i++)
		right = is_value(&direct_response->kvs[i], bytes + i, 300000);
	ok(right, "more large requests than upload slots complete");
	pbft_mvcc_set_memory_limit(direct.m, 1000000);
	ok(GET("large", .end = TEXT("m")) == -EFBIG, "a result above the client's memory limit fails");
	direct_close();
}

/* Run a transaction with two branches of @count times @rq, and as many comparisons that hold. */
static int long_txn(struct pbft_mvcc_request rq, u32 count)
{
	static struct pbft_mvcc_request list[PBFT_MVCC_LONG_LIST_MAX + 1];
	static struct pbft_mvcc_compare compares[ARRAY_SIZE(list)];

	for (u32 i = 0; i < count; i++) {
		list[i] = rq;
		list[i].key = (struct pbft_slice){ bytes + i, 8 };
		compares[i] = (struct pbft_mvcc_compare){ .field = PBFT_MVCC_VERSION, .key = TEXT("none") };
	}
	return CALL(PBFT_MVCC_TXN, .compares = compares, .n_compares = count, .success = list,
		    .n_success = count, .failure = list, .n_failure = count);
}

static bool all_have_value(u32 len)
{
	bool right = direct_response->n_responses == PBFT_MVCC_LONG_LIST_MAX;

	for (u32 i = 0; right && i < PBFT_MVCC_LONG_LIST_MAX; i++)
		right = direct_response->responses[i].n_kvs &&
			is_value(direct_response->responses[i].kvs, bytes, len);
	return right;
}

static void long_lists(void)
{
	const struct pbft_mvcc_request put = { PBFT_MVCC_PUT, .value = { bytes, 500 } };
	static struct pbft_mvcc_request gets[PBFT_MVCC_LONG_LIST_MAX];
	struct pbft_mvcc_request halves[2];

	for (u32 i = 0; i < ARRAY_SIZE(gets); i++)
		gets[i] = (struct pbft_mvcc_request){ PBFT_MVCC_RANGE, .key = TEXT("a") };
	halves[0] = (struct pbft_mvcc_request){ PBFT_MVCC_TXN, .success = gets, .n_success = 511 };
	halves[1] = halves[0];
	direct_open(1u << 30);
	ok(!long_txn(put, 1024) && direct_response->revision == 2, "1024 puts take one revision");
	ok(!long_txn(gets[0], 1024) && all_have_value(500), "1024 ranges return their values");
	ok(!long_txn((struct pbft_mvcc_request){ PBFT_MVCC_DELETE, .flags = PBFT_MVCC_PREV_KV }, 1024) &&
	   all_have_value(500), "and 1024 deletions the previous ones");
	ok(long_txn(put, 1025) == PBFT_MVCC_TOO_MANY_OPS, "a list of 1025 is refused");
	ok(!CALL(PBFT_MVCC_TXN, .success = halves, .n_success = 2), "nested branches may run 1024 requests");
	halves[1].n_success++;
	ok(CALL(PBFT_MVCC_TXN, .success = halves, .n_success = 2) == PBFT_MVCC_TOO_MANY_OPS, "but no more");
	direct_close();
}

static u8 code_of(struct pbft_kv_writer *w)
{
	struct mvcc_reader r = direct_execute(OTHER, w->out, w->len);

	return mvcc_get(&r, 1) == MVCC_MAGIC ? mvcc_get(&r, 1) : 255;
}

static u8 upload(u8 opcode, u32 offset, u32 len)
{
	u8 op[PBFT_OP_MAX] = { MVCC_MAGIC, opcode, 0 };
	struct pbft_kv_writer w = { op, sizeof(op), 3 };

	mvcc_put(&w, offset, 4);
	if (len)
		mvcc_put_string(&w, (struct pbft_slice){ bytes, len });
	return code_of(&w);
}

static void raw_operations(void)
{
	u8 op[PBFT_OP_MAX] = { MVCC_MAGIC, MVCC_OP_REQUESTS };
	struct pbft_kv_writer w = { op, sizeof(op), 2 };
	u32 at = 0;

	direct_open(1u << 30);
	for (u32 i = 0; i < 10000; i++)
		mvcc_put_bytes(&w, (u8[]){ PBFT_MVCC_TXN, 0, 0, 1 }, 4);
	ok(code_of(&w) == PBFT_MVCC_TOO_MANY_OPS, "the service refuses a deeply nested transaction");
	ok(!upload(MVCC_OP_UPLOAD, 0, MVCC_PIECE) &&
	   upload(MVCC_OP_UPLOAD, 2 * MVCC_PIECE, 1) == MVCC_NO_UPLOAD &&
	   upload(MVCC_OP_COMMIT, MVCC_PIECE + 1, 0) == MVCC_NO_UPLOAD,
	   "an upload with a gap is refused, and so is the commit of an incomplete one");
	while (!upload(MVCC_OP_UPLOAD, at, MVCC_PIECE))
		at += MVCC_PIECE;
	ok(at <= PBFT_MVCC_REQUEST_MAX && at + MVCC_PIECE > PBFT_MVCC_REQUEST_MAX && direct_revision() == 1,
	   "an upload is bounded, and has no effect");
	direct_run(50 * NSEC_PER_SEC);
	at = direct_records(MVCC_UPLOAD_PIECE);
	direct_run(15 * NSEC_PER_SEC);
	ok(at && !direct_records(MVCC_UPLOAD_PIECE) && !mvcc_needs_ticks(direct.st),
	   "an abandoned upload is dropped after a minute, and the ticks stop");
	direct_close();
}

static void keep_response(void *arg, int err, struct pbft_mvcc_response *res)
{
	*(struct pbft_mvcc_response **)arg = res;
}

static void count_events(void *arg, int err, const struct pbft_mvcc_update *u)
{
	if (u->n_events || err)
		*(size_t *)arg = *(size_t *)arg || err ? SIZE_MAX : u->n_events;
}

static void many_keys(void)
{
	const struct pbft_mvcc_request all = { PBFT_MVCC_RANGE, ALL };
	const u32 most = PBFT_MVCC_KEYS_MAX;
	struct pbft_mvcc_response *res = NULL;
	struct pbft_mvcc_watch *w;
	size_t events = 0;
	int done = 0;
	s64 before;

	direct_open(1u << 30);
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	ok(fill("a", most, 20, 7) && fill("b", most, 20, 0) && fill("c", most, 20, 0) &&
	   direct.ordered < most / 4, "small requests are packed");
	ok(!CALL(PBFT_MVCC_LEASE, PBFT_MVCC_KEYS_ONLY, .lease = 7) && direct_response->n_kvs == most,
	   "all keys of a large lease are listed");
	ok(!CALL(PBFT_MVCC_RANGE, ALL, .limit = 3) && direct_response->count == 3 * most &&
	   direct_response->more && direct_response->n_kvs == 3, "a range with a limit counts all keys");
	ok(!CALL(PBFT_MVCC_RANGE, PBFT_MVCC_NO_COUNT, ALL, .limit = 3) && direct_response->count == 4 &&
	   direct_response->more && direct_response->n_kvs == 3,
	   "a range with NO_COUNT stops counting after its limit");
	ok(CALL(PBFT_MVCC_RANGE, MVCC_CONTENDERS, ALL) == -EINVAL, "a private flag is refused");
	before = direct_revision();

	pbft_mvcc_watch_open(&w, direct.m, TEXT("b"), TEXT("c"), before + 1, PBFT_MVCC_PREV_KV,
			     count_events, &events);
	pbft_mvcc_submit(direct.m, &all, 0, keep_response, &res);
	pbft_mvcc_poll(direct.m, 0);
	direct.largest_batch = 0;
	for (const char *p = "abc"; *p; p++) {
		const struct pbft_mvcc_request rq = {
			PBFT_MVCC_DELETE, .key = { p, 1 }, .end = { (char[]){ *p + 1 }, 1 },
		};

		pbft_mvcc_submit(direct.m, &rq, 0, count_done, &done);
	}
	direct_run(NSEC_PER_SEC);
	ok(done == 3 && direct_revision() == before + 3, "three of the largest deletions succeed");
	ok(direct.largest_batch < 2 * most * MVCC_WRITE,
	   "three of the largest deletions are spread over several batches");
	ok(res && res->n_kvs == 3 * most && res->revision == before &&
	   is_value(&res->kvs[2 * most + 5], bytes + 5, 20),
	   "a range that is read during deletions stays at its revision");
	ok(events == most, "a watch gets all events of the largest deletion in one update");
	pbft_mvcc_response_free(res);
	pbft_mvcc_watch_close(w);
	direct_close();
}

static void full_store(void)
{
	u32 count = 0;
	char key[16];
	s64 before;

	direct_open(200000);
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 5);
	do
		sprintf(key, "%u", count++);
	while (!PUT(key, "", .lease = count % 2 * 7));
	before = direct_revision();
	ok(PUT(key, "") == PBFT_MVCC_NO_SPACE && direct.st->used <= 200000 && direct.st->used > 199000,
	   "puts are refused at the store's limit");
	ok(CALL(PBFT_MVCC_PUT, .key = TEXT("k"), .value = { bytes, 500000 }) == PBFT_MVCC_NO_SPACE &&
	   !direct_records(MVCC_UPLOAD_PIECE), "uploads are refused at the store's limit");
	direct_run(7 * NSEC_PER_SEC);
	ok(direct_revision() == before + 1, "a lease expires in a full store");
	ok(!CALL(PBFT_MVCC_DELETE, ALL) && direct_response->count == (count - 1) / 2 &&
	   direct.st->used > 200000,
	   "keys can be deleted in a full store, although that adds events");
	CALL(PBFT_MVCC_COMPACT, .revision = before + 2);
	direct_run(13 * NSEC_PER_SEC);
	ok(!PUT(key, ""), "compaction frees the space");
	direct_close();
}

/*
 * Rewrite the same keys and compact, again and again. The store must not grow, so the purging of
 * compacted history must keep pace with the writes.
 */
static void steady_size(void)
{
	u64 size[2];

	direct_open(1u << 30);
	for (u32 round = 0; round < 2; round++) {
		for (u32 i = 0; i < 3; i++) {
			fill("k", 3000, 100, 0);
			CALL(PBFT_MVCC_COMPACT, .revision = direct_revision());
			for (u64 clock = 0, end = direct_tick(0, 0) + 10000; clock < end;) {
				direct_tick(0, U64_MAX);
				clock = direct_tick(1, U64_MAX);
			}
		}
		size[round] = direct.st->used;
	}
	ok(size[1] <= size[0] + size[0] / 20, "the size is steady under continuous compaction");
	direct_close();
}

#define PLAIN(encoder, ...)	direct_execute(OTHER, op, encoder(op, sizeof(op), __VA_ARGS__))

static bool result_is(struct mvcc_reader r, const char *result, size_t len)
{
	return r.left == len && !memcmp(r.p, result, len);
}

#define RESULT_IS(r, s)		result_is(r, s, sizeof(s) - 1)

static void plain_clients(void)
{
	static u8 op[PBFT_OP_MAX];
	struct mvcc_reader r;

	direct_open(1u << 30);
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	PUT("a", "leased", .lease = 7);
	ok(RESULT_IS(PLAIN(pbft_kv_put, "a", 1, "1", 1), "\0") && !GET("a") &&
	   direct_response->kvs->version == 2 && direct_response->kvs->mod_revision == 3 &&
	   !direct_response->kvs->lease, "a plain PUT takes a revision, and detaches the lease");
	ok(RESULT_IS(PLAIN(pbft_kv_cas, "a", 1, "2", 1, true, "3", 1), "\2\1\1\0\0\0001") &&
	   RESULT_IS(PLAIN(pbft_kv_cas, "a", 1, "", 0, false, "3", 1), "\2\1\1\0\0\0001") &&
	   RESULT_IS(PLAIN(pbft_kv_cas, "b", 1, "", 0, true, "3", 1), "\2\0") && direct_revision() == 3 &&
	   RESULT_IS(PLAIN(pbft_kv_cas, "a", 1, "1", 1, true, "2", 1), "\0") &&
	   RESULT_IS(PLAIN(pbft_kv_cas, "b", 1, "", 0, false, "3", 1), "\0"),
	   "a plain CAS writes only if its comparison holds");
	ok(RESULT_IS(PLAIN(pbft_kv_delete, "b", 1), "\0") && RESULT_IS(PLAIN(pbft_kv_delete, "b", 1), "\1") &&
	   RESULT_IS(PLAIN(pbft_kv_get, "b", 1), "\1") && direct_revision() == 6, "DELETE deletes once");
	ok(RESULT_IS(PLAIN(pbft_kv_list, "", 0, "", 0, 9), "\0\0\1\0\0\0a\1\0\0\0002"),
	   "LIST omits deleted keys");
	PLAIN(pbft_kv_put, "c", 1, bytes, PBFT_KV_VALUE_MAX);
	r = PLAIN(pbft_kv_get, "c", 1);
	ok(r.left == 5 + PBFT_KV_VALUE_MAX && !memcmp(r.p + 5, bytes, PBFT_KV_VALUE_MAX),
	   "the largest plain value is returned");
	CALL(PBFT_MVCC_PUT, .key = TEXT("b"), .value = { bytes, PBFT_KV_VALUE_MAX + 1 });
	ok(RESULT_IS(PLAIN(pbft_kv_get, "b", 1), "\3\5"),
	   "a plain GET of a larger value is refused with the reason");
	ok(RESULT_IS(PLAIN(pbft_kv_list, "", 0, "", 0, 9), "\0\1\1\0\0\0a\1\0\0\0002") &&
	   RESULT_IS(PLAIN(pbft_kv_list, "", 0, "a", 1, 9), "\3\5"),
	   "a plain LIST stops with an error at a value that is too large");
	direct_close();
}

/*
 * Use up a client's budget in every batch with LISTs that scan many deleted keys. A further LIST must
 * be refused, but leases must still expire in time.
 */
static void overload(void)
{
	static u8 op[PBFT_OP_MAX], list[64];

	direct_open(1u << 30);
	/* A LIST meets only keys that were deleted before version 7. */
	pbft_store_enable_version(direct.st, 6);
	fill("a", 9000, 1, 0);
	fill("b", 9000, 1, 0);
	CALL(PBFT_MVCC_DELETE, .key = TEXT("a"), .end = TEXT("b"));
	CALL(PBFT_MVCC_DELETE, .key = TEXT("b"), .end = TEXT("c"));
	pbft_store_enable_version(direct.st, PBFT_CLUSTER_VERSION_MAX);
	ok(RESULT_IS(PLAIN(pbft_kv_list, "", 0, "", 0, 9), "\0\0"), "LIST skips many deleted keys");
	direct.load = (struct pbft_slice){ list, pbft_kv_list(list, sizeof(list), "", 0, "", 0, 9) };
	direct.load_count = 16;
	ok(RESULT_IS(direct_execute(DIRECT_LOADER, list, direct.load.len), "\3\5"),
	   "LIST is refused when its client's budget is used up");
	ok(RESULT_IS(PLAIN(pbft_kv_list, "", 0, "", 0, 9), "\0\0"), "another client's LIST is not");
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 2);
	direct_run(3 * NSEC_PER_SEC);
	ok(!direct_records(MVCC_LEASE), "a lease expires in time although every batch is full");
	direct.load_count = 0;
	direct_close();
}

static void count_large_events(void *arg, int err, const struct pbft_mvcc_update *u)
{
	*(int *)arg += err ? 1000000 : u->n_events;
}

static void large_history(void)
{
	struct pbft_mvcc_watch *w;
	int events = 0;

	direct_open(1u << 30);
	fill("h", 24, 1000000, 0);
	pbft_mvcc_set_memory_limit(direct.m, 20 << 20);
	pbft_mvcc_watch_open(&w, direct.m, TEXT("h"), TEXT("i"), 1, 0, count_large_events, &events);
	while (events < 24)
		pbft_mvcc_poll(direct.m, U64_MAX);
	ok(events == 24, "a watch catches up on 24 MB of large values with 20 MiB of memory");
	pbft_mvcc_watch_close(w);
	direct_close();
}

#define RANGES	40

/* Read RANGES keys of fill() at once, each of them twice. Return whether all values are right. */
static bool read_each(const char *prefix, u32 vlen)
{
	struct pbft_mvcc_response *res[RANGES] = { 0 };
	bool right = true;
	char key[32];

	direct.ordered = 0;
	direct.reads = 0;
	direct.packed_reads = 0;
	for (u32 i = 0; i < RANGES; i++) {
		const struct pbft_mvcc_request rq = {
			PBFT_MVCC_RANGE, .key = { key, sprintf(key, "%s%06u", prefix, i / 2) },
		};

		pbft_mvcc_submit(direct.m, &rq, 0, keep_response, &res[i]);
	}
	for (u32 i = 0; i < RANGES; i++) {
		while (!res[i])
			pbft_mvcc_poll(direct.m, U64_MAX);
		right &= res[i]->n_kvs == 1 && is_value(res[i]->kvs, bytes + i / 2, vlen);
		pbft_mvcc_response_free(res[i]);
	}
	return right;
}

static void packed_ranges(void)
{
	direct_open(1u << 30);
	fill("small", RANGES, 100, 0);
	fill("large", RANGES, 60000, 0);
	ok(read_each("small", 100) && direct.packed_reads == 2 && direct.reads == 2 &&
	   !direct.ordered, "RANGEs of single keys share packed READs");
	ok(read_each("large", 60000) && direct.packed_reads == 2 && !direct.ordered,
	   "those that do not fit into the reply are read again");
	direct.reads_fail = true;
	ok(read_each("small", 100) && direct.packed_reads == 2 && direct.ordered,
	   "they are ordered if the replicas disagree");
	direct.reads_fail = false;
	direct_close();
}

int main(void)
{
	seed_random();
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = random_below(256);
	large_requests();
	long_lists();
	raw_operations();
	many_keys();
	packed_ranges();
	large_history();
	full_store();
	steady_size();
	plain_clients();
	overload();
	return done_testing();
}
