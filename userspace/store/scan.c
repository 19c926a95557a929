// SPDX-License-Identifier: GPL-2.0
/*
 * Range scans: see scan.h. The cached keys are sorted into a treap only at the first scan, so that
 * a service that never scans does not pay for sorting. The treap's priorities are the cache's keyed
 * hashes, so that no client can unbalance it.
 */
#include "cache.h"
#include "scan.h"

static int compare(const MDB_val *a, const MDB_val *b)
{
	return pbft_key_cmp(a->mv_data, a->mv_size, b->mv_data, b->mv_size);
}

static int compare_cached(struct pbft_cached *e, const MDB_val *key)
{
	const MDB_val own = pbft_cached_key(e);

	return compare(&own, key);
}

/* Join two treaps, where all keys of @low precede those of @high. */
static struct pbft_cached *join(struct pbft_cached *low, struct pbft_cached *high)
{
	struct pbft_cached *root, **link = &root;

	while (low && high) {
		if (low->hash >= high->hash) {
			*link = low;
			link = &low->child[1];
			low = *link;
		} else {
			*link = high;
			link = &high->child[0];
			high = *link;
		}
	}
	*link = low ?: high;
	return root;
}

void pbft_wcache_order(struct pbft_wcache *c, struct pbft_cached *e, bool present)
{
	struct pbft_cached **link = &c->root, **side[2] = { &e->child[0], &e->child[1] }, *t;
	const MDB_val key = pbft_cached_key(e);

	while ((t = *link) && t != e && (!present || t->hash >= e->hash))
		link = &t->child[compare_cached(t, &key) < 0];
	*link = present ? e : join(e->child[0], e->child[1]);
	if (!present)
		return;
	/*
	 * @e has taken the place of subtree @t in the treap. Split @t into the keys below and above
	 * that of @e, which become the two children of @e.
	 */
	while (t) {
		const bool above = compare_cached(t, &key) > 0;

		*side[above] = t;
		side[above] = &t->child[!above];
		t = t->child[!above];
	}
	*side[0] = NULL;
	*side[1] = NULL;
}

struct pbft_cached *pbft_wcache_unlink_clean(struct pbft_cached *t)
{
	if (!t)
		return NULL;
	t->child[0] = pbft_wcache_unlink_clean(t->child[0]);
	t->child[1] = pbft_wcache_unlink_clean(t->child[1]);
	return t->dirty ? t : join(t->child[0], t->child[1]);
}

static void order_all(struct pbft_wcache *c)
{
	c->ordered = true;
	c->root = NULL;
	for (u32 i = 0; c->count && i < c->buckets; i++)
		for (struct pbft_cached *e = c->bucket[i]; e; e = e->next)
			if (e->table == PBFT_TABLE_KV && !e->absent)
				pbft_wcache_order(c, e, true);
}

/* Return the cached key that follows @key in the scan's direction, or @key itself if @inclusive. */
static struct pbft_cached *following(const struct pbft_scan *s, const MDB_val *key, bool inclusive)
{
	struct pbft_cached *t = s->st->cache.root, *best = NULL;

	while (t) {
		const int order = compare_cached(t, key);
		const bool follows = order ? (order < 0) == s->backwards : inclusive;

		if (follows)
			best = t;
		t = t->child[follows == s->backwards];
	}
	return best;
}

/* A damaged key may be out of order. It would lead the caller back, or past intact records. */
static void move(struct pbft_scan *s, MDB_cursor_op op)
{
	const MDB_val from = s->key;

	s->rc = mdb_cursor_get(s->cur, &s->key, &s->val, op);
	if (!s->rc && (op == MDB_SET_RANGE ? compare(&s->key, &from) < 0 :
		       op == MDB_NEXT ? compare(&s->key, &from) <= 0 :
		       op == MDB_PREV && compare(&s->key, &from) >= 0))
		s->rc = MDB_CORRUPTED;
}

