/* SPDX-License-Identifier: GPL-2.0 */
/* Logs the store's size limit, and warns when the store or its disk fills up. */
#ifndef PBFT_PBFTD_APP_USAGE_LOG_H
#define PBFT_PBFTD_APP_USAGE_LOG_H

#include "pbftd/loop/backend.h"
#include "store/store.h"

/* Records what has been logged, so that each message appears only once. It starts zeroed. */
struct pbft_usage_log {
	u64 limit;		/* the size limit that was last logged, in bytes */
	u32 percent;		/* the share of the limit that the last warning was about */
	bool disk_full;		/* a nearly full disk has been logged */
	u64 check_disk_at;
	u64 refused_at, refused_room;	/* the last refused write, and the bytes that were free */
};

void pbft_usage_log_tick(struct pbft_usage_log *u, struct pbft_store *st,
			 struct pbft_backend *b, u64 now);

#endif /* PBFT_PBFTD_APP_USAGE_LOG_H */
