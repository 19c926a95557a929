/* SPDX-License-Identifier: GPL-2.0 */
/* A private trace buffer for the module's tracepoints, which does not affect other tracers. */
#ifndef PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H
#define PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H

#include <stddef.h>

#define TRACEFS		"/sys/kernel/tracing"

struct tracefs {
	char dir[64];
	int pipe;
	int guard;		/* tracing stops when this is closed, also by SIGKILL */
	char text[8192];
	size_t at, len;		/* offsets in text: consumed, and read */
};

/* Make the buffer. Its clock is CLOCK_MONOTONIC. These three return 0 or -errno. */
int tracefs_open(struct tracefs *t);
/* Choose a tracepoint, for the instance @name of this network namespace. */
int tracefs_add(struct tracefs *t, const char *event, const char *name);
int tracefs_start(struct tracefs *t);
/* Return 1 and the next line, 0 if there is none yet, or -errno. */
int tracefs_line(struct tracefs *t, char **line);
void tracefs_close(struct tracefs *t);

#endif /* PBFT_TOOLS_PBFTCTL_INSPECT_TRACEFS_H */
