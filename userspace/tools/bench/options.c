// SPDX-License-Identifier: GPL-2.0
/* pbft-bench: the command line. */
#include <errno.h>
#include <getopt.h>
#include <stdlib.h>

#include "bench.h"
#include "lib/util/number.h"
#include "lib/cli/default_paths.h"
#include "lib/cli/version.h"

static const char help[] =
"usage: pbft-bench [-c FILE] --keys DIR --clients FIRST[-LAST] [OPTION...]\n"
"       pbft-bench [-c FILE] [-k FILE] [-i ID] [OPTION...]\n"
"\n"
"  -c, --cluster FILE      the cluster file; default: $PBFT_CLUSTER, else\n"
"                          " PBFT_CONF_DIR "/cluster.conf\n"
"      --keys DIR          read the private keys from DIR/client-ID.key\n"
"      --clients A[-B]     range of client ids; all must be in the cluster file\n"
"  -k, --key FILE          run one client with this private key; default: $PBFT_KEY,\n"
"                          else " PBFT_CONF_DIR "/client.key\n"
"  -i ID                   the client id; default: the id that matches the key\n"
"  -w, --workload W        A/B: requests of A and replies of B bytes (default 0/0);\n"
"                          put, get, mix: the key-value service\n"
"      --logged            wait only for the commit, except for a get\n"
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
"      --one-socket        share one socket among all clients\n"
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

enum {
	OPT_KEYS = 256,
	OPT_CLIENTS,
	OPT_WARMUP,
	OPT_KEY_SPACE,
	OPT_VALUE_SIZE,
	OPT_READ_PERCENT,
	OPT_ONE_SOCKET,
	OPT_NO_OFFLOAD,
	OPT_LOGGED,
	OPT_SEQUENTIAL,
};

/* -i has no long form, because --id would make the abbreviation --i of --interval ambiguous. */
static const struct option options[] = {
	{ "cluster", required_argument, NULL, 'c' },
	{ "key", required_argument, NULL, 'k' },
	{ "keys", required_argument, NULL, OPT_KEYS },
	{ "clients", required_argument, NULL, OPT_CLIENTS },
	{ "workload", required_argument, NULL, 'w' },
	{ "logged", no_argument, NULL, OPT_LOGGED },
	{ "depth", required_argument, NULL, 'd' },
	{ "rate", required_argument, NULL, 'r' },
	{ "seconds", required_argument, NULL, 's' },
	{ "ops", required_argument, NULL, 'n' },
	{ "warmup", required_argument, NULL, OPT_WARMUP },
	{ "key-space", required_argument, NULL, OPT_KEY_SPACE },
	{ "sequential", no_argument, NULL, OPT_SEQUENTIAL },
	{ "value-size", required_argument, NULL, OPT_VALUE_SIZE },
	{ "read-percent", required_argument, NULL, OPT_READ_PERCENT },
	{ "timeout", required_argument, NULL, 't' },
	{ "one-socket", no_argument, NULL, OPT_ONE_SOCKET },
	{ "no-offload", no_argument, NULL, OPT_NO_OFFLOAD },
	{ "interval", required_argument, NULL, 'I' },
	{ "json", required_argument, NULL, 'j' },
	{ "history", required_argument, NULL, 'H' },
	{ "help", no_argument, NULL, 'h' },
	{ "version", no_argument, NULL, 'V' },
	{ 0 }
};

static bool number(const char *what, const char *text, u64 min, u64 max, u64 *out)
{
	char *end;

	errno = 0;
	*out = strtoull(text, &end, 10);
	if (*text >= '0' && *text <= '9' && !*end && !errno && *out >= min &&
	    *out <= max)
		return true;
	report_error("the %s \"%s\" is not a whole number from %llu to %llu", what,
		     text, (unsigned long long)min, (unsigned long long)max);
	return false;
}

static bool number32(const char *what, const char *text, u32 min, u32 max, u32 *out)
{
	u64 v;

	if (!number(what, text, min, max, &v))
		return false;
	*out = v;
	return true;
}

static bool real(const char *what, const char *text, double max, double *out)
{
	char *end;

	errno = 0;
	*out = strtod(text, &end);
	if (end != text && !*end && !errno && *out >= 0 && *out <= max)
		return true;
	report_error("the %s \"%s\" is not a number from 0 to %.0f", what, text, max);
	return false;
}

static bool seconds(const char *what, const char *text, u64 *ns)
{
	if (pbft_seconds_from_text(ns, text, 1000000))
		return true;
	report_error("the %s \"%s\" is neither a number of seconds up to 1000000 nor a time such as 500ms",
		     what, text);
	return false;
}

static bool clients(const char *text, struct config *cfg)
{
	char *copy = strdup(text), *dash = copy ? strchr(copy, '-') : NULL;
	bool good;

	if (!copy)
		return false;
	if (dash)
		*dash++ = '\0';
	good = number32("first client", copy, PBFT_FIRST_CLIENT_ID,
			PBFT_LAST_CLIENT_ID, &cfg->first);
	cfg->last = cfg->first;
	if (good && dash)
		good = number32("last client", dash, cfg->first,
				PBFT_LAST_CLIENT_ID, &cfg->last);
	free(copy);
	if (good && cfg->last - cfg->first >= PBFT_CLUSTER_CLIENTS_MAX) {
		report_error("--clients %s: a cluster has at most %d clients", text,
			     PBFT_CLUSTER_CLIENTS_MAX);
		return false;
	}
	return good;
}

