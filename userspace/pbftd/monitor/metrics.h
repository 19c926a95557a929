/* SPDX-License-Identifier: GPL-2.0 */
/* Serves the replica's metrics by HTTP (--metrics). See Documentation/operate/monitoring.rst. */
#ifndef PBFT_PBFTD_MONITOR_METRICS_H
#define PBFT_PBFTD_MONITOR_METRICS_H

#include <stdio.h>
#include <sys/socket.h>
#include "pbftd/loop/backend.h"

struct pbft_metrics;

/* ---- metrics_http.c --------------------------------------------------------------- */

/* Serve the metrics of @b by HTTP at @at. Return 0, or -errno with an error message in @err. */
int pbft_metrics_open(struct pbft_metrics **out, const struct sockaddr_storage *at,
		      struct pbft_backend *b, char *err, size_t errlen);
void pbft_metrics_poll(struct pbft_metrics *m);
/* The next two functions accept a NULL @m. */
int pbft_metrics_fd(const struct pbft_metrics *m);
void pbft_metrics_close(struct pbft_metrics *m);

/* ---- metrics.c -------------------------------------------------------------------- */

/* Print in OpenMetrics or the older Prometheus text format. Return false if the replica is down. */
bool pbft_metrics_print(FILE *f, struct pbft_backend *b, bool open_metrics);

#endif /* PBFT_PBFTD_MONITOR_METRICS_H */
