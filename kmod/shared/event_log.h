/* SPDX-License-Identifier: GPL-2.0 */
/* The lines that a replica logs about itself, so that both hosts use the same words. */
#ifndef PBFT_SHARED_EVENT_LOG_H
#define PBFT_SHARED_EVENT_LOG_H

#include "core/core.h"

/* The size of a buffer that holds any line, with its NUL. */
#define PBFT_LINE_SIZE	256

/* These are the priorities of syslog. */
enum pbft_level {
	PBFT_LEVEL_ERROR = 3,
	PBFT_LEVEL_WARNING,
	PBFT_LEVEL_NOTICE,
	PBFT_LEVEL_INFO,
};

struct pbft_event_log {
	/* The host logs one line, which has no newline. */
	void (*write)(struct pbft_event_log *log, enum pbft_level level, const char *fmt, ...)
		__printf(3, 4);
	u64 accused;	/* the replicas whose contradictions were logged since the start */
};

/* Log @event, an output of @core, if it is worth a line. */
void pbft_log_event(struct pbft_event_log *log, const struct pbft_core *core,
		    const struct pbft_out *event);
/* Log how the replica has found its journal at the start. @mode is an enum pbft_journal_mode. */
void pbft_log_replay(struct pbft_event_log *log, u32 mode, u64 replayed, bool damaged);

#endif /* PBFT_SHARED_EVENT_LOG_H */
