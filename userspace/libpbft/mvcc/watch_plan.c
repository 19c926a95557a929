// SPDX-License-Identifier: GPL-2.0
/* Decides which pollers to start, and which watches share them: see watch.h. */
#include "watch.h"

/*
 * A watch shares a long poll for events only if it is at most this many revisions ahead of that
 * poll. Otherwise the watch would have to wait while the poll fetches old events.
 */
#define NEAR		1024

static const struct mvcc_range all_keys = { { "", 0 }, { "", 1 } };

static struct pbft_slice copy_bound(u8 *to, struct pbft_slice s)
{
	return (struct pbft_slice){ memcpy(to, s.data, s.len), s.len };
}

void mvcc_span_set(struct mvcc_span *s, struct mvcc_range range)
{
	s->range.key = copy_bound(s->key, mvcc_truncate(range.key, sizeof(s->key)));
	if (range.end.len > sizeof(s->end))
		pbft_mvcc_prefix(mvcc_truncate(range.end, sizeof(s->end)), &range.key, &s->range.end,
				 s->end);
	else
		s->range.end = copy_bound(s->end, range.end);
}

/* Make @s cover all live watches, of which there must be one. Return the union of their flags. */
static u32 span_all(struct mvcc_span *s, const struct mvcc_watches *ws)
{
	const struct pbft_bound low = pbft_interval_lowest(ws->index), *high = ws->index->subtree_high;
	const struct pbft_slice end = { high->b, high->len };

	mvcc_span_set(s, (struct mvcc_range){ { low.b, low.len }, high->b ? end : all_keys.end });
	return ws->with_prev ? PBFT_MVCC_PREV_KV : 0;
}

static bool covers(const struct mvcc_range *outer, const struct mvcc_range *inner)
{
	return mvcc_cmp(inner->key, outer->key) >= 0 && !mvcc_ends_later(inner, outer);
}

static void extend(struct mvcc_range *outer, const struct mvcc_range *inner)
{
	if (mvcc_cmp(inner->key, outer->key) < 0)
		outer->key = inner->key;
	if (mvcc_ends_later(inner, outer))
		outer->end = inner->end;
}

bool mvcc_poller_fits(const struct mvcc_poller *f, const struct mvcc_cursor *c)
{
	if (f->state == MVCC_POLLER_FREE || (f->state == MVCC_POLLER_HAS_PAGE && c->next >= f->at.rev))
		return false;
	return !f->spoiled && c->live && f->after < c->next && !(c->flags & ~f->flags) &&
	       f->permissions == f->task.m->watches->permissions && covers(&f->span.range, &c->span.range);
}

/*
 * Return the revision after which events must be fetched for @c. If it starts at a future revision,
 * return the newest revision that we know to exist.
 */
static u64 position_of(const struct pbft_mvcc *m, const struct mvcc_cursor *c)
{
	return min(c->next - 1, m->revision);
}

static enum mvcc_poll_kind kind_of(const struct pbft_mvcc *m, const struct mvcc_cursor *c)
{
	const struct mvcc_cursor *group = &m->watches->group;

	if (!c->needs && group->live && position_of(m, c) < position_of(m, group))
		return MVCC_POLL_BEHIND;
	return c->needs;
}

/* Is it worth waiting for @f, rather than starting another poller for @c? */
static bool serves(const struct pbft_mvcc *m, const struct mvcc_poller *f, const struct mvcc_cursor *c)
{
	if (!mvcc_poller_fits(f, c) || f->kind < c->needs)
		return false;
	if (f->state == MVCC_POLLER_HAS_PAGE)
		return true;
	if (f->kind > kind_of(m, c) || position_of(m, c) > f->after + NEAR)
		return false;
	return c->sync < c->next || f->kind || (f->flags & MVCC_NO_WAIT && f->through >= c->sync);
}

static bool lacks_poller(const struct pbft_mvcc *m, const struct mvcc_cursor *c,
			 enum mvcc_poll_kind kind)
{
	if (!c->live || kind_of(m, c) != kind)
		return false;
	for (u32 i = 0; i < MVCC_POLLERS; i++)
		if (serves(m, &m->watches->poller[i], c))
			return false;
	return true;
}

/*
 * Set up @f for the watches of its kind that no poller serves, or return false if there are none.
 * If their revisions are far apart, @f serves only those near the newest one, or among watches that
 * catch up, near the oldest one or the one that has waited longest.
 */
