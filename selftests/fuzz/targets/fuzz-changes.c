// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes state transfer by changes. Two stores write a few keys of one page, until one stops at a
 * random point. The other goes on, and its changes are offered after each checkpoint, forged or
 * intact. Intact changes must be accepted, and whatever was accepted must install the right state.
 */
#include <errno.h>
#include <stdlib.h>
#include "../lib/db.h"
#include "store/cache.h"
#include "store/changes.h"

#define KEYS	8
#define PAGE	5

static struct fuzz_db source_db, sink_db;
static u32 keys[KEYS];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	db_make(&source_db, 0);
	db_make(&sink_db, 0);
	for (u32 key = 0, found = 0; found < KEYS; key++)
		if (pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, &key, sizeof(key)) == PAGE)
			keys[found++] = key;
	return 0;
}

/* Execute a batch that puts or deletes a key, as @op says. The first key is never deleted. */
static void execute(struct pbft_store *st, u8 op)
{
	const u8 value[3] = { op };
	const u32 *key = &keys[op % KEYS];
	const int err = op & 8 && key != keys ? pbft_wcache_del(st, PBFT_TABLE_KV, key, sizeof(*key)) :
			pbft_wcache_put(st, PBFT_TABLE_KV, key, sizeof(*key), value, op / 16 % 4);

	st->head.seq++;
	fuzz_check(!err, "%s", st->err);
}

/* Change bytes of @changes, cut them, or append a part of them, random bytes or a valid record. */
static void forge(struct fuzz_in *in, struct pbft_store *st, struct buf *changes)
{
	for (u32 n = 1 + fuzz_below(in, 4); n--; ) {
		const u32 at = fuzz_below(in, changes->len + 1), key = keys[fuzz_below(in, KEYS)];
		u8 bytes[64];
		u32 len = min_t(u32, fuzz_below(in, sizeof(bytes)), changes->len - at);

		switch (fuzz_below(in, 5)) {
		case 0:
			if (at < changes->len)
				changes->data[at] ^= fuzz_u8(in);
			break;
		case 1:
			changes->len = at;
			break;
		case 2:
			if (len)
				buf_add(changes, memcpy(bytes, changes->data + at, len), len);
			break;
		case 3:
			len = fuzz_bytes(in, bytes, fuzz_below(in, sizeof(bytes)));
			buf_add(changes, bytes, len);
			break;
		default:
			pbft_changes_add(st, changes, PBFT_TABLE_KV,
					 &(MDB_val){ sizeof(key), &(u32){ key + len % 2 } }, NULL);
		}
	}
}

/* Offer the changes up to the source's last checkpoint, and return whether they are accepted. */
static bool offer(struct fuzz_in *in, struct pbft_store *source, struct pbft_store *sink, bool forged)
{
	const struct pbft_snapshot *s = source->snapshots[source->n_snapshots - 1];
	struct buf changes = { 0 };
	u8 *exact;
	int err = pbft_key_log_changes(source, s, PAGE, pbft_patch_since(sink, PAGE), &changes);

	fuzz_check(!err, "the key log gives %d", err);
	if (forged)
		forge(in, source, &changes);
	exact = malloc(changes.len);
	if (changes.len)
		memcpy(exact, changes.data, changes.len);
	err = pbft_patch_add(sink, PAGE, s->seq, &s->tree.page[PAGE], exact, changes.len);
	fuzz_check(!err || (forged && err == -EBADMSG), "the changes give %d: %s", err, sink->err);
	free(exact);
	buf_free(&changes);
	return !err;
}

static void checkpoint(struct pbft_store *st)
{
	struct pbft_digest root;

	fuzz_check(!pbft_store_checkpoint(st, &root), "%s", st->err);
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	struct pbft_store *source = db_open(&source_db), *sink = db_open(&sink_db);
	struct fuzz_in in = { data, size };
	u32 together = 1 + fuzz_below(&in, 16);
	bool current = false;

	for (u8 op = 0; together--; op = fuzz_u8(&in)) {
		execute(source, op);
		execute(sink, op);
		if (op >= 0xc0)
			checkpoint(source);
	}
	fuzz_check(!pbft_store_commit_tree(sink), "%s", sink->err);
	for (u32 i = 0; i < 32 && in.left; i++) {
		const u8 op = fuzz_u8(&in);

		execute(source, op);
		if (op >= 0x80)
			checkpoint(source);
		current = op >= 0x80 && offer(&in, source, sink, op >= 0xa0);
	}
	if (!current) {
		checkpoint(source);
		offer(&in, source, sink, false);
	}
	fuzz_check(!pbft_store_install(sink, &source->tree, &source->head) && !pbft_store_verify(sink),
		   "accepted changes install a wrong state: %s", sink->err);
	pbft_store_close(source);
	pbft_store_close(sink);
	return 0;
}
