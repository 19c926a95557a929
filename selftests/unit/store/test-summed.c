// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the homomorphic sum of a page's entries: the digest, the stored sums, and state transfer.
 */
#include <errno.h>
#include <stdio.h>

#include "../kvstore.h"
#include "../tap.h"
#include "../xfer-net.h"
#include "store/cache.h"
#include "store/verify/scrub.h"

/* Number of keys that all hash to page PAGE, as a malicious client's might. */
#define N_COLLIDING	3000
#define PAGE		7

static u32 colliding[N_COLLIDING];
static u64 expansions;

int __real_pbft_lthash_update(struct pbft_lthash *h, struct pbft_expander *x,
			      const struct pbft_digest *element, bool remove);
int __wrap_pbft_lthash_update(struct pbft_lthash *h, struct pbft_expander *x,
			      const struct pbft_digest *element, bool remove);
int __wrap_pbft_lthash_update(struct pbft_lthash *h, struct pbft_expander *x,
			      const struct pbft_digest *element, bool remove)
{
	expansions++;
	return __real_pbft_lthash_update(h, x, element, remove);
}

static void must(struct pbft_store *st, int err)
{
	if (!err)
		return;
	printf("Bail out! %s\n", st->err);
	exit(1);
}

static void put(struct pbft_store *st, u32 i, u32 version)
{
	const u32 value[25] = { i, version };

	must(st, pbft_wcache_put(st, PBFT_TABLE_KV, &colliding[i], 4, value, sizeof(value)));
}

static void put_all(struct pbft_store *st, u32 version)
{
	for (u32 i = 0; i < N_COLLIDING; i++)
		put(st, i, version);
}

/* Advance @st by one batch, take a checkpoint, and return its digest. */
static struct pbft_digest checkpoint(struct pbft_store *st)
{
	struct pbft_digest root;

	st->head.seq++;
	must(st, pbft_store_checkpoint(st, &root));
	pbft_store_discard(st, st->head.seq);
	return root;
}

static bool same(struct pbft_digest a, struct pbft_digest b)
{
	return pbft_digest_eq(&a, &b);
}

static struct pbft_store *reopen(struct pbft_store *st, const char *name)
{
	pbft_store_close(st);
	return test_store(name, 0);
}

/* Check a page's digest against bytes that an independent implementation has computed. */
static void test_vector(void)
{
	static const u8 want[] = { 0xf2, 0x4a, 0x8a, 0xc7, 0xc4, 0x5d, 0x4e, 0x6b };
	struct pbft_store *st = test_store("vector", 0);
	const u32 page = pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, "key", 3);

	must(st, pbft_wcache_put(st, PBFT_TABLE_KV, "key", 3, "value", 5));
	checkpoint(st);
	ok(!memcmp(st->tree.page[page].digest.b, want, sizeof(want)),
	   "a page has the digest that the specification gives");
	pbft_store_close(st);
}

static void test_cost(void)
{
	static const u8 sum_key[] = { 0, 0, 0, PAGE }, wrong_sum[2064] = { 1 };
	struct pbft_store *st = test_store("crowd", 0), *other = test_store("other", 0);
	struct pbft_digest root;

	put_all(st, 1);
	checkpoint(st);
	expansions = 0;
	for (u32 version = 2; version <= 9; version++)
		put(st, 5, version);
	root = checkpoint(st);
	ok(expansions == 2, "writes to one of %u keys in a page cost one removal and one addition",
	   N_COLLIDING);

	for (u32 i = N_COLLIDING; i--;)
		put(other, i, 4);
	must(other, pbft_wcache_put(other, PBFT_TABLE_KV, "gone", 4, "", 0));
	checkpoint(other);
	put_all(other, 1);
	put(other, 5, 9);
	must(other, pbft_wcache_del(other, PBFT_TABLE_KV, "gone", 4));
	ok(same(root, checkpoint(other)), "the digest does not depend on the history");
	put(other, 6, 9);
	ok(!same(root, checkpoint(other)), "the digest changes when one value changes");

	put(st, 6, 9);
	must(st, pbft_store_commit(st));
	expansions = 0;
	st = reopen(st, "crowd");
	ok(same(checkpoint(st), other->tree.root.digest) && expansions < 10,
	   "a restart between two checkpoints takes the sums from the database");

	for (u32 version = 10; version < 35; version++) {
		put_all(st, version);
		checkpoint(st);
	}
	st = reopen(st, "crowd");
	expansions = 0;
	put(st, 0, 0);
	checkpoint(st);
	ok(expansions < 50 * N_COLLIDING / 2 && !pbft_store_verify(st),
	   "the log of the sums does not grow with the number of checkpoints");

	must(st, pbft_store_begin(st) ?:
		 pbft_scrub_put(st, st->sums_db, sum_key, 4, wrong_sum, sizeof(wrong_sum)) ?:
		 pbft_store_commit(st));
	st = reopen(st, "crowd");
	put(st, 0, 1);
	checkpoint(st);
	ok(!pbft_store_verify(st), "a damaged sum is computed again");

	must(st, pbft_store_begin(st) ?: pbft_scrub_put(st, st->kv, &colliding[3], 4, "x", 1));
	ok(pbft_store_verify(st) == -EIO, "a damaged value is detected");
	pbft_store_close(st);
	pbft_store_close(other);
}

