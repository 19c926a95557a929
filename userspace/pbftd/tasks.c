// SPDX-License-Identifier: GPL-2.0
/* The daemon's tasks (loop/task.h), in the order in which they begin, run and are served. */
#include "daemon.h"

/*
 * TASK(name, scope) stands for the struct pbft_task_ops that is called pbft_<name>_task. A type of
 * datagram is at least PBFT_XFER_TASKS, and is never changed or reused.
 *
 * Tasks that are eager or have a client come first, so that a busy daemon can skip the others.
 */
#define TASKS(TASK) \
	TASK(relay, BOUND), \
	TASK(manager, MEMBER), \
	TASK(voter, BOUND), \
	TASK(usage, VOTER), \
	TASK(status, VOTER), \
	TASK(reclaim, VOTER), \
	TASK(scrub, VOTER), \
	TASK(addresses, VOTER), \
	TASK(file_watch, VOTER), \
	TASK(journal_growth, VOTER), \
	TASK(page_cache, VOTER), \
	TASK(reload, MEMBER), \
	TASK(reporter, MEMBER, .datagram = 17), \
	TASK(metrics, PROCESS), \
	TASK(watchdog, PROCESS), \
	TASK(stop, PROCESS), \
	TASK(control, MEMBER)

#define OPS(name, ...)	pbft_##name##_task
#define ROW(name, when, ...) \
	{ .ops = &OPS(name), .scope = PBFT_SCOPE_##when, .due = U64_MAX, .fd = -1, __VA_ARGS__ }
#define ALL_OPS		TASKS(OPS)

extern const struct pbft_task_ops ALL_OPS;
static struct pbft_task tasks[] = { TASKS(ROW) };

_Static_assert(ARRAY_SIZE(tasks) <= PBFT_TASKS_MAX, "too many tasks");

int pbft_daemon_begin(struct daemon *d)
{
	d->tasks = tasks;
	d->n_tasks = ARRAY_SIZE(tasks);
	return pbft_tasks_begin(d, PBFT_SCOPE_PROCESS);
}
