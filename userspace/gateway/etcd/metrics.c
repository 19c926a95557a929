// SPDX-License-Identifier: GPL-2.0
/* The page /metrics, in the text format of Prometheus. */
#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "gateway.h"

/* Upper bound of the first latency bucket. Each further bucket doubles it. */
#define FIRST_BUCKET	(NSEC_PER_MSEC / 2)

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
	const u64 took = now_ns() - call->began_at;
	struct gateway *g = call->conn->g;
	u32 bucket = 0;

	if (!call->method || !call->method->service)
		return;
	g->handled[call->method - methods][call->code]++;
	if (call->method->stream)
		return;
	while (bucket < LATENCY_BUCKETS && took > FIRST_BUCKET << bucket)
		bucket++;
	g->latency[bucket]++;
	g->latency_sum += took;
}

static void describe(struct buf *out, const char *prefix, const char *name, const char *type,
		     const char *help)
{
	buf_printf(out, "# HELP %s%s %s\n# TYPE %s%s %s\n", prefix, name, help, prefix, name, type);
}

static const char *type_of(const char *name)
{
	return strstr(name, "_total") ? "counter" : "gauge";
}

static void add(struct buf *out, const char *name, u64 value, const char *help)
{
	describe(out, "pbft_etcd_", name, type_of(name), help);
	buf_printf(out, "pbft_etcd_%s %llu\n", name, (unsigned long long)value);
}

static void add_usage(struct buf *out, const char *name, double value, const char *help)
{
	describe(out, "process_", name, type_of(name), help);
	buf_printf(out, "process_%s %.15g\n", name, value);
}

static void add_memory(struct buf *out)
{
	FILE *f = fopen("/proc/self/statm", "re");
	double size, resident;

	if (!f)
		return;
	if (fscanf(f, "%lf %lf", &size, &resident) == 2) {
		add_usage(out, "virtual_memory_bytes", size * getpagesize(), "Mapped memory.");
		add_usage(out, "resident_memory_bytes", resident * getpagesize(), "Resident memory.");
	}
	fclose(f);
}

static void add_descriptors(struct buf *out)
{
	DIR *dir = opendir("/proc/self/fd");
	int count = -3;		/* without ".", ".." and @dir */
	struct rlimit limit;

	if (!getrlimit(RLIMIT_NOFILE, &limit))
		add_usage(out, "max_fds", limit.rlim_cur, "The limit on open descriptors.");
	if (!dir)
		return;
	while (readdir(dir))
		count++;
	closedir(dir);
	add_usage(out, "open_fds", count, "Open descriptors.");
}

/* These have the names that the client libraries of Prometheus give them. */
static void add_process(struct buf *out, const struct gateway *g)
{
	add_usage(out, "cpu_seconds_total", (double)clock() / CLOCKS_PER_SEC, "Processor time.");
	add_usage(out, "start_time_seconds", g->started, "The start, in seconds since 1970.");
	add_memory(out);
	add_descriptors(out);
}

static void add_requests(struct buf *out, const struct gateway *g)
{
	unsigned long long count = 0;

	describe(out, "pbft_etcd_", "requests_total", "counter", "Calls that the gateway has completed.");
	for (const struct method *m = methods; m->service; m++)
		for (u32 code = 0; code < GRPC_CODES; code++)
			if (!code || g->handled[m - methods][code])
				buf_printf(out, "pbft_etcd_requests_total{method=\"%s\",code=\"%s\"} %llu\n",
					   m->name, code_names[code],
					   (unsigned long long)g->handled[m - methods][code]);
	describe(out, "pbft_etcd_", "request_duration_seconds", "histogram",
		 "Duration of calls other than streams.");
	for (u32 i = 0; i < LATENCY_BUCKETS; i++) {
		count += g->latency[i];
		buf_printf(out, "pbft_etcd_request_duration_seconds_bucket{le=\"%g\"} %llu\n",
			   (double)(FIRST_BUCKET << i) / NSEC_PER_SEC, count);
	}
	count += g->latency[LATENCY_BUCKETS];
	buf_printf(out, "pbft_etcd_request_duration_seconds_bucket{le=\"+Inf\"} %llu\n", count);
	buf_printf(out, "pbft_etcd_request_duration_seconds_sum %.6f\n",
		   (double)g->latency_sum / NSEC_PER_SEC);
	buf_printf(out, "pbft_etcd_request_duration_seconds_count %llu\n", count);
}

static void add_gauge(struct buf *out, const char *name, u64 value, const char *help)
{
	describe(out, "etcd_", name, "gauge", help);
	buf_printf(out, "etcd_%s %llu\n", name, (unsigned long long)value);
}

static bool is_up(const struct gateway *g)
{
	return g->answered_at && !g->no_leader && !g->wrong_service && !g->revoked;
}

/* These are the metrics that etcd's standard alerts read. */
static void add_etcd(struct buf *out, const struct gateway *g)
{
	add_gauge(out, "server_has_leader", is_up(g), "1 if the cluster answers.");
	add_gauge(out, "mvcc_db_total_size_in_bytes", g->size, "The size of the store.");
	if (g->limit)
		add_gauge(out, "server_quota_backend_bytes", g->limit, "The limit of the store.");
	describe(out, "grpc_", "server_handled_total", "counter", "Calls that the gateway has completed.");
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
	struct pbft_client_stats stats = { 0 };
	struct buf *out = &call->out.next;

	pbft_client_stats(g->client, &stats);
	add(out, "cluster_up", is_up(g), "1 if the cluster answers.");
	add(out, "store_full", store_is_full(g), "1 if the store lacks space for writes.");
	add(out, "key_refused", g->revoked || (g->no_leader && pbft_client_ignored(g->client)),
	    "1 if the replicas run, but refuse or ignore the gateway's key.");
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
	add(out, "retransmits_total", stats.retransmits, "Operations sent to the replicas again.");
	add(out, "bad_replies_total", stats.replies_bad,
	    "Replies of replicas that were invalid or contradicted the others.");
	add_requests(out, g);
	add_etcd(out, g);
	add_process(out, g);
	call_send_page(call, 200, "text/plain; version=0.0.4");
}
