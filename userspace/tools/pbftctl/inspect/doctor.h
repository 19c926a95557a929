/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl doctor: from a visit to findings. Documentation/operate/monitoring.rst lists them. */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H

#include "tools/pbftctl/common/probe.h"

enum severity {
	PROBLEM,		/* it keeps a replica or the cluster from working */
	WARNING,		/* it will, or it costs */
	NOTE,			/* nothing is wrong */
	SEVERITIES
};

#define WHOLE_CLUSTER	PBFT_N_MAX	/* in place of a replica */

struct doctor {
	const struct visit *v;
	const struct pbft_survey *s;
	u64 answered, others;		/* sets of replicas */
	struct json_object *found[SEVERITIES];	/* arrays */
};

/* @code is for programs, and never changes. The text is what is wrong, a newline, what to do. */
void finding(struct doctor *d, enum severity level, const char *code, u32 replica,
	     const char *fmt, ...) __attribute__((format(printf, 5, 6)));

#define SAME_FILE	"Give all replicas the same cluster file, and restart the one that had another."

void doctor_paths(struct doctor *d);		/* who hears whom */
void doctor_settings(struct doctor *d);		/* what should be alike: files, clocks */
void doctor_replicas(struct doctor *d);		/* each by itself: daemon, disk, votes */

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H */
