// SPDX-License-Identifier: GPL-2.0
/*
 * Fetches one page of events for the watches: it sends a long poll, reads on if the result ends
 * inside a revision, and fetches large values. A quorum agrees on each result, so Byzantine
 * replicas can neither forge, drop nor reorder events.
 */
#include "priv.h"

static mvcc_reply_fn page_arrived;

static struct mvcc_poller *to_poller(struct mvcc_task *t)
{
	return container_of(t, struct mvcc_poller, task);
}

void mvcc_poller_stop(struct mvcc_poller *f)
{
	if (!f->active)
		return;
	f->active = false;
	mvcc_task_end(&f->task);
	mvcc_arena_free(&f->arena);
}

/*
 * Poll for events. If the previous result ended inside a revision, read only the rest of that
 * revision, and do not wait.
 */
static void poll_events(struct mvcc_poller *f)
{
	const bool rest = f->at.index;
	struct pbft_kv_writer w = MVCC_FIELDS;

	mvcc_put(&w, f->flags | (rest ? MVCC_NO_WAIT : 0), 1);
	mvcc_put_pos(&w, f->at);
	mvcc_put(&w, rest ? f->at.rev : f->through, 8);
	mvcc_put(&w, rest ? 0 : f->task.m->client->batch, 8);
	mvcc_put_range(&w, f->range.key, f->range.end);
	f->sent_at = now_ns();
	if (mvcc_send(&f->task, MVCC_POLL, MVCC_OP_EVENTS, &w, page_arrived, NULL))
		mvcc_watches_deliver(f, -ENOMEM, 0);
}

static void decode_event(struct mvcc_poller *f, struct mvcc_reader *r)
{
	struct pbft_mvcc_event *events = mvcc_grow(&f->arena, f->events, f->n_events, sizeof(*events));
	struct pbft_mvcc_event e = { .prev = { .key = { "", 0 }, .value = { "", 0 } } };

	if (!events)
		return;
	mvcc_get_version(r, &e.kv);
	mvcc_keep_version(&f->arena, &e.kv);
	if (mvcc_get(r, 1)) {
		mvcc_get_version(r, &e.prev);
		mvcc_keep_version(&f->arena, &e.prev);
		e.prev.key = e.kv.key;
	}
	f->events = events;
	if ((e.kv.value.data && e.prev.value.data) || !mvcc_watches_skip(f, e.kv.key))
		f->events[f->n_events++] = e;
}

/*
 * Deliver the events to the watches, now that the events' large values have been fetched. If
 * compaction has removed one of the values meanwhile, the watches get an error. We do not know the
 * compacted revision, so we report the revision after these events as the point at which to resume.
 */
static void values_fetched(struct mvcc_task *t, int err)
{
	mvcc_watches_deliver(to_poller(t), err, to_poller(t)->at.rev);
}

static void page_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_poller *f = to_poller(t);
	struct mvcc_pos end;
	bool more;

	if (err) {
		const u64 resume = mvcc_get(r, 8);

		/* Older history is compacted, so later watches must start at @resume or after. */
		if (err == PBFT_MVCC_COMPACTED)
			t->m->revision = max(t->m->revision, resume);
		mvcc_watches_deliver(f, err, resume);
		return;
	}
	end = mvcc_get_pos(r);
	more = mvcc_get(r, 1);
	while (r->left && !r->bad && !f->arena.err)
		decode_event(f, r);
	if (f->arena.err || r->bad || mvcc_before(end, f->at)) {
		mvcc_watches_deliver(f, f->arena.err ?: -EBADMSG, 0);
		return;
	}
	f->at = end;
	if (end.index) {
		poll_events(f);
		return;
	}
	f->idle = !f->n_events && f->newest_watch == U64_MAX && !more &&
		  !(f->flags & MVCC_NO_WAIT) &&
		  now_ns() - f->sent_at < t->m->client->cluster->cfg.t_base / 4;
	for (size_t i = 0; i < f->n_events; i++) {
		mvcc_fetch_add(&f->fetch, &f->arena, &f->events[i].kv);
		mvcc_fetch_add(&f->fetch, &f->arena, &f->events[i].prev);
	}
	mvcc_fetch_start(&f->fetch, t, &f->arena, values_fetched);
}

static void poller_timer(struct mvcc_task *t, u64 now)
{
	if (t->m->closing)
		mvcc_poller_stop(to_poller(t));
	else
		poll_events(to_poller(t));
}

void mvcc_poller_start(struct mvcc_poller *f, struct pbft_mvcc *m, u64 not_before)
{
	f->active = true;
	f->at = (struct mvcc_pos){ f->after + 1, 0 };
	f->idle = false;
	f->newest_watch = U64_MAX;
	f->arena = (struct mvcc_arena){ .limit = m->memory_limit };
	f->n_events = 0;
	f->fetch = (struct mvcc_fetch){ 0 };
	mvcc_task_start(&f->task, m, poller_timer);
	if (not_before)
		mvcc_task_set_timer(&f->task, not_before);
	else
		poll_events(f);
}
