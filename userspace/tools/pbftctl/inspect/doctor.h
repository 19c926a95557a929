/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl doctor derives findings from a probe. Documentation/operate/monitoring.rst lists them. */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H

#include "tools/pbftctl/common/probe.h"

enum severity {
	PROBLEM,		/* it keeps a replica or the cluster from working */
	WARNING,		/* it will become a problem, or costs performance */
	NOTE,			/* nothing is wrong */
	SEVERITIES
};

#define WHOLE_CLUSTER	PBFT_N_MAX	/* in place of a replica */

struct doctor {
	const struct probe *v;
	const struct pbft_survey *s;
	u64 answered, others;		/* sets of replicas */
	struct json_object *found[SEVERITIES];	/* arrays */
};

/* @code is a stable identifier for programs. The text is the problem, a newline and the remedy. */
void finding(struct doctor *d, enum severity level, const char *code, u32 replica,
	     const char *fmt, ...) __attribute__((format(printf, 5, 6)));

#define SAME_FILE	"Give all replicas the same cluster file, and restart the one that had another."

void doctor_paths(struct doctor *d);		/* connectivity */
void doctor_settings(struct doctor *d);		/* settings and clocks that must agree */
void doctor_replicas(struct doctor *d);		/* each replica's daemon, disk and voting state */

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H */
