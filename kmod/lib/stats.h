/* SPDX-License-Identifier: GPL-2.0 */
/* The counters of an instance and of its peers, and their encoding for netlink. */
#ifndef PBFT_LIB_STATS_H
#define PBFT_LIB_STATS_H

#include <linux/atomic.h>
#include <linux/percpu.h>
#include "core/core.h"

struct sk_buff;

enum pbft_stat {
	PBFT_STAT_RX_PACKETS,	/* datagrams received */
	PBFT_STAT_RX_BYTES,	/* bytes of UDP payload received */
	PBFT_STAT_TX_PACKETS,
	PBFT_STAT_TX_BYTES,
	PBFT_STAT_TX_REPLIES_JOINED,	/* replies that shared a packet with an earlier one */
	PBFT_STAT_TX_DEFERRED,	/* messages that were left to the backlog's work item */
	PBFT_STAT_TX_NO_ROUTE,
	/*
	 * Replies that were not sent, because the client was removed or has not announced its
	 * address in a HELLO.
	 */
	PBFT_STAT_TX_NO_ADDRESS,
	PBFT_STAT_TX_NO_KEY,
	PBFT_STAT_TX_NOMEM,
	PBFT_STAT_TX_ERRORS,	/* datagrams that a firewall, a qdisc or the device refused */
	/* HELLOs that were ignored or refused because the client has sent a newer one. */
	PBFT_STAT_HELLO_STALE,
	PBFT_STAT_INNER_BAD,	/* embedded requests whose MAC is invalid for us */
	PBFT_STAT_KEY_CHANGES,	/* times that a peer switched to a new key generation */
	PBFT_STAT_DAEMON_MESSAGES,	/* messages delivered to the daemon */
	PBFT_STAT_DAEMON_DIRECT,	/* messages sent to the daemon's socket from softirq */
	PBFT_STAT_DAEMON_RING,	/* messages written to the daemon's shared-memory ring */
	PBFT_STAT_DAEMON_RING_ANSWERS,	/* the daemon's answers read from shared memory */
	/*
	 * Deliveries to the daemon that were retried: its socket or ring was full, or memory ran
	 * out.
	 */
	PBFT_STAT_DAEMON_STALLS,
	PBFT_STAT_READS_CACHED,	/* READs answered from the cache, without the daemon */
	PBFT_STAT_PEER_SENT,	/* datagrams sent from our daemon to other daemons */
	PBFT_STAT_PEER_RECEIVED,
	/*
	 * Datagrams from other daemons that we dropped, usually because their queue was full or no
	 * daemon was bound.
	 */
	PBFT_STAT_PEER_LOST,
	PBFT_STAT_EVENTS_LOST,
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

#endif /* PBFT_LIB_STATS_H */
