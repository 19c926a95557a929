// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: checks what the voters have agreed on: version, retention, roles and time. */
#include "apply/apply.h"
#include "doctor.h"
#include "lib/config/setting.h"
#include "store/format.h"

#define EXTRA(d, id)	(&(d)->daemons->extra[id])
#define RETENTION(ns) \
	pbft_value_text((char [PBFT_VALUE_TEXT_LEN]) { 0 }, PBFT_VALUE_RETENTION, le64_to_cpu(ns))

static void check_upgrade(struct doctor *d, u64 voters)
{
	const struct pbft_daemon_extra *ours = EXTRA(d, d->s->self);
	u64 older = 0;

	for_each_replica(id, voters)
		older |= (u64)(le32_to_cpu(EXTRA(d, id)->version_max) < PBFT_CLUSTER_VERSION_MAX) << id;
	if (older && le32_to_cpu(ours->version) < PBFT_CLUSTER_VERSION_MAX)
		finding(d, NOTE, "release", WHOLE_CLUSTER,
			"The upgrade is unfinished: the daemon or the module of %s is of an earlier release, so cluster version %u has not begun.\nInstall this release there, load its module if the replica uses one, and restart the replica.",
			REPLICAS(older), PBFT_CLUSTER_VERSION_MAX);
}

static void check_retention(struct doctor *d, u64 voters)
{
	const struct pbft_daemon_extra *ours = EXTRA(d, d->s->self);
	const __le64 wanted = ours->retain ?: ours->retain_option;
	const u64 without = daemons_with(d, PBFT_DF_NO_RETAIN);
	const char *remedy = d->admins ?
		"Let the cluster decide, with \"pbftctl apply set Retain=1h\" or Retain=forever. Or restart" :
		"Restart";

	if (without)
		finding(d, NOTE, "retain", WHOLE_CLUSTER,
			"Automatic compaction is off on %s. Unless f + 1 voters have it or a client compacts, the history grows until the store is full.\n%s one after the other with pbftd --retain 1h, or with --retain 0 to keep all history.",
			REPLICAS(without), remedy);
	for_each_replica(id, wanted ? voters : 0) {
		const __le64 option = EXTRA(d, id)->retain_option;

		if (!option || option == wanted)
			continue;
		if (ours->retain)
			finding(d, NOTE, "retain-ignored", id,
				"Replica %u has --retain %s, but the cluster's Retain = %s decides how much history is kept.\nRemove the option, or use \"pbftctl apply set Retain=%s\".",
				id, RETENTION(option), RETENTION(wanted), RETENTION(option));
		else
			finding(d, WARNING, "retain-differs", id,
				"Replica %u has --retain %s, and replica %u --retain %s. What f + 1 voters give up of the history is discarded.\n%s them with the same value.",
				id, RETENTION(option), d->s->self, RETENTION(wanted), remedy);
	}
}

static void check_time(struct doctor *d)
{
	const u64 agreed = d->v->in->st.head.time;
	const u64 skew = max_t(u64, d->v->cluster->cfg.clock_skew, PBFT_TIME_LEAD_MAX);
	const bool built_in = !DAEMON(d, d->s->self)->program;
	u64 latest = 0;

	for_each_replica(id, d->reported)
		latest = max(latest, le64_to_cpu(DAEMON(d, id)->clock));
	if (agreed < latest || agreed - latest <= skew)
		return;
	finding(d, built_in ? NOTE : WARNING, "agreed-time", WHOLE_CLUSTER,
		"The agreed time is %s ahead of all clocks, because those were once wrong. It does not advance until they reach it.\n%s",
		duration_text(agreed - latest).s,
		built_in ? "Nothing is needed: what expires follows the clocks." :
		"Your service sees that time, which never falls. If it needs the date, let its clients send that.");
}

void doctor_agreed(struct doctor *d)
{
	const u64 voters = d->reported & voters_of(d);

	check_upgrade(d, voters);
	check_retention(d, voters);
	check_time(d);
	if (daemon_has(d, d->s->self, PBFT_DF_EMPTY_ROLE))
		finding(d, NOTE, "empty-role", WHOLE_CLUSTER,
			"A client has a role without a rule, so it may do nothing; pbftctl members shows which.\nAdd a rule with \"pbftctl apply allow ROLE write PREFIX\".");
}
