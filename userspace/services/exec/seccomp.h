/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_SECCOMP_H
#define PBFT_SERVICES_EXEC_SECCOMP_H

#include <stdbool.h>

/*
 * Forbid this process to open sockets, to truncate files or change their metadata, to inspect or
 * change other processes and, if @signals, to signal them. Return 0, or -errno if seccomp filters
 * are unavailable.
 */
int pbft_limit_syscalls(bool signals);

#endif /* PBFT_SERVICES_EXEC_SECCOMP_H */
