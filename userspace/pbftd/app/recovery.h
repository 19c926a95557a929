/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Proactive recovery replaces a replica's session keys and repairs its state. It verifies the state
 * page by page against a snapshot of a stable checkpoint, and fetches damaged pages from peers. It
 * runs in small steps between batches, so the replica keeps serving clients. See
 * Documentation/operate/operation.rst for its purpose.
 *
 * Times are monotonic nanoseconds, except for batch timestamps and the wall clock.
 */
#ifndef PBFT_PBFTD_APP_RECOVERY_H
#define PBFT_PBFTD_APP_RECOVERY_H

#include "pbftd/loop/backend.h"

struct pbft_recovery_ops {
	/* Return the sequence number of the last checkpoint known to be stable. */
	u64 (*stable)(void *arg);
	/* Advance to the next key generation. Return 0, or the store's error. */
	int (*rotate)(void *arg);
	/* Called whenever the proactive recovery's progress has changed. */
	void (*report)(void *arg, const struct pbft_recovery_report *r);
};

struct pbft_recovery;

/* Create the state of proactive recovery for @st. Return NULL if memory runs out. */
struct pbft_recovery *pbft_recovery_create(struct pbft_store *st,
					   const struct pbft_recovery_ops *ops,
					   void *arg);
void pbft_recovery_destroy(struct pbft_recovery *r);
/* Attach @x, through which damaged pages are fetched from peers, and set the schedule to @s. */
void pbft_recovery_bind(struct pbft_recovery *r, struct pbft_xfer *x,
			const struct pbft_recovery_schedule *s);

/* The functions below return 0, or a fatal store error with the message in pbft_store.err. */

/* Start a proactive recovery, unless one is running. */
int pbft_recovery_start(struct pbft_recovery *r, u64 now, bool scheduled);
/*
 * Check and repair only the pages in the bitmap @suspect, and keep the keys. Do nothing during a
 * proactive recovery, which checks all pages.
 */
void pbft_recovery_repair(struct pbft_recovery *r, u64 now, const unsigned long *suspect);
/*
 * Start or abandon a proactive recovery as the schedule requires. Call when all ordered batches are
 * executed. @wall is the local wall clock in ns since the Unix epoch.
 */
int pbft_recovery_clock(struct pbft_recovery *r, u64 now, u64 wall);
/* Run the next step of a running proactive recovery, if that step is due. */
int pbft_recovery_tick(struct pbft_recovery *r, u64 now);
/*
 * Call after a step. If that has ended the recovery and damage remains, return -EIO as
 * pbft_store_damaged() does, so that the daemon has the rest repaired by a state transfer.
 */
int pbft_recovery_check(struct pbft_recovery *r);
/* Repair a damaged page with the copy that was fetched from a peer and verified. */
int pbft_recovery_page(struct pbft_recovery *r, u64 now, u32 page, const void *data,
		       u64 len);
/* Return when the next timer of proactive recovery expires, or U64_MAX if none is running. */
u64 pbft_recovery_deadline(const struct pbft_recovery *r);

/*
 * Restart a running proactive recovery from the first page, because a state transfer replaces the
 * state.
 */
void pbft_recovery_restart(struct pbft_recovery *r, u64 now);
/*
 * Call when the state has jumped to another log position, as after a state transfer, so that the
 * jump in the batch timestamp does not trigger a scheduled proactive recovery.
 */
void pbft_recovery_moved(struct pbft_recovery *r);
/* Abandon the running proactive recovery. */
void pbft_recovery_abort(struct pbft_recovery *r);

const struct pbft_recovery_report *pbft_recovery_report(const struct pbft_recovery *r);

#endif /* PBFT_PBFTD_APP_RECOVERY_H */
