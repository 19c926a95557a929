// SPDX-License-Identifier: GPL-2.0
/* Tests long keys and large deletions at their real limits. test-model.c tests them at random. */
#include "../unit/roles.h"
#include "../unit/tap.h"
#include "direct.h"
#include "store/format.h"

#define RAW		101	/* id of a client that bypasses the library */
#define MANY		(PBFT_MVCC_KEYS_MAX + 2000)
#define RANGE(k, e)	.key = TEXT(k), .end = TEXT(e)
#define LONG(len)	((struct pbft_slice){ bytes, len })

static u8 bytes[PBFT_MVCC_VALUE_MAX];

/* Put @count keys of @len bytes, which begin with @letter and a number. */
static void fill(char letter, u32 count, u32 len, s64 lease)
{
	static char key[PBFT_MVCC_LIST_MAX][PBFT_MVCC_LONG_KEY_MAX];
	struct pbft_mvcc_request put[PBFT_MVCC_LIST_MAX];

	while (count) {
		u32 n;

		for (n = 0; count && n < ARRAY_SIZE(put); n++) {
			sprintf(key[n], "%c%06u", letter, --count);
			put[n] = (struct pbft_mvcc_request){
				PBFT_MVCC_PUT, .key = { key[n], len }, .lease = lease,
			};
		}
		CALL(PBFT_MVCC_TXN, .success = put, .n_success = n);
	}
}

static s64 count_at(const char *key, const char *end, s64 revision)
{
	return CALL(PBFT_MVCC_RANGE, PBFT_MVCC_COUNT_ONLY, RANGE(key, end), .revision = revision) ? -1 :
	       direct_response->count;
}

static s64 keys_of(s64 lease)
{
	return CALL(PBFT_MVCC_LEASE, PBFT_MVCC_KEYS_ONLY, .lease = lease) ? -1 :
	       (s64)direct_response->n_kvs;
}

/* Delete a range as released clients do, and return the request's code. */
static u8 raw_delete(struct pbft_slice key, struct pbft_slice end)
{
	u8 op[2048] = { MVCC_MAGIC, MVCC_OP_REQUESTS, PBFT_MVCC_DELETE };
	struct pbft_kv_writer w = { op, sizeof(op), 4 };

	mvcc_put_range(&w, key, end);
	return direct_execute(RAW, op, w.len).p[6];
}

static void finish_deletion(void)
{
	for (u32 i = 0; i < 10000 && direct_records(MVCC_DELETION); i++)
		direct_tick(i % 4, 0);
	direct.ticking = true;
	direct_run(NSEC_PER_SEC);
}

