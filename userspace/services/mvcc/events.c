// SPDX-License-Identifier: GPL-2.0
/*
 * Answers the polls with which a client watches a key range. An event is one change of a key. The
 * reply to a poll has all events of the range between two positions in the history.
 *
 * A poll is a read-only request. Unless a quorum returns the same reply, the client must resubmit
 * it as an ordered request. Under load the replicas have executed different numbers of batches, so
 * their replies would differ if each ended at the replica's newest event.
 *
 * Instead, the poll names a revision and a batch that the client knows to be committed. The events
 * up to the later of the two are called due, and the reply covers them. If no due event is in the
 * key range, the poll waits for the first event that is. The reply then extends to the end of that
 * event's batch.
 *
 * A poll spans several watches, and so may cover keys that the client's role cannot read. Their
 * events are left out. So that no watch misses events unawares, such a poll must name the digest of
 * the permissions under which the client has checked its watches (status.c).
 *
 * Ticks take minutes to store the events of a large deletion, so a poll derives them from the keys.
 */
#include "lease.h"

/*
 * If a watcher is at least this many revisions behind, first check whether any key in its range has
 * changed at all, which is cheaper than scanning the events.
 */
#define SHORTCUT_MIN	64
/*
 * End a watch reply once the large values omitted from it add up to this many bytes. The client
 * fetches those values separately, and must hold all of them in memory.
 */
#define OMITTED_MAX	(16 * 1024 * 1024)

struct poll {
	u32 flags;
	struct mvcc_pos from;
	/*
	 * The reply to the watcher must cover all events up to revision @revision or batch @batch,
	 * whichever is later. These events are called due.
	 */
	u64 revision, batch;
	struct mvcc_range range;
	/* The parts of @range that the client may read, in ascending order. */
	struct mvcc_range part[PBFT_ROLE_PREFIXES_MAX];
	u32 parts;
	u64 witness, fingerprint;	/* see MVCC_WITNESS */

	u64 last;		/* the last revision whose events in the range have all been written */
	struct mvcc_pos end;	/* history position at which the reply ends */
	bool found;		/* the reply has at least one event */
	size_t omitted;		/* bytes of values left out, which the client fetches separately */
	/* The reply was cut short by a limit, so the client should poll again at once. */
	bool more;
	bool sparse;		/* see MVCC_SPARSE */
	bool full, reducible;	/* an event has not fit; a sparse reply would omit a value */

	const struct mvcc_deletion *deletion;	/* the next one whose keys the poll has to list */
	/* The cursor, unless @until is 0: list the keys of @rest that were deleted from @end to there. */
	u32 until;
	struct mvcc_range rest;
};

/* Narrow @r to the keys that @to has too, and return whether any are left. @to has an explicit end. */
static bool intersect(struct mvcc_range *r, const struct mvcc_range *to)
{
	if (!r->end.len)
		return mvcc_contains(to, r->key);
	if (mvcc_cmp(to->key, r->key) > 0)
		r->key = to->key;
	if (mvcc_ends_later(r, to))
		r->end = to->end;
	return !mvcc_is_past(r, r->key);
}

/* Set the parts of @p, whose ends may point into @ends. @digest is 0 if the poll has none. */
static int find_parts(struct mvcc *m, struct poll *p, u64 digest, u8 (*ends)[MVCC_SHORT_BOUND_MAX])
{
	const struct pbft_role *role = m->op->role;

	if (mvcc_may(m, PBFT_ACCESS_READ, &p->range) || digest != role->digest || !p->range.end.len) {
		p->part[p->parts++] = p->range;
		return mvcc_check_range(m, PBFT_ACCESS_READ, &p->range);
	}
	for (u32 i = 0; i < role->readable.count; i++) {
		const struct pbft_prefix *prefix = &role->readable.prefix[i];
		struct mvcc_range *r = &p->part[p->parts];

		pbft_mvcc_prefix((struct pbft_slice){ prefix->data, prefix->len }, &r->key, &r->end,
				 ends[i]);
		p->parts += intersect(r, &p->range);
	}
	return p->parts ? 0 : mvcc_check_range(m, PBFT_ACCESS_READ, &p->range);
}

