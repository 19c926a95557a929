/* SPDX-License-Identifier: GPL-2.0 */
/* Datagrams and READs that wait for the daemon. */
#ifndef PBFT_DAEMON_BEST_EFFORT_H
#define PBFT_DAEMON_BEST_EFFORT_H

#include "message.h"

/* Pass our daemon a datagram from the daemon of @peer, or drop it. Any context, under RCU. */
enum pbft_drop pbft_daemon_peer_recv(struct pbft_instance *inst,
				     struct pbft_peer *peer, const void *data,
				     u32 len);

#endif /* PBFT_DAEMON_BEST_EFFORT_H */
