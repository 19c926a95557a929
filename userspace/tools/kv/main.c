// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-kv: a client of the key-value service and of the other services. This file has the option
 * parser and the table of commands.
 */
#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>

#include "lib/util/number.h"
#include "lib/cli/output.h"
#include "lib/cli/default_paths.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/version.h"
#include "mvcc.h"

struct command {
	const char *name;
	int min, max;		/* minimum and maximum number of arguments */
	int (*run)(struct tool *t, int argc, char **argv);
	const char *args, *help;
	const char *options;	/* letters of the non-global options that this command accepts */
	bool registered;	/* only for registered clients, not with --open */
};

#define ANY	INT_MAX

static const struct command commands[] = {
	{ "put", 2, 2, cmd_put, "KEY VALUE", "store a value", "FE", false },
	{ "get", 1, 1, cmd_get, "KEY", "print a value; -0 omits the newline", "PR", false },
	{ "del", 1, 1, cmd_del, "KEY", "delete a key", "P", false },
	{ "cas", 3, 3, cmd_cas, "KEY OLD|- NEW",
	  "store NEW if the value is OLD (-: if the key does not exist)", "", false },
	{ "list", 0, 1, cmd_list, "[PREFIX]", "print the keys, in order", "", false },
	{ "dump", 0, 1, cmd_dump, "[PREFIX]", "print records as input for load", "", false },
	{ "load", 1, 1, cmd_load, "FILE|-",
	  "store a dump, or lines of KEY tab VALUE; with -0 KEY NUL VALUE NUL", "", false },
	{ "verify", 1, 1, cmd_verify, "FILE|-",
	  "compare the stored records with those in FILE", "", false },
	{ "load-dpkg", 0, 1, cmd_load_dpkg, "[FILE]",
	  "store every package of a dpkg status file, as package:arch", "", false },
	{ "verify-dpkg", 0, 1, cmd_verify_dpkg, "[FILE]",
	  "compare the stored packages with a dpkg status file", "", false },
	{ "call", 1, 1, cmd_call, "TEXT",
	  "send TEXT to a service of your own, and print the result", "", false },
	{ "follow", 0, 1, cmd_follow, "[AFTER]",
	  "print the entries that your service publishes, as they appear", "N", true },
	{ "status", 0, 0, cmd_status, "", "show all replicas, and how many more may fail", "", false },
	{ "range", 1, 2, cmd_range, "KEY [END]", "mvcc: print revisions, keys and values", "PR", true },
	{ "watch", 1, 2, cmd_watch, "KEY [END]", "mvcc: print each change", "PRN", true },
	{ "txn", 0, 1, cmd_txn, "[FILE]",
	  "mvcc: run lines like: if mod(KEY) = 7, then put KEY VALUE, else get KEY", "", true },
	{ "lease", 1, 2, cmd_lease, "VERB [ARG]",
	  "mvcc: grant TTL, renew ID, keep-alive ID, revoke ID, show ID, list", "", true },
	{ "lock", 1, ANY, cmd_lock, "NAME [-- CMD]",
	  "mvcc: hold a lock while CMD runs, or until interrupted", "TW", true },
	{ "elect", 2, ANY, cmd_elect, "NAME VALUE ...",
	  "mvcc: like lock, but also publish VALUE as the leader", "TW", true },
	{ "leader", 1, 1, cmd_leader, "NAME", "mvcc: print the leader's VALUE", "", true },
	{ "revision", 0, 0, cmd_revision, "", "mvcc: print the current revision", "", true },
	{ "compact", 1, 1, cmd_compact, "REVISION", "mvcc: discard older history", "", true },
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
	      "  -i, --id ID          the client id; default: the id that matches the key\n"
	      "  -k, --key FILE       the client's private key; default: $PBFT_KEY, else\n"
	      "                       " PBFT_CONF_DIR "/client.key\n"
	      "      --open           connect as an unregistered client, using the key from -k\n"
	      "                       or $PBFT_KEY, or else a newly generated key\n"
	      "  -t, --timeout TIME   timeout for each operation, in seconds or with a unit\n"
	      "                       (500ms, 2min); default 60; 0 disables it\n"
	      "  -0, --null           records and keys end with NUL instead of newline\n"
	      "      --backup         dump: use a binary-safe format with a checksum;\n"
	      "                       load, verify: accept only that format\n"
	      "      --acked FILE     load: append every acknowledged key to FILE;\n"
	      "                       verify: check only the keys in FILE\n"
	      "      --logged         put: return once the operation is committed, without\n"
	      "                       waiting for its execution\n"
	      "      --file FILE      put: take the value from FILE, or from standard input for -\n"
	      "      --lease ID       put: delete the key when this lease ends\n"
	      "      --prefix         get, del, range, watch: all keys that begin with KEY\n"
	      "      --rev REVISION   get, range: read at this revision; watch: start at it\n"
	      "      --count N        watch, follow: exit after N lines\n"
	      "      --ttl TIME       lock, elect: how long the lock outlives a crash; default 10\n"
	      "      --wait TIME      lock, elect: give up if the lock is not free within TIME\n"
	      "      --json           print results and errors as JSON, one object per record\n"
	      "  -q, --quiet          do not show progress\n"
	      "  -h, --help\n"
	      "  -V, --version\n"
	      "\n"
	      "Exit status: 0 success; 1 negative result (not found, conflict, mismatch);\n"
	      "2 invalid arguments or files; 3 no usable answer from the cluster;\n"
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
	char given[8];		/* letters of the command-specific options that were given */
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
	{ "file", required_argument, NULL, 'F' },
	{ "lease", required_argument, NULL, 'E' },
	{ "prefix", no_argument, NULL, 'P' },
	{ "rev", required_argument, NULL, 'R' },
	{ "count", required_argument, NULL, 'N' },
	{ "ttl", required_argument, NULL, 'T' },
	{ "wait", required_argument, NULL, 'W' },
	/*
	 * Scripts may use --c, --l and --t, which getopt_long() would otherwise reject as ambiguous
	 * abbreviations.
	 */
	{ "c", required_argument, NULL, 'c' },
	{ "l", no_argument, NULL, 'L' },
	{ "t", required_argument, NULL, 't' },
	{ "json", no_argument, NULL, 'J' },
	{ "quiet", no_argument, NULL, 'q' },
	{ "help", no_argument, NULL, 'h' },
	{ "version", no_argument, NULL, 'V' },
	{ 0 }
};

