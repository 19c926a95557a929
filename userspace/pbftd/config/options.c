// SPDX-License-Identifier: GPL-2.0
/* Parses the command line and checks that the options are compatible. */
#include "lib/config/cluster.h"
#include "lib/config/setting.h"
#include "lib/journal/file.h"
#include "linux/pbft.h"
#include "options.h"
#include "apply/service.h"
#include "services/exec/command.h"
#include "services/exec/options.h"
#include "lib/util/spin.h"
#include "lib/cli/machine_names.h"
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
"  -s, --self ID             the replica's id or machine; default: that of the key\n"
"      --listen ADDRESS[:PORT]\n"
"                            listen on this address instead of the replica's Endpoint,\n"
"                            for example behind NAT\n"
"      --genesis             start a cluster that has never run before; ignored if the\n"
"                            journal contains records\n"
"      --journal PATH        store the replica's votes in this file or block device, so\n"
"                            that it can resume after a crash; a missing file is\n"
"                            created; default: \"journal\" in DIR\n"
"      --journal-mode MODE   sync (default), async or none\n"
"      --journal-size SIZE   size of a new journal file; default: 256M, or less on a\n"
"                            small disk, but what the cluster's settings need\n"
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
"      --retain TIME       with mvcc: vote to discard history older than TIME, in hours\n"
"                          if it has no unit; the cluster's setting Retain, which is 1h\n"
"                          after pbftctl init, overrides it; without both, all is kept\n"
"      --check             verify the whole database at startup\n"
"      --tentative         execute a batch early, and reply when it is prepared; the\n"
"                          batch is rolled back if it does not commit; the default\n"
"                          for built-in services in a cluster with ReadOnly\n"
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
"  -v, --verbose           also log stable checkpoints\n"
"      --dump-head         print the database's log position and digest\n"
"      --dump-records      print the database's records in the input format of\n"
"                          pbft-kv -0 load\n"
"      --backup            with --dump-records: use the binary-safe, checksummed format\n"
"                          of pbft-kv --backup dump\n"
"      --json              print either kind of dump as JSON\n"
"  -h, --help\n"
"  -V, --version\n";

static const char *parse_metrics(void *address, const char *text)
{
	return parse_daemon_address(address, text) ?:
	       pbft_address_port(address) ? NULL : "a port, or an address with one";
}

static const char *parse_sync(void *options, const char *text)
{
	struct pbft_store_opts *store = options;

	store->sync = strcmp(text, "always") ? PBFT_SYNC_CHECKPOINT : PBFT_SYNC_ALWAYS;
	return strcmp(text, "always") && strcmp(text, "checkpoint") ? "checkpoint or always" : NULL;
}

static const char *parse_journal_mode(void *mode, const char *text)
{
	return pbft_journal_mode_from_text(mode, text) ? "none, async or sync" : NULL;
}

static const char *parse_service(void *options, const char *text)
{
	struct options *o = options;

	o->null_service = !strcmp(text, "null");
	o->exec.service = pbft_is_command(text) ? text : NULL;
	o->store.service = pbft_service_named(text);
	if (o->null_service || o->exec.service || o->store.service)
		return NULL;
	return "kv, mvcc, redis, null, exec:COMMAND or a path such as ./counter.so";
}

