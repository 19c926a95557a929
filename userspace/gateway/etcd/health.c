// SPDX-License-Identifier: GPL-2.0
/* The pages /version, /livez, /health and /readyz, and gRPC's health service. */
#include <errno.h>

#include "gateway.h"

void health_version(struct call *call, const void *request)
{
	buf_printf(&call->out.next,
		   "{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION "\"}");
	call_send_page(call, 200, "application/json");
}

static bool has_parameter(const struct call *call, const char *parameter)
{
	const size_t len = strlen(parameter);

	for (const char *p = call->query; (p = strstr(p, parameter)); p += len)
		if ((p == call->query || p[-1] == '&') && (!p[len] || p[len] == '&'))
			return true;
	return false;
}

/* As in etcd, a full store is still ready, because it must be reachable for deletions. */
static const char *space_problem(const struct call *call)
{
	if (!store_is_full(call->conn->g) || !strcmp(call->path, "/readyz") ||
	    has_parameter(call, "exclude=NOSPACE"))
		return "";
	return "ALARM NOSPACE: the store is full";
}

static void send_health(struct call *call, bool answers)
{
	const char *problem = answers ? space_problem(call) : monitor_explain(&call->conn->g->monitor);
	struct buf *out = &call->out.next;

	if (call->grpc) {
		/* The only field is SERVING or NOT_SERVING. */
		buf_extend(out, GRPC_PREFIX);
		buf_add(out, answers ? "\x08\x01" : "\x08\x02", 2);
		call_end_message(call);
		return;
	}
	buf_printf(out, "{\"health\":\"%s\",\"reason\":", *problem ? "false" : "true");
	json_encode_string(out, problem);
	buf_printf(out, "}");
	call_send_page(call, *problem ? 503 : 200, "application/json");
}

void health_retry(struct gateway *g)
{
	const int ready = list_empty(&g->health_checks) ? -EAGAIN : monitor_readiness(&g->monitor);

	while (ready >= 0 && !list_empty(&g->health_checks)) {
		struct call *call = list_first_entry(&g->health_checks, struct call, health_check);

		list_del_init(&call->health_check);
		if (!call->finished)
			send_health(call, ready);
	}
}

/* With serializable=true, which kubeadm's liveness probe has, etcd needs no quorum. */
void health_check(struct call *call, const void *request)
{
	struct gateway *g = call->conn->g;
	const Pb__HealthCheck *m = request;

	/* Like etcd, the gateway knows only the empty name, which stands for the whole server. */
	if (m && m->service.len)
		call_finish(call, GRPC_NOT_FOUND, "unknown service");
	else if (has_parameter(call, "serializable=true") ||
		 has_parameter(call, "exclude=linearizable_read"))
		send_health(call, !g->monitor.revoked && !g->monitor.wrong_service);
	else
		list_add_tail(&call->health_check, &g->health_checks);
}
