// SPDX-License-Identifier: GPL-2.0
/*
 * The methods Leader and Observe. An observer reads the election once, and then follows it by one
 * watch on all its keys. It reads again only if the leader leaves other candidates behind, or if
 * the watch has lost events to a compaction. As in etcd, that read gives the latest leader.
 */
#include <errno.h>
#include <stdlib.h>

#include "election.h"

struct observer {
	struct candidates all;
	struct pbft_mvcc_watch *watch;
	bool reading;		/* the watch pauses meanwhile */
	s64 read_at;		/* the last read includes the events up to this revision */
	s64 n_candidates;
	struct buf leader;	/* its key; empty if there is no candidate */
	s64 sent;		/* the mod revision of the last message's key */
	char bytes[];
};

static void send_leader(struct call *call, const struct pbft_mvcc_kv *leader, s64 revision)
{
	Pb__LeaderReply m = PB__LEADER_REPLY__INIT;
	struct observer *o = call->observer;
	Pb__Kv kv = PB__KV__INIT;

	buf_reset(&o->leader);
	buf_add(&o->leader, leader->key.data, leader->key.len);
	if (o->leader.lost)
		call_fail(call, -ENOMEM);
	o->sent = leader->mod_revision;
	message_set_kv(&kv, leader);
	m.kv = &kv;
	call_send(call, &m, revision);
}

static bool is_leader(const struct observer *o, struct pbft_slice key)
{
	return key.len == o->leader.len && !memcmp(key.data, o->leader.data, key.len);
}

static void read_leader(struct call *call);

static void follow_event(struct call *call, const struct pbft_mvcc_kv *kv)
{
	struct observer *o = call->observer;

	if (kv->version) {
		if (!o->n_candidates || is_leader(o, kv->key))
			send_leader(call, kv, kv->mod_revision);
		o->n_candidates += kv->version == 1;
	} else if (!--o->n_candidates) {
		buf_reset(&o->leader);
	} else if (is_leader(o, kv->key)) {
		read_leader(call);
	}
}

static void election_changed(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct call *call = arg;
	struct observer *o = call->observer;

	if (call->finished)
		return;
	if (err == PBFT_MVCC_COMPACTED) {
		pbft_mvcc_watch_close(o->watch);
		o->watch = NULL;
		if (!o->reading)
			read_leader(call);
	} else if (err) {
		call_fail(call, err);
	} else {
		/* A read that begins here includes the rest of the update. */
		for (size_t i = 0; i < u->n_events && !o->reading; i++)
			if (u->events[i].kv.mod_revision > o->read_at)
				follow_event(call, &u->events[i].kv);
	}
}

static void leader_read(struct call *call, const struct pbft_mvcc_response *res)
{
	struct observer *o = call->observer;
	int err;

	o->reading = false;
	o->read_at = res->revision;
	o->n_candidates = res->count;
	if (!res->n_kvs)
		buf_reset(&o->leader);
	else if (res->kvs[0].mod_revision != o->sent || !is_leader(o, res->kvs[0].key))
		send_leader(call, res->kvs, res->revision);
	if (!call_is_stream(call)) {
		if (!res->n_kvs)
			call_finish(call, GRPC_UNKNOWN, "election: no leader");
	} else if (!o->watch) {
		err = pbft_mvcc_watch_open(&o->watch, call->conn->g->mvcc, o->all.prefix, o->all.end,
					   res->revision + 1, 0, election_changed, call);
		if (err)
			call_fail(call, err);
	}
}

static void read_leader(struct call *call)
{
	const struct pbft_mvcc_request rq = oldest_candidate(&call->observer->all);

	call->observer->reading = true;
	observe_regulate(call);
	call_submit(call, &rq, leader_read);
}

void observe_leader(struct call *call, const void *request)
{
	const Pb__Campaign *m = request;

	if (call->observer)
		return;
	call->observer = calloc(1, sizeof(*call->observer) + CANDIDATES_SIZE(m->name));
	if (!call->observer) {
		call_fail(call, -ENOMEM);
		return;
	}
	call->observer->all = candidates_of(slice_of(m->name), call->observer->bytes);
	read_leader(call);
}

void observe_regulate(struct call *call)
{
	const struct observer *o = call->observer;

	if (o)
		pbft_mvcc_watch_pause(o->watch, o->reading || call_unread(call) >= STREAM_UNREAD_MAX);
}

void observe_close(struct call *call)
{
	struct observer *o = call->observer;

	if (!o)
		return;
	pbft_mvcc_watch_close(o->watch);
	buf_free(&o->leader);
	free(o);
	call->observer = NULL;
}
