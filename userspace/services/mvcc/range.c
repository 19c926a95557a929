// SPDX-License-Identifier: GPL-2.0
/*
 * Reads ranges of keys, one page (as much as fits in a reply) at a time. The service keeps no
 * cursor between pages, because the history does not change: the client requests the remaining
 * pages as of the same position in the history.
 */
#include "mvcc.h"

/*
 * Size of the header of a page of results: an MVCC_PAGE_* code, and the numbers of keys counted and
 * listed.
 */
#define PAGE_HEAD	9
/*
 * If a value above this size does not fit in the reply, its key is listed without it and the client
 * fetches the value separately. A smaller value that does not fit starts the next page.
 */
#define SMALL_VALUE	(16 * 1024)
/* So many bytes of versions fit in any page, beside the key at which the next one starts. */
#define SPLIT_BYTES	(PBFT_OP_MAX - 2 - PAGE_HEAD - 4 - PBFT_MVCC_LONG_KEY_MAX)

void mvcc_put_version(struct pbft_kv_writer *w, struct pbft_slice key, const struct mvcc_version *v,
		      bool with_value)
{
	mvcc_put_string(w, key);
	mvcc_put_pos(w, v->pos);
	mvcc_put(w, v->create, 8);
	mvcc_put(w, v->version, 8);
	mvcc_put(w, v->lease, 8);
	mvcc_put(w, v->vlen, 4);
	mvcc_put(w, with_value ? v->vlen : 0, 4);
}

int mvcc_write_version(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v,
		       bool with_value)
{
	mvcc_put_version(m->out, key, v, with_value);
	return with_value ? mvcc_write_value(m, v, m->out) : 0;
}

struct page {
	const struct mvcc_query *q;
	size_t end;		/* offset in the result up to which versions may be written */
	u32 counted, listed;
	struct mvcc_walk *walk;
	struct mvcc_rank cutoff;
	bool sparse;
	bool full, reducible;	/* a key has not fit; a sparse page would omit a value */
};

int mvcc_query_start(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_query *q)
{
	return q->present ? mvcc_walk_start(m, w, &q->range) : mvcc_walk_history(m, w, &q->range);
}

int mvcc_version_at(struct mvcc *m, const struct mvcc_walk *w, struct mvcc_pos at,
		    struct pbft_slice key, struct mvcc_version *v)
{
	const struct mvcc_deletion *d = mvcc_covering(m, key, v);

	m->budget -= min(m->budget, w->work);
	if (d && mvcc_before(d->start, at))
		return 0;
	return mvcc_rewind(m, v, at) ?: !!v->version;
}

static int find_version(struct mvcc *m, struct page *p, struct pbft_slice key, struct mvcc_version *v)
{
	return mvcc_version_at(m, p->walk, p->q->at, key, v);
}

static bool is_listed(const struct page *p, struct pbft_slice key, const struct mvcc_version *v)
{
	if (p->q->flags & PBFT_MVCC_COUNT_ONLY)
		return false;
	return p->q->flags & MVCC_SELECT ? mvcc_is_selected(p->q, p->cutoff, key, v, p->counted) :
					   !p->q->limit || p->listed < p->q->limit;
}

/* Append the splits of the keys from @key on, which has not fit. Return 0 or -errno. */
static int write_splits(struct mvcc *m, struct page *p, struct pbft_slice key, struct mvcc_version *v)
{
	u32 keys = p->listed, walked = p->counted, splits = 0, bytes = 0;
	int exists = 1, more;

	while (exists >= 0 && m->budget && m->out->len + 8 + key.len <= m->out->cap) {
		const bool inlined = !(p->q->flags & PBFT_MVCC_KEYS_ONLY) && v->vlen <= MVCC_INLINE;
		const u32 size = exists * (MVCC_VERSION_SIZE + key.len + inlined * v->vlen);

		if (exists && (bytes + size > SPLIT_BYTES || keys == p->q->limit)) {
			mvcc_put_string(m->out, key);
			if (keys == p->q->limit || keys >= MVCC_STEADY_KEYS ||
			    ++splits == MVCC_SPLITS_MAX)
				break;
			bytes = 0;
		}
		bytes += size;
		keys += exists;
		more = mvcc_walk_next(m, p->walk, &key, v);
		if (!more)
			mvcc_put(m->out, 0, 4);
		if (more <= 0)
			return more;
		exists = find_version(m, p, key, v);
		if (exists <= 0 || !(p->q->flags & MVCC_SELECT))
			continue;
		if (++walked >= MVCC_STEADY_KEYS)
			break;
		exists = is_listed(p, key, v);
	}
	return min(exists, 0);
}

