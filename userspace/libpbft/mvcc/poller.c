// SPDX-License-Identifier: GPL-2.0
/*
 * Fetches one page of events for the watches: it sends a long poll, reads on if the result ends
 * inside a revision, and fetches large values. A quorum agrees on each result, so Byzantine
 * replicas can neither forge, drop nor reorder events.
 */
#include "watch.h"

#define PAUSE_MIN	(20 * NSEC_PER_MSEC)
#define PAUSE_MAX	(250 * NSEC_PER_MSEC)
/*
 * Only previous versions make a revision much larger than a request. A shared poller stops asking
 * for them after so many replies, so that only the watches that need them wait for them.
 */
#define SHARED_REPLIES	8
/*
 * A poll spans the keys between its watches too. After so many pages in a row with only those, polls
 * pause, so that each such write does not cost a poll.
 */
#define UNWATCHED_PAGES	16
#define UNWATCHED_PAUSE	(10 * NSEC_PER_MSEC)

static mvcc_reply_fn page_arrived;

static struct mvcc_poller *to_poller(struct mvcc_task *t)
{
	return container_of(t, struct mvcc_poller, task);
}

void mvcc_poller_stop(struct mvcc_poller *f)
{
	f->state = MVCC_POLLER_FREE;
	mvcc_task_end(&f->task);
	mvcc_arena_free(&f->arena);
}

static void finish(struct mvcc_poller *f, int err, u64 resume)
{
	if (err == PBFT_MVCC_DENIED)
		mvcc_watches_check(f->task.m->watches);
	else if (err)
		mvcc_watches_fail(f, err, resume);
	mvcc_poller_stop(f);
}

static bool is_inside_revision(const struct mvcc_poller *f)
{
	return f->at.index || f->cursor.len;
}

static u32 flags_to_send(const struct mvcc_poller *f)
{
	const bool brief = f->kind < MVCC_POLL_PREVIOUS && f->replies >= SHARED_REPLIES;

	return (f->flags & ~(brief ? PBFT_MVCC_PREV_KV : 0)) | MVCC_LIST_DELETED | MVCC_WITNESS |
	       (is_inside_revision(f) ? MVCC_NO_WAIT : 0);
}

/* A watch that follows a list is usually one reply behind, and should not wait for other lists. */
static enum mvcc_mode mode_of(const struct mvcc_poller *f)
{
	if (f->kind == MVCC_POLL_CURRENT)
		return MVCC_POLL;
	return f->kind == MVCC_POLL_BEHIND && !f->replies ? MVCC_READ : MVCC_BULK;
}

/*
 * Poll for events. If the previous result ended inside a revision, read only the rest of that
 * revision, and do not wait.
 */
