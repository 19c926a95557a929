/* SPDX-License-Identifier: GPL-2.0 */
/* Writes the record of what this daemon is doing (lib/health/activity.h). */
#ifndef PBFT_PBFTD_MONITOR_ACTIVITY_H
#define PBFT_PBFTD_MONITOR_ACTIVITY_H

#include "lib/health/activity.h"
#include "pbftd/config/node_config.h"

struct pbft_activity_file {
	const struct options *o;
	const struct pbft_node_config *config;
	int fd;			/* the locked file, or -1 */
	struct pbft_activity record;
};

/*
 * Record a new activity. The text has a sentence, a newline and the remedy. Failures are ignored,
 * because the daemon works without the file, and its directory may not exist yet.
 */
void pbft_activity_set(struct pbft_activity_file *a, enum pbft_activity_kind kind,
		       const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Write the record again, with the daemon's @report. */
void pbft_activity_renew(struct pbft_activity_file *a, const struct pbft_daemon_report *report);
void pbft_activity_end(struct pbft_activity_file *a);

#endif /* PBFT_PBFTD_MONITOR_ACTIVITY_H */
