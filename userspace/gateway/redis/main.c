// SPDX-License-Identifier: GPL-2.0
/* pbft-redis: a gateway for Redis clients. This file has the options and the event loop. */
#include <stdlib.h>

#include "gateway.h"
#include "gateway/common/startup.h"
#include "lib/cli/cli.h"
#include "lib/util/clock.h"

static const char usage[] =
"usage: pbft-redis [OPTION...]\n"
"Serve Redis clients on this machine, as a client of a cluster that runs the redis\n"
"service.\n"
"\n"
"  -l, --listen WHERE   listen on a loopback [ADDRESS:]PORT or a Unix socket path; may\n"
"                       be repeated; default 6379, on 127.0.0.1 and ::1\n"
"      --listen-metrics ADDRESS\n"
"                       serve /health and /metrics by HTTP on [ADDRESS:]PORT\n"
COMMON_USAGE;

static bool has_stopped(const struct gateway *f, const struct runtime *rt)
{
	return f->failed || (rt->stop_by && (!f->conns || now_ns() >= rt->stop_by));
}

static int loop(struct gateway *f, struct runtime *rt)
{
	struct epoll_event events[64];
	u64 tick_at = 0;

	while (!has_stopped(f, rt)) {
		const u64 deadline = f->sweep ? 0 : pbft_client_deadline(f->client);
		const u64 timer = rt->stop_by ? now_ns() + LINGER_TIME / 10 : tick_at;
		const int n = runtime_wait(rt, events, ARRAY_SIZE(events),
					   deadline < timer ? deadline : timer);

		if (n < 0)
			return EXIT_CLUSTER;
		for (int i = 0; i < n; i++) {
			const int listener = runtime_listener(rt, &events[i]);

			if (listener == rt->where.count)
				pbft_server_poll(&f->pages);
			else if (listener >= 0)
				conn_accept(f, rt->listeners[listener]);
			else if (events[i].data.ptr)
				conn_event(events[i].data.ptr, events[i].events);
		}
		pbft_client_poll(f->client, 0);
		if (now_ns() >= tick_at) {
			monitor_tick(&f->monitor, !f->conns, now_ns());
			tick_at = now_ns() + PROBE_INTERVAL;
		}
		pages_retry(f);
		op_send_waiting(f);
		if (rt->stop_by) {
			pages_close(f);
			runtime_stop_listening(rt);
			conn_drain(f);
		}
		if (f->sweep)
			conn_sweep(f);
	}
	if (!f->failed)
		return EXIT_DONE;
	report_error("%s", f->failed);
	return EXIT_CLUSTER;
}

int main(int argc, char **argv)
{
	struct gateway f = { .waiting_end = &f.waiting, .started = time(NULL) };
	struct runtime rt;
	const struct opt opts[] = { COMMON_OPTIONS(&rt) };
	int ret = EXIT_USAGE;

	runtime_init(&rt, &(struct program){ "pbft-redis", usage, 6379, OPTIONS(opts) }, argc, argv);
	if (runtime_open(&rt, "pbft-redis has no password authentication, so only a loopback address is allowed")) {
		f.client = rt.client;
		f.timeout = rt.timeout;
		f.epoll = rt.epoll;
		f.conns_max = rt.conns_max;
		f.monitor = (struct monitor){
			.client = f.client, .id = rt.login.id, .service = "redis", .send = send_probe,
		};
		if (pages_open(&f, &rt))
			ret = loop(&f, &rt);
	}
	pages_close(&f);
	/*
	 * Close the cluster client first, because that runs the callbacks of its outstanding
	 * operations, which use the connections.
	 */
	runtime_close(&rt);
	conn_close_all(&f);
	free(f.cursors);
	return ret;
}
