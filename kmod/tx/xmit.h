/* SPDX-License-Identifier: GPL-2.0 */
/* Allocates socket buffers and hands them to the network stack. */
#ifndef PBFT_TX_XMIT_H
#define PBFT_TX_XMIT_H

#include "instance.h"

/* Limit on the payload of one GSO packet, because larger contiguous allocations often fail. */
#define PBFT_GSO_BYTES_MAX	(30 * 1024)

/* Allocate an empty skb with headroom for the network headers and space for @len bytes. */
struct sk_buff *pbft_skb_alloc(u32 len);
/*
 * Allocate a GSO skb for @count datagrams of @each bytes; the last may be shorter. If this returns
 * NULL, the caller must send them singly.
 */
struct sk_buff *pbft_skb_alloc_gso(u32 count, u32 each);
/*
 * Like pbft_skb_alloc_gso(), but @each need not be a multiple of 8, so the caller must cope with
 * unaligned message headers.
 */
struct sk_buff *pbft_skb_alloc_gso_unaligned(u32 count, u32 each);
/* Send @skb to the peer's address. Always consumes the skb. Under RCU, BH off. */
void pbft_xmit(struct pbft_instance *inst, struct socket *sock,
	       struct pbft_peer *peer, struct sk_buff *skb);
/* Send @skb to @to instead of the peer's known address. @peer may be NULL. */
void pbft_xmit_to(struct pbft_instance *inst, struct socket *sock,
		  struct pbft_peer *peer, const struct pbft_path *to,
		  struct sk_buff *skb);

#endif /* PBFT_TX_XMIT_H */
