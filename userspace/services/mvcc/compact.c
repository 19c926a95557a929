// SPDX-License-Identifier: GPL-2.0
/*
 * Compaction discards the history of the keys before a given revision. It has three stages, so that
 * it neither stalls a batch nor breaks reads that are in progress:
 * - The COMPACT operation makes the service refuse new reads below that revision.
 * - After RELEASE_DELAY, ongoing watches and range reads below that revision are refused too.
 * - Later writes and clock updates (clock.c) delete ("purge") the old versions, a few at a time.
 */
#include "mvcc.h"

/*
 * How long reads and watches that are in progress may continue below a compacted revision, in ms of
 * the replicated clock against which leases expire.
 */
#define RELEASE_DELAY	10000
/* Writes also purge some of the compacted history, once every PURGE_EVERY revisions. */
#define PURGE_EVERY	16
#define PURGE_BYTES	(4u << 20)	/* max. bytes of values to purge at a time */

static const struct pbft_slice no_key = { "", 0 };

void mvcc_release(struct mvcc *m)
{
	struct mvcc_meta *meta = &m->meta;

	/* A grace period cannot be measured from a clock that is behind. */
	if (mvcc_clock_sleeps(m))
		return;
	/* Older clients' watches wait for a large deletion, so their grace period has not begun. */
	if (mvcc_is_deleting(m) && meta->releasing > m->deletion[0].start.rev) {
		meta->release_at = meta->clock + RELEASE_DELAY;
		m->meta_changed = true;
	}
	if (meta->releasing && meta->clock >= meta->release_at) {
		meta->released = meta->releasing;
		meta->releasing = 0;
		m->meta_changed = true;
	}
	if (!meta->releasing && meta->compacted > meta->released) {
		meta->releasing = meta->compacted;
		meta->release_at = meta->clock + RELEASE_DELAY;
		m->meta_changed = true;
	}
}

void mvcc_compact(struct mvcc *m, u64 revision)
{
	m->meta.compacted = revision;
	m->meta_changed = true;
	mvcc_release(m);
}

int mvcc_op_compact(struct mvcc *m, struct mvcc_reader *r)
{
	const s64 revision = mvcc_get(r, 8);

	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	if (!mvcc_may_key(m, PBFT_ACCESS_WRITE, no_key))
		return mvcc_deny(m, PBFT_ACCESS_WRITE, "*, which a compaction needs", NULL);
	if (revision < 0 || (m->meta.compacted && (u64)revision <= m->meta.compacted))
		return PBFT_MVCC_COMPACTED;
	if ((u64)revision > m->revision)
		return PBFT_MVCC_FUTURE_REVISION;
	mvcc_compact(m, revision);
	mvcc_put(m->out, m->revision, 8);
	return mvcc_has(m, LEDGER) ? mvcc_ledger_compacted(m, revision) : 0;
}

/*
 * A compaction keeps the versions that its own revision has replaced. If they fill the store, no
 * write can follow, and the store would stay full. So when a full store is compacted to its last
 * revision, add an empty revision and compact to that.
 */
int mvcc_compact_full_store(struct mvcc *m)
{
	struct mvcc_event e;
	int err;

	if (!mvcc_has(m, FULL_STORE) || m->meta.compacted != m->revision || !mvcc_is_full(m))
		return 0;
	err = mvcc_event(m, (struct mvcc_pos){ m->revision, 0 }, &e);
	/* The end of a large lease may begin with such an event too, but has further ones. */
	if (!err && !e.key.len)
		err = mvcc_event(m, (struct mvcc_pos){ m->revision, 1 }, &e);
	if (err)
		return err == -ENOENT ? 0 : err;
	err = mvcc_add_empty_revision(m);
	m->meta.releasing = 0;
	mvcc_compact(m, m->revision);
	return err;
}

bool mvcc_has_history_to_purge(const struct mvcc *m)
{
	return m->meta.purged_rev < m->meta.released;
}

static int erase_event(struct mvcc *m, struct mvcc_pos pos, u64 *bytes)
{
	struct mvcc_event e;
	struct mvcc_key event, k;
	int err = mvcc_find_event(m, pos, &event, &e);

	if (err)
		return err == -ENOENT ? 0 : err;
	*bytes += e.v.vlen + (mvcc_is_long(e.key) ? 2 * e.key.len : 0);
	err = min(pbft_op_delete_known(m->op, event.b, event.len, &e.record), 0);
	for (u32 piece = !!e.piece.len; !err && piece * MVCC_PIECE < e.v.vlen; piece++)
		err = mvcc_erase(m, mvcc_key_number(mvcc_key_pos(&k, MVCC_VALUE_PIECE, pos), piece, 1));
	return err;
}

