/* SPDX-License-Identifier: GPL-2.0 */
/* The daemon's end of the ring (see "The ring" in Documentation/internals/netlink.rst). */
#ifndef PBFT_LIB_NETLINK_RING_H
#define PBFT_LIB_NETLINK_RING_H

#include <linux/netlink.h>

#include "netlink.h"

struct nl_ring {
	struct pbft_ring_memory *shared;
	size_t mapped;		/* bytes at @shared */
	u32 size;		/* bytes that each ring has for messages */
	u32 head;
	struct pbft_ring_memory *answers;	/* NULL: there is no answer ring */
	u32 answers_tail;
	int bell;
	/* Readable when the eventfd is signalled or the socket is readable. */
	int fd;
	/*
	 * @waited: pbft_nl_ring_wait() has consumed the eventfd's wakeup. @socket: the socket was
	 * readable at that time.
	 */
	bool waited, socket;
};

/*
 * Create a ring of @size bytes to accompany the socket @sock, and with @answers a second one. Return
 * NULL with errno on failure.
 */
struct nl_ring *pbft_nl_ring_new(u32 size, bool answers, int sock);
void pbft_nl_ring_free(struct nl_ring *ring);	/* NULL is allowed */

/*
 * Sleep up to @ms on the eventfd and the socket. The caller must then call pbft_nl_ring_woken(),
 * which needs no system call in that case.
 */
void pbft_nl_ring_wait(struct nl_ring *ring, int ms);
/* Consume the eventfd's edge before reading the ring. Return whether the socket is readable. */
bool pbft_nl_ring_woken(struct nl_ring *ring);
/* Signal the eventfd again if a message remains in the ring. */
void pbft_nl_ring_rearm(struct nl_ring *ring);

/* Return the bytes of queued messages. */
u32 pbft_nl_ring_used(const struct nl_ring *ring);
/* Return the first message, in place, or NULL if there is none or it is malformed. */
struct nlmsghdr *pbft_nl_ring_first(const struct nl_ring *ring);
/* Release the space of the first message. */
void pbft_nl_ring_pop(struct nl_ring *ring, const struct nlmsghdr *first);

/* Return the bytes of answers that the kernel has not taken. */
u32 pbft_nl_ring_answers_left(const struct nl_ring *ring);
/* Reserve space for an answer of at most @size bytes. Return it, or NULL if the ring is full. */
void *pbft_nl_ring_answer_reserve(struct nl_ring *ring, u32 size);
/* Make the first @len bytes of the reservation visible to the kernel. */
void pbft_nl_ring_answer_publish(struct nl_ring *ring, u32 len);

#endif /* PBFT_LIB_NETLINK_RING_H */
