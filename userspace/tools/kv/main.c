// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-kv: a client of the key-value service and of the other services. This file has the
 * options and the table of commands.
 */
#include <limits.h>
#include <signal.h>
#include <stdlib.h>

#include "lib/cli/output.h"
#include "lib/cli/no_coredump.h"
#include "lib/cli/suggest.h"
#include "habits.h"
#include "mvcc.h"

struct command {
	const char *name;
	int min, max;		/* minimum and maximum number of arguments */
	int (*run)(struct tool *t, int argc, char **argv);
	const char *args, *help;
	const char *options;	/* tags of the non-global options that this command accepts */
	bool registered;	/* only for registered clients, not with --open */
};

#define ANY	INT_MAX
/* After its output, a command waits at most this long for the slower replicas, to check them too. */
#define LAST_REPLIES_WAIT	(20 * NSEC_PER_MSEC)

static const struct command commands[] = {
	{ "put", 2, 2, cmd_put, "KEY VALUE", "store a value", "FE", false },
	{ "get", 1, 1, cmd_get, "KEY", "print a value; -0 omits the newline", "PR", false },
	{ "del", 1, 1, cmd_del, "KEY", "delete a key", "P", false },
	{ "cas", 3, 3, cmd_cas, "KEY OLD|- NEW",
	  "store NEW if the value is OLD (-: if the key does not exist)", "", false },
	{ "list", 0, 1, cmd_list, "[PREFIX]", "print the keys, in order", "", false },
	{ "dump", 0, 1, cmd_dump, "[PREFIX]", "print records as input for load", "", false },
	{ "load", 1, 1, cmd_load, "FILE|-",
	  "store a dump, or lines of KEY tab VALUE; with -0 KEY NUL VALUE NUL", "X", false },
	{ "verify", 1, 1, cmd_verify, "FILE|-",
	  "compare the stored records with those in FILE", "X", false },
	{ "load-dpkg", 0, 1, cmd_load_dpkg, "[FILE]",
	  "store every package of a dpkg status file, as package:arch", "X", false },
	{ "verify-dpkg", 0, 1, cmd_verify_dpkg, "[FILE]",
	  "compare the stored packages with a dpkg status file", "X", false },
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
	{ "log", 0, 1, cmd_log, "[DIR]",
	  "mvcc: print who has changed what, or update the archive DIR", "R", true },
	{ "receipt", 1, 1, cmd_receipt, "KEY", "mvcc: print a proof of the value for an outsider", "", true },
};

static void print_commands(void)
{
	puts("usage: pbft-kv [-c FILE] [-i ID] [-k FILE] [OPTION...] COMMAND ...\n"
	     "A first argument that begins with '-' needs a \"--\" before it.\n");
	for (u32 i = 0; i < ARRAY_SIZE(commands); i++)
		printf("  %-11s %-14s %s\n", commands[i].name, commands[i].args, commands[i].help);
	putchar('\n');
}

static const char help[] =
LOGIN_HELP
"      --open           connect as an unregistered client, using the key from -k\n"
"                       or $PBFT_KEY, or else a newly generated key\n"
"  -t, --timeout TIME   timeout for each operation, in seconds or with a unit\n"
"                       (500ms, 2min); default 60; 0 disables it\n"
"  -0, --null           records and keys end with NUL instead of newline\n"
"      --backup         dump: use a binary-safe format with a checksum;\n"
"                       load, verify: accept only that format\n"
"      --exact          load, verify: quotation marks, blanks, tabs and the like\n"
"                       in the lines are part of the data\n"
"      --acked FILE     load: append every acknowledged key to FILE;\n"
"                       verify: check only the keys in FILE\n"
"      --logged         put: return once the operation is committed, without\n"
"                       waiting for its execution\n"
"      --file FILE      put: take the value from FILE, or from standard input for -\n"
"      --lease ID       put: delete the key when this lease ends\n"
"      --prefix         get, del, range, watch: all keys that begin with KEY\n"
"      --rev REVISION   get, range: read at this revision; watch, log: start at it\n"
"      --count N        watch, follow: exit after N lines\n"
"      --ttl TIME       lock, elect: how long the lock outlives a crash; default 10\n"
"      --wait TIME      lock, elect: give up if the lock is not free within TIME\n"
"      --json           print results and errors as JSON, one object per record\n"
"  -q, --quiet          do not show progress\n"
"  -h, --help\n"
"  -V, --version\n"
"\n"
"Exit status: 0 success; 1 negative result (not found, conflict, mismatch);\n"
"2 invalid arguments or files; 3 a refusal, or no usable answer from the cluster;\n"
"4 the output cannot be written.\n";

