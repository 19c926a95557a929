// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-sim-disks checks that slow disks only slow a cluster down, and that a faulty primary cannot
 * hide behind them. Time is simulated and the seed is fixed. Timeout is one second.
 *
 * usage: pbft-sim-disks [TEXT]	check the cases whose names contain TEXT, and print TAP
 */
#include <stdio.h>
#include "../unit/tap.h"
#include "drag.h"

#define ALL(time)	{ time, time, time, time }

/* No view changes in these cases, and after the first 15 seconds no request waits for @longest. */
static const struct slow_case {
	const char *name;
	struct drag_setup setup;
	u64 longest;
} slow[] = {
	{ "steady disks", { .commit = ALL(4 * SEC) }, SEC / 4 },
	{ "alternating disks", { .commit = ALL(4 * SEC), .commit_percent = { 7, 100 } }, SEC / 4 },
	{ "two slow backups", { .commit = { 0, 4 * SEC, 0, 4 * SEC } }, SEC / 4 },
	{ "a fast majority of backups", { .commit = { 4 * SEC, 4 * SEC } }, SEC / 4 },
	{ "a fast majority nearby", { .commit = { 6 * SEC, 6 * SEC }, .hop = MS }, SEC / 2 },
	{ "a slower primary, often", { .commit = { 1900 * MS, SEC, SEC, SEC } }, SEC },
	{ "a slower primary", { .commit = { 7 * SEC, 4 * SEC, 4 * SEC, 4 * SEC } }, 2 * SEC },
	{ "a shared disk", { .commit = ALL(2 * SEC), .shared_disk = true }, 3 * SEC },
	{ "checkpoints that all ask for", { .commit = ALL(2 * SEC), .checkpoints_by = 0xf }, 3 * SEC },
	{ "checkpoints that a backup asks for", { .commit = ALL(2 * SEC), .checkpoints_by = 8 }, 3 * SEC },
	{ "checkpoints that the primary asks for", { .commit = ALL(2 * SEC), .checkpoints_by = 1 }, 3 * SEC },
	{ "checkpoints that all ask for on one disk",
	  { .commit = ALL(2 * SEC), .shared_disk = true, .checkpoints_by = 0xf }, 5 * SEC },
	{ "a backup of the primary on one disk",
	  { .commit = ALL(2 * SEC), .shared_disk = true, .checkpoints_by = 1,
	    .checkpoints_every = 7100 * MS, .keys = { DRAG_SILENT, DRAG_SILENT } }, 5 * SEC },
	{ "heartbeats within a gap", { .commit = ALL(4 * SEC), .heartbeat = 20 * MS }, 4 * SEC },
	{ "stalling journals",
	  { .fault = DRAG_ALL_DISKS, .delay = 1500 * MS, .flush = 25 * MS }, 2 * SEC },
};

/* The fault begins after ten seconds, and the primary must be replaced within @longest. */
static const struct slow_case faulty[] = {
	{ "a neglected client",
	  { .commit = ALL(2 * SEC), .fault = DRAG_NEGLECT, .delay = 3 * SEC }, 2 * SEC },
	{ "late proposals",
	  { .commit = ALL(2 * SEC), .fault = DRAG_PROPOSALS, .delay = 450 * MS }, 4 * SEC },
	{ "a disk of a tenth of the speed", { .commit = { 40 * SEC, 4 * SEC, 4 * SEC, 4 * SEC } }, 4 * SEC },
	{ "a dead primary", { .commit = ALL(8 * SEC), .fault = DRAG_DEAD }, 5 * SEC },
	{ "late proposals beside one slow disk",
	  { .commit = { [3] = 8 * SEC }, .fault = DRAG_PROPOSALS, .delay = 450 * MS }, 1500 * MS },
	{ "late proposals beside ordinary disks",
	  { .commit = ALL(120 * MS), .fault = DRAG_PROPOSALS, .delay = 15 * MS, .hop = MS }, 1500 * MS },
};

/* These cost no throughput, and no request waits more than twice as long as usual. */
static const struct slow_case harmless[] = {
	{ "quick checkpoints", { .commit = ALL(150 * MS) }, 0 },
	{ "one slow backup", { .commit = { [1] = 2 * SEC } }, 0 },
};

static bool init;	/* each case runs with the sizes of pbftctl init, and with those of genconf */

static struct drag_result run(struct slow_case c, u64 from, u64 until)
{
	struct drag_result res;

	c.setup.hop = c.setup.hop ?: 3 * MS;
	c.setup.init = init;
	c.setup.from = from;
	c.setup.until = until;
	res = drag_run(&c.setup);
	printf("# %s: %.0f op/s, the longest wait %llu ms, %llu view changes, the first after %llu ms\n",
	       c.name, res.all.rate, llu(res.all.longest / MS), llu(res.views),
	       llu(res.first_change / MS));
	return res;
}

static void check_slow(struct slow_case c)
{
	const struct drag_result res = run(c, 15 * SEC, 30 * SEC);

	ok(!res.views && res.all.longest < c.longest, "%s: no view change, and no wait of %llu ms",
	   c.name, llu(c.longest / MS));
}

static void check_faulty(struct slow_case c)
{
	struct drag_result res;

	c.setup.begins_at = 10 * SEC;
	res = run(c, 0, c.setup.begins_at + c.longest);
	ok(res.views == 1 && res.first_change, "%s: the primary is replaced within %llu ms", c.name,
	   llu(c.longest / MS));
}

static void check_harmless(struct slow_case c)
{
	const struct slow_case none = { .name = "no disks", .setup.hop = c.setup.hop };
	const struct drag_result res = run(c, 3 * SEC, 6 * SEC);
	const struct drag_result usual = run(none, 3 * SEC, 6 * SEC);

	ok(!res.views && res.all.rate >= 0.99 * usual.all.rate &&
	   res.all.longest <= 2 * usual.all.longest, "%s: the cluster keeps its speed", c.name);
}

static void check_all(const struct slow_case *c, u32 count, const char *text,
		      void (*check)(struct slow_case c))
{
	for (; count--; c++)
		if (strstr(c->name, text))
			check(*c);
}

int main(int argc, char **argv)
{
	const char *text = argc > 1 ? argv[1] : "";

	for (int round = 0; round < 2; round++) {
		init = round;
		printf("# the sizes of pbftctl %s\n", init ? "init" : "genconf");
		check_all(slow, ARRAY_SIZE(slow), text, check_slow);
		check_all(faulty, ARRAY_SIZE(faulty), text, check_faulty);
		check_all(harmless, ARRAY_SIZE(harmless), text, check_harmless);
	}
	return done_testing();
}
