// SPDX-License-Identifier: GPL-2.0
/*
 * Implements etcd's gRPC service Watch. Each watcher in a client's stream is backed by one watch of
 * libpbft.
 *
 * A progress notification tells a client up to which revision it has received all events. A client
 * that reconnects resumes after that revision, and Kubernetes relies on it to serve lists from its
 * cache. So a notification names a revision only if the stream's output already holds all events up
 * to that revision, and no later event.
 *
 * Clients match replies to requests by their order. The watches of a stream are still opened together,
 * and each stays paused until all earlier ones have been announced to the client.
 */
#include <errno.h>
#include <search.h>
#include <stdlib.h>

#include "gateway.h"

#define CONN_WATCHERS_MAX	16384
#define WATCHERS_MAX		(4 * CONN_WATCHERS_MAX)
#define OPENING_MAX		1024	/* watches of a stream that are not announced yet */
#define NO_WATCH		(-1)	/* watch id of replies that concern the whole stream */

struct watch_stream {
	struct call *call;
	struct list_head node, watchers;
	void *by_id;		/* the watchers once more, in a tree of tsearch(3) */
	s64 next_id;
	s64 sent;		/* highest revision sent in an event or a progress notification */
	/*
	 * Revision that all watchers must reach before the client's progress request is answered,
	 * or 0.
	 */
	s64 progress;
	struct list_head opening;	/* the watchers that are not announced yet, in their order */
	u32 n_opening;
	bool paused, progress_due;
	u64 notified_at;
};

struct watcher {
	struct watch_stream *stream;
	struct list_head node, opening;
	struct pbft_mvcc_watch *watch;
	struct event_options options;
	s64 start;
	/*
	 * Revision that the watch must reach before its periodic progress notification is sent, or
	 * 0.
	 */
	s64 notify;
	/* The revision at which the cluster has created the watch, or 0, and the error that has ended it. */
	s64 created, resume;
	int err;
	bool wants_progress, had_events;
};

static struct gateway *gateway_of(const struct watch_stream *s)
{
	return s->call->conn->g;
}

static bool is_announced(const struct watcher *w)
{
	return list_empty(&w->opening);
}

static int compare_ids(const void *a, const void *b)
{
	const s64 x = ((const struct watcher *)a)->options.id, y = ((const struct watcher *)b)->options.id;

	return (x > y) - (x < y);
}

static void free_watcher(struct watcher *w)
{
	struct conn *c = w->stream->call->conn;

	c->watchers--;
	c->g->watchers--;
	c->g->progress_due |= w->stream->progress_due;
	pbft_mvcc_watch_close(w->watch);
	list_del(&w->opening);
	list_del(&w->node);
	tdelete(w, &w->stream->by_id, compare_ids);
	free(w);
}

static struct watcher *find(struct watch_stream *s, s64 id)
{
	struct watcher **found = tfind(&(struct watcher){ .options.id = id }, &s->by_id, compare_ids);

	return found ? *found : NULL;
}

/*
 * A paused watch buffers nothing, and later reads the events that it has missed from the cluster's
 * history. This is not called during a delivery, so that all watchers of an event get it together.
 */
void watch_regulate(struct call *call)
{
	const bool paused = call_unread(call) >= STREAM_UNREAD_MAX;
	struct watch_stream *s = call->watches;
	struct watcher *w;

	if (!s || s->paused == paused)
		return;
	s->paused = paused;
	list_for_each_entry(w, &s->watchers, node)
		pbft_mvcc_watch_pause(w->watch, paused || !is_announced(w));
}

static void deliver(struct watcher *w, const struct pbft_mvcc_update *u)
{
	const s64 last = events_send(w->stream->call, &w->options, u);

	w->stream->sent = max(w->stream->sent, last);
	w->had_events |= last > 0;
}

/* Refuse to create a watch. The stream and its other watches continue. */
static void refuse(struct watch_stream *s, const char *reason)
{
	Pb__WatchReply m = PB__WATCH_REPLY__INIT;

	m.watch_id = NO_WATCH;
	m.created = true;
	m.canceled = true;
	m.cancel_reason = (char *)reason;
	call_send(s->call, &m, gateway_of(s)->revision);
}

/* Log that @err ends a watch, and return the reason for its client. */
static const char *cancel_reason(struct watch_stream *s, int err)
{
	peer_log(&s->call->conn->peer, "a watch is canceled: %s", call_explain(s->call, err));
	if (err == PBFT_MVCC_DENIED)
		return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
	return call_explain(s->call, err);
}

static void fail_creation(struct watch_stream *s, int err)
{
	if (err == PBFT_MVCC_DENIED || err == PBFT_MVCC_LONG_KEY)
		refuse(s, cancel_reason(s, err));
	else
		call_fail(s->call, err);
}

