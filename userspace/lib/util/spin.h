/* SPDX-License-Identifier: GPL-2.0 */
/* Adaptive busy-polling: how long a daemon spins for work before it sleeps. Times are in ns. */
#ifndef PBFT_LIB_UTIL_SPIN_H
#define PBFT_LIB_UTIL_SPIN_H

#include "core/core.h"

#define PBFT_SPIN_DEFAULT	50000

struct pbft_spin {
	u64 limit;		/* the longest spin; 0: never spin */
	u64 span;		/* duration of the next spin */
	u64 idle_since;		/* when the daemon ran out of work; 0: it is working */
	u64 polled_at;		/* time of the last poll */
	/* Do not spin before this time, because another program recently needed the CPU. */
	u64 not_before;
};

/* Call when no work is pending at @now. Return true to keep spinning. */
bool pbft_spin_on(struct pbft_spin *s, u64 now);
/* Call when work has arrived at @now, to adapt the spin time. */
void pbft_spin_end(struct pbft_spin *s, u64 now);

#endif /* PBFT_LIB_UTIL_SPIN_H */
