// SPDX-License-Identifier: GPL-2.0
/* Votes to raise the cluster version (apply/cluster_version.h). */
#include "apply/cluster_version.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "store/format.h"
#include "vote.h"

/*
 * The page hashes for the switch to state format 2 (store/format.h) are computed in steps of this
 * duration. An equally long pause follows each step.
 */
#define PREPARE_STEP	(2 * NSEC_PER_MSEC)

/*
 * Prepare the switch to state format 2 (store/format.h), which hashes pages differently. Start
 * computing the new hashes as soon as any voter proposes the switch, because a quorum may decide it
 * without us. Return 1 if we propose it too, 0 if not, or -errno.
 */
static int offers_migration(struct pbft_proposal *p, const struct pbft_cluster_version *is,
			    u64 now)
{
	struct pbft_store *st = p->st;
	bool expected = st->opts.migrate;
	int ready;

	if (st->summed)
		return 0;
	/*
	 * The voters have agreed on state format 2, and the store switches to it at its next
	 * commit. Commit now, because an idle cluster may not reach a checkpoint for a long time.
	 */
	if (is->active >= PBFT_VERSION_SUMMED)
		return pbft_store_commit(st);
	for (u32 id = 0; id < p->backend->voters.n; id++)
		expected |= is->offer[id] >= PBFT_VERSION_SUMMED;
	ready = expected ? pbft_format_prepare(st, PREPARE_STEP) : 0;
	if (expected && !ready)
		p->task->due = min(p->task->due, now + 2 * PREPARE_STEP);
	return ready > 0 ? st->opts.migrate : ready;
}

static void log_migration(u64 *logged, u64 lacking)
{
	if (lacking && lacking != *logged)
		pbft_log(LOG_INFO, "the migration to state format 2 waits for %s: every voter must run this release of pbftd, started with the cluster file (-c) and its key (-k)",
			 REPLICAS(lacking));
	*logged = lacking;
}

/*
 * Decide which cluster version, that is, which set of cluster-wide features, to propose.
 *
 * Version 1 allows several operations in one request, and every voter must support it. A voter
 * proves its support by announcing that it can vote on the store's size limit. Wait even for a
 * voter that is down, because it may run an earlier release, and would then compute a wrong state
 * after the switch.
 */
static int propose(struct pbft_proposal *p, u64 now)
{
	const struct pbft_backend *b = p->backend;
	const u64 lacking = pbft_all_voters(&b->voters) & ~p->announce->can_vote;
	struct pbft_store *st = p->st;
	struct pbft_cluster_version is;
	int flags, ret = pbft_store_cluster_version(st, &is);

	if (ret)
		return ret;
	if (is.active < PBFT_CLUSTER_VERSION) {
		if (st->opts.migrate && now - p->began >= NSEC_PER_SEC)
			log_migration(p->state, lacking);
		ret = !lacking && (st->apply->wants_cluster_version || st->opts.migrate);
		p->value = PBFT_CLUSTER_VERSION;
	} else {
		ret = offers_migration(p, &is, now);
		p->value = PBFT_VERSION_SUMMED;
	}
	flags = st->opts.migrate && !st->summed ? PBFT_VOTE_PENDING : 0;
	if (ret <= 0)
		return ret ?: flags;
	if (is.epoch != b->epoch || is.offer[b->self] < p->value)
		flags |= PBFT_VOTE_DUE;
	return flags | PBFT_VOTE_UNDERSTOOD;
}

const struct pbft_vote_kind pbft_cluster_version_vote = {
	.magic = PBFT_CLUSTER_VERSION_MAGIC, .execute = pbft_store_cluster_version_offer,
	.size = sizeof(u64), .propose = propose,
};
