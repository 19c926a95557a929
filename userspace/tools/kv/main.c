// SPDX-License-Identifier: GPL-2.0
/* pbft-kv: a client of the key-value service, and of others. Options and the table of commands. */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdlib.h>

#include "lib/util/number.h"
#include "lib/cli/output.h"
#include "lib/cli/default_paths.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/version.h"
#include "tool.h"

struct command {
	const char *name;
	int min, max;		/* arguments */
	int (*run)(struct tool *t, int argc, char **argv);
	const char *args, *help;
};

static const struct command commands[] = {
	{ "put", 2, 2, cmd_put, "KEY VALUE", "store a value" },
	{ "get", 1, 1, cmd_get, "KEY", "print it; with -0 without a newline" },
	{ "del", 1, 1, cmd_del, "KEY", "delete it" },
	{ "cas", 3, 3, cmd_cas, "KEY OLD|- NEW",
	  "store NEW if the value is OLD (-: if there is none)" },
	{ "list", 0, 1, cmd_list, "[PREFIX]", "print the keys, in order" },
	{ "dump", 0, 1, cmd_dump, "[PREFIX]", "print records, as load reads them" },
	{ "load", 1, 1, cmd_load, "FILE|-",
	  "store a dump, or lines of KEY tab VALUE; with -0 KEY NUL VALUE NUL" },
	{ "verify", 1, 1, cmd_verify, "FILE|-",
	  "read every record back and compare; with --acked only those keys" },
	{ "load-dpkg", 0, 1, cmd_load_dpkg, "[FILE]",
	  "store every package of a dpkg status file, as package:arch" },
	{ "verify-dpkg", 0, 1, cmd_verify_dpkg, "[FILE]", "read them back and compare" },
	{ "call", 1, 1, cmd_call, "TEXT",
	  "send TEXT to another service than the key-value store, and print its result" },
	{ "status", 0, 0, cmd_status, "", "show all replicas, and how many more may fail" },
};

static void help(FILE *out)
{
	u32 i;

	fputs("usage: pbft-kv [-c FILE] [-i ID] [-k FILE] [OPTION...] COMMAND ...\n"
	      "A first argument that begins with '-' needs a \"--\" before it.\n\n", out);
	for (i = 0; i < ARRAY_SIZE(commands); i++)
		fprintf(out, "  %-11s %-14s %s\n", commands[i].name,
			commands[i].args, commands[i].help);
	fputs("\n"
	      "  -c, --cluster FILE   the cluster file; default: $PBFT_CLUSTER, else\n"
	      "                       " PBFT_CONF_DIR "/cluster.conf\n"
	      "  -i, --id ID          which of its clients we are; default: whose key it is\n"
	      "  -k, --key FILE       our private key; default: $PBFT_KEY, else\n"
	      "                       " PBFT_CONF_DIR "/client.key\n"
	      "      --open           be a client that nobody has registered, with the key of -k\n"
	      "                       or $PBFT_KEY, else with a fresh one\n"
	      "  -t, --timeout TIME   for one operation: 500ms, 2min, or seconds; default 60,\n"
	      "                       0: for ever\n"
	      "  -0, --null           records and keys end with NUL instead of newline\n"
	      "      --backup         dump: any bytes, and a checksum that load verifies;\n"
	      "                       load, verify: accept nothing else\n"
	      "      --acked FILE     load: append every acknowledged key;\n"
	      "                       verify: check only the keys in it\n"
	      "      --logged         put: done when its order is final, before it is executed\n"
	      "      --json           results and errors in JSON, one object for each record\n"
	      "  -q, --quiet          no progress\n"
	      "  -h, --help\n"
	      "  -V, --version\n"
	      "\n"
	      "Exit status: 0 done; 1 the answer is no (not found, conflict, differs);\n"
	      "2 wrong arguments or files; 3 no usable answer from the cluster;\n"
	      "4 the output cannot be written.\n",
	      out);
}

