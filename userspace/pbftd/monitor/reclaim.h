/* SPDX-License-Identifier: GPL-2.0 */
/* Returns the database's free pages to the file system, for pbftctl compact. */
#ifndef PBFT_PBFTD_MONITOR_RECLAIM_H
#define PBFT_PBFTD_MONITOR_RECLAIM_H

#include "store/store.h"

struct pbft_reclaim {
	u64 due;
	u64 next;	/* the LMDB page number at which the next step begins */
};

/*
 * Check for a compaction request, or run one step of it. @st may be NULL. Return 0, or -errno with
 * st->err.
 */
int pbft_reclaim_tick(struct pbft_reclaim *r, struct pbft_store *st, u64 now);

#endif /* PBFT_PBFTD_MONITOR_RECLAIM_H */
