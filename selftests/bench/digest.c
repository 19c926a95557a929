// SPDX-License-Identifier: GPL-2.0
/*
 * bench-digest DIRECTORY: compare designs for the state digest by the processor time that one
 * overwritten key costs. Each model does the hashing and the memory accesses of its design, for
 * random keys. The last row is the cost of one more LMDB record for each write, which a design pays
 * in addition if it stores a digest for each key, or for each small group of keys.
 */
#include <err.h>
#include <lmdb.h>
#include <openssl/bn.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/hash.h"
#include "lib/util/clock.h"
#include "store/tree/lthash.h"

#define PAGES		1024
#define LEAF		56	/* bytes of an entry in a page's index */
#define WRITES		4096
#define COMMIT_EVERY	1024

static struct pbft_digest digest;
static u8 *memory;

static void hash(const void *data, size_t len)
{
	pbft_hash(&digest, &(struct pbft_iov){ data, len }, 1);
}

static void flat(u32 keys, u32 key)
{
	const size_t len = (size_t)DIV_ROUND_UP(keys, PAGES) * LEAF;

	hash(memory + key % PAGES * len, len);
}

/*
 * The state is split into PAGES pages, each with a hash tree of @fanout children per node. Rehash
 * the path from @key up to the root of its page.
 */
static void path(u32 keys, u32 key, u32 fanout)
{
	struct pbft_digest *level = (void *)memory;

	for (; keys > PAGES; level += keys, keys /= fanout, key /= fanout) {
		level[key] = digest;
		hash(level + key / fanout * fanout, fanout * sizeof(*level));
	}
}

static void trie(u32 keys, u32 key)
{
	path(keys, key, 2);
}

static void prolly(u32 keys, u32 key)
{
	path(keys, key, 32);
}

static void lthash(u32 keys, u32 key)
{
	static struct pbft_expander x;
	struct pbft_lthash *sum = (struct pbft_lthash *)memory + key % PAGES;

	if (pbft_lthash_update(sum, &x, &digest, true) ||
	    pbft_lthash_update(sum, &x, &digest, false))
		errx(1, "out of memory");
	hash(sum, sizeof(*sum));
}

/* Model MuHash: two multiplications of 3072 bits. The division per digest is not counted. */
static void muhash(u32 keys, u32 key)
{
	static struct bn_mont_ctx_st *mont;
	static struct bignum_st *a, *b, *p;
	static struct bignum_ctx *ctx;

	if (!ctx) {
		ctx = BN_CTX_new();
		mont = BN_MONT_CTX_new();
		a = BN_new();
		b = BN_new();
		p = BN_get_rfc3526_prime_3072(NULL);
		if (!ctx || !mont || !a || !b || !p || !BN_MONT_CTX_set(mont, p, ctx) ||
		    !BN_rand_range(a, p) || !BN_rand_range(b, p))
			errx(1, "out of memory");
	}
	BN_mod_mul_montgomery(a, a, b, mont, ctx);
	BN_mod_mul_montgomery(b, b, a, mont, ctx);
}

static struct MDB_env *env;
static MDB_txn *txn;
static MDB_dbi dbi;

static void check(int rc)
{
	if (rc)
		errx(1, "%s", mdb_strerror(rc));
}

static void put(u32 key, unsigned int flags)
{
	static u32 count;
	u32 be = __builtin_bswap32(key);
	MDB_val name = { sizeof(be), &be }, value = { LEAF, memory };

	check(mdb_put(txn, dbi, &name, &value, flags));
	if (++count % COMMIT_EVERY == 0)
		check(mdb_txn_commit(txn) ?: mdb_txn_begin(env, NULL, 0, &txn));
}

static void record(u32 keys, u32 key)
{
	put(key, 0);
}

static double measure(void (*model)(u32 keys, u32 key), u32 keys)
{
	u64 least = U64_MAX;

	for (u32 round = 0; round < 3; round++) {
		const u32 writes = model == flat ? WRITES / 32 : WRITES;
		const u64 began = clock_ns(CLOCK_THREAD_CPUTIME_ID);

		for (u32 i = 0; i < writes; i++)
			model(keys, random() % keys);
		least = min(least, (clock_ns(CLOCK_THREAD_CPUTIME_ID) - began) / writes);
	}
	return least / 1e3;
}

int main(int argc, char **argv)
{
	static const u32 sizes[] = { 1000, 1000000, 10000000 };
	const size_t bytes = 70ull * sizes[ARRAY_SIZE(sizes) - 1];
	u32 stored = 0;

	if (argc != 2 || chdir(argv[1]))
		errx(2, "usage: bench-digest DIRECTORY");
	memory = malloc(bytes);
	if (!memory)
		errx(1, "out of memory");
	memset(memory, 1, bytes);
	check(mdb_env_create(&env) ?: mdb_env_set_mapsize(env, 4ull << 30) ?:
	      mdb_env_open(env, "digest.mdb", MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600) ?:
	      mdb_txn_begin(env, NULL, 0, &txn) ?: mdb_dbi_open(txn, NULL, 0, &dbi));
	unlink("digest.mdb");
	printf("us per write: keys, flat pages, binary trie, prolly tree, MuHash, LtHash, record\n");
	for (u32 i = 0; i < ARRAY_SIZE(sizes); i++) {
		const u32 n = sizes[i];

		while (stored < n)
			put(stored++, MDB_APPEND);
		printf("%8u %7.2f %7.2f %7.2f %7.2f %7.2f %7.2f\n", n, measure(flat, n),
		       measure(trie, n), measure(prolly, n), measure(muhash, n), measure(lthash, n),
		       measure(record, n));
	}
	return 0;
}