static void long_keys(void)
{
	const struct pbft_slice longest = LONG(PBFT_MVCC_LONG_KEY_MAX);
	struct pbft_slice key, end;
	struct direct_watch w;
	u8 buf[MVCC_BOUND_MAX];

	direct_open(1ull << 32);
	direct_watch(&w, LONG(600), TEXT(""), 0);
	PUT("z", "");
	ok(!raw_delete(LONG(501), TEXT("")), "a truncated key is accepted while no long key is like it");
	ok(!CALL(PBFT_MVCC_PUT, .key = longest, .value = LONG(sizeof(bytes))) &&
	   !CALL(PBFT_MVCC_RANGE, .key = longest) &&
	   !mvcc_cmp(direct_response->kvs->value, LONG(sizeof(bytes))) && !pbft_store_verify(direct.st),
	   "the longest key holds the largest value");
	ok(CALL(PBFT_MVCC_PUT, .key = LONG(longest.len + 1)) == PBFT_MVCC_LONG_KEY &&
	   !CALL(PBFT_MVCC_DELETE, .key = LONG(9000)) && !direct_response->count,
	   "a longer key is refused, and is not mistaken for the longest");
	CALL(PBFT_MVCC_PUT, .key = LONG(501));
	direct_run(NSEC_PER_SEC / 10);
	CALL(PBFT_MVCC_PUT, .key = LONG(600));
	direct_run(NSEC_PER_SEC / 10);
	ok(w.events == 1 && !w.err, "a watch of a long key is woken, and gets only its key");
	ok(raw_delete(LONG(501), TEXT("")) == PBFT_MVCC_LONG_KEY &&
	   raw_delete(TEXT("a"), LONG(501)) == PBFT_MVCC_LONG_KEY && count_at("a", "z", 0) == 3,
	   "a released client's truncated bounds delete no other keys");
	pbft_mvcc_prefix(LONG(600), &key, &end, buf);
	ok(!CALL(PBFT_MVCC_DELETE, .key = key, .end = end) && !direct_response->count,
	   "pbft_mvcc_prefix() gives an empty range for a prefix that exceeds its buffer");
	pbft_mvcc_long_prefix(LONG(600), &key, &end, buf);
	ok(!CALL(PBFT_MVCC_DELETE, .key = key, .end = end) && direct_response->count == 2,
	   "pbft_mvcc_long_prefix() gives the range of a long prefix");
	CALL(PBFT_MVCC_GRANT, .lease = -1, .ttl = 1000);
	fill('a', 300, PBFT_MVCC_KEY_MAX, -1);
	fill('b', 1500, longest.len, -1);
	ok(keys_of(-1) == 1800 && !GET("a", .end = TEXT("c")) && direct_response->n_kvs == 1800,
	   "many pages of long keys are listed, each key once");
	pbft_mvcc_watch_close(w.w);
	direct_watch(&w, TEXT("b"), TEXT("c"), 0);
	ok(!CALL(PBFT_MVCC_REVOKE, .lease = -1) && direct_records(MVCC_DELETION) &&
	   !count_at("a", "c", 0), "fewer long keys make a large deletion");
	direct_run(NSEC_PER_SEC);
	finish_deletion();
	ok(w.events == 1500, "a watch waits for the events of a lease's long keys");
	pbft_mvcc_watch_close(w.w);
	fill('b', 4000, longest.len, 0);
	ok(!CALL(PBFT_MVCC_DELETE, RANGE("a", "c")) && direct_response->count == 4000,
	   "a range of many long keys is deleted");
	direct_close();
}

static void plain_operations(void)
{
	u8 op[64];

	ok(*direct_execute(RAW, op, pbft_kv_get(op, sizeof(op), "a009000", 7)).p == PBFT_KV_NOT_FOUND &&
	   direct_execute(RAW, op, pbft_kv_list(op, sizeof(op), "a", 1, "", 0, 9)).left == 2 &&
	   *direct_execute(RAW, op, pbft_kv_delete(op, sizeof(op), "a009001", 7)).p == PBFT_KV_NOT_FOUND,
	   "plain operations do not find the deleted keys");
}

/* Return the batch since which an unordered GET of @key has had its result. */
static u64 unchanged_since(const char *key)
{
	u8 op[64];
	const struct pbft_read read = {
		RAW, false, 1, 1, op, pbft_kv_get(op, sizeof(op), key, strlen(key)),
	};
	struct pbft_result res;
	u64 since = 0;

	pbft_apply_read(direct.st, &read, &res, &since);
	return since;
}

