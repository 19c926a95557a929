// SPDX-License-Identifier: GPL-2.0
/* Parses the command line and checks that the options are compatible. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "lib/util/escape.h"
#include "lib/config/cluster.h"
#include "lib/journal/file.h"
#include "lib/cli/version.h"
#include "linux/pbft.h"
#include "options.h"
#include "apply/packed.h"
#include "services/exec/command.h"
#include "services/exec/options.h"
#include "lib/util/spin.h"
#include "lib/cli/cli.h"

static const char usage_text[] =
"usage: pbftd -i NAME [-c FILE -k FILE] --db DIR [options]\n"
"       pbftd --userspace -c FILE -k FILE --db DIR [options]\n"
"       pbftd --dump-head | --dump-records --db DIR\n"
"\n"
"Run the application of a replica: a key-value store, a service of your own, or a null\n"
"service for benchmarks.\n"
"\n"
"  -i, --instance NAME     serve this kernel instance; when combined with\n"
"                          -c and -k, also configure and start the instance, using\n"
"                          --self, --listen, --genesis and the journal options\n"
"      --no-ring             receive batches over netlink instead of shared memory\n"
"      --no-cache            do not cache the results of reads in the module\n"
"      --spin USEC           spin at most this long before sleeping; default 50\n"
"  -u, --userspace         host the replica in this process\n"
"  -c, --cluster FILE        the cluster file\n"
"  -k, --key FILE            the replica's private key\n"
"  -s, --self ID             the replica's id; default: the id that matches the key\n"
"      --listen ADDRESS[:PORT]\n"
"                            listen on this address instead of the replica's Endpoint,\n"
"                            for example behind NAT\n"
"      --genesis             start a cluster that has never run before; ignored if the\n"
"                            journal contains records\n"
"      --journal PATH        store the replica's votes in this file or block device, so\n"
"                            that it can resume after a crash; a missing file is\n"
"                            created\n"
"      --journal-mode MODE   sync (default), async or none\n"
"      --journal-size SIZE   size of a new journal file; default 256M\n"
"      --busy-poll USEC      spin this long before sleeping; default 0\n"
"      --no-offload          disable UDP segmentation and receive offload\n"
"      --status FILE         write the status to FILE as JSON four times a second\n"
"      --control PATH        the socket for pbftctl; default: \"control\" in DIR\n"
"      --generation N        generation of the replica's MAC keys; use this if the\n"
"                            database that stored it is lost\n"
"      --lax-key             accept a key file that other users can read\n"
"\n"
"  -d, --db DIR            the database directory; created if it does not exist\n"
"      --sync checkpoint   flush the database at checkpoints (default); after a crash,\n"
"                          later batches are replayed from the log\n"
"      --sync always       flush the database before returning results\n"
"      --map-size SIZE     maximum total size of keys and values, counting 8 more\n"
"                          bytes for each key; default 16G\n"
"      --check             verify the whole database at startup\n"
"      --migrate           vote for state format 2; the cluster switches once a quorum\n"
"                          has voted for it, and can then no longer run earlier\n"
"                          releases\n"
"      --tentative         execute a batch and reply as soon as it is prepared; the\n"
"                          batch is rolled back if it does not commit\n"
"      --service NAME            kv, the default; mvcc, with transactions, watches and leases;\n"
"                                redis, for pbft-redis; null, which needs no database\n"
"      --service exec:COMMAND\n"
"                          execute operations with this program; see\n"
"                          Documentation/develop/services.rst\n"
"      --service ./FILE.so   execute operations with this shared library, written in C\n"
"      --next-service SERVICE\n"
"                          the next version of your service; the cluster switches to it\n"
"                          once all voters have it\n"
PBFT_SERVICE_OPTIONS_HELP
"      --record FILE         record the service's input, for pbft-service-check\n"
"      --skip BATCH.OPERATION\n"
"                            refuse an operation that crashes the service; pass the\n"
"                            same option to all replicas\n"
"      --null-reply BYTES  size of the null service's results; default 0\n"
"\n"
"      --metrics PORT      serve OpenMetrics on 127.0.0.1:PORT; also accepts\n"
"                          ADDRESS:PORT\n"
"      --pidfile FILE      write the process id to FILE\n"
"      --exit-final        exit with status 3 instead of 1 after an error that a\n"
"                          restart cannot fix; intended for service managers\n"
"      --foreground        has no effect: pbftd always runs in the foreground\n"
"  -v, --verbose           also log stable checkpoints (userspace replicas only)\n"
"      --dump-head         print the database's log position and digest\n"
"      --dump-records      print the database's records in the input format of\n"
"                          pbft-kv -0 load\n"
"      --backup            with --dump-records: use the binary-safe, checksummed format\n"
"                          of pbft-kv --backup dump\n"
"      --json              print either kind of dump as JSON\n"
"  -h, --help\n"
"      --version\n";

enum {
	OPT_GENESIS = 256, OPT_BUSY_POLL, OPT_STATUS, OPT_LAX_KEY, OPT_SYNC,
	OPT_MAP_SIZE, OPT_CHECK, OPT_SERVICE, OPT_NULL_REPLY, OPT_PIDFILE,
	OPT_FOREGROUND, OPT_DUMP_HEAD, OPT_GENERATION, OPT_JOURNAL, OPT_JOURNAL_MODE, OPT_JOURNAL_SIZE,
	OPT_NO_RING, OPT_NO_CACHE, OPT_SPIN,
	OPT_NO_OFFLOAD, OPT_TENTATIVE, OPT_DUMP_RECORDS, OPT_EXIT_FINAL, OPT_RECORD, OPT_SKIP,
	OPT_NEXT_SERVICE, OPT_LISTEN, OPT_CONTROL, OPT_METRICS, OPT_JSON, OPT_BACKUP,
	OPT_MIGRATE,
};

static const struct option long_options[] = {
	{ "instance", required_argument, NULL, 'i' },
	{ "userspace", no_argument, NULL, 'u' },
	{ "cluster", required_argument, NULL, 'c' },
	{ "key", required_argument, NULL, 'k' },
	{ "self", required_argument, NULL, 's' },
	{ "db", required_argument, NULL, 'd' },
	{ "verbose", no_argument, NULL, 'v' },
	{ "help", no_argument, NULL, 'h' },
	{ "listen", required_argument, NULL, OPT_LISTEN },
	{ "genesis", no_argument, NULL, OPT_GENESIS },
	{ "busy-poll", required_argument, NULL, OPT_BUSY_POLL },
	{ "no-ring", no_argument, NULL, OPT_NO_RING },
	{ "no-cache", no_argument, NULL, OPT_NO_CACHE },
	{ "spin", required_argument, NULL, OPT_SPIN },
	{ "no-offload", no_argument, NULL, OPT_NO_OFFLOAD },
	{ "status", required_argument, NULL, OPT_STATUS },
	{ "control", required_argument, NULL, OPT_CONTROL },
	{ "metrics", required_argument, NULL, OPT_METRICS },
	{ "lax-key", no_argument, NULL, OPT_LAX_KEY },
	{ "sync", required_argument, NULL, OPT_SYNC },
	{ "map-size", required_argument, NULL, OPT_MAP_SIZE },
	{ "check", no_argument, NULL, OPT_CHECK },
	{ "migrate", no_argument, NULL, OPT_MIGRATE },
	{ "tentative", no_argument, NULL, OPT_TENTATIVE },
	{ "service", required_argument, NULL, OPT_SERVICE },
	{ "next-service", required_argument, NULL, OPT_NEXT_SERVICE },
	PBFT_SERVICE_OPTIONS,
	{ "record", required_argument, NULL, OPT_RECORD },
	{ "skip", required_argument, NULL, OPT_SKIP },
	{ "null-reply", required_argument, NULL, OPT_NULL_REPLY },
	{ "pidfile", required_argument, NULL, OPT_PIDFILE },
	{ "exit-final", no_argument, NULL, OPT_EXIT_FINAL },
	{ "foreground", no_argument, NULL, OPT_FOREGROUND },
	{ "generation", required_argument, NULL, OPT_GENERATION },
	{ "journal", required_argument, NULL, OPT_JOURNAL },
	{ "journal-mode", required_argument, NULL, OPT_JOURNAL_MODE },
	{ "journal-size", required_argument, NULL, OPT_JOURNAL_SIZE },
	{ "dump-head", no_argument, NULL, OPT_DUMP_HEAD },
	{ "dump-records", no_argument, NULL, OPT_DUMP_RECORDS },
	{ "backup", no_argument, NULL, OPT_BACKUP },
	{ "json", no_argument, NULL, OPT_JSON },
	{ }
};

static const char skip_text[] =
	"--skip names an operation by its batch and its position in it, such as 4711.3";

static int bad_usage(const char *what, const char *value)
{
	fprintf(stderr, "pbftd: %s%s%s\nsee pbftd --help for usage\n", what,
		value ? ": " : "", value ? pbft_escaped(value, strlen(value)) : "");
	return EXIT_USAGE;
}

#define MICROSECONDS " is 0 to 1000000 microseconds, or a time such as 50us"

static bool microseconds(const char *text, u64 *ns)
{
	if (!pbft_size_from_text(text, false, 1000000, ns))
		return pbft_time_from_text(ns, text) && *ns <= 1000000000;
	*ns *= 1000;
	return true;
}

static int set_number(struct options *o, int opt, const char *text)
{
	u64 v;

	switch (opt) {
	case 's':
		if (!pbft_size_from_text(text, false, PBFT_N_MAX - 1, &v))
			return bad_usage("--self is a replica's id", text);
		o->user.self = v;
		return 0;
	case OPT_BUSY_POLL:
		return microseconds(text, &o->user.busy_poll) ? 0 :
		       bad_usage("--busy-poll" MICROSECONDS, text);
	case OPT_SPIN:
		return microseconds(text, &o->link.spin) ? 0 : bad_usage("--spin" MICROSECONDS, text);
	case OPT_GENERATION:
		if (!pbft_size_from_text(text, false, 255, &v))
			return bad_usage("--generation is 0 to 255", text);
		o->user.generation = v;
		return 0;
	case OPT_JOURNAL_SIZE:
		if (pbft_journal_size_from_text(&o->user.journal_size, text))
			return bad_usage("--journal-size is a size such as 64M or 1G, and 16M at least", text);
		o->journal_option = "--journal-size";
		return 0;
	case OPT_MAP_SIZE:
		if (!pbft_size_from_text(text, true, 1ull << 46, &v) || v < 1u << 20)
			return bad_usage("--map-size is a size such as 16G, and 1M at least", text);
		o->store.map_size = v & ~4095ull;
		return 0;
	default:
		if (!pbft_size_from_text(text, true, PBFT_OP_MAX, &v))
			return bad_usage("--null-reply is 0 to 61440 bytes", text);
		o->null_reply = v;
		return 0;
	}
}

/* Parse the argument of --skip, which has the form BATCH.OPERATION. */
static int add_skip(struct options *o, const char *text)
{
	const char *dot = strchr(text, '.');
	char batch[24];
	u64 seq, number;

	if (!dot || dot - text >= (int)sizeof(batch))
		return bad_usage(skip_text, text);
	snprintf(batch, sizeof(batch), "%.*s", (int)(dot - text), text);
	if (!pbft_size_from_text(batch, false, U64_MAX, &seq) || !seq ||
	    !pbft_size_from_text(dot + 1, false, PBFT_BATCH_OPS_MAX, &number) || !number)
		return bad_usage(skip_text, text);
	if (o->n_skip == SKIP_MAX)
		return bad_usage("--skip takes at most 64 operations; the database remembers earlier ones",
				 NULL);
	o->skip[o->n_skip++] = (struct pbft_skip){ seq, number };
	return 0;
}

