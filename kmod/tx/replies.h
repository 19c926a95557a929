/* SPDX-License-Identifier: GPL-2.0 */
/* Sends a list of messages, so that the replies to one address leave together. */
#ifndef PBFT_TX_REPLIES_H
#define PBFT_TX_REPLIES_H

#include "instance.h"

#define PBFT_TX_LIST_MAX	64

/* Send up to PBFT_TX_LIST_MAX messages. BH off. The caller keeps its references to them. */
void pbft_transmit_list(struct pbft_instance *inst, const struct pbft_tx *tx, u32 count);

#endif /* PBFT_TX_REPLIES_H */
