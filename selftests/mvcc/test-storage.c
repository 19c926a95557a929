// SPDX-License-Identifier: GPL-2.0
/* Tests what the writes of the service mvcc cost the store. */
#include "../unit/tap.h"
#include "direct.h"
#include "store/format.h"

/* Return how many pages of keys change through 640 puts of one key. */
static u32 pages_changed(void)
{
	u32 count = 0;

	pbft_store_begin(direct.st);
	pbft_store_update_tree(direct.st);
	for (u32 i = 0; i < 640; i++)
		PUT("key", "value");
	pbft_store_begin(direct.st);
	for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++)
		count += test_bit(page, direct.st->dirty);
	return count;
}

static void pages(void)
{
	const u8 event[14] = { 'E', [7] = 1, [12] = 128, PBFT_EVENT_MARK };
	const enum pbft_paging other = pbft_paging_of("kv");

	direct_open(1ull << 32);
	pbft_store_enable_version(direct.st, 3);
	ok(pages_changed() > 400, "before cluster version 4, events are spread over the pages");
	pbft_store_enable_version(direct.st, PBFT_CLUSTER_VERSION_MAX);
	ok(pages_changed() <= 12 && !pbft_store_verify(direct.st),
	   "from then on, 64 consecutive events share a page");
	ok(!GET("key", .revision = 100) && direct_response->kvs->version == 99 &&
	   !GET("key", .revision = 1000) && direct_response->kvs->version == 999,
	   "versions from before and after the switch are found");
	ok(pbft_tree_page_of(direct.st->paging, PBFT_SPACE_KV, event, sizeof(event)) == 6 &&
	   pbft_tree_page_of(other, PBFT_SPACE_KV, event, sizeof(event)) != 6,
	   "the same key of another service stays in its page");
	direct_close();
}

/* Execute a put, and return how many records it has looked for. */
static u64 lookups_of_put(const char *key)
{
	u8 data[64], result[8];
	struct pbft_op op = {
		.st = direct.st, .data = data, .result = { result, sizeof(result), 0 },
		.len = pbft_kv_put(data, sizeof(data), key, strlen(key), "", 0),
	};

	return mvcc_execute(&pbft_service_mvcc, &op) ? U64_MAX : op.records;
}

static void lookups(void)
{
	struct pbft_op_savepoint start;

	direct_open(1ull << 32);
	PUT("a", "");
	pbft_store_commit(direct.st);
	PUT("b", "");
	ok(lookups_of_put("a") == 1, "a put after a put looks only for its key");
	pbft_store_op_begin(direct.st, &start);
	ok(lookups_of_put("d") == 2, "a new key is also looked for among the deleted ones");
	pbft_store_op_rollback(direct.st, &start);
	pbft_store_op_end(direct.st, &start);
	ok(!PUT("e", "") && direct_response->revision == 5, "the revision of an undone put is reused");
	direct_close();
}

/* Write @rounds transactions that put the same @keys keys, with values of @size bytes. */
static void write_rounds(u32 rounds, u32 keys, u32 size)
{
	static u8 key[PBFT_MVCC_LIST_MAX], value[1 << 20];
	struct pbft_mvcc_request put[PBFT_MVCC_LIST_MAX];

	for (u32 i = 0; i < keys; i++) {
		key[i] = i;
		put[i] = (struct pbft_mvcc_request){
			PBFT_MVCC_PUT, .key = { key + i, 1 }, .value = { value, size },
		};
	}
	while (rounds--)
		CALL(PBFT_MVCC_TXN, .success = put, .n_success = keys);
}

/* Does the history grow through such writes, while there is enough to purge and nobody ticks? */
static bool outruns_purging(u32 keys, u32 size)
{
	struct mvcc m;
	u32 events;

	direct_open(1ull << 32);
	direct.ticking = false;
	write_rounds(48, keys, size);
	CALL(PBFT_MVCC_COMPACT, .revision = direct_revision());
	for (u32 i = 0; !mvcc_begin(&m, &(struct pbft_op){ .st = direct.st }) && !m.meta.released; i++)
		direct_tick(i % 4, U64_MAX);
	events = direct_records(MVCC_EVENT);
	write_rounds(32, keys, size);
	events = direct_records(MVCC_EVENT) - min(events, direct_records(MVCC_EVENT));
	direct_close();
	return events;
}

static void purging(void)
{
	ok(!outruns_purging(128, 10), "purging keeps up with large transactions");
	ok(!outruns_purging(1, 1 << 19), "it keeps up with large values too");
}

int main(void)
{
	pages();
	lookups();
	purging();
	return done_testing();
}
