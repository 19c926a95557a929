// SPDX-License-Identifier: GPL-2.0
/*
 * Tests that large lists and watches, many leases and many watches of mvcc take few round trips.
 * The mock answers all reads in flight at once.
 */
#include "../unit/tap.h"
#include "direct.h"
#include "libpbft/client_priv.h"
#include "libpbft/mvcc/priv.h"

#define OTHER		101
#define ROUND_TRIP	100000		/* of the mock, in ns */
#define ALL		.key = TEXT("k"), .end = TEXT("l")

static u8 bytes[PBFT_MVCC_VALUE_MAX + 10000];
static u32 answered, failed;
static u64 began;

static void begin_counting(void)
{
	began = fake_now;
	direct.reads = 0;
	direct.ordered = 0;
	answered = 0;
	failed = 0;
}

static u64 round_trips(void)
{
	return (fake_now - began) / ROUND_TRIP;
}

static void count_answer(void *arg, int err, struct pbft_mvcc_response *res)
{
	answered++;
	failed += !!err;
	pbft_mvcc_response_free(res);
}

static void submit(struct pbft_mvcc_request rq)
{
	pbft_mvcc_submit(direct.m, &rq, 0, count_answer, NULL);
}

static void await_answers(u32 count)
{
	while (answered < count)
		pbft_mvcc_poll(direct.m, U64_MAX);
}

static struct pbft_slice key_of(char prefix, u32 i)
{
	static char key[16];

	return (struct pbft_slice){ key, sprintf(key, "%c%05u", prefix, i) };
}

/* The value of key i begins at bytes[i]. */
static void fill(char prefix, u32 keys, u32 size)
{
	answered = 0;
	for (u32 i = 0; i < keys; i++)
		submit((struct pbft_mvcc_request){
			PBFT_MVCC_PUT, .key = key_of(prefix, i), .value = { bytes + i % 10000, size },
		});
	await_answers(keys);
}

/* Has the response the keys from number @first on, each with its value? */
static bool has_keys(u32 first, u32 size)
{
	for (u32 i = 0; i < direct_response->n_kvs; i++) {
		const struct pbft_mvcc_kv *kv = &direct_response->kvs[i];

		if (mvcc_cmp(kv->key, key_of('k', first + i)) || ((const u8 *)kv->value.data)[size] ||
		    mvcc_cmp(kv->value, (struct pbft_slice){ bytes + (first + i) % 10000, size }))
			return false;
	}
	return true;
}

/* Read all keys in pages at one revision, as Kubernetes does. Return the pages, or 0 if any is wrong. */
static u32 list_in_pages(u32 keys, u32 size, u32 limit)
{
	struct pbft_mvcc_request rq = { PBFT_MVCC_RANGE, ALL, .limit = limit };
	u32 pages = 0;
	char next[16];

	for (u32 got = 0; got < keys; pages++) {
		if (direct_call(&rq) || !direct_response->n_kvs || !has_keys(got, size) ||
		    direct_response->count != keys - got)
			return 0;
		got += direct_response->n_kvs;
		if (direct_response->more != (got < keys))
			return 0;
		rq.revision = rq.revision ?: direct_response->revision;
		rq.key = (struct pbft_slice){ next, sprintf(next, "k%05u", got - 1) + 1 };
	}
	return pages;
}

/* ---- lists ------------------------------------------------------------------------------ */

static void test_lists(void)
{
	direct_open(1ull << 32);
	fill('k', 2000, 4096);
	begin_counting();
	ok(list_in_pages(2000, 4096, 0) && round_trips() < 45 && direct.reads < 155,
	   "a list reads the values in parallel");
	begin_counting();
	ok(!CALL(PBFT_MVCC_RANGE, ALL, .limit = 10) && has_keys(0, 4096) && direct.reads == 1,
	   "a list that fits in one reply takes one read");
	direct.order_reads = true;
	ok(list_in_pages(2000, 4096, 700) == 3, "ordered reads give the same list");
	direct.order_reads = false;
	direct_close();
}

static void test_sizes(void)
{
	static const u32 sizes[] = {
		MVCC_INLINE, MVCC_INLINE + 1, 700, MVCC_PIECE, MVCC_PIECE + 1, PBFT_MVCC_VALUE_MAX,
	};
	bool right = true;

	direct_open(1ull << 32);
	for (u32 i = 0; i < ARRAY_SIZE(sizes); i++) {
		const u32 keys = 2 + 300000 / sizes[i];

		CALL(PBFT_MVCC_DELETE, ALL);
		fill('k', keys, sizes[i]);
		for (u32 window = 16 * 1024; window < 4 << 20; window *= 7) {
			direct.client->flow.bulk.bytes = window;
			right &= !!list_in_pages(keys, sizes[i], 0);
		}
	}
	ok(right, "values of each size arrive whole, however the window cuts them");
	direct_close();
}