/* Add @key to the page of results. Return 1, 0 if it belongs to the next page, or -errno. */
static int add_key(struct mvcc *m, struct page *p, struct pbft_slice key, struct mvcc_version *v)
{
	const size_t size = MVCC_VERSION_SIZE + key.len, space = p->end - m->out->len;
	bool with_value = !(p->q->flags & PBFT_MVCC_KEYS_ONLY);
	int err;

	if (!m->budget || (p->q->flags & MVCC_SELECT && p->counted == MVCC_STEADY_KEYS))
		return 0;
	err = find_version(m, p, key, v);
	if (err <= 0)
		return err ?: 1;
	if (is_listed(p, key, v)) {
		if (p->sparse ? v->vlen > MVCC_INLINE : size + v->vlen > space && v->vlen > SMALL_VALUE)
			with_value = false;
		p->reducible |= with_value && v->vlen > MVCC_INLINE;
		p->full = size + (with_value ? v->vlen : 0) > space;
		if (p->full)
			return 0;
		err = mvcc_write_version(m, key, v, with_value);
		p->listed++;
	}
	p->counted++;
	/* If no count is wanted, stop one key past the limit, which shows that more keys exist. */
	p->walk->ended |= p->q->flags & PBFT_MVCC_NO_COUNT && p->counted > p->listed &&
			  !(p->q->flags & MVCC_SELECT);
	return min(err, 0) ?: 1;
}

static int write_page(struct mvcc *m, const struct mvcc_query *q, size_t reserve, bool sparse)
{
	const size_t start = m->out->len;
	/* Leave room for the key at which the next page starts. */
	const bool long_keys = mvcc_has(m, LONG_KEYS) && q->range.end.len;
	const size_t tail = 4 + (long_keys ? PBFT_MVCC_LONG_KEY_MAX : m->key_max);
	struct mvcc_walk walk;
	struct page p = { .q = q, .end = m->out->cap - reserve - tail, .walk = &walk, .sparse = sparse };
	const u32 budget = m->budget;
	struct mvcc_version v;
	struct pbft_slice key;
	int ret, more;

	if (start + PAGE_HEAD > p.end || !m->budget) {
		mvcc_put(m->out, MVCC_PAGE_UNREAD, 1);
		return 0;
	}
	ret = mvcc_find_cutoff(m, q, &p.cutoff) ?: mvcc_query_start(m, &walk, q);
	if (ret)
		return ret;
	m->out->len += PAGE_HEAD;
	do {
		more = mvcc_walk_next(m, &walk, &key, &v);
		ret = more > 0 ? add_key(m, &p, key, &v) : 0;
	} while (ret > 0);
	if (more > 0)
		mvcc_put_string(m->out, key);
	if (q->flags & MVCC_SPLIT && p.full && !p.reducible)
		ret = write_splits(m, &p, key, &v);
	mvcc_walk_end(&walk);
	mvcc_patch(m->out, start, more ? MVCC_PAGE_MORE : MVCC_PAGE_LAST, 1);
	mvcc_patch(m->out, start + 1, p.counted, 4);
	mvcc_patch(m->out, start + 5, p.listed, 4);
	mvcc_count_work(m, budget - m->budget + p.listed * MVCC_SEEK);
	if (more < 0 || ret < 0 || !(m->sparse && p.full && p.reducible))
		return min(more, 0) ?: min(ret, 0);
	m->out->len = start;
	m->budget = budget;
	return write_page(m, q, reserve, true);
}

int mvcc_write_page(struct mvcc *m, const struct mvcc_query *q, size_t reserve)
{
	return write_page(m, q, reserve, false);
}

/*
 * Check that our history has reached position @pos. If not, refuse an ordered request. For an
 * unordered read, this replica may merely lag behind others that can answer. So return MVCC_ORDER,
 * which makes us send no result instead of an error.
 */
