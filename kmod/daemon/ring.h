/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A ring in the daemon's memory into which the module writes its messages, and optionally a second
 * one from which it reads the daemon's answers (netlink.rst, "The ring").
 */
#ifndef PBFT_DAEMON_RING_H
#define PBFT_DAEMON_RING_H

#include <linux/pbft.h>
#include "shared/read_cache.h"

struct genl_info;
struct pbft_ring;
struct sk_buff;

/* The module's copy of one answer, and space to decode it. */
struct pbft_ring_answer {
	/* This points into the other fields, so it is kept with them and ends with the ring. */
	struct pbft_cache_deferred deferred;
	struct pbft_result results[PBFT_BATCH_MAX];
	u8 bytes[PBFT_RING_MESSAGE_MAX];
};

/*
 * Map the ring that PBFT_A_RING names. Call this in the context of the process that sent BIND. On
 * failure, return an ERR_PTR with the extack set.
 */
struct pbft_ring *pbft_ring_open(struct sk_buff *skb, struct genl_info *info);
/* Free the ring, which may be NULL. Any context, because a work item unpins the pages later. */
void pbft_ring_close(struct pbft_ring *ring);

/* The caller of the following functions must hold inst->lock. */

/* Is a message of @len bytes small enough for the ring? */
bool pbft_ring_fits(const struct pbft_ring *ring, size_t len);
/* Bytes that the daemon has not consumed. The daemon can falsify this, so do not trust it. */
u32 pbft_ring_used(const struct pbft_ring *ring);
/*
 * Reserve @len bytes in the ring, or return NULL if it is full. The caller must write them but
 * never read them, because the daemon can change this memory at any time.
 */
void *pbft_ring_reserve(struct pbft_ring *ring, u32 len);
/* Make the first @len bytes of the reservation visible to the daemon. */
void pbft_ring_publish(struct pbft_ring *ring, u32 len);
/* Tell the daemon to read the next message from its socket. Return false if the ring is full. */
bool pbft_ring_announce(struct pbft_ring *ring);
/*
 * Wake the daemon so that it reads the published messages. Unless @at_once is set, the wake-up may
 * be delayed by some milliseconds.
 */
void pbft_ring_wake(struct pbft_ring *ring, bool at_once);
/*
 * Make urgent wake-ups go to the current task instead of the eventfd, and set its state for
 * schedule(). Return false, and do neither, if the task has work or does not own the ring.
 */
bool pbft_ring_prepare_wait(struct pbft_ring *ring);
/* Send wake-ups to the eventfd again. Return true if the ring has a message. */
bool pbft_ring_finish_wait(struct pbft_ring *ring);

bool pbft_ring_has_answers(const struct pbft_ring *ring);
/* Copy the daemon's oldest answer to *@copy. Return its length, 0 if there is none, or -EBADMSG. */
int pbft_ring_answer_get(struct pbft_ring *ring, struct pbft_ring_answer **copy);
/* Return the READ's answer in that copy if it is not cached yet, or NULL. @ring may be NULL. */
struct pbft_cache_deferred *pbft_ring_uncached(const struct pbft_ring *ring);
/* Free the ring space of the daemon's oldest answer, which has @len bytes. */
void pbft_ring_answer_pop(struct pbft_ring *ring, u32 len);

#endif /* PBFT_DAEMON_RING_H */