static bool plan(struct pbft_mvcc *m, struct mvcc_poller *f)
{
	struct mvcc_cursor *c, *front = NULL;
	struct mvcc_range range;

	list_for_each_entry(c, &m->watches->cursors, node)
		if ((!front || (f->kind ? f->sweeps && c->next < front->next : c->next > front->next)) &&
		    lacks_poller(m, c, f->kind))
			front = c;
	if (!front)
		return false;
	f->after = position_of(m, front);
	f->through = m->revision;
	f->flags = front->flags | (f->kind ? MVCC_NO_WAIT : 0);
	range = front->span.range;
	list_for_each_entry(c, &m->watches->cursors, node) {
		if (f->kind == MVCC_POLL_ALONE || position_of(m, c) + NEAR < position_of(m, front) ||
		    position_of(m, c) > position_of(m, front) + NEAR || !lacks_poller(m, c, f->kind))
			continue;
		f->after = min(f->after, position_of(m, c));
		f->flags |= c->flags | (c->sync >= c->next ? MVCC_NO_WAIT : 0);
		extend(&range, &c->span.range);
	}
	mvcc_span_set(&f->span, range);
	return true;
}

/*
 * A poll for new events covers all watches, so that a lagging watch can use it once it has caught
 * up. At most four can run, and none can be cancelled, so a few new watches could use them all up.
 * The third therefore covers all keys, and so also serves watches that are opened later.
 */
static void widen(const struct mvcc_watches *ws, struct mvcc_poller *f, u32 others)
{
	if (others == MVCC_POLLS - 2) {
		mvcc_span_set(&f->span, all_keys);
		f->flags |= PBFT_MVCC_PREV_KV;
	} else {
		f->flags |= span_all(&f->span, ws);
	}
}

static bool start_poller(struct pbft_mvcc *m, enum mvcc_poll_kind kind, u64 now)
{
	static const u32 most[MVCC_POLL_KINDS] = { MVCC_POLLS, 3, 1, 1 };
	struct mvcc_watches *ws = m->watches;
	struct mvcc_poller *f = NULL;
	bool sweeps = kind == MVCC_POLL_BEHIND;
	u32 others = 0;

	for (struct mvcc_poller *p = ws->poller; p < ws->poller + MVCC_POLLERS; p++) {
		if (p->state == MVCC_POLLER_FREE)
			f = f ?: p;
		else if (p->kind == kind)
			others += kind || p->state == MVCC_POLLER_READS;
		sweeps &= p->state == MVCC_POLLER_FREE || !p->sweeps;
	}
	if (!f || others == most[kind])
		return false;
	f->kind = kind;
	f->sweeps = sweeps;
	if (!plan(m, f))
		return false;
	if (kind == MVCC_POLL_CURRENT)
		widen(ws, f, others);
	mvcc_poller_start(f, m, now);
	return f->state != MVCC_POLLER_FREE;
}

/* A member must not wait for anything but new events. */
static bool may_join(const struct pbft_mvcc *m, const struct mvcc_cursor *c)
{
	const struct mvcc_watches *ws = m->watches;

	for (const struct mvcc_poller *f = ws->poller; f < ws->poller + MVCC_POLLERS; f++)
		if (f->state == MVCC_POLLER_HAS_PAGE && mvcc_poller_fits(f, c))
			return false;
	return c != &ws->group && !c->needs && c->sync < c->next && c->next - 1 <= m->revision;
}

/* The group's range changes only between its polls, so that each of them can advance it. */
static void form_group(struct pbft_mvcc *m)
{
	struct mvcc_watches *ws = m->watches;
	struct mvcc_cursor *group = &ws->group, *c, *next;

	if (!group->live) {
		group->next = 0;
		list_for_each_entry(c, &ws->cursors, node)
			if (c->next > group->next && may_join(m, c))
				group->next = c->next;
	}
	if (ws->index && (!group->live || lacks_poller(m, group, MVCC_POLL_CURRENT)))
		group->flags = span_all(&group->span, ws);
	list_for_each_entry_safe(c, next, &ws->cursors, node) {
		if (c->next != group->next || c->flags & ~group->flags ||
		    !covers(&group->span.range, &c->span.range) || !may_join(m, c))
			continue;
		container_of(c, struct pbft_mvcc_watch, cursor)->member = true;
		list_move_tail(&c->node, &ws->members);
		group->live = true;
	}
}

void mvcc_watches_plan(struct mvcc_task *t, u64 now)
{
	if (t->m->closing) {
		mvcc_task_end(t);
		return;
	}
	form_group(t->m);
	for (u32 kind = 0; kind < MVCC_POLL_KINDS; kind++)
		while (start_poller(t->m, kind, now))
			;
}
