// SPDX-License-Identifier: GPL-2.0
/* pbft-bench: the command line. */
#include <stdlib.h>

#include "bench.h"

static const char help[] =
"usage: pbft-bench [-c FILE] [-k FILE] [-i ID] [--clients N] [OPTION...]\n"
"       pbft-bench [-c FILE] --keys DIR --clients FIRST[-LAST] [OPTION...]\n"
"\n"
"  -c, --cluster FILE      the cluster file; default: $PBFT_CLUSTER, else\n"
"                          " PBFT_CONF_DIR "/cluster.conf, else " DEFAULT_DIRECTORY "/cluster.conf\n"
"      --clients N         run N clients that share one key, 1 to 128; default 1\n"
"      --keys DIR          give each client its own key, DIR/client-ID.key; --clients\n"
"                          is then FIRST[-LAST], a range of ids in the cluster file\n"
"  -k, --key FILE          the clients' private key; default: $PBFT_KEY,\n"
"                          else client.key beside the cluster file, or in " PBFT_CONF_DIR "\n"
"  -i, --id ID             the client id; default: the id that matches the key\n"
"  -w, --workload W        A/B: requests of A and replies of B bytes (default 0/0);\n"
"                          put, get, mix: the key-value service\n"
"      --logged            wait only for the commit, except for a get\n"
"      --mvcc              send put and get as pbft-etcd sends Put and Range\n"
"  -d, --depth N           operations outstanding for each client, 1 to 64; default 1\n"
"  -r, --rate N            run an open loop with a total of N evenly spaced operations\n"
"                          per second; latency is measured from each scheduled start\n"
"  -s, --seconds S         measure for this long; default 10\n"
"  -n, --ops N             measure this many operations instead\n"
"      --warmup S          run for this long before measuring; default 1\n"
"      --key-space N       number of keys for put, get and mix; default 1000\n"
"      --sequential        use the keys in order, not at random\n"
"      --value-size N      size of each value in bytes; default 100\n"
"      --read-percent N    percentage of reads in the mix workload; default 50\n"
"  -t, --timeout S         timeout for each operation; default 60\n"
"      --one-socket        with --keys: share one socket among all clients\n"
"      --no-offload        with --one-socket: disable UDP GSO and GRO\n"
"  -I, --interval S        print the throughput at this interval\n"
"  -j, --json FILE         write the results to FILE as JSON (- for standard output),\n"
"                          and print errors as JSON\n"
"  -H, --history FILE      put, get, mix: write one line per operation to FILE:\n"
"                          CLIENT INVOKED RETURNED OP KEY ARGUMENT RESULT\n"
"                          (times in ns; after a timeout, RETURNED is \"-\" and RESULT\n"
"                          is \"unknown\")\n"
"  -h, --help\n"
"  -V, --version\n"
"\n"
"A time S is a number of seconds, or has a unit, as in 500ms or 2min.\n"
"Exit status: 0 success; 1 some operations failed; 2 invalid arguments or files;\n"
"3 nothing could be measured; 4 the results cannot be written.\n";

static const char *parse_rate(void *rate, const char *text)
{
	char *end;
	const double v = strtod(text, &end);

	*(double *)rate = v;
	return end != text && !*end && v >= 0 && v <= 1e9 ? NULL : "a number from 0 to 1000000000";
}

static const char *parse_workload(void *config, const char *text)
{
	const struct range size = SIZE(0, PBFT_KV_ECHO_MAX);
	struct config *cfg = config;
	u64 len[2];

	cfg->workload_name = text;
	if (!strcmp(text, "put")) {
		cfg->workload = LOAD_PUT;
	} else if (!strcmp(text, "get")) {
		cfg->workload = LOAD_GET;
	} else if (!strcmp(text, "mix")) {
		cfg->workload = LOAD_MIX;
	} else if (parse_both(len, text, '/', size, size)) {
		cfg->workload = LOAD_ECHO;
		cfg->request_len = len[0];
		cfg->reply_len = len[1];
	} else {
		return "put, get, mix, or the sizes of a request and a reply that fit in an operation, such as 0/4096";
	}
	return NULL;
}