static bool parse_command_option(int opt, struct tool *t)
{
	switch (opt) {
	case 'F':
		t->file = optarg;
		return true;
	case 'E':
		return take_lease(optarg, &t->lease);
	case 'P':
		t->prefix = true;
		return true;
	case 'R':
		return take_number("the revision", optarg, &t->revision);
	case 'N':
		return take_number("the count", optarg, &t->count);
	case 'T':
		return parse_ttl(optarg, &t->ttl);
	default:
		if (pbft_seconds_from_text(&t->wait, optarg, 1000000000))
			return true;
		report_error("--wait needs a time such as 500ms, not \"%s\"", optarg);
		return false;
	}
}

/* Handle one option. Return 0 to continue, or else the exit status + 1. */
static int parse_option(int opt, char **argv, struct tool *t, struct options *o)
{
	double number;

	if (strchr("FEPRNTW", opt)) {
		if (!strchr(o->given, opt))
			o->given[strlen(o->given)] = opt;
		return parse_command_option(opt, t) ? 0 : 1 + EXIT_USAGE;
	}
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
		wrong_option(opt, argv, long_options);
		return 1 + EXIT_USAGE;
	}
}

static const struct command *find_command(const char *name)
{
	if (!name) {
		report_error("no command: try pbft-kv --help");
		return NULL;
	}
	for (u32 i = 0; i < ARRAY_SIZE(commands); i++)
		if (!strcmp(commands[i].name, name))
			return &commands[i];
	report_error("there is no command \"%s\": try pbft-kv --help", name);
	return NULL;
}

static bool check_usage(const struct command *cmd, const struct tool *t, const struct options *o,
			int args)
{
	const char misplaced = o->given[strspn(o->given, cmd->options)];

	for (const struct option *opt = long_options; misplaced && opt->name; opt++)
		if (opt->val == misplaced)
			report_error("--%s does not go with %s", opt->name, cmd->name);
	if (misplaced)
		return false;
	/*
	 * An --acked that has no effect on this command is a warning and not an error, because
	 * earlier releases accept the combination.
	 */
	if (t->acked && cmd->run != cmd_load && cmd->run != cmd_verify &&
	    cmd->run != cmd_load_dpkg && cmd->run != cmd_verify_dpkg)
		report_error("warning: --acked has no effect on %s", cmd->name);
	args += !!t->file;
	if (args < cmd->min || args > cmd->max)
		report_error("usage: pbft-kv ... %s %s", cmd->name, t->file ? "--file FILE KEY" : cmd->args);
	else if (t->logged && cmd->run != cmd_put)
		report_error("--logged goes with put only");
	else if (t->backup && cmd->run != cmd_dump && cmd->run != cmd_load && cmd->run != cmd_verify)
		report_error("--backup goes with dump, load and verify only");
	else
		return true;
	return false;
}

static void report_unsaved(int err, const char *message)
{
	if (err)
		report_error("%s", message);
}

/* The library's own warning about a file that it cannot update would not be JSON. */
static int open_cluster(struct tool *t, const char *path, char *err, size_t errlen)
{
	const int ret = pbft_cluster_open(&t->cluster, path, err, errlen);

	if (!ret)
		pbft_cluster_on_save(t->cluster, report_unsaved);
	return ret;
}

