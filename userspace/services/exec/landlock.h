/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_LANDLOCK_H
#define PBFT_SERVICES_EXEC_LANDLOCK_H

#include <stdbool.h>

/*
 * Forbid this process to write files, and limit its reads as pbft_sandbox() describes. *@signals is
 * set if Landlock also stops it from signalling other processes. Return 0, or -errno if Landlock is
 * unavailable.
 */
int pbft_limit_files(char *const *argv, const char *readable, const char *modules, bool *signals);

#endif /* PBFT_SERVICES_EXEC_LANDLOCK_H */
