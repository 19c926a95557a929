// SPDX-License-Identifier: GPL-2.0
/*
 * Sends replies that have the same length and destination address as one GSO packet, so that the
 * receiver wakes only once. This helps a client with several outstanding requests, and clients that
 * share a socket. It can reorder replies, which clients must tolerate anyway.
 */
#include <linux/hash.h>
#include "replies.h"
#include "send.h"
#include "xmit.h"

#define PORT_BITS	9

/* Return the client that @tx is for, if it is a reply that may share a GSO packet; else NULL. */
static struct pbft_peer *reply_peer(const struct pbft_nodes *nodes, const struct pbft_tx *tx)
{
	struct pbft_peer *peer;

	if (!tx->client || tx->auth != PBFT_AUTH_MAC)
		return NULL;
	peer = pbft_peer_of_sender(nodes, tx->client);
	return peer ? pbft_peer_sub(peer, tx->client, false) : NULL;
}

static bool same_address(struct pbft_peer *a, struct pbft_peer *b)
{
	struct pbft_path first, second;

	if (a == b)
		return true;
	/*
	 * Compare the ports without the lock, as a quick filter. Their offset is the same for IPv4
	 * and IPv6.
	 */
	if (data_race(a->path.remote.in.sin_port != b->path.remote.in.sin_port))
		return false;
	first = pbft_peer_path(a);
	second = pbft_peer_path(b);
	return pbft_path_eq(&first, &second);
}

/*
 * @left is a bitmap of the unsent messages in @tx. Return the subset that can share a GSO packet
 * with the first of them, because they have its length and destination address.
 */
static u64 joinable_set(const struct pbft_tx *tx, struct pbft_peer * const *peer, u64 left)
{
	const u32 first = __ffs64(left), len = tx[first].buf->len;
	u32 room = PBFT_GSO_BYTES_MAX / (len + PBFT_TX_TRAILER_MAX), i;
	u64 set = BIT_ULL(first);

	for (left &= ~set; peer[first] && left && room > 1; left &= left - 1) {
		i = __ffs64(left);
		if (peer[i] && same_address(peer[first], peer[i]) && tx[i].buf->len == len) {
			set |= BIT_ULL(i);
			room--;
		}
	}
	return set;
}

/*
 * Return a bitmap of the replies that may have the port of an earlier one. Only those can join a
 * packet, so clients with a socket each are not all compared with each other.
 */
static u64 repeated_ports(struct pbft_peer * const *peer, u32 count)
{
	DECLARE_BITMAP(seen, 1 << PORT_BITS) = {};
	u64 repeated = 0;

	for (u32 i = 0; i < count; i++) {
		u16 port;

		if (!peer[i])
			continue;
		/* If the port changes meanwhile, the reply merely leaves in a packet of its own. */
		port = ntohs(data_race(peer[i]->path.remote.in.sin_port));
		if (__test_and_set_bit(hash_32(port, PORT_BITS), seen))
			repeated |= BIT_ULL(i);
	}
	return repeated;
}

/* Not inlined, so that the caller avoids this large stack frame when it sends only one message. */
static noinline void transmit_joined(struct pbft_instance *inst, struct socket *sock,
				     const struct pbft_nodes *nodes, const struct pbft_tx *tx,
				     u32 count)
{
	struct pbft_peer *peer[PBFT_TX_LIST_MAX];
	u64 left, set, repeated;
	u32 i;

	for (i = 0; i < count; i++)
		peer[i] = reply_peer(nodes, &tx[i]);
	repeated = repeated_ports(peer, count);
	for (left = GENMASK_ULL(count - 1, 0); left; left &= ~set) {
		set = joinable_set(tx, peer, (left & -left) | (left & repeated));
		if (set & (set - 1))
			pbft_transmit_replies(inst, sock, nodes, tx, peer, set);
		else
			pbft_transmit(inst, sock, nodes, &tx[__ffs64(set)]);
	}
}

void pbft_transmit_list(struct pbft_instance *inst, const struct pbft_tx *tx, u32 count)
{
	const struct pbft_nodes *nodes;
	struct socket *sock;

	rcu_read_lock();
	sock = rcu_dereference(inst->sock);
	nodes = rcu_dereference(inst->nodes);
	if (sock && count > 1)
		transmit_joined(inst, sock, nodes, tx, count);
	else if (sock)
		pbft_transmit(inst, sock, nodes, tx);
	rcu_read_unlock();
}
