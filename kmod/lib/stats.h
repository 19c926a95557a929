/* SPDX-License-Identifier: GPL-2.0 */
/* The counters of an instance and of its peers, and their encoding for netlink. */
#ifndef PBFT_LIB_STATS_H
#define PBFT_LIB_STATS_H

#include <linux/atomic.h>
#include <linux/percpu.h>
#include "core/core.h"

struct pbft_evidence_count;
struct sk_buff;

enum pbft_stat {
#define STAT(id, name, help) PBFT_STAT_##id,
#define USER(name, help)
#include "shared/host_counters.h"
	PBFT_STAT_MAX
};

struct pbft_stats {
	unsigned long stat[PBFT_STAT_MAX];
	unsigned long drop[PBFT_DROP_MAX];
};

struct pbft_peer_stats {
	atomic_long_t rx;	/* authentic messages received from the peer */
	atomic_long_t tx;
	atomic_long_t drop[PBFT_DROP_MAX];
};

/* Add counters to @skb, each as a nested attribute @attr with PBFT_COUNTER_A_NAME and _VALUE. */
int pbft_counter_put(struct sk_buff *skb, int attr, const char *prefix,
		     const char *name, u64 value);
int pbft_stats_put(struct sk_buff *skb, int attr,
		   const struct pbft_stats __percpu *stats);
int pbft_core_counters_put(struct sk_buff *skb, int attr,
			   const struct pbft_counters *c);
/* Counters that are zero are omitted, because there may be thousands of peers. */
int pbft_peer_stats_put(struct sk_buff *skb, int attr,
			const struct pbft_peer_stats *stats);
int pbft_evidence_put(struct sk_buff *skb, int attr, const struct pbft_evidence_count *e);

#endif /* PBFT_LIB_STATS_H */