static void large_ranges(void)
{
	struct pbft_mvcc_request both[] = {
		{ PBFT_MVCC_DELETE, RANGE("a", "b") }, { PBFT_MVCC_DELETE, RANGE("b", "d") },
	};
	struct direct_watch w;
	s64 before;

	direct_open(1ull << 32);
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	for (char letter = 'a'; letter <= 'c'; letter++)
		fill(letter, MANY, 7, 0);
	PUT("a005000", "", .lease = 7);
	PUT("z", "", .lease = 7);
	before = direct_revision();
	ok(CALL(PBFT_MVCC_TXN, .success = both, .n_success = 2) == PBFT_MVCC_TOO_MANY_KEYS &&
	   count_at("a", "d", 0) == 3 * MANY, "two large deletions in one transaction are refused");
	direct.ticking = false;
	direct.largest_batch = 0;
	pbft_recent_changes(direct.st);
	ok(!direct_call(both) && direct_response->count == MANY && !count_at("a", "b", 0) &&
	   count_at("a", "b", before) == MANY, "a large deletion takes effect at once, in one revision");
	ok(!pbft_recent_changes(direct.st) && unchanged_since("a009000") == direct.st->head.seq,
	   "it invalidates the cached reads of keys that it has not written yet");
	plain_operations();
	ok(keys_of(7) == 1, "a lease does not list the deleted keys");
	ok(raw_delete(TEXT("b"), TEXT("c")) == MVCC_BUSY && !raw_delete(TEXT("b"), TEXT("b0001")),
	   "a second large deletion has to wait, and a small one does not");
	direct_watch(&w, TEXT("b"), TEXT("c"), before + 1);
	direct_run(NSEC_PER_SEC);
	ok(w.events == 100, "a watch of other keys does not wait");
	pbft_mvcc_watch_close(w.w);
	/* For 2^15 events, this is what the 256 MiB of pbft-etcd are for 2^20. */
	pbft_mvcc_set_memory_limit(direct.m, 8 << 20);
	direct_watch(&w, TEXT("a"), TEXT("b"), before + 1);
	pbft_mvcc_watch_sync(w.w, direct_revision());
	direct_run(NSEC_PER_SEC);
	ok(!w.err, "a watch of the deleted keys stays within its memory");
	CALL(PBFT_MVCC_COMPACT, .revision = before + 2);
	for (u32 i = 0; direct_records(MVCC_DELETION); i++)
		direct_tick(i % 4, U64_MAX);
	finish_deletion();
	ok(w.events == MANY && w.updates == 1, "it then gets all events in one update");
	ok(direct.largest_batch < MANY * MVCC_DELETE / 8, "no batch has done much of the work");
	pbft_mvcc_watch_close(w.w);
	pbft_mvcc_set_memory_limit(direct.m, SIZE_MAX);
	direct_watch(&w, TEXT("b"), TEXT("d"), 0);
	direct.ticking = false;
	direct_run(NSEC_PER_SEC);
	for (u32 i = 0; i < 100; i++)
		direct_tick(i % 4, U64_MAX);
	direct_call(both + 1);
	PUT("z", "");
	CALL(PBFT_MVCC_COMPACT, .revision = direct_revision());
	for (u32 i = 0; i < 50; i++)
		direct_tick(i % 4, U64_MAX);
	finish_deletion();
	ok(w.events == 2 * MANY - 100, "a compaction does not end the watches that have to wait");
	direct_close();
}

static void writes_while_counting(void)
{
	direct_open(1ull << 32);
	fill('a', 2 * MANY, 7, 0);
	direct.ticking = false;
	direct.largest_batch = 0;
	ok(raw_delete(TEXT("a"), TEXT("b")) == MVCC_BUSY && raw_delete(TEXT("a"), TEXT("c")) == MVCC_BUSY &&
	   count_at("a", "b", 0) == 2 * MANY, "a large deletion has no effect while its keys are counted");
	PUT("a", "before the first");
	PUT("a000007", "replaced");
	PUT("a9", "not counted yet");
	PUT("b", "outside");
	CALL(PBFT_MVCC_DELETE, RANGE("a016380", "a016390"));
	raw_delete(TEXT("a"), TEXT("b"));
	raw_delete(TEXT("a"), TEXT("b"));
	PUT("a99", "after the count");
	ok(!CALL(PBFT_MVCC_DELETE, RANGE("a", "b")) && direct_response->count == 2 * MANY + 3 - 10 &&
	   !count_at("a", "b", 0), "it includes the writes in between");
	finish_deletion();
	ok(!count_at("a", "b", 0) && direct.largest_batch < 2 * MANY, "no batch has looked at all keys");
	fill('c', MANY, 7, 0);
	raw_delete(TEXT("c"), TEXT("e"));
	ok(!CALL(PBFT_MVCC_DELETE, RANGE("c", "d")) && direct_response->count == MANY,
	   "a client that gives up delays another large deletion only briefly");
	direct_close();
}