static bool parse_number(const char *text, double max, double *out)
{
	char *end;

	errno = 0;
	*out = strtod(text, &end);
	return end != text && !*end && !errno && *out >= 0 && *out <= max;
}

struct options {
	const char *cluster, *key;
	bool open;
};

static const struct option long_options[] = {
	{ "cluster", required_argument, NULL, 'c' },
	{ "id", required_argument, NULL, 'i' },
	{ "key", required_argument, NULL, 'k' },
	{ "open", no_argument, NULL, 'O' },
	{ "timeout", required_argument, NULL, 't' },
	{ "null", no_argument, NULL, '0' },
	{ "backup", no_argument, NULL, 'B' },
	{ "acked", required_argument, NULL, 'A' },
	{ "logged", no_argument, NULL, 'L' },
	{ "json", no_argument, NULL, 'J' },
	{ "quiet", no_argument, NULL, 'q' },
	{ "help", no_argument, NULL, 'h' },
	{ "version", no_argument, NULL, 'V' },
	{ 0 }
};

/* Return 0 to go on, else the exit status + 1. */
static int take_option(int opt, char **argv, struct tool *t, struct options *o)
{
	double number;

	switch (opt) {
	case 'c':
		o->cluster = optarg;
		return 0;
	case 'k':
		o->key = optarg;
		return 0;
	case 'O':
		o->open = true;
		return 0;
	case 'i':
		if (!parse_number(optarg, PBFT_LAST_CLIENT_ID, &number) ||
		    number < PBFT_FIRST_CLIENT_ID || number != (u32)number) {
			report_error("the client id \"%s\" is not a number from %u to %u",
				     optarg, PBFT_FIRST_CLIENT_ID, PBFT_LAST_CLIENT_ID);
			return 1 + EXIT_USAGE;
		}
		t->id = number;
		return 0;
	case 't':
		if (pbft_seconds_from_text(&t->timeout, optarg, 1000000000))
			return 0;
		report_error("the timeout \"%s\" is neither a number of seconds nor a time such as 500ms",
			     optarg);
		return 1 + EXIT_USAGE;
	case '0':
		t->nul = true;
		return 0;
	case 'B':
		t->backup = true;
		return 0;
	case 'A':
		t->acked = optarg;
		return 0;
	case 'L':
		t->logged = true;
		return 0;
	case 'J':
		wants_json = true;
		opterr = 0;
		return 0;
	case 'q':
		t->quiet = true;
		return 0;
	case 'h':
		help(stdout);
		return 1 + EXIT_DONE;
	case 'V':
		pbft_print_version("pbft-kv");
		return 1 + EXIT_DONE;
	default:
		wrong_option(argv);
		return 1 + EXIT_USAGE;
	}
}

static const struct command *find_command(const char *name, int args)
{
	u32 i;

	if (!name) {
		report_error("no command: try pbft-kv --help");
		return NULL;
	}
	for (i = 0; i < ARRAY_SIZE(commands); i++) {
		const struct command *cmd = &commands[i];

		if (strcmp(cmd->name, name))
			continue;
		if (args >= cmd->min && args <= cmd->max)
			return cmd;
		report_error("usage: pbft-kv ... %s %s", cmd->name, cmd->args);
		return NULL;
	}
	report_error("there is no command \"%s\": try pbft-kv --help", name);
	return NULL;
}

static bool read_files(struct tool *t, struct options *o)
{
	char err[512];

	o->cluster = pbft_find_cluster(o->cluster, "-c FILE", err, sizeof(err));
	if (o->cluster)
		o->key = pbft_find_client_key(o->key, "-k FILE", err, sizeof(err));
	if (!o->cluster || !o->key || pbft_cluster_open(&t->cluster, o->cluster, err, sizeof(err)) ||
	    pbft_key_load(o->key, false, t->key, err, sizeof(err)))
		report_error("%s", err);
	else if (pbft_cluster_hides(t->cluster, t->key, err, sizeof(err)))
		report_error("%s: %s", o->cluster, err);
	else if (!t->id && pbft_find_client(t->cluster, t->key, &t->id, err, sizeof(err)))
		report_error("%s and %s: %s", o->key, o->cluster, err);
	else
		return true;
	return false;
}

