// SPDX-License-Identifier: GPL-2.0
/* pbft-etcd: a gateway for etcd's clients. This file has the options and the event loop. */
#include <malloc.h>
#include <openssl/ssl.h>
#include <stdlib.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/cli/cli.h"
#include "lib/util/number.h"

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
"                       this CA\n"
"      --advertise-client-url URL\n"
"                       URL to report in the member list; default: the address that the\n"
"                       client connected to\n"
"      --auto-compaction-retention TIME\n"
"                       discard history older than TIME, in hours if it has no unit;\n"
"                       default 0, which keeps all history\n"
"      --watch-progress-notify-interval TIME\n"
"                       interval between progress notifications to idle watches that\n"
"                       request them; default 5s\n"
COMMON_USAGE;

enum { TLS_CERT = OWN_OPTION, TLS_KEY, TLS_CLIENT_CA, ADVERTISE, RETENTION, PROGRESS };

static const struct option options[] = {
	{ "tls-cert", required_argument, NULL, TLS_CERT },
	{ "tls-key", required_argument, NULL, TLS_KEY },
	{ "tls-client-ca", required_argument, NULL, TLS_CLIENT_CA },
	{ "advertise-client-url", required_argument, NULL, ADVERTISE },
	{ "auto-compaction-retention", required_argument, NULL, RETENTION },
	{ "watch-progress-notify-interval", required_argument, NULL, PROGRESS },
	COMMON_OPTIONS
};

static struct gateway gateway = { .progress_interval = 5 * NSEC_PER_SEC };
static const char *tls_cert, *tls_key, *tls_client_ca;

/*
 * Parse a duration, which may also have etcd's units h and m. A number without a unit is a multiple
 * of @default_unit ns.
 */
static bool parse_duration(u64 *ns, const char *text, u64 default_unit)
{
	char *end;
	const double number = strtod(text, &end);
	const u64 unit = !*end ? default_unit : !strcmp(end, "h") ? HOUR :
			 !strcmp(end, "m") ? HOUR / 60 : 0;

	if (unit && end != text && number >= 0 && number * unit <= 1e9 * NSEC_PER_SEC) {
		*ns = number * unit;
		return true;
	}
	if (!unit && pbft_seconds_from_text(ns, text, 1000000000))
		return true;
	report_error("\"%s\" is neither a number nor a time such as 30s, 5m or 1h", text);
	return false;
}

static bool take_option(int opt, const char *arg)
{
	switch (opt) {
	case TLS_CERT:
		tls_cert = arg;
		return true;
	case TLS_KEY:
		tls_key = arg;
		return true;
	case TLS_CLIENT_CA:
		tls_client_ca = arg;
		return true;
	case ADVERTISE:
		gateway.advertise = arg;
		if (strstr(arg, "://"))
			return true;
		report_error("\"%s\" is not a URL such as https://host.example:2379", arg);
		return false;
	case RETENTION:
		return parse_duration(&gateway.retention, arg, HOUR);
	default:
		return parse_duration(&gateway.progress_interval, arg, NSEC_PER_SEC);
	}
}

static const struct program program = {
	.name = "pbft-etcd", .usage = usage, .options = options, .default_listen = "127.0.0.1:2379",
	.take_option = take_option,
};

static bool open_tls(struct gateway *g)
{
	if (!tls_cert && !tls_key && !tls_client_ca)
		return true;
	if (tls_cert && tls_key && tls_client_ca)
		g->tls = tls_open(tls_cert, tls_key, tls_client_ca);
	else
		report_error("TLS needs all of --tls-cert, --tls-key and --tls-client-ca");
	return g->tls;
}

static int loop(struct gateway *g, struct runtime *rt)
{
	struct epoll_event events[128];
	u64 ticked_at = 0, now;

	while (!runtime_stopped() && !g->failed) {
		const u64 tick_at = ticked_at + (g->n_conns ? TICK : 10 * TICK);
		const u64 deadline = list_empty(&g->ready) ? pbft_mvcc_deadline(g->mvcc) : 0;
		const int n = runtime_wait(rt, events, ARRAY_SIZE(events), min(deadline, tick_at));

		if (n < 0)
			return EXIT_CLUSTER;
		for (int i = 0; i < n; i++) {
			const int listener = runtime_listener(rt, &events[i]);

			if (listener >= 0)
				conn_accept(g, rt->listeners[listener]);
			else if (events[i].data.ptr)
				conn_event(events[i].data.ptr, events[i].events);
		}
		conn_run_ready(g);
		pbft_mvcc_poll(g->mvcc, 0);
		now = now_ns();
		if (now >= tick_at) {
			ticked_at = now;
			conn_tick(g, now);
			monitor_tick(g, now);
			watch_tick(g, now);
		}
		watch_report_progress(g);
		conn_run_ready(g);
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
	g->id = rt->id;
	g->timeout = rt->timeout;
	g->epoll = rt->epoll;
	g->conns_max = rt->conns_max;
	ret = loop(g, rt);
	conn_close_all(g);
	pbft_mvcc_close(g->mvcc);
	conn_run_ready(g);
	return ret;
}

int main(int argc, char **argv)
{
	static const char needs_tls[] = "that needs --tls-cert, --tls-key and --tls-client-ca";
	struct gateway *g = &gateway;
	struct runtime rt;
	int ret = runtime_init(&rt, &program, argc, argv);

	if (ret >= 0)
		return ret;
#ifdef M_MMAP_THRESHOLD
	/*
	 * Set a constant mmap threshold, so that glibc returns the memory of large messages to the
	 * system.
	 */
	mallopt(M_MMAP_THRESHOLD, MIB / 4);
#endif
	gateway_init(g);
	ret = EXIT_USAGE;
	if (open_tls(g) && runtime_open(&rt, g->tls ? NULL : needs_tls))
		ret = serve(g, &rt);
	runtime_close(&rt);
	SSL_CTX_free(g->tls);
	return ret;
}
