// SPDX-License-Identifier: GPL-2.0
/* State transfer into a damaged database must install the certified state, whatever the damage. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/sums.h"
#include "../kvstore.h"
#include "store/verify/scrub.h"
#include "../tap.h"
#include "../xfer-net.h"

/* Pick the record in the middle of a table, so that it has neighbours on both sides. */
static bool middle(struct pbft_store *st, MDB_dbi dbi, u8 key[300], MDB_val *k, MDB_val *v)
{
	MDB_cursor *cur;
	MDB_stat stat;
	size_t i;
	int rc;

	if (pbft_store_begin(st) || mdb_stat(st->txn, dbi, &stat) ||
	    mdb_cursor_open(st->txn, dbi, &cur))
		return false;
	rc = mdb_cursor_get(cur, k, v, MDB_FIRST);
	for (i = 0; !rc && i < stat.ms_entries / 2; i++)
		rc = mdb_cursor_get(cur, k, v, MDB_NEXT);
	mdb_cursor_close(cur);
	if (rc)
		return false;
	memcpy(key, k->mv_data, k->mv_size);
	k->mv_data = key;
	return true;
}

/* ---- kinds of damage --------------------------------------------------------------- */

static bool other_bytes(struct pbft_store *st, MDB_dbi dbi)
{
	u8 key[300], value[70000];
	MDB_val k, v;

	if (!middle(st, dbi, key, &k, &v) || !v.mv_size)
		return false;
	memcpy(value, v.mv_data, v.mv_size);
	value[v.mv_size - 1] ^= 4;
	return !pbft_scrub_put(st, dbi, key, k.mv_size, value, v.mv_size);
}

static bool gone(struct pbft_store *st, MDB_dbi dbi)
{
	u8 key[300];
	MDB_val k, v;

	return middle(st, dbi, key, &k, &v) && !pbft_scrub_del(st, dbi, key, k.mv_size);
}

static bool other_key(struct pbft_store *st, MDB_dbi dbi)
{
	u8 key[300], value[70000];
	size_t len;
	MDB_val k, v;

	if (!middle(st, dbi, key, &k, &v))
		return false;
	len = v.mv_size;
	memcpy(value, v.mv_data, len);
	if (pbft_scrub_del(st, dbi, key, k.mv_size))
		return false;
	key[k.mv_size - 1] ^= 64;
	return !pbft_scrub_put(st, dbi, key, k.mv_size, value, len);
}

static bool malformed(struct pbft_store *st, MDB_dbi dbi)
{
	u8 key[300];
	MDB_val k, v;

	return middle(st, dbi, key, &k, &v) &&
	       !pbft_scrub_put(st, dbi, key, k.mv_size, "short", 5);
}

static bool value_bytes(struct pbft_store *st) { return other_bytes(st, st->kv); }
static bool value_gone(struct pbft_store *st) { return gone(st, st->kv); }
static bool value_key(struct pbft_store *st) { return other_key(st, st->kv); }
static bool reply_bytes(struct pbft_store *st) { return other_bytes(st, st->reply); }
static bool reply_gone(struct pbft_store *st) { return gone(st, st->reply); }
static bool session_bytes(struct pbft_store *st) { return other_bytes(st, st->session); }
static bool session_gone(struct pbft_store *st) { return gone(st, st->session); }
static bool session_key(struct pbft_store *st) { return other_key(st, st->session); }
static bool index_gone(struct pbft_store *st) { return gone(st, st->leaf); }
static bool index_key(struct pbft_store *st) { return other_key(st, st->leaf); }
static bool index_malformed(struct pbft_store *st) { return malformed(st, st->leaf); }

static const struct {
	const char *what;
	bool (*damage)(struct pbft_store *st);
} kinds[] = {
	{ "a corrupted value", value_bytes },
	{ "a missing value", value_gone },
	{ "a corrupted key", value_key },
	{ "a corrupted stored reply", reply_bytes },
	{ "a missing stored reply", reply_gone },
	{ "a corrupted session", session_bytes },
	{ "a missing session", session_gone },
	{ "a session under the wrong client id", session_key },
	{ "a missing index entry", index_gone },
	{ "an index entry with a corrupted key", index_key },
	{ "a malformed index entry", index_malformed },
};

/*
 * The database is damaged while it is open and at the same checkpoint as its peers. A transfer must
 * find the damage, and fetch only the damaged pages.
 */
