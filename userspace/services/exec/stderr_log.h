/* SPDX-License-Identifier: GPL-2.0 */
/* Copies the standard error of a service to the log. */
#ifndef PBFT_SERVICES_EXEC_STDERR_LOG_H
#define PBFT_SERVICES_EXEC_STDERR_LOG_H

#include <pthread.h>
#include <stdbool.h>

struct pbft_service_log {
	bool running;
	pthread_t thread;
	int pipe;
	int stop;		/* eventfd that tells the thread to exit */
	char line[240];		/* a longer line is logged in pieces */
	size_t len;
};

/*
 * Start a thread that logs the lines from @pipe. It takes ownership of @pipe, even on failure.
 * Return 0 or -errno.
 */
int pbft_service_log_start(struct pbft_service_log *log, int pipe);
/* Log what is left in the pipe, and close it. */
void pbft_service_log_stop(struct pbft_service_log *log);

#endif /* PBFT_SERVICES_EXEC_STDERR_LOG_H */
