/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Logs why a kernel or userspace replica is stalled, with one line for each change of the reason.
 */
#ifndef PBFT_PBFTD_LOOP_STALL_LOG_H
#define PBFT_PBFTD_LOOP_STALL_LOG_H

#include "lib/health/diagnose.h"
#include "config_mismatch.h"

struct pbft_backend;

struct pbft_stall_log {
	struct pbft_start start;	/* how the replica was started; set by the backend */
	u64 began, checked_at, asked_at;
	/* Send health queries more often, because something is wrong or still unknown. */
	bool query_often;
	bool votes;			/* the replica was voting at the last check */
	/* The reason why the replica was stalled at the last check. */
	enum pbft_diagnosis_kind last_reason;
	struct pbft_diagnosis why;		/* the reason for a stall that was last logged */
	char differs[PBFT_N_MAX][PBFT_DIAG_LEN];
	struct pbft_mismatch mismatch;
	bool ignored;		/* a live peer has not answered the last health query */
	bool evaluated;		/* the answers to the last health query have been counted */
	bool behind;		/* we have logged "fallen behind" but not yet "caught up" */
	/* When the last state transfer ended. It is reset to 0 once "caught up" is logged. */
	u64 synced_at;
	u64 target;
	u64 stable;		/* the stable checkpoint at the last check */
	u64 without_key;	/* the peers from which only messages under an unknown key arrive */
};

/*
 * Call the first function when a transfer of the state after batch @seq starts, and the second when
 * the transfer has finished.
 */
void pbft_stall_log_behind(struct pbft_stall_log *t, u64 seq);
void pbft_stall_log_synced(struct pbft_stall_log *t, u64 seq);
/* Check the replica's health if a check is due. Return true if it was checked. */
bool pbft_stall_log_tick(struct pbft_stall_log *t, struct pbft_backend *b, u64 now);

#endif /* PBFT_PBFTD_LOOP_STALL_LOG_H */
