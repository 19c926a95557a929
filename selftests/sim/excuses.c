// SPDX-License-Identifier: GPL-2.0
/*
 * pbft-sim-excuses checks that a primary gains nothing from the rules that excuse it
 * (Documentation/internals/slow-proposers.rst, "Excuses"). For each rule, one primary provokes its
 * condition for ever, and another dies while the condition holds. Every case runs with the sizes
 * of pbftctl init and with those of genconf. Time is simulated, and Timeout is one second.
 *
 * usage: pbft-sim-excuses [TEXT]	check the cases whose names contain TEXT, and print TAP
 */
#include <stdio.h>
#include "../unit/tap.h"
#include "internal.h"
#include "drag.h"

#define BACKUPS(time)	{ 0, time, time, time }
#define ALL(time)	{ time, time, time, time }
#define NEVER		(1000 * SEC)
/* The primary takes up each request after @time, and fills the log as @how says. */
#define PADS(how, time)	.fault = DRAG_INTAKE, .delay = (time), .padding = (how), .hurries = true
/* The primary serves all but one client, as fast as it can. */
#define NEGLECTS	.fault = DRAG_NEGLECT, .delay = NEVER, .hurries = true
#define DIES(when)	.fault = DRAG_DEAD, .condition = (when)
#define ONE_CLIENT	.keys = { DRAG_SILENT, DRAG_SILENT }
#define EXPENSIVE	.keys = { [DRAG_THIRD] = { .cost = 200000 } }

/* ---- the conditions of the rules, at a correct backup ---------------------- */

static bool executes(const struct pbft_core *c)
{
	return c->executed.seq < c->delivered.seq && c->pace.credit > SEC / 4;
}

static bool has_credit(const struct pbft_core *c)
{
	return c->pace.credit > c->pace.allowance;
}

static bool has_long_credit(const struct pbft_core *c)
{
	return c->pace.credit > SEC / 4;
}

static bool writes_checkpoint(const struct pbft_core *c)
{
	return c->disks.own_since && !pbft_within(c, c->disks.own_since, SEC / 4);
}

static bool has_full_window(const struct pbft_core *c)
{
	return c->last_committed >= pbft_high(c);
}

static bool awaits_slower_disk(const struct pbft_core *c)
{
	return c->now < c->disks.slower_until && c->last_committed % c->cfg.k == 0;
}

static bool expects_gaps(const struct pbft_core *c)
{
	return pbft_batch_gap(c);
}

static bool holds_key(const struct pbft_core *c)
{
	return pbft_key_may_be_held(c, pbft_client_find(c, PBFT_CLIENT_ID_MIN)->key);
}

