// SPDX-License-Identifier: GPL-2.0
/*
 * Datagrams of all clients of a port are collected and leave in one sendmmsg(). A REQUEST carries
 * the same authenticator to every replica, so it is sent from its slot without a copy; a fragment
 * is built once and followed by each destination's own MAC.
 */
#include <stdlib.h>

#include "channel.h"

#define TX_FRAGS	16	/* max. distinct fragments in one batch of outgoing datagrams */
#define GSO_AFTER	16	/* fragmented requests */

/* Replace @part by an encrypted copy for @replica. Return false if it cannot be sent. */
static bool encrypt_part(struct channel *ch, u32 replica, struct iovec *part)
{
	struct port *port = ch->port;
	u8 *copy;

	port->encrypted = port->encrypted ?: malloc((size_t)port->tx.capacity * ALIGN(port->cluster->mtu, 8));
	if (!port->encrypted)
		return false;
	copy = memcpy(port->encrypted + port->encrypted_len, part->iov_base, part->iov_len);
	if (!pbft_link_encrypt(&ch->peers[replica].link, pbft_period_now(), copy, part->iov_len))
		return false;
	*part = (struct iovec){ copy, part->iov_len + PBFT_CRYPT_OVERHEAD };
	port->encrypted_len += ALIGN(part->iov_len, 8);
	return true;
}

/*
 * Queue one datagram. With @mac, append a MAC for @replica, unless the cluster encrypts, in which
 * case the authentication tag replaces the MAC.
 */
static void tx_add(struct channel *ch, u32 replica, const void *data, u32 len, bool mac)
{
	struct port *port = ch->port;
	struct iovec part[2] = { { (void *)data, len } };
	const struct address *to = &port->replicas[replica];

	if (!to->len)
		return;
	if (port->cluster->encrypt) {
		if (!encrypt_part(ch, replica, part))
			return;
	} else if (mac) {
		part[1].iov_base = port->mac[port->tx.count];
		part[1].iov_len = PBFT_MAC_LEN;
		pbft_mac(&ch->peers[replica].tx, data, len, part[1].iov_base);
	}
	pbft_udp_tx_add(&port->tx, &to->addr, to->len, part);
}

void pbft_channel_send(struct channel *ch, u64 to, const void *data, u32 len, bool mac)
{
	if (pbft_udp_tx_left(&ch->port->tx) < hweight64(to))
		pbft_port_flush(ch->port);
	for (; to; to &= to - 1)
		tx_add(ch, __ffs64(to), data, len, mac);
}

void pbft_channel_seal(struct channel *ch, struct pbft_request *m, u32 len)
{
	u8 *mac = (u8 *)m + len;
	struct pbft_request_summary summary;
	const void *input = pbft_mac_input(ch->cluster->encrypt, m, &len, &summary, NULL);

	for (u32 i = 0; i < ch->n; i++)
		pbft_mac(&ch->peers[i].tx, input, len, mac + i * PBFT_MAC_LEN);
}

void pbft_channel_send_fragment(struct channel *ch, u64 to, u32 sender, const void *data, u32 len,
				u32 index)
{
	const u32 mtu = pbft_cluster_msg_max(ch->cluster), stride = ALIGN(mtu, 8);
	struct port *port = ch->port;
	void *frag;

	port->frag = port->frag ?: malloc((size_t)TX_FRAGS * stride);
	if (!port->frag)
		return;
	if (port->frags == TX_FRAGS || pbft_udp_tx_left(&port->tx) < hweight64(to))
		pbft_port_flush(port);
	frag = port->frag + (size_t)port->frags++ * stride;
	len = pbft_frag_build(frag, mtu, &port->wire, sender, data, len, pbft_frag_id(data, len),
			      index);
	pbft_channel_send(ch, to, frag, len, true);
}

/*
 * A client with its own socket enables GSO only after several fragmented requests, so that a packet
 * capture of a short command shows the individual datagrams.
 */
void pbft_channel_count_fragmented(struct channel *ch)
{
	if (!ch->port->shared && ++ch->port->fragmented == GSO_AFTER)
		pbft_udp_tx_enable_gso(&ch->port->tx);
}
