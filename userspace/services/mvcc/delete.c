// SPDX-License-Identifier: GPL-2.0
/* Deletes a range of keys. If that is too much work for one batch, large_deletion.c takes over. */
#include "mvcc.h"

/*
 * Deleted keys that are not yet compacted must be skipped. Their work counts this many times, so that
 * a range with more than about 80,000 of them is left to a large deletion.
 */
#define DELETED_WEIGHT	8

/*
 * Find the first existing key of @rest, copy it to @buf, and let @rest begin after it. @v->version is
 * 0 if there is none.
 */
static int take_key(struct mvcc *m, struct mvcc_range *rest, u8 *buf, struct pbft_slice *key,
		    struct mvcc_version *v)
{
	struct mvcc_walk w;
	int more = 0, ret = mvcc_charge_work(m, MVCC_SEEK) ?: mvcc_walk_start(m, &w, rest);

	if (ret)
		return ret;
	while (!ret && (more = mvcc_walk_next(m, &w, key, v)) > 0 && !mvcc_exists(m, *key, v))
		ret = mvcc_charge_work(m, w.work);
	if (more > 0)
		rest->key = mvcc_step_past(key, buf);
	else
		v->version = 0;
	mvcc_walk_end(&w);
	return ret ?: min(more, 0);
}

static int delete_now(struct mvcc *m, struct mvcc_range rest)
{
	u8 buf[MVCC_BOUND_MAX];
	struct mvcc_version old;
	struct pbft_slice key;
	int ret;

	while (!(ret = take_key(m, &rest, buf, &key, &old)) && old.version) {
		if (++m->deleted > PBFT_MVCC_KEYS_MAX && !mvcc_has(m, LARGE_DELETIONS))
			return PBFT_MVCC_TOO_MANY_KEYS;
		ret = mvcc_charge_work(m, MVCC_WRITE + mvcc_key_work(key.len)) ?:
		      mvcc_append(m, key, &old, NULL, 0);
		if (ret || !rest.end.len)
			break;
	}
	return ret;
}

/* Return MVCC_BUSY if the deletion of @range would be large. */
static int check_small(struct mvcc *m, const struct mvcc_range *range)
{
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	u64 work = 0;
	int more = 0, ret = mvcc_walk_start(m, &w, range);

	while (!ret && (more = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		work += mvcc_exists(m, key, &v) ? w.work + MVCC_DELETE + mvcc_key_work(key.len) :
						  w.work * DELETED_WEIGHT;
		ret = mvcc_charge_work(m, w.work) ?:
		      mvcc_is_large_deletion(m, m->work + work) ? MVCC_BUSY : 0;
	}
	mvcc_walk_end(&w);
	return ret ?: min(more, 0);
}

static int delete_counted(struct mvcc *m, struct mvcc_range rest, u64 keys)
{
	u8 buf[MVCC_BOUND_MAX];
	struct mvcc_version old;
	struct pbft_slice first;
	int ret;

	m->deleted_many = true;
	if (!keys || keys > U32_MAX / 2)
		return keys ? PBFT_MVCC_TOO_MANY_KEYS : 0;
	ret = take_key(m, &rest, buf, &first, &old);
	if (ret || !old.version)
		return ret ?: mvcc_damaged(m);
	rest.key = first;
	m->deleted += keys;
	return mvcc_deletion_begin(m, &rest, 0, keys, first);
}

int mvcc_delete_range(struct mvcc *m, const struct mvcc_range *range)
{
	struct mvcc_range rest = *range;
	u8 buf[MVCC_BOUND_MAX];
	u64 keys;
	int ret;

	if (!mvcc_has(m, LARGE_DELETIONS) || !range->end.len || m->deleted_many)
		return delete_now(m, rest);
	ret = mvcc_census_take(m, &rest, buf, &keys);
	if (!ret)
		return delete_counted(m, rest, keys);
	if (ret == -ENOENT)
		ret = check_small(m, range);
	if (ret == MVCC_BUSY && mvcc_may_defer(m))
		m->to_count = range;
	return ret ?: delete_now(m, rest);
}
