/* SPDX-License-Identifier: GPL-2.0 */
/* Confines the process of a service to little more than computing and using its pipes. */
#ifndef PBFT_SERVICES_EXEC_SANDBOX_H
#define PBFT_SERVICES_EXEC_SANDBOX_H

#include <stdbool.h>

/*
 * Confine the calling process, which is about to exec the service @argv. It may then read only the
 * system's files, the directories of the files in @argv, the ':'-separated paths in @readable and
 * the directory @modules. The last two may be NULL. Missing kernel features are logged.
 */
void pbft_sandbox(char *const *argv, const char *readable, const char *modules);

/*
 * Would this process survive calling @try? A service manager's seccomp filter may kill a process
 * for an unlisted system call, so a child tries it first.
 */
bool pbft_probe_in_child(void (*try)(void));

#endif /* PBFT_SERVICES_EXEC_SANDBOX_H */
