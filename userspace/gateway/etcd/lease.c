// SPDX-License-Identifier: GPL-2.0
/*
 * etcd's gRPC service Lease. The replicas expire leases, so the gateway keeps no state about them.
 */
#include <errno.h>

#include "gateway.h"

/* Reply to a grant or renewal. If the lease to renew does not exist, the reply has a TTL of 0. */
static void reply_ttl(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__LeaseReply m = PB__LEASE_REPLY__INIT;

	m.id = res->lease;
	m.ttl = res->ttl < 0 ? 0 : res->granted_ttl;
	call_send(call, &m, res->revision);
}

void lease_grant(struct call *call, const void *request)
{
	const Pb__Grant *m = request;
	const struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_GRANT, .lease = m->id, .ttl = max_t(s64, m->ttl, 0),
	};

	call_submit(call, &rq, reply_ttl);
}

void lease_renew(struct call *call, const void *request)
{
	const Pb__Lease *m = request;
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_RENEW, .lease = m->id };

	call_submit(call, &rq, reply_ttl);
}

static void reply_revoked(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__Done m = PB__DONE__INIT;

	call_send(call, &m, res->revision);
}

void lease_revoke(struct call *call, const void *request)
{
	const Pb__Lease *m = request;
	const struct pbft_mvcc_request rq = { .type = PBFT_MVCC_REVOKE, .lease = m->id };

	call_submit(call, &rq, reply_revoked);
}

static void send_list(struct call *call, void *message, s64 revision, struct scratch *s)
{
	if (s->failed)
		call_fail(call, -ENOMEM);
	else
		call_send(call, message, revision);
	scratch_free(s);
}

static void reply_lifetime(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__LifetimeReply m = PB__LIFETIME_REPLY__INIT;
	struct scratch s = { 0 };

	m.id = res->lease;
	m.ttl = res->ttl;
	m.grantedttl = res->granted_ttl;
	m.keys = scratch_alloc(&s, res->n_kvs, sizeof(*m.keys));
	for (; m.keys && m.n_keys < res->n_kvs; m.n_keys++)
		m.keys[m.n_keys] = bytes_of(res->kvs[m.n_keys].key);
	send_list(call, &m, res->revision, &s);
}

void lease_lifetime(struct call *call, const void *request)
{
	const Pb__Lifetime *m = request;
	const struct pbft_mvcc_request rq = {
		.type = PBFT_MVCC_LEASE, .lease = m->id, .flags = m->keys ? PBFT_MVCC_KEYS_ONLY : 0,
	};

	call_submit(call, &rq, reply_lifetime);
}

static void reply_list(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__LeasesReply m = PB__LEASES_REPLY__INIT;
	struct scratch s = { 0 };

	m.leases = scratch_messages(&s, &pb__lease__descriptor, res->n_leases);
	for (; m.leases && m.n_leases < res->n_leases; m.n_leases++)
		m.leases[m.n_leases]->id = res->leases[m.n_leases];
	send_list(call, &m, res->revision, &s);
}

void lease_list(struct call *call, const void *request)
{
	call_submit(call, &(struct pbft_mvcc_request){ .type = PBFT_MVCC_LEASES }, reply_list);
}
