// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: checks what each replica reports about itself. */
#include <inttypes.h>

#include "core/base/pace.h"
#include "doctor.h"
#include "lib/netlink/module_files.h"

/* A journal flush counts as slow beyond this time, which is ten times that of a spinning disk. */
#define FLUSH_SLOW	(100 * NSEC_PER_MSEC)
#define DISK_FREE_MIN	(64ull << 20)		/* less free space than this is always too little */
#define DISK_WARN_MAX	(1ull << 30)		/* this much free space is always enough */
#define GENERATION_LATE	240
#define REPLACED_FOR	(3600 * NSEC_PER_SEC)	/* how long a replaced proposer is reported */

static void disk(struct doctor *d, u32 id)
{
	const u64 used = REPORTED(d->s, id, state_bytes), limit = REPORTED(d->s, id, state_limit);
	const u64 left = REPORTED(d->s, id, disk_free);
	const u64 flush = max_t(u64, REPORTED(d->s, id, flushing), REPORTED(d->s, id, flush));

	if (pbft_journal_has_stalled(d->s, id))
		finding(d, PROBLEM, "disk-hangs", id,
			"The disk of replica %u hangs: a flush of its journal has lasted %s.\nRead the kernel's log there.",
			id, duration_text(flush).s);
	else if (REPORTED(d->s, id, flush) > FLUSH_SLOW)
		finding(d, WARNING, "disk-slow", id,
			"The disk of replica %u is slow: a flush of its journal takes %s.\nGive the journal a faster disk, or one of its own.",
			id, duration_text(REPORTED(d->s, id, flush)).s);
	if (!limit)
		return;
	if (left < DISK_FREE_MIN || left < min_t(u64, DISK_WARN_MAX, used / 2))
		finding(d, WARNING, "disk-full", id,
			"The disk of replica %u is nearly full: %s are left.\nFree some space there: its daemon exits when the disk is full.",
			id, size_text(left).s);
}

/* All replicas hold the same data, so one finding covers them. */
static void database(struct doctor *d)
{
	const u32 id = pbft_health_plurality(d->s, REPORTED_AT(state_limit));
	const u64 used = REPORTED(d->s, id, state_bytes), limit = REPORTED(d->s, id, state_limit);
	const u64 refusing = daemons_with(d, PBFT_DF_STORE_FULL) & voters_of(d);
	const bool full = pbft_has_honest(PBFT_VOTERS(&d->v->cluster->cfg), refusing);
	const char *remedy = "Delete records, with the service mvcc also run pbft-kv compact";

	if (!limit || (!full && used < limit / 5 * 4))
		return;
	if (d->daemons)
		remedy = is_service(d, "mvcc") ?
			 "Deleted and overwritten values stay in the history for as long as the setting Retain says. Lower that, or discard it with \"pbft-kv compact $(pbft-kv revision)\", after deleting the keys that you do not need" :
			 "Delete records";
	finding(d, full ? PROBLEM : WARNING, "database-full", WHOLE_CLUSTER,
		"The database is %s: %s of %s are used.\n%s. Or restart one replica after the other with a larger pbftd --map-size.",
		full ? "full, and refuses writes" : "nearly full", size_text(used).s,
		size_text(limit).s, remedy);
}

static void fetching(struct doctor *d, u32 id)
{
	const u32 fetched = d->reported & BIT_ULL(id) ?
			    le32_to_cpu(DAEMON(d, id)->flags) >> PBFT_DF_FETCHED_SHIFT : 0;
	char progress[32] = "";

	if (fetched)
		snprintf(progress, sizeof(progress), "; it has %u percent", min(fetched - 1, 99u));
	finding(d, WARNING, "behind", id,
		"Replica %u is behind, and fetches the state%s.\nRun pbftctl wait --synced on that machine to see the progress.",
		id, progress);
}

