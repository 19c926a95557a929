/* SPDX-License-Identifier: GPL-2.0 */
/* The other end of a gateway's connection: its name, whether it is still there, and refusals. */
#ifndef PBFT_GATEWAY_COMMON_PEER_H
#define PBFT_GATEWAY_COMMON_PEER_H

#include <linux/types.h>

/* A peer that has acknowledged nothing for so many seconds has vanished. */
#define PEER_TIMEOUT	30

struct peer {
	char name[64];
	bool local;		/* it has connected to a Unix socket */
	u32 user;		/* see admission_grants() */
};

/* Return a new non-blocking connection, or -1 if there is none. */
int peer_accept(int listener, struct peer *peer);
/* Has the peer left data unacknowledged for PEER_TIMEOUT? TCP keepalive does not cover that. */
bool peer_has_vanished(int fd);
/*
 * Discard the input of a connection whose output has been shut down. Closing it with unread input
 * would reset it, and could destroy the last replies. Return false once the peer has closed it too.
 */
bool peer_discard_input(int fd);
/* Log why a connection or call is refused or ended. Each reason is logged at a limited rate. */
void peer_log(const struct peer *peer, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

#endif /* PBFT_GATEWAY_COMMON_PEER_H */
