/* SPDX-License-Identifier: GPL-2.0 */
/* The daemon's end of the ring (see "The ring" in Documentation/internals/netlink.rst). */
#ifndef PBFT_LIB_NETLINK_RING_H
#define PBFT_LIB_NETLINK_RING_H

#include <linux/netlink.h>

#include "netlink.h"

struct nl_ring {
	struct pbft_ring_memory *shared;
	u32 size;		/* of shared->messages */
	u32 head;
	int bell;
	/* Readable when the eventfd is signalled or the socket is readable. */
	int fd;
	bool waited, socket;	/* the eventfd's edge is consumed; the socket was readable then */
};

/* Create a ring of @size bytes to accompany the socket @sock. Return NULL with errno on failure. */
struct nl_ring *pbft_nl_ring_new(u32 size, int sock);
void pbft_nl_ring_free(struct nl_ring *ring);	/* NULL is allowed */

/*
 * Sleep up to @ms on eventfd and socket. pbft_nl_ring_woken() must follow, and then is no syscall.
 */
void pbft_nl_ring_wait(struct nl_ring *ring, int ms);
/* Consume the eventfd's edge before reading the ring. Return whether the socket is readable. */
bool pbft_nl_ring_woken(struct nl_ring *ring);
/* Signal the eventfd again if a message remains in the ring. */
void pbft_nl_ring_leave(struct nl_ring *ring);

/* Return the bytes of queued messages. */
u32 pbft_nl_ring_used(const struct nl_ring *ring);
/* Return the first message, in place, or NULL if there is none or it is malformed. */
struct nlmsghdr *pbft_nl_ring_first(const struct nl_ring *ring);
/* Release the space of the first message. */
void pbft_nl_ring_pop(struct nl_ring *ring, const struct nlmsghdr *first);

#endif /* PBFT_LIB_NETLINK_RING_H */
