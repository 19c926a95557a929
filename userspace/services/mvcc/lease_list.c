// SPDX-License-Identifier: GPL-2.0
/* Describes a lease and lists its keys, or lists the leases. A list comes in pages. */
#include "lease.h"
#include "lib/util/clock.h"

/* A page passes over at most so many keys that a large deletion covers. */
#define COVERED_MAX	1024

/* A page is a flag that is set if more follows, and strings. */
struct page {
	size_t start;
	int refusal;		/* why the page has ended early, unless it is merely full */
	u32 covered;
	struct pbft_slice passed;	/* the last covered key, in @buf */
	u8 buf[MVCC_BOUND_MAX];
};

static struct page begin_page(struct mvcc *m)
{
	const struct page p = { .start = m->out->len };

	mvcc_put(m->out, false, 1);
	return p;
}

/* May the page go on with a record whose key has @size bytes? */
static bool has_room(struct mvcc *m, struct page *p, size_t size)
{
	if (p->refusal || m->out->len + 4 + size > m->out->cap)
		return false;
	p->refusal = m->op->read && !mvcc_has(m, BUDGETS) ? 0 : mvcc_charge_v3(m, MVCC_STEP);
	return !p->refusal;
}

/*
 * @more is the iterator's last result. The client continues after the last string, so a page that
 * ends early without one is refused.
 */
static int end_page(struct mvcc *m, const struct page *p, int more)
{
	mvcc_patch(m->out, p->start, more > 0, 1);
	if (more < 0 || p->refusal < 0)
		return min(more, p->refusal);
	return more && m->out->len == p->start + 1 ? p->refusal : 0;
}

static bool is_in_deleted_range(const struct mvcc *m, struct pbft_slice key)
{
	for (const struct mvcc_deletion *d = m->deletion; d < m->deletion + m->deletions; d++)
		if (!d->lease && mvcc_contains(&d->range, key))
			return true;
	return false;
}

static bool is_covered(struct mvcc *m, struct page *p, struct pbft_slice key)
{
	struct mvcc_version v;

	if (!is_in_deleted_range(m, key))
		return false;
	mvcc_count_work(m, MVCC_SEEK);
	p->refusal = mvcc_head(m, key, &v);
	if (p->refusal || !mvcc_covering(m, key, &v))
		return false;
	p->passed = mvcc_keep(p->buf, key);
	if (++p->covered == COVERED_MAX)
		p->refusal = MVCC_BUSY;
	return true;
}

static int write_keys(struct mvcc *m, u64 id, struct pbft_slice from)
{
	struct page p = begin_page(m);
	struct mvcc_attached a;
	struct pbft_slice key;
	int ret = mvcc_attached_start(m, &a, id, from);

	if (ret)
		return ret;
	while ((ret = mvcc_attached_next(m, &a, &key)) > 0 && has_room(m, &p, 9 + key.len))
		if (mvcc_may_key(m, PBFT_ACCESS_READ, key) && !is_covered(m, &p, key))
			mvcc_put_string(m->out, key);
	pbft_pairs_end(&a.pairs);
	ret = end_page(m, &p, ret);
	/* The client may continue after this key. An older one ignores it, and starts over. */
	if (ret == MVCC_BUSY && p.covered && mvcc_has(m, DELETION_QUEUE))
		mvcc_put_string(m->out, p.passed);
	return ret;
}

/*
 * Return the seconds that @l has left. While the lease clock sleeps, the agreed time estimates how far
 * it is behind. That affects only this answer, and never an expiry.
 */
static s64 remaining(const struct mvcc *m, const struct mvcc_lease *l)
{
	const u64 slept = (m->op->time - min(m->op->time, m->meta.since_agreed)) / NSEC_PER_MSEC;
	u64 now = m->meta.clock;

	if (mvcc_clock_sleeps(m))
		now = max(now, m->meta.since + min_t(u64, slept, PBFT_SLEEP_MAX));
	return l->deadline ? (l->deadline - min(l->deadline, now + PBFT_TICK_LEAD)) / 1000 : l->ttl;
}

int mvcc_op_lease(struct mvcc *m, struct mvcc_reader *r)
{
	const u64 id = mvcc_get(r, 8), flags = mvcc_get(r, 1);
	const struct pbft_slice from = mvcc_get_string(r);
	struct mvcc_lease l;
	int missing;

	if (!mvcc_get_done(r) || flags & ~PBFT_MVCC_KEYS_ONLY || from.len > m->key_max + 1)
		return PBFT_MVCC_MALFORMED;
	missing = mvcc_lease_find(m, id, &l);
	if (missing < 0)
		return missing;
	/* Only an ordered operation knows the agreed time. */
	if (m->op->read && !missing && mvcc_clock_sleeps(m))
		return MVCC_ORDER;
	mvcc_write_lease(m, id, missing ? -1 : remaining(m, &l), l.ttl);
	if (flags && missing)
		begin_page(m);
	return flags && !missing ? write_keys(m, id, from) : 0;
}

int mvcc_op_leases(struct mvcc *m, struct mvcc_reader *r)
{
	const struct pbft_slice from = mvcc_get_string(r);
	struct pbft_pairs pairs;
	struct mvcc_key first;
	struct page p;
	MDB_val k, v;
	int ret;

	if (!mvcc_get_done(r) || from.len > sizeof(u64) + 1)
		return PBFT_MVCC_MALFORMED;
	mvcc_put(m->out, m->revision, 8);
	p = begin_page(m);
	ret = mvcc_scan(m, &pairs, mvcc_key_bytes(mvcc_key(&first, MVCC_LEASE), from), 1);
	if (ret)
		return ret;
	while ((ret = pbft_pairs_next(&pairs, &k, &v)) > 0 && has_room(m, &p, k.mv_size)) {
		const struct pbft_slice id = { (u8 *)k.mv_data + 1, k.mv_size - 1 };
		struct mvcc_lease l;

		mvcc_decode_numbers(&v, (u64 *)&l, MVCC_LEASE_NUMBERS);
		ret = mvcc_lease_is_visible(m, mvcc_number_at(&k, 1, 8), &l);
		if (ret < 0)
			break;
		if (ret)
			mvcc_put_string(m->out, id);
	}
	pbft_pairs_end(&pairs);
	return end_page(m, &p, ret);
}
