// SPDX-License-Identifier: GPL-2.0
/* Tests that sorted and filtered ranges send few keys, and that deleted keys cost no work. */
#include "../unit/tap.h"
#include "direct.h"
#include "libpbft/mvcc/priv.h"
#include "store/format.h"

#define KEYS	30000		/* more than two pages */
#define ALL	.key = TEXT("k"), .end = TEXT("l")

static const struct pbft_mvcc_request last = {
	PBFT_MVCC_RANGE, .key = { "k", 1 }, .end = { "l", 1 }, .limit = 1,
	.flags = PBFT_MVCC_DESCEND,
};

static u32 answered;

static void count_answer(void *arg, int err, struct pbft_mvcc_response *res)
{
	answered++;
	pbft_mvcc_response_free(res);
}

/* Long keys differ at their beginning, so that each has its own links. */
static struct pbft_slice key_of(u32 i, u32 len)
{
	static char key[1024];

	return (struct pbft_slice){ key, sprintf(key, "k%07u%.*u", i, len - 8, 0) };
}

/* Put @count keys, either the first ones in order, or random ones. */
static void fill(u32 count, u32 len, bool random)
{
	answered = 0;
	for (u32 i = 0; i < count; i++)
		pbft_mvcc_submit(direct.m, &(struct pbft_mvcc_request){
			PBFT_MVCC_PUT, .key = key_of(random ? random_below(KEYS) : i, len),
			.value = TEXT(random_below(2) ? "a" : "b"),
		}, 0, count_answer, NULL);
	while (answered < count)
		pbft_mvcc_poll(direct.m, U64_MAX);
}

/* Return a hash of the response to @rq, or 0 if it fails. */
static u64 response_to(const struct pbft_mvcc_request *rq)
{
	u64 hash;

	direct.read_bytes = 0;
	if (direct_call(rq))
		return 0;
	hash = 1 + direct_response->more + 2 * direct_response->count;
	for (size_t i = 0; i < direct_response->n_kvs; i++)
		hash = hash * 1000003 + direct_response->kvs[i].mod_revision;
	return hash;
}

static s64 random_bound(s64 revision)
{
	return random_below(3) ? 0 : random_below(revision);
}

/* At version 6 the client gets all keys, so that its own selection is the reference. */
static void test_same_as_client(void)
{
	static const s64 limits[] = { 0, 1, 7, 3000, 20000 };
	struct pbft_mvcc_request rq[30];
	u64 expected[ARRAY_SIZE(rq)];
	const s64 now = direct_revision();
	u32 same = 0;

	for (size_t i = 0; i < ARRAY_SIZE(rq); i++) {
		rq[i] = (struct pbft_mvcc_request){
			PBFT_MVCC_RANGE, ALL, .limit = limits[i % ARRAY_SIZE(limits)],
			.sort = random_below(PBFT_MVCC_VALUE + 1), .revision = random_bound(now),
			.flags = random_below(2) ? PBFT_MVCC_DESCEND : 0,
			.min_mod_revision = random_bound(now),
			.max_create_revision = random_bound(now),
		};
		expected[i] = response_to(&rq[i]);
	}
	response_to(&last);
	ok(direct.read_bytes > KEYS, "at version 6 the last key takes the whole range");
	pbft_store_enable_version(direct.st, PBFT_CLUSTER_VERSION_MAX);
	direct_run(MVCC_REFUSED_PAUSE);
	for (size_t i = 0; i < ARRAY_SIZE(rq); i++)
		same += expected[i] && response_to(&rq[i]) == expected[i];
	ok(same == ARRAY_SIZE(rq), "the service selects like the client in %u ranges", same);
}

static void test_bytes(void)
{
	const struct pbft_mvcc_request recent = {
		PBFT_MVCC_RANGE, ALL, .min_mod_revision = direct_revision() - 2,
	};
	u64 hash = response_to(&last);

	ok(hash && !mvcc_cmp(direct_response->kvs->key, key_of(KEYS - 1, 8)) &&
	   direct_response->count > MVCC_STEADY_KEYS && direct.read_bytes < 1000,
	   "the last key takes %llu bytes", (unsigned long long)direct.read_bytes);
	hash = response_to(&recent);
	ok(hash && direct_response->n_kvs && direct.read_bytes < 1000,
	   "the keys of the last three revisions take %llu bytes",
	   (unsigned long long)direct.read_bytes);
}

/* Return the work of an ordered read of all keys, or U32_MAX if it does not find exactly one. */
static u32 work_of_list(void)
{
	direct.order_reads = true;
	direct.largest_batch = 0;
	if (CALL(PBFT_MVCC_RANGE, ALL) || direct_response->n_kvs != 1)
		return U32_MAX;
	direct.order_reads = false;
	return direct.largest_batch;
}

static void test_deleted_keys(void)
{
	const u32 len = 8;
	s64 before;
	u32 fresh;

	direct_open(1ull << 32);
	fill(1, len, false);
	fresh = work_of_list();
	fill(1000, len, false);
	before = direct_revision();
	CALL(PBFT_MVCC_DELETE, ALL);
	fill(1, len, false);
	ok(fresh != U32_MAX && work_of_list() == fresh, "deleted keys add no work to a list");
	ok(!CALL(PBFT_MVCC_RANGE, ALL, .revision = before) && direct_response->n_kvs == 1000 &&
	   !CALL(PBFT_MVCC_RANGE, .key = key_of(5, len), .revision = before) &&
	   direct_response->n_kvs == 1, "an earlier revision still has them");
	direct_close();
}

static void test_deleted_long_keys(void)
{
	u32 work;

	direct_open(1ull << 32);
	fill(100, 1000, false);
	CALL(PBFT_MVCC_DELETE, ALL);
	fill(1, 8, false);
	work = work_of_list();
	ok(work != U32_MAX && work > 100 * MVCC_SEEK, "the links of deleted long keys are charged");
	direct_close();
}

int main(void)
{
	seed_random();
	direct_open(1ull << 32);
	pbft_store_enable_version(direct.st, 6);
	fill(KEYS, 8, false);
	fill(KEYS / 2, 8, true);
	CALL(PBFT_MVCC_DELETE, .key = TEXT("k0001"), .end = TEXT("k0004"));
	fill(1000, 8, true);
	test_same_as_client();
	test_bytes();
	direct_close();
	test_deleted_keys();
	test_deleted_long_keys();
	return done_testing();
}
