// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: reports present and impending problems of the cluster, with remedies. */
#include <errno.h>
#include <ctype.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "doctor.h"
#include "lib/netlink/control_socket.h"
#include "lib/util/file.h"

/*
 * The default of --time. It exceeds PBFT_OVERDUE, the time after which a silent replica counts as
 * stalled, so that such a replica is noticed.
 */
#define TIME_DEFAULT	(5 * NSEC_PER_SEC)
/* Seconds to wait for the local replica's answer, before reporting that it hangs. */
#define CONTROL_TIMEOUT	8
#define FULL_DISK	(8u << 20)	/* fewer free bytes are too few for a checkpoint */
#define TIME_MAX	(3600 * NSEC_PER_SEC)

static const char *const severities[] = { "problem", "warning", "note" };

void finding(struct doctor *d, enum severity level, const char *code, u32 replica,
	     const char *fmt, ...)
{
	struct json_object *o = json_object_new_object();
	char text[1280], *advice = text;
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	text[0] = toupper(text[0]);
	put_string(o, "severity", severities[level]);
	put_string(o, "code", code);
	if (replica != WHOLE_CLUSTER)
		put_u64(o, "replica", replica);
	put_string(o, "what", strsep(&advice, "\n"));
	put_string(o, "advice", advice ?: "");
	json_object_array_add(d->found[level], o);
	if (level != NOTE && replica != WHOLE_CLUSTER)
		d->unhealthy |= BIT_ULL(replica);
}

const char *replacement_text(char text[REPLACEMENT_MAX], const struct doctor *d, u32 id)
{
	if (!d->admins)
		return "Then replace it by a machine with a new key, in a new Epoch.";
	snprintf(text, REPLACEMENT_MAX,
		 "Then follow \"A replica was broken into\" in the manual, and replace it with \"pbftctl invite MACHINE --replace %u\".",
		 id);
	return text;
}

static void whole_cluster(struct doctor *d)
{
	const struct pbft_health *h = &d->v->health;
	const struct pbft_voters *v = PBFT_VOTERS(&d->v->cluster->cfg);
	/* The replica whose word counts: the local one, or else one in the most common view. */
	const u32 by = d->here ? d->s->self : pbft_health_plurality(d->s, REPORTED_AT(hdr.view));
	const u64 view = REPORTED(d->s, by, hdr.view);
	const u64 views = view - min(view, d->here ? d->v->in->st.view : d->v->of[by].first_view);
	u64 missing = 0;

	for (u32 i = 0; i < h->replicas; i++)
		if (h->member[i].state != PBFT_MEMBER_VOTING && h->member[i].state != PBFT_MEMBER_HEARD)
			missing |= BIT_ULL(i);
	if (views > max(1u, pbft_most_within(v, pbft_all_voters(v), v->faults)))
		finding(d, PROBLEM, "views", WHOLE_CLUSTER,
			"The view has changed %" PRIu64 " times during this check.\nIf nothing else is wrong, Timeout is too short for the load: raise it %s.",
			views, SET_BY(d, "Timeout=TIME"));
	if (h->works || (d->here && h->member[by].state == PBFT_MEMBER_CUT_OFF))
		return;
	if (h->weight_taking_part < h->weight_quorum)
		finding(d, PROBLEM, "quorum", WHOLE_CLUSTER,
			"Too few replicas take part for a quorum: %s do not.\nBring back at least %u of %s. If their disks are lost, stop all remaining replicas, and make a new cluster from the databases and journals of all of them with \"pbft-convert --rescue\" and \"pbftctl init --from FILE --unconfirmed\": see \"Disaster recovery\" in the manual.",
			REPLICAS(missing), h->weight_quorum - h->weight_taking_part,
			pbft_weighted(v) ? "their weight" : "them");
	else if (!d->split)
		finding(d, PROBLEM, "standstill", WHOLE_CLUSTER,
			"Nothing was committed%s for %s.\nIf nothing else is wrong, the replicas replace their primary, replica %u, after the timeout.",
			d->here ? " here" : "", duration_text(REPORTED(d->s, by, since_commit)).s,
			(u32)(view % d->s->n));
}

