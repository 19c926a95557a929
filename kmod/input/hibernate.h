/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_INPUT_HIBERNATE_H
#define PBFT_INPUT_HIBERNATE_H

#include "instance.h"

int pbft_sleep_init(void);
void pbft_sleep_exit(void);

#endif /* PBFT_INPUT_HIBERNATE_H */
