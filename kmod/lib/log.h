/* SPDX-License-Identifier: GPL-2.0 */
/* An instance's log, which goes both to the kernel's log and to the daemon. Under inst->lock. */
#ifndef PBFT_LIB_LOG_H
#define PBFT_LIB_LOG_H

#include <linux/ratelimit.h>
#include "shared/event_log.h"

#define PBFT_LINES_KEPT	32	/* a power of two */

struct pbft_instance;

struct pbft_line {
	u64 at;			/* CLOCK_BOOTTIME, in ns */
	u32 level;		/* enum pbft_level */
	char text[PBFT_LINE_SIZE];
};

struct pbft_log {
	struct pbft_event_log events;
	struct ratelimit_state limit;	/* for the kernel's log only */
	u64 written, delivered;		/* counts of lines since the instance was created */
	struct pbft_line line[PBFT_LINES_KEPT];
};

void pbft_log_init(struct pbft_log *log);

static inline bool pbft_log_waits(const struct pbft_log *log)
{
	return log->delivered != log->written;
}

/* Schedule the delivery of the lines that wait, if a daemon is bound. */
void pbft_log_wake(struct pbft_instance *inst);
/*
 * Copy the next line for the daemon, of which there must be one. Return the value that
 * log->delivered is to get once the daemon has received it.
 */
u64 pbft_log_next(const struct pbft_log *log, struct pbft_line *line);

#endif /* PBFT_LIB_LOG_H */
