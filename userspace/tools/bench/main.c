// SPDX-License-Identifier: GPL-2.0
/* pbft-bench generates load on a cluster and measures it. This file has setup and teardown. */
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>

#include "bench.h"
#include "lib/cli/output.h"
#include "lib/cli/default_paths.h"
#include "lib/cli/no_coredump.h"

enum exit_code {
	EXIT_DONE = 0,
	EXIT_ERRORS = 1,	/* some operations failed */
	EXIT_USAGE = 2,
	EXIT_NOTHING = 3,	/* nothing could be measured */
	EXIT_OUTPUT = 4,	/* the results cannot be written */
};

/* Raise the descriptor limit, because every client has a socket. */
static void raise_file_limit(u32 clients)
{
	struct rlimit rl;

	if (getrlimit(RLIMIT_NOFILE, &rl) || rl.rlim_cur >= clients + 64)
		return;
	rl.rlim_cur = clients + 64 < rl.rlim_max ? clients + 64 : rl.rlim_max;
	setrlimit(RLIMIT_NOFILE, &rl);
}

static bool load_key(const struct bench *b, const char *path, u8 key[32])
{
	char err[512];

	if (pbft_key_load(path, false, key, err, sizeof(err))) {
		report_error("%s", err);
		return false;
	}
	if (!pbft_cluster_hides(b->cluster, key, err, sizeof(err)))
		return true;
	explicit_bzero(key, 32);
	report_error("%s: %s", b->cfg.cluster, err);
	return false;
}

static bool key_of(const struct bench *b, u32 id, u8 key[32])
{
	char path[4096];

	if (!b->cfg.keys) {
		memcpy(key, b->key, 32);
		return true;
	}
	if (snprintf(path, sizeof(path), "%s/client-%u.key", b->cfg.keys, id) < (int)sizeof(path))
		return load_key(b, path, key);
	report_error("--keys %s: the path is too long", b->cfg.keys);
	return false;
}

/* Load the key of the single client, and look up its id unless one was given. */
static bool find_client(struct bench *b)
{
	u32 id = b->cfg.id;
	char err[512];
	int ret = 0;

	if (!load_key(b, b->cfg.key, b->key))
		return false;
	if (!id)
		ret = pbft_find_client(b->cluster, b->key, &id, err, sizeof(err));
	if (ret)
		report_error("key file %s, cluster file %s: %s", b->cfg.key, b->cfg.cluster, err);
	b->cfg.first = id;
	b->cfg.last = id;
	return !ret;
}

static bool open_client(struct bench *b, struct bench_client *c, u32 id)
{
	u8 key[32];
	int ret;

	c->bench = b;
	c->id = id;
	c->ops = calloc(b->cfg.depth, sizeof(*c->ops));
	if (!c->ops || getrandom(&c->rng, sizeof(c->rng), 0) != sizeof(c->rng)) {
		report_error("cannot set up client %u: out of memory, or no random numbers are available", id);
		return false;
	}
	if (!key_of(b, id, key))
		return false;
	ret = b->transport ?
		pbft_client_open_on(&c->client, b->transport, id, key) :
		pbft_client_open(&c->client, b->cluster, id, key);
	explicit_bzero(key, sizeof(key));
	if (ret)
		report_error("cannot open client %u of %s: %s", id, b->cfg.cluster,
			     pbft_client_strerror(ret));
	return !ret;
}

static bool open_transport(struct bench *b)
{
	u32 flags = b->cfg.no_offload ? PBFT_TRANSPORT_PLAIN : 0;
	int ret;

	if (!b->cfg.one_socket)
		return true;
	ret = pbft_transport_open(&b->transport, b->cluster, flags);
	if (ret)
		report_error("cannot open a socket for the clients of %s: %s", b->cfg.cluster,
			     pbft_client_strerror(ret));
	return !ret;
}

static bool open_clients(struct bench *b)
{
	u32 i;

	b->count = b->cfg.last - b->cfg.first + 1;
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
		if (!open_client(b, &b->clients[i], b->cfg.first + i))
			return false;
	return true;
}

static void close_clients(struct bench *b)
{
	u32 i;

	for (i = 0; b->clients && i < b->count; i++) {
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
	char err[512];
	int ret;

	ret = parse_options(argc, argv, &b.cfg);
	if (ret)
		return ret - 1;
	if (pbft_cluster_open(&b.cluster, b.cfg.cluster, err, sizeof(err))) {
		report_error("%s", err);
		return EXIT_USAGE;
	}
	b.run = clock_ns(CLOCK_REALTIME);
	ret = b.cfg.keys || find_client(&b) ? run(&b) : EXIT_USAGE;
	explicit_bzero(b.key, sizeof(b.key));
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