/* Correcting the count of a range must not add to the work of the deletions inside it. */
static void deletions_while_counting(void)
{
	struct pbft_mvcc_request three[] = {
		{ PBFT_MVCC_DELETE, RANGE("a", "b") }, { PBFT_MVCC_DELETE, RANGE("x", "y") },
		{ PBFT_MVCC_DELETE, .key = TEXT("a"), .end = LONG(PBFT_MVCC_LONG_KEY_MAX) },
	};

	direct_open(1ull << 32);
	fill('a', 16000, 7, 0);
	fill('b', 2000, 7, 0);
	fill('x', 1, 7, 0);
	ok(!CALL(PBFT_MVCC_TXN, .success = three, .n_success = 3) && !count_at("a", "y", 0),
	   "a transaction first deletes a part of its large range");
	finish_deletion();
	ok(!count_at("a", "y", 0) && !mvcc_needs_ticks(direct.st), "its deletion ends");
	direct_close();
}

static void large_leases(void)
{
	const u8 grant[18] = { MVCC_MAGIC, PBFT_MVCC_GRANT, 1, [10] = 2 };
	struct direct_watch w;
	s64 before;

	direct_open(1ull << 32);
	direct.ticking = false;
	for (s64 id = 1; id <= 3; id++) {
		CALL(PBFT_MVCC_GRANT, .lease = id, .ttl = 2);
		fill('a' + id - 1, id < 3 ? MANY : 1, 7, id);
	}
	PUT("a005000", "detached");
	PUT("z", "", .lease = 1);
	ok(keys_of(2) == MANY, "a lease holds more than 16384 keys");
	before = direct_revision();
	for (u32 i = 0; i < 100 && !direct_records(MVCC_DELETION); i++)
		direct_tick(i % 4, U64_MAX);
	ok(count_at("a", "b", 0) == 1 && !keys_of(1), "its expiry takes effect at once");
	ok(!count_at("c", "d", 0), "large leases do not delay a small one");
	ok(direct_execute(RAW, grant, sizeof(grant)).p[1] == MVCC_BUSY, "its id is not free yet");
	direct_watch(&w, TEXT("c"), TEXT("d"), before + 1);
	direct_run(NSEC_PER_SEC);
	ok(w.events == 1, "a watch between its keys does not wait");
	pbft_mvcc_watch_close(w.w);
	direct_watch(&w, TEXT("a"), TEXT("c"), before + 1);
	finish_deletion();
	ok(w.events == 2 * MANY - 1 && direct_revision() == before + 3 &&
	   !direct_records(MVCC_ATTACHED) && !mvcc_needs_ticks(direct.st),
	   "each lease ends in one revision, and the ticks stop");
	direct_close();
}

/* ---- nobody waits ------------------------------------------------------------------------- */

static void open_without_ticks(void)
{
	direct_open(1ull << 32);
	direct.ticking = false;
}

/* Without ticks, no deletion here stores more than its first event. */
static void nobody_waits(void)
{
	struct pbft_mvcc_request txn[] = {
		{ PBFT_MVCC_PUT, .key = TEXT("0") }, { PBFT_MVCC_DELETE, RANGE("a", "b") },
		{ PBFT_MVCC_PUT, .key = TEXT("z") },
	};
	struct direct_watch all, one, other, late;
	s64 before;

	open_without_ticks();
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	fill('a', MANY, 7, 7);
	fill('b', MANY, 7, 0);
	PUT("c", "", .lease = 7);
	before = direct_revision();
	direct_watch(&one, TEXT("a009000"), TEXT(""), 0);
	direct_run(NSEC_PER_SEC / 10);
	CALL(PBFT_MVCC_TXN, .success = txn, .n_success = 3);
	direct_run(NSEC_PER_SEC / 100);
	ok(one.events == 1, "a waiting watch gets its event of a large deletion at once");
	direct_watch(&other, TEXT("z"), TEXT(""), 0);
	PUT("a000005", "again");
	PUT("z", "");
	direct_watch(&all, TEXT("0"), TEXT("zz"), before + 1);
	direct_run(NSEC_PER_SEC / 10);
	ok(all.events == MANY + 4 && other.events == 1, "so do a watch of all keys and one of others");
	ok(keys_of(7) == 1, "a lease is listed past its deleted keys");
	ok(!CALL(PBFT_MVCC_DELETE, RANGE("a", "c")) && direct_response->count == MANY + 1,
	   "a second large deletion counts only the keys that the first has left");
	ok(!CALL(PBFT_MVCC_REVOKE, .lease = 7) && !count_at("a", "d", 0) &&
	   direct_records(MVCC_DELETION) == 3, "a large lease ends beside both");
	direct_run(NSEC_PER_SEC / 10);
	ok(all.events == 2 * MANY + 6 && one.events == 1, "each deleted key has one event");
	ok(count_at("a", "d", before + 1) == MANY + 1, "reads in between see the later deletions' keys");
	finish_deletion();
	direct_watch(&late, TEXT("0"), TEXT("zz"), before + 1);
	direct_run(NSEC_PER_SEC);
	ok(late.events == all.events && !direct_records(MVCC_DELETION) && !direct_records(MVCC_ATTACHED),
	   "the ticks store the same events");
	direct_close();
}