static bool is_wanted(const struct mvcc *m, const struct poll *p, struct pbft_slice key)
{
	return key.len && mvcc_contains(&p->range, key) && mvcc_may_key(m, PBFT_ACCESS_READ, key);
}

static bool is_due(const struct poll *p, const struct mvcc_event *e)
{
	return e->v.pos.rev <= p->revision || e->batch <= p->batch;
}

/* Append @e to the watcher's reply. Return 1, 0 if it must wait for the next reply, or -errno. */
static int add_event(struct mvcc *m, struct poll *p, const struct mvcc_event *e)
{
	const bool with_prev = p->flags & PBFT_MVCC_PREV_KV && e->v.version != 1;
	const size_t size = 2 * MVCC_VERSION_SIZE + 1 + e->key.len, space = m->out->cap - m->out->len;
	struct mvcc_event prev = { 0 };
	bool values;
	u32 bytes;
	int err = with_prev ? mvcc_event(m, e->prev, &prev) : 0;

	if (err)
		return err == -ENOENT ? mvcc_damaged(m) : err;
	bytes = e->v.vlen + prev.v.vlen;
	values = size + bytes <= space && (!p->sparse || bytes <= MVCC_INLINE);
	p->reducible |= bytes > MVCC_INLINE;
	p->full = p->found && (size > space || (!values && bytes <= (p->sparse ? MVCC_INLINE : MVCC_PIECE)));
	if (p->full || (p->omitted >= OMITTED_MAX && !e->v.pos.index))
		return 0;
	p->omitted += values ? 0 : bytes;
	err = mvcc_write_version(m, e->key, &e->v, values);
	mvcc_put(m->out, with_prev, 1);
	if (!err && with_prev)
		err = mvcc_write_version(m, (struct pbft_slice){ "", 0 }, &prev.v, values);
	return err ?: 1;
}

/* ---- the keys of a large deletion as its events --------------------------------------------- */

static void begin_listing(struct poll *p)
{
	static const struct mvcc_range all_keys = { { "", 0 }, { "", 1 } };

	p->until = p->deletion->end;
	p->rest = p->deletion->lease ? all_keys : p->deletion->range;
}

/*
 * Add the event of @key, whose head is @v, if the deletion includes it. Return like add_event(). The
 * event is the same whether or not it is stored yet, so it has the deletion's first position.
 */
static int add_deleted(struct mvcc *m, struct poll *p, struct pbft_slice key, struct mvcc_version *v)
{
	const struct mvcc_deletion *d = mvcc_covering(m, key, v);
	struct mvcc_event e = { .prev = v->pos };
	int err;

	if (!d || d->start.rev != p->end.rev) {
		err = mvcc_rewind(m, v, (struct mvcc_pos){ p->end.rev, p->until });
		if (err || v->version || mvcc_before(v->pos, p->end))
			return err ?: 1;
		m->budget -= min_t(u32, m->budget, MVCC_SEEK);
		err = mvcc_event(m, v->pos, &e);
		if (err)
			return err == -ENOENT ? mvcc_damaged(m) : err;
	}
	err = add_event(m, p, &(struct mvcc_event){ .v.pos = p->end, .prev = e.prev, .key = key });
	p->found |= err > 0;
	return err;
}

/* List the deleted keys of @range. Return 1, 0 if the reply is full, or -errno. */
static int list_range(struct mvcc *m, struct poll *p, const struct mvcc_range *range, u8 *buf)
{
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	int more = 0, ret = mvcc_walk_history(m, &w, range) ?: 1;

	while (ret > 0 && (more = mvcc_walk_next(m, &w, &key, &v)) > 0) {
		ret = !m->budget ? 0 : is_wanted(m, p, key) ? add_deleted(m, p, key, &v) : 1;
		m->budget -= min(m->budget, w.work);
	}
	if (!ret)
		p->rest.key = mvcc_keep(buf, key);
	mvcc_walk_end(&w);
	return more < 0 ? more : ret;
}

/*
 * Fill the reply from the cursor. End it after the deletion, or else with an empty key and the next
 * cursor, which shows only bounds that the client may read.
 */