static int set_metrics(struct options *o, const char *text)
{
	char whole[PBFT_ENDPOINT_TEXT_LEN];
	socklen_t len;

	snprintf(whole, sizeof(whole), "%s%s", strchr(text, ':') ? "" : "127.0.0.1:", text);
	if (pbft_endpoint_from_text(&o->metrics, &len, whole))
		return bad_usage("--metrics is a port, or an address with one such as 10.0.0.1:9700", text);
	return 0;
}

static int set_keyword(struct options *o, int opt, const char *text)
{
	if (opt == OPT_SYNC) {
		if (!strcmp(text, "always"))
			o->store.sync = PBFT_SYNC_ALWAYS;
		else if (!strcmp(text, "checkpoint"))
			o->store.sync = PBFT_SYNC_CHECKPOINT;
		else
			return bad_usage("--sync is checkpoint or always", text);
	} else if (opt == OPT_JOURNAL_MODE) {
		if (pbft_journal_mode_from_text(&o->user.journal_mode, text))
			return bad_usage("--journal-mode is none, async or sync", text);
		o->journal_option = "--journal-mode";
	} else {
		o->null_service = !strcmp(text, "null");
		o->exec.service = pbft_is_command(text) ? text : NULL;
		o->store.service = pbft_service_named(text);
		if (!o->null_service && !o->exec.service && !o->store.service)
			return bad_usage("--service is kv, mvcc, redis, null, exec:COMMAND or a path such as ./counter.so",
					 text);
	}
	return 0;
}

