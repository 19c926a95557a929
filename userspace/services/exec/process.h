/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Runs a service as a child process, and exchanges length-prefixed frames over its stdin and
 * stdout.
 */
#ifndef PBFT_SERVICES_EXEC_PROCESS_H
#define PBFT_SERVICES_EXEC_PROCESS_H

#include <sys/types.h>
#include "core/base/types.h"
#include "stderr_log.h"

/* Size of the frame buffer. The rest of a longer frame is read and discarded. */
#define PBFT_FRAME_MAX	(64u << 10)
#define PBFT_WHY_MAX	160

/* How to run the service's process, as given by the options of pbftd. */
struct pbft_run_opts {
	const char *service;	/* the argument of --service; must satisfy pbft_is_command() */
	u64 timeout;		/* time limit for one operation, in ns */
	u64 memory;		/* memory limit (RLIMIT_DATA), in bytes */
	/* Additional paths that the service may read, separated by ':'. */
	const char *readable;
	const char *record;	/* file that records the service's input, or NULL */
	/* Test mode: run the service in an unusual environment (perturb_env.h). */
	bool perturb;
};

#define PBFT_RUN_DEFAULTS \
	((struct pbft_run_opts){ .timeout = 10 * 1000000000ull, .memory = 1ull << 30 })

struct pbft_run {
	const struct pbft_run_opts *opts;
	pid_t pid;		/* 0 if the service is not running */
	int in, out;		/* pipes from the service's stdout and to its stdin */
	struct pbft_service_log log;
	u64 deadline;		/* when the service is killed if it has not answered */
	u8 buf[2 * PBFT_FRAME_MAX];	/* input buffer; [at, len) is not consumed yet */
	size_t at, len;
	u8 frame[PBFT_FRAME_MAX];
	bool crashed;		/* the service failed by itself, not by SIGKILL or a timeout */
	bool broke_off;		/* it has ended, or written text in place of a frame */
	char why[PBFT_WHY_MAX];	/* describes a failure: "has ended with status 1" */
};

struct pbft_frame {
	char kind;
	const u8 *data;		/* valid until the next frame is read */
	/* Length that the service sent. @data is truncated to PBFT_FRAME_MAX - 1 bytes. */
	u32 len;
};

/* The int functions below return 0, or -errno with a description of the failure in r->why. */

/* Start the service, searching PATH for its program. @opts must stay valid while it runs. */
int pbft_run_start(struct pbft_run *r, const struct pbft_run_opts *opts);
/* Restart the timeout for the service's answer. */
void pbft_run_wait(struct pbft_run *r);
int pbft_run_write(struct pbft_run *r, const void *data, size_t len);
int pbft_run_frame(struct pbft_run *r, struct pbft_frame *f);
/* Kill the process if it is running. */
void pbft_run_stop(struct pbft_run *r);

#endif /* PBFT_SERVICES_EXEC_PROCESS_H */
