// SPDX-License-Identifier: GPL-2.0
/* The methods that the gateway serves, by their gRPC and JSON paths. */
#include "gateway.h"

#define RENEWALS	1024	/* limit on outstanding lease renewals per LeaseKeepAlive stream */

const struct method methods[METHODS_MAX] = {
	{ "KV", "Range", "kv/range", NULL, &pb__range__descriptor, kv_range, 0 },
	{ "KV", "Put", "kv/put", NULL, &pb__put__descriptor, kv_put, 0 },
	{ "KV", "DeleteRange", "kv/deleterange", NULL, &pb__delete__descriptor, kv_delete, 0 },
	{ "KV", "Txn", "kv/txn", NULL, &pb__txn__descriptor, kv_txn, 0 },
	{ "KV", "Compact", "kv/compaction", NULL, &pb__compact__descriptor, kv_compact, 0 },
	{ "Watch", "Watch", "watch", NULL, &pb__watch__descriptor, watch_handle, 1 },
	{ "Lease", "LeaseGrant", "lease/grant", NULL, &pb__grant__descriptor, lease_grant, 0 },
	{ "Lease", "LeaseRevoke", "lease/revoke", "kv/lease/revoke", &pb__lease__descriptor,
	  lease_revoke, 0 },
	{ "Lease", "LeaseKeepAlive", "lease/keepalive", NULL, &pb__lease__descriptor, lease_renew,
	  RENEWALS },
	{ "Lease", "LeaseTimeToLive", "lease/timetolive", "kv/lease/timetolive",
	  &pb__lifetime__descriptor, lease_lifetime, 0 },
	{ "Lease", "LeaseLeases", "lease/leases", "kv/lease/leases", &pb__empty__descriptor,
	  lease_list, 0 },
	{ "Cluster", "MemberList", "cluster/member/list", NULL, &pb__empty__descriptor,
	  status_members, 0 },
	{ "Maintenance", "Status", "maintenance/status", NULL, &pb__empty__descriptor,
	  status_status, 0 },
	{ "Maintenance", "Alarm", "maintenance/alarm", NULL, &pb__alarm__descriptor, status_alarm, 0 },
	{ "Maintenance", "Defragment", "maintenance/defragment", NULL, &pb__empty__descriptor,
	  status_nothing, 0 },
	{ "Auth", "AuthStatus", "auth/status", NULL, &pb__empty__descriptor, status_nothing, 0 },
	{ "Auth", "Authenticate", "auth/authenticate", NULL, &pb__empty__descriptor,
	  status_authenticate, 0 },
	{ "Lock", "Lock", "lock/lock", NULL, &pb__campaign__descriptor, election_campaign, 0 },
	{ "Lock", "Unlock", "lock/unlock", NULL, &pb__unlock__descriptor, election_unlock, 0 },
	{ "Election", "Campaign", "election/campaign", NULL, &pb__campaign__descriptor,
	  election_campaign, 0 },
	{ "Election", "Proclaim", "election/proclaim", NULL, &pb__proclaim__descriptor,
	  election_proclaim, 0 },
	{ "Election", "Resign", "election/resign", NULL, &pb__proclaim__descriptor, election_resign, 0 },
	{ "Election", "Leader", "election/leader", NULL, &pb__campaign__descriptor, observe_leader, 0 },
	{ "Election", "Observe", "election/observe", NULL, &pb__campaign__descriptor, observe_leader, 1 },
	{ "Health", "Check", NULL, NULL, &pb__health_check__descriptor, health_check, 0 },
	{ .path = "/version", .handle = health_version },
	{ .path = "/health", .handle = health_check },
	{ .path = "/readyz", .handle = health_check },
	{ .path = "/livez", .handle = health_version },
	{ .path = "/metrics", .handle = metrics_page },
};

/* Return what follows @prefix in @text, or NULL. */
static const char *after(const char *text, const char *prefix)
{
	return text && !strncmp(text, prefix, strlen(prefix)) ? text + strlen(prefix) : NULL;
}

static bool equal(const char *a, const char *b)
{
	return a && b && !strcmp(a, b);
}

const char *method_package(const struct method *m)
{
	return equal(m->service, "Lock") ? "v3lockpb." :
	       equal(m->service, "Election") ? "v3electionpb." :
	       equal(m->service, "Health") ? "grpc.health.v1." : "etcdserverpb.";
}

const struct method *method_find(const struct call *call)
{
	const char *path = call->path, *rpc = after(path, "/");
	const char *json = after(path, "/v3/") ?: after(path, "/v3beta/") ?:
		after(path, "/v3alpha/");

	for (const struct method *m = methods; m->handle; m++) {
		if (!m->service ? !call->grpc && equal(path, m->path) :
		    call->grpc ?
		    equal(after(after(after(rpc, method_package(m)), m->service), "/"), m->name) :
		    equal(json, m->path) || equal(json, m->old_path))
			return m;
	}
	return NULL;
}

const char *method_advice(const char *path)
{
	/* Parts of the gRPC and JSON paths, in any case. */
	static const struct {
		const char *part, *advice;
	} table[] = {
		{ "snapshot", ": run \"pbftctl snapshot save FILE\"" },
		{ "hash", ": the replicas compare their states themselves, and \"pbftctl doctor\" shows the result" },
		{ "leader", ": run \"pbftctl step-down\" on the primary's machine" },
		{ "member", ": change the replicas with \"pbftctl invite\" or \"pbftctl apply\"" },
		{ "downgrade", ": the cluster version never falls; \"pbftctl members\" shows it" },
		{ "auth", ": a gateway has the role of its key; manage keys and roles with \"pbftctl apply\"" },
	};
	const char *advice = "";

	if (after(path, "/v2/"))
		return ": configure the client for etcd's API v3";
	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		if (strcasestr(path, table[i].part))
			advice = table[i].advice;
	return advice;
}
