// SPDX-License-Identifier: GPL-2.0
/*
 * A wrapper that gives pbftd the bug that $PLANTED_BUG names, when it first starts a worker. The
 * faulty access is always in the product's own code, so it is reported only if that is instrumented.
 *
 *	address		a worker is used after it was freed
 *	undefined	a null pointer is taken for a worker
 *	race		two threads start one worker, without any order between them
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/worker.h"

typeof(pbft_worker_start) __real_pbft_worker_start, __wrap_pbft_worker_start;

static int nothing(void *arg)
{
	return 0;
}

static void use_after_free(void)
{
	struct pbft_worker *w = pbft_worker_new(nothing, NULL);

	pbft_worker_free(w);
	pbft_worker_fd(w);
}

static int turn;

static void *start_and_tell(void *w)
{
	__real_pbft_worker_start(w);
	__atomic_store_n(&turn, 1, __ATOMIC_RELAXED);
	return NULL;
}

/* The relaxed flag makes the accesses follow each other in time, but does not synchronize them. */
static void race(void)
{
	struct pbft_worker *w = pbft_worker_new(nothing, NULL);
	pthread_t other;

	if (!w || pthread_create(&other, NULL, start_and_tell, w))
		abort();
	while (!__atomic_load_n(&turn, __ATOMIC_RELAXED))
		sched_yield();
	__real_pbft_worker_start(w);
	pthread_join(other, NULL);
}

bool __wrap_pbft_worker_start(struct pbft_worker *w)
{
	const char *bug = getenv("PLANTED_BUG") ?: "";
	static int calls;

	if (calls++)
		return __real_pbft_worker_start(w);
	if (!strcmp(bug, "address"))
		use_after_free();
	else if (!strcmp(bug, "undefined"))
		pbft_worker_fd(NULL);
	else if (!strcmp(bug, "race"))
		race();
	fputs("past the planted bug\n", stderr);
	return __real_pbft_worker_start(w);
}