static int list_deleted(struct mvcc *m, struct poll *p)
{
	const size_t reserve = 4 + MVCC_CURSOR_MAX;
	u8 buf[MVCC_BOUND_MAX];
	int ret = 1;

	p->more = true;
	m->out->cap -= reserve;
	for (u32 i = 0; ret > 0 && i < p->parts; i++) {
		struct mvcc_range range = p->part[i];

		if (intersect(&range, &p->rest))
			ret = list_range(m, p, &range, buf);
	}
	m->out->cap += reserve;
	if (ret) {
		p->end.index = p->until;
		return min(ret, 0);
	}
	if (!mvcc_may_key(m, PBFT_ACCESS_READ, p->rest.end))
		p->rest.end = (struct pbft_slice){ "", 1 };
	mvcc_put(m->out, 0, 4);
	mvcc_put(m->out, p->until, 4);
	mvcc_put_range(m->out, p->rest.key, p->rest.end);
	return 0;
}

/* ---- stored events ---------------------------------------------------------------------- */

static int scan_events(struct mvcc *m, struct poll *p)
{
	struct mvcc_pos due_end = { 0 };	/* first event after p->revision and p->batch */
	struct mvcc_pos whole = { 0 };		/* up to here, @whole_len bytes have whole revisions */
	size_t whole_len = 0;
	struct pbft_pairs pairs;
	struct mvcc_event e;
	struct mvcc_key k;
	MDB_val key, value;
	u64 last_batch = 0;
	int ret = mvcc_scan(m, &pairs, mvcc_key_pos(&k, MVCC_EVENT, p->from), 1);

	if (ret)
		return ret;
	while ((ret = pbft_pairs_next(&pairs, &key, &value)) > 0) {
		ret = mvcc_decode_event(m, &key, &value, &e);
		if (ret || e.v.pos.rev > p->last)
			break;
		if (!is_due(p, &e) && !due_end.rev)
			due_end = e.v.pos;
		if (due_end.rev && (p->flags & MVCC_NO_WAIT || (p->found && e.batch != last_batch))) {
			p->end = e.v.pos;
			break;
		}
		if (p->found && !e.v.pos.index) {
			whole = e.v.pos;
			whole_len = m->out->len;
		}
		if (!m->budget) {
			ret = 0;
		} else if (p->deletion && !mvcc_before(e.v.pos, p->deletion->start)) {
			if (!p->found)
				begin_listing(p);
			ret = 0;
		} else if (is_wanted(m, p, e.key)) {
			ret = add_event(m, p, &e);
			p->found |= ret > 0;
			last_batch = e.batch;
		} else {
			ret = 1;
		}
		if (ret <= 0) {
			p->end = e.v.pos;
			p->more = true;
			break;
		}
		m->budget -= MVCC_STEP;
	}
	pbft_pairs_end(&pairs);
	/* The client would need a round trip for the rest of a revision, before it could deliver any. */
	if (m->sparse && p->full && whole.rev) {
		p->end = whole;
		m->out->len = whole_len;
	}
	if (!p->found && !p->until && due_end.rev)
		p->end = due_end;
	return min(ret, 0);
}

/*
 * Return 1 if no key of the range has changed since p->from, 0 if one has or if the range has too
 * many keys to check, or -errno.
 */
static int is_unchanged(struct mvcc *m, const struct poll *p)
{
	u32 left = min_t(u64, p->last - p->from.rev, m->budget) / 4;
	struct mvcc_version v;
	struct pbft_slice key;
	struct mvcc_walk w;
	int ret = 0;

	for (u32 i = 0; !ret && i < p->parts; i++) {
		ret = mvcc_walk_history(m, &w, &p->part[i]);
		if (ret)
			break;
		while ((ret = mvcc_walk_next(m, &w, &key, &v)) > 0 && left &&
		       mvcc_before(v.pos, p->from))
			left -= min(left, w.work);
		mvcc_walk_end(&w);
		mvcc_count_work(m, i ? 2 * MVCC_SEEK : 0);
	}
	return ret < 0 ? ret : !ret;
}

/*
 * Set p->end, the history position at which the reply ends, for a watched range without new events.
 * It is the first event after both revision p->revision and batch p->batch. scan_events() would
 * stop at the same position, but this binary search is faster.
 */
