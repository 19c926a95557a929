/* SPDX-License-Identifier: GPL-2.0 */
/* Questions to the members' daemons that need no client key, because the answers are signed. */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_DAEMONS_H
#define PBFT_TOOLS_PBFTCTL_COMMON_DAEMONS_H

#include "lib/health/daemon_report.h"

/*
 * Advance @c through the epochs that have begun since its file was written, and return true if
 * there was one. If no member can be reached, @c stays as it is.
 */
bool follow_epochs(struct pbft_cluster *c);

enum standby_state {
	STANDBY_ABSENT,		/* nothing answers at its endpoint */
	STANDBY_UNPROVEN,	/* a daemon answers, but does not show that it has the key */
	STANDBY_RUNNING,
};

enum standby_state ask_standby(const struct pbft_cluster *c, u32 id);

/* Does a daemon with the key of voter @id run at that voter's endpoint? */
bool voter_runs(const struct pbft_cluster *c, u32 id);

#define SERVICE_NAME_MAX	64
/* Find the service's name and version. Return false unless more than f voters have signed them. */
bool ask_service(const struct pbft_cluster *c, char name[SERVICE_NAME_MAX], u32 *version);
/* Fetch the standbys' reports into @reports, by id. Return the standbys that have sent one. */
u64 ask_standbys(const struct pbft_cluster *c, struct pbft_standby_report reports[PBFT_N_MAX]);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_DAEMONS_H */
