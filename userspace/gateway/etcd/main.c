// SPDX-License-Identifier: GPL-2.0
/* pbft-etcd: a gateway for etcd's clients. This file has the options and the event loop. */
#include <malloc.h>
#include <stdlib.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/cli/cli.h"

#define TICK	(100 * NSEC_PER_MSEC)
#define HOUR	(3600ull * NSEC_PER_SEC)

static const char usage[] =
"usage: pbft-etcd [OPTION...]\n"
"Serve etcd's v3 API, as a client of a cluster that runs the mvcc service.\n"
"\n"
"  -l, --listen WHERE   listen on [ADDRESS:]PORT or a Unix socket path; may be\n"
"                       repeated; default 127.0.0.1:2379; addresses other than loopback\n"
"                       require TLS\n"
"      --tls-cert FILE, --tls-key FILE, --tls-client-ca FILE\n"
"                       use TLS on TCP ports, and require client certificates signed by\n"
"                       this CA; the files are read again when they change\n"
"      --tls-client-name NAME\n"
"                       accept only client certificates with this common name; may be\n"
"                       repeated\n"
"      --listen-metrics ADDRESS\n"
"                       also serve /health and /metrics on [ADDRESS:]PORT, without TLS\n"
"      --advertise-client-url URL[,URL...]\n"
"                       URLs to report in the member list; default: the address that the\n"
"                       client connected to\n"
"      --auto-compaction-retention TIME\n"
"                       discard history older than TIME, in hours if it has no unit;\n"
"                       by default only the cluster's setting Retain discards history,\n"
"                       and a cluster from pbftctl init keeps an hour\n"
"      --max-txn-ops N  the most operations in a list of a transaction; default 128;\n"
"                       the cluster accepts at most 1024\n"
"      --watch-progress-notify-interval TIME\n"
"                       interval between progress notifications to idle watches that\n"
"                       request them; default 5s\n"
COMMON_USAGE;

static struct gateway gateway = {
	.progress_interval = 5 * NSEC_PER_SEC, .max_txn_ops = PBFT_MVCC_LIST_MAX,
};
static const char *tls_cert, *tls_key, *tls_client_ca;
static struct values tls_client_names;

static bool open_tls(struct gateway *g)
{
	for (int i = 0; i < tls_client_names.count; i++)
		if (!*tls_client_names.v[i])
			bad_usage("--tls-client-name is empty: give the common name of a certificate");
	if (!tls_cert && !tls_key && !tls_client_ca && !tls_client_names.count)
		return true;
	if (tls_cert && tls_key && tls_client_ca)
		g->tls = tls_open(tls_cert, tls_key, tls_client_ca, &tls_client_names);
	else
		report_error("TLS needs all of --tls-cert, --tls-key and --tls-client-ca");
	return g->tls;
}

static bool accept_from(struct gateway *g, const struct runtime *rt, int listener)
{
	return limits_accept(g, rt->listeners[listener], listener == rt->where.count);
}

/* Closing a listener resets the connections that wait in it, so accept those first. */
static void begin_stop(struct gateway *g, struct runtime *rt, u64 now)
{
	for (int i = 0; i < rt->n_listeners; i++)
		while (accept_from(g, rt, i) && now_ns() < now + TICK)
			;
	runtime_stop_listening(rt);
	g->stopping_since = now;
}

static bool has_stopped(const struct gateway *g, const struct runtime *rt)
{
	const bool idle = !g->n_conns && !g->claims;

	return g->failed || (rt->stop_by && (idle || now_ns() >= rt->stop_by + LINGER_TIME));
}

static void tick(struct gateway *g, struct runtime *rt, u64 now)
{
	if (rt->stop_by && !g->stopping_since)
		begin_stop(g, rt, now);
	if (rt->stop_by && now >= rt->stop_by)
		conn_give_up(g);
	if (g->tls)
		tls_refresh(g->tls);
	conn_tick(g, now);
	limits_tick(g, now);
	background_tick(g, now);
	watch_tick(g, now);
	claims_tick(g);
}