/* Move the cursor to the first record >= @key or, in a backward scan, to the last one < @key. */
static void seek(struct pbft_scan *s, MDB_val key)
{
	s->key = key;
	move(s, key.mv_size ? MDB_SET_RANGE : MDB_FIRST);
	if (s->backwards && (!s->rc || s->rc == MDB_NOTFOUND))
		move(s, s->rc ? MDB_LAST : MDB_PREV);
}

int pbft_scan_start(struct pbft_store *st, struct pbft_scan *s, const MDB_val *from,
		    bool backwards)
{
	MDB_txn *txn;
	const int err = pbft_store_read_txn(st, &txn);

	*s = (struct pbft_scan){ .st = st, .backwards = backwards };
	if (err)
		return err;
	s->rc = mdb_cursor_open(txn, st->kv, &s->cur);
	if (s->rc)
		return pbft_store_fail(st, "list keys", s->rc);
	if (!st->cache.ordered)
		order_all(&st->cache);
	st->cache.scanned = true;
	s->cached = following(s, from, !backwards);
	seek(s, *from);
	return 0;
}

static bool has_prefix(const MDB_val *key, const MDB_val *prefix)
{
	return !prefix->mv_size || (key->mv_size >= prefix->mv_size &&
				    !memcmp(key->mv_data, prefix->mv_data, prefix->mv_size));
}

/* Negative if the scan reaches @e before the cursor's record, and 0 if their keys are equal. */
static int compare_scanned(const struct pbft_scan *s, struct pbft_cached *e)
{
	return compare_cached(e, &s->key) * (s->backwards ? -1 : 1);
}

/*
 * Move the cursor past the records that the cache has deleted, and return 1 if there were any.
 *
 * A queue would pass the same ones in each operation. So each of them learns the last one, to which
 * later scans jump. All records in between are cached, and remain so until an eviction erases the
 * jumps. If one of those keys is written again, the scan finds it in the treap.
 */
static int skip_deleted(struct pbft_scan *s)
{
	struct pbft_cached *first = NULL, **link = &first, *last = NULL, *e;
	int err = 0;

	while (!s->rc && has_prefix(&s->key, &s->prefix)) {
		e = pbft_wcache_find(&s->st->cache, PBFT_TABLE_KV, &s->key);
		if (!e || !e->absent)
			break;
		if (last && compare_scanned(s, last) >= 0) {
			err = pbft_store_damaged(s->st, "its keys are out of order");
			break;
		}
		last = e;
		*link = e;
		link = &e->child[s->backwards];
		if (*link)
			seek(s, pbft_cached_key(*link));
		else
			move(s, s->backwards ? MDB_PREV : MDB_NEXT);
	}
	for (; first != last; first = e) {
		e = first->child[s->backwards];
		first->child[s->backwards] = last;
		last->target = true;
	}
	return err ?: !!last;
}

int pbft_scan_next(struct pbft_scan *s, MDB_val *key, MDB_val *val)
{
	struct pbft_cached *e = s->cached;
	int order, skipped;

	do {
		if (s->rc && s->rc != MDB_NOTFOUND)
			return pbft_store_fail(s->st, "list keys", s->rc);
		if (s->rc && !e)
			return 0;
		order = !e ? 1 : s->rc ? -1 : compare_scanned(s, e);
		skipped = order > 0 ? skip_deleted(s) : 0;
	} while (skipped > 0);
	if (skipped)
		return skipped;
	*key = order > 0 ? s->key : pbft_cached_key(e);
	*val = order > 0 ? s->val : pbft_cached_value(e);
	if (!has_prefix(key, &s->prefix))
		return 0;
	if (order >= 0)
		move(s, s->backwards ? MDB_PREV : MDB_NEXT);
	if (order <= 0)
		s->cached = following(s, key, false);
	return 1;
}

void pbft_scan_end(struct pbft_scan *s)
{
	if (s->cur)
		mdb_cursor_close(s->cur);
	s->cur = NULL;
}
