// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: fetches the daemons' reports, and checks what each finds wrong with itself. */
#include <unistd.h>

#include "doctor.h"
#include "lib/util/socket_buffers.h"

/* A daemon's last exit or logged line is shown only if it is more recent than this. */
#define RECENT		(600 * NSEC_PER_SEC)
/*
 * An error that a daemon has logged within this time is reported even if no other check finds a
 * problem with that member.
 */
#define ERROR_MAX_AGE	(60 * NSEC_PER_SEC)

void doctor_wake_daemons(const struct probe *v)
{
	const int fd = pbft_daemon_connect(&v->in->cluster, v->in->st.self);

	if (fd >= 0)
		close(fd);
}

void doctor_fetch_daemons(struct doctor *d)
{
	struct pbft_daemon_health *s = pbft_daemon_health_fetch(d->v->cluster, d->v->in->st.self);

	if (!s || s->voters != d->s->n) {
		free(s);
		return;
	}
	d->daemons = s;
	for (u32 id = 0; id < s->members; id++) {
		s->of[id].endpoint[sizeof(s->of[id].endpoint) - 1] = 0;
		d->reported |= (u64)(s->of[id].age < min(d->elapsed, (u64)PBFT_OVERDUE)) << id;
	}
}

/* ---- what each daemon reports about itself ---------------------------------------------- */

static const struct {
	u32 flag;
	enum severity level;
	const char *code, *what, *advice;
	const char *with_admins;	/* the advice if the cluster has administrators, or NULL */
} conditions[] = {
	{ PBFT_DF_FILES_GONE, PROBLEM, "files-gone",
	  "has lost its database or journal file, which was deleted or replaced while in use",
	  "Save a snapshot on another machine. Then restart the affected replicas one at a time.", NULL },
	{ PBFT_DF_CLONED, PROBLEM, "clone",
	  "runs twice: a second daemon has its key, on this machine or on a clone of it",
	  "Stop the copy, and keep it from starting again. The replica's log names the other process and its host.", NULL },
	{ PBFT_DF_NO_CONFIG, PROBLEM, "no-config",
	  "runs without the cluster file and key that administrators and open clients need",
	  "Start pbftd there with --cluster, --key and a journal.", NULL },
	{ PBFT_DF_KEY_LOST, WARNING, "key-file",
	  "has a key file that no longer holds the key in use",
	  "Put the key back before the next restart.", NULL },
	{ PBFT_DF_KEY_EXPOSED, WARNING, "key-file",
	  "has a key file that others may read, so its next start will fail",
	  "Run chmod 600 on that file. Replace the key if somebody may have read it.", NULL },
	{ PBFT_DF_READ_ONLY, WARNING, "read-only",
	  "cannot write its database directory, or the key file that each epoch replaces",
	  "Check their owner and mode, and whether the file system is read-only.", NULL },
	{ PBFT_DF_CONF_BROKEN, WARNING, "cluster-file",
	  "has a cluster file that is missing or invalid, so its next start will fail",
	  "Run pbftctl check on that file, and repair it.",
	  "Copy members/cluster.conf in its database's directory to that file." },
	{ PBFT_DF_CONF_EDITED, WARNING, "cluster-file",
	  "has a cluster file that was edited, and differs from what it runs with",
	  "Revert the edit, or apply it by a reload or a restart.",
	  "Edits have no effect. Copy members/cluster.conf in its database's directory to that file, and use \"pbftctl apply\"." },
	{ PBFT_DF_PROGRAM_CHANGED, WARNING, "program-file",
	  "runs a service whose program was changed or removed on disk",
	  "A restart would run other code. Put the program back, and give the new one to --next-service.", NULL },
};

void doctor_own_findings(struct doctor *d, u32 id, const struct pbft_daemon_report *report)
{
	const struct pbft_reported_line *exit = &report->last_exit;
	const u32 flags = le32_to_cpu(report->flags);

	for (size_t i = 0; i < ARRAY_SIZE(conditions); i++)
		if (flags & conditions[i].flag)
			finding(d, conditions[i].level, conditions[i].code, id, "Replica %u %s.\n%s",
				id, conditions[i].what,
				(flags & PBFT_DF_ADMINS ? conditions[i].with_admins : NULL) ?:
				conditions[i].advice);
	if (exit->age && le64_to_cpu(exit->age) < RECENT)
		finding(d, le64_to_cpu(exit->age) < ERROR_MAX_AGE ? WARNING : NOTE, "restarted", id,
			"The daemon of replica %u ended %s ago, and was restarted: %s.\nRemove that cause, unless it has passed.",
			id, duration_text(le64_to_cpu(exit->age)).s, LINE_TEXT(exit));
}

