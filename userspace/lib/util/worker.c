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
	sem_t wanted;
	int fd;
	int result;
	atomic_bool finished, ending;
};

static void *run(void *arg)
{
	struct pbft_worker *w = arg;

	while (!TEMP_FAILURE_RETRY(sem_wait(&w->wanted)) && !atomic_load(&w->ending)) {
		w->result = w->fn(w->arg);
		atomic_store(&w->finished, true);
		eventfd_write(w->fd, 1);
	}
	return NULL;
}

/* Start the thread with all signals blocked except SIGBUS and SIGSEGV, which faults raise. */
static bool spawn(struct pbft_worker *w)
{
	pthread_attr_t attr;
	sigset_t all;
	bool ok;

	sigfillset(&all);
	sigdelset(&all, SIGBUS);
	sigdelset(&all, SIGSEGV);
	if (pthread_attr_init(&attr))
		return false;
	ok = !pthread_attr_setstacksize(&attr, STACK_BYTES) &&
	     !pthread_attr_setsigmask_np(&attr, &all) && !pthread_create(&w->thread, &attr, run, w);
	pthread_attr_destroy(&attr);
	return ok;
}

struct pbft_worker *pbft_worker_new(int (*fn)(void *arg), void *arg)
{
	struct pbft_worker *w = malloc(sizeof(*w));

	if (!w)
		return NULL;
	*w = (struct pbft_worker){ .fn = fn, .arg = arg, .fd = eventfd(0, EFD_CLOEXEC) };
	if (w->fd >= 0 && !sem_init(&w->wanted, 0, 0) && spawn(w))
		return w;
	if (w->fd >= 0)
		close(w->fd);
	free(w);
	return NULL;
}

void pbft_worker_free(struct pbft_worker *w)
{
	if (!w)
		return;
	atomic_store(&w->ending, true);
	sem_post(&w->wanted);
	pthread_join(w->thread, NULL);
	sem_destroy(&w->wanted);
	close(w->fd);
	free(w);
}

void pbft_worker_start(struct pbft_worker *w)
{
	sem_post(&w->wanted);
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

	TEMP_FAILURE_RETRY(eventfd_read(w->fd, &count));
	atomic_exchange(&w->finished, false);	/* reading it orders us after the call's writes */
	return w->result;
}