static bool read_files(struct tool *t, struct options *o)
{
	char err[512];

	o->cluster = pbft_find_cluster(o->cluster, "-c FILE", err, sizeof(err));
	if (o->cluster)
		o->key = pbft_find_client_key(o->key, "-k FILE", err, sizeof(err));
	if (!o->cluster || !o->key || open_cluster(t, o->cluster, err, sizeof(err)) ||
	    pbft_key_load(o->key, false, t->key, err, sizeof(err)))
		report_error("%s", err);
	else if (pbft_cluster_hides(t->cluster, t->key, err, sizeof(err)))
		report_error("%s: %s", o->cluster, err);
	else if (!t->id && pbft_find_client(t->cluster, t->key, &t->id, err, sizeof(err)))
		report_error("key file %s, cluster file %s: %s", o->key, o->cluster, err);
	else
		return true;
	return false;
}

static bool open_client(struct tool *t, const struct options *o)
{
	int ret = pbft_client_open(&t->client, t->cluster, t->id, t->key) ?:
		  pbft_mvcc_open(&t->mvcc, t->client);

	explicit_bzero(t->key, sizeof(t->key));
	if (ret)
		report_error("cannot open client %u of %s: %s", t->id, o->cluster, pbft_client_strerror(ret));
	return !ret;
}

static bool run_as_open_client(struct tool *t, const struct options *o)
{
	char err[512];
	const char *cluster = pbft_find_cluster(o->cluster, "-c FILE", err, sizeof(err));
	const char *env = getenv("PBFT_KEY"), *key = o->key ?: env && *env ? env : NULL;
	int ret;

	if (!cluster || open_cluster(t, cluster, err, sizeof(err)) ||
	    (key && pbft_key_load(key, false, t->key, err, sizeof(err)))) {
		report_error("%s", err);
		return false;
	}
	ret = pbft_open_client_new(&t->open, t->cluster, key ? t->key : NULL);
	if (ret)
		report_error("%s: %s", cluster, pbft_open_client_explain(NULL, ret));
	return !ret;
}

static bool run_as_client(struct tool *t, struct options *o, const struct command *cmd)
{
	if (!o->open)
		return read_files(t, o) && (cmd->run == cmd_status || open_client(t, o));
	if (cmd->registered || o->given[strspn(o->given, "F")]) {
		report_error("the command %s, as given, is for registered clients, not for --open", cmd->name);
		return false;
	}
	if (!t->id && !t->logged && cmd->run != cmd_status)
		return run_as_open_client(t, o);
	report_error("--id, --logged and the command status are for registered clients, not for --open");
	return false;
}

/* Parse the options. Unless @anywhere is set, stop at the first word that is not an option. */
static int parse_options(int argc, char **argv, bool anywhere, struct tool *t, struct options *o)
{
	static const char letters[] = "+:c:i:k:t:0qhV";
	int opt, ret;

	optind = 0;
	while ((opt = getopt_long(argc, argv, letters + anywhere, long_options, NULL)) != -1) {
		ret = parse_option(opt, argv, t, o);
		if (ret)
			return ret;
	}
	return 0;
}

/*
 * May options follow the command's arguments? Always, for a command that is restricted to
 * registered clients (cmd->registered). The other commands, such as put, must accept keys and
 * values that begin with "--". For them, a word that begins with "--" is an option only if there
 * would otherwise be too many arguments.
 */
static bool has_late_options(const struct command *cmd, int argc, char **argv)
{
	for (int i = 1; argc > cmd->max && i < argc; i++)
		if (!strncmp(argv[i], "--", 2))
			return true;
	return cmd->registered;
}

static int run(int argc, char **argv)
{
	struct tool tool = { .timeout = 60 * 1000000000ull, .wait = U64_MAX };
	struct options options = { 0 };
	const struct command *cmd;
	const char *name;
	int ret;

	ret = parse_options(argc, argv, false, &tool, &options);
	if (ret)
		return ret - 1;
	argc -= optind;
	argv += optind;
	name = argv[0];
	ret = name ? parse_options(argc, argv, false, &tool, &options) : 0;
	if (ret)
		return ret - 1;
	cmd = find_command(name);
	if (cmd && has_late_options(cmd, argc - optind, argv + optind))
		ret = parse_options(argc, argv, true, &tool, &options);
	if (ret)
		return ret - 1;
	argc -= optind;
	argv += optind;
	if (!cmd || !check_usage(cmd, &tool, &options, argc))
		return EXIT_USAGE;
	ret = EXIT_USAGE;
	if (run_as_client(&tool, &options, cmd))
		ret = cmd->run(&tool, argc, argv);
	explicit_bzero(tool.key, sizeof(tool.key));
	pbft_mvcc_close(tool.mvcc);
	pbft_client_close(tool.client);
	pbft_open_client_free(tool.open);
	pbft_cluster_close(tool.cluster);
	return ret;
}

int main(int argc, char **argv)
{
	int ret;

	program_name = "pbft-kv";
	pbft_disable_coredump();
	pbft_output_begin();
	signal(SIGPIPE, SIG_IGN);
	ret = run(argc, argv);
	return output_complete() ? ret : ret ?: EXIT_OUTPUT;
}
