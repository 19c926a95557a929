/* SPDX-License-Identifier: GPL-2.0 */
/* Confines the process of a service to little more than computing and using its pipes. */
#ifndef PBFT_SERVICES_EXEC_SANDBOX_H
#define PBFT_SERVICES_EXEC_SANDBOX_H

#include <stdbool.h>

/*
 * Call in the process that will run @argv. @readable is a ':'-separated list of further files and
 * directories that it may read, or NULL. @modules is one more such directory, or NULL. Missing
 * kernel features are logged.
 */
void pbft_sandbox(char *const *argv, const char *readable, const char *modules);

/*
 * Would this process survive calling @try? A service manager's seccomp filter may kill a process
 * for an unlisted system call, so a child tries it first.
 */
bool pbft_probe_in_child(void (*try)(void));

#endif /* PBFT_SERVICES_EXEC_SANDBOX_H */
