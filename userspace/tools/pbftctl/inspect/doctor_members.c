// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: checks standbys, membership changes, and the network as the daemons see it. */
#include "doctor.h"

#define LOSS_PERCENT	3
/*
 * Tolerated difference between a standby's clock and ours. The check adds PBFT_OVERDUE, because the
 * report that carries the standby's timestamp may be that old.
 */
#define CLOCK_SLACK	(5 * NSEC_PER_SEC)

/*
 * @at is the offset of a bitmap field in a daemon's report. Return the members in @who, other than
 * @id, that have set bit @id in that field.
 */
static u64 reporters_of(const struct doctor *d, u64 who, size_t at, u32 id)
{
	u64 set = 0;

	for_each_replica(i, who & ~BIT_ULL(id)) {
		__le64 bits;

		memcpy(&bits, (const u8 *)DAEMON(d, i) + at, sizeof(bits));
		set |= (le64_to_cpu(bits) >> id & 1) << i;
	}
	return set;
}

#define REPORTERS_OF(d, who, field, id) \
	reporters_of(d, who, offsetof(struct pbft_daemon_report, field), id)

/* ---- the network ------------------------------------------------------------------------ */

static void loss(struct doctor *d)
{
	const u64 voters = d->reported & voters_of(d);
	bool unknown = false;

	for_each_replica(to, voters) {
		for_each_replica(from, voters & ~BIT_ULL(to)) {
			const u8 percent = DAEMON(d, to)->loss[from];

			unknown |= percent == PBFT_LOSS_UNKNOWN;
			if (percent < LOSS_PERCENT || percent > 100)
				continue;
			d->lossy |= BIT_ULL(from) | BIT_ULL(to);
			finding(d, WARNING, "loss", to == d->s->self ? from : to,
				"%u%% of the datagrams from replica %u to replica %u are lost.\nCheck the network in this direction, and the load of the receiver.",
				percent, from, to);
		}
	}
	if (unknown)
		unchecked(d, "loss", "the loss on some paths: too few probes have arrived, so try a longer --time");
}

static void check_names(struct doctor *d)
{
	for (u32 id = 0; id < d->daemons->members; id++) {
		const u64 by = REPORTERS_OF(d, d->reported, unresolved, id);

		if (by)
			finding(d, WARNING, "name", id,
				"The name of replica %u, %s, does not resolve on %s.\nCheck DNS and /etc/hosts there. A daemon keeps the last address only until it restarts.",
				id, d->daemons->of[id].endpoint, REPLICAS(by));
	}
}

static void check_tcp(struct doctor *d)
{
	const u64 checked = daemons_with(d, PBFT_DF_TCP_CHECKED);
	const u64 pending = daemons_with(d, PBFT_DF_ADMINS) & voters_of(d) & ~checked;

	/*
	 * Skip members whose daemons sent no report, or lack the cluster file and so do not listen,
	 * because other checks cover them.
	 */
	for_each_replica(id, d->reported & ~daemons_with(d, PBFT_DF_NO_CONFIG)) {
		const u64 from = REPORTERS_OF(d, checked, no_tcp, id);

		if (from)
			finding(d, PROBLEM, "tcp", id,
				"No TCP connection from %s reaches replica %u at %s, though its daemon runs.\nMembership changes and open clients need TCP on the replica's port: check the firewall.",
				REPLICAS(from), id, d->daemons->of[id].endpoint);
	}
	if (pending)
		unchecked(d, "tcp", "TCP from %s: try a longer --time", REPLICAS(pending));
}

/* ---- standbys --------------------------------------------------------------------------- */

void doctor_standby_reads(struct doctor *d, u32 id, const struct pbft_daemon_report *r)
{
	if (!(le32_to_cpu(r->flags) & PBFT_DF_FOUNDED) && le64_to_cpu(r->uptime) > PBFT_OVERDUE)
		finding(d, PROBLEM, "standby", id,
			"The standby, replica %u, cannot read the membership from the voters.\nCheck the firewall for UDP between them.",
			id);
}