/* Return the field that stores the string option @opt, or NULL. */
static const char **string_option(struct options *o, int opt)
{
	switch (opt) {
	case 'i':
		return &o->instance;
	case 'c':
		return &o->user.cluster_path;
	case 'k':
		return &o->user.key_path;
	case 'd':
		return &o->db;
	case OPT_JOURNAL:
		return &o->user.journal;
	case OPT_STATUS:
		return &o->status;
	case OPT_CONTROL:
		return &o->control;
	case OPT_NEXT_SERVICE:
		return &o->next_exec.service;
	case OPT_RECORD:
		return &o->exec.record;
	case OPT_PIDFILE:
		return &o->pidfile;
	default:
		return NULL;
	}
}

static bool *flag_option(struct options *o, int opt)
{
	switch (opt) {
	case 'u':
		return &o->userspace;
	case 'v':
		return &o->verbose;
	case OPT_GENESIS:
		return &o->user.genesis;
	case OPT_LAX_KEY:
		return &o->user.lax_key;
	case OPT_NO_RING:
		return &o->link.no_ring;
	case OPT_NO_CACHE:
		return &o->link.no_cache;
	case OPT_NO_OFFLOAD:
		return &o->user.no_offload;
	case OPT_CHECK:
		return &o->store.check;
	case OPT_MIGRATE:
		return &o->store.migrate;
	case OPT_TENTATIVE:
		return &o->tentative;
	case OPT_DUMP_HEAD:
		return &o->dump_head;
	case OPT_DUMP_RECORDS:
		return &o->dump_records;
	case OPT_BACKUP:
		return &o->backup;
	case OPT_JSON:
		return &wants_json;
	case OPT_EXIT_FINAL:
		return &o->exit_final;
	case OPT_FOREGROUND:
		return &o->foreground;
	default:
		return NULL;
	}
}