static const struct command *find_command(const char *name)
{
	struct suggestion s = { .typed = name };

	for (u32 i = 0; i < ARRAY_SIZE(commands); i++) {
		if (!strcmp(commands[i].name, name))
			return &commands[i];
		suggest(&s, commands[i].name);
	}
	if (remedy_for_command(name))
		bad_usage("there is no command \"%s\": %s", name, remedy_for_command(name));
	bad_usage("there is no command \"%s\"%s", name, did_you_mean(&s));
}

static void refuse_foreign_option(const char *arg)
{
	if (remedy_for_option(arg))
		bad_usage("%s is an option of etcdctl: %s", arg, remedy_for_option(arg));
}

static void report_wrong_count(const struct command *cmd, const struct tool *t,
			       const struct command_line *cl)
{
	const int args = cl->n_args + !!t->file;
	const char *remedy = t->file ? NULL : remedy_for_count(cmd->name, args);

	for (int i = 1; args > cmd->max && i < cl->n_args; i++) {
		refuse_foreign_option(cl->args[i]);
		if (cl->args[i][0] == '-' && cl->args[i][1])
			remedy = "an option with one dash goes before the arguments";
	}
	report_error("too %s arguments%s%s; usage: pbft-kv ... %s %s", args > cmd->max ? "many" : "few",
		     remedy ? ": " : "", remedy ?: "", cmd->name, t->file ? "--file FILE KEY" : cmd->args);
}

/* Return the name of a given option that has a tag, but none of @tags. Return NULL if none has. */
static const char *given_except(const struct command_line *cl, const char *tags)
{
	for (int i = 0; i < cl->n_opts; i++)
		if (cl->given >> i & 1 && !strchr(tags, cl->opts[i].tag))
			return cl->opts[i].name;
	return NULL;
}

