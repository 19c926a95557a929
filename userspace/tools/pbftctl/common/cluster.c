// SPDX-License-Identifier: GPL-2.0
/* pbftctl cluster: prints the state of all replicas, as one of them or a client sees it. */
#include <poll.h>

#include "lib/health/daemon_report.h"
#include "lib/util/clock.h"
#include "probe.h"
#include "daemons.h"

#define POLL_MS		20

/*
 * Standbys run no replica, so only the daemons know them. Our first question makes the local daemon
 * ask them, so repeat it until that has ended. Return NULL if the daemon does not answer.
 */
static struct pbft_daemon_health *fetch_standbys(const struct pbft_nl_instance *in)
{
	const u64 began = now_ns();
	struct pbft_daemon_health *d;

	while ((d = pbft_daemon_health_fetch(&in->cluster, in->st.self)) && d->members > d->voters &&
	       !(le32_to_cpu(d->of[in->st.self].report.flags) & PBFT_DF_TCP_CHECKED) &&
	       now_ns() - began < PBFT_OVERDUE) {
		free(d);
		poll(NULL, 0, POLL_MS);
	}
	return d;
}

static void print_with_standbys(const struct probe *v)
{
	struct pbft_daemon_health *d = fetch_standbys(v->in);
	struct standby_row rows[PBFT_N_MAX];
	u32 count = 0;

	_Static_assert(sizeof(rows->address) > sizeof(d->of->endpoint), "an endpoint must fit");
	for (u32 id = v->health.replicas; d && id < d->members; id++) {
		struct standby_row *s = &rows[count++];

		pbft_health_text(s->address, d->of[id].endpoint, sizeof(d->of[id].endpoint));
		pbft_health_text(s->release, d->release[id], sizeof(d->release[id]));
		s->heard = d->of[id].age;
		s->answers = s->heard < PBFT_OVERDUE;
		s->disk_free = le64_to_cpu(d->of[id].report.disk_free);
	}
	print_health(&v->health, d ? rows : NULL, count);
	free(d);
}

/* ---- as a client ------------------------------------------------------------------------ */

static u32 ask_for_rows(const struct pbft_cluster *c, struct standby_row *rows)
{
	static struct pbft_standby_report reports[PBFT_N_MAX];
	const u64 answered = ask_standbys(c, reports);
	u32 count = 0;

	for (u32 id = c->n_replicas; id < pbft_cluster_members(c); id++) {
		struct standby_row *s = &rows[count++];

		pbft_health_text(s->address, MACHINE(c, id), PBFT_ENDPOINT_TEXT_LEN);
		pbft_health_text(s->release, reports[id].release, sizeof(reports[id].release));
		s->answers = answered & BIT_ULL(id);
		s->heard = s->answers ? 0 : U64_MAX;
		s->disk_free = le64_to_cpu(reports[id].report.disk_free);
	}
	return count;
}

static struct json_object *what_is_unchecked(const struct probe *v)
{
	struct json_object *list = json_object_new_array();
	u64 heard = 0;

	if (!pbft_health_answered(&v->s)) {
		add_unchecked(list, "cluster", "anything, because no replica answers. %.*s",
			      (int)strlen(probe_silence(v)) - 1, probe_silence(v));
		return list;
	}
	for (u32 id = 0; id < v->s.n; id++)
		heard |= (u64)(v->health.member[id].state == PBFT_MEMBER_HEARD) << id;
	if (heard)
		add_unchecked(list, "heard", "the state of %s: only the other replicas get an answer from there",
			      REPLICAS(heard));
	if (probe_has_admins(v) && !probe_members(v))
		add_unchecked(list, "standby", "the standbys: the membership could not be read from the cluster");
	add_unchecked(list, "results", "whether the replicas tell the truth: pbftctl doctor compares their results");
	return list;
}

static void print_as_client(struct probe *v, struct login *l)
{
	struct standby_row rows[PBFT_N_MAX];
	struct json_object *unchecked, *o;
	u32 count = 0;

	if (probe_has_admins(v) && v->health.works)
		probe_connect(v, l);
	if (probe_members(v))
		count = ask_for_rows(probe_members(v), rows);
	unchecked = what_is_unchecked(v);
	if (wants_json) {
		o = health_json(&v->health, probe_members(v) || !probe_has_admins(v) ? rows : NULL, count);
		put_json(o, "unchecked", unchecked);
		print_json(o);
		return;
	}
	print_health_rows(&v->health, rows, count);
	print_unchecked(unchecked);
	json_object_put(unchecked);
	print_verdict(&v->health);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL;
	struct login l = { 0 };
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &l.cluster_file },
		{ .name = "key", .letter = 'k', .value = &l.key_file },
	};
	struct probe v;
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &name, 0, 1))
		return EXIT_USAGE;
	/* A client learns that a replica is dead only when the others have missed it for a while. */
	if (probes_as_client(name, &l))
		rc = probe_begin_as_client(&v, cmd, name, &l) ?:
		     probe_for(&v, PBFT_OVERDUE + 2 * PROBE_ROUND, true);
	else
		rc = probe_begin(&v, cmd, name) ?: probe_for(&v, 8 * PROBE_ROUND, true);
	if (!rc && v.querier)
		print_as_client(&v, &l);
	else if (!rc)
		print_with_standbys(&v);
	rc = rc ?: v.health.works ? EXIT_OK : EXIT_STALLED;
	probe_end(&v);
	return rc;
}

const struct command cmd_cluster = {
	.name = "cluster",
	.args = "[NAME] [-c CLUSTERFILE] [-k FILE] [--json]",
	.summary = "Show all machines, and how many more failures the cluster tolerates.",
	.help = PROBE_HELP
	"  --json              print one JSON object, with durations in nanoseconds and sizes\n"
	"                      in bytes\n"
	"A star marks the primary. The exit status is 5 if the cluster is stalled.\n",
	.run = run,
};
