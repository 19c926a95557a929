/* SPDX-License-Identifier: GPL-2.0 */
/* What the process of a service may do: little more than compute, and speak with us. */
#ifndef PBFT_SERVICES_EXEC_SANDBOX_H
#define PBFT_SERVICES_EXEC_SANDBOX_H

#include <stdbool.h>

/*
 * In the process that will run the program @argv. @readable: more files and folders that it may
 * read, with ':' between them, or NULL. @modules: one more folder, or NULL. What the kernel lacks
 * is said in the log.
 */
void pbft_sandbox(char *const *argv, const char *readable, const char *modules);

/*
 * Does this process survive @try? A service manager may end whoever makes a system call that is
 * not on its list. So another process tries first.
 */
bool pbft_may(void (*try)(void));

#endif /* PBFT_SERVICES_EXEC_SANDBOX_H */