static bool same_lists(const struct pbft_mvcc_response *a, const struct pbft_mvcc_response *b)
{
	bool same = a->n_kvs == b->n_kvs && a->count == b->count && a->more == b->more;

	for (size_t i = 0; same && i < a->n_kvs; i++)
		same = !mvcc_cmp(a->kvs[i].key, b->kvs[i].key) &&
		       !mvcc_cmp(a->kvs[i].value, b->kvs[i].value) &&
		       a->kvs[i].mod_revision == b->kvs[i].mod_revision;
	return same;
}

/* Change random keys: some are long, some large, and a few deletions take a thousand keys. */
static void change_at_random(u32 count)
{
	static char key[PBFT_MVCC_LONG_KEY_MAX], end[8];

	memset(key, 'x', sizeof(key));
	while (count--) {
		const u32 i = random_below(30000), len = sprintf(key, "k%05u", i);
		const struct pbft_slice k = { key, random_below(20) ? len : len + random_below(4000) };
		const struct pbft_slice v = { bytes + i, random_below(random_below(10) ? 200 : 9000) };

		if (random_below(3000))
			CALL(PBFT_MVCC_PUT, .key = k, .value = v);
		else
			CALL(PBFT_MVCC_DELETE, .key = k, .end = { end, sprintf(end, "k%05u", i + 1000) });
	}
}

static void test_splits(void)
{
	static const u32 flags[] = { 0, PBFT_MVCC_KEYS_ONLY, PBFT_MVCC_NO_COUNT };
	struct pbft_mvcc_response *split;
	bool same = true;

	direct_open(1ull << 32);
	fill('k', 30000, 100);
	direct.client->flow.bulk.bytes = 2 << 20;
	begin_counting();
	ok(list_in_pages(30000, 100, 0) && round_trips() < 20, "80 pages of small values are read many at once");
	direct.read_bytes = 0;
	ok(!CALL(PBFT_MVCC_RANGE, PBFT_MVCC_NO_COUNT, ALL, .limit = 2000) &&
	   direct_response->n_kvs == 2000 && direct.read_bytes < 2100 * (MVCC_VERSION_SIZE + 106),
	   "no key is read beyond a limit");
	for (u32 i = 0; i < 30; i++) {
		const struct pbft_mvcc_request rq = {
			PBFT_MVCC_RANGE, flags[i % 3], ALL, .revision = direct_revision(),
			.limit = i % 2 ? random_below(30000) : 0,
		};

		change_at_random(300);
		direct.m->unsplit_until = 0;
		same &= !pbft_mvcc_call(direct.m, &rq, 0, &split);
		direct.m->unsplit_until = U64_MAX;
		same = same && !direct_call(&rq) && same_lists(split, direct_response);
		pbft_mvcc_response_free(split);
	}
	ok(same, "they give the same list as one page after the other");
	direct_close();
}

/* Return the round trips of @count transactions that each write @size bytes. */
static u64 write_at_once(u32 count, u32 size)
{
	begin_counting();
	for (u32 i = 0; i < count; i++) {
		const struct pbft_mvcc_request put = { PBFT_MVCC_PUT, .key = key_of('k', i), .value = { bytes, size } };

		submit((struct pbft_mvcc_request){ PBFT_MVCC_TXN, .success = &put, .n_success = 1 });
	}
	await_answers(count);
	return failed ? U64_MAX : round_trips();
}

static void test_large_writes(void)
{
	struct pbft_cluster as_by_init;

	direct_open(1ull << 32);
	as_by_init = *direct.client->channel.cluster;
	as_by_init.cfg.inline_max = 16384;
	direct.client->channel.cluster = &as_by_init;
	write_at_once(288, 4096);
	ok(direct.ordered == 96 && !failed, "three transactions of 4 KB share an operation");
	ok(write_at_once(288, 4096) <= 2, "48 such operations are in flight");
	ok(write_at_once(96, 12000) <= 2, "so are 48 transactions that are too large to share one");
	ok(write_at_once(96, 50000) >= 5, "but no more than a megabyte, so that renewals do not wait long");
	direct_close();
}

static void test_counts(void)
{
	direct_open(1ull << 32);
	fill('k', 40000, 1);
	begin_counting();
	ok(list_in_pages(40000, 1, 500) == 80 && direct.reads < 90,
	   "each page has the right count, although only the first counts the rest");
	CALL(PBFT_MVCC_RANGE, ALL, .limit = 500);
	CALL(PBFT_MVCC_DELETE, .key = key_of('k', 39999));
	ok(!CALL(PBFT_MVCC_RANGE, .key = { "k00499", 7 }, .end = TEXT("l"), .limit = 500,
		 .revision = direct_response->revision) && direct_response->count == 39499,
	   "a page of another revision is counted anew");
	direct_close();
}