static void poll_events(struct mvcc_poller *f)
{
	const struct mvcc_watches *ws = f->task.m->watches;
	const bool rest = is_inside_revision(f);
	u8 buf[MVCC_FIELDS_MAX + MVCC_CURSOR_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	f->sent_at = now_ns();
	mvcc_put(&w, flags_to_send(f), 1);
	mvcc_put_pos(&w, f->at);
	mvcc_put(&w, rest ? f->at.rev : f->through, 8);
	mvcc_put(&w, rest ? 0 : pbft_client_last_batch(f->task.m->client), 8);
	mvcc_put_range(&w, f->span.range.key, f->span.range.end);
	mvcc_put(&w, ws->witness, 8);
	mvcc_put(&w, ws->fingerprint, 8);
	if (f->permissions || f->cursor.len)
		mvcc_put(&w, f->permissions, 8);
	mvcc_put_bytes(&w, f->cursor.data, f->cursor.len);
	if (mvcc_send(&f->task, mode_of(f), MVCC_OP_EVENTS | MVCC_SPARSE, &w, page_arrived, NULL))
		finish(f, -ENOMEM, 0);
}

/* A value that nobody watches is not kept. If a watch comes to need it, it is fetched again. */
static void keep_version(struct mvcc_poller *f, struct pbft_mvcc_kv *kv, bool watched)
{
	if (!watched && kv->value.len)
		kv->value.data = NULL;
	mvcc_keep_version(&f->arena, kv);
}

static void decode_event(struct mvcc_poller *f, struct mvcc_reader *r)
{
	struct mvcc_page_event *events = mvcc_grow(&f->arena, f->events, f->n_events, sizeof(*events));
	struct pbft_mvcc_event e = { .prev = { .key = { "", 0 }, .value = { "", 0 } } };
	bool watched;

	if (!events)
		return;
	mvcc_get_version(r, &e.kv);
	/* The listed keys of a large deletion all have its first index, so number them. */
	if (f->n_events && e.kv.mod_revision == events[f->n_events - 1].e.kv.mod_revision)
		e.kv.index = max(e.kv.index, events[f->n_events - 1].e.kv.index + 1);
	watched = pbft_interval_find(f->task.m->watches->index, e.kv.key.data, e.kv.key.len);
	f->watched |= watched;
	keep_version(f, &e.kv, watched);
	if (mvcc_get(r, 1)) {
		mvcc_get_version(r, &e.prev);
		keep_version(f, &e.prev, watched);
		e.prev.key = e.kv.key;
	}
	f->events = events;
	f->events[f->n_events++] = (struct mvcc_page_event){
		.e = e, .prev_unknown = !(flags_to_send(f) & PBFT_MVCC_PREV_KV) && e.kv.version != 1,
	};
}

/* Decode the events, and the cursor that may follow them after an empty key. */
static void decode_events(struct mvcc_poller *f, struct mvcc_reader *r)
{
	struct pbft_slice cursor = { "", 0 };

	while (r->left && !r->bad && !f->arena.err) {
		struct mvcc_reader ahead = *r;

		if (mvcc_get(&ahead, 4)) {
			decode_event(f, r);
			continue;
		}
		mvcc_get(r, 4);
		cursor = mvcc_get_bytes(r, r->left);
		r->bad |= !cursor.len || cursor.len > MVCC_CURSOR_MAX;
	}
	f->cursor = mvcc_copy(&f->arena, cursor);
}

/*
 * Pass over the rest of a large deletion if it lies between the watches, so that they do not wait. A
 * page remembers one such range, so a second deletion in the same page is listed.
 */
static void skip_unwatched(struct mvcc_poller *f)
{
	struct mvcc_reader r = { f->cursor.data, f->cursor.len, false };
	const u32 until = mvcc_get(&r, 4);
	const struct mvcc_range rest = mvcc_get_range(&r, PBFT_MVCC_LONG_KEY_MAX);
	struct pbft_mvcc_watch *w;

	if (!mvcc_get_done(&r) || f->skipped.end.len)
		return;
	list_for_each_entry(w, &f->task.m->watches->all, node)
		if (w->cursor.live && mvcc_overlaps(&w->range, &rest))
			return;
	f->skipped = rest;
	f->cursor.len = 0;
	f->at.index = until;
}

static void deliver(struct mvcc_poller *f);

/*
 * Deliver the events to the watches, now that the events' large values have been fetched. If
 * compaction has removed one of the values meanwhile, the watches get an error. We do not know the
 * compacted revision, so we report the revision after these events as the point at which to resume.
 */
static void values_fetched(struct mvcc_task *t, int err)
{
	struct mvcc_poller *f = to_poller(t);

	if (err || !f->fetch.count)
		finish(f, err, f->at.rev);
	else
		deliver(f);
}

/*
 * Serve the watches that need no large value first, so that they do not wait for the others. Then
 * fetch the next portion of values. If a later one would crowd the memory, leave it to another poll.
 */
static void deliver(struct mvcc_poller *f)
{
	const bool first = f->state != MVCC_POLLER_HAS_PAGE;

	f->state = MVCC_POLLER_HAS_PAGE;
	f->fetch = (struct mvcc_fetch){ 0 };
	if (mvcc_watches_deliver(f)) {
		finish(f, -ENOMEM, 0);
		return;
	}
	for (size_t i = 0; i < f->n_events; i++) {
		if (f->events[i].fetch_value)
			mvcc_fetch_add(&f->fetch, &f->arena, &f->events[i].e.kv);
		if (f->events[i].fetch_prev)
			mvcc_fetch_add(&f->fetch, &f->arena, &f->events[i].e.prev);
	}
	if (!first && (f->arena.err || f->arena.total + f->fetch.bytes > f->arena.limit / 2))
		finish(f, 0, 0);
	else if (f->fetch.bytes > f->arena.limit)
		finish(f, -EFBIG, 0);
	else
		mvcc_fetch_start(&f->fetch, &f->task, &f->arena, values_fetched);
}

/*
 * Back off if a long poll has returned at once without events. That happens when the poll is
 * executed as an ordered request, so repeating it without a pause would fill the replicated log. A poll
 * that has only @renewed an old witness returns at once too, but needs no pause.
 */
static void update_pause(const struct mvcc_poller *f, bool more, bool renewed)
{
	struct mvcc_watches *ws = f->task.m->watches;
	const bool idle = !f->n_events && !more && !renewed && !(f->flags & MVCC_NO_WAIT) &&
			  now_ns() - f->sent_at < pbft_client_cluster(f->task.m->client)->cfg.t_base / 4;

	ws->pause = idle ? min(max(2 * ws->pause, PAUSE_MIN), PAUSE_MAX) : 0;
	if (!more && f->at.rev <= f->through && f->replies == 1)
		ws->blocked = f->at.rev;
	if (f->kind == MVCC_POLL_CURRENT)
		ws->unwatched = f->n_events && !f->watched && !more ? ws->unwatched + 1 : 0;
}

/*
 * With PBFT_MVCC_COMPACTED, watches must start at @resume or after. If that is not above the revision
 * that we polled from, the cluster has gone back to a snapshot or a copy. It is 0 if the cluster has
 * used the witness's revision again since.
 */
static void refused(struct mvcc_poller *f, int err, u64 resume)
{
	const bool lost = err == PBFT_MVCC_COMPACTED && resume <= f->after;
	struct pbft_mvcc *m = f->task.m;

	if (err == PBFT_MVCC_COMPACTED)
		m->revision = max(m->revision, resume);
	if (resume || !lost)
		finish(f, err, resume);
	if (lost)
		mvcc_forget_history(m);
}

static void page_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_watches *ws = t->m->watches;
	struct mvcc_poller *f = to_poller(t);
	u64 revision, fingerprint;
	struct mvcc_pos end;
	bool more, renewed;

	if (err) {
		refused(f, err, mvcc_get(r, 8));
		return;
	}
	end = mvcc_get_pos(r);
	more = mvcc_get(r, 1);
	fingerprint = mvcc_get(r, 8);
	decode_events(f, r);
	if (f->arena.err || r->bad || mvcc_before(end, f->at)) {
		finish(f, f->arena.err ?: -EBADMSG, 0);
		return;
	}
	f->replies++;
	f->at = end;
	revision = end.rev - !end.index;
	t->m->revision = max(t->m->revision, revision);
	renewed = fingerprint && ws->witness < f->after;
	if (fingerprint && revision > ws->witness) {
		ws->witness = revision;
		ws->fingerprint = fingerprint;
	}
	skip_unwatched(f);
	if (is_inside_revision(f)) {
		poll_events(f);
		return;
	}
	update_pause(f, more, renewed);
	deliver(f);
}

