// SPDX-License-Identifier: GPL-2.0
/* Answers STATUS, which describes the store, and WATCH. A client begins a watch with one of them. */
#include "apply/cluster_version.h"
#include "apply/recent.h"
#include "mvcc.h"

/* The work of one WATCH: about 200 keys, or a few dozen changes. It needs no budget of its own. */
#define WATCH_WORK	256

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
	const int reports_full = pbft_state_has(m->op->st, FULL_STORE);
	int ret = 0;

	if (reports_full < 0)
		return reports_full;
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
	if (reports_full)
		mvcc_put(m->out, mvcc_is_full(m), 1);
	if (m->op->role)
		mvcc_put(m->out, m->op->role->digest, 8);
	/* The limit and the stored results change without the write of any key. */
	if (m->op->read)
		pbft_recent_uncached(m->op->st);
	return min(ret, 0);
}

/* Lower *@first to the first revision from @start on that has changed the key whose head is at @pos. */
static int note_changes(struct mvcc *m, struct mvcc_pos pos, u64 start, u64 *first, u32 *work)
{
	struct mvcc_event e;

	for (; pos.rev >= start && *work <= WATCH_WORK; pos = e.jump.rev < start ? e.prev : e.jump) {
		const int err = mvcc_event(m, pos, &e);

		if (err)
			return err == -ENOENT ? mvcc_damaged(m) : err;
		*first = min(*first, pos.rev);
		*work += MVCC_SEEK;
	}
	return 0;
}

/*
 * Raise the revision *@start to the first one that changes a key of @range, or else to the next one. Leave
 * it if the keys' own histories do not tell that quickly. They also lack a large deletion in progress.
 */
static int skip_quiet_history(struct mvcc *m, const struct mvcc_range *range, u64 *start)
{
	u64 first = m->revision + 1;
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	u32 work = 0;
	int ret;

	if (!*start || *start < m->meta.compacted || *start > m->revision || mvcc_is_deleting(m) ||
	    m->small)
		return 0;
	ret = mvcc_walk_history(m, &w, range);
	while (!ret && work <= WATCH_WORK && (ret = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		work += w.work;
		ret = note_changes(m, v.pos, *start, &first, &work);
	}
	mvcc_walk_end(&w);
	mvcc_count_work(m, MVCC_SEEK + work);
	if (!ret && work <= WATCH_WORK)
		*start = first;
	return ret;
}

/* A watch that resumes then need not read the history of the other keys, however long that is. */
int mvcc_op_watch(struct mvcc *m, struct mvcc_reader *r)
{
	struct mvcc_reader fields = *r;
	u64 start = mvcc_get(&fields, 8);
	const struct mvcc_range range = mvcc_get_range(&fields, m->key_max);
	const int ret = !mvcc_get_done(&fields) ? PBFT_MVCC_MALFORMED :
			mvcc_op_status(m, r) ?: skip_quiet_history(m, &range, &start);

	if (m->op->read)
		pbft_recent_uncached(m->op->st);
	if (ret)
		return ret;
	if (!m->op->role)
		mvcc_put(m->out, 0, 8);
	mvcc_put(m->out, start, 8);
	return 0;
}
