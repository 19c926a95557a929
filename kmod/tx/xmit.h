/* SPDX-License-Identifier: GPL-2.0 */
/* Allocates socket buffers and hands them to the network stack. */
#ifndef PBFT_TX_XMIT_H
#define PBFT_TX_XMIT_H

#include "instance.h"

/* Limit on the payload of one GSO packet, because larger contiguous allocations often fail. */
#define PBFT_GSO_BYTES_MAX	(30 * 1024)

/*
 * A packet that is being built, in contiguous memory. That is its skb if the allocator has a block
 * of that size. Otherwise it is @buf, which is copied into single pages when the packet is sent.
 */
struct pbft_outgoing {
	struct sk_buff *skb;
	struct pbft_buf *buf;
};

/* Allocate an empty packet with space for @len bytes. Return false if out of memory. */
bool pbft_outgoing_alloc(struct pbft_outgoing *out, u32 len);
/*
 * Allocate a GSO packet for @count datagrams of @each bytes; the last may be shorter. If this
 * returns false, the caller must send them singly.
 */
bool pbft_outgoing_alloc_gso(struct pbft_outgoing *out, u32 count, u32 each);
/*
 * Like pbft_outgoing_alloc_gso(), but @each need not be a multiple of 8, so the caller must cope
 * with unaligned message headers.
 */
bool pbft_outgoing_alloc_gso_unaligned(struct pbft_outgoing *out, u32 count, u32 each);
/* Free a packet that is not sent. */
void pbft_outgoing_free(struct pbft_outgoing *out);

static inline u8 *pbft_outgoing_tail(const struct pbft_outgoing *out)
{
	return likely(out->skb) ? skb_tail_pointer(out->skb) : out->buf->data + out->buf->len;
}

/* Extend the packet by @len bytes, and return their address. */
static inline void *pbft_outgoing_put(struct pbft_outgoing *out, u32 len)
{
	if (likely(out->skb))
		return skb_put(out->skb, len);
	out->buf->len += len;
	return pbft_outgoing_tail(out) - len;
}

/* Send @out to the peer's address. Always consumes the packet. Under RCU. */
void pbft_xmit(struct pbft_instance *inst, struct socket *sock,
	       struct pbft_peer *peer, struct pbft_outgoing *out);
/* Send @out to @to instead of the peer's known address. @peer may be NULL. */
void pbft_xmit_to(struct pbft_instance *inst, struct socket *sock,
		  struct pbft_peer *peer, const struct pbft_path *to,
		  struct pbft_outgoing *out);

#endif /* PBFT_TX_XMIT_H */
