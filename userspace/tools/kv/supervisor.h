/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Runs a command under a supervisor process that can end all of the command's descendants. A
 * process group would not do, because the command must keep the terminal, and may leave the group.
 *
 * The supervisor knows when the lock's lease may expire, and ends the command before that time. It
 * needs no help from the caller for that, which may be stopped.
 */
#ifndef PBFT_TOOLS_KV_SUPERVISOR_H
#define PBFT_TOOLS_KV_SUPERVISOR_H

#include <linux/types.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/types.h>

/* This is in memory that the caller and the supervisor share. */
struct supervisor {
	u64 ttl;			/* of the lease, in ns */
	atomic_ullong valid_until;	/* of CLOCK_BOOTTIME; 0: the lock is free already */
	atomic_bool interrupted;	/* the caller has been asked to stop */
	atomic_bool expired;		/* the supervisor has ended the command because of @valid_until */
};

/* Return NULL with errno on failure. The memory lasts as long as the process. */
struct supervisor *supervisor_new(u64 ttl);
/* Must the command stop, because the lease may soon expire? */
bool supervisor_is_late(const struct supervisor *s);
/*
 * Start @command with the signal mask @mask. Return the supervisor's pid, or -1 with errno. The
 * supervisor passes on the caller's signals, and exits with the command's status. If the caller
 * dies, the supervisor kills the command and its descendants.
 */
pid_t supervisor_start(struct supervisor *s, char **command, const sigset_t *mask);
/*
 * Send SIGTERM to the command and its descendants, and SIGKILL two seconds later, or sooner if the
 * lease may expire. If the lock is free already, only send SIGKILL. Return when they are gone.
 */
void supervisor_stop(pid_t supervisor);
/*
 * Return the exit status of the supervisor, or -1 if it still runs. If it has been killed, first kill
 * the processes that it has left.
 */
int supervisor_status(pid_t supervisor);

#endif /* PBFT_TOOLS_KV_SUPERVISOR_H */
