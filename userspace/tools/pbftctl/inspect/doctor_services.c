// SPDX-License-Identifier: GPL-2.0
/* pbftctl doctor: compares the daemons' services, states and storage. */
#include <inttypes.h>

#include "doctor.h"

#define SERVICE(d, id)	pbft_health_text((char [17]) { 0 }, DAEMON(d, id)->service, 16)
#define FIELD(name)	offsetof(struct pbft_daemon_report, name), sizeof(DAEMON(d, 0)->name)

/*
 * Return the largest set of voters among @who whose daemons' reports have the same @size bytes at
 * offset @at.
 */
static u64 largest_agreeing(const struct doctor *d, u64 who, size_t at, size_t size)
{
	u64 best = 0;

	who &= voters_of(d);
	for_each_replica(i, who) {
		u64 same = 0;

		for_each_replica(j, who)
			same |= (u64)!memcmp((const u8 *)DAEMON(d, i) + at,
					     (const u8 *)DAEMON(d, j) + at, size) << j;
		if (hweight64(same) > hweight64(best))
			best = same;
	}
	return best;
}

/* Does the cluster work with the voters in @set alone, so that they have all of its data? */
static bool suffice(const struct doctor *d, u64 set)
{
	for_each_replica(id, set)
		if (d->v->health.member[id].state != PBFT_MEMBER_VOTING)
			set &= ~BIT_ULL(id);
	return d->v->health.works && pbft_is_quorum(PBFT_VOTERS(&d->v->cluster->cfg), set);
}

/*
 * Report each member that runs a different service from most members. Return the bitmap of the
 * members that run the most common service.
 */
static u64 check_names(struct doctor *d)
{
	const u64 most = largest_agreeing(d, d->reported, FIELD(service));
	const u32 model = pbft_next_replica(most, 0);
	u64 same = 0;

	for_each_replica(id, d->reported) {
		if (!strcmp(SERVICE(d, id), SERVICE(d, model)))
			same |= BIT_ULL(id);
		else
			finding(d, PROBLEM, "service", id,
				"Replica %u runs the service %s, and %s the service %s.\n%s",
				id, SERVICE(d, id), REPLICAS(most), SERVICE(d, model), suffice(d, most) ?
				"Stop it, delete the file data.mdb of its database, and start it with the same --service. Keep its journal and its other files." :
				"No quorum works with one service, so either side may have the cluster's data: keep all files, and start each daemon with the cluster's --service.");
	}
	return same;
}

static u64 offering(const struct doctor *d, u64 who, u32 version)
{
	u64 set = 0;

	for_each_replica(id, who)
		set |= (u64)(le32_to_cpu(DAEMON(d, id)->offered) == version + 1) << id;
	return set;
}

static void check_versions(struct doctor *d, u64 who)
{
	const u64 most = largest_agreeing(d, who, FIELD(version));
	const u32 model = pbft_next_replica(most, 0);
	const u32 active = le32_to_cpu(DAEMON(d, model)->version);
	u64 left = who & ~offering(d, who, active);

	for_each_replica(id, left)
		if (le32_to_cpu(DAEMON(d, id)->version) != active)
			finding(d, PROBLEM, "service-version", id,
				"Replica %u has version %u of the service %s, and %s version %u.\nStart it with the program of version %u.",
				id, le32_to_cpu(DAEMON(d, id)->version), SERVICE(d, id),
				REPLICAS(most), active, active);
	for_each_replica(id, left) {
		const u32 next = le32_to_cpu(DAEMON(d, id)->offered) - 1;
		const u64 ready = DAEMON(d, id)->offered ? offering(d, who, next) : 0;

		left &= ~ready;
		if (ready && voters_of(d) & ~ready)
			finding(d, NOTE, "upgrade", WHOLE_CLUSTER,
				"The switch of the service %s from version %u to %u waits for %s.\nRestart them in turn with --next-service, and give it to the standbys, too.",
				SERVICE(d, id), active, next, REPLICAS(voters_of(d) & ~ready));
	}
}