static int skip_due_events(struct mvcc *m, struct poll *p)
{
	u64 low = p->from.rev, high = p->last + 1;
	struct mvcc_event e;

	while (low < high) {
		const u64 middle = low + (high - low) / 2;
		const int err = mvcc_event_from(m, (struct mvcc_pos){ middle, 0 }, &e);

		if (err)
			return err == -ENOENT ? mvcc_damaged(m) : err;
		if (is_due(p, &e)) {
			low = e.v.pos.rev + 1;
		} else {
			high = middle;
			p->end = e.v.pos;
		}
	}
	return 0;
}

static int fill_page(struct mvcc *m, struct poll *p)
{
	const bool shortcut = !p->from.index && !p->deletion && p->from.rev + SHORTCUT_MIN <= p->last;
	const int quiet = shortcut ? is_unchanged(m, p) : 0;

	p->end = p->from.rev > p->last ? p->from : (struct mvcc_pos){ p->last + 1, 0 };
	return quiet < 0 ? quiet : quiet ? skip_due_events(m, p) : scan_events(m, p);
}

/*
 * Make the watcher's request wait until a key in @range changes. Every event changes its key's
 * MVCC_HEAD record or link, so it suffices to wait for a change of those records.
 */
static void wait_for_range(struct mvcc *m, const struct mvcc_range *range)
{
	struct mvcc_key low, high;

	mvcc_key_bytes(mvcc_key(&low, MVCC_HEAD), mvcc_truncate(range->key, PBFT_MVCC_KEY_MAX));
	if (mvcc_is_unbounded(range))
		mvcc_key(&high, MVCC_HEAD + 1);
	else if (range->end.len)
		mvcc_key_bytes(mvcc_key(&high, MVCC_HEAD), range->end);
	else
		mvcc_key_number(mvcc_key_bytes(mvcc_key(&high, MVCC_HEAD), range->key), 0, 1);
	pbft_op_wait(m->op, low.b, low.len, high.b, high.len);
}

/* Return 1 if @d may yet write events that the poll wants, 0 if not, or -errno. */
static int concerns(struct mvcc *m, const struct poll *p, const struct mvcc_deletion *d)
{
	int ret = 0;

	if (p->flags & MVCC_LIST_DELETED && d->start.rev == p->from.rev && p->from.index >= d->end)
		return 0;
	for (u32 i = 0; !ret && d->start.rev >= p->from.rev && i < p->parts; i++)
		ret = d->lease ? mvcc_attached_remain(m, d, &p->part[i]) :
				 mvcc_overlaps(&p->part[i], &d->range);
	return ret;
}

/* Set p->last. The reply lists the first large deletion that concerns it, or else ends before that. */
static int find_last(struct mvcc *m, struct poll *p)
{
	const struct mvcc_deletion *d = m->deletion;
	int ret = 0;

	while (d < m->deletion + m->deletions && !(ret = concerns(m, p, d)))
		d++;
	if (ret && p->flags & MVCC_LIST_DELETED && !mvcc_before(d->start, p->from))
		p->deletion = d;
	p->last = ret && !p->deletion ? d->start.rev - 1 : m->revision;
	return min(ret, 0);
}

static void wait_for_events(struct mvcc *m, const struct poll *p)
{
	const u8 deletion[] = { MVCC_DELETION, 0 };

	if (p->last < m->revision)
		pbft_op_wait(m->op, deletion, 1, deletion, 2);
	else
		wait_for_range(m, &(struct mvcc_range){ p->part[0].key, p->part[p->parts - 1].end });
}

/*
 * Check that the history is available from p->from on. If not, return an error and set *@resume to
 * the revision from which the client can watch instead.
 */
static int check_start(struct mvcc *m, const struct poll *p, u64 *resume)
{
	*resume = m->meta.compacted;
	if (p->from.rev < m->meta.released)
		return PBFT_MVCC_COMPACTED;
	/*
	 * A client watches only from revisions that it has seen. If it asks for one beyond our
	 * newest, the cluster must have been restored from an older snapshot since then.
	 */
	*resume = m->revision;
	if (mvcc_before((struct mvcc_pos){ m->revision + 1, 0 }, p->from))
		return PBFT_MVCC_COMPACTED;
	return p->from.index || p->from.rev == m->meta.released ? 0 :
	       mvcc_check_skipped(m, p->from.rev - 1, resume);
}

