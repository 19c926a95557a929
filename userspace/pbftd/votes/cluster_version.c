// SPDX-License-Identifier: GPL-2.0
/* Votes to raise the cluster version (apply/cluster_version.h). */
#include "apply/cluster_version.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "vote.h"

/*
 * The page hashes for the switch to state format 2 (store/format.h) are computed in steps of this
 * duration. An equally long pause follows each step.
 */
#define PREPARE_STEP	(2 * NSEC_PER_MSEC)

#define MUST_UPGRADE	"every voter must run this release of pbftd, started with the cluster file (-c) and its key (-k)"

struct logged {
	u64 lacking, since;	/* the voters that the vote waits for, and since when */
	bool done;		/* that has been logged */
	bool looked;		/* @enabled is known */
	u32 enabled;		/* the enabled version when we last looked */
};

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

	/*
	 * The voters have agreed on state format 2, and the store switches to it at its next
	 * commit. Commit now, because an idle cluster may not reach a checkpoint for a long time.
	 */
	if (is->active >= PBFT_SINCE_SUMMED)
		return pbft_store_commit(st);
	for (u32 id = 0; id < p->backend->voters.n; id++)
		expected |= is->offer[id] >= PBFT_SINCE_SUMMED;
	ready = expected ? pbft_format_prepare(st, PREPARE_STEP) : 0;
	if (expected && !ready)
		p->task->due = min(p->task->due, now + 2 * PREPARE_STEP);
	return ready > 0 ? st->opts.migrate : ready;
}

/* Log once that @what has been waiting for the same voters, @lacking, for a second. */
static void log_waiting(struct pbft_proposal *p, const char *what, u64 lacking, const char *why,
			u64 now)
{
	struct logged *l = p->state;

	if (lacking != l->lacking)
		*l = (struct logged){ lacking, now, false, l->looked, l->enabled };
	if (!lacking || l->done || now - l->since < NSEC_PER_SEC)
		return;
	l->done = true;
	pbft_log(LOG_INFO, "%s waits for %s: %s", what, REPLICAS(lacking), why);
}

static bool has_offered(const struct pbft_proposal *p, const struct pbft_cluster_version *is)
{
	return is->epoch == p->backend->epoch && is->offer[p->backend->self] >= p->value;
}

/*
 * Propose the highest version that all voters have announced. Our vote promises that this replica
 * will follow the new rules, so first keep older releases from opening its database.
 */
static int propose_highest(struct pbft_proposal *p, const struct pbft_cluster_version *is, u64 now)
{
	const struct pbft_backend *b = p->backend;
	struct logged *l = p->state;
	u64 lacking = 0;
	u32 enabled, next;
	int err = pbft_store_enabled_version(p->st, NULL, &enabled);

	if (err)
		return err;
	/* Name each version, because a script may wait for one that a new cluster passes at once. */
	for (next = max_t(u32, l->enabled + 1, PBFT_SINCE_UNANIMOUS); l->looked && next <= enabled; next++)
		pbft_log(LOG_NOTICE, "the cluster version is now %u; older releases can no longer use this database",
			 next);
	l->looked = true;
	l->enabled = enabled;
	if (enabled >= PBFT_CLUSTER_VERSION_MAX)
		return 0;
	if (b->module_lacks) {
		log_waiting(p, "the next cluster version", BIT_ULL(b->self),
			    "load the module of this release", now);
		return 0;
	}
	next = max_t(u32, enabled + 1, PBFT_SINCE_UNANIMOUS);
	p->value = PBFT_CLUSTER_VERSION_MAX;
	for (u32 id = 0; id < b->voters.n; id++) {
		lacking |= (u64)(p->announce->version[id] < next) << id;
		p->value = min_t(u64, p->value, p->announce->version[id]);
	}
	if (lacking) {
		log_waiting(p, "the next cluster version", lacking, MUST_UPGRADE, now);
		return 0;
	}
	for (u32 id = 0; id < b->voters.n; id++)
		lacking |= (u64)(is->epoch != b->epoch || is->offer[id] < p->value) << id;
	log_waiting(p, "the next cluster version", lacking,
		    "its vote is missing, and older releases can no longer use this database", now);
	err = pbft_store_exclude_older(p->st, p->value);
	/* If a change of the membership has kept the votes from taking effect, repeat ours. */
	if (has_offered(p, is) && (lacking || p->st->members.next))
		return err ?: PBFT_VOTE_UNDERSTOOD;
	return err ?: PBFT_VOTE_UNDERSTOOD | PBFT_VOTE_DUE;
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
	int flags, ret = pbft_apply_cluster_version(st, &is);

	if (ret)
		return ret;
	if (st->summed)
		return propose_highest(p, &is, now);
	if (is.active < PBFT_SINCE_PACKED) {
		if (st->opts.migrate)
			log_waiting(p, "the migration to state format 2", lacking, MUST_UPGRADE, now);
		ret = !lacking && (st->apply->wants_cluster_version || st->opts.migrate);
		p->value = PBFT_SINCE_PACKED;
	} else {
		ret = offers_migration(p, &is, now);
		p->value = PBFT_SINCE_SUMMED;
	}
	flags = st->opts.migrate && !st->summed ? PBFT_VOTE_PENDING : 0;
	if (ret <= 0)
		return ret ?: flags;
	if (!has_offered(p, &is))
		flags |= PBFT_VOTE_DUE;
	return flags | PBFT_VOTE_UNDERSTOOD;
}

const struct pbft_vote_kind pbft_cluster_version_vote = {
	.magic = PBFT_CLUSTER_VERSION_MAGIC, .execute = pbft_apply_cluster_version_offer,
	.size = sizeof(struct logged), .propose = propose,
};
