// SPDX-License-Identifier: GPL-2.0
/*
 * Stores the history of the keys as a sequence of events. An event records one put or deletion of
 * one key. It never changes, until compaction deletes it. Each key also has a head record, which
 * describes its newest version.
 *
 * The events of one key are numbered from 1, and that number is called the depth. Event d links to
 * event d - 1, and also to event d & (d - 1) as in a Fenwick tree. Any earlier version of the key
 * is therefore found in O(log^2 d) lookups, without a separate index.
 */
#include "mvcc.h"

static void get_metadata(struct mvcc_reader *r, struct mvcc_version *v)
{
	v->create = mvcc_get(r, 8);
	v->version = mvcc_get(r, 8);
	v->lease = mvcc_get(r, 8);
	v->depth = mvcc_get(r, 8);
	v->vlen = mvcc_get(r, 4);
	r->bad |= v->vlen > PBFT_MVCC_VALUE_MAX;
}

static void put_metadata(struct pbft_kv_writer *w, const struct mvcc_version *v)
{
	mvcc_put(w, v->create, 8);
	mvcc_put(w, v->version, 8);
	mvcc_put(w, v->lease, 8);
	mvcc_put(w, v->depth, 8);
	mvcc_put(w, v->vlen, 4);
}

void mvcc_encode_head(struct pbft_kv_writer *w, const struct mvcc_version *v)
{
	mvcc_put_pos(w, v->pos);
	put_metadata(w, v);
}

int mvcc_decode_head(struct mvcc *m, const MDB_val *value, struct mvcc_version *v)
{
	struct mvcc_reader r = { value->mv_data, value->mv_size, false };

	v->pos = mvcc_get_pos(&r);
	get_metadata(&r, v);
	return mvcc_get_done(&r) ? 0 : mvcc_damaged(m);
}

/* Return how many bytes of its value an event holds. A record has no room for both maximums. */
u32 mvcc_inline_bytes(struct pbft_slice key, u32 vlen)
{
	return mvcc_is_long(key) && key.len + vlen > MVCC_PIECE ? 0 : min_t(u32, vlen, MVCC_PIECE);
}

void mvcc_encode_event(struct pbft_kv_writer *w, const struct mvcc_event *e)
{
	put_metadata(w, &e->v);
	mvcc_put(w, e->batch, 8);
	mvcc_put_pos(w, e->prev);
	mvcc_put_pos(w, e->jump);
	mvcc_put_string(w, e->key);
	mvcc_put_bytes(w, e->piece.data, e->piece.len);
	mvcc_put_bytes(w, e->author.data, e->author.len);
}

int mvcc_decode_event(struct mvcc *m, const MDB_val *key, const MDB_val *value,
		      struct mvcc_event *e)
{
	struct mvcc_reader r = { value->mv_data, value->mv_size, false };

	e->v.pos = (struct mvcc_pos){ mvcc_number_at(key, 1, 8), mvcc_number_at(key, 9, 4) };
	get_metadata(&r, &e->v);
	e->record = *value;
	e->batch = mvcc_get(&r, 8);
	e->prev = mvcc_get_pos(&r);
	e->jump = mvcc_get_pos(&r);
	e->key = mvcc_get_string(&r);
	e->piece = mvcc_get_bytes(&r, mvcc_inline_bytes(e->key, e->v.vlen));
	e->author = mvcc_get_bytes(&r, min_t(size_t, r.left, MVCC_AUTHOR_MAX));
	if (!mvcc_get_done(&r) || e->key.len > PBFT_MVCC_LONG_KEY_MAX ||
	    !mvcc_decode_author(&(struct mvcc_author){}, e->author) ||
	    !mvcc_before(e->prev, e->v.pos) || !mvcc_before(e->jump, e->v.pos))
		return mvcc_damaged(m);
	return 0;
}

