// SPDX-License-Identifier: GPL-2.0
/* The calls of the contenders for a lock or an election: see election.h. */
#include <errno.h>
#include <stdlib.h>

#include "election.h"

#define DEFAULT_TTL	60	/* of the lease that a contender gets if it has none */

/* Execute the @count requests at @rq if @key has the create revision @created. */
static void submit_if_created(struct call *call, struct pbft_slice key, s64 created,
			      const struct pbft_mvcc_request *rq, size_t count,
			      void (*reply)(struct call *call, const struct pbft_mvcc_response *res))
{
	const struct pbft_mvcc_compare compare = {
		.field = PBFT_MVCC_CREATE_REVISION, .key = key, .number = created,
	};
	const struct pbft_mvcc_request txn = {
		.type = PBFT_MVCC_TXN, .compares = &compare, .n_compares = 1,
		.success = rq, .n_success = count,
	};

	call_submit(call, &txn, reply);
}

/* ---- Lock and Campaign ----------------------------------------------------------- */

static void send_won(struct call *call, s64 revision)
{
	Pb__CampaignReply campaign = PB__CAMPAIGN_REPLY__INIT;
	Pb__LeaderKey leader = PB__LEADER_KEY__INIT;
	Pb__LockReply lock = PB__LOCK_REPLY__INIT;
	struct contender *e = call->contender;

	/* The client has given up, even if no tick has noticed that yet. */
	if (call->deadline && now_ns() >= call->deadline) {
		call_fail(call, -ETIMEDOUT);
		return;
	}
	lock.key = bytes_of(e->claim->key);
	leader.name = bytes_of(e->name);
	leader.key = lock.key;
	leader.rev = e->created;
	leader.lease = e->claim->lease;
	campaign.leader = &leader;
	call_send(call, strcmp(call->method->name, "Lock") ? (void *)&campaign : &lock, revision);
	e->won = call->sent;
}

static void find_predecessor(struct call *call);

static void predecessor_changed(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct call *call = arg;
	bool deleted = false;

	for (size_t i = 0; !err && i < u->n_events; i++)
		deleted |= !u->events[i].kv.version;
	if (!err && !deleted)
		return;
	pbft_mvcc_watch_close(call->contender->watch);
	call->contender->watch = NULL;
	if (err && err != PBFT_MVCC_COMPACTED)
		call_fail(call, err);
	else if (!call->finished)
		find_predecessor(call);
}

static void await_deletion(struct call *call, struct pbft_slice key, s64 after)
{
	const int err = pbft_mvcc_watch_open(&call->contender->watch, call->conn->g->mvcc, key,
					     (struct pbft_slice){ 0 }, after + 1, 0,
					     predecessor_changed, call);

	/* Calls that wait must not keep the holder's Unlock out of their connection. */
	call->conn->requests -= call->counted;
	call->counted = false;
	if (err)
		call_fail(call, err);
}

static void predecessor_found(struct call *call, const struct pbft_mvcc_response *res)
{
	const struct pbft_mvcc_response *own = res->responses, *older;
	struct contender *e = call->contender;
	struct claim *c = e->claim;
	bool written_last;

	if (!res->succeeded || !own->n_kvs) {
		contender_expired(e);
		return;
	}
	older = &res->responses[1];
	written_last = c->stake != STAKE_NONE && c->modified == own->kvs[0].mod_revision;
	if (older->n_kvs) {
		if (written_last)
			c->stake = STAKE_SOLE;
		await_deletion(call, older->kvs[0].key, res->revision);
	} else if (written_last) {
		send_won(call, res->revision);
	} else {
		/* The gateway that has written the key last could still withdraw it. */
		claim_write(e, send_won);
	}
}

static void find_predecessor(struct call *call)
{
	const struct contender *e = call->contender;
	struct pbft_mvcc_request reads[] = {
		{ .type = PBFT_MVCC_RANGE, .flags = PBFT_MVCC_KEYS_ONLY, .key = e->claim->key },
		oldest_candidate(&e->claim->all),
	};

	reads[1].flags = PBFT_MVCC_KEYS_ONLY | PBFT_MVCC_DESCEND;
	reads[1].max_create_revision = e->created - 1;
	submit_if_created(call, e->claim->key, e->created, reads, ARRAY_SIZE(reads), predecessor_found);
}

