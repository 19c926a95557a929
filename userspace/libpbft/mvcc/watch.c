// SPDX-License-Identifier: GPL-2.0
/* Opening, pausing and closing watches: see watch.h. */
#include "watch.h"

void mvcc_watch_leave_group(struct pbft_mvcc_watch *w)
{
	struct mvcc_watches *ws = w->task.m->watches;

	if (!w->member)
		return;
	w->member = false;
	w->cursor.next = ws->group.next;
	list_move_tail(&w->cursor.node, &ws->cursors);
	ws->group.live = !list_empty(&ws->members);
}

static void spoil_pages(struct mvcc_watches *ws, const struct pbft_mvcc_watch *w)
{
	for (struct mvcc_poller *f = ws->poller; f < ws->poller + MVCC_POLLERS; f++)
		if (f->state != MVCC_POLLER_FREE && f->skipped.end.len)
			f->spoiled |= mvcc_overlaps(&f->skipped, &w->range);
}

/* Only a live watch is in the index and in a list, so that the others cost nothing. */
static void update_live(struct pbft_mvcc_watch *w)
{
	const bool live = w->checked && !w->paused && !w->ended && !w->closed;
	struct mvcc_watches *ws = w->task.m->watches;

	if (live == w->cursor.live)
		return;
	w->cursor.live = live;
	if (w->cursor.flags & PBFT_MVCC_PREV_KV)
		ws->with_prev += live ? 1 : -1;
	if (live) {
		spoil_pages(ws, w);
		pbft_interval_insert(&ws->index, &w->keys);
		list_add_tail(&w->cursor.node, &ws->cursors);
		mvcc_watches_reschedule(ws);
	} else {
		mvcc_watch_leave_group(w);
		list_del(&w->cursor.node);
		pbft_interval_remove(&ws->index, &w->keys);
	}
}

bool mvcc_watch_notify(struct pbft_mvcc_watch *w, int err, const struct pbft_mvcc_update *u)
{
	struct pbft_mvcc *m = w->task.m;
	struct pbft_mvcc_update compacted;

	/*
	 * Whichever error a lost history causes first, the program must list again. If it resumes
	 * instead, it must do so from the beginning, because our revisions may be of a lost history.
	 */
	if (err && w->cursor.next && (w->interrupted || m->reverted != pbft_client_reversions(m->client))) {
		err = PBFT_MVCC_COMPACTED;
		compacted = (struct pbft_mvcc_update){ .revision = u->revision, .compacted = 1 };
		u = &compacted;
	}
	w->ended = err;
	update_live(w);
	m->called++;
	m->watches->calling = w;
	w->fn(w->arg, err, u);
	m->watches->calling = NULL;
	if (!w->closed)
		return true;
	free(w);
	return false;
}

static void check_soon(struct pbft_mvcc_watch *w)
{
	w->checked = false;
	update_live(w);
	list_move_tail(&w->task.node, &w->task.m->tasks);
	mvcc_task_set_timer(&w->task, 0);
}

void mvcc_watches_check(struct mvcc_watches *ws)
{
	struct pbft_mvcc_watch *w;

	list_for_each_entry(w, &ws->all, node)
		if (w->checked && !w->ended)
			check_soon(w);
}

static void stop_pollers(struct mvcc_watches *ws)
{
	for (struct mvcc_poller *f = ws->poller; f < ws->poller + MVCC_POLLERS; f++)
		if (f->state != MVCC_POLLER_FREE)
			mvcc_poller_stop(f);
}

void mvcc_disown_watches(struct pbft_mvcc *m)
{
	if (!m->watches)
		return;
	stop_pollers(m->watches);
	mvcc_watches_check(m->watches);
}

void mvcc_forget_history(struct pbft_mvcc *m)
{
	struct mvcc_watches *ws = m->watches;
	struct pbft_mvcc_watch *w;

	m->revision = 0;
	free(m->counts);
	m->counts = NULL;
	if (!ws)
		return;
	ws->witness = 0;
	ws->fingerprint = 0;
	stop_pollers(ws);
	list_for_each_entry(w, &ws->all, node) {
		w->known = 0;
		if (w->ended || !w->cursor.next)
			continue;
		w->interrupted = true;
		mvcc_task_cancel(&w->task);
		check_soon(w);
	}
}

static void fail(struct pbft_mvcc_watch *w, int err, u64 resume)
{
	const struct pbft_mvcc_update u = {
		.revision = pbft_mvcc_watch_revision(w), .compacted = resume,
	};

	mvcc_watch_notify(w, err, &u);
}

/* @first is 0, or a revision before which the watch has no event. */
static void created(struct pbft_mvcc_watch *w, const struct pbft_mvcc_update *u, u64 resume,
		    u64 first)
{
	w->task.m->revision = max_t(u64, w->task.m->revision, u->revision);
	w->cursor.next = w->start ? max(w->start, resume ? 0 : first) : (u64)u->revision + 1;
	if (mvcc_watch_notify(w, 0, u) && resume)
		fail(w, PBFT_MVCC_COMPACTED, resume);
}

/* @range is NULL unless the request has named the watch's range. */
static void status_arrived(struct mvcc_task *t, void *range, int err, struct mvcc_reader *r)
{
	struct pbft_mvcc_watch *w = container_of(t, struct pbft_mvcc_watch, task);
	struct pbft_mvcc_update u = { .created = true, .revision = mvcc_get(r, 8) };
	struct mvcc_watches *ws = t->m->watches;
	u64 resume, permissions;

	u.compacted = mvcc_get(r, 8);
	mvcc_get(r, 8);		/* the store's size */
	resume = mvcc_get(r, 8);
	list_move_tail(&t->node, &t->m->dormant);
	if (err || r->bad) {
		fail(w, err ?: -EBADMSG, 0);
		return;
	}
	if ((u64)u.revision < w->known)
		mvcc_forget_history(t->m);
	if (w->interrupted)
		return;
	mvcc_get(r, 1);		/* whether it is full; from here on, fields may be missing */
	permissions = mvcc_get(r, 8);
	if (permissions != ws->permissions)
		mvcc_watches_check(ws);
	ws->permissions = permissions;
	w->checked = !permissions || range;
	if (!w->checked)
		check_soon(w);
	else if (w->cursor.next)
		update_live(w);
	else
		created(w, &u, resume, mvcc_get(r, 8));
}

