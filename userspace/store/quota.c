// SPDX-License-Identifier: GPL-2.0
/*
 * Tracks the size of the state and enforces the limit on that size.
 *
 * The size is the total length of the encoded entries, so it is the same on all replicas. The
 * database file is larger, by an amount that differs between replicas. LMDB's mapping is therefore
 * made larger than the limit, so that the state reaches the limit before the mapping is full.
 */
#include <errno.h>
#include "service_ops.h"

bool pbft_quota_charge(struct pbft_store *st, u64 old, u64 size)
{
	if (size > old &&
	    st->used + st->results - old + size > st->limit && !pbft_service_enforces_limit(st)) {
		st->refused = true;
		return false;
	}
	st->used += size - old;
	return true;
}

/*
 * Return the last batch that is sure to fit within the store's size limit, by dividing the free
 * space by the most that one batch can add. A batch of the key-value store adds at most
 * @batch_limit bytes, because an operation grows the state by less than its own size. A service
 * that states no bound of its own may write PBFT_OP_WRITES_MAX per operation.
 */
u64 pbft_quota_safe_seq(const struct pbft_store *st, u32 batch_limit)
{
	const u64 most = pbft_store_is_kv(st) ? batch_limit :
			 pbft_service_enforces_limit(st) ? st->service->batch_growth(batch_limit) :
			 (u64)PBFT_BATCH_MAX * PBFT_OP_WRITES_MAX;
	/* Stored results may come to take their share at any time. */
	const u64 limit = st->limit - st->limit / PBFT_RESULTS_SHARE;

	if (!batch_limit || st->used > limit)
		return 0;
	return min(st->head.seq + (limit - st->used) / most,
		   st->limit_falls_at ? st->limit_falls_at - 1 : U64_MAX);
}

int pbft_store_announced_size(struct pbft_store *st, u64 *bytes)
{
	__le64 value = 0;
	MDB_val v;
	const int err = pbft_store_get(st, st->txn, st->meta, PBFT_ANNOUNCED, strlen(PBFT_ANNOUNCED),
				       &v);

	if (!err && v.mv_size == sizeof(value))
		memcpy(&value, v.mv_data, sizeof(value));
	*bytes = le64_to_cpu(value);
	return err == -ENOENT ? 0 : err;
}

int pbft_store_set_announced_size(struct pbft_store *st, u64 bytes)
{
	const __le64 value = cpu_to_le64(bytes);

	return pbft_store_begin(st) ?:
	       pbft_store_put(st, st->meta, PBFT_ANNOUNCED, strlen(PBFT_ANNOUNCED), &value,
			      sizeof(value)) ?:
	       pbft_store_commit(st);
}

int pbft_store_compute_usage(struct pbft_store *st)
{
	struct pbft_tree_node node;
	u64 used = 0;
	u32 page;
	int err;

	for (page = 0; page < PBFT_TREE_PAGES; page++) {
		if (pbft_tree_page_space(page) != PBFT_SPACE_KV)
			continue;
		node = st->tree.page[page];
		err = test_bit(page, st->dirty) ? pbft_page_current(st, page, &node) : 0;
		if (err && err != -EIO)
			return err;
		used += node.size;
	}
	st->used = used;
	return 0;
}