/* Check the daemon of @id. Return true if it is healthy. */
static bool daemon_of(struct doctor *d, u32 id)
{
	const struct pbft_health_query *s = d->s;
	const u64 done = REPORTED(s, id, executed),
		  lag = max_t(u64, REPORTED(s, id, committed), done) - done;

	if (!pbft_reports_flag(s, id, PBFT_RPF_BOUND))
		finding(d, PROBLEM, "daemon-absent", id,
			"Replica %u has no daemon, and executes nothing.\nStart pbftd there; its log says why it has ended.",
			id);
	else if (REPORTED(s, id, flushing) > NSEC_PER_SEC)
		/* The replica is waiting for its journal's disk, so do not blame the daemon. */
		return false;
	else if (daemon_has(d, id, PBFT_DF_LONG_COMMIT) &&
		 (pbft_daemon_has_stalled(s, id) || pbft_reports_flag(s, id, PBFT_RPF_FETCHING)))
		finding(d, PROBLEM, "disk-hangs", id,
			"The disk of replica %u hangs: a commit of its database does not end.\nRead the kernel's log there.",
			id);
	else if (pbft_daemon_has_stalled(s, id))
		finding(d, PROBLEM, "daemon-stuck", id,
			"The daemon of replica %u is stuck: it has not answered for %s.\nSee whether pbftd is stopped, or waits for its service or its disk; restart it.",
			id, duration_text(REPORTED(s, id, waits)).s);
	else if (pbft_reports_flag(s, id, PBFT_RPF_REPAIRING))
		finding(d, PROBLEM, "state-differs", id,
			"The state of replica %u differs from the others', and is being replaced.\nIts disk is damaged, or its service is different or not deterministic: read its log.",
			id);
	else if (pbft_reports_flag(s, id, PBFT_RPF_FETCHING))
		fetching(d, id);
	else if (lag > REPORTED(s, id, setting[PBFT_SET_WINDOW]) / 2)
		finding(d, WARNING, "behind", id,
			"The daemon of replica %u is behind by %" PRIu64 " batches.\nIts machine, disk or service is slower than the others'.",
			id, lag);
	else
		return true;
	return false;
}

static void view(struct doctor *d, u32 id)
{
	if (pbft_reports_flag(d->s, id, PBFT_RPF_PENDING))
		finding(d, WARNING, "view-change", id,
			"Replica %u has left its view, and waits for view %" PRIu64 ".\nThe view change completes by itself if a quorum is reachable.",
			id, (u64)REPORTED(d->s, id, hdr.view));
	else if (d->v->health.works && !pbft_health_progressing(d->s, id))
		finding(d, WARNING, "behind", id,
			"Replica %u has committed nothing for %s, while the others go on.\nIf nothing else is wrong, it catches up by itself.",
			id, duration_text(REPORTED(d->s, id, since_commit)).s);
}

static void check_non_voting(struct doctor *d)
{
	u64 mute = 0, furthest = 0, unknown = voters_of(d) & ~d->answered;

	for_each_replica(i, d->answered) {
		furthest = max_t(u64, furthest, REPORTED(d->s, i, executed) ?: REPORTED(d->s, i, h));
		/* Only its daemon knows what the database of a replica holds. */
		unknown |= (u64)!pbft_reports_flag(d->s, i, PBFT_RPF_BOUND) << i;
		if (pbft_reports_flag(d->s, i, PBFT_RPF_ASKING))
			finding(d, WARNING, "asking", i,
				"Replica %u does not vote yet: it asks the others whether its journal is complete.\nThis ends when a quorum is up.",
				i);
		else if (!pbft_reports_flag(d->s, i, PBFT_RPF_VOTES | PBFT_RPF_STOPPED))
			mute |= BIT_ULL(i);
	}
	if (!pbft_has_survivor(PBFT_VOTERS(&d->v->cluster->cfg), mute) || d->v->health.works)
		for_each_replica(i, mute)
			finding(d, WARNING, "mute", i,
				"Replica %u has lost the record of its votes, and has not voted for %s.\nIt votes again by itself while the others work: restart no other until then.",
				i, duration_text(REPORTED(d->s, i, since)).s);
	else if (furthest)
		finding(d, PROBLEM, "forgotten", WHOLE_CLUSTER,
			"%s have lost the record of their votes, and are too many to recover.\nStart them with their journals, or see \"Disaster recovery\" in the manual.",
			REPLICAS(mute));
	else if (unknown)
		finding(d, PROBLEM, "genesis", WHOLE_CLUSTER,
			"%s do not vote, and know of no executed batch.\nThe cluster's data may be on %s: keep all files, start pbftd there, and run pbftctl doctor again. A cluster that has never run needs --genesis.",
			REPLICAS(mute), REPLICAS(unknown));
	else
		finding(d, PROBLEM, "genesis", WHOLE_CLUSTER,
			"%s do not vote, and nothing was ever executed.\nIf this cluster has never run, remove all journals, and start all replicas with --genesis.\nIf it was set up by pbftctl init, remove its files and begin with a new init instead.",
			REPLICAS(mute));
}