static void standby(struct doctor *d, u32 id)
{
	const struct pbft_daemon_report *r = DAEMON(d, id), *ours = DAEMON(d, d->s->self);
	const u64 theirs = le64_to_cpu(r->clock), local = le64_to_cpu(ours->clock);
	const u64 offset = max(theirs, local) - min(theirs, local);

	doctor_standby_reads(d, id, r);
	if (le64_to_cpu(r->disk_free) <
	    le64_to_cpu(ours->state_bytes) -
		    min(le64_to_cpu(r->state_bytes), le64_to_cpu(ours->state_bytes)))
		finding(d, WARNING, "disk-full", id,
			"The standby, replica %u, has %s of free disk, and the state has %s.\nFree some space there, or it cannot replace a voter.",
			id, size_text(le64_to_cpu(r->disk_free)).s,
			size_text(le64_to_cpu(ours->state_bytes)).s);
	if (offset > PBFT_OVERDUE + CLOCK_SLACK)
		finding(d, WARNING, "clock", id,
			"The clock of the standby, replica %u, is %s %s this one's, or its daemon hangs.\nSet the clock, and synchronize it with NTP.",
			id, duration_text(offset).s, theirs > local ? "ahead of" : "behind");
}

static void check_standbys(struct doctor *d)
{
	const struct pbft_daemon_health *s = d->daemons;
	const u64 unreachable = le64_to_cpu(DAEMON(d, d->s->self)->no_tcp);

	for (u32 id = s->voters; id < s->members; id++) {
		if (d->reported & BIT_ULL(id))
			standby(d, id);
		else if (unreachable & BIT_ULL(id))
			finding(d, s->replaces ? PROBLEM : WARNING, "standby", id,
				"The standby, replica %u at %s, does not answer by TCP, so it cannot replace a voter.\nStart pbftd there and check the firewall, or remove it with \"pbftctl apply forget %u\".",
				id, s->of[id].endpoint, id);
		else if (s->of[id].age != U64_MAX && d->elapsed >= PBFT_OVERDUE)
			finding(d, WARNING, "standby", id,
				"The daemon of the standby, replica %u, has published no report for %s.\nIt hangs, or its disk is full: read its log.",
				id, duration_text(s->of[id].age).s);
		else
			unchecked(d, "standby", "the standby, replica %u: it has no report for this epoch, so no daemon runs there, or its cluster file is older",
				  id);
	}
	if (s->replaces && s->members == s->voters)
		finding(d, NOTE, "standby", WHOLE_CLUSTER,
			"ReplaceAfter is set, but the cluster has no standby.\nAdd one with pbftctl invite, or no failed voter can be replaced.");
}

/* ---- membership changes ----------------------------------------------------------------- */

static void check_membership(struct doctor *d)
{
	const struct pbft_daemon_report *ours = DAEMON(d, d->s->self);
	const u64 waited = le64_to_cpu(ours->awaited_for);

	if (daemon_has(d, d->s->self, PBFT_DF_ADMINS) && !daemons_with(d, PBFT_DF_FOUNDED) &&
	    le64_to_cpu(ours->uptime) > 2 * PBFT_OVERDUE)
		finding(d, PROBLEM, "not-founded", WHOLE_CLUSTER,
			"The cluster file has administrators, but the replicas have not agreed on the first membership, so no change is possible.\nA quorum of daemons must have the same file, and reach each other by TCP.");
	for_each_replica(id, waited > PBFT_OVERDUE ? le64_to_cpu(ours->awaited) : 0) {
		const struct pbft_reported_line *why = &DAEMON(d, id)->not_ready;
		const bool reported = d->reported & BIT_ULL(id);

		finding(d, WARNING, "change", id,
			"A membership change has waited %s for replica %u: %s.\nRemove that cause, or cancel the change with \"pbftctl apply drop\".",
			duration_text(waited).s, id, !reported ? "its daemon does not report" :
			why->age ? LINE_TEXT(why) : "it gives no reason");
	}
}

void doctor_members(struct doctor *d)
{
	if (!d->daemons)
		return;
	loss(d);
	check_names(d);
	check_tcp(d);
	check_standbys(d);
	check_membership(d);
}
