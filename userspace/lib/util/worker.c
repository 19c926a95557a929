// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "worker.h"

#define STACK_BYTES	(512u << 10)

struct pbft_worker {
	int (*fn)(void *arg);
	void *arg;
	pthread_t thread;
	bool has_thread;
	bool started;		/* a call has begun, and has not been collected */
	sem_t wake;		/* posted to begin a call or, without @started, to end the thread */
	int fd;
	int result;
	atomic_bool finished;
};

static void *run(void *arg)
{
	struct pbft_worker *w = arg;

	while (!TEMP_FAILURE_RETRY(sem_wait(&w->wake)) && w->started) {
		w->result = w->fn(w->arg);
		atomic_store(&w->finished, true);
		eventfd_write(w->fd, 1);
	}
	return NULL;
}

/* Start the thread with all signals blocked except SIGBUS and SIGSEGV, which faults raise. */
static bool create_thread(struct pbft_worker *w)
{
	pthread_attr_t attr;
	sigset_t all;

	sigfillset(&all);
	sigdelset(&all, SIGBUS);
	sigdelset(&all, SIGSEGV);
	if (pthread_attr_init(&attr))
		return false;
	w->has_thread = !pthread_attr_setstacksize(&attr, STACK_BYTES) &&
			!pthread_attr_setsigmask_np(&attr, &all) &&
			!pthread_create(&w->thread, &attr, run, w);
	pthread_attr_destroy(&attr);
	return w->has_thread;
}

bool pbft_worker_start(struct pbft_worker *w)
{
	if (!w->has_thread && !create_thread(w))
		return false;
	atomic_store(&w->finished, false);
	w->started = true;
	sem_post(&w->wake);
	return true;
}

struct pbft_worker *pbft_worker_new(int (*fn)(void *arg), void *arg)
{
	struct pbft_worker *w = malloc(sizeof(*w));

	if (!w)
		return NULL;
	*w = (struct pbft_worker){ .fn = fn, .arg = arg, .fd = eventfd(0, EFD_CLOEXEC) };
	sem_init(&w->wake, 0, 0);
	if (w->fd >= 0)
		return w;
	free(w);
	return NULL;
}

void pbft_worker_free(struct pbft_worker *w)
{
	if (!w)
		return;
	if (w->started)
		pbft_worker_collect(w);
	if (w->has_thread && !sem_post(&w->wake))
		pthread_join(w->thread, NULL);
	sem_destroy(&w->wake);
	close(w->fd);
	free(w);
}

int pbft_worker_fd(const struct pbft_worker *w)
{
	return w->fd;
}

bool pbft_worker_has_finished(const struct pbft_worker *w)
{
	return atomic_load(&w->finished);
}

int pbft_worker_collect(struct pbft_worker *w)
{
	eventfd_t count;

	/* The read sleeps until the call has ended. Loading @finished makes its writes visible. */
	while (eventfd_read(w->fd, &count) || !pbft_worker_has_finished(w))
		;
	w->started = false;
	return w->result;
}
