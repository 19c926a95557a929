/* SPDX-License-Identifier: GPL-2.0 */
/* Bottom-half work that proposes requests and sends queued votes after a burst of datagrams. */
#ifndef PBFT_INPUT_BURST_H
#define PBFT_INPUT_BURST_H

#include "instance.h"

void pbft_burst_init(struct pbft_instance *inst);
/* Call this once the instance is down. It waits until the queued messages are sent or dropped. */
void pbft_burst_stop(struct pbft_instance *inst);

#endif /* PBFT_INPUT_BURST_H */