/* Apply one command-line option. Return -1 to continue, or the status to exit with. */
static int set_option(struct options *o, int opt, const char *arg)
{
	const char **string = string_option(o, opt);
	bool *flag = flag_option(o, opt);
	const char *wrong;

	if (string)
		*string = arg;
	if (flag)
		*flag = true;
	if (string || flag)
		return -1;
	switch (opt) {
	case 's':
	case OPT_BUSY_POLL:
	case OPT_SPIN:
	case OPT_GENERATION:
	case OPT_JOURNAL_SIZE:
	case OPT_MAP_SIZE:
	case OPT_NULL_REPLY:
		return set_number(o, opt, arg) ?: -1;
	case OPT_SYNC:
	case OPT_JOURNAL_MODE:
	case OPT_SERVICE:
		return set_keyword(o, opt, arg) ?: -1;
	case OPT_METRICS:
		return set_metrics(o, arg) ?: -1;
	case OPT_LISTEN:
		if (pbft_listen_from_text(&o->user.listen, arg))
			return -1;
		return bad_usage("--listen is a numeric address such as 0.0.0.0, 10.0.0.1:7000 or [::]",
				 arg);
	case OPT_SKIP:
		return add_skip(o, arg) ?: -1;
	case PBFT_OPT_SERVICE_TIME:
	case PBFT_OPT_SERVICE_MEMORY:
	case PBFT_OPT_SERVICE_READ:
		wrong = pbft_service_option(&o->exec, opt, arg);
		return wrong ? bad_usage(wrong, arg) : -1;
	default:	/* --help */
		fputs(usage_text, stdout);
		return output_complete() ? EXIT_OK : EXIT_FAILED;
	}
}

