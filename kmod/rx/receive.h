/* SPDX-License-Identifier: GPL-2.0 */
/* The receive path: the socket, verification of datagrams, and the queue for process context. */
#ifndef PBFT_RX_RECEIVE_H
#define PBFT_RX_RECEIVE_H

#include "instance.h"

/* ---- socket.c ----------------------------------------------------------------- */

/* Bind the socket and start receiving. Return 0, or -errno with an error message in *@why. */
int pbft_socket_open(struct pbft_instance *inst, const char **why);
/* Unpublish the socket. Return true if there was one; close it after a grace period. */
bool pbft_socket_hide(struct pbft_instance *inst);
/* When it returns, no receiver and no sender uses the socket. May sleep. */
void pbft_socket_close(struct pbft_instance *inst);

/* ---- receive.c ------------------------------------------------------------------ */

/* One datagram from the socket, at its UDP header. Takes the skb. RCU, BH off. */
void pbft_receive_skb(struct pbft_instance *inst, struct sk_buff *skb);

/* A message with all that is known about it. */
struct pbft_rx {
	const u8 *data;		/* 8-byte aligned */
	u32 len;
	struct pbft_head head;
	struct pbft_peer *peer;	/* who sent it */
	struct pbft_buf *buf;	/* holds data from its start, or NULL */
	struct sk_buff *skb;	/* the datagram, or NULL */
	const union pbft_addr *from;	/* the source of a queued datagram, or NULL */
};

/*
 * Is this a well-formed authentic message of our cluster? Fills in head and peer. peer may be set
 * even on failure, so that the drop can be counted for it. RCU.
 */
enum pbft_drop pbft_rx_check(struct pbft_instance *inst, struct pbft_rx *rx);
/* The location of the MAC for this replica in a well-formed message. */
const u8 *pbft_rx_mac(const struct pbft_instance *inst, const u8 *data,
		      const struct pbft_head *head);
/* Pass an authentic message to the core. RCU. */
enum pbft_drop pbft_rx_step(struct pbft_instance *inst, struct pbft_rx *rx);

/* ---- decrypt.c ------------------------------------------------------------------ */

/*
 * Decrypt the datagram in place, and make @rx its message. If its key is missing, it is unchanged,
 * and *@learn tells whether the work item may derive that key. RCU.
 */
enum pbft_drop pbft_rx_decrypt(struct pbft_instance *inst, struct pbft_rx *rx, bool *learn);

/* ---- queue.c: rare or expensive messages, for one work item --------------- */

enum pbft_queued {
	PBFT_QUEUED_CHECKED,	/* authentic */
	PBFT_QUEUED_WHOLE,	/* reassembled from authentic fragments */
	PBFT_QUEUED_UNKNOWN_KEY,	/* may prove a new key */
	PBFT_QUEUED_ENCRYPTED,	/* waits for its traffic key */
};

struct pbft_queue_item {
	struct list_head list;
	struct pbft_peer *peer;		/* charged; a reference */
	struct pbft_buf *buf;
	u32 charge;			/* bytes */
	struct pbft_head head;		/* as far as it was known */
	union pbft_addr from;		/* of PBFT_QUEUED_ENCRYPTED */
	u8 how;				/* enum pbft_queued */
};

void pbft_queue_init(struct pbft_instance *inst);
/* Copies, or refers to rx->buf. Charged to rx->peer. Any context. */
enum pbft_drop pbft_queue_add(struct pbft_instance *inst,
			      const struct pbft_rx *rx, enum pbft_queued how);
/* Remove the oldest item, for pbft_queue_item_free(). NULL: the queue is empty. */
struct pbft_queue_item *pbft_queue_take(struct pbft_instance *inst);
void pbft_queue_item_free(struct pbft_queue_item *item);
/* The instance is down: nothing is added any more. */
void pbft_queue_stop(struct pbft_instance *inst);

#endif /* PBFT_RX_RECEIVE_H */
