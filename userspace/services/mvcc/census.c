// SPDX-License-Identifier: GPL-2.0
/*
 * Counts the keys of a range before its large deletion, which has to report their number.
 *
 * Even counting a million keys takes too long for one batch. So the request is answered BUSY, and
 * each time that its client repeats it, some more are counted. A write that creates or deletes a key
 * in the counted part corrects the count. Only one range is counted at a time.
 */
#include "mvcc.h"

#define CENSUS_TTL	3000	/* the count is dropped this many ms after its last step */
#define FLAGS_AT	16	/* the offset of these flags in the record */
#define COMPLETE	1
#define UNCOVERED	2

struct census {
	u64 deadline, keys;
	u64 correction;			/* the part of @keys that is stored in a record of its own */
	bool complete;
	struct mvcc_range range;
	struct pbft_slice first;	/* no counted key sorts before this */
	struct pbft_slice next;		/* unless @complete, the keys before this are counted */
};

int mvcc_census_drop(struct mvcc *m)
{
	struct mvcc_key k;

	return mvcc_erase(m, mvcc_key(&k, MVCC_CENSUS)) ?: mvcc_erase(m, mvcc_key(&k, MVCC_CORRECTION));
}

/* Return 0, -ENOENT or a fatal -errno. */
static int load(struct mvcc *m, struct census *c)
{
	struct mvcc_reader r;
	struct mvcc_key k;
	int err = mvcc_load_rare(m, mvcc_key(&k, MVCC_CENSUS), &r);

	if (err)
		return err;
	/* A count from before cluster version 4 includes the keys that a large deletion covers. */
	if (mvcc_has(m, DELETION_QUEUE) && r.left > FLAGS_AT && !(r.p[FLAGS_AT] & UNCOVERED))
		return mvcc_census_drop(m) ?: -ENOENT;
	err = mvcc_load_numbers(m, mvcc_key(&k, MVCC_CORRECTION), &c->correction, 1);
	if (err && err != -ENOENT)
		return err;
	c->deadline = mvcc_get(&r, 8);
	c->keys = mvcc_get(&r, 8) + c->correction;
	c->complete = mvcc_get(&r, 1) & COMPLETE;
	c->range = mvcc_get_range(&r, PBFT_MVCC_LONG_KEY_MAX);
	c->first = mvcc_get_string(&r);
	c->next = mvcc_get_string(&r);
	return mvcc_get_done(&r) && max(c->first.len, c->next.len) <= MVCC_BOUND_MAX ? 0 :
	       mvcc_damaged(m);
}

static int store(struct mvcc *m, const struct census *c)
{
	u8 record[sizeof(*c) + 4 * MVCC_BOUND_MAX];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	mvcc_put(&w, c->deadline, 8);
	mvcc_put(&w, c->keys - c->correction, 8);
	mvcc_put(&w, (c->complete ? COMPLETE : 0) | (mvcc_has(m, DELETION_QUEUE) ? UNCOVERED : 0), 1);
	mvcc_put_range(&w, c->range.key, c->range.end);
	mvcc_put_string(&w, c->first);
	mvcc_put_string(&w, c->next);
	return mvcc_store_rare(m, mvcc_key(&k, MVCC_CENSUS), &w);
}

static bool is_of(const struct census *c, const struct mvcc_range *range)
{
	return !mvcc_cmp(c->range.key, range->key) && !mvcc_cmp(c->range.end, range->end);
}

static int count_some(struct mvcc *m, struct census *c)
{
	u8 first[MVCC_BOUND_MAX], next[MVCC_BOUND_MAX];
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	u32 work = 0;
	int ret = mvcc_walk_start(m, &w, &(struct mvcc_range){ c->next, c->range.end });

	if (ret)
		return ret;
	while ((ret = mvcc_walk_next(m, &w, &key, &v)) > 0 && work < MVCC_PAGE_WORK) {
		work += w.work;
		if ((mvcc_has(m, DELETION_QUEUE) ? mvcc_exists(m, key, &v) : v.version) && !c->keys++)
			c->first = mvcc_keep(first, key);
	}
	if (ret > 0)
		c->next = mvcc_keep(next, key);
	mvcc_walk_end(&w);
	mvcc_count_work(m, work);
	c->complete = !ret;
	c->deadline = m->meta.clock + CENSUS_TTL;
	return min(ret, 0) ?: store(m, c);
}

int mvcc_census_advance(struct mvcc *m, const struct mvcc_range *range)
{
	struct census c = { .range = *range, .first = range->key, .next = range->key };
	const int err = load(m, &c);

	if (err && err != -ENOENT)
		return err;
	return is_of(&c, range) && !c.complete && !m->small ? count_some(m, &c) : 0;
}

int mvcc_census_take(struct mvcc *m, struct mvcc_range *range, u8 *buf, u64 *keys)
{
	struct census c;
	const int err = load(m, &c);

	if (err || !is_of(&c, range))
		return err ?: -ENOENT;
	if (!c.complete || !mvcc_may_defer(m))
		return MVCC_BUSY;
	range->key = mvcc_keep(buf, c.first);
	*keys = c.keys;
	return mvcc_census_drop(m);
}

/*
 * A deleted key changes only the small correction record. The main record holds up to four long keys,
 * and rewriting it for each deleted key could exhaust a transaction's work budget. The transaction
 * would then fail only while a count is in progress, including the count that it has started itself.
 */
int mvcc_census_note(struct mvcc *m, struct pbft_slice key, bool created)
{
	struct mvcc_key k;
	struct census c;
	const int err = load(m, &c);

	if (err || !mvcc_contains(&c.range, key) || (!c.complete && mvcc_cmp(key, c.next) >= 0))
		return err == -ENOENT ? 0 : err;
	if (created && (!c.keys || mvcc_cmp(key, c.first) < 0)) {
		c.first = key;
		c.keys++;
		return store(m, &c);
	}
	c.correction += created ? 1 : -1;
	return mvcc_store_numbers(m, mvcc_key(&k, MVCC_CORRECTION), &c.correction, 1);
}

int mvcc_census_expire(struct mvcc *m)
{
	struct census c;
	const int err = load(m, &c);

	if (err || c.deadline > m->meta.clock)
		return err == -ENOENT ? 0 : err;
	return mvcc_census_drop(m);
}