static int check_options(const struct options *o)
{
	const struct pbft_user_opts *u = &o->user;

	if (o->dump_head && o->dump_records)
		return bad_usage("give either --dump-head or --dump-records, not both", NULL);
	if (o->backup && !o->dump_records)
		return bad_usage("--backup goes with --dump-records", NULL);
	if (o->dump_head || o->dump_records)
		return o->db ? -1 : bad_usage("--dump-head and --dump-records need --db", NULL);
	if (wants_json)
		return bad_usage("--json goes with --dump-head or --dump-records", NULL);
	if (!!o->instance == o->userspace)
		return bad_usage("give either -i NAME or --userspace", NULL);
	if (o->userspace && (!u->cluster_path || !u->key_path))
		return bad_usage("--userspace needs -c FILE and -k FILE", NULL);
	if (u->key_path && o->journal_option && !u->journal &&
	    u->journal_mode != PBFT_JOURNAL_NONE)
		return bad_usage("--journal PATH is missing, which this option requires",
				 o->journal_option);
	if (u->key_path && u->journal && u->journal_mode == PBFT_JOURNAL_NONE)
		return bad_usage("--journal-mode none contradicts --journal",
				 u->journal);
	if (o->instance && (!u->cluster_path || !u->key_path) &&
	    (u->cluster_path || u->key_path || u->self >= 0 || u->genesis || u->journal ||
	     o->journal_option || u->lax_key || u->listen.ss_family))
		return bad_usage("with -i NAME, the configuration, keys and journal are in the kernel: see pbftctl, or give both the cluster file (-c) and the key (-k)",
				 NULL);
	if (o->instance && (u->busy_poll || u->generation || o->status || o->control))
		return bad_usage("--busy-poll, --generation, --status and --control need --userspace: with -i NAME, the socket, keys and status are in the kernel; see pbftctl",
				 NULL);
	if (o->userspace && (o->link.no_ring || o->link.spin != PBFT_SPIN_DEFAULT))
		return bad_usage("--no-ring and --spin are for an instance in the kernel: see --busy-poll",
				 NULL);
	if (o->userspace && o->link.no_cache)
		return bad_usage("--no-cache is for an instance in the kernel: a userspace replica has no cache",
				 NULL);
	if (o->tentative && o->store.sync == PBFT_SYNC_ALWAYS)
		return bad_usage("--tentative replies before a batch is durable, --sync always after it: give one, not both",
				 NULL);
	if (o->exec.record && !o->exec.service)
		return bad_usage("--record needs a service of your own, whose input it records: see --service",
				 o->exec.record);
	if (o->next_exec.service && !(o->exec.service && pbft_is_command(o->next_exec.service)))
		return bad_usage("--next-service and --service must both be exec:COMMAND or a path such as ./counter.so",
				 NULL);
	if (o->next_exec.service && !u->key_path)
		return bad_usage("--next-service needs -c and -k (the cluster file and the key), because the daemon votes for the switch",
				 NULL);
	if (o->n_skip && !o->exec.service)
		return bad_usage("--skip is for a service of your own: see --service", NULL);
	if (o->null_service == !!o->db)
		return bad_usage(o->db ? "--service null has no state: omit --db" :
					 "--db is missing", NULL);
	return -1;
}

/* If @opt has no effect with the other options, return the reason as text for a warning. */
static const char *without_effect(const struct options *o, int opt)
{
	const bool dumps = o->dump_head || o->dump_records;

	switch (opt) {
	case 'd':
	case 'v':
	case OPT_BACKUP:
	case OPT_CHECK:
	case OPT_DUMP_HEAD:
	case OPT_DUMP_RECORDS:
	case OPT_JSON:
	case OPT_MAP_SIZE:
	case OPT_SERVICE:
		return NULL;
	case PBFT_OPT_SERVICE_TIME:
	case PBFT_OPT_SERVICE_MEMORY:
	case PBFT_OPT_SERVICE_READ:
		if (!o->exec.service)
			return "without a service of your own";
		break;
	case OPT_NULL_REPLY:
		if (!o->null_service)
			return "without --service null";
		break;
	}
	return dumps ? "on a dump" : NULL;
}

int pbft_options_parse(struct options *o, int argc, char **argv)
{
	/* The options on the command line, as a bitmap of indexes into long_options[]. */
	u64 given = 0;
	int opt, rc;

	_Static_assert(ARRAY_SIZE(long_options) <= 64, "each option needs a bit in given");
	if (argc == 2 && !strcmp(argv[1], "--version")) {
		pbft_print_version("pbftd");
		return output_complete() ? EXIT_OK : EXIT_FAILED;
	}
	o->user.self = -1;
	o->link.spin = PBFT_SPIN_DEFAULT;
	o->exec = PBFT_RUN_DEFAULTS;
	o->user.journal_mode = PBFT_JOURNAL_SYNC;
	o->user.journal_size = PBFT_JOURNAL_SIZE_DEFAULT;
	while ((opt = getopt_long(argc, argv, ":i:uc:k:s:d:vh", long_options, NULL)) != -1) {
		if (opt == '?' || opt == ':') {
			wrong_option(opt, argv, long_options);
			return EXIT_USAGE;
		}
		for (u32 i = 0; long_options[i].name; i++)
			given |= (u64)(long_options[i].val == opt) << i;
		rc = set_option(o, opt, optarg);
		if (rc >= 0)
			return rc;
	}
	if (optind < argc)
		return bad_usage("unexpected argument", argv[optind]);
	o->store.dir = o->db;
	rc = check_options(o);
	for (u32 i = 0; rc < 0 && long_options[i].name; i++) {
		const char *why = given & BIT_ULL(i) ? without_effect(o, long_options[i].val) : NULL;

		/*
		 * An option without effect is not an error, because earlier releases accept such
		 * combinations of options.
		 */
		if (why)
			report_error("warning: --%s has no effect %s", long_options[i].name, why);
	}
	return rc;
}