int mvcc_check_reached(struct mvcc *m, struct mvcc_pos pos)
{
	m->op->immutable = true;
	if (!mvcc_before((struct mvcc_pos){ m->revision + 1, 0 }, pos))
		return 0;
	return m->op->read ? MVCC_ORDER : PBFT_MVCC_FUTURE_REVISION;
}

int mvcc_op_page(struct mvcc *m, struct mvcc_reader *r)
{
	const u32 flags = MVCC_RANGE_FLAGS | (mvcc_has(m, SELECTION) ? MVCC_SELECT : 0) |
			  (m->op->read && mvcc_has(m, BULK) ? MVCC_SPLIT : 0);
	struct mvcc_query q = { 0 };

	q.at = mvcc_get_pos(r);
	q.flags = mvcc_get(r, 1);
	q.limit = mvcc_get(r, 4);
	q.range = mvcc_get_range(r, m->key_max);
	if (q.flags & MVCC_SELECT)
		q.selection = mvcc_get_selection(r);
	if (!mvcc_get_done(r) || q.flags & ~flags)
		return PBFT_MVCC_MALFORMED;
	m->sparse |= q.flags & MVCC_SPLIT;
	if (q.at.rev < m->meta.released)
		return PBFT_MVCC_COMPACTED;
	return mvcc_check_range(m, PBFT_ACCESS_READ, &q.range) ?: mvcc_check_reached(m, q.at) ?:
	       mvcc_check_truncation(m, &q.range) ?: mvcc_write_page(m, &q, 0);
}

/* An event that the client may not read looks like one that does not exist: return -ENOENT. */
static int readable_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e)
{
	return mvcc_event(m, pos, e) ?: mvcc_may_key(m, PBFT_ACCESS_READ, e->key) ? 0 : -ENOENT;
}

int mvcc_op_value(struct mvcc *m, struct mvcc_reader *r)
{
	const struct mvcc_pos pos = mvcc_get_pos(r);
	const u32 number = mvcc_get(r, 1);
	struct pbft_slice piece;
	struct mvcc_event e;
	int ret;

	if (!mvcc_get_done(r))
		return PBFT_MVCC_MALFORMED;
	ret = mvcc_check_reached(m, (struct mvcc_pos){ pos.rev, 1 }) ?:
	      (m->op->role ? readable_event(m, pos, &e) : 0) ?: mvcc_piece(m, pos, number, &piece);
	if (!ret)
		mvcc_put_bytes(m->out, piece.data, piece.len);
	return ret == -ENOENT ? PBFT_MVCC_COMPACTED : ret;
}

/* Append the value at @pos from @offset on, until the result reaches @end. Return 0 or -errno. */
static int write_part(struct mvcc *m, struct mvcc_pos pos, u32 offset, size_t end)
{
	struct mvcc_event e;
	int err = readable_event(m, pos, &e);

	mvcc_count_work(m, MVCC_SEEK);
	while (!err && offset < e.v.vlen && m->out->len < end) {
		const u32 skip = offset % MVCC_PIECE;
		struct pbft_slice piece = e.piece;

		if (offset >= piece.len)
			err = mvcc_piece(m, pos, offset / MVCC_PIECE, &piece);
		if (err || piece.len <= skip)
			return err ?: mvcc_damaged(m);
		piece.len = min(piece.len - skip, end - m->out->len);
		mvcc_put_bytes(m->out, (const u8 *)piece.data + skip, piece.len);
		offset += piece.len;
	}
	return err;
}

int mvcc_op_values(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t start = m->out->len;
	u32 offset = mvcc_get(r, 4);
	const u32 len = mvcc_get(r, 4);
	int ret = 0;

	if (r->bad || len > MVCC_PIECE || !r->left || r->left % 12 || r->left / 12 > MVCC_VALUES_MAX)
		return PBFT_MVCC_MALFORMED;
	for (; !ret && r->left; offset = 0) {
		const struct mvcc_pos pos = mvcc_get_pos(r);

		ret = mvcc_check_reached(m, (struct mvcc_pos){ pos.rev, 1 }) ?:
		      write_part(m, pos, offset, start + len);
	}
	if (ret)
		m->out->len = start;
	return ret == -ENOENT ? PBFT_MVCC_COMPACTED : ret;
}
