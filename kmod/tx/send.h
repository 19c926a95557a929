/* SPDX-License-Identifier: GPL-2.0 */
/* Authenticates, fragments and sends messages. */
#ifndef PBFT_TX_SEND_H
#define PBFT_TX_SEND_H

#include "instance.h"

/* BH off. Does not take the reference. */
void pbft_transmit(struct pbft_instance *inst, struct socket *sock,
		   const struct pbft_nodes *nodes, const struct pbft_tx *tx);
/* The same for @count messages of one length to the same replicas, each with one MAC. */
void pbft_transmit_gso(struct pbft_instance *inst, struct socket *sock,
		       const struct pbft_nodes *nodes, const struct pbft_tx *tx, u32 count);
/* An upper bound of the bytes that follow a reply in its datagram. */
#define PBFT_TX_TRAILER_MAX	64
/* The same for the replies @tx[i] to @peer[i], for each i in @set, of one length and address. */
void pbft_transmit_replies(struct pbft_instance *inst, struct socket *sock,
			   const struct pbft_nodes *nodes, const struct pbft_tx *tx,
			   struct pbft_peer * const *peer, u64 set);
/* The most datagrams of one PEER_SEND. */
#define PBFT_PEER_SEND_MAX	16
/* A daemon's datagrams, all but the last of @each bytes. Return 0 or -errno. Process context. */
int pbft_tx_peer_data(struct pbft_instance *inst, u32 peer,
		      const void *data, u32 len, u32 each);
u32 pbft_peer_mtu(const struct pbft_instance *inst);
/* One datagram to @to, which need not be the client's address. RCU, BH off. */
void pbft_tx_to(struct pbft_instance *inst, struct pbft_peer *client, const union pbft_addr *to,
		const void *data, u32 len);
/* A pbft_crypt_notice(), which has no MAC. RCU, BH off. */
void pbft_tx_notice(struct pbft_instance *inst, const union pbft_addr *to,
		    const struct pbft_hdr *notice);

#endif /* PBFT_TX_SEND_H */
