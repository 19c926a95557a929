// SPDX-License-Identifier: GPL-2.0
/* pbftctl cluster: prints the state of all replicas, as one of them sees it. */
#include <poll.h>

#include "lib/health/daemon_report.h"
#include "lib/util/clock.h"
#include "probe.h"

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

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL;
	struct probe v;
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 0, 1))
		return EXIT_USAGE;
	rc = probe_begin(&v, cmd, name) ?: probe_for(&v, 8 * PROBE_ROUND, true);
	if (!rc) {
		print_with_standbys(&v);
		rc = v.health.works ? EXIT_OK : EXIT_STALLED;
	}
	probe_end(&v);
	return rc;
}

const struct command cmd_cluster = {
	.name = "cluster",
	.args = "[NAME] [--json]",
	.summary = "Show all machines, and how many more failures the cluster tolerates.",
	.help =
	"  --json  print one JSON object, with durations in nanoseconds and sizes in bytes\n"
	"A star marks the primary. The exit status is 5 if the cluster is stalled.\n",
	.run = run,
};
