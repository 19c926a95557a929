/* SPDX-License-Identifier: GPL-2.0 */
/* Fail a chosen kernel allocation of this process. */
#ifndef PBFT_FAILNTH_H
#define PBFT_FAILNTH_H

#include <stdbool.h>

/* More allocations than anything here makes. */
#define FAILNTH_MAX	5000

/* These functions exit the process if the kernel refuses them. */
void failnth_open(void);
/* The @nth allocation from now on fails; 1 is the next. */
void failnth_arm(int nth);
/* Return the number of allocations until the failure, or 0 if it has happened. */
int failnth_left(void);
/* Did it fail? Disarmed in either case. */
bool failnth_disarm(void);

/* Is @err (0 or -errno) an acceptable result of an allocation failure? */
bool failnth_shortage(int err);

#endif /* PBFT_FAILNTH_H */
