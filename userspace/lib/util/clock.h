/* SPDX-License-Identifier: GPL-2.0 */
/* Reads clocks as one number of nanoseconds, which is how the protocol core counts time. */
#ifndef PBFT_LIB_UTIL_CLOCK_H
#define PBFT_LIB_UTIL_CLOCK_H

#include <linux/types.h>
#include <time.h>

#define NSEC_PER_MSEC	1000000ull
#define NSEC_PER_SEC	1000000000ull

/* Read a clock of clock_gettime(2), in ns. */
static inline u64 clock_ns(clockid_t clock)
{
	struct timespec ts;

	clock_gettime(clock, &ts);
	return (u64)ts.tv_sec * NSEC_PER_SEC + ts.tv_nsec;
}

/* Return the monotonic time. Use it for deadlines and durations, because it never jumps. */
static inline u64 now_ns(void)
{
	return clock_ns(CLOCK_MONOTONIC);
}

#endif
