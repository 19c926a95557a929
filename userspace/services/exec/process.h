/* SPDX-License-Identifier: GPL-2.0 */
/* A child process that exchanges frames with us on its standard input and output. */
#ifndef PBFT_SERVICES_EXEC_PROCESS_H
#define PBFT_SERVICES_EXEC_PROCESS_H

#include <sys/types.h>
#include "core/base/types.h"
#include "stderr_log.h"

/* A longer frame is read completely, but truncated to this size. */
#define PBFT_FRAME_MAX	(64u << 10)
#define PBFT_WHY_MAX	160

/* Set from the options of pbftd. */
struct pbft_run_opts {
	const char *service;	/* must satisfy pbft_is_command() */
	u64 timeout;		/* ns for an operation */
	u64 memory;		/* bytes of data */
	const char *readable;	/* for pbft_sandbox() */
	const char *record;	/* file that records the service's input, or NULL */
	bool perturb;		/* perturb its environment (perturb_env.h) */
};

#define PBFT_RUN_DEFAULTS \
	((struct pbft_run_opts){ .timeout = 10 * 1000000000ull, .memory = 1ull << 30 })

struct pbft_run {
	const struct pbft_run_opts *opts;
	pid_t pid;		/* 0: not running */
	int in, out;		/* our ends of the pipes */
	struct pbft_service_log log;
	u64 deadline;		/* for the pending answer */
	u8 buf[2 * PBFT_FRAME_MAX];	/* input buffer; [at, len) is not consumed yet */
	size_t at, len;
	u8 frame[PBFT_FRAME_MAX];
	bool crashed;		/* it failed on its own, and was neither killed nor too slow */
	char why[PBFT_WHY_MAX];	/* describes a failure: "has ended with status 1" */
};

struct pbft_frame {
	char kind;
	const u8 *data;		/* valid until the next frame */
	u32 len;		/* as sent; @data has at most PBFT_FRAME_MAX - 1 bytes */
};

/* The functions below return 0, or -errno with r->why. */

/* @opts must stay valid while it runs. The program is searched for in PATH. */
int pbft_run_start(struct pbft_run *r, const struct pbft_run_opts *opts);
/* Restart the timeout for the service's answer. */
void pbft_run_wait(struct pbft_run *r);
int pbft_run_write(struct pbft_run *r, const void *data, size_t len);
int pbft_run_frame(struct pbft_run *r, struct pbft_frame *f);
/* Kill the process if it is running. */
void pbft_run_stop(struct pbft_run *r);

#endif /* PBFT_SERVICES_EXEC_PROCESS_H */
