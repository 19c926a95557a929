/* SPDX-License-Identifier: GPL-2.0 */
/* Bounds the sending that is done with bottom halves off, and leaves the rest to a work item. */
#ifndef PBFT_TX_BACKLOG_H
#define PBFT_TX_BACKLOG_H

#include "instance.h"

/* The total cost of the messages that one call into the core sends with bottom halves off. */
#define PBFT_TX_BUDGET		(256 * 1024)
/* The least cost of a datagram, for its way through the network stack. */
#define PBFT_TX_COST_MIN	512

/* The cost of sending @tx to all its destinations, in bytes. */
static inline u32 pbft_tx_cost(const struct pbft_instance *inst, const struct pbft_tx *tx)
{
	const u32 copies = tx->client ? 1 : min_t(u32, hweight64(tx->to), inst->wire.n - 1);

	return copies * max_t(u32, tx->buf->len, PBFT_TX_COST_MIN);
}

void pbft_backlog_init(struct pbft_instance *inst);
/*
 * Have the work item send @tx, or count it as lost. The caller keeps its reference. It either holds
 * inst->lock while the instance has a core, or is under RCU and has seen the instance's socket.
 */
void pbft_backlog_add(struct pbft_instance *inst, const struct pbft_tx *tx);
/* Wait for the work item. The core must be detached, and the socket closed. */
void pbft_backlog_stop(struct pbft_instance *inst);

#endif /* PBFT_TX_BACKLOG_H */
