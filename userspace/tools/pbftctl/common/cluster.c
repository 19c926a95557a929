// SPDX-License-Identifier: GPL-2.0
/* pbftctl cluster: prints the state of all replicas, as one of them sees it. */
#include "probe.h"

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *name = NULL;
	struct probe v;
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &name, 0, 1))
		return EXIT_USAGE;
	rc = probe_begin(&v, cmd, name) ?: probe_for(&v, 8 * PROBE_ROUND, true);
	if (!rc) {
		print_health(&v.health);
		rc = v.health.works ? EXIT_OK : EXIT_STALLED;
	}
	probe_end(&v);
	return rc;
}

const struct command cmd_cluster = {
	.name = "cluster",
	.args = "[NAME] [--json]",
	.summary = "Show all replicas, and how many more failures the cluster tolerates.",
	.help =
	"  --json  print one JSON object, with durations in nanoseconds and sizes in bytes\n"
	"A star marks the primary. The exit status is 5 if the cluster is stalled.\n",
	.run = run,
};
