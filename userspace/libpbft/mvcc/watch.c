// SPDX-License-Identifier: GPL-2.0
/*
 * Implements watches, which report each change in a range of keys as an event. Events are fetched
 * by long polls, reads that wait for a change. Many watches share a few such polls, called
 * pollers (poller.c). Each poll returns a page: all events of a key range in the revisions
 * (after, upto].
 *
 * One rule ensures that a watch gets each event exactly once. Let next be the first revision that
 * the watch still needs. A page goes to the watch only if it covers the watch's keys and after <
 * next <= upto. The watch gets the events from next on, and next becomes upto + 1. The choice of
 * poller for a watch therefore affects only efficiency.
 */
#include "priv.h"

/*
 * A watch shares a long poll for events only if it is at most this many revisions ahead of that
 * poll. Otherwise the watch would have to wait while the poll fetches old events.
 */
#define NEAR		1024
#define PAUSE_MIN	(20 * NSEC_PER_MSEC)
#define PAUSE_MAX	(250 * NSEC_PER_MSEC)

static const struct mvcc_range all_keys = { { "", 0 }, { "", 1 } };

static struct pbft_slice set_bound(struct mvcc_bound *b, struct pbft_slice s)
{
	b->len = min_t(size_t, s.len, MVCC_BOUND_MAX);
	if (b->len)
		memcpy(b->b, s.data, b->len);
	b->b[b->len] = 0;
	return (struct pbft_slice){ b->b, b->len };
}

static bool ends_later(const struct mvcc_range *a, const struct mvcc_range *b)
{
	return !mvcc_is_unbounded(b) && (mvcc_is_unbounded(a) || mvcc_cmp(a->end, b->end) > 0);
}

static bool is_live(const struct pbft_mvcc_watch *w)
{
	return !w->paused && !w->ended && !w->closed;
}

/* Can the long poll @f serve watch @w, so that @w misses no event? */
static bool fits(const struct mvcc_poller *f, const struct pbft_mvcc_watch *w)
{
	return is_live(w) && f->after < w->next && !(w->flags & ~f->flags) &&
	       w->number <= f->newest_watch &&
	       mvcc_cmp(w->range.key, f->range.key) >= 0 && !ends_later(&w->range, &f->range);
}

/* ---- starting the long polls that fetch events ------------------------------------------ */

/*
 * Return the revision after which events must be fetched for @w. If @w starts at a future revision,
 * return the newest revision that we know to exist.
 */
static u64 position_of(const struct pbft_mvcc *m, const struct pbft_mvcc_watch *w)
{
	return min(w->next - 1, m->revision);
}

static bool lacks_poller(const struct pbft_mvcc *m, const struct pbft_mvcc_watch *w)
{
	for (u32 i = 0; i < MVCC_POLLS; i++) {
		const struct mvcc_poller *f = &m->watches->poller[i];
		const bool syncs =
			w->sync < w->next || (f->flags & MVCC_NO_WAIT && f->through >= w->sync);

		if (f->active && fits(f, w) && position_of(m, w) <= f->after + NEAR && syncs)
			return false;
	}
	return is_live(w);
}

/*
 * Set up the long poll @f for the watches that no running poll serves. Return false if there are no
 * such watches. If their revisions are far apart, @f serves only those at the newest revisions.
 *
 * The key range of @f covers all watches, so that a lagging watch can join @f once it has caught
 * up. With @widen it covers all keys.
 */
static bool plan(struct pbft_mvcc *m, struct mvcc_poller *f, bool widen)
{
	struct mvcc_range span = { 0 };
	struct pbft_mvcc_watch *w;
	u64 front = 0;
	bool any = false;

	f->flags = widen ? PBFT_MVCC_PREV_KV : 0;
	list_for_each_entry(w, &m->watches->list, node) {
		if (!is_live(w))
			continue;
		if (!span.key.data || mvcc_cmp(w->range.key, span.key) < 0)
			span.key = w->range.key;
		if (!span.end.data || ends_later(&w->range, &span))
			span.end = w->range.end;
		f->flags |= w->flags;
		if (lacks_poller(m, w)) {
			any = true;
			front = max(front, position_of(m, w));
		}
	}
	if (!any)
		return false;
	f->after = front;
	f->through = m->revision;
	list_for_each_entry(w, &m->watches->list, node) {
		if (position_of(m, w) + NEAR < front || !lacks_poller(m, w))
			continue;
		f->after = min(f->after, position_of(m, w));
		f->flags |= w->sync >= w->next ? MVCC_NO_WAIT : 0;
	}
	f->range.key = set_bound(&f->key, widen ? all_keys.key : span.key);
	f->range.end = set_bound(&f->end, widen ? all_keys.end : span.end);
	return true;
}

/*
 * Start long polls for events (pollers) for the watches that have none. At most four polls can
 * run, and none can be cancelled, so a few new watches could use them all up. The third poll
 * therefore covers all keys, so that it also serves watches that are opened later. That keeps the
 * fourth poll free for watches that must catch up on old events.
 */
