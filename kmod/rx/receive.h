/* SPDX-License-Identifier: GPL-2.0 */
/* The receive path: the socket, verification of datagrams, and the queue for process context. */
#ifndef PBFT_RX_RECEIVE_H
#define PBFT_RX_RECEIVE_H

#include "instance.h"

/* ---- socket.c ----------------------------------------------------------------- */

/* Bind the socket and start receiving. Return 0, or -errno with an error message in *@why. */
int pbft_socket_open(struct pbft_instance *inst, const char **why);
/*
 * Hide the socket from new senders and receivers. Return true if it was not hidden yet. It may be
 * closed only after an RCU grace period.
 */
bool pbft_socket_hide(struct pbft_instance *inst);
/* Close the socket, after waiting until no receiver or sender uses it. May sleep. */
void pbft_socket_close(struct pbft_instance *inst);

/* ---- receive.c ------------------------------------------------------------------ */

/* Receive one datagram, with skb->data at its UDP header. Consumes the skb. Under RCU, BH off. */
void pbft_receive_skb(struct pbft_instance *inst, struct sk_buff *skb);

/* A received message, and what is known about it so far. */
struct pbft_rx {
	const u8 *data;		/* 8-byte aligned */
	u32 len;
	struct pbft_head head;
	struct pbft_request_hash hash;
	bool counted;		/* it was one encrypted datagram, whose nonce had @counter */
	u32 counter;
	struct pbft_peer *peer;	/* the sender */
	struct pbft_buf *buf;	/* the buffer that begins with @data, or NULL */
	struct sk_buff *skb;	/* the datagram's skb, or NULL if the message has none */
	const struct pbft_path *path;	/* its addresses if the datagram was queued, or NULL */
};

/*
 * Check that @rx is a well-formed, authentic message of our cluster, and fill in rx->head and
 * rx->peer. The peer may be set even on failure, so that the drop can be counted for it. Under RCU.
 */
enum pbft_drop pbft_rx_check(struct pbft_instance *inst, struct pbft_rx *rx);
/* The location of the MAC for this replica in a well-formed message. */
const u8 *pbft_rx_mac(const struct pbft_instance *inst, const u8 *data,
		      const struct pbft_head *head);
/* Pass an authentic message to the core. Under RCU. */
enum pbft_drop pbft_rx_step(struct pbft_instance *inst, struct pbft_rx *rx);

/* ---- decrypt.c ------------------------------------------------------------------ */

/*
 * Decrypt the datagram in place, and update @rx to describe the plaintext message. If we have not
 * derived the datagram's key yet, the datagram is unchanged. *@learn is then set if it may be
 * queued for the receive work item, which derives keys in process context. Under RCU.
 */
enum pbft_drop pbft_rx_decrypt(struct pbft_instance *inst, struct pbft_rx *rx, bool *learn);

/* ---- queue.c: messages that a work item handles in process context -------- */

enum pbft_queued {
	PBFT_QUEUED_CHECKED,	/* already authenticated */
	PBFT_QUEUED_WHOLE,	/* the message was reassembled from authentic fragments */
	/* The message's MAC is under a key generation for which we have not derived the key yet. */
	PBFT_QUEUED_UNKNOWN_KEY,
	PBFT_QUEUED_ENCRYPTED,	/* the datagram's decryption key must be derived first */
};

struct pbft_queue_item {
	struct list_head list;
	struct pbft_peer *peer;		/* the sender; holds a reference */
	struct pbft_buf *buf;
	u32 charge;			/* bytes charged to the sender's quota */
	/* The message's header; valid only if it was parsed before queueing. */
	struct pbft_head head;
	struct pbft_path path;		/* its addresses, for PBFT_QUEUED_ENCRYPTED */
	u8 how;				/* enum pbft_queued */
};

void pbft_queue_init(struct pbft_instance *inst);
/*
 * Queue a message for the receive work item, and count it against the quota of its sender,
 * rx->peer. The message is copied unless rx->buf already holds it. Any context.
 */
enum pbft_drop pbft_queue_add(struct pbft_instance *inst,
			      const struct pbft_rx *rx, enum pbft_queued how);
/* Dequeue the oldest item, or return NULL. The caller frees it with pbft_queue_item_free(). */
struct pbft_queue_item *pbft_queue_take(struct pbft_instance *inst);
void pbft_queue_item_free(struct pbft_queue_item *item);
/* Cancel the work item and empty the queue. The socket must be closed already. */
void pbft_queue_stop(struct pbft_instance *inst);

#endif /* PBFT_RX_RECEIVE_H */
