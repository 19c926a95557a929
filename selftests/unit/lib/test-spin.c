// SPDX-License-Identifier: GPL-2.0
/* Tests how long a daemon busy-polls before it sleeps, with a simulated clock. */
#include "lib/util/spin.h"
#include "../tap.h"

#define US	1000ull

static u64 now = 1;

/*
 * Let work arrive @times times, each after @idle ns. Return how long the daemon busy-polled before
 * the last arrival.
 */
static u64 spun(struct pbft_spin *s, u64 idle, u32 times)
{
	u64 t = 0;

	while (times--) {
		for (t = 0; pbft_spin_on(s, now + t) && t < idle;)
			t += US;
		now += idle;
		pbft_spin_end(s, now);
	}
	return t;
}

int main(void)
{
	struct pbft_spin s = { .limit = 50 * US }, never = { 0 };

	ok(!spun(&never, US, 10), "a limit of 0 is no spinning");
	ok(!spun(&s, 60 * US, 10), "rare work is slept for");
	ok(spun(&s, 45 * US, 5) == 45 * US, "frequent work finds it awake");
	ok(spun(&s, 1000 * US, 1) == s.limit, "it spins up to the limit");
	ok(!spun(&s, 1000 * US, 4), "spinning in vain ends");
	ok(spun(&s, 8 * US, 2) == 8 * US, "and begins again");
	pbft_spin_on(&s, now);
	now += 3000 * US;
	pbft_spin_on(&s, now);
	pbft_spin_end(&s, now);
	ok(!spun(&s, 8 * US, 100), "it leaves the processor to others who want it");
	now += 1000000 * US;
	ok(spun(&s, 8 * US, 2) == 8 * US, "for a second");
	return done_testing();
}
