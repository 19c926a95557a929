// SPDX-License-Identifier: GPL-2.0
/* A simulated CLOCK_MONOTONIC: see fake-clock.h. */
#include <time.h>

#include "fake-clock.h"
#include "lib/util/clock.h"

int __real_clock_gettime(clockid_t clock, struct timespec *ts);
/* This is weak because the linker may take it for a test that uses the clock of xfer-net.c. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts) __attribute__((weak));

u64 fake_now;

int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	if (clock != CLOCK_MONOTONIC || !fake_now)
		return __real_clock_gettime(clock, ts);
	*ts = (struct timespec){ fake_now / NSEC_PER_SEC, fake_now % NSEC_PER_SEC };
	return 0;
}