static void start_pollers(struct mvcc_task *t, u64 now)
{
	struct mvcc_watches *ws = t->m->watches;

	if (t->m->closing) {
		mvcc_task_end(t);
		return;
	}
	for (u32 i = 0; i < MVCC_POLLS; i++) {
		struct mvcc_poller *f = &ws->poller[i];
		u32 waiting = 0;

		if (f->active)
			continue;
		for (u32 j = 0; j < MVCC_POLLS; j++)
			waiting += ws->poller[j].active;
		if (!plan(t->m, f, waiting == MVCC_POLLS - 2))
			return;
		mvcc_poller_start(f, t->m, ws->pause && !(f->flags & MVCC_NO_WAIT) &&
				  f->after == f->through ? now + ws->pause : 0);
	}
}

static void reschedule(struct pbft_mvcc *m)
{
	mvcc_task_set_timer(&m->watches->task, 0);
}

/* ---- delivering events to the watches ----------------------------------------------------- */

bool mvcc_watches_skip(struct mvcc_poller *f, struct pbft_slice key)
{
	const struct mvcc_watches *ws = f->task.m->watches;
	const struct pbft_mvcc_watch *w;

	list_for_each_entry(w, &ws->list, node)
		if (mvcc_contains(&w->range, key))
			return false;
	f->newest_watch = min(f->newest_watch, ws->created);
	return true;
}

static void notify(struct pbft_mvcc_watch *w, int err, const struct pbft_mvcc_update *u)
{
	w->ended = err;
	w->task.m->called++;
	w->fn(w->arg, err, u);
}

static void deliver_page(const struct mvcc_poller *f, struct pbft_mvcc_watch *w,
			 struct pbft_mvcc_event *selected)
{
	static const struct pbft_mvcc_kv none = { .key = { "", 0 }, .value = { "", 0 } };
	struct pbft_mvcc_update u = { .revision = f->at.rev - 1, .events = selected };
	const bool synced = w->sync >= w->next && w->sync < f->at.rev;

	if (w->next >= f->at.rev)
		return;
	for (const struct pbft_mvcc_event *e = f->events; e < f->events + f->n_events; e++) {
		if ((u64)e->kv.mod_revision < w->next || !mvcc_contains(&w->range, e->kv.key))
			continue;
		selected[u.n_events].kv = e->kv;
		selected[u.n_events++].prev = w->flags & PBFT_MVCC_PREV_KV ? e->prev : none;
	}
	w->next = f->at.rev;
	if (u.n_events || synced)
		notify(w, 0, &u);
}

/*
 * Tell watch @w that the long poll @f has failed with @err. If the cause is compacted or oversized
 * events, do nothing for a watch that is already past those events.
 */
static void deliver_error(const struct mvcc_poller *f, struct pbft_mvcc_watch *w, int err,
			  u64 resume)
{
	const struct pbft_mvcc_update u = { .revision = w->next - 1, .compacted = resume };

	if (err == PBFT_MVCC_COMPACTED && resume > f->after && w->next >= resume)
		return;
	if (err == -EFBIG && w->next > max(f->at.rev, f->after + 1))
		return;
	notify(w, err, &u);
}

static void free_watch(struct pbft_mvcc_watch *w)
{
	list_del(&w->node);
	free(w);
}

void mvcc_watches_deliver(struct mvcc_poller *f, int err, u64 resume)
{
	struct pbft_mvcc *m = f->task.m;
	struct mvcc_watches *ws = m->watches;
	struct pbft_mvcc_event *selected = NULL;
	struct pbft_mvcc_watch *w, *next;

	if (!err && f->n_events) {
		selected = malloc(f->n_events * sizeof(*selected));
		err = selected ? 0 : -ENOMEM;
	}
	/*
	 * After PBFT_MVCC_COMPACTED, @resume is the oldest revision that can be watched. Normally
	 * it is above f->after, the revision that we polled from. If it is not, the cluster lacks a
	 * revision that this client has seen, so it must have been restored from a backup. In that
	 * case lower m->revision, the newest revision that we know of, to @resume.
	 */
	if (err == PBFT_MVCC_COMPACTED && resume <= f->after)
		m->revision = resume;
	else if (!err)
		m->revision = max(m->revision, f->at.rev - 1);
	/*
	 * Back off if the long poll returned at once without events. That happens when the poll is
	 * executed as an ordered request, so repeating it without a pause would fill the replicated
	 * log.
	 */
	ws->pause = f->idle ? min(max(2 * ws->pause, PAUSE_MIN), PAUSE_MAX) : 0;
	ws->delivering = true;
	list_for_each_entry(w, &ws->list, node) {
		if (fits(f, w) && err)
			deliver_error(f, w, err, resume);
		else if (fits(f, w))
			deliver_page(f, w, selected);
	}
	ws->delivering = false;
	list_for_each_entry_safe(w, next, &ws->list, node)
		if (w->closed)
			free_watch(w);
	free(selected);
	mvcc_poller_stop(f);
	reschedule(m);
}