static bool check_usage(const struct command *cmd, const struct tool *t,
			const struct command_line *cl)
{
	const char *misplaced = given_except(cl, cmd->options);
	const int args = cl->n_args + !!t->file;

	if (misplaced) {
		report_error("--%s does not go with %s", misplaced, cmd->name);
		return false;
	}
	/*
	 * An --acked that has no effect on this command is a warning and not an error, because
	 * earlier releases accept the combination.
	 */
	if (t->acked && cmd->run != cmd_load && cmd->run != cmd_verify &&
	    cmd->run != cmd_load_dpkg && cmd->run != cmd_verify_dpkg)
		report_error("warning: --acked has no effect on %s", cmd->name);
	if (args < cmd->min || args > cmd->max)
		report_wrong_count(cmd, t, cl);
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

static void report_suspicion(void *arg, u32 replica, const char *message)
{
	report_error("%s", message);
}

/* Open an unregistered client. It has a new key, unless -k or PBFT_KEY names one. */
static bool open_unregistered(struct tool *t)
{
	struct login *l = &t->login;
	const char *env = getenv("PBFT_KEY");
	const bool has_key = l->key_file || (env && *env);
	int ret;

	if (has_key && !login_key(l))
		return false;
	ret = pbft_open_client_new(&t->open, t->cluster, has_key ? l->key : NULL);
	if (ret)
		snprintf(l->error, sizeof(l->error), "%s: %s", l->cluster_file,
			 pbft_open_client_explain(NULL, ret));
	return !ret;
}

/* Return false with a message in t->login.error. */
static bool open_client(struct tool *t, const struct command *cmd, bool unregistered)
{
	struct login *l = &t->login;
	int ret;

	if (!login_cluster(l, &t->cluster))
		return false;
	/* The library's own warning about a file that it cannot update would not be JSON. */
	pbft_cluster_on_save(t->cluster, report_unsaved);
	if (unregistered)
		return open_unregistered(t);
	if (!login_key(l) || !login_client(l, t->cluster, NULL, cmd->run == cmd_status ? NULL : &t->client))
		return false;
	pbft_client_on_suspicion(t->client, report_suspicion, NULL);
	ret = t->client ? pbft_mvcc_open(&t->mvcc, t->client) : 0;
	if (ret)
		snprintf(l->error, sizeof(l->error), "%s", pbft_client_strerror(ret));
	return !ret;
}

static bool goes_with_open(const struct command *cmd, const struct tool *t,
			   const struct command_line *cl)
{
	if (cmd->registered || given_except(cl, "FX"))
		report_error("the command %s, as given, is for registered clients, not for --open", cmd->name);
	else if (t->login.id || t->login.name || t->logged || cmd->run == cmd_status)
		report_error("--id, --logged and the command status are for registered clients, not for --open");
	else
		return true;
	return false;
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

/* Like read_options(), but an unknown option that etcdctl has gets its own message. */
static void read_kv_options(struct command_line *cl, int argc, char **argv)
{
	if (parse_options(cl, argc, argv) == PARSED_ERROR)
		for (int i = 1; i < argc && strcmp(argv[i], "--"); i++)
			if (memmem(cl->error, strlen(cl->error), argv[i], strcspn(argv[i], "=")) ||
			    !strncmp(argv[i], "-w", 2))
				refuse_foreign_option(argv[i]);
	read_options(cl, argc, argv, ANY);
}

/* As with flock(1), all words from the first of the program that is to run are that program's. */
static void read_options_before_program(struct command_line *cl, int own_args)
{
	char *own[2];
	int n;

	for (n = 0; n < own_args && cl->n_args && strcmp(cl->args[-1], "--"); n++) {
		own[n] = cl->args[0];
		read_kv_options(cl, cl->n_args, cl->args);
	}
	cl->args = memcpy(cl->args - n, own, n * sizeof(*own));
	cl->n_args += n;
}

/* Parse the options before the command, after it and, if it allows them, among its arguments. */
static const struct command *read_command(struct command_line *cl, int argc, char **argv)
{
	const struct command *cmd;

	read_kv_options(cl, argc, argv);
	argc = cl->n_args;
	argv = cl->args;
	if (!argc)
		bad_usage("no command");
	read_kv_options(cl, argc, argv);
	cmd = find_command(argv[0]);
	cl->in_order = cmd->max == ANY;
	if (cl->in_order)
		read_options_before_program(cl, cmd->min);
	else if (has_late_options(cmd, cl->n_args, cl->args))
		read_kv_options(cl, argc, argv);
	return cmd;
}

static bool prints_data(const struct command *cmd, int n_args, char **args)
{
	static typeof(cmd->run) const printing[] = {
		cmd_get, cmd_list, cmd_dump, cmd_call, cmd_follow, cmd_range, cmd_watch, cmd_txn,
		cmd_leader, cmd_receipt,
	};

	for (u32 i = 0; i < ARRAY_SIZE(printing); i++)
		if (cmd->run == printing[i])
			return true;
	if (cmd->run == cmd_log)
		return !n_args;
	return cmd->run == cmd_lease && !strcmp(args[0], "show");
}

static int run(int argc, char **argv)
{
	struct tool t = { .timeout = 60 * NSEC_PER_SEC, .wait = U64_MAX };
	bool unregistered = false;
	const struct opt opts[] = {
		LOGIN_OPTIONS(&t.login),
		{ "open", .flag = &unregistered },
		{ "timeout", 't', .number = &t.timeout, .range = SECONDS(0, TIME_LIMIT), .claims = 1 },
		{ "null", '0', .flag = &t.nul },
		{ "backup", .flag = &t.backup },
		{ "exact", .flag = &t.exact, .tag = 'X' },
		{ "acked", .value = &t.acked },
		{ "logged", .flag = &t.logged, .claims = 1 },
		{ "file", .value = &t.file, .tag = 'F' },
		{ "lease", .parse = parse_lease, .to = &t.lease, .tag = 'E' },
		{ "prefix", .flag = &t.prefix, .tag = 'P' },
		{ "rev", .parse = parse_positive, .to = &t.revision, .tag = 'R' },
		{ "count", .parse = parse_positive, .to = &t.count, .tag = 'N' },
		{ "ttl", .parse = parse_ttl, .to = &t.ttl, .tag = 'T' },
		{ "wait", .number = &t.wait, .range = SECONDS(0, TIME_LIMIT), .tag = 'W' },
		{ "json", .flag = &wants_json },
		{ "quiet", 'q', .flag = &t.quiet },
	};
	struct command_line cl = {
		OPTIONS(opts), .in_order = true, .begin_help = print_commands, .help = help,
		.lost_status = EXIT_OUTPUT,
	};
	const struct command *cmd = read_command(&cl, argc, argv);
	int ret = EXIT_USAGE;

	if (!check_usage(cmd, &t, &cl) || (unregistered && !goes_with_open(cmd, &t, &cl)))
		return EXIT_USAGE;
	if (prints_data(cmd, cl.n_args, cl.args) && !protect_output(OUTPUT_DATA))
		return EXIT_OUTPUT;
	if (open_client(&t, cmd, unregistered))
		ret = cmd->run(&t, cl.n_args, cl.args);
	else
		report_error("%s", t.login.error);
	explicit_bzero(t.login.key, sizeof(t.login.key));
	pbft_output_end();
	pbft_client_await_replies(t.client, LAST_REPLIES_WAIT);
	pbft_mvcc_close(t.mvcc);
	pbft_client_close(t.client);
	pbft_open_client_free(t.open);
	pbft_cluster_close(t.cluster);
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
