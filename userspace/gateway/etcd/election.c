// SPDX-License-Identifier: GPL-2.0
/*
 * etcd's gRPC services Lock and Election. A contender puts the key "NAME/LEASE" under its client's
 * lease, and the oldest key below "NAME/" wins. The gateway keeps state only while a call waits.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "gateway.h"

#define DEFAULT_TTL	60	/* of the lease that a contender gets if it has none */
#define SUFFIX_SIZE	sizeof("/-8000000000000000")

struct election {
	struct pbft_mvcc_watch *watch;
	s64 lease;
	s64 created, modified;	/* the revisions of our key, or of the leader that was last sent */
	s64 observed;		/* the revision at which the leader is being read; 0: the latest */
	bool queued;		/* our key must go if the call ends without having won */
	struct pbft_slice key, prefix, end, value;
	/*
	 * The slices point into this buffer, which holds in order:
	 *
	 *   VALUE   @value
	 *   NAME0   @end, the first key after all that begin with @prefix, because '0' follows '/'
	 *   NAME/   @prefix, which is also the beginning of @key
	 *   LEASE   the rest of @key, which is appended once the lease is known
	 */
	char bytes[];
};

static struct election *begin(struct call *call, ProtobufCBinaryData name, ProtobufCBinaryData value)
{
	const size_t len = name.len + 1;
	struct election *e = calloc(1, sizeof(*e) + value.len + 2 * len + SUFFIX_SIZE);
	char *end, *prefix;

	if (!e) {
		call_fail(call, -ENOMEM);
		return NULL;
	}
	end = e->bytes + value.len;
	prefix = end + len;
	if (value.data)
		memcpy(e->bytes, value.data, value.len);
	if (name.data) {
		memcpy(end, name.data, name.len);
		memcpy(prefix, name.data, name.len);
	}
	end[name.len] = '/' + 1;
	prefix[name.len] = '/';
	e->value = (struct pbft_slice){ e->bytes, value.len };
	e->end = (struct pbft_slice){ end, len };
	e->prefix = (struct pbft_slice){ prefix, len };
	e->key = e->prefix;
	call->election = e;
	return e;
}

/* A transaction that executes @rq if this revision of @name is @revision. */
#define IF_REVISION(which, name, revision, rq) (&(struct pbft_mvcc_request){			\
	.type = PBFT_MVCC_TXN, .success = (rq), .n_success = 1, .n_compares = 1,		\
	.compares = &(struct pbft_mvcc_compare){ .field = (which), .key = (name), .number = (revision) } })

static struct pbft_mvcc_request oldest_key(const struct election *e)
{
	return (struct pbft_mvcc_request){
		.type = PBFT_MVCC_RANGE, .key = e->prefix, .end = e->end, .limit = 1,
		.sort = PBFT_MVCC_CREATE_REVISION, .revision = e->observed,
	};
}

static void watch(struct call *call, struct pbft_slice key, struct pbft_slice end, s64 after,
		  pbft_mvcc_watch_fn fn)
{
	const int err = pbft_mvcc_watch_open(&call->election->watch, call->conn->g->mvcc, key, end,
					     after + 1, 0, fn, call);

	if (err)
		call_fail(call, err);
}

/* Close the watch at its first event or error, and return whether the keys must be read again. */
static bool has_changed(struct call *call, int err, const struct pbft_mvcc_update *u)
{
	if (!err && !u->n_events)
		return false;
	pbft_mvcc_watch_close(call->election->watch);
	call->election->watch = NULL;
	if (err && err != PBFT_MVCC_COMPACTED)
		call_fail(call, err);
	return !call->finished;
}

/* ---- Lock and Campaign ----------------------------------------------------------- */

static void send_won(struct call *call, s64 revision)
{
	Pb__CampaignReply campaign = PB__CAMPAIGN_REPLY__INIT;
	Pb__LeaderKey leader = PB__LEADER_KEY__INIT;
	Pb__LockReply lock = PB__LOCK_REPLY__INIT;
	struct election *e = call->election;

	e->queued = false;
	lock.key = bytes_of(e->key);
	leader.name = (ProtobufCBinaryData){ e->prefix.len - 1, lock.key.data };
	leader.key = lock.key;
	leader.rev = e->created;
	leader.lease = e->lease;
	campaign.leader = &leader;
	call_send(call, strcmp(call->method->name, "Lock") ? (void *)&campaign : &lock, revision);
}

static void find_predecessor(struct call *call);

static void predecessor_changed(void *call, int err, const struct pbft_mvcc_update *u)
{
	if (has_changed(call, err, u))
		find_predecessor(call);
}

static void predecessor_found(struct call *call, const struct pbft_mvcc_response *res)
{
	if (!res->succeeded) {
		call_finish(call, GRPC_UNKNOWN, "mutex: session is expired");
	} else if (!res->responses[0].n_kvs) {
		send_won(call, res->revision);
	} else {
		/* Calls that wait must not keep the holder's Unlock out of their connection. */
		call->conn->requests -= call->counted;
		call->counted = false;
		call->election->queued = true;
		watch(call, res->responses[0].kvs[0].key, (struct pbft_slice){ 0 }, res->revision,
		      predecessor_changed);
	}
}