static bool workload(const char *text, struct config *cfg)
{
	char *copy, *slash;
	bool good;

	cfg->workload_name = text;
	if (!strcmp(text, "put"))
		cfg->workload = LOAD_PUT;
	else if (!strcmp(text, "get"))
		cfg->workload = LOAD_GET;
	else if (!strcmp(text, "mix"))
		cfg->workload = LOAD_MIX;
	else
		cfg->workload = LOAD_ECHO;
	if (cfg->workload != LOAD_ECHO)
		return true;
	if (!strchr(text, '/')) {
		report_error("there is no workload \"%s\": use put, get, mix, or the request and reply sizes in bytes, such as 0/4096", text);
		return false;
	}
	copy = strdup(text);
	if (!copy)
		return false;
	slash = strchr(copy, '/');
	*slash++ = '\0';
	good = number32("request size", copy, 0, PBFT_KV_ECHO_MAX, &cfg->request_len) &&
	       number32("reply size", slash, 0, PBFT_KV_ECHO_MAX, &cfg->reply_len);
	free(copy);
	return good;
}

static bool parse_option(int opt, const char *arg, struct config *cfg)
{
	switch (opt) {
	case 'c':
		cfg->cluster = arg;
		return true;
	case OPT_KEYS:
		cfg->keys = arg;
		return true;
	case 'k':
		cfg->key = arg;
		return true;
	case 'i':
		return number32("client id", arg, PBFT_FIRST_CLIENT_ID, PBFT_LAST_CLIENT_ID,
				&cfg->id);
	case 'j':
		cfg->json = arg;
		return true;
	case 'H':
		cfg->history = arg;
		return true;
	case OPT_CLIENTS:
		return clients(arg, cfg);
	case 'w':
		return workload(arg, cfg);
	case 'd':
		return number32("depth", arg, 1, PBFT_CLIENT_WINDOW, &cfg->depth);
	case 'r':
		return real("rate", arg, 1e9, &cfg->rate);
	case 's':
		return seconds("time", arg, &cfg->seconds);
	case 'n':
		return number("number of operations", arg, 1, 1ull << 40, &cfg->ops);
	case OPT_WARMUP:
		return seconds("warm-up", arg, &cfg->warmup);
	case 't':
		return seconds("timeout", arg, &cfg->timeout);
	case 'I':
		return seconds("interval", arg, &cfg->interval);
	case OPT_LOGGED:
		return cfg->logged = true;
	case OPT_SEQUENTIAL:
		return cfg->sequential = true;
	case OPT_ONE_SOCKET:
		return cfg->one_socket = true;
	case OPT_NO_OFFLOAD:
		return cfg->no_offload = true;
	case OPT_KEY_SPACE:
		return number32("number of keys", arg, 1, 1u << 30, &cfg->key_space);
	case OPT_VALUE_SIZE:
		return number32("value size", arg, 0, PBFT_KV_VALUE_MAX, &cfg->value_len);
	case OPT_READ_PERCENT:
		return number32("percentage", arg, 0, 100, &cfg->read_percent);
	default:
		return false;
	}
}

/* Find the cluster file and the keys of one or several clients. */
static bool find_files(struct config *cfg)
{
	char err[512];

	if (!cfg->keys != !cfg->first) {
		report_error("--keys and --clients go together: give both the directory of the keys and the client ids");
		return false;
	}
	if (cfg->keys && (cfg->key || cfg->id)) {
		report_error("give either --keys and --clients for several clients, or -k and -i for one client");
		return false;
	}
	cfg->cluster = pbft_find_cluster(cfg->cluster, "-c FILE", err, sizeof(err));
	if (cfg->cluster && !cfg->keys)
		cfg->key = pbft_find_client_key(cfg->key, "-k FILE or --keys DIR", err,
						sizeof(err));
	if (cfg->cluster && (cfg->keys || cfg->key))
		return true;
	report_error("%s", err);
	return false;
}

static bool complete(struct config *cfg)
{
	if (cfg->history && cfg->workload == LOAD_ECHO)
		report_error("--history needs the workload put, get or mix");
	else if (cfg->logged && cfg->workload == LOAD_GET)
		report_error("--logged does not go with the workload get: a get must wait for its result");
	else if (!cfg->ops && !cfg->seconds)
		report_error("nothing to measure: --seconds is 0 and there is no --ops");
	else if (cfg->interval && cfg->interval < 1000000)
		report_error("--interval must be at least a millisecond");
	else if (cfg->no_offload && !cfg->one_socket)
		report_error("--no-offload needs --one-socket: it applies only to a shared socket");
	else
		return find_files(cfg);
	return false;
}

int parse_options(int argc, char **argv, struct config *cfg)
{
	static const char letters[] = ":c:k:i:w:d:r:s:n:t:I:j:H:hV";
	int opt;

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
	find_json(argc, argv, letters, options, 'j');
	while ((opt = getopt_long(argc, argv, letters, options, NULL)) != -1) {
		if (opt == 'h') {
			fputs(help, stdout);
			return 1;
		}
		if (opt == 'V') {
			pbft_print_version("pbft-bench");
			return 1;
		}
		if (opt == '?' || opt == ':')
			wrong_option(opt, argv, options);
		if (!parse_option(opt, optarg, cfg))
			return 1 + 2;
	}
	if (optind < argc) {
		report_error("\"%s\" is not an option: try pbft-bench --help", argv[optind]);
		return 1 + 2;
	}
	return complete(cfg) ? 0 : 1 + 2;
}
