/* SPDX-License-Identifier: GPL-2.0 */
/* Keeps the replica's peer addresses up to date while their host names change. */
#ifndef PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H
#define PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H

#include "pbftd/config/node_config.h"

/* All zero at the start. */
struct pbft_addresses {
	u64 due;
	u64 changes;			/* pbft_resolver_changes() that the replica knows of */
	u64 unresolved;			/* voters whose failed lookup has been logged */
	/* A static cluster's file, read again after it was modified. */
	struct pbft_cluster *reread;
	struct timespec modified;
	struct sockaddr_storage logged[PBFT_N_MAX];
};

/* Call in every event-loop iteration, and no later than a->due. */
void pbft_addresses_tick(struct pbft_addresses *a, const struct pbft_node_config *p,
			 struct pbft_backend *b, u64 now);
void pbft_addresses_end(struct pbft_addresses *a);

#endif /* PBFT_PBFTD_MEMBERSHIP_ADDRESSES_H */
