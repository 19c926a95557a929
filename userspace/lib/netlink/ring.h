/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The daemon's end of the shared-memory ring through which the kernel sends it messages. See "The
 * ring" in Documentation/internals/netlink.rst.
 */
#ifndef PBFT_LIB_NETLINK_RING_H
#define PBFT_LIB_NETLINK_RING_H

#include <linux/netlink.h>

#include "netlink.h"

struct nl_ring {
	struct pbft_ring_memory *shared;
	size_t mapped;		/* bytes at @shared */
	u32 size;		/* bytes that each ring has for messages */
	u32 head;
	struct pbft_ring_memory *answers;	/* the ring for messages to the kernel, or NULL */
	u32 answers_tail;
	int bell;
	int doorbell;		/* /proc/net/pbft, or -1 */
	/*
	 * An epoll descriptor, readable when the eventfd @bell is signalled or the socket has data.
	 */
	int fd;
	/*
	 * @waited is set if pbft_nl_ring_wait() has run since the last pbft_nl_ring_woken().
	 * @socket is set if that wait found the netlink socket readable.
	 */
	bool waited, socket;
};

/*
 * Create a ring of @size bytes to accompany the netlink socket @sock. If @answers is set, create a
 * second ring for messages to the kernel. Return NULL and set errno on failure.
 */
struct nl_ring *pbft_nl_ring_new(u32 size, bool answers, int sock);
void pbft_nl_ring_free(struct nl_ring *ring);	/* NULL is allowed */

/*
 * Sleep up to @ms until the eventfd is signalled or the socket is readable. The caller must then
 * call pbft_nl_ring_woken(), which returns the outcome without another system call.
 */
void pbft_nl_ring_wait(struct nl_ring *ring, int ms);
/*
 * Consume the eventfd's pending epoll event. Call this before reading the ring, so that the wakeup
 * for a later message is not lost. Return whether the socket is readable.
 */
bool pbft_nl_ring_woken(struct nl_ring *ring);
/* Signal the eventfd if a message remains in the ring, so that the next poll returns at once. */
void pbft_nl_ring_rearm(struct nl_ring *ring);

/* Return how many bytes of messages are queued in the ring. */
u32 pbft_nl_ring_used(const struct nl_ring *ring);
/* Return the first message, in place, or NULL if there is none or it is malformed. */
struct nlmsghdr *pbft_nl_ring_first(const struct nl_ring *ring);
/* Release the space of the first message. */
void pbft_nl_ring_pop(struct nl_ring *ring, const struct nlmsghdr *first);

/* Return how many bytes in the answer ring the kernel has not consumed yet. */
u32 pbft_nl_ring_answers_left(const struct nl_ring *ring);
/*
 * Make instance @id read the answer ring, by the module's doorbell. Answers remain if there is no
 * doorbell, or if the kernel refuses them.
 */
void pbft_nl_ring_doorbell(struct nl_ring *ring, u32 id);
/* See pbft_nl_answer_and_wait(). */
bool pbft_nl_ring_answer_and_wait(struct nl_ring *ring, u32 id);
/* Reserve space for an answer of at most @size bytes. Return it, or NULL if the ring is full. */
void *pbft_nl_ring_answer_reserve(struct nl_ring *ring, u32 size);
/* Make the first @len bytes of the reservation visible to the kernel. */
void pbft_nl_ring_answer_publish(struct nl_ring *ring, u32 len);

#endif /* PBFT_LIB_NETLINK_RING_H */
