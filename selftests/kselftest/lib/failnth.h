/* SPDX-License-Identifier: GPL-2.0 */
/* Fail a chosen kernel allocation of this process. */
#ifndef PBFT_FAILNTH_H
#define PBFT_FAILNTH_H

#include <stdbool.h>

/* An upper bound on the allocations of any operation under test. */
#define FAILNTH_MAX	5000

/* Open /proc/thread-self/fail-nth. This and the next functions exit the process on an error. */
void failnth_open(void);
/* Make the @nth allocation from now on fail; 1 is the next one. */
void failnth_arm(int nth);
/* Return the number of allocations until the failure, or 0 if it has happened. */
int failnth_left(void);
/* Cancel the injection. Return: true if an allocation has failed since failnth_arm(). */
bool failnth_disarm(void);

/* Is @err (0 or -errno) an acceptable result of an allocation failure? */
bool failnth_shortage(int err);

#endif /* PBFT_FAILNTH_H */