static void poller_timer(struct mvcc_task *t, u64 now)
{
	struct mvcc_poller *f = to_poller(t);

	f->through = max(f->through, t->m->revision);
	if (t->m->closing)
		mvcc_poller_stop(f);
	else
		poll_events(f);
}

static u64 pause_before(const struct mvcc_poller *f, const struct mvcc_watches *ws)
{
	if (f->after + 1 == ws->blocked)
		return PAUSE_MIN;
	if (f->flags & MVCC_NO_WAIT)
		return 0;
	if (ws->unwatched >= UNWATCHED_PAGES)
		return UNWATCHED_PAUSE;
	return f->after == f->through ? ws->pause : 0;
}

void mvcc_poller_start(struct mvcc_poller *f, struct pbft_mvcc *m, u64 now)
{
	const u64 pause = pause_before(f, m->watches);

	f->state = MVCC_POLLER_READS;
	f->at = (struct mvcc_pos){ f->after + 1, 0 };
	f->cursor.len = 0;
	f->skipped.end.len = 0;
	f->spoiled = false;
	f->permissions = m->watches->permissions;
	f->replies = 0;
	f->watched = false;
	f->arena = (struct mvcc_arena){ .limit = m->memory_limit };
	f->n_events = 0;
	mvcc_task_start(&f->task, m, poller_timer);
	if (pause)
		mvcc_task_set_timer(&f->task, now + pause);
	else
		poll_events(f);
}
