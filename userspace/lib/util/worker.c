// SPDX-License-Identifier: GPL-2.0
#include <pthread.h>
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
	bool started;
	int fd;
	int result;
	atomic_bool finished;
};

static void *run(void *arg)
{
	struct pbft_worker *w = arg;

	w->result = w->fn(w->arg);
	atomic_store(&w->finished, true);
	eventfd_write(w->fd, 1);
	return NULL;
}

/* Start the thread with all signals blocked except SIGBUS and SIGSEGV, which faults raise. */
bool pbft_worker_start(struct pbft_worker *w)
{
	pthread_attr_t attr;
	sigset_t all;

	sigfillset(&all);
	sigdelset(&all, SIGBUS);
	sigdelset(&all, SIGSEGV);
	if (pthread_attr_init(&attr))
		return false;
	atomic_store(&w->finished, false);
	w->started = !pthread_attr_setstacksize(&attr, STACK_BYTES) &&
		     !pthread_attr_setsigmask_np(&attr, &all) &&
		     !pthread_create(&w->thread, &attr, run, w);
	pthread_attr_destroy(&attr);
	return w->started;
}

struct pbft_worker *pbft_worker_new(int (*fn)(void *arg), void *arg)
{
	struct pbft_worker *w = malloc(sizeof(*w));

	if (!w)
		return NULL;
	*w = (struct pbft_worker){ .fn = fn, .arg = arg, .fd = eventfd(0, EFD_CLOEXEC) };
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

	pthread_join(w->thread, NULL);
	w->started = false;
	eventfd_read(w->fd, &count);
	return w->result;
}