/*
 * From cluster version 4 on, the key of a new event ends with a byte that puts it in the same page as
 * its neighbours (store/tree/merkle.c). Older events keep their keys.
 */
struct mvcc_key *mvcc_event_key(struct mvcc_key *k, struct mvcc_pos pos, bool in_sequence)
{
	return mvcc_key_number(mvcc_key_pos(k, MVCC_EVENT, pos), PBFT_EVENT_MARK, in_sequence);
}

int mvcc_find_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_key *k, struct mvcc_event *e)
{
	MDB_val value;
	int err = mvcc_load(m, mvcc_event_key(k, pos, mvcc_has(m, EVENT_SEQUENCE)), &value);

	if (err == -ENOENT && mvcc_has(m, EVENT_SEQUENCE))
		err = mvcc_load(m, mvcc_event_key(k, pos, false), &value);
	return err ?: mvcc_decode_event(m, &(MDB_val){ k->len, k->b }, &value, e);
}

int mvcc_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e)
{
	struct mvcc_key k;

	return mvcc_find_event(m, pos, &k, e);
}

int mvcc_walk_events(struct mvcc *m, struct mvcc_pos *at, struct mvcc_pos until, mvcc_event_fn *fn,
		     void *arg)
{
	struct pbft_pairs pairs;
	struct mvcc_event e;
	struct mvcc_key k;
	MDB_val key, value;
	u32 work = 0;
	int ret = mvcc_scan(m, &pairs, mvcc_key_pos(&k, MVCC_EVENT, *at), 1);

	*at = until;
	while (!ret && (ret = pbft_pairs_next(&pairs, &key, &value)) > 0) {
		ret = mvcc_decode_event(m, &key, &value, &e);
		if (ret || !mvcc_before(e.v.pos, until))
			break;
		ret = fn(m, &e, &work, arg);
		if (ret > 0)
			*at = e.v.pos;
	}
	pbft_pairs_end(&pairs);
	mvcc_count_work(m, MVCC_SEEK + work);
	return min(ret, 0);
}

/* Get the first event at or after @pos. Try a lookup first, because it is cheaper than a scan. */
int mvcc_event_from(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e)
{
	const int err = mvcc_event(m, pos, e);
	struct mvcc_key k;
	MDB_val key, value;

	if (err != -ENOENT)
		return err;
	return mvcc_first(m, mvcc_key_pos(&k, MVCC_EVENT, pos), 1, &key, &value) ?:
	       mvcc_decode_event(m, &key, &value, e);
}

/*
 * Rewind *@v to the key's last version before history position @at. If the chain of versions leads
 * to a version that compaction has purged, the key did not exist at @at. This holds because @at is
 * still readable, and compaction keeps every version that is current at a readable position.
 */
int mvcc_rewind(struct mvcc *m, struct mvcc_version *v, struct mvcc_pos at)
{
	struct mvcc_pos pos = v->pos;
	struct mvcc_event e;

	while (!mvcc_before(v->pos, at)) {
		const int err = mvcc_event(m, pos, &e);

		m->budget -= min_t(u32, m->budget, MVCC_SEEK);
		if (err) {
			*v = (struct mvcc_version){ 0 };
			return err == -ENOENT ? 0 : err;
		}
		*v = e.v;
		pos = mvcc_before(e.jump, at) ? e.prev : e.jump;
	}
	return 0;
}

/* ---- values ------------------------------------------------------------------------ */

int mvcc_piece(struct mvcc *m, struct mvcc_pos pos, u32 piece, struct pbft_slice *out)
{
	struct mvcc_event e;
	struct mvcc_key k;
	MDB_val v;
	int err;

	if (!piece) {
		err = mvcc_event(m, pos, &e);
		if (err)
			return err;
		*out = e.piece;
		if (e.piece.len || !e.v.vlen)
			return 0;
	}
	err = mvcc_load(m, mvcc_key_number(mvcc_key_pos(&k, MVCC_VALUE_PIECE, pos), piece, 1), &v);
	if (!err)
		*out = (struct pbft_slice){ v.mv_data, v.mv_size };
	return !err && v.mv_size > MVCC_PIECE ? mvcc_damaged(m) : err;
}