/* Return what is wrong with the combination of options, or NULL. */
static const char *conflict(const struct options *o, bool journal_option)
{
	const struct pbft_user_opts *u = &o->user;

	if (o->dump_head && o->dump_records)
		return "give either --dump-head or --dump-records, not both";
	if (o->backup && !o->dump_records)
		return "--backup goes with --dump-records";
	if (o->dump_head || o->dump_records)
		return o->db ? NULL : "--dump-head and --dump-records need --db";
	if (wants_json)
		return "--json goes with --dump-head or --dump-records";
	if (!!o->instance == o->userspace)
		return "give either -i NAME or --userspace";
	if (o->userspace && (!u->cluster_path || !u->key_path))
		return "--userspace needs -c FILE and -k FILE";
	if (u->key_path && journal_option && !u->journal && u->journal_mode != PBFT_JOURNAL_NONE)
		return "without --db, --journal-mode and --journal-size require --journal PATH";
	if (u->key_path && u->journal && u->journal_mode == PBFT_JOURNAL_NONE)
		return "--journal-mode none contradicts --journal";
	if (o->instance && (!u->cluster_path || !u->key_path) &&
	    (u->cluster_path || u->key_path || u->self >= 0 || u->genesis || u->journal ||
	     journal_option || u->lax_key || u->listen.ss_family))
		return "with -i NAME, the configuration, keys and journal are in the kernel: see pbftctl, or give both the cluster file (-c) and the key (-k)";
	if (o->instance && (u->busy_poll || u->generation || o->status || o->control))
		return "--busy-poll, --generation, --status and --control need --userspace: with -i NAME, the socket, keys and status are in the kernel; see pbftctl";
	/* Either kind accepts the other's option with the value 0, which asks for no polling. */
	if (o->userspace && (o->link.no_ring || (o->link.spin && o->link.spin != PBFT_SPIN_DEFAULT)))
		return "--no-ring and --spin are for an instance in the kernel: see --busy-poll";
	if (o->userspace && o->link.no_cache)
		return "--no-cache is for an instance in the kernel: a userspace replica has no cache";
	if (o->tentative && o->store.sync == PBFT_SYNC_ALWAYS)
		return "--tentative replies before a batch is durable, --sync always after it: give one, not both";
	if (o->exec.record && !o->exec.service)
		return "--record needs a service of your own, whose input it records: see --service";
	if (o->next_exec.service && !(o->exec.service && pbft_is_command(o->next_exec.service)))
		return "--next-service and --service must both be exec:COMMAND or a path such as ./counter.so";
	if (o->next_exec.service && !u->key_path)
		return "--next-service needs -c and -k (the cluster file and the key), because the daemon votes for the switch";
	if (o->skips.count && !o->exec.service)
		return "--skip is for a service of your own: see --service";
	if (o->null_service == !!o->db)
		return o->db ? "--service null has no state: omit --db" : "--db is missing";
	return NULL;
}

/*
 * Warn of options that have no effect. They are not errors, because earlier releases accept them.
 * The tag 'D' marks the options of a dump, 'N' those of the null service, 'M' those of mvcc, and
 * 'S' those of a service in its own process.
 */
static void warn_without_effect(const struct options *o, const struct command_line *cl)
{
	for (int i = 0; i < cl->n_opts; i++) {
		const char tag = cl->opts[i].tag;
		const char *why = NULL;

		if (tag == 'S' && !o->exec.service)
			why = "without a service of your own";
		else if (tag == 'N' && !o->null_service)
			why = "without --service null";
		else if (tag != 'D' && (o->dump_head || o->dump_records))
			why = "on a dump";
		else if (tag == 'M' && !(o->store.service && o->store.service->retain))
			why = "without --service mvcc";
		else if (tag == 'M' && !o->user.key_path)
			why = "without -c and -k, which the daemon needs to vote";
		if (why && cl->given & BIT_ULL(i))
			report_error("warning: --%s has no effect %s", cl->opts[i].name, why);
	}
}

/* Take what the setting Retain takes, or a number of hours. */
static const char *parse_retain(void *to, const char *text)
{
	u64 *ns = to;

	if (!pbft_retention_from_text(ns, text, false) || !*ns)
		return parse_value(ns, text, TIME_IN(3600 * NSEC_PER_SEC, NSEC_PER_SEC, TIME_LIMIT));
	if (*ns == PBFT_RETAIN_FOREVER)
		*ns = 0;
	return NULL;
}

static int replica_id(const char *self, const char *cluster_path)
{
	char err[1024] = "this is no id from 0 to 63, and the name of a machine needs -c";
	struct pbft_cluster *c;
	u64 number;
	u32 id;

	if (!parse_value(&number, self, NUMBER(0, PBFT_N_MAX - 1)))
		return number;
	if (!cluster_path || pbft_cluster_open(&c, cluster_path, err, sizeof(err)) ||
	    !find_replica_id(c, self, &id, err, sizeof(err)))
		bad_usage("--self %s: %s", self, err);
	pbft_cluster_close(c);
	return id;
}

