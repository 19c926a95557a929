// SPDX-License-Identifier: GPL-2.0
/* pbft-kv status: prints the health of the replicas, as a client sees it. */
#include "lib/util/clock.h"
#include "tool.h"

/*
 * How long to wait for all replicas. A replica reports a peer as silent after PBFT_OVERDUE (3 s).
 * We wait longer, so that the reports already show a replica that has just stopped.
 */
#define QUERY_TIMEOUT	(3500 * NSEC_PER_MSEC)

static bool any_answered(const struct pbft_health *health)
{
	for (u32 i = 0; i < health->replicas; i++)
		if (health->member[i].answered)
			return true;
	return false;
}

int cmd_status(struct tool *t, int argc, char **argv)
{
	struct pbft_health health;
	bool shown = waiting(t);
	int ret = pbft_cluster_health(t->cluster, t->login.id, t->login.key,
				      min_t(u64, t->timeout ?: QUERY_TIMEOUT, QUERY_TIMEOUT),
				      &health);

	waited(shown);
	if (ret) {
		report_error("client %u: %s", t->login.id, pbft_client_strerror(ret));
		return EXIT_USAGE;
	}
	print_health(&health, NULL, 0);
	if (!any_answered(&health))
		report_error("no replica answers client %u; they also ignore a client whose key was revoked or replaced",
			     t->login.id);
	return health.works ? EXIT_DONE : EXIT_CLUSTER;
}