/* Values are stored in pieces of MVCC_PIECE bytes. */
int mvcc_piece_at(struct mvcc *m, const struct mvcc_version *v, u32 offset, struct pbft_slice *out)
{
	const int err = mvcc_piece(m, v->pos, offset / MVCC_PIECE, out);

	if (err == -ENOENT || (!err && out->len != min_t(u32, v->vlen - offset, MVCC_PIECE)))
		return mvcc_damaged(m);
	return err;
}

int mvcc_write_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_kv_writer *w)
{
	struct pbft_slice piece;

	for (u32 at = 0; at < v->vlen; at += MVCC_PIECE) {
		const int err = mvcc_piece_at(m, v, at, &piece);

		if (err)
			return err;
		mvcc_put_bytes(w, piece.data, piece.len);
	}
	return 0;
}

/* Compare the stored value of @v with @value, and set *@order as memcmp() would. */
int mvcc_compare_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_slice value,
		       int *order)
{
	const u32 common = min_t(size_t, v->vlen, value.len);
	struct pbft_slice piece;

	*order = 0;
	for (u32 at = 0; !*order && at < common; at += MVCC_PIECE) {
		const u32 len = min_t(u32, common - at, MVCC_PIECE);
		const u32 work = MVCC_SEEK + len / 512;
		const int ret = mvcc_charge_work(m, work) ?: mvcc_charge_v3(m, 2 * work) ?:
				mvcc_piece_at(m, v, at, &piece);

		if (ret)
			return ret;
		*order = memcmp(piece.data, (const u8 *)value.data + at, len);
	}
	*order = *order ?: (v->vlen > value.len) - (v->vlen < value.len);
	return 0;
}

/* ---- new events ---------------------------------------------------------------------- */

/*
 * Besides its predecessor, each event links to an older event of the same key, so that a search can
 * skip ahead. In the key's chain of events, the event at position (depth) d links to the event at d
 * & (d - 1). Set *@jump to the target of that link for a new event that replaces @old. It is zero
 * if there is no such target, or if it was purged.
 */
static int find_jump(struct mvcc *m, const struct mvcc_version *old, struct mvcc_pos *jump)
{
	const u64 target = (old->depth + 1) & old->depth;
	struct mvcc_event e;

	*jump = target ? old->pos : (struct mvcc_pos){ 0 };
	for (u64 depth = old->depth; jump->rev && depth > target; depth &= depth - 1) {
		const int err = mvcc_event(m, *jump, &e);

		if (err && err != -ENOENT)
			return err;
		*jump = err ? (struct mvcc_pos){ 0 } : e.jump;
	}
	return 0;
}

static int store_event(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		       const struct mvcc_version *v, const u8 *value, const struct mvcc_deletion *d)
{
	const u32 held = mvcc_inline_bytes(key, v->vlen);
	u8 record[MVCC_EVENT_MAX], author[MVCC_AUTHOR_MAX];
	struct mvcc_event e = {
		*v, d ? d->batch : m->op->st->head.seq + 1, old->pos, .key = key, .piece = { value, held },
		.author = d ? (struct pbft_slice){ d->author, d->author_len } : mvcc_author(m, author),
	};
	struct pbft_kv_writer w = { record, sizeof(record), 0 };
	struct mvcc_key k;
	int err = find_jump(m, old, &e.jump);

	mvcc_encode_event(&w, &e);
	mvcc_event_key(&k, v->pos, mvcc_has(m, EVENT_SEQUENCE));
	err = err ?: pbft_op_put_new(m->op, k.b, k.len, record, w.len);
	err = min(err, 0);
	for (u32 at = held; !err && at < v->vlen; at += MVCC_PIECE) {
		mvcc_key_number(mvcc_key_pos(&k, MVCC_VALUE_PIECE, v->pos), at / MVCC_PIECE, 1);
		err = mvcc_store(m, &k, value + at, min_t(u32, v->vlen - at, MVCC_PIECE));
	}
	return err;
}

