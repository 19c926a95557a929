// SPDX-License-Identifier: GPL-2.0
/* The pages /version, /livez, /health and /readyz, and gRPC's health service. */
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
	const char *problem = answers ? space_problem(call) : outage_explain(&call->conn->g->outage);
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

static void ordered(struct call *call, const struct pbft_mvcc_response *res)
{
	if (res)
		call->conn->g->ordered_at = now_ns();
	send_health(call, res);
}

/*
 * Reads work while nothing can be ordered, so also order an operation without an effect: no lease
 * has the id 0. One a second is enough, however many probes there are.
 */
static void status_read(struct call *call, const struct pbft_mvcc_response *res)
{
	static const struct pbft_mvcc_request renew_none = { .type = PBFT_MVCC_RENEW };

	if (res && now_ns() - call->conn->g->ordered_at >= NSEC_PER_SEC)
		call_submit(call, &renew_none, ordered);
	else
		send_health(call, res);
}

/* With serializable=true, which kubeadm's liveness probe has, etcd needs no quorum. */
void health_check(struct call *call, const void *request)
{
	const struct gateway *g = call->conn->g;
	const Pb__HealthCheck *m = request;

	/* Like etcd, the gateway knows only the empty name, which stands for the whole server. */
	if (m && m->service.len)
		call_finish(call, GRPC_NOT_FOUND, "unknown service");
	else if (g->outage.revoked || has_parameter(call, "serializable=true") ||
		 has_parameter(call, "exclude=linearizable_read"))
		send_health(call, !g->outage.revoked && !g->outage.wrong_service);
	else if (g->outage.no_quorum)
		send_health(call, false);
	else
		call_submit(call, &read_status, status_read);
}