static void test_same(struct pbft_store *src)
{
	struct pbft_store *st = test_store("d-same", 1);
	struct pbft_digest root;
	u32 i;

	test_fill(st, src->head.seq, 16);
	pbft_store_checkpoint(st, &root);
	network(src, st);
	for (i = 0; i < ARRAY_SIZE(kinds); i++) {
		bool done = kinds[i].damage(st) && !pbft_store_commit(st);

		done = done && fetch(src, st, 60000 * MS);
		ok(done && same_state(src, st),
		   "state transfer repairs %s: %s", kinds[i].what, st->err);
	}
	ok(pbft_xfer_stats(peers[0].x)->pages_damaged >= ARRAY_SIZE(kinds) - 2,
	   "state transfer counts the damaged pages: %llu",
	   (unsigned long long)pbft_xfer_stats(peers[0].x)->pages_damaged);
	ok(pbft_xfer_stats(peers[0].x)->pages < 3 * ARRAY_SIZE(kinds),
	   "state transfer fetches few pages beyond the damaged ones: %llu",
	   (unsigned long long)pbft_xfer_stats(peers[0].x)->pages);
	pbft_store_close(st);
}

/*
 * The database lags behind its peers, and is damaged before its pages have digests. A transfer must
 * repair both. Damage to a page with the right digest is left to the scrub.
 */
static void test_behind(struct pbft_store *src)
{
	struct pbft_store_results res = { 0 };
	char name[16];
	u32 i;

	for (i = 0; i < ARRAY_SIZE(kinds); i++) {
		struct pbft_store *st;
		bool done;

		snprintf(name, sizeof(name), "d-behind%u", i);
		st = test_store(name, 1);
		while (st->head.seq < src->head.seq - 12 && !test_apply(st, st->head.seq + 1, &res))
			;
		done = kinds[i].damage(st);
		/* The writes have hashed these pages already, which would keep their digests right. */
		for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++)
			pbft_sums_invalidate(st, page);
		done = done && !pbft_store_commit(st);
		network(src, st);
		done = done && fetch(src, st, 60000 * MS);
		ok(done && same_state(src, st), "state transfer repairs %s in a lagging state: %s",
		   kinds[i].what, st->err);
		pbft_store_close(st);
	}
	pbft_store_results_free(&res);
}

/*
 * The store must keep executing batches despite the damage, because the repair starts only when its
 * next checkpoint differs from that of its peers.
 */
static void test_executing(struct pbft_store *src)
{
	struct pbft_store *st = test_store("d-executing", 1);
	struct pbft_digest root;
	u32 i;

	test_fill(st, src->head.seq, 16);
	network(src, st);
	for (i = 0; i < ARRAY_SIZE(kinds); i++) {
		bool done = kinds[i].damage(st);

		test_fill(src, src->head.seq + 8, 3);
		test_fill(st, src->head.seq, 3);
		done = done && !pbft_store_checkpoint(src, &root) &&
		       !pbft_store_checkpoint(st, &root);
		done = done && fetch(src, st, 60000 * MS);
		ok(done && same_state(src, st),
		   "state transfer repairs %s after further batches: %s",
		   kinds[i].what, st->err);
	}
	pbft_store_close(st);
}

/*
 * Replace every occurrence of @from in the file of database @name by @to. Return how many there
 * were.
 */
static u32 edit(const char *name, const char *from, const char *to)
{
	char path[200];
	size_t len = strlen(from);
	struct stat sb;
	u32 n = 0;
	char *p, *at;
	int fd;

	snprintf(path, sizeof(path), "%s/data.mdb", test_path(name));
	fd = open(path, O_RDWR);
	if (fd < 0 || fstat(fd, &sb))
		return 0;
	p = mmap(NULL, sb.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (p == MAP_FAILED)
		return 0;
	at = p;
	while ((at = memmem(at, p + sb.st_size - at, from, len))) {
		memcpy(at, to, len);
		n++;
	}
	munmap(p, sb.st_size);
	return n;
}

/* The damage puts keys out of order, so that LMDB lookups fail. A transfer must still repair it. */
static void test_order(struct pbft_store *src)
{
	struct pbft_store *st = test_store("d-order", 1);
	struct pbft_digest root;
	u32 n;

	test_fill(st, src->head.seq, 16);
	pbft_store_checkpoint(st, &root);
	pbft_store_close(st);
	n = edit("d-order", "key/1", "a/b/c");
	st = test_store("d-order", 1);
	network(src, st);
	ok(n && fetch(src, st, 60000 * MS) && same_state(src, st),
	   "state transfer repairs a database whose keys are out of order: %s", st->err);
	pbft_store_close(st);
}

int main(void)
{
	struct pbft_store *src;
	struct pbft_digest root;

	test_begin();
	src = test_store("d-src", 0);
	test_fill(src, 320, 16);
	pbft_store_checkpoint(src, &root);
	test_same(src);
	test_behind(src);
	test_order(src);
	test_executing(src);
	network_end();
	pbft_store_close(src);
	return done_testing();
}
