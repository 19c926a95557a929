/* SPDX-License-Identifier: GPL-2.0 */
/* What a service manager is told that asked for it: the protocol of sd_notify(3). */
#ifndef PBFT_PBFTD_MONITOR_SD_NOTIFY_H
#define PBFT_PBFTD_MONITOR_SD_NOTIFY_H

#include "core/types.h"

/* The first thing that it hears, once, and not lost. */
void pbft_notify_ready(void);
/* "STOPPING=1", "STATUS=...": only after pbft_notify_ready(), and may be lost. */
void pbft_notify(const char *what);

/* The manager ends a daemon that is silent for longer than it allows. */
struct pbft_watchdog {
	u64 interval;		/* ns between two signs of life; 0: it does not ask for them */
	u64 at;			/* when the next one is due */
};

void pbft_watchdog_begin(struct pbft_watchdog *w);
/* Call in every turn. */
void pbft_watchdog_tick(struct pbft_watchdog *w, u64 now);

#endif /* PBFT_PBFTD_MONITOR_SD_NOTIFY_H */
