// SPDX-License-Identifier: GPL-2.0
/* The worker that runs blocking calls for an event loop. */
#include <poll.h>
#include <unistd.h>

#include "../tap.h"
#include "lib/util/worker.h"

#define CALLS	1000

static int count_call(void *arg)
{
	++*(int *)arg;
	return gettid();
}

static bool is_readable(const struct pbft_worker *w, int ms)
{
	return poll(&(struct pollfd){ .fd = pbft_worker_fd(w), .events = POLLIN }, 1, ms) == 1;
}

int main(void)
{
	int calls = 0, same = 0, thread;
	struct pbft_worker *w = pbft_worker_new(count_call, &calls);

	ok(w && pbft_worker_start(w) && is_readable(w, -1) && pbft_worker_has_finished(w),
	   "the descriptor becomes readable when a call has finished");
	thread = pbft_worker_collect(w);
	ok(thread != gettid() && !is_readable(w, 0), "the call ran in another thread");
	for (int i = 1; i < CALLS; i++)
		same += pbft_worker_start(w) && pbft_worker_collect(w) == thread && calls == i + 1;
	ok(same == CALLS - 1, "all further calls run in that thread: %d did", same);
	pbft_worker_start(w);
	pbft_worker_free(w);
	ok(calls == CALLS + 1, "freeing a worker waits for its call, and begins no other");
	return done_testing();
}
