/* SPDX-License-Identifier: GPL-2.0 */
/* A private trace buffer for the module's tracepoints, which does not affect other tracers. */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H

#include <stddef.h>

#define TRACEFS		"/sys/kernel/tracing"

struct tracefs {
	char dir[64];
	int pipe;
	int guard;		/* tracing stops when this fd is closed, even if we are killed */
	char text[8192];
	size_t at, len;		/* read offset in @text, and number of valid bytes */
};

/*
 * Create the trace buffer, with CLOCK_MONOTONIC timestamps. This function and the next two return
 * -errno on failure.
 */
int tracefs_open(struct tracefs *t);
/* Enable the tracepoint @event, only for the instance @name of this network namespace. */
int tracefs_add(struct tracefs *t, const char *event, const char *name);
int tracefs_start(struct tracefs *t);
/* Return 1 and the next line, 0 if there is none yet, or -errno. */
int tracefs_line(struct tracefs *t, char **line);
void tracefs_close(struct tracefs *t);

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H */