static void check_misbehavior(struct doctor *d, u32 id)
{
	const u64 reporters = pbft_health_reporters(d->s, REPORTED_AT(faulty), id);
	const struct pbft_nl_peer *p = d->here ? peer_of(d->v->in, id) : NULL;
	const u32 generation = p ? p->key_id : id == d->s->self ? d->v->in->st.key_id : 0;
	/*
	 * A replica that has repaired its state sends a second digest for the same checkpoint. Its
	 * peers report this as equivocation, although the replica is not Byzantine.
	 */
	const bool explained = d->diverged & BIT_ULL(id);
	const bool proven = reporters & d->here ||
			    pbft_has_honest(PBFT_VOTERS(&d->v->cluster->cfg), reporters);

	d->faulty |= (u64)(proven && !explained) << id;
	if (reporters && explained)
		finding(d, NOTE, "faulty", id,
			"Replica %u has sent contradictory messages, according to %s.\nThe repair of its state explains that.",
			id, REPLICAS(reporters));
	else if (reporters && !proven)
		finding(d, WARNING, "disputed", WHOLE_CLUSTER,
			"Only %s reports contradictory messages from replica %u, and so few reports could be false.\nOne of them is faulty: read the logs of both.",
			REPLICAS(reporters), id);
	else if (reporters)
		finding(d, PROBLEM, "faulty", id,
			"Replica %u has sent contradictory messages, according to %s.\nUnless its log shows that its service or database differed, two copies of it are running, or it has been broken into: take it down, and keep its journal. %s",
			id, REPLICAS(reporters), REPLACEMENT(d, id));
	if (generation >= GENERATION_LATE)
		finding(d, WARNING, "generations", id,
			"Replica %u uses generation %u of its keys, and 255 is the last.\n%s.",
			id, generation,
			d->admins ? "Begin a new epoch with \"pbftctl apply rekey\"" : "Plan a new Epoch");
}

static void check_replaced(struct doctor *d, u32 id)
{
	const struct pbft_report_replaced *shown = NULL;
	u64 reporters = 0;

	for_each_replica(i, d->answered) {
		const struct pbft_report_replaced *r = pbft_reported_replacement(d->s, i);

		if (!r || le32_to_cpu(r->replica) != id || le64_to_cpu(r->age) > REPLACED_FOR)
			continue;
		reporters |= BIT_ULL(i);
		if (i != id && (!shown || i == d->s->self))
			shown = r;
	}
	if (!shown || !pbft_has_honest(PBFT_VOTERS(&d->v->cluster->cfg), reporters))
		return;
	finding(d, NOTE, "slow-proposer", id,
		"Replica %u was replaced as a slow proposer %s ago: %s %s, while the other replicas need %s for a request.\nCheck its disk, load and network. If they are fine and this recurs, it may delay requests on purpose.",
		id, duration_text(le64_to_cpu(shown->age)).s, pbft_slowness_text(shown->cause),
		duration_text(le64_to_cpu(shown->took)).s,
		duration_text(le64_to_cpu(shown->allowance)).s);
}

/* Only this machine's files can be seen, so the others need a run of their own. */
static void check_next_kernel(struct doctor *d)
{
	char text[PBFT_MODULE_CAUSE_MAX];

	if (d->v->health.member[d->s->self].kernel && pbft_next_kernel_lacks_module("", text))
		finding(d, WARNING, "next-kernel", d->s->self,
			"Replica %u will not start after a reboot: %s", d->s->self, text);
}

void doctor_replicas(struct doctor *d)
{
	for_each_replica(i, d->answered) {
		if (pbft_reports_flag(d->s, i, PBFT_RPF_STOPPED)) {
			finding(d, PROBLEM, "stopped", i,
				"Replica %u has stopped: %s.\nKeep its log, repair the cause named here, and restart it.",
				i, REPORTED_TEXT(d->s, i, reason));
			continue;
		}
		disk(d, i);
		if (daemon_of(d, i))
			view(d, i);
	}
	database(d);
	check_non_voting(d);
	if (d->here)
		check_next_kernel(d);
	for (u32 i = 0; i < d->s->n; i++) {
		check_misbehavior(d, i);
		check_replaced(d, i);
	}
}