static int loop(struct gateway *g, struct runtime *rt)
{
	struct epoll_event events[128];
	u64 ticked_at = 0, now;

	while (!has_stopped(g, rt)) {
		const u64 tick_at = ticked_at + (g->n_conns ? TICK : 10 * TICK);
		const u64 deadline = list_empty(&g->ready) ? pbft_mvcc_deadline(g->mvcc) : 0;
		const int n = runtime_wait(rt, events, ARRAY_SIZE(events), min(deadline, tick_at));

		if (n < 0)
			return EXIT_CLUSTER;
		for (int i = 0; i < n; i++) {
			const int listener = runtime_listener(rt, &events[i]);

			if (listener >= 0)
				accept_from(g, rt, listener);
			else if (events[i].data.ptr)
				conn_event(events[i].data.ptr, events[i].events);
		}
		conn_run_ready(g);
		pbft_mvcc_poll(g->mvcc, 0);
		now = now_ns();
		if (now >= tick_at || (rt->stop_by && !g->stopping_since)) {
			ticked_at = now;
			tick(g, rt, now);
		}
		watch_report_progress(g);
		health_retry(g);
		conn_run_ready(g);
		limits_enforce(g);
	}
	if (!g->failed)
		return EXIT_DONE;
	report_error("%s", g->failed);
	return EXIT_CLUSTER;
}

static int serve(struct gateway *g, struct runtime *rt)
{
	int ret = pbft_mvcc_open(&g->mvcc, rt->client);

	if (ret) {
		report_error("%s", pbft_mvcc_strerror(ret));
		return EXIT_CLUSTER;
	}
	pbft_mvcc_set_memory_limit(g->mvcc, RESPONSE_MAX);
	g->client = rt->client;
	g->id = rt->login.id;
	g->monitor = (struct monitor){
		.client = g->client, .id = g->id, .service = "mvcc", .send = send_probe,
	};
	g->cluster_id = pbft_cluster_id(rt->cluster);
	g->timeout = rt->timeout;
	g->epoll = rt->epoll;
	g->conns_max = rt->conns_max;
	ret = loop(g, rt);
	conn_close_all(g);
	pbft_mvcc_close(g->mvcc);
	g->mvcc = NULL;
	conn_run_ready(g);
	claims_close(g);
	return ret;
}

int main(int argc, char **argv)
{
	static const char needs_tls[] = "that needs --tls-cert, --tls-key and --tls-client-ca";
	struct gateway *g = &gateway;
	struct runtime rt;
	const struct opt opts[] = {
		{ "tls-cert", .value = &tls_cert },
		{ "tls-key", .value = &tls_key },
		{ "tls-client-ca", .value = &tls_client_ca, .claims = 11 },
		{ "tls-client-name", .values = &tls_client_names },
		{ "advertise-client-url", .parse = status_parse_urls, .to = g },
		{ "auto-compaction-retention", .number = &g->retention,
		  .range = TIME_IN(HOUR, 0, TIME_LIMIT) },
		{ "max-txn-ops", .number32 = &g->max_txn_ops, .range = NUMBER(1, U32_MAX) },
		{ "watch-progress-notify-interval", .number = &g->progress_interval,
		  .range = SECONDS(0, TIME_LIMIT) },
		COMMON_OPTIONS(&rt),
	};
	int ret = EXIT_USAGE;

	runtime_init(&rt, &(struct program){ "pbft-etcd", usage, 2379, OPTIONS(opts) }, argc, argv);
#ifdef M_MMAP_THRESHOLD
	/*
	 * Set a constant mmap threshold, so that glibc returns the memory of large messages to the
	 * system.
	 */
	mallopt(M_MMAP_THRESHOLD, MIB / 4);
#endif
	gateway_init(g);
	if (open_tls(g) && runtime_open(&rt, g->tls ? NULL : needs_tls))
		ret = serve(g, &rt);
	runtime_close(&rt);
	tls_close(g->tls);
	return ret;
}
