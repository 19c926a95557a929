// SPDX-License-Identifier: GPL-2.0
/*
 * The meter of `make bench-machines` finds the same critical path in whatever order the replies
 * arrive. machines.py checks the rest of the meter in each of its runs.
 */
#include "../../bench/floor/path.h"
#include "../tap.h"

static const u32 work[] = { 100, 200, 300, 400 };

static void reply(struct paths *p, u32 operation, u32 hops, u32 instructions)
{
	path_reply(p, operation * OPERATION + hops * HOP + instructions);
}

/* Replies arrive as in @order, two bits for each. The last @late of them follow the next request. */
static bool finds_third(u32 order, u32 late)
{
	struct paths p = { .count = 1, .quorum = 3 };

	path_begin(&p);
	for (u32 i = 0; i <= 4; i++, order >>= 2) {
		if (i == 4 - late)
			path_begin(&p);
		if (i < 4)
			reply(&p, 1, 4, work[order & 3]);
	}
	path_begin(&p);
	return p.n_paths == 1 && p.path[0] == 4 * HOP + work[2] && p.n_replies == 4;
}

static void test_orders(void)
{
	for (u32 late = 0; late <= 1; late++) {
		u32 right = 0;

		for (u32 order = 0; order < 256; order++) {
			u32 seen = 0;

			for (u32 i = 0; i < 8; i += 2)
				seen |= BIT(order >> i & 3);
			right += seen == 15 && finds_third(order, late);
		}
		ok(right == 24, "all 24 orders give the third shortest path, with %u late reply", late);
	}
}

static void test_hops(void)
{
	struct paths p = { .count = 1, .quorum = 2 };

	path_begin(&p);
	reply(&p, 1, 5, 10);
	reply(&p, 1, 4, 900);
	reply(&p, 1, 4, 800);
	path_begin(&p);
	path_begin(&p);
	ok(p.path[0] == 4 * HOP + 900, "a hop is longer than any work");
}

static void test_window(void)
{
	struct paths p = { .skip = 2, .count = 3, .quorum = 1 };

	for (u32 operation = 1; operation < 10; operation++) {
		path_begin(&p);
		reply(&p, operation, 2, operation * 10);
		reply(&p, operation + 2, 2, 1);
		if (operation > 2)
			reply(&p, operation - 2, 2, 1);
	}
	ok(p.n_paths == 3 && p.path[0] == 2 * HOP + 30 && p.path[2] == 2 * HOP + 50,
	   "only the chosen operations are measured");
	ok(p.n_replies == 3, "a reply never counts for another operation");
}

int main(void)
{
	test_orders();
	test_hops();
	test_window();
	return done_testing();
}