/* With --keys, @text is a range of ids. Otherwise it is the number of clients that share a key. */
static void read_clients(struct config *cfg, const char *text)
{
	const char *expected;
	u64 ids[2], count;

	if (!cfg->keys) {
		if (parse_value(&count, text ?: "1", NUMBER(1, PBFT_KEY_USERS)))
			bad_usage("--clients %s: not a number from 1 to %u, which is how many clients can share a key; a range of ids needs --keys DIR",
				  text, PBFT_KEY_USERS);
		if (count > 1 && cfg->one_socket)
			bad_usage("--one-socket needs --keys: clients that share a key cannot share a socket");
		cfg->clients = count;
		return;
	}
	if (!text)
		bad_usage("--keys and --clients go together: give both the directory of the keys and the client ids");
	expected = parse_client_ids(ids, text);
	if (expected)
		bad_usage("--clients %s: not %s", text, expected);
	if (ids[0] < PBFT_FIRST_CLIENT_ID)
		bad_usage("--clients: the lowest client id is %u; without --keys, this option is the number of clients",
			  PBFT_FIRST_CLIENT_ID);
	cfg->first_id = ids[0];
	cfg->clients = ids[1] - ids[0] + 1;
}

static void check_config(const struct config *cfg)
{
	if (cfg->history && cfg->workload == LOAD_ECHO)
		bad_usage("--history needs the workload put, get or mix");
	if (cfg->logged && cfg->workload == LOAD_GET)
		bad_usage("--logged does not go with the workload get: a get must wait for its result");
	if (cfg->mvcc && (cfg->workload == LOAD_ECHO || cfg->logged || cfg->one_socket))
		bad_usage("--mvcc needs the workload put, get or mix, and goes with neither --logged nor --one-socket");
	if (!cfg->ops && !cfg->seconds)
		bad_usage("nothing to measure: --seconds is 0 and there is no --ops");
	if (cfg->interval && cfg->interval < 1000000)
		bad_usage("--interval must be at least a millisecond");
	if (cfg->no_offload && !cfg->one_socket)
		bad_usage("--no-offload needs --one-socket: it applies only to a shared socket");
	if (cfg->keys && (cfg->login.key_file || cfg->login.id || cfg->login.name))
		bad_usage("give either --keys for clients with their own keys, or -k and -i for clients that share one");
}

void read_config(int argc, char **argv, struct config *cfg)
{
	const struct range duration = SECONDS(0, 1000000 * NSEC_PER_SEC);
	const char *clients = NULL;
	const struct opt opts[] = {
		LOGIN_OPTIONS(&cfg->login),
		{ "keys", .value = &cfg->keys },
		{ "clients", .value = &clients },
		{ "workload", 'w', .parse = parse_workload, .to = cfg },
		{ "logged", .flag = &cfg->logged },
		{ "mvcc", .flag = &cfg->mvcc },
		{ "depth", 'd', .number32 = &cfg->depth, .range = NUMBER(1, PBFT_CLIENT_WINDOW) },
		{ "rate", 'r', .parse = parse_rate, .to = &cfg->rate },
		{ "seconds", 's', .number = &cfg->seconds, .range = duration },
		{ "ops", 'n', .number = &cfg->ops, .range = NUMBER(1, 1ull << 40) },
		{ "warmup", .number = &cfg->warmup, .range = duration },
		{ "key-space", .number32 = &cfg->key_space, .range = NUMBER(1, 1u << 30) },
		{ "sequential", .flag = &cfg->sequential },
		{ "value-size", .number32 = &cfg->value_len, .range = SIZE(0, PBFT_KV_VALUE_MAX) },
		{ "read-percent", .number32 = &cfg->read_percent, .range = NUMBER(0, 100) },
		{ "timeout", 't', .number = &cfg->timeout, .range = SECONDS(0, TIME_LIMIT) },
		{ "one-socket", .flag = &cfg->one_socket },
		{ "no-offload", .flag = &cfg->no_offload },
		{ "interval", 'I', .number = &cfg->interval, .range = duration, .claims = 1 },
		{ "json", 'j', .value = &cfg->json, .given = &wants_json },
		{ "history", 'H', .value = &cfg->history },
	};
	struct command_line cl = { OPTIONS(opts), .help = help, .lost_status = EXIT_OUTPUT };

	*cfg = (struct config){
		.depth = 1,
		.workload_name = "0/0",
		.seconds = 10 * NSEC_PER_SEC,
		.warmup = NSEC_PER_SEC,
		.timeout = 60 * NSEC_PER_SEC,
		.key_space = 1000,
		.value_len = 100,
		.read_percent = 50,
	};
	read_options(&cl, argc, argv, 0);
	read_clients(cfg, clients);
	check_config(cfg);
}
