/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SLEEP_H
#define PBFT_SLEEP_H

#include "instance.h"

/* The machine is about to hibernate, or does: no input for any core. */
extern bool pbft_asleep;

int pbft_sleep_init(void);
void pbft_sleep_exit(void);

#endif /* PBFT_SLEEP_H */
