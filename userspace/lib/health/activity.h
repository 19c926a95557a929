/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a daemon is doing, for pbftctl on the same machine. Every other way to ask a daemon needs
 * its replica. So the daemon keeps this record in a file of its database's directory, where it can
 * be read even while the daemon is blocked. The record is valid only while the file is locked.
 */
#ifndef PBFT_LIB_HEALTH_ACTIVITY_H
#define PBFT_LIB_HEALTH_ACTIVITY_H

#include "daemon_report.h"

#define PBFT_ACTIVITY_FILE	"daemon.activity"
/* A daemon that waits rewrites the record at this interval, to show that it does not hang. */
#define PBFT_ACTIVITY_INTERVAL	NSEC_PER_SEC

enum pbft_activity_kind {
	PBFT_RUNS_REPLICA,
	PBFT_STARTS,
	/* In the kinds below, the daemon waits. */
	PBFT_AWAITS_VOTERS,	/* at the first start after pbftctl join */
	PBFT_AWAITS_INSTANCE,
	PBFT_AWAITS_ENDPOINT,
	PBFT_IS_NO_MEMBER,
	PBFT_STANDS_BY,
	PBFT_ACTIVITY_KINDS,
};

/* The record is in the machine's byte order. Its strings need not be NUL-terminated. */
struct pbft_activity {
	u32 kind;
	u32 self;		/* the member's id, or PBFT_N_MAX if there is none */
	u64 written;		/* by the wall clock, in ns */
	char instance[64];	/* the kernel instance; empty for a userspace replica */
	char text[960];		/* a sentence on the activity, a newline, and what to do about it */
	/* The daemon's report, if it is a member without a replica. Otherwise it is zero. */
	struct pbft_daemon_report report;
};

#endif /* PBFT_LIB_HEALTH_ACTIVITY_H */
