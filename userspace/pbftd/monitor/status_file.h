/* SPDX-License-Identifier: GPL-2.0 */
/* Writes a userspace replica's status to a file, in the format of pbftctl show --json. */
#ifndef PBFT_PBFTD_MONITOR_STATUS_FILE_H
#define PBFT_PBFTD_MONITOR_STATUS_FILE_H

#include "pbftd/app/app.h"

/* Atomically replace the file @path with the replica's status in JSON. Return 0 or -errno. */
int pbft_status_write(const char *path, struct pbft_backend *b,
		      const struct pbft_app *app);

#endif /* PBFT_PBFTD_MONITOR_STATUS_FILE_H */
