/* SPDX-License-Identifier: GPL-2.0 */
/* Allocates socket buffers and hands them to the network stack. */
#ifndef PBFT_TX_XMIT_H
#define PBFT_TX_XMIT_H

#include "instance.h"

/* Bytes of datagrams in one packet: more in one piece is hard to allocate. */
#define PBFT_GSO_BYTES_MAX	(30 * 1024)

/* An skb with room for headers and @len bytes; the data area is empty. */
struct sk_buff *pbft_skb_alloc(u32 len);
/* The same for @count datagrams of @each bytes; the last may have fewer. NULL: send each alone. */
struct sk_buff *pbft_skb_alloc_gso(u32 count, u32 each);
/* The same for a caller that writes its datagrams bytewise, so that @each may be any number. */
struct sk_buff *pbft_skb_alloc_gso_unaligned(u32 count, u32 each);
/* To the peer's address; takes the skb in any case. RCU, BH off. */
void pbft_xmit(struct pbft_instance *inst, struct socket *sock,
	       struct pbft_peer *peer, struct sk_buff *skb);
/* The same to @to, which is not the peer's address, or not any more. @peer may be NULL. */
void pbft_xmit_to(struct pbft_instance *inst, struct socket *sock,
		  struct pbft_peer *peer, const union pbft_addr *to,
		  struct sk_buff *skb);

#endif /* PBFT_TX_XMIT_H */
