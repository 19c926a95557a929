// SPDX-License-Identifier: GPL-2.0
/*
 * Spreads the writes of a large deletion over many batches.
 *
 * The deletion takes effect at once. It reserves a position in the history for each of its keys, and
 * stores one record that describes them. Readers treat these *covered* keys as absent. Ticks then
 * write their events, and so does any write of a covered key, before its own event. Ticks work on
 * the oldest deletion only.
 */
#include "apply/recent.h"
#include "apply/waiters.h"
#include "lease.h"

static void set_bounds(struct mvcc_deletion *d, const struct mvcc_range *range,
		       struct pbft_slice from)
{
	d->range.key = mvcc_keep(d->bytes[0], range->key);
	d->range.end = mvcc_keep(d->bytes[1], range->end);
	d->from = mvcc_keep(d->bytes[2], from);
}

static struct mvcc_key *key_of(struct mvcc_key *k, u32 place)
{
	return mvcc_key_number(mvcc_key(k, MVCC_DELETION), place, place ? 1 : 0);
}

static int load(struct mvcc *m, u32 place)
{
	struct mvcc_deletion *d = &m->deletion[place];
	struct mvcc_range range;
	struct pbft_slice from, author;
	struct mvcc_reader r;
	struct mvcc_key k;
	const int err = mvcc_load_rare(m, key_of(&k, place), &r);

	if (err)
		return err;
	d->start = mvcc_get_pos(&r);
	d->next = mvcc_get(&r, 4);
	d->end = mvcc_get(&r, 4);
	d->batch = mvcc_get(&r, 8);
	d->lease = mvcc_get(&r, 8);
	range = mvcc_get_range(&r, PBFT_MVCC_LONG_KEY_MAX);
	from = mvcc_get_string(&r);
	author = mvcc_get_bytes(&r, min(r.left, sizeof(d->author)));
	d->author_len = mvcc_keep(d->author, author).len;
	if (!mvcc_get_done(&r) || from.len > MVCC_BOUND_MAX || d->next >= d->end)
		return mvcc_damaged(m);
	set_bounds(d, &range, from);
	return 0;
}

/*
 * Cached reads need not depend on these records. The creation of one invalidates them all, and its
 * later changes affect no current key.
 */
int mvcc_deletion_load(struct mvcc *m)
{
	int err = 0;

	for (m->deletions = 0; m->deletions < MVCC_DELETIONS; m->deletions++) {
		err = load(m, m->deletions);
		if (err)
			break;
	}
	return err == -ENOENT ? 0 : err;
}

static int store(struct mvcc *m, const struct mvcc_deletion *d, u32 place)
{
	u8 record[sizeof(*d)];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	mvcc_put_pos(&w, d->start);
	mvcc_put(&w, d->next, 4);
	mvcc_put(&w, d->end, 4);
	mvcc_put(&w, d->batch, 8);
	mvcc_put(&w, d->lease, 8);
	mvcc_put_range(&w, d->range.key, d->range.end);
	mvcc_put_string(&w, d->from);
	mvcc_put_bytes(&w, d->author, d->author_len);
	return mvcc_store_rare(m, key_of(&k, place), &w);
}

/* Store @d, or if its last event has been written, let the later deletions move up. */
static int save(struct mvcc *m, const struct mvcc_deletion *d)
{
	u32 place = d - m->deletion;
	struct mvcc_key k;
	int err = 0;

	if (d->next < d->end)
		return store(m, d, place);
	for (; !err && place + 1 < m->deletions; place++)
		err = store(m, &m->deletion[place + 1], place);
	return err ?: mvcc_erase(m, key_of(&k, place)) ?: mvcc_deletion_load(m);
}

int mvcc_head_to_write(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v)
{
	const int err = mvcc_head(m, key, v);
	struct mvcc_deletion *d = err ? NULL : mvcc_covering(m, key, v);

	return !d ? err : mvcc_append_deferred(m, d, key, v) ?: save(m, d) ?: mvcc_head(m, key, v);
}

/*
 * The first event is written at once, because the last event defines the store's revision. A count in
 * progress is dropped, because it may include keys that are now covered.
 */
int mvcc_deletion_begin(struct mvcc *m, const struct mvcc_range *range, u64 lease, u32 count,
			struct pbft_slice first)
{
	struct mvcc_deletion *d = &m->deletion[m->deletions++];
	struct pbft_store *st = m->op->st;
	struct mvcc_version v;

	d->start = m->next;
	d->next = m->next.index;
	d->end = d->next + count;
	d->batch = st->head.seq + 1;
	d->lease = lease;
	d->author_len = mvcc_author(m, d->author).len;
	m->next.index = d->end;
	set_bounds(d, range, lease ? (struct pbft_slice){ "", 0 } : first);
	pbft_recent_all_changed(st);
	if (st->apply->waiters)
		pbft_waiters_wake_all(st->apply->waiters);
	return (mvcc_has(m, DELETION_QUEUE) ? mvcc_census_drop(m) : 0) ?: mvcc_head(m, first, &v) ?:
	       mvcc_append_deferred(m, d, first, &v) ?: save(m, d);
}

/* Step to the next key of the deletion's range, which has one as long as events remain. */
static int next_in_range(struct mvcc *m, struct pbft_slice *key, struct mvcc_version *v)
{
	struct mvcc_deletion *d = m->deletion;
	struct mvcc_walk w;
	const int ret = mvcc_walk_start(m, &w, &(struct mvcc_range){ d->from, d->range.end }) ?:
			mvcc_walk_next(m, &w, key, v);

	if (ret > 0)
		d->from = mvcc_step_past(key, d->bytes[2]);
	mvcc_walk_end(&w);
	return ret ? min(ret, 0) : mvcc_damaged(m);
}

/* The same for a lease. It ends early if an older deletion has taken some of its keys. */
static int next_of_lease(struct mvcc *m, struct pbft_slice *key, struct mvcc_version *v)
{
	struct mvcc_deletion *d = m->deletion;
	const int ret = mvcc_attached_step(m, d->lease, &d->from, d->bytes[2], key);

	if (!ret)
		d->next = d->end;
	return ret <= 0 ? ret : mvcc_head(m, *key, v);
}

int mvcc_deletion_continue(struct mvcc *m)
{
	struct mvcc_deletion *d = m->deletion;
	struct mvcc_version v;
	struct pbft_slice key;
	u64 work = 0;
	int err = 0;

	if (!mvcc_is_deleting(m))
		return 0;
	while (!err && d->next < d->end && !mvcc_tick_has_written(work)) {
		err = d->lease ? next_of_lease(m, &key, &v) : next_in_range(m, &key, &v);
		if (err || d->next == d->end)
			break;
		work += MVCC_SEEK + mvcc_key_work(key.len);
		if (mvcc_covering(m, key, &v) == d) {
			work += MVCC_WRITE;
			err = mvcc_append_deferred(m, d, key, &v);
		}
	}
	return err ?: save(m, d);
}
