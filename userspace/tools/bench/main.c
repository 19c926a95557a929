// SPDX-License-Identifier: GPL-2.0
/* pbft-bench generates load on a cluster and measures it. This file has setup and teardown. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>

#include "bench.h"
#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"

/* Raise the descriptor limit, because every client has a socket. */
static void raise_file_limit(u32 clients)
{
	struct rlimit rl;

	if (getrlimit(RLIMIT_NOFILE, &rl) || rl.rlim_cur >= clients + 64)
		return;
	rl.rlim_cur = clients + 64 < rl.rlim_max ? clients + 64 : rl.rlim_max;
	setrlimit(RLIMIT_NOFILE, &rl);
}

static bool open_client(struct bench *b, struct bench_client *c, u32 index)
{
	const u32 id = b->cfg.first_id + index;
	struct login l = b->cfg.login;
	char path[4096];

	c->bench = b;
	c->ops = calloc(b->cfg.depth, sizeof(*c->ops));
	if (!c->ops || getrandom(&c->rng, sizeof(c->rng), 0) != sizeof(c->rng)) {
		report_error("cannot set up a client: out of memory, or no random numbers are available");
		return false;
	}
	if (b->cfg.keys) {
		if (snprintf(path, sizeof(path), "%s/client-%u.key", b->cfg.keys, id) >= (int)sizeof(path))
			bad_usage("the path of --keys is too long");
		l.key_file = path;
		l.id = id;
	}
	if (!login_key(&l) || !login_client(&l, b->cluster, b->transport, &c->client)) {
		report_error("%s", l.error);
		return false;
	}
	c->id = l.id;
	c->label = b->cfg.keys ? id : l.id + index;
	if (!b->cfg.keys && b->count > 1 && !pbft_cluster_is_shareable(b->cluster, l.id)) {
		report_error("the key of client %u cannot be shared: use a client with a lower id, or --keys",
			     l.id);
		return false;
	}
	if (b->cfg.mvcc && pbft_mvcc_open(&c->mvcc, c->client)) {
		report_error("cannot set up a client: out of memory");
		return false;
	}
	return true;
}

static bool open_transport(struct bench *b)
{
	u32 flags = b->cfg.no_offload ? PBFT_TRANSPORT_PLAIN : 0;
	int ret;

	if (!b->cfg.one_socket)
		return true;
	ret = pbft_transport_open(&b->transport, b->cluster, flags);
	if (ret)
		report_error("cannot open a socket for the clients of %s: %s", b->cfg.login.cluster_file,
			     pbft_client_strerror(ret));
	return !ret;
}

static bool open_clients(struct bench *b)
{
	u32 i;

	b->count = b->cfg.clients;
	b->clients = calloc(b->count, sizeof(*b->clients));
	if (!b->clients) {
		report_error("out of memory for %u clients", b->count);
		return false;
	}
	if (!open_transport(b))
		return false;
	if (!b->transport)
		raise_file_limit(b->count);
	for (i = 0; i < b->count; i++)
		if (!open_client(b, &b->clients[i], i))
			return false;
	return true;
}

static void close_clients(struct bench *b)
{
	u32 i;

	for (i = 0; b->clients && i < b->count; i++) {
		pbft_mvcc_close(b->clients[i].mvcc);
		pbft_client_close(b->clients[i].client);
		free(b->clients[i].ops);
	}
	b->count = 0;
	free(b->clients);
	pbft_transport_close(b->transport);
}

static int report(struct bench *b)
{
	/* If the JSON goes to standard output, print the table to standard error. */
	bool json_out = b->cfg.json && !strcmp(b->cfg.json, "-");

	report_table(b, json_out ? stderr : stdout);
	if (b->cfg.json && !report_json(b, b->cfg.json))
		return b->json_lost ? EXIT_OUTPUT : EXIT_USAGE;
	if (!b->completed)
		return EXIT_NOTHING;
	return b->errors || b->errors_warmup ? EXIT_ERRORS : EXIT_DONE;
}

static int measure(struct bench *b)
{
	bool measured;

	if (!b->cfg.interval)
		progress_begin("measuring");
	measured = bench_run(b);
	progress_end();
	return measured ? report(b) : EXIT_NOTHING;
}

static int run(struct bench *b)
{
	int ret = EXIT_USAGE;

	if (open_clients(b) && history_open(b))
		ret = measure(b);
	/* Close the clients first, so that the history includes the canceled operations. */
	close_clients(b);
	if (!history_close(b))
		ret = EXIT_OUTPUT;
	free(b->timeline);
	return ret;
}

static int start(int argc, char **argv)
{
	static struct bench b;
	int ret;

	read_config(argc, argv, &b.cfg);
	if (!login_cluster(&b.cfg.login, &b.cluster)) {
		report_error("%s", b.cfg.login.error);
		return EXIT_USAGE;
	}
	b.run = clock_ns(CLOCK_REALTIME);
	ret = run(&b);
	pbft_cluster_close(b.cluster);
	return ret;
}

int main(int argc, char **argv)
{
	int ret;

	program_name = "pbft-bench";
	pbft_disable_coredump();
	pbft_output_begin();
	ret = start(argc, argv);
	return output_complete() ? ret : ret ?: EXIT_OUTPUT;
}
