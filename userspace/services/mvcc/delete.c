// SPDX-License-Identifier: GPL-2.0
/* Deletes a range of keys. If that is too much work for one batch, large_deletion.c takes over. */
#include "mvcc.h"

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
	w.passes = MVCC_PASS_DELETED;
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
		if (++m->deleted > PBFT_MVCC_KEYS_MAX && !m->v3)
			return PBFT_MVCC_TOO_MANY_KEYS;
		ret = mvcc_charge_work(m, MVCC_WRITE + mvcc_key_work(key.len)) ?:
		      mvcc_append(m, key, &old, NULL, 0);
		if (ret || !rest.end.len)
			break;
	}
	return ret;
}

/* The keys that a deletion affects. */
struct census {
	u64 keys;
	u64 work;		/* what delete_now() would take for them */
};

/*
 * Add the existing keys of @range to @c. Only one large deletion can be unfinished, so if there is
 * one, stop as soon as this one proves large too.
 */
static int count(struct mvcc *m, const struct mvcc_range *range, struct census *c)
{
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	int more = 0, ret = mvcc_walk_start(m, &w, range);

	w.passes = mvcc_is_deleting(m) ? MVCC_PASS_DELETED : MVCC_PASS_ANY;
	while (!ret && (more = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		const u64 keys = w.passed ?: mvcc_exists(m, key, &v);

		c->keys += keys;
		c->work += keys * (MVCC_DELETE + mvcc_key_work(w.passed ? sizeof(w.key) : key.len));
		c->work += w.work;
		ret = mvcc_charge_work(m, w.work);
		if (!ret && mvcc_is_deleting(m) && mvcc_is_large_deletion(m, m->work + c->work))
			ret = MVCC_BUSY;
	}
	mvcc_walk_end(&w);
	return ret ?: min(more, 0);
}

/* Before cluster version 3, and after a large deletion in the same request, nothing is deferred. */
int mvcc_delete_range(struct mvcc *m, const struct mvcc_range *range)
{
	struct census c = { .keys = 1 };
	struct mvcc_range rest = *range;
	u8 buf[MVCC_BOUND_MAX];
	struct mvcc_version old;
	struct pbft_slice first;
	int ret;

	if (!m->v3 || !range->end.len || m->deletion.start.rev == m->next.rev)
		return delete_now(m, rest);
	ret = take_key(m, &rest, buf, &first, &old);
	if (ret || !old.version)
		return ret;
	ret = count(m, &rest, &c);
	rest.key = first;
	if (ret || mvcc_is_deleting(m) || !mvcc_is_large_deletion(m, m->work + c.work))
		return ret ?: delete_now(m, rest);
	if (c.keys > PBFT_MVCC_LEASE_KEYS_MAX)
		return PBFT_MVCC_TOO_MANY_KEYS;
	m->deleted += c.keys;
	return mvcc_deletion_begin(m, &rest, 0, c.keys, first);
}
