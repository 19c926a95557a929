/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A task is a job that the event loop runs at a deadline, or when a descriptor is readable.
 * pbftd/tasks.c lists all tasks. They share one thread with execution, so none may block.
 */
#ifndef PBFT_PBFTD_LOOP_TASK_H
#define PBFT_PBFTD_LOOP_TASK_H

#include "self_client.h"

/* The components of pbftd. setup.c creates and destroys them, and the tasks use them. */
struct daemon {
	struct options *o;
	struct pbft_node_config *config;
	struct pbft_manager *manager;
	struct pbft_activity_file *activity;
	struct pbft_self_check *check;
	struct pbft_store *store;	/* NULL for the null service */
	struct pbft_backend *backend;	/* NULL on a standby, as are the next four */
	struct pbft_app *app;
	struct pbft_announce *announce;
	struct pbft_control *control;	/* NULL without a control socket */
	struct pbft_frontend *frontend;	/* NULL unless open clients are served */
	struct pbft_task *tasks;	/* in the order in which they run */
	u32 n_tasks;
	u32 n_hot;		/* tasks from this index on are neither eager nor woken by input */
	u64 due;		/* no task is due before this time */
	int sigfd;		/* signalfd for the signals that stop the daemon */
	int pidfd;		/* the locked pidfile, or -1 */
	/* An earlier run of pbftd may have executed and answered the batches up to this number. */
	u64 executed;
	bool no_tentative;	/* tentative execution is off, because the service has failed */
	bool reopen;		/* the store has failed, so a restart of the replica closes it */
	u64 full_seq;		/* the last durable batch at the last restart for a full disk */
	char damage[PBFT_ERR_MAX];	/* the error for which the replica restarts, or "" */
	/* The last such restart found no damage, so before this time a second one ends the daemon. */
	u64 no_damage_until;
	char err[PBFT_ERR_MAX + 256];
};

/* When a task exists. Each scope lies within the previous one. */
enum pbft_scope {
	PBFT_SCOPE_PROCESS,	/* always, even while the daemon waits to start or to bind */
	PBFT_SCOPE_MEMBER,	/* on a voter or a standby, until the next epoch or restart */
	PBFT_SCOPE_VOTER,	/* likewise, but only once the daemon has bound to a replica */
	PBFT_SCOPE_BOUND,	/* until the daemon loses that replica, or its service fails */
};

#define PBFT_TASKS_MAX		32
#define PBFT_TASK_UNUSED	1	/* from begin(): this daemon does not need the task */
#define PBFT_RESTART_REPLICA	1	/* from run(): restart with the current configuration */

struct pbft_task;

/* All members are optional. begin() and run() return 0, a code above, or -errno with d->err. */
struct pbft_task_ops {
	size_t size;		/* of t->state, which is all zero at begin() */
	u64 period;		/* unless 0, t->due is set this many ns ahead before each run() */
	bool eager;		/* instead of a @period: call run() in every iteration */
	int (*begin)(struct pbft_task *t);
	int (*run)(struct pbft_task *t, u64 now);
	/*
	 * Handle input on t->fd, in any state of the daemon. A busy daemon looks for such input only
	 * every few ms. Return true to stop the daemon.
	 */
	bool (*serve)(struct pbft_task *t);
	/*
	 * Handle a datagram of type t->datagram from another voter. @len covers at least the header.
	 * This runs in a callback of the backend, so it must leave the backend and the store to run().
	 */
	void (*receive)(struct pbft_task *t, u32 peer, const struct pbft_xfer_hdr *h, u32 len);
	void (*end)(struct pbft_task *t);	/* only if begin() has returned 0 */
};

struct pbft_task {
	const struct pbft_task_ops *ops;
	enum pbft_scope scope;
	u8 datagram;		/* the type of the datagrams that the task exchanges, or 0 */
	bool eager;
	u64 due;		/* when to call run(); 0 at begin() */
	/*
	 * begin() may set these two. Input for @client makes the task due. So does input on @fd,
	 * unless the task has serve().
	 */
	struct pbft_self_client *client;
	int fd;
	struct daemon *d;
	void *state;		/* NULL unless the task has begun */
};

/* Begin the tasks of @scope. Return 0, or -errno with d->err. */
int pbft_tasks_begin(struct daemon *d, enum pbft_scope scope);
/* End the tasks of @scope and of the scopes within it. */
void pbft_tasks_end(struct daemon *d, enum pbft_scope scope);
/* Run the tasks that are due, up to the first one that does not return 0. Return its result. */
int pbft_tasks_run(struct daemon *d, u64 now);
/* Pass a datagram with a valid header to the task of its type. Return false if there is none. */
bool pbft_tasks_receive(struct daemon *d, u32 peer, const struct pbft_xfer_hdr *h, u32 len);
/*
 * Wait up to @ns for input on @fd or for a task. If @busy, leave out the tasks that have serve(),
 * because polling more descriptors costs more. Return true if the daemon was told to stop.
 */
bool pbft_tasks_wait(struct daemon *d, int fd, u64 ns, bool busy);
/*
 * Wait up to @ns in a loop that waits for something else. Of all tasks, only those of the process
 * run, and they must not fail. Return true if the daemon was told to stop.
 */
bool pbft_tasks_pause(struct daemon *d, u64 ns);

/* Return @rc. If it is negative, make @why the daemon's error message. */
int pbft_daemon_error(struct daemon *d, int rc, const char *why);

#endif /* PBFT_PBFTD_LOOP_TASK_H */
