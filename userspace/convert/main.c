// SPDX-License-Identifier: GPL-2.0
/* The command line of pbft-convert. */
#include <signal.h>
#include <unistd.h>

#include "rescue.h"

static const char usage_text[] =
"usage: pbft-convert -c FILE [--service SERVICE] DB JOURNAL [DB JOURNAL]...\n"
"       pbft-convert -c FILE [--service SERVICE] --rescue SNAPSHOT DB JOURNAL...\n"
"\n"
"Bring a stopped cluster of an older release to a version that pbftd runs. That takes\n"
"the database directories and the journals of at least a quorum. Give - for a lost one.\n"
"The command can be interrupted and repeated.\n"
"\n"
"  -c, --cluster FILE      the cluster file\n"
"      --rescue SNAPSHOT   change nothing, but save all that the given files have, for a\n"
"                          new cluster; - is the standard output\n"
"      --service SERVICE   as for pbftd; only a service of your own needs it\n"
"      --next-service SERVICE\n"
"                          the next version of your service, as for pbftd\n"
PBFT_SERVICE_OPTIONS_HELP
"      --skip BATCH.OPERATION\n"
"                            an operation that the replicas were told to refuse\n"
"      --map-size SIZE     the daemons' --map-size, if the databases do not record it;\n"
"                          default 16G\n"
"      --json              print the result as JSON\n"
"  -h, --help\n"
"  -V, --version\n";

static int rescue(struct pbft_replay *r, const char *path)
{
	FILE *to = strcmp(path, "-") ? stdout : stderr;
	struct pbft_snap_output out;
	struct pbft_rescue rescue;
	char id[2 * PBFT_DIGEST_LEN + 1], err[PBFT_ERR_MAX];
	int rc = pbft_snap_output_open(&out, path, err);

	rc = rc ? pbft_report(rc, "%s", err) : pbft_rescue(&rescue, r, &out);
	pbft_snap_output_close(&out);
	if (rc)
		return rc;
	pbft_to_hex(id, rescue.info.id.b, PBFT_DIGEST_LEN);
	if (wants_json) {
		struct json_object *o = pbft_rescue_json(&rescue);

		put_string(o, "id", id);
		fprint_json(to, o);
		return 0;
	}
	fprintf(to, "Snapshot %s has the state after batch %llu.\n", id,
		(unsigned long long)rescue.info.head.seq);
	pbft_rescue_print(to, &rescue);
	return 0;
}

int main(int argc, char **argv)
{
	struct pbft_replay_opts o = {
		.exec = PBFT_RUN_DEFAULTS, .map_size = PBFT_STORE_MAP_DEFAULT,
	};
	const char *snapshot = NULL;
	const struct opt opts[] = {
		{ "cluster", 'c', .value = &o.cluster_file },
		{ "rescue", .value = &snapshot },
		{ "service", .value = &o.service },
		{ "next-service", .value = &o.next_service },
		PBFT_SERVICE_OPTIONS(&o.exec),
		{ "skip", .parse = pbft_parse_skip, .to = &o.skips },
		{ "map-size", .number = &o.map_size, .range = SIZE(1 << 20, 1ull << 46) },
		{ "json", .flag = &wants_json },
	};
	struct command_line cl = { OPTIONS(opts), .help = usage_text, .lost_status = 1 };
	struct pbft_replay r;
	int rc;

	program_name = "pbft-convert";
	read_options(&cl, argc, argv, 2 * PBFT_N_MAX);
	if (!o.cluster_file)
		bad_usage("the cluster file is missing: give -c FILE");
	if (!cl.n_args || cl.n_args % 2)
		bad_usage("give a database and a journal for each replica, and - for a lost one");
	if (o.next_service && !(o.service && pbft_is_command(o.service)))
		bad_usage("--next-service needs a service of your own: see --service");
	if (snapshot && !strcmp(snapshot, "-") && isatty(STDOUT_FILENO))
		bad_usage("a snapshot is binary, and is not written to a terminal");
	o.map_size &= ~4095ull;
	o.rescue = snapshot;
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	rc = pbft_replay_open(&r, &o, (const char *const *)cl.args, cl.n_args / 2) ?:
	     snapshot ? rescue(&r, snapshot) : pbft_convert(&r);
	pbft_replay_close(&r);
	return rc || !output_complete();
}
