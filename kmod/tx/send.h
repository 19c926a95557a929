/* SPDX-License-Identifier: GPL-2.0 */
/* Authenticates, fragments and sends messages. */
#ifndef PBFT_TX_SEND_H
#define PBFT_TX_SEND_H

#include "instance.h"

/* Authenticate and send one message. Under RCU. The caller keeps its reference. */
void pbft_transmit(struct pbft_instance *inst, struct socket *sock,
		   const struct pbft_nodes *nodes, const struct pbft_tx *tx);
/* Like pbft_transmit(), but in process context, and other tasks may run between destinations. */
void pbft_transmit_sleepable(struct pbft_instance *inst, const struct pbft_tx *tx);
/* Like pbft_transmit(), for @count messages of one length to the same replicas, as GSO packets. */
void pbft_transmit_gso(struct pbft_instance *inst, struct socket *sock,
		       const struct pbft_nodes *nodes, const struct pbft_tx *tx, u32 count);
/* An upper bound of the bytes of MAC or encryption trailer that follow a reply in its datagram. */
#define PBFT_TX_TRAILER_MAX	64
/*
 * Send the replies @tx[i] to @peer[i], for each i in @set, as one GSO packet. They must have the
 * same length and destination address.
 */
void pbft_transmit_replies(struct pbft_instance *inst, struct socket *sock,
			   const struct pbft_nodes *nodes, const struct pbft_tx *tx,
			   struct pbft_peer * const *peer, u64 set);
/* Maximum number of datagrams that the daemon may send with one PBFT_CMD_PEER_SEND. */
#define PBFT_PEER_SEND_MAX	16
/*
 * Send the daemon's @data to replica @peer, split into datagrams of @each bytes. Return 0 or
 * -errno. Process context.
 */
int pbft_tx_peer_data(struct pbft_instance *inst, u32 peer,
		      const void *data, u32 len, u32 each);
u32 pbft_peer_mtu(const struct pbft_instance *inst);
/* Send one datagram to @to, which need not be the client's known address. Under RCU, BH off. */
void pbft_tx_to(struct pbft_instance *inst, struct pbft_peer *client, const struct pbft_path *to,
		const void *data, u32 len);
/* Tell a client that its Encrypt setting differs: see pbft_crypt_notice(). Under RCU, BH off. */
void pbft_tx_notice(struct pbft_instance *inst, const struct pbft_path *to,
		    const struct pbft_hdr *notice);

#endif /* PBFT_TX_SEND_H */