static void test_short_pages(u32 keys, u32 size)
{
	direct_open(1ull << 32);
	fill('k', keys, size);
	pbft_mvcc_set_memory_limit(direct.m, 4 << 20);
	ok(CALL(PBFT_MVCC_RANGE, ALL) == -EFBIG && list_in_pages(keys, size, 1000000) > 1,
	   "values of %u bytes: only a range without a limit fails for the memory limit",
	   size);
	ok(!CALL(PBFT_MVCC_RANGE, ALL, .limit = keys / 8) && direct_response->n_kvs == keys / 8,
	   "a page that fits is not shortened");
	direct_close();
}

/* The first values are in the pages, and fill the memory before the large ones are fetched. */
static void test_short_pages_of_mixed_sizes(u32 small)
{
	struct pbft_slice from = { "k", 1 };
	u32 listed = 0, pages = 0;
	char last[64];

	direct_open(1ull << 32);
	fill('k', small, 4000);
	fill('l', 12, 250000);
	pbft_mvcc_set_memory_limit(direct.m, 8 << 20);
	while (!CALL(PBFT_MVCC_RANGE, .key = from, .end = { "m", 1 }, .limit = 10000) && ++pages < 10) {
		const struct pbft_slice key = direct_response->kvs[direct_response->n_kvs - 1].key;

		listed += direct_response->n_kvs;
		if (!direct_response->more)
			break;
		memcpy(last, key.data, key.len);
		last[key.len] = 0;
		from = (struct pbft_slice){ last, key.len + 1 };
	}
	ok(listed == small + 12, "large values after %u small ones are listed within the memory limit", small);
	fill('n', 40, 1000000);
	pbft_mvcc_set_memory_limit(direct.m, SIZE_MAX);
	ok(!CALL(PBFT_MVCC_RANGE, PBFT_MVCC_PAGED, .key = { "n", 1 }, .end = { "o", 1 }, .limit = 100) &&
	   direct_response->more && direct_response->n_kvs == 8, "a paged range has a memory limit of its own");
	direct_close();
}

/* ---- leases ----------------------------------------------------------------------------- */

static u64 for_leases(u32 type, u32 count)
{
	begin_counting();
	for (u32 id = 1; id <= count; id++)
		submit((struct pbft_mvcc_request){ type, .lease = id, .ttl = type == PBFT_MVCC_GRANT ? 100 : 0 });
	await_answers(count);
	return round_trips();
}

static void test_leases(void)
{
	static const u8 half_valid[] = {
		MVCC_MAGIC, MVCC_OP_MANY, 17, 0, 0, 0, PBFT_MVCC_GRANT, 7, [23] = 1, 0, 0, 0, MVCC_OP_MANY,
	};

	direct_open(1ull << 32);
	ok(direct_execute(OTHER, half_valid, sizeof(half_valid)).p[1] == PBFT_MVCC_MALFORMED &&
	   !direct_records(MVCC_LEASE), "no part of a malformed operation executes");
	ok(for_leases(PBFT_MVCC_GRANT, 3000) <= 3 && !failed, "3000 grants take three round trips");
	ok(for_leases(PBFT_MVCC_RENEW, 3001) <= 3 && failed == 1,
	   "so do their renewals, and a missing lease fails alone");
	ok(for_leases(PBFT_MVCC_LEASE, 3000) <= 8 && !failed, "their times are read in few round trips");
	PUT("attached", "", .lease = 70);
	ok(for_leases(PBFT_MVCC_REVOKE, 3000) <= 3 && !failed && !direct_records(MVCC_LEASE) &&
	   !GET("attached") && !direct_response->n_kvs, "they are revoked together, with their keys");
	direct_close();
}

/* ---- watches ---------------------------------------------------------------------------- */

/* Poll all keys from revision 1 on. Does the reply end early, and between two revisions? */
static bool poll_has_whole_revisions(void)
{
	static const u8 poll[] = {
		MVCC_MAGIC, MVCC_OP_EVENTS | MVCC_SPARSE, MVCC_NO_WAIT, 1,
		[31] = 1, 0, 0, 0, 'k', 1, 0, 0, 0, 'l',
	};
	struct mvcc_reader r = direct_execute(OTHER, poll, sizeof(poll));
	const u8 status = mvcc_get(&r, 2) >> 8;
	const struct mvcc_pos end = mvcc_get_pos(&r);

	return !status && end.rev > 1 && !end.index && mvcc_get(&r, 1);
}