/* ---- opening and closing watches ----------------------------------------------------------- */

static void created(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct pbft_mvcc_watch *w = container_of(t, struct pbft_mvcc_watch, task);
	struct pbft_mvcc_update u = { .created = !err, .revision = mvcc_get(r, 8) };
	struct pbft_mvcc *m = t->m;
	u64 resume;

	mvcc_get_bytes(r, 2 * sizeof(u64));
	resume = mvcc_get(r, 8);
	err = err ?: r->bad ? -EBADMSG : 0;
	if (!err) {
		m->revision = max_t(u64, m->revision, u.revision);
		w->next = w->start ?: (u64)u.revision + 1;
		w->number = ++m->watches->created;
		list_add_tail(&w->node, &m->watches->list);
		reschedule(m);
	}
	m->watches->delivering = true;
	notify(w, err, &u);
	if (!err && resume && !w->closed)
		notify(w, PBFT_MVCC_COMPACTED,
		       &(struct pbft_mvcc_update){ .revision = w->next - 1, .compacted = resume });
	m->watches->delivering = false;
	if (w->closed)
		free_watch(w);
}

/* The user closed the client without closing the watch first, so close the watch here. */
static void abandon(struct mvcc_task *t, u64 now)
{
	pbft_mvcc_watch_close(container_of(t, struct pbft_mvcc_watch, task));
}

static int prepare_watches(struct pbft_mvcc *m)
{
	if (m->watches)
		return 0;
	m->watches = calloc(1, sizeof(*m->watches));
	if (!m->watches)
		return -ENOMEM;
	INIT_LIST_HEAD(&m->watches->list);
	mvcc_task_start(&m->watches->task, m, start_pollers);
	return 0;
}

/*
 * Set the key range of @w. If @end is empty, the range holds only @key. An empty @key is replaced
 * by the smallest possible key, a single zero byte, because no stored key is empty. Both bounds are
 * truncated to MVCC_BOUND_MAX bytes, because no stored key is that long.
 */
static void set_range(struct pbft_mvcc_watch *w, struct pbft_slice key, struct pbft_slice end)
{
	w->range.key = set_bound(&w->key, key.len ? key : all_keys.end);
	w->range.end = set_bound(&w->end, end.len ? end : w->range.key);
	if (!end.len && w->range.end.len < MVCC_BOUND_MAX)
		w->range.end.len++;
}

int pbft_mvcc_watch_open(struct pbft_mvcc_watch **watch, struct pbft_mvcc *m, struct pbft_slice key,
			 struct pbft_slice end, s64 start, u32 flags, pbft_mvcc_watch_fn fn, void *arg)
{
	struct pbft_mvcc_watch *w;
	struct pbft_kv_writer fields = MVCC_FIELDS;

	if (!watch || !m || !fn || start < 0 || flags & ~PBFT_MVCC_PREV_KV ||
	    (key.len && !key.data) || (end.len && !end.data))
		return -EINVAL;
	if (m->closing)
		return -ECANCELED;
	w = prepare_watches(m) ? NULL : malloc(sizeof(*w));
	if (!w)
		return -ENOMEM;
	*w = (struct pbft_mvcc_watch){ .flags = flags, .start = start, .fn = fn, .arg = arg };
	set_range(w, key, end);
	INIT_LIST_HEAD(&w->node);
	mvcc_task_start(&w->task, m, abandon);
	mvcc_put(&fields, start, 8);
	if (mvcc_send(&w->task, MVCC_READ, PBFT_MVCC_STATUS, &fields, created, NULL)) {
		pbft_mvcc_watch_close(w);
		return -ENOMEM;
	}
	*watch = w;
	return 0;
}

/*
 * Close @w. While events are being delivered, only mark it as closed, and let the delivering
 * function free it. A watch that still awaits the cluster's first reply is in no list, so it can
 * always be freed at once.
 */
void pbft_mvcc_watch_close(struct pbft_mvcc_watch *w)
{
	if (!w)
		return;
	mvcc_task_end(&w->task);
	w->closed = true;
	if (!w->task.m->watches->delivering || (!w->next && !w->ended))
		free_watch(w);
}

void pbft_mvcc_watch_pause(struct pbft_mvcc_watch *w, bool paused)
{
	if (!w)
		return;
	if (w->paused && !paused)
		reschedule(w->task.m);
	w->paused = paused;
}

s64 pbft_mvcc_watch_revision(const struct pbft_mvcc_watch *w)
{
	return w && w->next ? w->next - 1 : 0;
}

void pbft_mvcc_watch_sync(struct pbft_mvcc_watch *w, s64 revision)
{
	if (!w || revision <= 0)
		return;
	w->sync = max(w->sync, min_t(u64, revision, w->task.m->revision));
	reschedule(w->task.m);
}
