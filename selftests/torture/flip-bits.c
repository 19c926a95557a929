// SPDX-License-Identifier: GPL-2.0
/*
 * flip-bits DIRECTORY SEED flips random bits in the database of a stopped replica of mvcc.
 * flip-bits DIRECTORY fails while the database, which may be in use, has a damaged record.
 */
#include <stdio.h>
#include <stdlib.h>

#include "../unit/bits.h"
#include "services/mvcc/mvcc.h"

#define FLIPS_MAX	8
#define PURGED_SOON	64

/* Return the revision at which the next purge begins, or 0. */
static u64 purge_position(MDB_env *env)
{
	struct mvcc_meta meta = { 0 };
	MDB_val key = { 1, &(u8){ MVCC_META } }, value;
	MDB_txn *txn;
	MDB_dbi dbi;

	if (mdb_txn_begin(env, NULL, MDB_RDONLY, &txn))
		return 0;
	if (!mdb_dbi_open(txn, "kv", 0, &dbi) && !mdb_get(txn, dbi, &key, &value))
		mvcc_decode_numbers(&value, (u64 *)&meta, sizeof(meta) / sizeof(u64));
	mdb_txn_abort(txn);
	return meta.purged_rev;
}

/* The values of the index are spared, because no check can tell when they have been repaired. */
static int flip(const char *dir)
{
	MDB_env *env = flip_open(dir);
	struct mvcc_key next;
	u32 flipped = 0;

	if (!env)
		return 1;
	mvcc_key_pos(&next, MVCC_EVENT, (struct mvcc_pos){ purge_position(env), 0 });
	for (u32 n = 1 + random() % FLIPS_MAX; n; n--) {
		const struct flip places[] = {
			{ .table = "kv" }, { .table = "kv" }, { .table = "leaf", .only_keys = true },
			{ .table = "kv", .from = { next.len, next.b }, .count = PURGED_SOON },
		};

		flipped += flip_random_bit(env, &places[random() % ARRAY_SIZE(places)]);
	}
	printf("%u bits\n", flipped);
	mdb_env_close(env);
	return 0;
}

static int verify(const char *dir)
{
	const struct pbft_store_opts opts = { .dir = dir, .read_only = true, .no_snapshots = true };
	char err[PBFT_ERR_MAX];
	struct pbft_store *st;
	int rc = pbft_store_open(&st, &opts, err, sizeof(err));

	if (rc) {
		puts(err);
		return 1;
	}
	rc = pbft_store_verify(st);
	puts(rc ? st->err : "the database is intact");
	pbft_store_close(st);
	return !!rc;
}

int main(int argc, char **argv)
{
	if (argc == 2)
		return verify(argv[1]);
	if (argc != 3)
		return 2;
	srandom(strtoul(argv[2], NULL, 10));
	return flip(argv[1]);
}
