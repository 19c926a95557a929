/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Runs a command under a supervisor process that can end all of the command's descendants. A
 * process group would not do, because the command must keep the terminal, and may leave the group.
 */
#ifndef PBFT_TOOLS_KV_SUPERVISOR_H
#define PBFT_TOOLS_KV_SUPERVISOR_H

#include <signal.h>
#include <sys/types.h>

/*
 * Start @command with the signal mask @mask. Return the supervisor's pid, or -1 with errno. The
 * supervisor passes on the caller's signals, and exits with the command's status. If the caller
 * dies, the supervisor kills the command and its descendants.
 */
pid_t supervisor_start(char **command, const sigset_t *mask);
/*
 * Send SIGTERM to the command and its descendants, and SIGKILL two seconds later. Return when they
 * are gone.
 */
void supervisor_stop(pid_t supervisor);

#endif /* PBFT_TOOLS_KV_SUPERVISOR_H */
