/* SPDX-License-Identifier: GPL-2.0 */
/* A program that we talk to by frames on its standard input and output. */
#ifndef PBFT_SERVICES_EXEC_PROCESS_H
#define PBFT_SERVICES_EXEC_PROCESS_H

#include <sys/types.h>
#include "core/base/types.h"
#include "stderr_log.h"

/* A frame that is longer is read, and its rest is not kept. */
#define PBFT_FRAME_MAX	(64u << 10)
#define PBFT_WHY_MAX	160

/* As the options of pbftd say it. */
struct pbft_run_opts {
	const char *service;	/* for which pbft_is_command() */
	u64 patience;		/* ns for an operation */
	u64 memory;		/* bytes of data */
	const char *readable;	/* for pbft_sandbox() */
	const char *record;	/* a file that keeps what it is given; NULL: none does */
	bool strange;		/* all is another that should not matter to it */
};

#define PBFT_RUN_DEFAULTS \
	((struct pbft_run_opts){ .patience = 10 * 1000000000ull, .memory = 1ull << 30 })

struct pbft_run {
	const struct pbft_run_opts *opts;
	pid_t pid;		/* 0: it does not run */
	int in, out;		/* the ends of ours */
	struct pbft_service_log log;
	u64 deadline;		/* until which the answer must be here */
	u8 buf[2 * PBFT_FRAME_MAX];	/* what has been read: [at, len) is to come */
	size_t at, len;
	u8 frame[PBFT_FRAME_MAX];
	bool crashed;		/* it has failed by itself: it was neither killed nor too slow */
	char why[PBFT_WHY_MAX];	/* it has failed: "has ended with status 1" */
};

struct pbft_frame {
	char kind;
	const u8 *data;		/* valid until the next frame */
	u32 len;		/* as it was sent: more than PBFT_FRAME_MAX - 1 are not in @data */
};

/* The functions below return 0, or -errno with r->why. */

/* @opts stay while it runs. Its program is looked for where the shell does. */
int pbft_run_start(struct pbft_run *r, const struct pbft_run_opts *opts);
/* It has its whole time from here on. */
void pbft_run_wait(struct pbft_run *r);
int pbft_run_write(struct pbft_run *r, const void *data, size_t len);
int pbft_run_frame(struct pbft_run *r, struct pbft_frame *f);
/* End it, if it runs. */
void pbft_run_stop(struct pbft_run *r);

#endif /* PBFT_SERVICES_EXEC_PROCESS_H */
