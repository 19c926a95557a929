/* SPDX-License-Identifier: GPL-2.0 */
/* The health of a cluster, as its replicas report it. See pbft_cluster(3). */
#ifndef PBFT_PUBLIC_HEALTH_H
#define PBFT_PUBLIC_HEALTH_H

#include <pbft/cluster.h>

#ifdef __cplusplus
extern "C" {
#endif

enum pbft_member_state {
	PBFT_MEMBER_VOTING,	/* it takes part in agreement */
	PBFT_MEMBER_HEARD,	/* its peers reach it, but it does not answer this client */
	PBFT_MEMBER_SILENT,
	PBFT_MEMBER_STOPPED,	/* it has stopped itself */
	PBFT_MEMBER_CUT_OFF,	/* it reaches no other replica */
	PBFT_MEMBER_DIFFERS,	/* its settings conflict with those of its peers */
	PBFT_MEMBER_MUTE,	/* it has restarted or lost its votes, and may not vote yet */
	PBFT_MEMBER_NO_DAEMON,
	PBFT_MEMBER_STUCK,	/* its daemon or its disk does not answer */
	PBFT_MEMBER_FETCHING,	/* state transfer is in progress */
	PBFT_MEMBER_VIEW_CHANGE,
};

/* Times are nanoseconds. */
struct pbft_member {
	char address[80];
	uint32_t state;		/* enum pbft_member_state */
	/* 0: the replica did not answer, so the fields after @heard are 0. */
	uint32_t answered;
	/* Time since any node last received a message from this replica; UINT64_MAX: unknown. */
	uint64_t heard;
	uint64_t delay;		/* round-trip time of our query */
	uint64_t since;		/* how long ago the replica started or stopped voting */
	uint64_t view, committed, executed;
	/* The replica's storage usage. If state_limit is 0, all three values are unknown. */
	uint64_t state_bytes, state_limit, disk_free;
	uint64_t flush;		/* typical duration of a journal flush, or 0 before the first one */
	uint32_t kernel;	/* 1: the replica runs in the kernel; 0: in userspace */
	char release[20];
	uint64_t reserved[8];
};

struct pbft_health {
	/* The number of replicas, and the size of the smallest quorum. */
	uint32_t replicas, quorum;
	uint32_t taking_part;	/* replicas in state PBFT_MEMBER_VOTING or PBFT_MEMBER_HEARD */
	uint32_t works;		/* nonzero if a quorum takes part and batches are committed */
	uint32_t spare;		/* how many more replica failures are tolerated; at most f */
	/*
	 * The total voting weight of all replicas, of a quorum, and of the replicas that take part.
	 * Quorums are determined by weight, not by number.
	 */
	uint32_t weight_total, weight_quorum, weight_taking_part;
	uint32_t reserved[4];
	struct pbft_member member[64];	/* indexed by replica id */
};

/**
 * pbft_cluster_health() - query the health of all replicas
 * @cluster: the cluster
 * @id: id of the client that asks; its open sessions are not affected
 * @private_key: that client's private key
 * @timeout: ns to wait for replicas that do not answer
 * @health: filled in when 0 is returned, also if nobody has answered
 *
 * Each answer comes from one replica, and may therefore be false. Return 0, or -errno as
 * pbft_client_open() does.
 */
int pbft_cluster_health(const struct pbft_cluster *cluster, uint32_t id,
			const uint8_t private_key[32], uint64_t timeout, struct pbft_health *health);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_HEALTH_H */