/* The event belongs to the large deletion @d, or else to the present operation. */
static int store_version(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
			 const struct mvcc_version *v, const struct pbft_slice *value,
			 const struct mvcc_deletion *d)
{
	u8 head[12 + MVCC_METADATA_SIZE];
	struct pbft_kv_writer w = { head, sizeof(head), 0 };
	bool existed;
	int err;

	mvcc_encode_head(&w, v);
	err = store_event(m, key, old, v, value ? value->data : NULL, d) ?:
	      mvcc_store_head(m, key, old, v, (struct pbft_slice){ head, w.len });
	if (err)
		return err;
	mvcc_offer_write(m, key, v, value);
	m->events++;
	/* From cluster version 4 on, a count leaves out the keys that a large deletion covers. */
	existed = mvcc_has(m, DELETION_QUEUE) ? mvcc_exists(m, key, old) : old->version;
	if (mvcc_has(m, LARGE_DELETIONS) && existed != !!v->version)
		err = mvcc_census_note(m, key, v->version);
	return err ?: mvcc_lease_move(m, key, old->lease, v->lease);
}

int mvcc_append(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		const struct pbft_slice *value, u64 lease)
{
	struct mvcc_version v = { .pos = m->next, .depth = old->depth + 1 };

	if (value) {
		v.create = old->create ?: v.pos.rev;
		v.version = old->version + 1;
		v.lease = lease;
		v.vlen = value->len;
	}
	m->next.index++;
	return store_version(m, key, old, &v, value, NULL);
}

int mvcc_append_deferred(struct mvcc *m, struct mvcc_deletion *d, struct pbft_slice key,
			 const struct mvcc_version *old)
{
	const struct mvcc_version v = { .pos = { d->start.rev, d->next++ }, .depth = old->depth + 1 };

	mvcc_count_work(m, MVCC_DELETE + mvcc_key_work(key.len));
	return store_version(m, key, old, &v, NULL, d);
}

u64 mvcc_revision(const struct mvcc *m)
{
	return m->next.index ? m->next.rev : m->revision;
}

void mvcc_commit(struct mvcc *m)
{
	if (!m->next.index)
		return;
	m->revision = m->next.rev;
	m->next = (struct mvcc_pos){ m->revision + 1, 0 };
	m->meta_changed |= m->meta.restored != m->restored;
	m->meta.restored = m->restored;
}

int mvcc_add_empty_revision(struct mvcc *m)
{
	const struct pbft_slice no_key = { "", 0 };
	struct mvcc_version old;
	const int err = mvcc_head(m, no_key, &old) ?: mvcc_append(m, no_key, &old, NULL, 0);

	mvcc_commit(m);
	return err;
}

int mvcc_check_skipped(struct mvcc *m, u64 revision, u64 *resume)
{
	struct mvcc_event e;
	int err;

	*resume = m->revision;
	if (!m->restored || revision <= 1)
		return 0;
	if (revision > m->revision)
		return m->restored != m->meta.restored ? PBFT_MVCC_COMPACTED : 0;
	err = mvcc_event_from(m, (struct mvcc_pos){ revision, 0 }, &e);
	if (err)
		return err == -ENOENT ? mvcc_damaged(m) : err;
	/*
	 * Restoring a snapshot leaves a gap of unused revisions. Refuse @revision if it is in a
	 * gap, that is, if the next event has a later revision. But accept the gap's last revision,
	 * because a watch that starts right after the gap passes its start revision minus one.
	 */
	*resume = e.v.pos.rev;
	return e.v.pos.rev > revision + 1 ? PBFT_MVCC_COMPACTED : 0;
}