static void end_watcher(struct watcher *w)
{
	Pb__WatchReply m = PB__WATCH_REPLY__INIT;

	m.watch_id = w->options.id;
	m.canceled = true;
	if (w->err == PBFT_MVCC_COMPACTED)
		m.compact_revision = w->resume;
	else if (w->err)
		m.cancel_reason = (char *)cancel_reason(w->stream, w->err);
	call_send(w->stream->call, &m, gateway_of(w->stream)->revision);
	free_watcher(w);
}

static void announce(struct watcher *w)
{
	Pb__WatchReply m = PB__WATCH_REPLY__INIT;
	struct watch_stream *s = w->stream;

	list_del_init(&w->opening);
	s->n_opening--;
	if (!w->created) {
		fail_creation(s, w->err);
		free_watcher(w);
		return;
	}
	m.watch_id = w->options.id;
	m.created = true;
	call_send(s->call, &m, w->created);
	if (w->err)
		end_watcher(w);
	else
		pbft_mvcc_watch_pause(w->watch, s->paused);
}

static void updated(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct watcher *w = arg, *next;
	struct watch_stream *s = w->stream;
	struct gateway *g = gateway_of(s);

	note_result(g, err, err ? 0 : u->revision);
	g->progress_due |= s->progress_due;
	w->err = err;
	w->resume = u->compacted;
	if (u->created) {
		w->created = u->revision;
		w->options.compacted = u->compacted;
	}
	if (is_announced(w)) {
		if (err)
			end_watcher(w);
		else if (u->n_events)
			deliver(w, u);
		return;
	}
	list_for_each_entry_safe(w, next, &s->opening, opening) {
		if (!w->created && !w->err)
			break;
		announce(w);
	}
}

/* ---- progress -------------------------------------------------------------------- */

static void await_progress(struct watch_stream *s)
{
	s->progress_due = true;
	gateway_of(s)->progress_due = true;
}

static bool has_reached(struct watcher *w, s64 revision)
{
	if (pbft_mvcc_watch_revision(w->watch) >= revision)
		return true;
	pbft_mvcc_watch_sync(w->watch, revision);
	return false;
}

static void send_progress(struct watch_stream *s, s64 id, s64 revision)
{
	Pb__WatchReply m = PB__WATCH_REPLY__INIT;

	m.watch_id = id;
	call_send(s->call, &m, revision);
	s->sent = max(s->sent, revision);
}

/*
 * Answer the client's progress request once all watchers of the stream have reached the revision to
 * be reported. As in etcd, leave the request unanswered if any watcher starts at a future revision.
 */
static void answer_progress_request(struct watch_stream *s)
{
	const s64 revision = max(s->progress, s->sent);
	bool reached = true;
	struct watcher *w;

	list_for_each_entry(w, &s->watchers, node) {
		if (w->start - 1 > revision) {
			s->progress = 0;
			return;
		}
		reached &= has_reached(w, revision);
	}
	if (reached) {
		send_progress(s, NO_WATCH, revision);
		s->progress = 0;
	}
}

static void report_progress(struct watch_stream *s)
{
	struct watcher *w;

	if (s->progress)
		answer_progress_request(s);
	s->progress_due = s->progress;
	list_for_each_entry(w, &s->watchers, node) {
		if (w->notify && has_reached(w, w->notify)) {
			send_progress(s, w->options.id, pbft_mvcc_watch_revision(w->watch));
			w->notify = 0;
		}
		s->progress_due |= !!w->notify;
	}
}

void watch_report_progress(struct gateway *g)
{
	struct watch_stream *s;

	if (!g->progress_due)
		return;
	g->progress_due = false;
	list_for_each_entry(s, &g->streams, node)
		if (s->progress_due)
			report_progress(s);
}

void watch_tick(struct gateway *g, u64 now)
{
	struct watch_stream *s;
	struct watcher *w;

	list_for_each_entry(s, &g->streams, node) {
		g->progress_due |= s->progress_due;
		if (cluster_lacks_quorum(&g->monitor) || s->paused ||
		    now < s->notified_at + g->progress_interval)
			continue;
		s->notified_at = now;
		list_for_each_entry(w, &s->watchers, node) {
			if (w->wants_progress && is_announced(w) && !w->had_events &&
			    w->start - 1 <= g->revision) {
				w->notify = g->revision;
				await_progress(s);
			}
			w->had_events = false;
		}
	}
}

/*
 * Completion of the read that fetches the cluster's current revision for a client's progress
 * request. The gateway cannot use its cached revision, because the client may have seen a newer
 * revision through another gateway.
 */
static void progress_read(struct call *call, const struct pbft_mvcc_response *res)
{
	call->watches->progress = call->watches->progress ?: res->revision;
	await_progress(call->watches);
}

/* ---- requests -------------------------------------------------------------------- */

