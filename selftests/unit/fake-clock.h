/* SPDX-License-Identifier: GPL-2.0 */
/* A simulated CLOCK_MONOTONIC, which a test gets by using fake_now. */
#ifndef PBFT_SELFTESTS_FAKE_CLOCK_H
#define PBFT_SELFTESTS_FAKE_CLOCK_H

#include "core/base/types.h"

/* The simulated time in nanoseconds, which the test advances. While it is 0, time is real. */
extern u64 fake_now;

#endif /* PBFT_SELFTESTS_FAKE_CLOCK_H */
