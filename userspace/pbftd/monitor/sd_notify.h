/* SPDX-License-Identifier: GPL-2.0 */
/* Notifications to the service manager, in the protocol of sd_notify(3). */
#ifndef PBFT_PBFTD_MONITOR_SD_NOTIFY_H
#define PBFT_PBFTD_MONITOR_SD_NOTIFY_H

#include "core/base/types.h"

/* Send READY=1 to the service manager, once. This blocks rather than losing the message. */
void pbft_notify_ready(void);
/* Send @what, such as "STATUS=...", without blocking. Does nothing before pbft_notify_ready(). */
void pbft_notify(const char *what);

/* The service manager kills a daemon that sends no keep-alive within its timeout. */
struct pbft_watchdog {
	u64 interval;		/* ns between keep-alives; 0: the watchdog is off */
	u64 at;			/* when the next keep-alive is due */
};

void pbft_watchdog_begin(struct pbft_watchdog *w);
/* Send the service manager a keep-alive if one is due. Call in every event-loop iteration. */
void pbft_watchdog_tick(struct pbft_watchdog *w, u64 now);

#endif /* PBFT_PBFTD_MONITOR_SD_NOTIFY_H */