static size_t sum_records(struct pbft_store *st)
{
	MDB_stat stat;

	must(st, pbft_store_begin(st) ?: -mdb_stat(st->txn, st->sums_db, &stat));
	return stat.ms_entries;
}

static void test_first_sum(void)
{
	static const u8 large[10000];
	struct pbft_store *st = test_store("first", 0);
	size_t before;

	put_all(st, 1);
	checkpoint(st);
	for (u32 version = 2; version < 5; version++) {
		put(st, 0, version);
		checkpoint(st);
	}
	before = sum_records(st);
	must(st, pbft_wcache_put(st, PBFT_TABLE_KV, "key", 3, large, sizeof(large)));
	checkpoint(st);
	ok(before > 2 && sum_records(st) == before + 1, "a page's first sum does not rewrite the table");
	put(st, 1, 5);
	must(st, pbft_wcache_put(st, PBFT_TABLE_KV, "key", 3, large, sizeof(large) - 1) ?:
		 pbft_store_commit(st));
	st = reopen(st, "first");
	checkpoint(st);
	ok(!pbft_store_verify(st), "the log of the sums then applies to both pages");
	pbft_store_close(st);
}

static void test_transfer(void)
{
	struct pbft_store *src = test_store("source", 0), *st = test_store("sink", 0);
	u64 detected = 0;

	put_all(src, 1);
	checkpoint(src);
	network(src, st);
	ok(fetch(src, st, 60000 * MS) && same_state(src, st), "a state is fetched");

	put(src, 100, 2);
	must(src, pbft_wcache_del(src, PBFT_TABLE_KV, &colliding[2000], 4));
	checkpoint(src);
	must(st, pbft_store_begin(st) ?: pbft_scrub_put(st, st->kv, &colliding[3], 4, "x", 1) ?:
		 pbft_store_commit(st));
	network(src, st);
	serve_no_changes();
	ok(fetch(src, st, 60000 * MS) && same_state(src, st),
	   "a transfer delivers two changes and repairs a damaged value");
	print_cost("two changes");
	ok(pbft_xfer_stats(peers[0].x)->bytes < N_COLLIDING * 112 / 10,
	   "two changes and a repair transfer only a fraction of their page");

	/*
	 * Make each peer Byzantine in turn, so that in at least one round the page is requested
	 * from the Byzantine peer.
	 */
	for (u32 bad = 1; bad <= 3; bad++) {
		put(src, 200, 1 + bad);
		checkpoint(src);
		network(src, st);
		serve_no_changes();
		peer_fault[bad] |= FALSE_PAGE;
		ok(fetch(src, st, 60000 * MS) && same_state(src, st),
		   "a state is fetched although peer %u is Byzantine", bad);
		detected += pbft_xfer_stats(peers[0].x)->bad;
	}
	ok(detected, "a false page is detected");

	must(st, pbft_store_begin(st) ?: pbft_scrub_put(st, st->kv, &colliding[9], 4, "x", 1));
	put(st, 9, 9);
	put(src, 9, 9);
	ok(!same(checkpoint(st), checkpoint(src)), "a write over a damaged value spoils the sum");
	network(src, st);
	ok(fetch(src, st, 60000 * MS) && same_state(src, st),
	   "a state transfer repairs a wrong sum");
	network_end();
	put(st, 7, 7);
	put(src, 7, 7);
	ok(same(checkpoint(st), checkpoint(src)), "writes continue from the installed sums");
	pbft_store_close(src);
	pbft_store_close(st);
}

int main(void)
{
	test_begin();
	for (u32 key = 0, n = 0; n < N_COLLIDING; key++)
		if (pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, &key, 4) == PAGE)
			colliding[n++] = key;
	test_vector();
	test_cost();
	test_first_sum();
	test_transfer();
	return done_testing();
}
