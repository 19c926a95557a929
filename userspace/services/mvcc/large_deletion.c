// SPDX-License-Identifier: GPL-2.0
/*
 * Spreads the writes of a large deletion over many batches.
 *
 * The deletion takes effect at once. It reserves a position in the history for each of its keys, and
 * stores one record that describes them. Readers treat these *covered* keys as absent. Ticks then
 * write their events, and so does any write of a covered key, before its own event.
 */
#include "apply/recent.h"
#include "lease.h"

static void set_bounds(struct mvcc_deletion *d, const struct mvcc_range *range,
		       struct pbft_slice from)
{
	d->range.key = mvcc_keep(d->bytes[0], range->key);
	d->range.end = mvcc_keep(d->bytes[1], range->end);
	d->from = mvcc_keep(d->bytes[2], from);
}

/*
 * Cached reads need not depend on this record. Its creation invalidates them all, and its
 * later changes affect no current key.
 */
int mvcc_deletion_load(struct mvcc *m)
{
	struct mvcc_deletion *d = &m->deletion;
	struct mvcc_range range;
	struct pbft_slice from;
	struct mvcc_reader r;
	const int err = mvcc_load_rare(m, MVCC_DELETION, &r);

	d->start.rev = 0;
	if (err)
		return err == -ENOENT ? 0 : err;
	d->start = mvcc_get_pos(&r);
	d->next = mvcc_get(&r, 4);
	d->end = mvcc_get(&r, 4);
	d->batch = mvcc_get(&r, 8);
	d->lease = mvcc_get(&r, 8);
	range = mvcc_get_range(&r, PBFT_MVCC_LONG_KEY_MAX);
	from = mvcc_get_string(&r);
	if (!mvcc_get_done(&r) || from.len > MVCC_BOUND_MAX || d->next >= d->end)
		return mvcc_damaged(m);
	set_bounds(d, &range, from);
	return 0;
}

/* Store m->deletion, or remove it if its last event has been written. */
static int save(struct mvcc *m)
{
	struct mvcc_deletion *d = &m->deletion;
	u8 record[sizeof(*d)];
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;

	if (d->next == d->end) {
		d->start.rev = 0;
		return mvcc_erase(m, mvcc_key(&k, MVCC_DELETION));
	}
	mvcc_put_pos(&w, d->start);
	mvcc_put(&w, d->next, 4);
	mvcc_put(&w, d->end, 4);
	mvcc_put(&w, d->batch, 8);
	mvcc_put(&w, d->lease, 8);
	mvcc_put_range(&w, d->range.key, d->range.end);
	mvcc_put_string(&w, d->from);
	return mvcc_store_rare(m, MVCC_DELETION, &w);
}

int mvcc_head_to_write(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v)
{
	const int err = mvcc_head(m, key, v);

	if (err || !mvcc_is_covered(m, key, v))
		return err;
	return mvcc_append_deferred(m, key, v) ?: save(m) ?: mvcc_head(m, key, v);
}

/* The first event is written at once, because the last event defines the store's revision. */
int mvcc_deletion_begin(struct mvcc *m, const struct mvcc_range *range, u64 lease, u32 count,
			struct pbft_slice first)
{
	struct mvcc_deletion *d = &m->deletion;
	struct mvcc_version v;

	d->start = m->next;
	d->next = m->next.index;
	d->end = d->next + count;
	d->batch = m->op->st->head.seq + 1;
	d->lease = lease;
	m->next.index = d->end;
	set_bounds(d, range, lease ? (struct pbft_slice){ "", 0 } : first);
	pbft_recent_all_changed(m->op->st);
	return mvcc_head_to_write(m, first, &v);
}

/* Step to the next key of the deletion's range, which has one as long as events remain. */
static int next_in_range(struct mvcc *m, struct pbft_slice *key, struct mvcc_version *v)
{
	struct mvcc_deletion *d = &m->deletion;
	struct mvcc_walk w;
	const int ret = mvcc_walk_start(m, &w, &(struct mvcc_range){ d->from, d->range.end }) ?:
			mvcc_walk_next(m, &w, key, v);

	if (ret > 0)
		d->from = mvcc_step_past(key, d->bytes[2]);
	mvcc_walk_end(&w);
	return ret ? min(ret, 0) : mvcc_damaged(m);
}

int mvcc_deletion_continue(struct mvcc *m)
{
	struct mvcc_deletion *d = &m->deletion;
	struct mvcc_version v;
	struct pbft_slice key;
	u64 work = 0;
	int err = 0;

	if (!mvcc_is_deleting(m))
		return 0;
	while (!err && d->next < d->end && !mvcc_tick_has_written(work)) {
		err = !d->lease ? next_in_range(m, &key, &v) :
		      mvcc_attached_take(m, d->lease, &d->from, d->bytes[2], &key) ?:
		      mvcc_head(m, key, &v);
		if (err)
			break;
		work += MVCC_SEEK + mvcc_key_work(key.len);
		if (mvcc_is_covered(m, key, &v)) {
			work += MVCC_WRITE;
			err = mvcc_append_deferred(m, key, &v);
		}
	}
	return err ?: save(m);
}
