/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A ring in the daemon's memory into which the module writes its messages (netlink.rst, "The
 * ring").
 */
#ifndef PBFT_DAEMON_RING_H
#define PBFT_DAEMON_RING_H

#include <linux/types.h>

struct genl_info;
struct pbft_ring;
struct sk_buff;

/* Map the ring that PBFT_A_RING names, in the sender's context. On ERR_PTR the extack is set. */
struct pbft_ring *pbft_ring_open(struct sk_buff *skb, struct genl_info *info);
/* Any context; NULL is allowed. A work item unpins the pages later. */
void pbft_ring_close(struct pbft_ring *ring);

/* All that follows is under inst->lock. */

/* Is a message of @len bytes small enough for it? */
bool pbft_ring_takes(const struct pbft_ring *ring, size_t len);
/* Bytes that the daemon has not consumed. This depends on its head, which is untrusted. */
u32 pbft_ring_used(const struct pbft_ring *ring);
/* Reserve @len bytes, which the caller must write but never read. NULL: the ring is full. */
void *pbft_ring_reserve(struct pbft_ring *ring, u32 len);
/* Make the first @len bytes of the reservation visible to the daemon. */
void pbft_ring_publish(struct pbft_ring *ring, u32 len);
/* Write a marker that the next task comes through the socket. False: the ring is full. */
bool pbft_ring_announce(struct pbft_ring *ring);
/* Wake the daemon for what was published: at once, or within some milliseconds. */
void pbft_ring_wake(struct pbft_ring *ring, bool at_once);

#endif /* PBFT_DAEMON_RING_H */
