/* SPDX-License-Identifier: GPL-2.0 */
/* The log says why a replica of either kind stands still: a line for each change. */
#ifndef PBFT_PBFTD_APP_STALL_LOG_H
#define PBFT_PBFTD_APP_STALL_LOG_H

#include "lib/health/diagnose.h"
#include "config_mismatch.h"

struct pbft_backend;

struct pbft_standing {
	struct pbft_start start;	/* from the backend; all else begins as 0 */
	u64 began, looked_at, asked_at;
	bool uneasy;			/* something is wrong or not known yet: ask often */
	bool votes;			/* as of the last look */
	enum pbft_why_kind seemed;	/* ... likewise */
	struct pbft_why why;		/* as the log has it */
	char differs[PBFT_N_MAX][PBFT_WHY_LEN];
	struct pbft_mismatch mismatch;
	bool ignored;		/* a live replica has not answered the last query */
	bool judged;		/* the answers to that query have been counted */
	bool behind;		/* said, and not taken back */
	u64 synced_at;		/* when it caught up; 0: it has not, or has told */
	u64 target;
};

/* The state after batch @seq is to be fetched; it is installed. */
void pbft_standing_behind(struct pbft_standing *t, u64 seq);
void pbft_standing_synced(struct pbft_standing *t, u64 seq);
/* Look at how things stand, if it is time to. Return true if it has. */
bool pbft_standing_tick(struct pbft_standing *t, struct pbft_backend *b, u64 now);

#endif /* PBFT_PBFTD_APP_STALL_LOG_H */
