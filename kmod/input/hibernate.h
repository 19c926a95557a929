/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SLEEP_H
#define PBFT_SLEEP_H

#include "instance.h"

int pbft_sleep_init(void);
void pbft_sleep_exit(void);

#endif /* PBFT_SLEEP_H */
