/* SPDX-License-Identifier: GPL-2.0 */
/* A simulated CLOCK_MONOTONIC, which a test gets by using fake_now. */
#ifndef PBFT_SELFTESTS_FAKE_CLOCK_H
#define PBFT_SELFTESTS_FAKE_CLOCK_H

#include <time.h>

#include "core/base/types.h"

/* The simulated time in nanoseconds, which the test advances. While it is 0, time is real. */
extern u64 fake_now;
/* The time for which the machine has been suspended, by which CLOCK_BOOTTIME is ahead. */
extern u64 fake_slept;

/*
 * Return the monotonic time without the pauses of a busy machine: it advances by at most 2 ms from
 * one call to the next. A test that polls can thus rely on being faster than the client's timers.
 */
struct timespec steady_time(void);
/* Set this to make CLOCK_MONOTONIC return steady_time(). */
extern bool steady_clock;

#endif /* PBFT_SELFTESTS_FAKE_CLOCK_H */
