// SPDX-License-Identifier: GPL-2.0
/*
 * Replicas that are there and not heard: what comes from their addresses is refused, for
 * their cluster, epoch or MAC are others than ours. Anybody can make up such datagrams, so
 * this is for people to read, and decides nothing.
 */
#include <string.h>
#include "replica_priv.h"

void rep_refused(struct pbft_replica *r, const struct pbft_hdr *h, u32 len,
		 const union pbft_udp_addr *addr, socklen_t addr_len, enum pbft_drop why)
{
	u32 i;

	if (!h || len < sizeof(*h) || (why != PBFT_DROP_VERSION && why != PBFT_DROP_CLUSTER &&
				       why != PBFT_DROP_EPOCH && why != PBFT_DROP_MAC))
		return;
	for (i = 0; i < r->wire.n; i++) {
		struct rep_peer *p = &r->replicas[i];

		if (i == r->self || p->addr_len != addr_len || memcmp(&p->addr, addr, addr_len))
			continue;
		p->refused = r->now;
		p->refused_for = why;
		p->their_epoch = le32_to_cpu(h->epoch);
		return;
	}
}