static void print_finding(enum severity level, struct json_object *o)
{
	static const enum colour colours[] = { COLOUR_BAD, COLOUR_WARNING, COLOUR_GOOD };

	print_coloured(colours[level], 9, severities[level]);
	printf("%s\n%9s%s\n", json_object_get_string(json_object_object_get(o, "what")), "",
	       json_object_get_string(json_object_object_get(o, "advice")));
}

static bool has_findings(const struct doctor *d)
{
	return json_object_array_length(d->found[PROBLEM]) ||
	       json_object_array_length(d->found[WARNING]);
}

/* The order matters, because later checks use what earlier ones have found. */
static void run_checks(struct doctor *d)
{
	if (d->here)
		doctor_fetch_daemons(d);
	doctor_services(d);
	doctor_members(d);
	doctor_paths(d);
	doctor_settings(d);
	doctor_replicas(d);
	if (d->here)
		doctor_daemons(d);
	whole_cluster(d);
	doctor_results(d);
	if (!d->here)
		doctor_as_client(d);
	doctor_logs(d, has_findings(d));
}

static void doctor_begin(struct doctor *d)
{
	d->unchecked = json_object_new_array();
	for (u32 i = 0; i < SEVERITIES; i++)
		d->found[i] = json_object_new_array();
}

/*
 * Print the findings and the verdict @health, and free @d. The verdict is NULL if the cluster has
 * not been examined. Return the exit status.
 */
static int doctor_end(struct doctor *d, const struct pbft_health *health)
{
	struct json_object *all = verdict_json(health ?: &(struct pbft_health){ 0 });
	struct json_object *list = json_object_new_array();
	const bool wrong = has_findings(d);

	put_json(all, "findings", list);
	put_json(all, "unchecked", d->unchecked);
	for (u32 i = 0; i < SEVERITIES; i++) {
		for (size_t j = 0; j < json_object_array_length(d->found[i]); j++) {
			struct json_object *o = json_object_array_get_idx(d->found[i], j);

			json_object_array_add(list, json_object_get(o));
			if (!wants_json)
				print_finding(i, o);
		}
	}
	if (wants_json) {
		print_json(all);
	} else {
		if (!wrong)
			puts(json_object_array_length(d->unchecked) ?
			     "Nothing is wrong in what was checked." : "Nothing is wrong.");
		print_unchecked(d->unchecked);
		if (health)
			print_verdict(health);
		json_object_put(all);
	}
	for (u32 i = 0; i < SEVERITIES; i++)
		json_object_put(d->found[i]);
	free(d->daemons);
	return health && !health->works ? EXIT_STALLED : wrong ? EXIT_FINDINGS : EXIT_OK;
}

static int examine(struct doctor *d, struct probe *v)
{
	d->v = v;
	d->s = &v->s;
	d->answered = pbft_health_answered(&v->s);
	d->here = v->querier ? 0 : BIT_ULL(v->s.self);
	d->others = U64_MAX >> (64 - v->s.n) & ~d->here;
	d->elapsed = now_ns() - v->began;
	d->admins = probe_has_admins(v);
	doctor_begin(d);
	if (d->answered || d->here)
		run_checks(d);
	else
		doctor_no_answer(d);
	pbft_health_discount(&v->health, v->cluster, d->faulty);
	return doctor_end(d, &v->health);
}

static int examine_daemon(const struct pbft_activity *a)
{
	struct doctor d = { .admins = true };
	int rc;

	doctor_begin(&d);
	doctor_activity(&d, a);
	rc = doctor_end(&d, NULL);
	return a->kind == PBFT_AWAITS_VOTERS ? EXIT_STALLED : rc;
}

/* Does the daemon of @name run without a replica? Give one that is starting @ns to finish. */
static bool lacks_replica(const char *name, struct pbft_activity *a, u64 ns)
{
	const u64 until = now_ns() + ns;

	while (read_activity(name, a)) {
		if (a->kind != PBFT_STARTS || now_ns() >= until)
			return a->kind != PBFT_RUNS_REPLICA;
		usleep(PROBE_ROUND / 1000);
	}
	return false;
}

/*
 * Print the error with which the daemon of @name has exited. The daemon saves the error in a file,
 * because a userspace replica that has exited cannot be queried.
 */
