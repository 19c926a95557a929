/* SPDX-License-Identifier: GPL-2.0 */
/*
 * pbftctl doctor collects health reports from all replicas (probe.h), and derives findings from
 * them. Documentation/operate/findings.rst lists the findings.
 */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H

#include "lib/health/activity.h"
#include "tools/pbftctl/common/probe.h"

enum severity {
	PROBLEM,		/* the finding keeps a replica or the cluster from working */
	WARNING,		/* it will become a problem, or costs performance */
	NOTE,			/* nothing is wrong */
	SEVERITIES
};

/* Used in place of a replica id for a finding that concerns the whole cluster. */
#define WHOLE_CLUSTER	PBFT_N_MAX

struct doctor {
	struct probe *v;
	const struct pbft_health_query *s;
	u64 answered;			/* bitmap of the voters that have answered */
	/* Bitmaps of the local voter, which is empty if we ask as a client, and of the others. */
	u64 here, others;
	u64 elapsed;			/* ns since the health queries began */
	struct login *login;
	const char *operation;		/* the value of --operation, or NULL */
	bool admins;			/* only pbftctl apply can alter the cluster file */

	/* All daemons' reports, or NULL if the local daemon has not answered. */
	struct pbft_daemon_health *daemons;
	u64 reported;			/* bitmap of the members whose daemons' reports are fresh */
	/* Bitmap of the voters whose state differs from the others', or recently did. */
	u64 diverged;
	bool split;			/* no quorum of voters reports the same state digest */
	/* Bitmap of the voters to or from which datagrams are lost. */
	u64 lossy;
	/* Bitmap of the voters that are proven to send wrong results or contradictory messages. */
	u64 faulty;

	u64 unhealthy;			/* bitmap of the members that have a problem or warning */
	/* JSON arrays of the findings, and of the checks that could not be made. */
	struct json_object *found[SEVERITIES], *unchecked;
};

#define DAEMON(d, id)	(&(d)->daemons->of[id].report)
/* Return a line from a daemon's report in printable form, valid in the enclosing block. */
#define LINE_TEXT(line) \
	pbft_health_text((char [sizeof((line)->text) + 1]) { 0 }, (line)->text, \
			 sizeof((line)->text))

static inline bool daemon_has(const struct doctor *d, u32 id, u32 flag)
{
	return d->reported & BIT_ULL(id) && le32_to_cpu(DAEMON(d, id)->flags) & flag;
}

static inline u64 daemons_with(const struct doctor *d, u32 flag)
{
	u64 set = 0;

	for_each_replica(id, d->reported)
		set |= (u64)daemon_has(d, id, flag) << id;
	return set;
}

/* Does the local daemon run the service @name? d->daemons must not be NULL. */
static inline bool is_service(const struct doctor *d, const char *name)
{
	return !strncmp(DAEMON(d, d->s->self)->service, name, sizeof(DAEMON(d, 0)->service));
}

static inline u64 voters_of(const struct doctor *d)
{
	return d->others | d->here;
}

/*
 * Record a finding. @code is a stable identifier for programs. The text consists of the problem, a
 * newline and the remedy.
 */
void finding(struct doctor *d, enum severity level, const char *code, u32 replica,
	     const char *fmt, ...) __attribute__((format(printf, 5, 6)));

/* Record something that could not be checked, and the reason. */
#define unchecked(d, ...)	add_unchecked((d)->unchecked, __VA_ARGS__)

#define SAME_FILE	"Give all replicas the same cluster file, and restart the one that had another. Only if it then refuses its journal, and the cluster works without it, move that journal away and start it without --genesis."
/* How a key of [Cluster] is set on all nodes. @setting is a literal, such as "Mtu=BYTES". */
#define SET_BY(d, setting) \
	((d)->admins ? "with \"pbftctl apply set " setting "\"" : "in the cluster file of each node")

#define REPLACEMENT_MAX	160
/* The advice for replica @id after it has been taken down, because its key cannot be trusted. */
const char *replacement_text(char text[REPLACEMENT_MAX], const struct doctor *d, u32 id);
#define REPLACEMENT(d, id)	replacement_text((char [REPLACEMENT_MAX]) { 0 }, d, id)

void doctor_paths(struct doctor *d);		/* connectivity */
void doctor_settings(struct doctor *d);		/* settings and clocks that must agree */
void doctor_replicas(struct doctor *d);		/* each replica's daemon, disk and voting state */

/*
 * Connect to the local daemon. That prompts all daemons to take measurements for a short while, for
 * the reports that doctor_fetch_daemons() gets.
 */
void doctor_wake_daemons(const struct probe *v);
void doctor_fetch_daemons(struct doctor *d);
void doctor_daemons(struct doctor *d);		/* what each daemon finds wrong with itself */
void doctor_own_findings(struct doctor *d, u32 id, const struct pbft_daemon_report *report);
/* Report what the local daemon does in place of running a replica. This needs only d->found. */
void doctor_activity(struct doctor *d, const struct pbft_activity *a);
void doctor_services(struct doctor *d);		/* services and states that must agree */
void doctor_agreed(struct doctor *d);		/* the cluster's version, retention, roles and time */
/* Check packet loss, TCP connectivity, standbys and membership changes. */
void doctor_members(struct doctor *d);
/* Check that the standby @id, whose report is @r, can read the membership. */
void doctor_standby_reads(struct doctor *d, u32 id, const struct pbft_daemon_report *r);
/* As a client: report that no replica answers, or check the standbys and list what is hidden. */
void doctor_no_answer(struct doctor *d);
void doctor_as_client(struct doctor *d);
void doctor_results(struct doctor *d);		/* compare what a client gets from each replica */
/*
 * Report the warning or error that each daemon has logged last. @wrong means that other checks have
 * already found a problem; a logged error is then reported only as a note.
 */
void doctor_logs(struct doctor *d, bool wrong);

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_DOCTOR_H */
