// SPDX-License-Identifier: GPL-2.0
/*
 * Divides a watcher's events into messages, and encodes them. The events of a message form *runs*:
 * one large event, or consecutive small ones. All watchers of a run share its encoding.
 */
#include <errno.h>
#include <stdlib.h>

#include "gateway.h"

/* Upper bound on the bytes that an encoded event takes beside its keys and values. */
#define EVENT_OVERHEAD	128
/* Revisions are joined up to this size, which is well below gRPC's default limit of 4 MiB. */
#define JOINED_MAX	MIB
#define LARGE_EVENT	4096
#define SHARED_MIN	1024	/* sharing a shorter run would cost more than it saves */

/* Consecutive events that have passed a watcher's filters. */
struct events {
	const struct pbft_mvcc_event *at, *end;
};

static size_t size_of(const struct pbft_mvcc_event *e)
{
	return 2 * e->kv.key.len + e->kv.value.len + e->prev.value.len + EVENT_OVERHEAD;
}

/* Concatenated protocol buffers merge, so for gRPC each event is encoded as a reply of its own. */
static void encode(struct buf *out, struct events run, bool grpc)
{
	for (const struct pbft_mvcc_event *e = run.at; e < run.end; e++) {
		Pb__Event event = PB__EVENT__INIT, *list = &event;
		Pb__WatchReply reply = PB__WATCH_REPLY__INIT;
		Pb__Kv kv, prev;

		message_set_kv(&kv, &e->kv);
		message_set_kv(&prev, &e->prev);
		event.type = e->kv.version ? PB__EVENT__TYPE__PUT : PB__EVENT__TYPE__DELETE;
		event.kv = &kv;
		event.prev_kv = e->prev.version ? &prev : NULL;
		if (grpc) {
			reply.events = &list;
			reply.n_events = 1;
			message_pack(out, &reply.base);
		} else {
			buf_add(out, ",", e > run.at);
			json_encode(out, &event.base);
		}
	}
}

/* A position in the history identifies a put. The index in a large deletion depends on the poll. */
static void add_shared(struct call *call, struct events run)
{
	struct buf name = { 0 }, bytes = { 0 };

	for (const struct pbft_mvcc_event *e = run.at; e < run.end; e++) {
		const size_t len = e->kv.version ? 0 : e->kv.key.len;
		const u64 index = len ? len << 32 : e->kv.index;
		const u64 id[] = {
			e->kv.mod_revision, index << 2 | (e->prev.version > 0) << 1 | call->grpc,
		};

		buf_add(&name, id, sizeof(id));
		buf_add(&name, e->kv.key.data, len);
	}
	if (!output_add_shared(&call->out, &name)) {
		encode(&bytes, run, call->grpc);
		output_share(&call->out, &name, &bytes);
	}
	buf_free(&name);
}

/* Append the first run of @left to the message, and remove it from @left. */
static void add_run(struct call *call, struct events *left)
{
	struct events run = { left->at, left->at + 1 };
	size_t size = size_of(run.at);

	while (run.end < left->end && size_of(run.at) < LARGE_EVENT && size_of(run.end) < LARGE_EVENT)
		size += size_of(run.end++);
	if (size < SHARED_MIN)
		encode(&call->out.next, run, call->grpc);
	else
		add_shared(call, run);
	left->at = run.end;
}

static void send_message(struct call *call, Pb__WatchReply *m, struct events events, s64 revision)
{
	const char *separator = ",\"events\":[";

	call->conn->g->events += events.end - events.at;
	call_begin_message(call, m, revision);
	for (; events.at < events.end; separator = ",") {
		if (!call->grpc)
			buf_add(&call->out.next, separator, strlen(separator));
		add_run(call, &events);
	}
	if (!call->grpc)
		buf_add(&call->out.next, "]", 1);
	call_end_message(call);
}

/* Return the end of the first message. Only a watcher that accepts fragments gets part of a revision. */
static const struct pbft_mvcc_event *message_end(struct events left, bool fragment)
{
	const struct pbft_mvcc_event *e, *boundary = NULL;
	size_t size = size_of(left.at);

	for (e = left.at + 1; e < left.end; e++) {
		size += size_of(e);
		if (e->kv.mod_revision != e[-1].kv.mod_revision)
			boundary = e;
		if (boundary ? size > JOINED_MAX : fragment && size > PBFT_MVCC_VALUE_MAX)
			return boundary ?: e;
	}
	return e;
}

static size_t filter(struct pbft_mvcc_event *to, const struct event_options *o,
		     const struct pbft_mvcc_update *u)
{
	size_t count = 0;

	for (const struct pbft_mvcc_event *e = u->events; e < u->events + u->n_events; e++) {
		if (e->kv.version ? o->no_put : o->no_delete)
			continue;
		to[count].kv = e->kv;
		to[count++].prev = e->kv.mod_revision > o->compacted ? e->prev : (struct pbft_mvcc_kv){ 0 };
	}
	return count;
}

s64 events_send(struct call *call, const struct event_options *o, const struct pbft_mvcc_update *u)
{
	struct pbft_mvcc_event *selected = malloc(u->n_events * sizeof(*selected));
	Pb__WatchReply m = PB__WATCH_REPLY__INIT;
	struct events left;
	s64 last = 0;

	if (!selected) {
		call_fail(call, -ENOMEM);
		return 0;
	}
	left = (struct events){ selected, selected + filter(selected, o, u) };
	m.watch_id = o->id;
	while (left.at < left.end && !call->finished) {
		const struct events part = { left.at, message_end(left, o->fragment) };
		const bool more = part.end < left.end;

		last = part.end[-1].kv.mod_revision;
		m.fragment = more && part.end->kv.mod_revision == last;
		/* A client may resume after the header's revision, so that must not run ahead. */
		send_message(call, &m, part, more ? last : u->revision);
		left.at = part.end;
	}
	free(selected);
	return last;
}