/* A daemon that starts its replica and has a database keeps a journal, unless it is told not to. */
static void default_journal(struct options *o)
{
	struct pbft_user_opts *u = &o->user;

	if (!u->key_path || !o->db || u->journal || u->journal_mode == PBFT_JOURNAL_NONE)
		return;
	if (snprintf(o->default_journal, PATH_MAX, "%s/" PBFT_JOURNAL_FILE, o->db) >= PATH_MAX)
		bad_usage("--db: the name is too long");
	u->journal = o->default_journal;
}

void pbft_options_parse(struct options *o, int argc, char **argv)
{
	const struct range spin = TIME_IN(1000, 0, NSEC_PER_SEC);
	struct pbft_user_opts *u = &o->user;
	const char *self = NULL;
	u32 generation = 0;
	bool journal_option = false;
	const struct opt opts[] = {
		{ "instance", 'i', .value = &o->instance },
		{ "userspace", 'u', .flag = &o->userspace },
		{ "cluster", 'c', .value = &u->cluster_path },
		{ "key", 'k', .value = &u->key_path },
		{ "self", 's', .value = &self },
		{ "db", 'd', .value = &o->db, .tag = 'D' },
		{ "verbose", 'v', .flag = &o->verbose, .tag = 'D', .claims = 3 },
		{ "listen", .parse = parse_daemon_address, .to = &u->listen },
		{ "genesis", .flag = &u->genesis },
		{ "busy-poll", .number = &u->busy_poll, .range = spin },
		{ "no-ring", .flag = &o->link.no_ring },
		{ "no-cache", .flag = &o->link.no_cache },
		{ "spin", .number = &o->link.spin, .range = spin },
		{ "no-offload", .flag = &u->no_offload },
		{ "status", .value = &o->status },
		{ "control", .value = &o->control },
		{ "metrics", .parse = parse_metrics, .to = &o->metrics },
		{ "lax-key", .flag = &u->lax_key },
		{ "sync", .parse = parse_sync, .to = &o->store },
		{ "map-size", .number = &o->store.map_size, .range = SIZE(1 << 20, 1ull << 46), .tag = 'D' },
		{ "retain", .parse = parse_retain, .to = &o->retain,
		  .given = &o->retain_given, .tag = 'M' },
		{ "check", .flag = &o->store.check, .tag = 'D' },
		{ "tentative", .flag = &o->tentative },
		{ "service", .parse = parse_service, .to = o, .tag = 'D' },
		{ "next-service", .value = &o->next_exec.service },
		PBFT_SERVICE_OPTIONS(&o->exec),
		{ "record", .value = &o->exec.record, .claims = 2 },
		{ "skip", .parse = pbft_parse_skip, .to = &o->skips },
		{ "null-reply", .number32 = &o->null_reply, .range = SIZE(0, PBFT_OP_MAX), .tag = 'N' },
		{ "pidfile", .value = &o->pidfile },
		{ "exit-final", .flag = &o->exit_final },
		{ "foreground", .flag = &o->foreground },
		{ "generation", .number32 = &generation, .range = NUMBER(0, 255) },
		{ "journal", .value = &u->journal },
		{ "journal-mode", .parse = parse_journal_mode, .to = &u->journal_mode,
		  .given = &journal_option },
		{ "journal-size", .number = &u->journal_size, .range = SIZE(PBFT_JOURNAL_MIN, S64_MAX),
		  .given = &journal_option },
		{ "dump-head", .flag = &o->dump_head, .tag = 'D' },
		{ "dump-records", .flag = &o->dump_records, .tag = 'D' },
		{ "backup", .flag = &o->backup, .tag = 'D' },
		{ "json", .flag = &wants_json, .tag = 'D' },
	};
	struct command_line cl = { OPTIONS(opts), .help = usage_text, .lost_status = EXIT_FAILED };
	const char *wrong;

	program_name = "pbftd";
	o->link.spin = PBFT_SPIN_DEFAULT;
	o->exec = PBFT_RUN_DEFAULTS;
	u->journal_mode = PBFT_JOURNAL_SYNC;
	read_options(&cl, argc, argv, 0);
	u->self = self ? replica_id(self, u->cluster_path) : -1;
	u->generation = generation;
	o->store.dir = o->db;
	o->store.map_size &= ~4095ull;
	default_journal(o);
	wrong = conflict(o, journal_option);
	if (wrong)
		bad_usage("%s", wrong);
	warn_without_effect(o, &cl);
}
