// SPDX-License-Identifier: GPL-2.0
/*
 * Decides how long an idle daemon busy-polls (spins) before it sleeps. That time doubles when work
 * arrives that a longer spin would have caught. It halves when work arrives too late even for the
 * longest allowed spin.
 */
#include "spin.h"

#define SPAN_FIRST	10000ull
#define SPAN_LEAST	5000
/* If more ns than this pass between two polls, another program must have had the CPU. */
#define GAP_MOST	200000
#define PAUSE		1000000000

bool pbft_spin_on(struct pbft_spin *s, u64 now)
{
	if (!s->idle_since) {
		s->idle_since = now;
	} else if (now - s->polled_at > GAP_MOST) {
		s->not_before = now + PAUSE;
		s->span = 0;
	}
	s->polled_at = now;
	return now - s->idle_since < s->span;
}

void pbft_spin_end(struct pbft_spin *s, u64 now)
{
	u64 idle = s->idle_since ? now - s->idle_since : 0;

	s->idle_since = 0;
	if (idle <= s->span || now < s->not_before)
		return;
	if (idle < s->limit)
		s->span = min_t(u64, s->span ? 2 * s->span : SPAN_FIRST, s->limit);
	else
		s->span = s->span / 2 < SPAN_LEAST ? 0 : s->span / 2;
}
