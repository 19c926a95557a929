// SPDX-License-Identifier: GPL-2.0
/* The write-back cache, its range scans and the checkpoint thread, compared with a model. */
#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>
#include <poll.h>
#include <signal.h>
#include <time.h>

#include "../kvstore.h"
#include "../tap.h"
#include "store/cache.h"
#include "store/scan.h"

#define KEYS	600

static u32 model[KEYS];		/* expected length of each key's value; 0: the key is absent */
static u8 bytes[20000];
static __thread u64 moves;	/* of LMDB's cursors */

int __real_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op);
int __wrap_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op);

int __wrap_mdb_cursor_get(MDB_cursor *cur, MDB_val *key, MDB_val *val, MDB_cursor_op op)
{
	moves++;
	return __real_mdb_cursor_get(cur, key, val, op);
}

static void must(struct pbft_store *st, int err)
{
	if (!err)
		return;
	printf("Bail out! %s\n", st->err);
	exit(1);
}

static void set(struct pbft_store *st, u32 i, u32 len)
{
	u8 key[4];

	pbft_be32(key, i);
	must(st, len ? pbft_wcache_put(st, PBFT_TABLE_KV, key, 4, bytes + i, len) :
		       pbft_wcache_del(st, PBFT_TABLE_KV, key, 4));
}

static bool is_value(u32 i, const MDB_val *v)
{
	return v->mv_size == model[i] && !memcmp(v->mv_data, bytes + i, model[i]);
}

static bool reads_right(struct pbft_store *st, u32 from, bool backwards)
{
	const int step = backwards ? -1 : 1;
	struct pbft_scan scan;
	MDB_val k, v;
	bool right;
	u8 key[4];
	int err;

	pbft_be32(key, from);
	err = pbft_store_get(st, st->txn, st->kv, key, 4, &v);
	right = model[from] ? !err && is_value(from, &v) : err == -ENOENT;
	must(st, pbft_scan_start(st, &scan, &(MDB_val){ 4, key }, backwards));
	for (u32 i = from - backwards; right && i < KEYS; i += step)
		if (model[i])
			right = pbft_scan_next(&scan, &k, &v) == 1 &&
				pbft_be32_get(k.mv_data) == i && is_value(i, &v);
	right = right && !pbft_scan_next(&scan, &k, &v);
	pbft_scan_end(&scan);
	return right;
}

/*
 * Make random writes and reads while a background thread commits checkpoints. The digests must
 * match those of a second store, which gets the same writes but takes its checkpoints
 * synchronously.
 */
static void test_random(void)
{
	struct pbft_store *st, *twin;
	struct pbft_digest want, root;
	u32 wrong = 0, differ = 0, beside = 0;
	struct pbft_log_head head;

	st = test_store("random", 0);
	twin = test_store("twin", 0);
	st->opts.background = true;
	memset(model, 0, sizeof(model));
	for (u32 round = 0; round < 30; round++) {
		/* After a round without scans, an eviction stops keeping the cache sorted. */
		const u32 first_scan = random() % 600;

		for (u32 n = 0; n < 300; n++) {
			const u32 i = random() % KEYS;

			model[i] = random() % 3 ? 1 + random() % (n % 8 ? 50 : 19000) : 0;
			set(st, i, model[i]);
			set(twin, i, model[i]);
			/* Scans jump over runs of deleted keys, into which later writes then fall. */
			for (u32 j = i; n % 100 == 0 && j < min_t(u32, i + round * 10, KEYS); j++) {
				model[j] = 0;
				set(st, j, 0);
				set(twin, j, 0);
			}
			if (n >= first_scan || round == 29)
				wrong += !reads_right(st, random() % KEYS, random() % 2);
		}
		beside += pbft_store_busy(st);
		if (round % 7 == 6)
			must(st, pbft_store_begin(st));
		if (round)
			differ += pbft_store_checkpoint_collect(st, true, &head, &root) != 1 ||
				  head.seq != round || !pbft_digest_eq(&root, &want) ||
				  !pbft_store_snapshot(st, round, &root);
		st->head.seq = ++twin->head.seq;
		must(st, pbft_store_checkpoint_start(st));
		must(twin, pbft_store_checkpoint(twin, &want));
		pbft_store_discard(st, round);
		pbft_store_discard(twin, round);
	}
	ok(!wrong, "lookups and scans see every write");
	ok(beside > 20, "most rounds of reads and writes overlap a background checkpoint");
	ok(!differ, "each background checkpoint has the digest and snapshot of its own batch");
	set(st, 0, 1 + model[0]);
	pbft_store_close(st);
	st = test_store("random", 0);
	ok(st->head.seq == 30 && pbft_store_snapshot(st, 30, &want) && reads_right(st, 0, false) &&
	   !pbft_store_verify(st), "a restart finds the last checkpoint, and nothing after it");
	pbft_store_close(st);
	pbft_store_close(twin);
}