/* The primary must be replaced within @bound, and not before its fault has begun. */
static const struct excuse_case {
	const char *name;
	struct drag_setup setup;
	u64 bound;
} cases[] = {
	{ "execution: serves only others", { EXPENSIVE, NEGLECTS, .condition = executes }, 4 * SEC },
	{ "execution: only empty batches",
	  { .execution = 20 * MS, PADS(DRAG_FILL, NEVER) }, 4 * SEC },
	{ "execution: dies", { EXPENSIVE, DIES(executes) }, 5 * SEC },

	{ "full batches: serves only others",
	  { .batch_max = 1, .outstanding = 4, NEGLECTS, .condition = has_credit }, 4 * SEC },
	{ "full batches: dies", { .batch_max = 1, .outstanding = 4, DIES(has_credit) }, 5 * SEC },

	{ "held key: serves only others",
	  { .keys = { { .cost = 20000 } }, NEGLECTS, .condition = holds_key }, 4 * SEC },
	{ "held key: only empty batches",
	  { .keys = { { .cost = 20000 } }, PADS(DRAG_FILL, NEVER), .condition = holds_key }, 4 * SEC },
	{ "held key: dies", { .keys = { { .cost = 20000 } }, DIES(holds_key) }, 5 * SEC },

	{ "flush: only empty batches",
	  { .flush = 300 * MS, PADS(DRAG_FILL, NEVER), .condition = has_long_credit }, 4 * SEC },
	{ "flush: a few empty batches",
	  { .flush = 300 * MS, PADS(DRAG_DRIP, NEVER), .condition = has_long_credit }, 4 * SEC },
	{ "flush: dies", { .flush = 300 * MS, DIES(has_long_credit) }, 5 * SEC },

	{ "checkpoint: only empty batches",
	  { .commit = BACKUPS(SEC / 2), PADS(DRAG_FILL, NEVER) }, 4 * SEC },
	{ "checkpoint: only empty batches, on quick disks",
	  { .commit = BACKUPS(100 * MS), PADS(DRAG_FILL, NEVER) }, 4 * SEC },
	{ "checkpoint: a few empty batches",
	  { .commit = BACKUPS(30 * SEC), PADS(DRAG_DRIP, NEVER), .condition = writes_checkpoint,
	    ONE_CLIENT, .begins_at = MS }, 4 * SEC },
	{ "checkpoint: serves just in time",
	  { .commit = BACKUPS(SEC / 2), PADS(DRAG_FILL, 700 * MS) }, 4 * SEC },
	/* This one serves its clients after each checkpoint, and the first is excused. */
	{ "checkpoint: idles during each",
	  { .commit = BACKUPS(SEC), PADS(DRAG_TO_CHECKPOINT, 1), ONE_CLIENT }, 6 * SEC },
	{ "checkpoint: answers, but orders nothing",
	  { .commit = BACKUPS(30 * SEC), .fault = DRAG_PROPOSALS, .delay = NEVER, .hurries = true,
	    .condition = writes_checkpoint, ONE_CLIENT, .begins_at = MS }, 5 * SEC },
	{ "checkpoint: dies", { .commit = ALL(30 * SEC), DIES(writes_checkpoint), .begins_at = MS }, 5 * SEC },

	{ "two checkpoints: only empty batches",
	  { .commit = BACKUPS(30 * SEC), PADS(DRAG_FILL, NEVER), .begins_at = MS }, 4 * SEC },
	{ "two checkpoints: serves whenever the window opens",
	  { .commit = BACKUPS(SEC), PADS(DRAG_FILL, 1), ONE_CLIENT }, 4 * SEC },
	{ "two checkpoints: serves only others",
	  { .commit = BACKUPS(2 * SEC), NEGLECTS }, 4 * SEC },
	{ "two checkpoints: dies",
	  { .commit = ALL(30 * SEC), DIES(pbft_two_are_unstable), .begins_at = MS }, 5 * SEC },
	{ "full window: dies",
	  { .commit = BACKUPS(30 * SEC), .batch_max = 1, .outstanding = 32, .hurries = true,
	    DIES(has_full_window), .begins_at = MS }, 5 * SEC },

	{ "slower disk: only empty batches",
	  { .commit = BACKUPS(2 * SEC), PADS(DRAG_TO_CHECKPOINT, NEVER),
	    .condition = awaits_slower_disk }, 4 * SEC },
	{ "slower disk: dies", { .commit = ALL(4 * SEC), DIES(awaits_slower_disk) }, 5 * SEC },

	{ "gaps: a few empty batches",
	  { .commit = ALL(8 * SEC), PADS(DRAG_DRIP, NEVER), .condition = expects_gaps }, 4 * SEC },
	{ "gaps: serves only others",
	  { .commit = ALL(8 * SEC), .fault = DRAG_NEGLECT, .delay = NEVER, .condition = expects_gaps },
	  4 * SEC },
	{ "gaps: dies", { .commit = ALL(8 * SEC), DIES(expects_gaps) }, 5 * SEC },
};

static void check(struct excuse_case c, bool init)
{
	const char *sizes = init ? "init" : "genconf";
	struct drag_result res;

	c.setup.init = init;
	c.setup.hop = 3 * MS;
	c.setup.begins_at = c.setup.begins_at ?: 3 * SEC;
	c.setup.until = 25 * SEC;
	c.setup.until_change = true;
	res = drag_run(&c.setup);
	printf("# %s, %s: the fault began at %llu ms, the view ended %llu ms later\n", c.name, sizes,
	       llu(res.began / MS), llu(res.first_change / MS));
	ok(res.first_change && res.first_change <= c.bound, "%s, %s: the primary is replaced within %llu s",
	   c.name, sizes, llu(c.bound / SEC));
}

int main(int argc, char **argv)
{
	for (const struct excuse_case *c = cases; c < cases + ARRAY_SIZE(cases); c++) {
		if (argc > 1 && !strstr(c->name, argv[1]))
			continue;
		check(*c, true);
		check(*c, false);
	}
	return done_testing();
}
