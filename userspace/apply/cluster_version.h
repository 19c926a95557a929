/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The cluster version is a number in the replicated state that says which features all voting
 * replicas support. They raise it by a vote, which takes effect at the same point in the log on all
 * replicas. It never falls. lib/ops/cluster_versions.h lists the versions.
 *
 * There are two stages. The votes of a quorum make a version active, which only keeps older
 * machines from becoming voters. The votes of all voters enable it, and only then do results
 * change. Versions 1 and 2, which only pbft-convert meets, take effect as soon as they are active.
 */
#ifndef PBFT_APPLY_CLUSTER_VERSION_H
#define PBFT_APPLY_CLUSTER_VERSION_H

#include "store/format.h"
#include "voter_op.h"

#define PBFT_CLUSTER_VERSION_MAGIC	"\0pbftcv\1"

struct pbft_cluster_version {
	u64 active;
	u64 epoch;		/* the epoch in which the votes in @offer were cast */
	u64 offer[PBFT_N_MAX];	/* the cluster version that each voter has voted for */
};

/*
 * Read the cluster version, or execute a voter's vote to raise it. Both return 0, or -errno with a
 * message in st->err.
 */
int pbft_apply_cluster_version(struct pbft_store *st, struct pbft_cluster_version *v);
int pbft_apply_cluster_version_offer(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_APPLY_CLUSTER_VERSION_H */
