/* SPDX-License-Identifier: GPL-2.0 */
/* Serves pbftctl compact: see store/files/reclaim.h. */
#ifndef PBFT_PBFTD_MONITOR_RECLAIM_H
#define PBFT_PBFTD_MONITOR_RECLAIM_H

#include "store/store.h"

struct pbft_reclaim {
	u64 due;
	u64 next;	/* the page at which the next step begins */
};

/*
 * Check for a compaction request, or run one step of it. @st may be NULL. Return 0, or -errno with
 * st->err.
 */
int pbft_reclaim_tick(struct pbft_reclaim *r, struct pbft_store *st, u64 now);

#endif /* PBFT_PBFTD_MONITOR_RECLAIM_H */
