/* SPDX-License-Identifier: GPL-2.0 */
/* Notifications to the service manager, in the protocol of sd_notify(3). */
#ifndef PBFT_PBFTD_MONITOR_SD_NOTIFY_H
#define PBFT_PBFTD_MONITOR_SD_NOTIFY_H

#include "core/base/types.h"

/* Send READY=1. It is the first notification, is sent once, and blocks rather than being lost. */
void pbft_notify_ready(void);
/* "STOPPING=1", "STATUS=...": only after pbft_notify_ready(), and may be lost. */
void pbft_notify(const char *what);

/* The service manager kills a daemon that sends no keep-alive within its timeout. */
struct pbft_watchdog {
	u64 interval;		/* ns between keep-alives; 0: the watchdog is off */
	u64 at;			/* when the next one is due */
};

void pbft_watchdog_begin(struct pbft_watchdog *w);
/* Call in every event-loop iteration. */
void pbft_watchdog_tick(struct pbft_watchdog *w, u64 now);

#endif /* PBFT_PBFTD_MONITOR_SD_NOTIFY_H */