static void print_last_error(const struct command *cmd, const char *name)
{
	char path[PATH_MAX], text[1024];
	struct pbft_activity a;
	struct statvfs fs;
	size_t len;
	u8 *data;
	bool full;

	snprintf(path, sizeof(path), "%s/" PBFT_LAST_ERROR_FILE, database_path(name));
	if (read_activity(name, &a))
		return;
	/* A daemon that has ended for this reason could not write its error either. */
	full = !statvfs(database_path(name), &fs) && fs.f_blocks &&
	       (u64)fs.f_bavail * fs.f_frsize < FULL_DISK;
	if (full)
		failed(cmd, "the replica's daemon does not run, and the disk of %s is full: free some space there, and start it",
		       database_path(name));
	if (pbft_file_read(path, 4096, &data, &len)) {
		if (access(database_path(name), W_OK) && errno == EROFS)
			failed(cmd, "the replica's daemon does not run, and the file system of %s is read-only: look for disk errors with dmesg, mount it writable, and start the daemon",
			       database_path(name));
		else if (!full && !access(database_path(name), F_OK))
			failed(cmd, "the replica's daemon does not run, and has left no error: start it with systemctl, or with the command that pbftctl join has printed");
		return;
	}
	failed(cmd, "the replica's daemon has ended with an error: %s",
	       pbft_health_text(text, (char *)data, min(len, sizeof(text) - 1)));
	free(data);
}

static int examine_as_client(const struct command *cmd, struct doctor *d, const char *name, u64 ns)
{
	struct probe v;
	const int rc = probe_begin_as_client(&v, cmd, name, d->login) ?: probe_for(&v, ns, false) ?:
		       examine(d, &v);

	probe_end(&v);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct login login = { 0 };
	struct doctor d = { .login = &login };
	const char *name = NULL;
	u64 ns = TIME_DEFAULT;
	const struct opt opts[] = {
		{ .name = "time", .number = &ns, .range = SECONDS(NSEC_PER_SEC, TIME_MAX) },
		{ .name = "cluster", .letter = 'c', .value = &login.cluster_file },
		{ .name = "key", .letter = 'k', .value = &login.key_file },
		{ .name = "operation", .value = &d.operation },
	};
	struct pbft_activity activity;
	struct probe v;
	struct stat sb;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 0, 1))
		return EXIT_USAGE;
	if (name && is_path(name) && !stat(name, &sb) && S_ISREG(sb.st_mode))
		return failed(cmd, "%s is a file, and NAME is a replica or its directory: a cluster file follows -c",
			      name);
	pbft_control_timeout = CONTROL_TIMEOUT;
	if (probes_as_client(name, &login))
		return examine_as_client(cmd, &d, name, ns);
	rc = default_instance(cmd, &name);
	if (rc)
		return rc;
	if (lacks_replica(name, &activity, ns))
		return examine_daemon(&activity);
	rc = probe_begin(&v, cmd, name);
	if (rc)
		print_last_error(cmd, name);
	v.each_round = doctor_wake_daemons;
	rc = rc ?: probe_for(&v, ns, false) ?: examine(&d, &v);
	probe_end(&v);
	return rc;
}

const struct command cmd_doctor = {
	.name = "doctor",
	.args = "[NAME] [--time SECONDS] [-c CLUSTERFILE] [-k FILE] [--operation TEXT] [--json]",
	.summary = "Diagnose present and impending problems of the cluster, and suggest fixes.",
	.help =
	"Examines this replica, and queries all other replicas through it. If the daemon runs\n"
	"no replica, this reports why. NAME may be the directory of pbftctl join --dir.\n"
	"With a client's key, it also compares the results that the replicas return.\n"
	PROBE_HELP
	"  --time SECONDS      how long to observe; default 5, at least 1\n"
	"  --operation TEXT    a read-only request to send, if you run a service of your own\n"
	"  --json              print one JSON object, in which each finding has a code\n"
	"Exit status: 0 no problems found; 4 problems found, but the cluster works or\n"
	"was not examined; 5 the cluster is stalled, or no replica answers; 1 this replica\n"
	"cannot be queried, or a file is wrong.\n",
	.run = run,
};