static void test_signal(void)
{
	struct pbft_store *st = test_store("signal", 0);
	struct pollfd p = { .events = POLLIN };
	struct pbft_log_head head;
	struct pbft_digest root;

	st->opts.background = true;
	set(st, 0, 1);
	st->head.seq++;
	must(st, pbft_store_checkpoint_start(st));
	p.fd = pbft_store_checkpoint_fd(st);
	ok(p.fd >= 0 && poll(&p, 1, -1) == 1 &&
	   pbft_store_checkpoint_collect(st, false, &head, &root) == 1,
	   "a checkpoint can be collected when its descriptor is readable");
	ok(pbft_store_checkpoint_fd(st) < 0 && !poll(&p, 1, 0),
	   "a collected checkpoint does not wake the event loop again");
	pbft_store_close(st);
}

/* Trimming the cache evicts its clean records. The dirty records must stay sorted in the treap. */
static void test_trim(void)
{
	struct pbft_store *st = test_store("trim", 0);
	u32 wrong = 0, pruned = 0;

	memset(model, 0, sizeof(model));
	for (u32 round = 0; round < 10; round++) {
		for (u32 n = 0; n < 2 * KEYS; n++) {
			const u32 i = random() % KEYS;

			if (n == 2 * KEYS - 40 * round - 1)
				must(st, pbft_wcache_drain(st));
			model[i] = random() % 8 ? 10000 + random() % 9000 : 0;
			set(st, i, model[i]);
		}
		wrong += !reads_right(st, 0, false);
		pbft_wcache_trim(st);
		pruned += st->cache.ordered && st->cache.count == st->cache.n_dirty;
		wrong += !reads_right(st, 0, false) + !reads_right(st, KEYS - 1, true);
	}
	ok(pruned == 10, "dropping the clean records leaves the others sorted");
	ok(!wrong, "scans see every write after the clean records are dropped");
	pbft_store_close(st);
}

/* An eviction after a time without scans gives the treap up, but its dirty entries stay. */
static void test_unsorted(void)
{
	struct pbft_store *st = test_store("unsorted", 0);
	u32 wrong = 0;

	for (u32 round = 0; round < 10; round++) {
		for (u32 i = 0; i < KEYS; i++)
			set(st, i, model[i] = 10000);
		wrong += !reads_right(st, 0, false);
		must(st, pbft_store_commit(st));
		for (u32 i = 0; i < KEYS; i++)
			set(st, i, model[i] = 10000);
		pbft_wcache_trim(st);
		wrong += st->cache.ordered;
		for (u32 i = 0; i < KEYS; i++)
			if (random() % 4)
				set(st, i, model[i] = 0);
		wrong += !reads_right(st, round % 2 * (KEYS - 1), round % 2);
	}
	ok(!wrong, "scans are right if keys were deleted while the cache was not sorted");
	pbft_store_close(st);
}

static void test_bounds(void)
{
	struct pbft_store *st = test_store("bounds", 0);
	size_t most = 0;

	for (u32 i = 0; i < 2500; i++) {
		set(st, i, 16000);
		most = max(most, st->cache.bytes);
	}
	ok(most <= 32 << 20, "the cache does not grow without a commit");
	pbft_store_close(st);
}

/* Return the first key that a scan from @from finds, or U32_MAX. */
static u32 first_key(struct pbft_store *st, u32 from, bool backwards)
{
	struct pbft_scan scan;
	MDB_val k, v;
	u8 key[4];

	pbft_be32(key, from);
	must(st, pbft_scan_start(st, &scan, &(MDB_val){ 4, key }, backwards));
	from = pbft_scan_next(&scan, &k, &v) == 1 ? pbft_be32_get(k.mv_data) : U32_MAX;
	pbft_scan_end(&scan);
	return from;
}

/* A queue deletes its first key again and again, while the thread commits a checkpoint. */
static void test_queue(bool backwards)
{
	struct pbft_store *st = test_store(backwards ? "stack" : "queue", 0);
	const u32 count = 3000, start = backwards ? count : 0;
	u32 wrong = 0;

	st->opts.background = true;
	for (u32 i = 0; i < count; i++)
		set(st, i, 1);
	must(st, pbft_store_commit(st) ?: pbft_store_begin(st) ?: pbft_store_commit(st));
	st->head.seq++;
	must(st, pbft_store_checkpoint_start(st));
	moves = 0;
	for (u32 n = 0; n < count; n++) {
		const u32 i = backwards ? count - 1 - n : n;

		wrong += first_key(st, start, backwards) != i;
		set(st, i, 0);
	}
	/* Half of these keys have never been in the database. */
	for (u32 i = count; i < 2 * count; i++)
		set(st, i, 0);
	for (u32 i = 0; i < 2 * count; i++)
		wrong += first_key(st, i, false) != U32_MAX || first_key(st, i, true) != U32_MAX;
	ok(!wrong, "scans %s find the ends of a queue", backwards ? "backwards" : "forwards");
	ok(pbft_store_busy(st) && !st->txn, "deleted keys never make them wait for the commit thread");
	ok(moves < 8 * 5 * count, "deleted keys do not slow down more than one scan: %llu moves for %u",
	   (unsigned long long)moves, 5 * count);
	/* Longer values replace the entries to which the scans have learned to jump. */
	for (u32 i = 0; i < count; i += count - 1) {
		set(st, i, 100);
		set(st, i, 200);
	}
	ok(first_key(st, 1, false) == count - 1 && !first_key(st, count - 1, true),
	   "scans find the keys that return at both ends of the deleted ones");
	pbft_store_close(st);
}

