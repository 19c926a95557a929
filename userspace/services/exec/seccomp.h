/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_SECCOMP_H
#define PBFT_SERVICES_EXEC_SECCOMP_H

#include <stdbool.h>

/*
 * This process can no longer open a socket, truncate a file or change its metadata, inspect or
 * change other processes; nor send them a signal, if @signals. Return 0, or -errno: there are no
 * seccomp filters.
 */
int pbft_limit_syscalls(bool signals);

#endif /* PBFT_SERVICES_EXEC_SECCOMP_H */
