/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a userspace replica tells its administrator: events, and why it or its cluster
 * stands still. A line is for a change of state, not for each event of it.
 */
#ifndef PBFTD_TELL_H
#define PBFTD_TELL_H

#include "replica/replica.h"

struct pbft_app;

struct pbft_tell {
	const struct pbft_replica *replica;
	u32 n, f;
	bool genesis;		/* it was told that the cluster is new */
	const char *journal;	/* NULL: none */

	u64 looked_at;
	bool behind;		/* said, and not taken back */
	u64 synced_at;		/* when it caught up; 0: it has not, or has told */
	u64 synced_seq;
	u64 told_at;		/* when outdated replicas were told */
	u64 evidence, outdated;	/* replicas that were named */
	u8 refused_for[PBFT_N_MAX];	/* ... and why they are not heard; 0: they are */
	struct pbft_difference differs;	/* the setting that was named last */
	u64 clock_refused;	/* as of the last look */
	u64 clock_at;		/* when the log said that clocks differ; 0: they do not */
	u32 why, next_why;	/* it stands still: said, and as it seems; enum in tell.c */
	u64 why_at;		/* since when */
	char waits_for[400];	/* ... in words, for the status; "": it does not */
};

void pbft_tell_event(struct pbft_tell *t, const struct pbft_out *event);
/*
 * Look at how things stand, if it is time to. @app has words for others. Return true if
 * waits_for has changed.
 */
bool pbft_tell_tick(struct pbft_tell *t, u64 now, struct pbft_app *app);
/* Does the replica vote? */
bool pbft_tell_votes(const struct pbft_tell *t);

#endif /* PBFTD_TELL_H */