static void open_paused(struct direct_watch *w, const char *key, s64 start)
{
	direct_watch_open(w, TEXT(key), TEXT(""), start);
	pbft_mvcc_watch_pause(w->w, true);
}

/* A watch appears while an ordered poll passes over two deletions for one page. */
static void two_unwatched_deletions(void)
{
	struct direct_watch low, high, inside;
	bool complete = true;
	s64 before;

	open_without_ticks();
	fill('m', MANY, 7, 0);
	fill('p', MANY, 7, 0);
	before = direct_revision();
	direct.ticking = false;
	CALL(PBFT_MVCC_DELETE, RANGE("m", "n"));
	CALL(PBFT_MVCC_DELETE, RANGE("p", "q"));
	PUT("z", "");
	direct.reads_fail = true;
	for (u32 trips = 0; trips < 12; trips++) {
		open_paused(&inside, "m017000", before + 1);
		open_paused(&low, "a", before + 1);
		open_paused(&high, "z", before + 1);
		direct_run(NSEC_PER_SEC);
		pbft_mvcc_watch_pause(low.w, false);
		pbft_mvcc_watch_pause(high.w, false);
		for (u32 i = 0; i < trips; i++)
			pbft_mvcc_poll(direct.m, 0);
		pbft_mvcc_watch_pause(inside.w, false);
		direct_run(NSEC_PER_SEC);
		complete &= inside.events == 1 && high.events == 1;
		pbft_mvcc_watch_close(low.w);
		pbft_mvcc_watch_close(high.w);
		pbft_mvcc_watch_close(inside.w);
	}
	ok(complete, "a resumed watch misses no event of the first of two deletions");
	direct_close();
}

/* A watch appears after each number of round trips, while a poll passes over its deleted keys. */
static void unwatched_deletion(void)
{
	struct direct_watch low, high, inside;
	bool complete = true;
	s64 before;
	u64 reads;

	open_without_ticks();
	fill('m', MANY, 7, 0);
	before = direct_revision();
	direct_watch(&low, TEXT("a"), TEXT(""), 0);
	direct_watch(&high, TEXT("z"), TEXT(""), 0);
	open_paused(&inside, "m017000", 0);
	direct_run(NSEC_PER_SEC);
	reads = direct.reads;
	CALL(PBFT_MVCC_DELETE, RANGE("m", "n"));
	PUT("z", "");
	direct_run(NSEC_PER_SEC / 10);
	ok(high.events == 1 && direct.reads - reads < 10, "nobody lists deleted keys that nobody watches");
	/* Each read then takes two round trips, which are one call of pbft_mvcc_poll(). */
	direct.reads_fail = true;
	for (u32 trips = 0; trips < 8; trips++) {
		pbft_mvcc_watch_close(low.w);
		pbft_mvcc_watch_close(high.w);
		pbft_mvcc_watch_close(inside.w);
		open_paused(&inside, "m017000", before + 1);
		open_paused(&low, "a", before + 1);
		open_paused(&high, "z", before + 1);
		direct_run(NSEC_PER_SEC);
		pbft_mvcc_watch_pause(low.w, false);
		pbft_mvcc_watch_pause(high.w, false);
		for (u32 i = 0; i < trips; i++)
			pbft_mvcc_poll(direct.m, 0);
		pbft_mvcc_watch_pause(inside.w, false);
		direct_run(NSEC_PER_SEC / 10);
		complete &= inside.events == 1 && high.events == 1;
	}
	direct.reads_fail = false;
	ok(complete, "a watch that is resumed meanwhile misses no event");
	pbft_mvcc_watch_close(low.w);
	pbft_mvcc_watch_close(high.w);
	pbft_mvcc_watch_close(inside.w);

	test_set_rules(direct.st, "allow r read m001\nallow r read m016\nassign 100 r\n");
	direct_execute(RAW, "", 1);
	open_paused(&low, "m001999", before + 1);
	direct_watch(&high, TEXT("m016"), TEXT("m017"), before + 1);
	pbft_mvcc_watch_pause(low.w, false);
	direct_run(NSEC_PER_SEC);
	ok(low.events == 1 && high.events == 1000, "a role gets the deleted keys that it may read");
	direct_close();
}

