/* SPDX-License-Identifier: GPL-2.0 */
/* Clocks as the core counts time: one number, in nanoseconds. */
#ifndef PBFT_LIB_UTIL_CLOCK_H
#define PBFT_LIB_UTIL_CLOCK_H

#include <linux/types.h>
#include <time.h>

#define NSEC_PER_MSEC	1000000ull
#define NSEC_PER_SEC	1000000000ull

/* Any clock of clock_gettime(2). */
static inline u64 clock_ns(clockid_t clock)
{
	struct timespec ts;

	clock_gettime(clock, &ts);
	return (u64)ts.tv_sec * NSEC_PER_SEC + ts.tv_nsec;
}

/* For deadlines and durations: it never jumps. */
static inline u64 now_ns(void)
{
	return clock_ns(CLOCK_MONOTONIC);
}

#endif