/*
 * Erase the version of the key that event @e has overwritten. If @e is a deletion, erase @e too.
 * After compaction no reader needs them.
 */
static int purge_event(struct mvcc *m, struct mvcc_event *e, u64 *bytes)
{
	struct mvcc_version head;
	int err = 0;

	if (!e->v.version) {
		/* Writes have followed the scan, so e->key is no longer valid. */
		err = mvcc_event(m, e->v.pos, e) ?: mvcc_head(m, e->key, &head);
		if (!err && !mvcc_before(e->v.pos, head.pos))
			err = mvcc_erase_head(m, e->key);
		err = err ?: erase_event(m, e->v.pos, bytes);
	}
	return err ?: e->v.version == 1 ? 0 : erase_event(m, e->prev, bytes);
}

#define PURGE_SCAN	128

/* Read up to @most of the next events to purge in one scan. Return their number, or -errno. */
static int next_events(struct mvcc *m, struct mvcc_event *e, int most)
{
	const struct mvcc_pos from = { m->meta.purged_rev, m->meta.purged_index };
	struct pbft_pairs p;
	struct mvcc_key k;
	MDB_val key, value;
	int n = 0, ret = mvcc_scan(m, &p, mvcc_key_pos(&k, MVCC_EVENT, from), 1);

	while (!ret && n < most && (ret = pbft_pairs_next(&p, &key, &value)) > 0)
		ret = mvcc_decode_event(m, &key, &value, &e[n++]);
	pbft_pairs_end(&p);
	return ret ?: n;
}

/*
 * Delete compacted versions of keys. Process at most @events history events that are older than
 * meta->released, the oldest revision that is still readable. Events at that revision are kept,
 * along with the versions that they replaced, so that a watch can start there.
 */
int mvcc_purge(struct mvcc *m, u32 events)
{
	struct mvcc_meta *meta = &m->meta;
	struct mvcc_event next[PURGE_SCAN], *e = next;
	u64 bytes = 0;
	int err = 0, n = 0;

	for (; !err && events && bytes < PURGE_BYTES && mvcc_has_history_to_purge(m); events--, n--, e++) {
		m->meta_changed = true;
		if (!n) {
			e = next;
			n = next_events(m, e, min_t(u32, events, PURGE_SCAN));
		}
		if (n < 0)
			return n;
		if (!n || e->v.pos.rev >= meta->released) {
			err = mvcc_has(m, LEDGER) ? mvcc_ledger_purge(m, &events) : 0;
			if (events) {
				meta->purged_rev = meta->released;
				meta->purged_index = 0;
			}
			return err;
		}
		meta->purged_rev = e->v.pos.rev;
		meta->purged_index = e->v.pos.index + 1;
		mvcc_count_work(m, MVCC_WRITE + mvcc_key_work(e->key.len));
		err = purge_event(m, e, &bytes);
	}
	return err;
}

/*
 * Purge only at every PURGE_EVERY-th revision, because each purge rewrites the metadata record. That
 * keeps up with small revisions of one event. From cluster version 4 on, each further event purges
 * one more. A large write always purges, because PURGE_BYTES would not suffice for several of them.
 */
int mvcc_purge_after(struct mvcc *m, u64 before)
{
	const u64 steps = m->revision / PURGE_EVERY - before / PURGE_EVERY;
	const u64 written = m->op->written;
	u32 events = min_t(u64, steps, MVCC_PACK_MAX / PURGE_EVERY) * 2 * PURGE_EVERY;
	int err;

	if (mvcc_has(m, EVENT_SEQUENCE) && m->events)
		events += m->events - min_t(u64, m->events, m->revision - before) +
			  (written > PURGE_BYTES / (2 * PURGE_EVERY) ? 2 * PURGE_EVERY : 0);
	if (!events || !pbft_batch_may_clean(m->op->st))
		return 0;
	err = mvcc_purge(m, events);
	pbft_op_cleaned(m->op, written);
	return err;
}
