/* SPDX-License-Identifier: GPL-2.0 */
/* Notifications to the service manager, in the protocol of sd_notify(3). */
#ifndef PBFT_PBFTD_MONITOR_SD_NOTIFY_H
#define PBFT_PBFTD_MONITOR_SD_NOTIFY_H

/* Send READY=1 to the service manager, once. This blocks rather than losing the message. */
void pbft_notify_ready(void);
/* Send @what, such as "STATUS=...", without blocking. Does nothing before pbft_notify_ready(). */
void pbft_notify(const char *what);

#endif /* PBFT_PBFTD_MONITOR_SD_NOTIFY_H */
