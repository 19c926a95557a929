/* SPDX-License-Identifier: GPL-2.0 */
/* Queues votes and replies, so that several pass the network stack as one GSO packet. */
#ifndef PBFT_TX_GSO_H
#define PBFT_TX_GSO_H

#include "instance.h"

/* Under inst->lock: return a queue slot for message @out, or NULL if it must be sent at once. */
struct pbft_tx *pbft_gso_slot(struct pbft_instance *inst, const struct pbft_out *out, u32 cost);
/*
 * Under inst->lock: note the source @port of a READ of @client, before the core gets the READ. If
 * two READs in a row come from different clients but the same port, those clients probably share a
 * socket, so replies are then queued to be sent as one GSO packet.
 */
void pbft_gso_read_from(struct pbft_instance *inst, u32 client, __be16 port);
/*
 * Under inst->lock: should the core now propose the requests that it is holding back to batch them?
 */
bool pbft_burst_is_over(struct pbft_instance *inst);
/* Under inst->lock, with the core's outbox empty: schedule the work that sends queued messages. */
void pbft_gso_schedule(struct pbft_instance *inst);

#endif /* PBFT_TX_GSO_H */
