/* SPDX-License-Identifier: GPL-2.0 */
/* Serves the replica's metrics by HTTP (--metrics). See Documentation/operate/monitoring.rst. */
#ifndef PBFT_PBFTD_MONITOR_METRICS_H
#define PBFT_PBFTD_MONITOR_METRICS_H

#include <stdio.h>
#include "pbftd/loop/backend.h"

/* Print in OpenMetrics or the older Prometheus text format. Return false if the replica is down. */
bool pbft_metrics_print(FILE *f, struct pbft_backend *b, bool open_metrics);

#endif /* PBFT_PBFTD_MONITOR_METRICS_H */
