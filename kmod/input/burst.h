/* SPDX-License-Identifier: GPL-2.0 */
/* The bottom-half work that ends a burst and sends the queued votes. */
#ifndef PBFT_INPUT_BURST_H
#define PBFT_INPUT_BURST_H

#include "instance.h"

void pbft_burst_init(struct pbft_instance *inst);
/* The instance is down. When this returns, no message is queued. */
void pbft_burst_stop(struct pbft_instance *inst);

#endif /* PBFT_INPUT_BURST_H */
