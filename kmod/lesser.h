/* SPDX-License-Identifier: GPL-2.0 */
/* Datagrams and READs that wait for the daemon. */
#ifndef PBFT_LESSER_H
#define PBFT_LESSER_H

#include "task.h"

/* A datagram from the daemon of @peer; may be dropped. RCU, any context. */
enum pbft_drop pbft_daemon_peer_recv(struct pbft_instance *inst,
				     struct pbft_peer *peer, const void *data,
				     u32 len);
/* @skb has left daemon.peer_recv, and is charged to nobody any more. Return: was it a READ? */
bool pbft_lesser_release(struct pbft_daemon *d, struct sk_buff *skb);
void pbft_lesser_purge(struct pbft_daemon *d);

#endif /* PBFT_LESSER_H */
