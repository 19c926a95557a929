// SPDX-License-Identifier: GPL-2.0
/* Votes to raise the cluster version (apply/cluster_version.h). */
#include "apply/cluster_version.h"
#include "lib/log/log.h"
#include "lib/util/clock.h"
#include "vote.h"

#define MUST_UPGRADE	"every voter must run this release of pbftd, started with the cluster file (-c) and its key (-k)"

struct logged {
	u64 lacking, since;	/* the voters that the vote waits for, and since when */
	bool done;		/* that has been logged */
	u32 enabled;		/* the enabled version when we last looked, or 0 */
};

/* Log once that the vote has been waiting for the same voters, @lacking, for a second. */
static void log_waiting(struct pbft_proposal *p, u64 lacking, const char *why, u64 now)
{
	struct logged *l = p->state;

	if (lacking != l->lacking)
		*l = (struct logged){ lacking, now, false, l->enabled };
	if (!lacking || l->done || now - l->since < NSEC_PER_SEC)
		return;
	l->done = true;
	pbft_log(LOG_INFO, "the next cluster version waits for %s: %s", REPLICAS(lacking), why);
}

static bool has_offered(const struct pbft_proposal *p, const struct pbft_cluster_version *is)
{
	return is->epoch == p->backend->epoch && is->offer[p->backend->self] >= p->value;
}

/*
 * Propose the highest version that all voters have announced. Our vote promises that this replica
 * will follow the new rules, so first keep older releases from opening its database.
 */
static int propose(struct pbft_proposal *p, u64 now)
{
	const struct pbft_backend *b = p->backend;
	struct logged *l = p->state;
	struct pbft_cluster_version is;
	u64 lacking = 0;
	u32 enabled;
	int err = pbft_store_enabled_version(p->st, NULL, &enabled) ?:
		  pbft_apply_cluster_version(p->st, &is);

	if (err)
		return err;
	if (l->enabled && enabled > l->enabled)
		pbft_log(LOG_NOTICE, "the cluster version is now %u; older releases can no longer use this database",
			 enabled);
	l->enabled = enabled;
	if (enabled >= PBFT_CLUSTER_VERSION_MAX)
		return 0;
	p->value = PBFT_CLUSTER_VERSION_MAX;
	for (u32 id = 0; id < b->voters.n; id++) {
		lacking |= (u64)(p->announce->version[id] <= enabled) << id;
		p->value = min_t(u64, p->value, p->announce->version[id]);
	}
	if (lacking) {
		log_waiting(p, lacking, MUST_UPGRADE, now);
		return 0;
	}
	for (u32 id = 0; id < b->voters.n; id++)
		lacking |= (u64)(is.epoch != b->epoch || is.offer[id] < p->value) << id;
	log_waiting(p, lacking,
		    "its vote is missing, and older releases can no longer use this database", now);
	err = pbft_store_exclude_older(p->st, p->value);
	/* If a change of the membership has kept the votes from taking effect, repeat ours. */
	if (has_offered(p, &is) && (lacking || p->st->members.next))
		return err;
	return err ?: PBFT_VOTE_DUE;
}

const struct pbft_vote_kind pbft_cluster_version_vote = {
	.magic = PBFT_CLUSTER_VERSION_MAGIC, .execute = pbft_apply_cluster_version_offer,
	.size = sizeof(struct logged), .propose = propose,
};