/* A flipped bit can turn a record's key into an earlier one, from which jumps would go in a circle. */
static void test_disorder(void)
{
	struct pbft_store *st = test_store("disorder", 0);
	struct pbft_scan scan;
	MDB_val k = { 4, "\0\0\0\7" }, v;
	MDB_cursor *cur;
	u32 unmarked = 0;

	for (u32 i = 0; i < 10; i++)
		set(st, i, 1);
	must(st, pbft_store_begin(st) ?: mdb_cursor_open(st->txn, st->kv, &cur) ?:
		 mdb_cursor_get(cur, &k, &v, MDB_SET_KEY));
	((u8 *)k.mv_data)[3] ^= 4;
	mdb_cursor_close(cur);
	for (u32 i = 0; i < 10; i++)
		set(st, i, 0);
	must(st, pbft_scan_start(st, &scan, &(MDB_val){ 0, "" }, false));
	ok(pbft_scan_next(&scan, &k, &v) == -EIO && st->met_damage,
	   "a scan reports deleted keys that are out of order as damage");
	pbft_scan_end(&scan);
	for (u32 i = 0; i < 10; i++) {
		u8 key[4] = { [3] = i };
		const struct pbft_cached *e = pbft_wcache_find(&st->cache, PBFT_TABLE_KV, &(MDB_val){ 4, key });

		unmarked += e->child[0] && !e->child[0]->target;
	}
	ok(!unmarked, "it leaves no jump to an entry that may be freed");
	pbft_store_close(st);
}

/* Purged history follows the deadlines of leases, which each tick of the clock scans. */
static void test_prefix(void)
{
	struct pbft_store *st = test_store("prefix", 0);
	const MDB_val prefix = { 3, "\0\0\0" };
	struct pbft_scan scan;
	MDB_val k, v;

	set(st, 255, 1);
	for (u32 i = 256; i < 2000; i++)
		set(st, i, 1);
	must(st, pbft_store_commit(st));
	for (u32 i = 256; i < 2000; i++)
		set(st, i, 0);
	moves = 0;
	must(st, pbft_scan_start(st, &scan, &prefix, false));
	scan.prefix = prefix;
	ok(pbft_scan_next(&scan, &k, &v) == 1 && !pbft_scan_next(&scan, &k, &v) && moves < 4,
	   "a scan does not visit the deleted keys behind its prefix");
	pbft_scan_end(&scan);
	pbft_store_close(st);
}

static void test_failure(void)
{
	struct pbft_store *st = test_store("full", 0);
	struct pbft_log_head head;
	struct pbft_digest root;
	struct rlimit was;
	int ret;

	st->opts.background = true;
	for (u32 i = 0; i < 200; i++)
		set(st, i, 16000);
	st->head.seq++;
	signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &was);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 1 << 20, was.rlim_max });
	ret = pbft_store_checkpoint_start(st) ?:
	      pbft_store_checkpoint_collect(st, true, &head, &root);
	setrlimit(RLIMIT_FSIZE, &was);
	ok(ret < 0 && strstr(st->err, "cannot commit"),
	   "an error of the checkpoint thread is reported");
	ok(pbft_store_commit(st) < 0, "no later commit succeeds after a failed checkpoint");
	pbft_store_close(st);
	st = test_store("full", 0);
	ok(!st->head.seq && !pbft_store_verify(st),
	   "the database keeps the state from before the failed checkpoint");
	pbft_store_close(st);
}

int main(int argc, char **argv)
{
	const unsigned int seed = argc > 1 ? atoi(argv[1]) : time(NULL);

	test_begin();
	diag("seed %u", seed);
	srandom(seed);
	for (u32 i = 0; i < sizeof(bytes); i++)
		bytes[i] = random();
	test_random();
	test_signal();
	test_trim();
	test_unsorted();
	test_bounds();
	test_queue(false);
	test_queue(true);
	test_disorder();
	test_prefix();
	test_failure();
	return done_testing();
}
