// SPDX-License-Identifier: GPL-2.0
/* A simulated CLOCK_MONOTONIC: see fake-clock.h. */
#include <time.h>

#include "fake-clock.h"
#include "lib/util/clock.h"

int __real_clock_gettime(clockid_t clock, struct timespec *ts);
/* This is weak because the linker may take it for a test that uses the clock of xfer-net.c. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *ts) __attribute__((weak));

u64 fake_now, fake_slept;
bool steady_clock;

struct timespec steady_time(void)
{
	static u64 last, lost;
	struct timespec ts;
	u64 now;

	__real_clock_gettime(CLOCK_MONOTONIC, &ts);
	now = ts.tv_sec * NSEC_PER_SEC + ts.tv_nsec;
	if (last && now > last + 2 * NSEC_PER_MSEC)
		lost += now - last - 2 * NSEC_PER_MSEC;
	last = now;
	return (struct timespec){ (now - lost) / NSEC_PER_SEC, (now - lost) % NSEC_PER_SEC };
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *ts)
{
	const bool is_simulated = clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
	const u64 now = fake_now + (clock == CLOCK_BOOTTIME ? fake_slept : 0);

	if (is_simulated && steady_clock) {
		*ts = steady_time();
		return 0;
	}
	if (!is_simulated || !fake_now)
		return __real_clock_gettime(clock, ts);
	*ts = (struct timespec){ now / NSEC_PER_SEC, now % NSEC_PER_SEC };
	return 0;
}