static bool open_client(struct tool *t, const struct options *o)
{
	int ret = pbft_client_open(&t->client, t->cluster, t->id, t->key);

	explicit_bzero(t->key, sizeof(t->key));
	if (ret)
		report_error("client %u of %s: %s", t->id, o->cluster, pbft_client_strerror(ret));
	return !ret;
}

static bool be_open_client(struct tool *t, const struct options *o)
{
	char err[512];
	const char *cluster = pbft_find_cluster(o->cluster, "-c FILE", err, sizeof(err));
	const char *env = getenv("PBFT_KEY"), *key = o->key ?: env && *env ? env : NULL;
	int ret;

	if (!cluster || pbft_cluster_open(&t->cluster, cluster, err, sizeof(err)) ||
	    (key && pbft_key_load(key, false, t->key, err, sizeof(err)))) {
		report_error("%s", err);
		return false;
	}
	ret = pbft_open_client_new(&t->open, t->cluster, key ? t->key : NULL);
	if (ret)
		report_error("%s: %s", cluster, pbft_open_client_explain(NULL, ret));
	return !ret;
}

static bool be_client(struct tool *t, struct options *o, const struct command *cmd)
{
	if (!o->open)
		return read_files(t, o) && (cmd->run == cmd_status || open_client(t, o));
	if (!t->id && !t->logged && cmd->run != cmd_status)
		return be_open_client(t, o);
	report_error("--id, --logged and status are for registered clients, not for --open");
	return false;
}

/* Options before the command, and between it and its arguments. */
static int take_options(int argc, char **argv, struct tool *t, struct options *o)
{
	int opt, ret;

	/* "+": an argument further on may look like an option */
	while ((opt = getopt_long(argc, argv, "+c:i:k:t:0qhV", long_options, NULL)) != -1) {
		ret = take_option(opt, argv, t, o);
		if (ret)
			return ret;
	}
	return 0;
}

static int run(int argc, char **argv)
{
	struct tool tool = { .timeout = 60 * 1000000000ull };
	struct options options = { 0 };
	const struct command *cmd;
	const char *name;
	int ret;

	ret = take_options(argc, argv, &tool, &options);
	if (ret)
		return ret - 1;
	name = argv[optind];
	if (name) {
		argc -= optind;
		argv += optind;
		optind = 0;	/* start over, behind the command */
		ret = take_options(argc, argv, &tool, &options);
		if (ret)
			return ret - 1;
	}
	argc -= optind;
	argv += optind;
	cmd = find_command(name, argc);
	if (cmd && tool.logged && cmd->run != cmd_put) {
		report_error("--logged goes with put only");
		return EXIT_USAGE;
	}
	if (cmd && tool.backup && cmd->run != cmd_dump && cmd->run != cmd_load &&
	    cmd->run != cmd_verify) {
		report_error("--backup goes with dump, load and verify only");
		return EXIT_USAGE;
	}
	ret = EXIT_USAGE;
	if (cmd && be_client(&tool, &options, cmd))
		ret = cmd->run(&tool, argc, argv);
	explicit_bzero(tool.key, sizeof(tool.key));
	pbft_client_close(tool.client);
	pbft_open_client_free(tool.open);
	pbft_cluster_close(tool.cluster);
	return ret;
}

int main(int argc, char **argv)
{
	int ret;

	program_name = "pbft-kv";
	pbft_keep_secrets();
	pbft_output_begin();
	signal(SIGPIPE, SIG_IGN);
	ret = run(argc, argv);
	return output_complete() ? ret : ret ?: EXIT_OUTPUT;
}
