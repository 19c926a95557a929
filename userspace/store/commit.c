// SPDX-License-Identifier: GPL-2.0
/* Commits the executed batches with the log head and the Merkle tree, and reads those back. */
#include <errno.h>
#include "cache.h"
#include "changes.h"
#include "format.h"
#include "sums.h"

struct head_rec {
	__le64 seq;
	__le64 time;
	u8 chain[PBFT_DIGEST_LEN];
	__le64 dirty[PBFT_TREE_PAGES / 64];
} __packed;

static u64 dirty_word(const struct pbft_store *st, u32 i)
{
	if (sizeof(st->dirty[0]) == sizeof(u64))
		return st->dirty[i];
	return st->dirty[2 * i] | (u64)st->dirty[2 * i + 1] << 32;
}

int pbft_store_write_head(struct pbft_store *st)
{
	struct head_rec rec = {
		.seq = cpu_to_le64(st->head.seq),
		.time = cpu_to_le64(st->head.time),
	};
	u32 i;

	memcpy(rec.chain, st->head.chain.b, sizeof(rec.chain));
	for (i = 0; i < ARRAY_SIZE(rec.dirty); i++)
		rec.dirty[i] = cpu_to_le64(dirty_word(st, i));
	return pbft_store_put(st, st->meta, "head", 4, &rec, sizeof(rec));
}

int pbft_store_write_tree(struct pbft_store *st, u32 mid)
{
	u8 key[2], buf[PBFT_TREE_NODE_MAX] __aligned(8);
	u32 len = pbft_tree_encode(&st->tree, PBFT_TREE_PAGE_LEVEL - 1, mid, buf);

	pbft_be16(key, mid);
	return pbft_store_put(st, st->tree_db, key, sizeof(key), buf, len);
}

/*
 * Only the tree has a digest of a small page's values. So bring it up to date when batches
 * are committed between two checkpoints, or damage to those pages would go unnoticed.
 */
static int digest_batches(struct pbft_store *st)
{
	static const DECLARE_BITMAP(none, PBFT_TREE_PAGES);

	if (st->head.seq == st->committed || !memcmp(st->dirty, none, sizeof(none)))
		return 0;
	return pbft_store_update_tree(st);
}

int pbft_store_commit(struct pbft_store *st)
{
	int err = pbft_store_join(st);

	if (err || pbft_store_idle(st))
		return err;
	/*
	 * Each step writes what the steps before it have produced. The tentative batch must not
	 * become durable, and its rollback goes through the cache, so it precedes the draining.
	 */
	err = pbft_tentative_suspend(st) ?: pbft_wcache_drain(st) ?: pbft_format_update(st);
	/* The head lists the pages that are still dirty, and a digest may compute a hash anew. */
	err = err ?: digest_batches(st) ?: pbft_store_write_head(st) ?: pbft_sums_save(st);
	/* The logs come last, because the writes of the tree and the head add undo records too. */
	err = err ?: pbft_undo_flush(st) ?: pbft_key_log_save(st) ?: pbft_store_end_txn(st);
	if (err)
		return err;
	st->committed = st->head.seq;
	pbft_wcache_trim(st);
	return 0;
}

int pbft_store_flush(struct pbft_store *st)
{
	return st->opts.sync == PBFT_SYNC_ALWAYS ? pbft_store_commit(st) : 0;
}

static int lacks(struct pbft_store *st, const char *what)
{
	pbft_store_damaged(st, what);
	return -EINVAL;
}

bool pbft_head_decode(const MDB_val *val, struct pbft_log_head *head, unsigned long *dirty)
{
	const struct head_rec *rec = val->mv_data;
	u32 i;

	if (val->mv_size != sizeof(*rec))
		return false;
	head->seq = le64_to_cpu(rec->seq);
	head->time = le64_to_cpu(rec->time);
	memcpy(head->chain.b, rec->chain, sizeof(rec->chain));
	for (i = 0; dirty && i < PBFT_TREE_PAGES; i++)
		if (le64_to_cpu(rec->dirty[i / 64]) & BIT_ULL(i % 64))
			__set_bit(i, dirty);
	return true;
}

int pbft_store_load_head(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_log_head *head, unsigned long *dirty)
{
	MDB_val val;
	int err = pbft_store_view_get(st, v, st->meta, "head", 4, &val);

	if (err && err != -ENOENT)
		return err;
	return err || !pbft_head_decode(&val, head, dirty) ? lacks(st, "it has no log head") : 0;
}

int pbft_store_load_tree(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_tree *tree)
{
	struct pbft_tree_child c[PBFT_TREE_FANOUT];
	MDB_val val;
	u32 mid, i;
	u8 key[2];
	int err;

	for (mid = 0; mid < PBFT_TREE_MIDS; mid++) {
		pbft_be16(key, mid);
		err = pbft_store_view_get(st, v, st->tree_db, key, 2, &val);
		if (err && err != -ENOENT)
			return err;
		if (err || val.mv_size != sizeof(c))
			return lacks(st, "its digest tree is incomplete");
		memcpy(c, val.mv_data, sizeof(c));
		for (i = 0; i < PBFT_TREE_FANOUT; i++)
			tree->page[mid * PBFT_TREE_FANOUT + i] = pbft_tree_node_of(&c[i]);
	}
	pbft_tree_build(tree, NULL);
	return 0;
}

int pbft_store_check_complete(struct pbft_store *st)
{
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, PBFT_INSTALLING, strlen(PBFT_INSTALLING), &v);

	if (err)
		return err == -ENOENT ? 0 : err;
	return pbft_store_error(st, -ENODATA, "%s: the database holds no complete state, because a state transfer has installed only a part of one",
				st->opts.dir);
}