static void find_predecessor(struct call *call)
{
	const struct election *e = call->election;
	struct pbft_mvcc_request rq = oldest_key(e);

	rq.flags = PBFT_MVCC_KEYS_ONLY | PBFT_MVCC_DESCEND;
	rq.max_create_revision = e->created - 1;
	call_submit(call, IF_REVISION(PBFT_MVCC_CREATE_REVISION, e->key, e->created, &rq),
		    predecessor_found);
}

static void key_written(struct call *call, const struct pbft_mvcc_response *res)
{
	struct election *e = call->election;

	e->queued = !res->n_kvs;
	e->created = res->n_kvs ? res->kvs[0].create_revision : res->revision;
	e->modified = res->revision;
	find_predecessor(call);
}

static void write_key(struct call *call, const struct pbft_mvcc_response *grant)
{
	struct election *e = call->election;

	e->lease = grant->lease;
	e->key.len += sprintf((char *)e->key.data + e->key.len, "%s%" PRIx64, e->lease < 0 ? "-" : "",
			      e->lease < 0 ? -(u64)e->lease : (u64)e->lease);
	call_submit(call, &(struct pbft_mvcc_request){
		.type = PBFT_MVCC_PUT, .flags = PBFT_MVCC_PREV_KV, .key = e->key, .value = e->value,
		.lease = e->lease }, key_written);
}

void election_campaign(struct call *call, const void *request)
{
	static const struct pbft_mvcc_request grant = { .type = PBFT_MVCC_GRANT, .ttl = DEFAULT_TTL };
	const Pb__Campaign *m = request;

	if (!begin(call, m->name, m->value))
		return;
	if (m->lease)
		write_key(call, &(struct pbft_mvcc_response){ .lease = m->lease });
	else
		call_submit(call, &grant, write_key);
}

static void withdrawn(void *arg, int err, struct pbft_mvcc_response *res)
{
	pbft_mvcc_response_free(res);
}

/* A later call with the same lease writes the key again, and then this one leaves it alone. */
void election_close(struct call *call)
{
	struct pbft_mvcc_request del = { .type = PBFT_MVCC_DELETE };
	const struct gateway *g = call->conn->g;
	struct election *e = call->election;

	if (!e)
		return;
	pbft_mvcc_watch_close(e->watch);
	del.key = e->key;
	if (e->queued && g->mvcc)
		pbft_mvcc_submit(g->mvcc, IF_REVISION(PBFT_MVCC_MOD_REVISION, e->key, e->modified, &del),
				 g->timeout, withdrawn, NULL);
	call->election = NULL;
	free(e);
}

/* ---- Unlock, Proclaim and Resign ------------------------------------------------- */

static void send_done(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__Done m = PB__DONE__INIT;

	if (call->method->handle == election_proclaim && !res->succeeded)
		call_finish(call, GRPC_UNKNOWN, "election: not leader");
	else
		call_send(call, &m, res->revision);
}

void election_unlock(struct call *call, const void *request)
{
	const Pb__Unlock *m = request;

	call_submit(call, &(struct pbft_mvcc_request){ .type = PBFT_MVCC_DELETE, .key = slice_of(m->key) },
		    send_done);
}

static void as_leader(struct call *call, const Pb__LeaderKey *leader, struct pbft_mvcc_request rq)
{
	if (!leader) {
		call_finish(call, GRPC_UNKNOWN, "\"leader\" field must be provided");
		return;
	}
	rq.key = slice_of(leader->key);
	rq.lease = rq.type == PBFT_MVCC_PUT ? leader->lease : 0;
	call_submit(call, IF_REVISION(PBFT_MVCC_CREATE_REVISION, rq.key, leader->rev, &rq), send_done);
}

void election_proclaim(struct call *call, const void *request)
{
	const Pb__Proclaim *m = request;

	as_leader(call, m->leader,
		  (struct pbft_mvcc_request){ .type = PBFT_MVCC_PUT, .value = slice_of(m->value) });
}

void election_resign(struct call *call, const void *request)
{
	const Pb__Proclaim *m = request;

	as_leader(call, m->leader, (struct pbft_mvcc_request){ .type = PBFT_MVCC_DELETE });
}

/* ---- Leader and Observe ---------------------------------------------------------- */

static void find_leader(struct call *call);

static void leader_changed(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct call *call = arg;

	call->election->observed = !err && u->n_events ? u->events[0].kv.mod_revision : 0;
	if (has_changed(call, err, u))
		find_leader(call);
}

static void leader_found(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__LeaderReply m = PB__LEADER_REPLY__INIT;
	struct election *e = call->election;
	const s64 revision = e->observed ?: res->revision;
	Pb__Kv kv = PB__KV__INIT;

	if (res->n_kvs && res->kvs[0].mod_revision != e->modified) {
		e->modified = res->kvs[0].mod_revision;
		message_set_kv(&kv, res->kvs);
		m.kv = &kv;
		call_send(call, &m, revision);
	}
	if (call_is_stream(call))
		watch(call, e->prefix, e->end, revision, leader_changed);
	else if (!res->n_kvs)
		call_finish(call, GRPC_UNKNOWN, "election: no leader");
}

static void find_leader(struct call *call)
{
	const struct pbft_mvcc_request rq = oldest_key(call->election);

	call_submit(call, &rq, leader_found);
}

void election_leader(struct call *call, const void *request)
{
	const Pb__Campaign *m = request;

	if (!call->election && begin(call, m->name, m->value))
		find_leader(call);
}