static void key_written(struct call *call, s64 revision)
{
	find_predecessor(call);
}

static void contend(struct call *call, s64 lease)
{
	const int err = claim_join(call->contender, lease);

	if (err)
		call_fail(call, err);
	else
		claim_write(call->contender, key_written);
}

static void lease_granted(struct call *call, const struct pbft_mvcc_response *res)
{
	contend(call, res->lease);
}

static struct pbft_slice copy_to(char *to, ProtobufCBinaryData from)
{
	if (from.len)
		memcpy(to, from.data, from.len);
	return (struct pbft_slice){ to, from.len };
}

void election_campaign(struct call *call, const void *request)
{
	static const struct pbft_mvcc_request grant = { .type = PBFT_MVCC_GRANT, .ttl = DEFAULT_TTL };
	const Pb__Campaign *m = request;
	struct contender *e = calloc(1, sizeof(*e) + m->name.len + m->value.len);

	if (!e) {
		call_fail(call, -ENOMEM);
		return;
	}
	e->call = call;
	e->name = copy_to(e->bytes, m->name);
	e->value = copy_to(e->bytes + m->name.len, m->value);
	INIT_LIST_HEAD(&e->node);
	call->contender = e;
	if (m->lease)
		contend(call, m->lease);
	else
		call_submit(call, &grant, lease_granted);
}

void election_close(struct call *call)
{
	struct contender *e = call->contender;

	/* A winner has the lock only once its reply has left, which is known when it is detached. */
	if (!e || (e->won && !call->detached))
		return;
	pbft_mvcc_watch_close(e->watch);
	if (e->claim)
		claim_leave(e, e->won && !call->output_dropped);
	call->contender = NULL;
	free(e);
}

/* ---- Unlock, Proclaim and Resign ------------------------------------------------- */

static void send_done(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__Done m = PB__DONE__INIT;

	call_send(call, &m, res->revision);
}

void election_unlock(struct call *call, const void *request)
{
	const Pb__Unlock *m = request;

	call_submit(call, &(struct pbft_mvcc_request){ .type = PBFT_MVCC_DELETE, .key = slice_of(m->key) },
		    send_done);
}

static bool has_leader(struct call *call, const Pb__Proclaim *m)
{
	if (!m->leader)
		call_finish(call, GRPC_UNKNOWN, "\"leader\" field must be provided");
	return m->leader;
}

static void proclaimed(struct call *call, const struct pbft_mvcc_response *res)
{
	if (!res->succeeded) {
		call_finish(call, GRPC_UNKNOWN, "election: not leader");
		return;
	}
	if (res->responses[0].n_kvs)
		claim_proclaimed(call->conn->g, res->responses[0].kvs, res->revision);
	send_done(call, res);
}

void election_proclaim(struct call *call, const void *request)
{
	struct pbft_mvcc_request put = { .type = PBFT_MVCC_PUT };
	const Pb__Proclaim *m = request;

	if (!has_leader(call, m))
		return;
	put.key = slice_of(m->leader->key);
	put.value = slice_of(m->value);
	put.lease = m->leader->lease;
	/* A leader whose key had no lease would stay for ever. */
	if (!put.lease)
		put.flags |= PBFT_MVCC_IGNORE_LEASE;
	if (claim_find(call->conn->g, put.key))
		put.flags |= PBFT_MVCC_PREV_KV;
	submit_if_created(call, put.key, m->leader->rev, &put, 1, proclaimed);
}

void election_resign(struct call *call, const void *request)
{
	struct pbft_mvcc_request delete = { .type = PBFT_MVCC_DELETE };
	const Pb__Proclaim *m = request;

	if (!has_leader(call, m))
		return;
	delete.key = slice_of(m->leader->key);
	submit_if_created(call, delete.key, m->leader->rev, &delete, 1, send_done);
}
