/* SPDX-License-Identifier: GPL-2.0 */
/* Datagrams and READs that wait for the daemon. */
#ifndef PBFT_LESSER_H
#define PBFT_LESSER_H

#include "message.h"

/* A datagram from the daemon of @peer; may be dropped. RCU, any context. */
enum pbft_drop pbft_daemon_peer_recv(struct pbft_instance *inst,
				     struct pbft_peer *peer, const void *data,
				     u32 len);

#endif /* PBFT_LESSER_H */