static bool is_empty_range(ProtobufCBinaryData key, ProtobufCBinaryData end)
{
	int order;

	if (!key.len || !end.len || (end.len == 1 && !end.data[0]))
		return false;
	order = memcmp(key.data, end.data, min(key.len, end.len));
	return order > 0 || (!order && key.len >= end.len);
}

static const char *check_create(struct watch_stream *s, const Pb__WatchCreate *m)
{
	if (m->start_revision < 0)
		return "etcdserver: mvcc: required revision has been compacted";
	if (is_empty_range(m->key, m->range_end))
		return "mvcc: watcher range is empty";
	if (m->watch_id == -1)
		return "pbft-etcd: the watch ID -1 is reserved for responses to the whole stream";
	if (m->watch_id && find(s, m->watch_id))
		return "mvcc: duplicate watch ID provided on the WatchStream";
	if (s->call->conn->watchers >= CONN_WATCHERS_MAX || gateway_of(s)->watchers >= WATCHERS_MAX)
		return "pbft-etcd: too many watches: the limits are 16384 for a connection and 65536 in all";
	return NULL;
}

static void create(struct watch_stream *s, const Pb__WatchCreate *m)
{
	const char *refusal = check_create(s, m);
	struct gateway *g = gateway_of(s);
	struct watcher *w;
	int err;

	if (refusal) {
		peer_log(&s->call->conn->peer, "a watch is refused: %s", refusal);
		refuse(s, refusal);
		return;
	}
	w = calloc(1, sizeof(*w));
	err = !w ? -ENOMEM :
	      pbft_mvcc_watch_open(&w->watch, g->mvcc, slice_of(m->key), slice_of(m->range_end),
				   m->start_revision, m->prev_kv ? PBFT_MVCC_PREV_KV : 0,
				   updated, w);
	if (err) {
		free(w);
		fail_creation(s, err);
		return;
	}
	while (!m->watch_id && find(s, s->next_id))
		s->next_id++;
	w->stream = s;
	w->options.id = m->watch_id ?: s->next_id++;
	w->start = m->start_revision;
	w->options.fragment = m->fragment;
	w->wants_progress = m->progress_notify;
	for (size_t i = 0; i < m->n_filters; i++) {
		w->options.no_put |= m->filters[i] == PB__WATCH_CREATE__FILTER__NOPUT;
		w->options.no_delete |= m->filters[i] == PB__WATCH_CREATE__FILTER__NODELETE;
	}
	pbft_mvcc_watch_pause(w->watch, true);
	list_add_tail(&w->node, &s->watchers);
	list_add_tail(&w->opening, &s->opening);
	s->n_opening++;
	s->call->conn->watchers++;
	g->watchers++;
	if (!tsearch(w, &s->by_id, compare_ids))
		call_fail(s->call, -ENOMEM);
}

static void cancel(struct watch_stream *s, s64 id)
{
	struct watcher *w = find(s, id);

	if (w)
		end_watcher(w);
}

static struct watch_stream *open_stream(struct call *call)
{
	struct watch_stream *s = malloc(sizeof(*s));

	if (!s)
		return NULL;
	*s = (struct watch_stream){ .call = call, .notified_at = now_ns() };
	INIT_LIST_HEAD(&s->watchers);
	INIT_LIST_HEAD(&s->opening);
	list_add_tail(&s->node, &call->conn->g->streams);
	call->watches = s;
	return s;
}

void watch_handle(struct call *call, const void *request)
{
	struct watch_stream *s = call->watches ?: open_stream(call);
	const Pb__Watch *m = request;

	if (!s)
		call_fail(call, -ENOMEM);
	else if (m->kind_case == PB__WATCH__KIND_CREATE_REQUEST)
		create(s, m->create_request);
	else if (m->kind_case == PB__WATCH__KIND_CANCEL_REQUEST)
		cancel(s, m->cancel_request->watch_id);
	else if (m->kind_case == PB__WATCH__KIND_PROGRESS_REQUEST)
		call_submit(call, &read_status, progress_read);
}

/* Any other reply than that to a valid creation would overtake those that are still to come. */
bool watch_must_wait(const struct call *call)
{
	const Pb__Watch *m = (const Pb__Watch *)call->request;
	struct watch_stream *s = call->watches;

	return s && s->n_opening &&
	       (s->n_opening == OPENING_MAX || m->kind_case != PB__WATCH__KIND_CREATE_REQUEST ||
		check_create(s, m->create_request));
}

void watch_close(struct call *call)
{
	struct watch_stream *s = call->watches;
	struct watcher *w, *next;

	if (!s)
		return;
	list_for_each_entry_safe(w, next, &s->watchers, node)
		free_watcher(w);
	list_del(&s->node);
	free(s);
	call->watches = NULL;
}