static void check_buffers(struct doctor *d)
{
	const u64 limited = daemons_with(d, PBFT_DF_SHORT_BUFFERS);

	if (limited)
		finding(d, NOTE, "socket-buffers", WHOLE_CLUSTER,
			"The kernel limits the socket buffers of %s, so datagrams are dropped under load.\nRun \"sysctl -w net.core.rmem_max=%d net.core.wmem_max=%d\" on the host, put both into /etc/sysctl.d, and restart one daemon after the other.",
			REPLICAS(limited), PBFT_SOCKET_BYTES, PBFT_SOCKET_BYTES);
}

void doctor_daemons(struct doctor *d)
{
	const u64 missing = d->answered & ~d->reported;

	if (!d->daemons) {
		unchecked(d, "daemons", "services, states, standbys, TCP and the daemons' files: the local daemon does not report, or only to root and its own user");
		return;
	}
	if (missing)
		unchecked(d, "daemons", "the service, state and files of %s: no daemon report has arrived",
			  REPLICAS(missing));
	for_each_replica(id, d->reported)
		doctor_own_findings(d, id, DAEMON(d, id));
	check_buffers(d);
}

/* ---- a local daemon that runs no replica ------------------------------------------------ */

static const struct {
	enum severity level;
	const char *code;
} activities[PBFT_ACTIVITY_KINDS] = {
	[PBFT_STARTS] = { WARNING, "starting" },
	[PBFT_AWAITS_VOTERS] = { PROBLEM, "first-start" },
	[PBFT_AWAITS_INSTANCE] = { PROBLEM, "instance" },
	[PBFT_AWAITS_ENDPOINT] = { PROBLEM, "endpoint" },
	[PBFT_IS_NO_MEMBER] = { PROBLEM, "not-member" },
	[PBFT_STANDS_BY] = { NOTE, "standby" },
};

void doctor_activity(struct doctor *d, const struct pbft_activity *a)
{
	const u64 now = clock_ns(CLOCK_REALTIME), age = now - min(now, a->written);
	const u64 no_tcp = le64_to_cpu(a->report.no_tcp);

	finding(d, activities[a->kind].level, activities[a->kind].code, a->self, "%s", a->text);
	if (a->kind != PBFT_STARTS && age > PBFT_ACTIVITY_INTERVAL + PBFT_OVERDUE)
		finding(d, PROBLEM, "daemon-stuck", a->self,
			"This daemon has done nothing for %s.\nSee whether pbftd is stopped, or waits for its disk; restart it.",
			duration_text(age).s);
	if (no_tcp && a->kind == PBFT_STANDS_BY)
		finding(d, WARNING, "tcp", a->self,
			"This standby does not reach %s by TCP.\nStart the daemon there, or open its port in the firewall. If those machines have been replaced, this bundle is obsolete: invite this machine again.",
			REPLICAS(no_tcp));
	if (a->kind == PBFT_STANDS_BY)
		doctor_standby_reads(d, a->self, &a->report);
	doctor_own_findings(d, a->self, &a->report);
	unchecked(d, "cluster", "the other replicas, because no replica runs here");
}

/*
 * Report the last warning or error that each daemon has logged. Warnings are common and usually no
 * longer apply, so they are shown only for a member that has another finding. The same goes for
 * errors that are older than ERROR_MAX_AGE.
 */
void doctor_logs(struct doctor *d, bool wrong)
{
	for_each_replica(id, d->reported) {
		const struct pbft_reported_line *line = &DAEMON(d, id)->log;
		const u64 age = le64_to_cpu(line->age);
		const bool serious = line->is_error && age < ERROR_MAX_AGE;

		if (age && age < RECENT && (serious || d->unhealthy & BIT_ULL(id)))
			finding(d, serious && !wrong ? WARNING : NOTE, "log", id,
				"The daemon of replica %u logged %s ago: %s.\nIts log has more.", id,
				duration_text(age).s, LINE_TEXT(line));
	}
}