/* Long keys make a deletion large with few of them, and fill a cursor. */
static void long_lease(void)
{
	enum { KEYS = 1500 };
	struct direct_watch w;

	open_without_ticks();
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 1000);
	fill('a', KEYS, PBFT_MVCC_LONG_KEY_MAX, 1);
	direct_watch(&w, TEXT("a"), TEXT("b"), 0);
	CALL(PBFT_MVCC_REVOKE, .lease = 1);
	direct_run(NSEC_PER_SEC / 10);
	ok(direct_records(MVCC_DELETION) && w.events == KEYS,
	   "a watch gets the long keys of a large lease at once");
	direct_close();
}

static void switch_while_counting(void)
{
	direct_open(1ull << 32);
	pbft_store_enable_version(direct.st, 3);
	direct.ticking = false;
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	fill('a', MANY, 7, 7);
	raw_delete(TEXT("a"), TEXT("b"));
	raw_delete(TEXT("a"), TEXT("b"));
	CALL(PBFT_MVCC_REVOKE, .lease = 7);
	pbft_store_enable_version(direct.st, PBFT_CLUSTER_VERSION_MAX);
	ok(!CALL(PBFT_MVCC_DELETE, RANGE("a", "b")) && !direct_response->count,
	   "a count from before version 4 is not trusted");
	direct_close();
}

/* pbft-convert replays old journals by these rules. */
static void old_versions(void)
{
	const u8 nothing[] = { MVCC_MAGIC_LONG, MVCC_OP_REQUESTS };
	const u8 revoke[10] = { MVCC_MAGIC, PBFT_MVCC_REVOKE, 7 };

	open_without_ticks();
	pbft_store_enable_version(direct.st, 2);
	ok(direct_execute(RAW, nothing, sizeof(nothing)).p[0] != MVCC_MAGIC,
	   "version 2 does not know the operations with long keys");
	pbft_store_enable_version(direct.st, 3);
	ok(direct_execute(RAW, nothing, sizeof(nothing)).p[0] == MVCC_MAGIC, "version 3 does");
	CALL(PBFT_MVCC_GRANT, .lease = 7, .ttl = 1000);
	fill('a', MANY, 7, 0);
	fill('b', MANY, 7, 7);
	for (u32 i = 0; i < 100 && !direct_records(MVCC_DELETION); i++)
		raw_delete(TEXT("a"), TEXT("b"));
	ok(direct_execute(RAW, revoke, sizeof(revoke)).p[1] == MVCC_BUSY && keys_of(7) == MANY,
	   "there a large lease waits for the large deletion before it");
	direct_close();
}

static void restored_revisions(void)
{
	s64 revision[2];

	for (u32 i = 0; i < 2; i++) {
		direct_open(1ull << 32);
		direct.agreed = (2713910400 + i) * NSEC_PER_SEC;	/* the start of 2056 */
		direct_restore();
		PUT("a", "");
		revision[i] = direct_revision();
		direct_close();
	}
	ok(revision[1] < 100000000000000 && revision[1] == revision[0] + 100000,
	   "revisions after a restore have 14 digits, and pass those of an earlier restore");
}

int main(void)
{
	memset(bytes, 'k', sizeof(bytes));
	long_keys();
	large_ranges();
	writes_while_counting();
	deletions_while_counting();
	large_leases();
	nobody_waits();
	unwatched_deletion();
	two_unwatched_deletions();
	long_lease();
	switch_while_counting();
	old_versions();
	restored_revisions();
	return done_testing();
}
