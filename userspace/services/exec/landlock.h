/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_LANDLOCK_H
#define PBFT_SERVICES_EXEC_LANDLOCK_H

#include <stdbool.h>

/*
 * This process may no longer write a file, and read only what pbft_sandbox() says. @signals:
 * it cannot send any to others, either. Return 0, or -errno: there is no Landlock.
 */
int pbft_limit_files(char *const *argv, const char *readable, const char *modules, bool *signals);

#endif /* PBFT_SERVICES_EXEC_LANDLOCK_H */
