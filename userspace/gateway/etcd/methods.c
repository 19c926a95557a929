// SPDX-License-Identifier: GPL-2.0
/* The methods that the gateway serves, by their gRPC and JSON paths. */
#include "gateway.h"

#define RENEWALS	64	/* limit on outstanding lease renewals per LeaseKeepAlive stream */

static u32 weigh_list(const void *request)
{
	return WEIGHT_RANGE;
}

static u32 weigh_lifetime(const void *request)
{
	return ((const Pb__Lifetime *)request)->keys ? WEIGHT_RANGE : 0;
}

const struct method methods[METHODS_MAX] = {
	{ "KV", "Range", "kv/range", NULL, &pb__range__descriptor, kv_range, kv_weigh, 0 },
	{ "KV", "Put", "kv/put", NULL, &pb__put__descriptor, kv_put, kv_weigh, 0 },
	{ "KV", "DeleteRange", "kv/deleterange", NULL, &pb__delete__descriptor, kv_delete,
	  kv_weigh, 0 },
	{ "KV", "Txn", "kv/txn", NULL, &pb__txn__descriptor, kv_txn, kv_weigh, 0 },
	{ "KV", "Compact", "kv/compaction", NULL, &pb__compact__descriptor, kv_compact, NULL, 0 },
	{ "Watch", "Watch", "watch", NULL, &pb__watch__descriptor, watch_handle, NULL, 1 },
	{ "Lease", "LeaseGrant", "lease/grant", NULL, &pb__grant__descriptor, lease_grant,
	  NULL, 0 },
	{ "Lease", "LeaseRevoke", "lease/revoke", "kv/lease/revoke", &pb__lease__descriptor,
	  lease_revoke, NULL, 0 },
	{ "Lease", "LeaseKeepAlive", "lease/keepalive", NULL, &pb__lease__descriptor, lease_renew,
	  NULL, RENEWALS },
	{ "Lease", "LeaseTimeToLive", "lease/timetolive", "kv/lease/timetolive",
	  &pb__lifetime__descriptor, lease_lifetime, weigh_lifetime, 0 },
	{ "Lease", "LeaseLeases", "lease/leases", "kv/lease/leases", &pb__empty__descriptor,
	  lease_list, weigh_list, 0 },
	{ "Cluster", "MemberList", "cluster/member/list", NULL, &pb__empty__descriptor,
	  status_members, NULL, 0 },
	{ "Maintenance", "Status", "maintenance/status", NULL, &pb__empty__descriptor,
	  status_status, NULL, 0 },
	{ "Maintenance", "Alarm", "maintenance/alarm", NULL, &pb__alarm__descriptor, status_alarm,
	  NULL, 0 },
	{ "Maintenance", "Defragment", "maintenance/defragment", NULL, &pb__empty__descriptor,
	  status_nothing, NULL, 0 },
	{ "Auth", "AuthStatus", "auth/status", NULL, &pb__empty__descriptor, status_nothing,
	  NULL, 0 },
	{ "Auth", "Authenticate", "auth/authenticate", NULL, &pb__empty__descriptor,
	  status_authenticate, NULL, 0 },
	{ .path = "/version", .handle = status_version },
	{ .path = "/health", .handle = status_health },
	{ .path = "/readyz", .handle = status_health },
	{ .path = "/livez", .handle = status_version },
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

const struct method *method_find(const struct call *call)
{
	const char *path = call->path, *rpc = after(path, "/etcdserverpb.");
	const char *json = after(path, "/v3/") ?: after(path, "/v3beta/") ?:
		after(path, "/v3alpha/");

	for (const struct method *m = methods; m->handle; m++) {
		if (!m->service ? !call->grpc && equal(path, m->path) :
		    call->grpc ? equal(after(after(rpc, m->service), "/"), m->name) :
		    equal(json, m->path) || equal(json, m->old_path))
			return m;
	}
	return NULL;
}
