// SPDX-License-Identifier: GPL-2.0
/* The page /metrics, in the text format of Prometheus. */
#include "gateway.h"

#define PREFIX	"pbft_etcd_"

static const char *const code_names[GRPC_CODES] = {
	[GRPC_OK] = "OK",
	[GRPC_UNKNOWN] = "Unknown",
	[GRPC_INVALID_ARGUMENT] = "InvalidArgument",
	[GRPC_DEADLINE_EXCEEDED] = "DeadlineExceeded",
	[GRPC_NOT_FOUND] = "NotFound",
	[GRPC_PERMISSION_DENIED] = "PermissionDenied",
	[GRPC_RESOURCE_EXHAUSTED] = "ResourceExhausted",
	[GRPC_FAILED_PRECONDITION] = "FailedPrecondition",
	[GRPC_OUT_OF_RANGE] = "OutOfRange",
	[GRPC_UNIMPLEMENTED] = "Unimplemented",
	[GRPC_INTERNAL] = "Internal",
	[GRPC_UNAVAILABLE] = "Unavailable",
};

void metrics_count(struct call *call)
{
	const struct method *m = call->method;
	struct gateway *g = call->conn->g;

	if (!m || !m->service)
		return;
	g->handled[m - methods][call->code]++;
	/* Other clients decide how long a stream, a Lock or a Campaign takes. */
	if (!m->stream && m->handle != election_campaign)
		latencies_add(&g->latencies, now_ns() - call->began_at);
}

static void add(struct buf *out, const char *name, u64 value, const char *help)
{
	metrics_add(out, PREFIX, name, value, help);
}

static void add_requests(struct buf *out, const struct gateway *g)
{
	metrics_describe(out, PREFIX, "requests_total", "counter", "Calls that the gateway has completed.");
	for (const struct method *m = methods; m->service; m++)
		for (u32 code = 0; code < GRPC_CODES; code++)
			if (!code || g->handled[m - methods][code])
				buf_printf(out, "pbft_etcd_requests_total{method=\"%s\",code=\"%s\"} %llu\n",
					   m->name, code_names[code],
					   (unsigned long long)g->handled[m - methods][code]);
	metrics_add_latencies(out, PREFIX, &g->latencies,
			      "Duration of calls other than streams, Lock and Campaign.");
}

static void add_gauge(struct buf *out, const char *name, u64 value, const char *help)
{
	metrics_describe(out, "etcd_", name, "gauge", help);
	buf_printf(out, "etcd_%s %llu\n", name, (unsigned long long)value);
}

/* These are the metrics that etcd's standard alerts read. */
static void add_etcd(struct buf *out, const struct gateway *g)
{
	add_gauge(out, "server_has_leader", cluster_is_up(&g->monitor), "1 if the cluster answers.");
	add_gauge(out, "mvcc_db_total_size_in_bytes", g->size, "The size of the store.");
	if (g->limit)
		add_gauge(out, "server_quota_backend_bytes", g->limit, "The limit of the store.");
	metrics_describe(out, "grpc_", "server_handled_total", "counter", "Calls that the gateway has completed.");
	for (const struct method *m = methods; m->service; m++)
		for (u32 code = 0; code < GRPC_CODES; code++)
			if (!code || g->handled[m - methods][code])
				buf_printf(out, "grpc_server_handled_total{grpc_code=\"%s\",grpc_method=\"%s\",grpc_service=\"%s%s\",grpc_type=\"%s\"} %llu\n",
					   code_names[code], m->name, method_package(m), m->service,
					   m->stream ? "bidi_stream" : "unary",
					   (unsigned long long)g->handled[m - methods][code]);
}

void metrics_page(struct call *call, const void *request)
{
	const struct gateway *g = call->conn->g;
	struct buf *out = &call->out.next;

	metrics_add_client(out, PREFIX, &g->monitor);
	add(out, "store_full", store_is_full(g), "1 if the store lacks space for writes.");
	if (g->tls)
		add(out, "tls_certificate_expiry_seconds", tls_expiry(g->tls),
		    "When the gateway's certificate expires, in seconds since 1970.");
	add(out, "revision", g->revision, "The latest revision that the gateway has seen.");
	add(out, "connections", g->n_conns, "Open client connections.");
	add(out, "watchers", g->watchers, "Open watches.");
	add(out, "buffered_bytes", g->buffers.bytes, "Requests in progress and unread responses.");
	add(out, "events_total", g->events, "Events sent to watchers.");
	add(out, "connections_evicted_total", g->evicted, "Connections closed to free memory.");
	add(out, "calls_evicted_total", g->calls_evicted, "Calls canceled to free memory.");
	add(out, "connections_refused_total", g->refused, "Connections beyond the limit.");
	add(out, "tls_handshakes_failed_total", g->handshakes_failed, "Failed TLS handshakes.");
	add_requests(out, g);
	add_etcd(out, g);
	metrics_add_process(out, g->started);
	call_send_page(call, 200, "text/plain; version=0.0.4");
}
