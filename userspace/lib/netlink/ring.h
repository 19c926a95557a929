/* SPDX-License-Identifier: GPL-2.0 */
/* The daemon's end of the ring (netlink.rst, "The ring"). */
#ifndef PBFT_LIB_NETLINK_RING_H
#define PBFT_LIB_NETLINK_RING_H

#include <linux/netlink.h>

#include "netlink.h"

struct nl_ring {
	struct pbft_ring_memory *shared;
	u32 size;		/* of shared->messages */
	u32 head;
	int bell;
	int fd;			/* readable: the bell has rung, or the socket is readable */
	bool waited, socket;	/* the bell is silenced already; the socket was readable then */
};

/* One of @size bytes beside the socket @sock. NULL: see errno. */
struct nl_ring *pbft_nl_ring_new(u32 size, int sock);
void pbft_nl_ring_free(struct nl_ring *ring);	/* NULL is allowed */

/* Sleep up to @ms for the bell or the socket. pbft_nl_ring_woken() must follow, and is free. */
void pbft_nl_ring_wait(struct nl_ring *ring, int ms);
/* Silence the bell, before a look at the ring. Return whether the socket is readable. */
bool pbft_nl_ring_woken(struct nl_ring *ring);
/* Ring the bell if a message is left. */
void pbft_nl_ring_leave(struct nl_ring *ring);

/* Bytes of messages that wait. */
u32 pbft_nl_ring_used(const struct nl_ring *ring);
/* The first of them, in place. NULL: there is none, or what stands there is no message. */
struct nlmsghdr *pbft_nl_ring_first(const struct nl_ring *ring);
/* Give its room back. */
void pbft_nl_ring_pop(struct nl_ring *ring, const struct nlmsghdr *first);

#endif /* PBFT_LIB_NETLINK_RING_H */
