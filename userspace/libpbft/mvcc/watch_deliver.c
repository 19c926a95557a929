// SPDX-License-Identifier: GPL-2.0
/* Gives the watches the page or the error of a poller: see watch.h. */
#include "watch.h"

/*
 * Callbacks may open, pause and close any watch. So the watches that a poller concerns are first
 * moved to the list @due, which such a watch leaves.
 */
struct delivery {
	struct mvcc_poller *f;
	struct list_head due;
	bool to_group;
	size_t index;		/* of the event whose watches are being looked up */
};

static void make_due(struct delivery *d, struct pbft_mvcc_watch *w)
{
	mvcc_watch_leave_group(w);
	list_move_tail(&w->cursor.node, &d->due);
	w->first = SIZE_MAX;
	w->last = 0;
}

static void begin(struct delivery *d, struct mvcc_poller *f)
{
	struct mvcc_watches *ws = f->task.m->watches;
	struct mvcc_cursor *c, *next;

	*d = (struct delivery){ .f = f, .to_group = mvcc_poller_fits(f, &ws->group) };
	INIT_LIST_HEAD(&d->due);
	list_for_each_entry_safe(c, next, &ws->cursors, node)
		if (c != &ws->group && mvcc_poller_fits(f, c))
			make_due(d, container_of(c, struct pbft_mvcc_watch, cursor));
	mvcc_watches_reschedule(ws);
}

static struct pbft_mvcc_watch *take_due(struct delivery *d)
{
	struct pbft_mvcc_watch *w;

	if (list_empty(&d->due))
		return NULL;
	w = list_first_entry(&d->due, struct pbft_mvcc_watch, cursor.node);
	list_move_tail(&w->cursor.node, &w->task.m->watches->cursors);
	return w;
}

/* ---- pages ------------------------------------------------------------------------ */

static void note_event(struct pbft_interval *keys, void *arg)
{
	struct pbft_mvcc_watch *w = container_of(keys, struct pbft_mvcc_watch, keys);
	struct delivery *d = arg;

	if (w->member && d->to_group)
		make_due(d, w);
	w->first = min(w->first, d->index);
	w->last = d->index;
}

static bool wants(const struct pbft_mvcc_watch *w, const struct pbft_mvcc_event *e)
{
	return (u64)e->kv.mod_revision >= w->cursor.next && mvcc_contains(&w->range, e->kv.key);
}

static size_t bytes_missing(const struct pbft_mvcc_kv *kv)
{
	return kv->value.data ? 0 : kv->value.len;
}

/*
 * Return the first revision that the page cannot give to @w yet. Mark a portion of the values that
 * it lacks, in whole revisions, or else note that the watch needs another poller.
 */
static u64 first_incomplete(struct mvcc_poller *f, struct pbft_mvcc_watch *w)
{
	const bool with_prev = w->cursor.flags & PBFT_MVCC_PREV_KV;
	/* Each portion waits for its last repetition, so on a fast link it takes two windows. */
	const size_t portion = max(MVCC_PORTION, 2 * pbft_client_bulk_window(f->task.m->client));
	u64 first = f->at.rev, revision = 0;
	size_t bytes = 0;

	for (size_t i = w->first; i <= w->last; i++) {
		struct mvcc_page_event *p = &f->events[i];

		if (!wants(w, &p->e))
			continue;
		if (bytes >= portion && (u64)p->e.kv.mod_revision != revision)
			break;
		revision = p->e.kv.mod_revision;
		if (with_prev && p->prev_unknown) {
			w->cursor.needs = max_t(u32, w->cursor.needs, MVCC_POLL_PREVIOUS);
			return min(first, revision);
		}
		p->fetch_value = true;
		p->fetch_prev |= with_prev;
		bytes += bytes_missing(&p->e.kv) + (with_prev ? bytes_missing(&p->e.prev) : 0);
		if (bytes)
			first = min(first, revision);
	}
	if (!bytes)
		w->cursor.needs = MVCC_POLL_CURRENT;
	return first;
}

static void deliver_page(struct mvcc_poller *f, struct pbft_mvcc_watch *w,
			 struct pbft_mvcc_event *selected)
{
	static const struct pbft_mvcc_kv none = { .key = { "", 0 }, .value = { "", 0 } };
	struct mvcc_cursor *c = &w->cursor;
	const u64 next = first_incomplete(f, w);
	struct pbft_mvcc_update u = { .revision = next - 1, .events = selected };
	const bool synced = c->sync >= c->next && c->sync < next;

	for (size_t i = w->first; i <= w->last && (u64)f->events[i].e.kv.mod_revision < next; i++) {
		const struct pbft_mvcc_event *e = &f->events[i].e;

		if (!wants(w, e))
			continue;
		selected[u.n_events].kv = e->kv;
		selected[u.n_events++].prev = c->flags & PBFT_MVCC_PREV_KV ? e->prev : none;
	}
	c->next = next;
	if (u.n_events || synced)
		mvcc_watch_notify(w, 0, &u);
}

int mvcc_watches_deliver(struct mvcc_poller *f)
{
	struct pbft_mvcc_event *selected = malloc((f->n_events + 1) * sizeof(*selected));
	struct mvcc_watches *ws = f->task.m->watches;
	struct pbft_mvcc_watch *w;
	struct delivery d;

	if (!selected)
		return -ENOMEM;
	begin(&d, f);
	for (; d.index < f->n_events; d.index++) {
		const struct pbft_slice key = f->events[d.index].e.kv.key;

		pbft_interval_visit(ws->index, key.data, key.len, note_event, &d);
	}
	if (d.to_group)
		ws->group.next = f->at.rev;
	while ((w = take_due(&d)))
		deliver_page(f, w, selected);
	free(selected);
	return 0;
}

/* ---- errors ----------------------------------------------------------------------- */

/* Has @f read only what @c needs? */
static bool is_own(const struct mvcc_poller *f, const struct mvcc_cursor *c)
{
	return c->next == f->after + 1 && c->flags == (f->flags & ~MVCC_NO_WAIT) &&
	       !mvcc_cmp(c->span.range.key, f->span.range.key) &&
	       !mvcc_cmp(c->span.range.end, f->span.range.end);
}

static bool is_affected(const struct mvcc_poller *f, const struct mvcc_cursor *c, int err, u64 resume)
{
	if (err == PBFT_MVCC_COMPACTED)
		return resume <= f->after || c->next < resume;
	return err != -EFBIG || c->next <= f->at.rev;
}

void mvcc_watches_fail(struct mvcc_poller *f, int err, u64 resume)
{
	struct mvcc_watches *ws = f->task.m->watches;
	/* The cause may lie in the events of another watch. */
	const bool shared = err == -EFBIG || f->state == MVCC_POLLER_HAS_PAGE;
	struct pbft_mvcc_watch *w;
	struct delivery d;

	begin(&d, f);
	while (d.to_group && ws->group.live && is_affected(f, &ws->group, err, resume))
		make_due(&d, list_first_entry(&ws->members, struct pbft_mvcc_watch, cursor.node));
	while ((w = take_due(&d))) {
		const struct pbft_mvcc_update u = { .revision = w->cursor.next - 1, .compacted = resume };

		if (!is_affected(f, &w->cursor, err, resume))
			continue;
		if (shared && !is_own(f, &w->cursor))
			w->cursor.needs = MVCC_POLL_ALONE;
		else
			mvcc_watch_notify(w, err, &u);
	}
}
