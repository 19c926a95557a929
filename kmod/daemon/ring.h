/* SPDX-License-Identifier: GPL-2.0 */
/* Memory of a daemon into which we write its messages (netlink.rst, "The ring"). */
#ifndef PBFT_DAEMON_RING_H
#define PBFT_DAEMON_RING_H

#include <linux/types.h>

struct genl_info;
struct pbft_ring;
struct sk_buff;

/* The ring that PBFT_A_RING names, in the sender's context. An ERR_PTR has been refused. */
struct pbft_ring *pbft_ring_open(struct sk_buff *skb, struct genl_info *info);
/* Any context; NULL is allowed. The pages are let go a little later. */
void pbft_ring_close(struct pbft_ring *ring);

/* All that follows is under inst->lock. */

/* Is a message of @len bytes small enough for it? */
bool pbft_ring_takes(const struct pbft_ring *ring, size_t len);
/* Bytes that the daemon has not freed, if it can be believed. */
u32 pbft_ring_used(const struct pbft_ring *ring);
/* A place for a message that it takes, to be written and never read. NULL: it is full. */
void *pbft_ring_reserve(struct pbft_ring *ring, u32 len);
/* Show the daemon the first @len bytes of that place. */
void pbft_ring_publish(struct pbft_ring *ring, u32 len);
/* Say that the next task comes by the socket. False: the ring is full. */
bool pbft_ring_announce(struct pbft_ring *ring);
/* Wake the daemon for what was published: at once, or within some milliseconds. */
void pbft_ring_wake(struct pbft_ring *ring, bool at_once);

#endif /* PBFT_DAEMON_RING_H */
