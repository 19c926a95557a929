/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl doctor derives findings from a probe. Documentation/operate/monitoring.rst lists them. */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H

#include "lib/health/daemon_report.h"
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
	const struct pbft_health_query *s;
	u64 answered, others;		/* sets of replicas */
	u64 elapsed;			/* since the probe began */
	const char *key_path, *operation;	/* of -k and --operation, or NULL */

	struct pbft_daemon_health *daemons;	/* NULL: the local daemon has not answered */
	u64 reported;			/* members whose daemons' reports are fresh */
	u64 diverged;			/* voters whose state differs, or lately did */
	bool split;			/* no quorum agrees on a state */
	u64 lossy;			/* voters at either end of a path that loses datagrams */

	u64 troubled;			/* members that a problem or warning concerns */
	struct json_object *found[SEVERITIES], *unchecked;	/* arrays */
};

#define DAEMON(d, id)	(&(d)->daemons->of[id].report)
/* A reported line that is safe to print; valid until the end of the enclosing block. */
#define LINE_TEXT(line) \
	pbft_health_text((char [sizeof((line)->text) + 1]) { 0 }, (line)->text, \
			 sizeof((line)->text))

static inline bool daemon_has(const struct doctor *d, u32 id, u32 flag)
{
	return d->reported & BIT_ULL(id) && le32_to_cpu(DAEMON(d, id)->flags) & flag;
}

static inline u64 voters_of(const struct doctor *d)
{
	return d->others | BIT_ULL(d->s->self);
}

/* @code is a stable identifier for programs. The text is the problem, a newline and the remedy. */
void finding(struct doctor *d, enum severity level, const char *code, u32 replica,
	     const char *fmt, ...) __attribute__((format(printf, 5, 6)));

/* Record something that could not be checked, and the reason. */
void unchecked(struct doctor *d, const char *code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

#define SAME_FILE	"Give all replicas the same cluster file, and restart the one that had another."

void doctor_paths(struct doctor *d);		/* connectivity */
void doctor_settings(struct doctor *d);		/* settings and clocks that must agree */
void doctor_replicas(struct doctor *d);		/* each replica's daemon, disk and voting state */

/* Connect to the local daemon, which makes all daemons take measurements for a short while. */
void doctor_wake_daemons(const struct probe *v);
void doctor_fetch_daemons(struct doctor *d);
void doctor_daemons(struct doctor *d);		/* what each daemon finds wrong with itself */
void doctor_services(struct doctor *d);		/* services and states that must agree */
void doctor_members(struct doctor *d);		/* loss, TCP, standbys and changes */
void doctor_results(struct doctor *d);		/* what a client gets from each replica */
void doctor_logs(struct doctor *d, bool wrong);	/* @wrong: there are findings already */

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H */
