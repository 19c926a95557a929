// SPDX-License-Identifier: GPL-2.0
/* The ledger in the state: authors, sealing, what a compaction leaves, and the room for receipts. */
#include "../unit/roles.h"
#include "../unit/tap.h"
#include "direct.h"
#include "lib/util/hex.h"
#include "services/mvcc/ledger.h"

#define READER	101
#define OTHER	103
#define SEED	"the seed of the salts: 32 bytes."

static u8 op[PBFT_OP_MAX];
static struct pbft_kv_writer w = { op, sizeof(op), 0 };
static struct mvcc_reader r;

static void begin(u8 opcode)
{
	w.len = 0;
	mvcc_put(&w, MVCC_MAGIC | opcode << 8, 2);
}

static int execute(u32 client)
{
	r = direct_execute(client, op, w.len);
	return mvcc_get(&r, 2) >> 8;
}

static void open_store(u64 limit)
{
	direct_open(limit);
	test_set_rules(direct.st, "allow app read *\nassign 101 app\n");
}

/* Return the size of the tree. */
static u64 seal_all(void)
{
	u64 revision, sealed;

	do {
		begin(MVCC_OP_SEAL);
		mvcc_put_bytes(&w, SEED, 32);
		if (execute(READER))
			return U64_MAX;
		revision = mvcc_get(&r, 8);
		sealed = mvcc_get(&r, 8);
	} while (sealed <= revision);
	return mvcc_get(&r, 8);
}

static int receipt(u32 client, const char *key)
{
	begin(MVCC_OP_RECEIPT);
	mvcc_put_string(&w, TEXT(key));
	mvcc_put_bytes(&w, "a salt that only its client has.", 32);
	return execute(client);
}

static bool entries_have(u64 size, const char *text)
{
	begin(MVCC_OP_ENTRIES);
	mvcc_put(&w, 0, 8);
	mvcc_put(&w, size, 8);
	return !execute(READER) && memmem(r.p, r.left, text, strlen(text));
}

/* Count the events of @revision whose author is @client. */
static u32 written_by(s64 revision, u32 client)
{
	struct mvcc_pos at = { revision, 0 };
	struct mvcc_author a;
	u32 count = 0;

	while (at.rev == (u64)revision) {
		begin(MVCC_OP_LOG);
		mvcc_put(&w, 0, 1);
		mvcc_put_pos(&w, at);
		mvcc_put_pos(&w, (struct mvcc_pos){ revision + 1, 0 });
		if (execute(READER))
			return 0;
		for (at = mvcc_get_pos(&r); r.left && !r.bad; mvcc_get(&r, 4)) {
			mvcc_get_bytes(&r, 13);
			mvcc_get_string(&r);
			count += mvcc_decode_author(&a, mvcc_get_string(&r)) && a.client == client &&
				 a.has_key == !!client && a.time;
		}
	}
	return count;
}

static void compact_all(void)
{
	PUT("later", "1");
	CALL(PBFT_MVCC_COMPACT, .revision = direct_revision());
	direct_run(30 * NSEC_PER_SEC);
}

static void test_tree(void)
{
	static const char *const leaves[] = { "", "\0", "\x10", "\x20\x21", "\x30\x31", "\x40\x41\x42\x43" };
	struct pbft_frontier f = {};
	char root[65];

	for (u32 i = 0; i < ARRAY_SIZE(leaves); i++)
		pbft_frontier_add(&f, (struct span){ leaves[i], i == 1 ? 1 : strlen(leaves[i]) });
	pbft_to_hex(root, pbft_frontier_head(&f).digest.b, 32);
	ok(!strcmp(root, "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef"),
	   "six leaves have the root that Certificate Transparency's tests expect");
}

static void test_authors(void)
{
	const u32 keys = PBFT_MVCC_KEYS_MAX + 100;
	char key[16];
	s64 revision;

	open_store(1u << 30);
	CALL(PBFT_MVCC_GRANT, .lease = 1, .ttl = 2);
	PUT("leased", "1", .lease = 1);
	revision = direct_revision();
	direct_run(10 * NSEC_PER_SEC);
	ok(written_by(revision, 100) == 1 && written_by(revision + 1, 0) == 1,
	   "a put has its client as the author, and an expiry has none");
	for (u32 i = 0; i < keys; i++)
		PUT((sprintf(key, "k/%u", i), key), "1");
	direct.ticking = false;
	CALL(PBFT_MVCC_DELETE, .key = TEXT("k/"), .end = TEXT("k0"));
	revision = direct_revision();
	ok(direct_records(MVCC_DELETION) && !written_by(revision, 100) && *(r.p - 1) == MVCC_BUSY,
	   "the log waits for the events of a large deletion");
	w.len = pbft_kv_put(op, sizeof(op), "k/999", 5, "2", 1);
	direct_execute(OTHER, op, w.len);
	direct.ticking = true;
	direct_run(600 * NSEC_PER_SEC);
	ok(written_by(revision, 100) == keys, "they all have its author, although ticks and others write them");
	ok(seal_all() == 2 * keys + 3, "each event is sealed once");
	direct_close();
}

static void test_compaction(void)
{
	u64 size;

	open_store(1u << 30);
	PUT("pin", "1234");
	CALL(PBFT_MVCC_DELETE, .key = TEXT("pin"));
	size = seal_all();
	ok(size == 2 && entries_have(size, SEED), "the state has the seed while it has the value");
	compact_all();
	ok(!direct_records(MVCC_RUN), "a compaction erases the seed with the value");
	size = seal_all();
	ok(entries_have(size, "compact\t4\t") && !entries_have(size, "gap"),
	   "it is recorded, and loses nothing that was sealed");
	ok(!receipt(READER, "later") && !receipt(READER, "later"), "a reader gets receipts");
	compact_all();
	ok(!entries_have(seal_all(), "gap"), "their empty revisions make no gap");
	PUT("unsealed", "1");
	compact_all();
	ok(entries_have(seal_all(), "gap\t"), "an event that is compacted before it is sealed makes one");
	PUT("last", "1");
	direct_restore();
	ok(seal_all() == 3 && !entries_have(3, "compact"),
	   "a restore begins another tree, with a gap and the retained events");
	direct_close();
}

static void test_room(void)
{
	u32 first = 0, second = 0;
	u64 used;

	open_store(1u << 30);
	PUT("key", "1");
	used = direct.st->used;
	while (!receipt(READER, "key"))
		first++;
	ok(*(r.p - 1) == MVCC_NO_RECEIPTS && direct.st->used - used < direct.st->limit / 16,
	   "a client's receipts have a limit: %u", first);
	while (!receipt(OTHER, "key"))
		second++;
	ok(second > first / 3 && !PUT("key", "2"), "another client still gets %u, and writes go on", second);
	compact_all();
	ok(!direct_records(MVCC_RECEIPTS) && direct_records(MVCC_LINE) == 1 && !receipt(READER, "key"),
	   "a compaction frees that room");
	direct_close();
}

int main(void)
{
	test_tree();
	test_authors();
	test_compaction();
	test_room();
	return done_testing();
}
