/* SPDX-License-Identifier: GPL-2.0 */
/* Updates the replica's peer addresses when their host names resolve to new ones. */
#ifndef PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H
#define PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H

#include "pbftd/config/node_config.h"

/* The state of resolving the peers' host names. Initially all zero. */
struct pbft_addresses {
	u64 due;
	/* The value of pbft_resolver_changes() when we last gave the replica new addresses. */
	u64 changes;
	u64 unresolved;			/* voters whose failed lookup has been logged */
	/*
	 * The cluster file as last read, or NULL. In a cluster without administrators we read the
	 * file again whenever it is modified, because pbftctl reload does not tell the daemon.
	 */
	struct pbft_cluster *reread;
	struct timespec modified;
	struct sockaddr_storage logged[PBFT_N_MAX];
};

/* Resolve the peers' names if due. Call in every event-loop iteration, and no later than a->due. */
void pbft_addresses_tick(struct pbft_addresses *a, const struct pbft_node_config *p,
			 struct pbft_backend *b, u64 now);
void pbft_addresses_end(struct pbft_addresses *a);

#endif /* PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H */