static void test_lagging_watch(void)
{
	struct pbft_mvcc_request puts[10];
	struct direct_watch w;
	char keys[10][8];

	direct_open(1ull << 32);
	direct.client->flow.bulk.bytes = 2 << 20;
	for (u32 i = 0; i < ARRAY_SIZE(puts); i++)
		puts[i] = (struct pbft_mvcc_request){
			PBFT_MVCC_PUT, .key = { keys[i], sprintf(keys[i], "k%u", i) }, .value = { bytes, 4096 },
		};
	for (u32 i = 0; i < 300; i++)
		CALL(PBFT_MVCC_TXN, .success = puts, .n_success = ARRAY_SIZE(puts));
	ok(poll_has_whole_revisions(), "a full reply to a poll does not end inside a transaction");
	begin_counting();
	direct_watch(&w, TEXT("k"), TEXT("l"), 1);
	while (w.events < 3000 && !w.err)
		pbft_mvcc_poll(direct.m, U64_MAX);
	ok(w.events == 3000 && round_trips() <= 32,
	   "a watch catches up with 24 MB in transactions without pausing (%llu round trips)",
	   (unsigned long long)round_trips());
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

/* Each of the watches has missed @missed events, the last of them after 20,000 of other keys. */
static void test_resumed_watches(u32 missed, u32 most_reads)
{
	static struct direct_watch w[300];
	size_t events = 0;
	s64 start;

	direct_open(1ull << 32);
	fill('k', ARRAY_SIZE(w), 1);
	start = direct_revision() + 1;
	if (missed > 1)
		fill('k', ARRAY_SIZE(w), 2);
	fill('o', 20000, 1);
	if (missed)
		fill('k', ARRAY_SIZE(w), 3);
	begin_counting();
	for (u32 i = 0; i < ARRAY_SIZE(w); i++)
		direct_watch_open(&w[i], key_of('k', i), TEXT(""), start);
	direct_run(100 * NSEC_PER_MSEC);
	for (u32 i = 0; i < ARRAY_SIZE(w); i++)
		events += w[i].events == missed && !w[i].err && pbft_mvcc_watch_revision(w[i].w) > 20000;
	ok(events == ARRAY_SIZE(w) && direct.reads <= most_reads,
	   "300 watches that have missed %u events resume with %llu reads", missed,
	   (unsigned long long)direct.reads);
	for (u32 i = 0; i < ARRAY_SIZE(w); i++)
		pbft_mvcc_watch_close(w[i].w);
	direct_close();
}

/* Watches of interleaved keys would each scan the history between them. */
static void test_quiet_watches(void)
{
	static struct direct_watch w[200];
	s64 start[ARRAY_SIZE(w)], last;
	bool right = true;

	direct_open(1ull << 32);
	for (u32 i = 0; i < ARRAY_SIZE(w); i++) {
		start[i] = direct_revision() + 1;
		fill('k', 100, 500);
	}
	last = direct_revision();
	begin_counting();
	for (u32 i = 0; i < ARRAY_SIZE(w); i++) {
		char key[16];

		direct_watch_open(&w[i], (struct pbft_slice){ key, sprintf(key, "k%05u/", i / 2) }, TEXT(""),
				  start[i]);
	}
	direct_run(100 * NSEC_PER_MSEC);
	for (u32 i = 0; i < ARRAY_SIZE(w); i++) {
		right &= pbft_mvcc_watch_revision(w[i].w) == last && !w[i].events && !w[i].err;
		pbft_mvcc_watch_close(w[i].w);
	}
	ok(right && direct.reads <= 10, "quiet watches do not read the history of the keys between them");
	direct_close();
}

/* Where the keys' own histories do not tell the first event, a watch must not skip anything. */
static void test_no_skipping(void)
{
	struct direct_watch w;
	s64 start;

	direct_open(1ull << 32);
	fill('k', 18000, 1);
	start = direct_revision() + 1;
	PUT("k00999", "changed");
	direct_watch(&w, TEXT("k00000"), TEXT("k01000"), start);
	direct_run(NSEC_PER_SEC / 10);
	ok(w.events == 1, "a watch of many keys gets the event of its last key");
	pbft_mvcc_watch_close(w.w);

	direct.ticking = false;
	CALL(PBFT_MVCC_DELETE, ALL);
	direct_watch(&w, TEXT("k16000"), TEXT(""), start);
	direct_run(NSEC_PER_SEC / 10);
	ok(direct_records(MVCC_DELETION) && w.events == 1,
	   "a watch gets its event of a large deletion that is not stored yet");
	pbft_mvcc_watch_close(w.w);
	direct_close();
}

int main(void)
{
	seed_random();
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = random_below(256);
	test_lists();
	test_sizes();
	test_splits();
	test_large_writes();
	test_counts();
	test_short_pages(60, 100000);
	test_short_pages(40000, 1);
	test_short_pages(1200, 4096);
	test_short_pages_of_mixed_sizes(1600);
	test_leases();
	test_lagging_watch();
	test_resumed_watches(1, 16);
	test_resumed_watches(2, 20);
	test_quiet_watches();
	test_no_skipping();
	return done_testing();
}
