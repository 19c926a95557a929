// SPDX-License-Identifier: GPL-2.0
/* Tests when the daemon's tasks run, are served and receive datagrams. */
#include <sys/eventfd.h>
#include <unistd.h>

#include "pbftd/loop/task.h"
#include "../tap.h"

/* The calls so far, in the tasks' states. */
struct calls {
	u32 runs, serves, datagrams;
};

static int begin(struct pbft_task *t)
{
	t->fd = eventfd(1, 0);
	return 0;
}

static int unused(struct pbft_task *t)
{
	return PBFT_TASK_UNUSED;
}

static struct calls *calls(struct pbft_task *t)
{
	return t->state;
}

static int run(struct pbft_task *t, u64 now)
{
	calls(t)->runs++;
	return 0;
}

static bool serve(struct pbft_task *t)
{
	calls(t)->serves++;
	return true;
}

static void receive(struct pbft_task *t, u32 peer, const struct pbft_xfer_hdr *h, u32 len)
{
	calls(t)->datagrams++;
}

static void end(struct pbft_task *t)
{
	close(t->fd);
}

int main(void)
{
	const struct pbft_task_ops periodic = {
		.size = sizeof(struct calls), .period = 10, .begin = begin, .run = run,
		.receive = receive, .end = end,
	}, server = {
		.size = sizeof(struct calls), .period = 20, .begin = begin, .run = run, .serve = serve,
		.end = end,
	}, needless = { .eager = true, .begin = unused, .run = run };
	struct pbft_task t[] = {
		{ &periodic, PBFT_SCOPE_BOUND, .datagram = 200, .due = U64_MAX, .fd = -1 },
		{ &server, PBFT_SCOPE_PROCESS, .due = U64_MAX, .fd = -1 },
		{ &needless, PBFT_SCOPE_BOUND, .due = U64_MAX, .fd = -1 },
	};
	const struct pbft_xfer_hdr ours = { .type = 200 }, other = { .type = 201 };
	struct daemon d = { .tasks = t, .n_tasks = ARRAY_SIZE(t) };

	ok(!pbft_tasks_begin(&d, PBFT_SCOPE_PROCESS) && !t[0].state &&
	   !pbft_tasks_begin(&d, PBFT_SCOPE_BOUND) && t[0].state && !t[2].state,
	   "a task begins with its scope, unless it is not needed");
	for (u64 now = 100; now <= 115; now++)
		pbft_tasks_run(&d, now);
	ok(calls(&t[0])->runs == 2 && calls(&t[1])->runs == 1 && d.due == 120,
	   "a task runs at once, and then once in each period");
	ok(pbft_tasks_pause(&d, 0) && calls(&t[1])->runs == 2 && calls(&t[1])->serves == 1 &&
	   calls(&t[0])->runs == 2 && t[0].due == 120,
	   "a pause serves requests, and runs only the tasks of the process");
	ok(!pbft_tasks_wait(&d, -1, 0, true) && !t[0].due && calls(&t[1])->serves == 1,
	   "on a busy daemon, input makes a task due, but requests wait");
	pbft_tasks_run(&d, 116);
	ok(calls(&t[0])->runs == 3, "that task then runs before its period has ended");
	ok(pbft_tasks_receive(&d, 1, &ours, sizeof(ours)) &&
	   !pbft_tasks_receive(&d, 1, &other, sizeof(other)) && calls(&t[0])->datagrams == 1,
	   "a task receives the datagrams of its type");
	pbft_tasks_end(&d, PBFT_SCOPE_MEMBER);
	ok(!t[0].state && t[1].state && !pbft_tasks_receive(&d, 1, &ours, sizeof(ours)),
	   "the end of a scope ends the scopes within it, and no others");
	pbft_tasks_end(&d, PBFT_SCOPE_PROCESS);
	return done_testing();
}
