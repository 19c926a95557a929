/* SPDX-License-Identifier: GPL-2.0 */
/* Serves the replica's metrics by HTTP (--metrics). See Documentation/operate/monitoring.rst. */
#ifndef PBFT_PBFTD_MONITOR_METRICS_H
#define PBFT_PBFTD_MONITOR_METRICS_H

#include <stdio.h>
#include "pbftd/loop/task.h"

/*
 * Print in OpenMetrics or the older Prometheus text format. The process has @started at this time
 * of the wall clock. Return false if the daemon neither runs a replica nor is a standby.
 */
bool pbft_metrics_print(FILE *f, const struct daemon *d, u64 started, bool open_metrics);
/*
 * The rule of /readyz and pbft_ready: say why no other replica may be restarted yet, or return
 * NULL. @in is NULL if there is no replica. A replica that has just started cannot know that it is
 * behind, so it must also have committed a batch since then. Set *@undecided if it lacks only that
 * batch, and the primary's heartbeat is not overdue.
 */
const char *pbft_why_unready(const struct pbft_nl_instance *in, const struct pbft_health_query *s,
			     bool *undecided);

#endif /* PBFT_PBFTD_MONITOR_METRICS_H */