static bool decode_poll(const struct mvcc *m, struct mvcc_reader *r, struct poll *p, u64 *digest)
{
	const u32 known = PBFT_MVCC_PREV_KV | MVCC_NO_WAIT |
			  (mvcc_has(m, DELETION_QUEUE) ? MVCC_LIST_DELETED | MVCC_WITNESS : 0);

	p->flags = mvcc_get(r, 1);
	p->from = mvcc_get_pos(r);
	p->revision = mvcc_get(r, 8);
	p->batch = mvcc_get(r, 8);
	p->range = mvcc_get_range(r, PBFT_MVCC_KEY_MAX);
	if (p->flags & MVCC_WITNESS) {
		p->witness = mvcc_get(r, 8);
		p->fingerprint = mvcc_get(r, 8);
	}
	*digest = mvcc_has(m, ROLES) && r->left ? mvcc_get(r, 8) : 0;
	if (p->flags & MVCC_LIST_DELETED && r->left) {
		p->end = p->from;
		p->until = mvcc_get(r, 4);
		p->rest = mvcc_get_range(r, PBFT_MVCC_LONG_KEY_MAX);
		r->bad |= p->until <= p->from.index || !p->rest.end.len;
	}
	return mvcc_get_done(r) && p->from.rev && !(p->flags & ~known);
}

static int write_events(struct mvcc *m, struct poll *p)
{
	const struct mvcc_range rest = p->rest;
	const u32 until = p->until, budget = m->budget;
	const size_t start = m->out->len;
	int ret = p->until ? 0 : fill_page(m, p);

	if (!ret && p->until)
		ret = list_deleted(m, p);
	mvcc_count_work(m, p->sparse ? budget - m->budget : MVCC_PAGE_WORK - m->budget);
	if (ret || p->sparse || !(m->sparse && p->full && p->reducible))
		return ret;
	m->out->len = start;
	m->budget = budget;
	p->until = until;
	p->rest = rest;
	p->end = p->from;
	p->omitted = 0;
	p->found = false;
	p->more = false;
	p->full = false;
	p->sparse = true;
	return write_events(m, p);
}

int mvcc_op_events(struct mvcc *m, struct mvcc_reader *r)
{
	const size_t start = m->out->len;
	struct pbft_op *op = m->op;
	u8 ends[PBFT_ROLE_PREFIXES_MAX][MVCC_SHORT_BOUND_MAX];
	struct poll p = { 0 };
	u64 digest, resume = 0, fingerprint = 0;
	int ret = decode_poll(m, r, &p, &digest) ? find_parts(m, &p, digest, ends) : PBFT_MVCC_MALFORMED;

	if (ret)
		return ret;
	op->immutable = true;
	if (!op->read) {
		p.batch = U64_MAX;
	} else if (op->st->head.seq < p.batch || m->revision < max(p.revision, p.from.rev - 1)) {
		pbft_op_wait_for_batch(op);
		return MVCC_ORDER;
	}
	ret = mvcc_check_witness(m, p.witness, p.fingerprint) ?: check_start(m, &p, &resume) ?:
	      find_last(m, &p);
	if (ret > 0)
		mvcc_put(m->out, resume, 8);
	if (ret)
		return ret;
	m->out->len += p.flags & MVCC_WITNESS ? 21 : 13;
	ret = write_events(m, &p);
	mvcc_patch(m->out, start, p.end.rev, 8);
	mvcc_patch(m->out, start + 8, p.end.index, 4);
	mvcc_patch(m->out, start + 12, p.more, 1);
	if (!ret && p.flags & MVCC_WITNESS) {
		ret = mvcc_fingerprint(m, p.end.rev - !p.end.index, &fingerprint);
		mvcc_patch(m->out, start + 13, fingerprint, 8);
	}
	/* Renew an old witness at once. By it the client notices if all replicas lose what it has seen. */
	if (fingerprint && p.witness < p.from.rev - 1)
		return ret;
	if (op->read && !p.found && !p.more && !(p.flags & MVCC_NO_WAIT))
		wait_for_events(m, &p);
	return ret;
}
