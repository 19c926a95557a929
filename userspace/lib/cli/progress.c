// SPDX-License-Identifier: GPL-2.0
/*
 * Shows progress on a terminal. A separate thread prints it, because the main thread may be blocked
 * in one long system call.
 */
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "cli.h"

#define QUIET_SECONDS	2

static pthread_t thread;
static sem_t over;
static atomic_bool running;	/* atomic, because any thread that reports an error clears it */
static atomic_ullong count;

static void *show(void *what)
{
	struct timespec at;
	int len = 0;

	clock_gettime(CLOCK_MONOTONIC, &at);
	at.tv_sec += QUIET_SECONDS;
	for (u32 s = QUIET_SECONDS; sem_clockwait(&over, CLOCK_MONOTONIC, &at); s++, at.tv_sec++) {
		len = dprintf(STDERR_FILENO, "\r%s: %u s", (const char *)what, s);
		if (count)
			len += dprintf(STDERR_FILENO, ", %llu records", count);
	}
	if (len > 0)
		dprintf(STDERR_FILENO, "\r%*s\r", len, "");
	return NULL;
}

bool progress_begin(const char *what)
{
	sigset_t all, was;

	if (running || wants_json || !isatty(STDERR_FILENO))
		return false;
	count = 0;
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &was);
	running = !sem_init(&over, 0, 0) && !pthread_create(&thread, NULL, show, (void *)what);
	pthread_sigmask(SIG_SETMASK, &was, NULL);
	return running;
}

void progress_record(void)
{
	count++;
}

void progress_end(void)
{
	if (!atomic_exchange(&running, false))
		return;
	sem_post(&over);
	pthread_join(thread, NULL);
	sem_destroy(&over);
}
