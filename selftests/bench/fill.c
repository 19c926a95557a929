// SPDX-License-Identifier: GPL-2.0
/*
 * bench-fill DIRECTORY CLUSTER-ID KEYS: create a database that has the keys of pbft-bench,
 * with values of 100 bytes. Any replica of a new cluster with that id can start from a copy of it.
 */
#include <err.h>
#include <stdio.h>
#include "store/cache.h"
#include "store/offline.h"

#define COMMIT_EVERY	100000

static struct pbft_store *st;
static u32 keys, done;

static void check(int rc)
{
	if (rc)
		errx(1, "%s", st->err);
}

/*
 * Put key @number, and then all keys whose numbers begin with the same decimal digits, so that keys
 * are inserted in LMDB's lexical order.
 */
static void put(u64 number)
{
	static const char value[100];
	char key[32];
	const int klen = snprintf(key, sizeof(key), "bench-%u", (u32)number);

	check(pbft_wcache_put(st, PBFT_TABLE_KV, key, klen, value, sizeof(value)));
	if (++done % COMMIT_EVERY == 0)
		check(pbft_store_commit_tree(st));
	for (u64 next = 10 * number; number && next < min_t(u64, 10 * number + 10, keys); next++)
		put(next);
}

int main(int argc, char **argv)
{
	struct pbft_store_opts opts = { .epoch = 1, .self = PBFT_SELF_ANY };
	char why[PBFT_ERR_MAX];

	if (argc != 4)
		errx(2, "usage: bench-fill DIRECTORY CLUSTER-ID KEYS");
	opts.dir = argv[1];
	opts.cluster = strtoull(argv[2], NULL, 0);
	keys = strtoul(argv[3], NULL, 10);
	if (pbft_store_open(&st, &opts, why, sizeof(why)))
		errx(1, "%s", why);
	for (u32 digit = 0; digit < min(keys, 10u); digit++)
		put(digit);
	check(pbft_store_commit_tree(st));
	pbft_store_close(st);
	return 0;
}
