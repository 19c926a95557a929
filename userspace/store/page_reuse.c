// SPDX-License-Identifier: GPL-2.0
#include "lib/ops/kv.h"
#include "page_reuse.h"

static bool trusted(const struct pbft_store *st, u32 page)
{
	return st && st->txn && !st->summed && pbft_tree_page_space(page) == PBFT_SPACE_KV &&
	       test_bit(page, st->sound) && !test_bit(page, st->damaged) &&
	       !test_bit(page, st->dirty);
}

static const struct pbft_leaf *leaf_of(struct pbft_store *st, u32 page, const struct pbft_page_entry *e)
{
	struct pbft_leaf_key lk;
	MDB_val k, v;

	pbft_leaf_key(&lk, page, e->key, e->klen);
	k = (MDB_val){ lk.len, lk.b };
	return mdb_get(st->txn, st->leaf, &k, &v) || v.mv_size != sizeof(struct pbft_leaf) ?
		       NULL :
		       v.mv_data;
}

bool pbft_known_entry(struct pbft_store *st, u32 page, const struct pbft_page_entry *e,
		      struct pbft_digest *vhash)
{
	const struct pbft_leaf *leaf = trusted(st, page) ? leaf_of(st, page, e) : NULL;
	MDB_val k = { e->klen, (void *)e->key }, v;

	if (!leaf || le32_to_cpu(leaf->vlen) != e->vlen || mdb_get(st->txn, st->kv, &k, &v) ||
	    v.mv_size != e->vlen || memcmp(v.mv_data, e->value, e->vlen))
		return false;
	memcpy(vhash->b, leaf->vhash, sizeof(vhash->b));
	return true;
}
