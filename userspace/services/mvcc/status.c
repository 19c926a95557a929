// SPDX-License-Identifier: GPL-2.0
/* Answers STATUS, which describes the store, and with which a client begins a watch. */
#include "apply/cluster_version.h"
#include "apply/recent.h"
#include "mvcc.h"

/*
 * Return the current revision, the compacted revision and the store's size. If the request names a
 * watch's start revision that is unavailable, also return the revision to resume from.
 *
 * A client with a role also gets the digest of what it may read. It then names each watch's range
 * here, and the digest in its polls.
 */
int mvcc_op_status(struct mvcc *m, struct mvcc_reader *r)
{
	const u64 start = mvcc_get(r, 8);
	const bool has_range = mvcc_has(m, ROLES) && r->left;
	struct mvcc_range range;
	u64 resume = m->meta.compacted;
	u32 version;
	int ret = pbft_store_enabled_version(m->op->st, NULL, &version);

	if (ret)
		return ret;
	if (has_range)
		range = mvcc_get_range(r, m->key_max);
	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	if (has_range && mvcc_check_range(m, PBFT_ACCESS_READ, &range))
		return PBFT_MVCC_DENIED;
	if (start && start != m->meta.compacted)
		ret = start < resume ? PBFT_MVCC_COMPACTED : mvcc_check_skipped(m, start - 1, &resume);
	mvcc_put(m->out, m->revision, 8);
	mvcc_put(m->out, m->meta.compacted, 8);
	mvcc_put(m->out, m->op->st->used, 8);
	mvcc_put(m->out, ret ? resume : 0, 8);
	if (version >= PBFT_SINCE_FULL_STORE)
		mvcc_put(m->out, mvcc_is_full(m), 1);
	if (m->op->role)
		mvcc_put(m->out, m->op->role->digest, 8);
	/* The limit and the stored results change without the write of any key. */
	if (m->op->read)
		pbft_recent_uncached(m->op->st);
	return min(ret, 0);
}
