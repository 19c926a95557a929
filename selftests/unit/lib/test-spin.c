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

	ok(!spun(&never, US, 10), "a limit of 0 disables busy-polling");
	ok(!spun(&s, 60 * US, 10),
	   "the daemon does not busy-poll if work arrives less often than the limit");
	ok(spun(&s, 45 * US, 5) == 45 * US, "the daemon busy-polls until frequent work arrives");
	ok(spun(&s, 1000 * US, 1) == s.limit, "the daemon busy-polls no longer than the limit");
	ok(!spun(&s, 1000 * US, 4),
	   "the daemon stops busy-polling after several fruitless attempts");
	ok(spun(&s, 8 * US, 2) == 8 * US,
	   "the daemon resumes busy-polling when work is frequent again");
	pbft_spin_on(&s, now);
	now += 3000 * US;
	pbft_spin_on(&s, now);
	pbft_spin_end(&s, now);
	ok(!spun(&s, 8 * US, 100), "the daemon stops busy-polling after it was preempted");
	now += 1000000 * US;
	ok(spun(&s, 8 * US, 2) == 8 * US,
	   "the daemon resumes busy-polling a second after it was preempted");
	return done_testing();
}