/*
 * A watch of old revisions asks where its first event is. Of the others, only those of a client with a
 * role name their range.
 */
static int send_status(struct pbft_mvcc_watch *w)
{
	const bool resumes = w->start && !w->cursor.next;
	struct mvcc_range *range = resumes || w->task.m->watches->permissions ? &w->cursor.span.range : NULL;
	struct pbft_kv_writer fields = MVCC_FIELDS;

	w->known = w->task.m->revision;
	mvcc_put(&fields, w->start, 8);
	if (range)
		mvcc_put_range(&fields, range->key, range->end);
	return mvcc_send(&w->task, MVCC_READ, resumes ? MVCC_OP_WATCH : PBFT_MVCC_STATUS, &fields,
			 status_arrived, range);
}

/* Check the watch, or close it if the user has closed the client without doing so. */
static void watch_timer(struct mvcc_task *t, u64 now)
{
	struct pbft_mvcc_watch *w = container_of(t, struct pbft_mvcc_watch, task);

	if (t->m->closing)
		pbft_mvcc_watch_close(w);
	else if (w->interrupted)
		fail(w, PBFT_MVCC_COMPACTED, 0);
	else if (send_status(w))
		fail(w, -ENOMEM, 0);
}

static int prepare_watches(struct pbft_mvcc *m)
{
	if (m->watches)
		return 0;
	m->watches = calloc(1, sizeof(*m->watches));
	if (!m->watches)
		return -ENOMEM;
	INIT_LIST_HEAD(&m->watches->all);
	INIT_LIST_HEAD(&m->watches->cursors);
	INIT_LIST_HEAD(&m->watches->members);
	list_add(&m->watches->group.node, &m->watches->cursors);
	mvcc_task_start(&m->watches->task, m, mvcc_watches_plan);
	return 0;
}

/* No stored key is empty, so an empty @key stands for the smallest one, a single zero byte. */
static struct pbft_mvcc_watch *new_watch(struct pbft_slice key, struct pbft_slice end)
{
	const bool single = !end.len;
	struct pbft_mvcc_watch *w;
	struct mvcc_range *r;

	key = key.len ? mvcc_truncate(key, MVCC_BOUND_MAX) : (struct pbft_slice){ "", 1 };
	end = single ? key : mvcc_truncate(end, MVCC_BOUND_MAX);
	w = calloc(1, sizeof(*w) + key.len + end.len + single);
	if (!w)
		return NULL;
	r = &w->range;
	r->key = (struct pbft_slice){ memcpy(w->bounds, key.data, key.len), key.len };
	r->end = (struct pbft_slice){ memcpy(w->bounds + key.len, end.data, end.len), end.len + single };
	mvcc_span_set(&w->cursor.span, *r);
	w->keys.low = (struct pbft_bound){ r->key.data, r->key.len };
	w->keys.high = (struct pbft_bound){ mvcc_is_unbounded(r) ? NULL : r->end.data, r->end.len };
	return w;
}

int pbft_mvcc_watch_open(struct pbft_mvcc_watch **watch, struct pbft_mvcc *m, struct pbft_slice key,
			 struct pbft_slice end, s64 start, u32 flags, pbft_mvcc_watch_fn fn, void *arg)
{
	struct pbft_mvcc_watch *w;

	if (!watch || !m || !fn || start < 0 || flags & ~PBFT_MVCC_PREV_KV ||
	    (key.len && !key.data) || (end.len && !end.data))
		return -EINVAL;
	if (m->closing)
		return -ECANCELED;
	w = prepare_watches(m) ? NULL : new_watch(key, end);
	if (!w)
		return -ENOMEM;
	w->cursor.flags = flags;
	w->start = start;
	w->fn = fn;
	w->arg = arg;
	mvcc_task_start(&w->task, m, watch_timer);
	list_add_tail(&w->node, &m->watches->all);
	if (send_status(w)) {
		pbft_mvcc_watch_close(w);
		return -ENOMEM;
	}
	*watch = w;
	return 0;
}

void pbft_mvcc_watch_close(struct pbft_mvcc_watch *w)
{
	if (!w)
		return;
	mvcc_task_end(&w->task);
	list_del(&w->node);
	w->closed = true;
	update_live(w);
	if (w != w->task.m->watches->calling)
		free(w);
}

void pbft_mvcc_watch_pause(struct pbft_mvcc_watch *w, bool paused)
{
	if (!w)
		return;
	w->paused = paused;
	update_live(w);
}

s64 pbft_mvcc_watch_revision(const struct pbft_mvcc_watch *w)
{
	if (!w || !w->cursor.next)
		return 0;
	return (w->member ? w->task.m->watches->group.next : w->cursor.next) - 1;
}

void pbft_mvcc_watch_sync(struct pbft_mvcc_watch *w, s64 revision)
{
	if (!w || revision <= pbft_mvcc_watch_revision(w))
		return;
	mvcc_watch_leave_group(w);
	w->cursor.sync = max(w->cursor.sync, min_t(u64, revision, w->task.m->revision));
	mvcc_watches_reschedule(w->task.m->watches);
}