static void check_programs(struct doctor *d, u64 who)
{
	const u64 current = largest_agreeing(d, who, FIELD(version));
	const u64 most = largest_agreeing(d, current, FIELD(program));
	const u32 model = pbft_next_replica(most, 0);
	u64 differ = 0;

	for_each_replica(id, who)
		differ |= (u64)(DAEMON(d, id)->version == DAEMON(d, model)->version &&
				DAEMON(d, id)->program != DAEMON(d, model)->program) << id;
	if (differ)
		finding(d, daemon_has(d, model, PBFT_DF_PROGRAM_BINARY) ? NOTE : WARNING, "program",
			hweight64(differ) == 1 ? __ffs64(differ) : WHOLE_CLUSTER,
			"The program of the service %s differs between %s and %s, which state the same version.\nUnless it is only another build, install the same one everywhere. A new version needs a new number, and --next-service.",
			SERVICE(d, model), REPLICAS(most), REPLICAS(differ));
}

static void states(struct doctor *d)
{
	const struct pbft_voters *v = PBFT_VOTERS(&d->v->cluster->cfg);
	const u64 voters = d->reported & voters_of(d);
	struct pbft_states st;
	char text[600];

	if (pbft_states_differ(d->daemons, voters, &st) && !pbft_is_quorum(v, st.group[0])) {
		d->split = true;
		finding(d, PROBLEM, "states-split", WHOLE_CLUSTER,
			"The replicas' states differ after batch %" PRIu64 ", and no quorum agrees: %s.\nTheir services differ, or are not deterministic. Stop all replicas, and install a deterministic program. Save the state that you choose with pbft-convert --rescue, and restore it with pbftctl init --from FILE --unconfirmed: see \"When the states have split\" in the manual.",
			st.seq, pbft_states_text(text, sizeof(text), &st));
		return;
	}
	for_each_replica(id, voters) {
		const u64 ago = le64_to_cpu(DAEMON(d, id)->diverged);

		for (u32 i = 1; i < st.count; i++)
			d->diverged |= st.group[i] & BIT_ULL(id);
		if (ago && ago < 2 * d->v->cluster->cfg.t_max)
			d->diverged |= BIT_ULL(id);
	}
	/* Skip a replica that is still repairing its state, because another check reports that. */
	for_each_replica(id, d->diverged)
		if (!pbft_reports_flag(d->s, id, PBFT_RPF_REPAIRING))
			finding(d, PROBLEM, "state-differs", id,
				"The state of replica %u differs from the others', or did until it fetched theirs.\nIts service is another version or not deterministic, or its database is damaged: read its log.",
				id);
}

/*
 * Check for storage in memory, and for differing --map-size. If all members keep their data in
 * memory, that may be intentional and is only a note.
 */
static void check_storage(struct doctor *d)
{
	const u64 most = largest_agreeing(d, d->reported, FIELD(map_size));
	const u32 model = pbft_next_replica(most, 0);
	const u64 in_memory = daemons_with(d, PBFT_DF_VOLATILE);

	if (in_memory == d->reported)
		finding(d, NOTE, "volatile", WHOLE_CLUSTER,
			"All replicas keep their databases or journals in a file system in memory, such as tmpfs, so one power cut loses the data.\nStop one replica after the other, and move its files to a disk. A container needs a volume for them.");
	for_each_replica(id, in_memory == d->reported ? 0 : in_memory)
		finding(d, WARNING, "volatile", id,
			"Replica %u keeps its database or journal in a file system in memory, and loses it at a reboot.\nCheck that its disk is mounted.",
			id);
	for_each_replica(id, d->reported & voters_of(d) & ~most)
		finding(d, NOTE, "map-size", id,
			"Replica %u has a --map-size of %s, and %s of %s.\nThe limit is what all but f voters allow, so give all the same.",
			id, size_text(le64_to_cpu(DAEMON(d, id)->map_size)).s, REPLICAS(most),
			size_text(le64_to_cpu(DAEMON(d, model)->map_size)).s);
}

void doctor_services(struct doctor *d)
{
	u64 same;

	if (!(d->reported & voters_of(d)))
		return;
	same = check_names(d);
	check_versions(d, same);
	check_programs(d, same);
	states(d);
	check_storage(d);
	doctor_agreed(d);
}
