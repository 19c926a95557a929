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
#define RESTS		{ .cost = 30000, .share = 5 }
#define NEGLECTS	.fault = DRAG_NEGLECT, .delay = NEVER, .hurries = true
#define DIES(when)	.fault = DRAG_DEAD, .condition = (when)
#define ONE_CLIENT	.keys = { DRAG_SILENT, DRAG_SILENT }
#define EXPENSIVE	.keys = { [DRAG_THIRD] = { .cost = 200000 } }
/* The primary answers its peers, but its proposals never arrive. */
#define WITHHOLDS	.fault = DRAG_PROPOSALS, .delay = NEVER
/* The first client has its own key and sends one request at a time, beside two busy keys. */
#define BYSTANDER	.keys = { { .burst = 1 } }, .own_keys = true, .one_id = true

#define FIRST_CLIENT	.keys = { { }, DRAG_SILENT, DRAG_SILENT }, .one_id = true

#define VICTIM		PBFT_CLIENT_ID_MIN
#define LAST		3		/* the backup that is left behind */
#define BEGIN		(3 * SEC)
#define END		(25 * SEC)
#define LINK_RETURNS	(6 * SEC)
#define CHECKPOINT	(2 * SEC)
#define TWO_CHECKPOINTS	(2 * CHECKPOINT + 50 * MS)	/* and the time of the request itself */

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

static bool role_rests(const struct pbft_core *c)
{
	const struct pbft_share *share = pbft_client_find(c, PBFT_CLIENT_ID_MIN)->key->share;

	return share && c->now < share->rests_until;
}

static bool sees_stall(const struct pbft_core *c)
{
	return c->pace.stall > SEC / 4;
}

static bool refunds(const struct pbft_core *c)
{
	return c->pace.peer[0].debt > SEC / 4 && !c->pace.stall;
}

static bool has_doubled_timeout(const struct pbft_core *c)
{
	return !c->pending && pbft_timeout(c, c->view) > SEC;
}

static bool is_in_second_view(const struct pbft_core *c)
{
	return !c->pending && c->view == 1;
}

static bool has_raised_allowance(const struct pbft_core *c)
{
	const u64 needed = min(pbft_allowance_needed(c, 0), pbft_allowance_needed(c, 1));

	return !c->pending && needed && c->pace.allowance >= needed;
}

static bool lags(const struct pbft_core *c)
{
	return c->behind_since;
}

static bool fetches(const struct pbft_core *c)
{
	return c->fetching;
}

static bool has_no_daemon(const struct pbft_core *c)
{
	return !c->bound;
}

static bool hears_no_quorum(const struct pbft_core *c)
{
	return !pbft_is_quorum(&c->voters, pbft_peers_present(c) | BIT_ULL(c->self));
}

static bool has_untimed_key(const struct pbft_core *c)
{
	return !c->pending && !pbft_client_may_blame(c, pbft_client_find(c, VICTIM));
}

/* ---- what brings those conditions about ------------------------------------ */

static void stop(struct sim *sim, u32 id, u64 time, u64 runs_for)
{
	if (sim->now > BEGIN && sim->now >= sim->nodes[id].paused_until + runs_for)
		sim->nodes[id].paused_until = sim->now + time;
}

static void stalls_often(struct sim *sim)
{
	stop(sim, 0, 900 * MS, SEC);
}

/* The primary reads its debt from a backup's memory, and spends each refund. */
static void spends_refunds(struct sim *sim)
{
	if (sim->nodes[1].core->pace.peer[0].debt < SEC / 5)
		stop(sim, 0, SEC / 5, 50 * MS);
}

static void first_is_slow(struct sim *sim)
{
	if (!sim->nodes[LAST].core->view)
		stop(sim, 0, 150 * MS, 20 * MS);
}

static void first_two_are_slow(struct sim *sim)
{
	const u64 view = sim->nodes[LAST].core->view;

	if (view < 2)
		stop(sim, view, 150 * MS, 20 * MS);
}

static void daemon_dies(struct sim *sim)
{
	if (sim->now > SEC)
		app_unbind(&sim->nodes[LAST], false);
}

/* No primary can cause this alone, so enter it into the replicas' memory. */
static void key_has_outlasted(struct sim *sim)
{
	for (u32 i = 0; sim->now > SEC && sim->now < 2 * SEC && i < sim->id.n; i++) {
		struct pbft_core *c = sim->nodes[i].core;
		struct pbft_suspicion *key = &pbft_client_find(c, VICTIM)->suspicion;

		key->views_waited = 2;
		key->outlasted = BIT_ULL(1) | BIT_ULL(2);
		key->expired = c->now;
	}
}

static u64 first_two_withhold(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	return sim->now > BEGIN && from < 2 && h->type == PBFT_PRE_PREPARE ? DRAG_DROP : 0;
}

static u64 first_withholds(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	return from ? 0 : first_two_withhold(sim, from, to, h);
}

static u64 answers_late(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	return from < sim->plan.cfg.f && h->type == PBFT_PING ? 400 * MS : 0;
}

/* The primary sends the last backup nothing, and the batches that it fetches are lost. */
static u64 leaves_behind(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	return sim->now > SEC && to == LAST && (!from || h->type == PBFT_BATCH) ? DRAG_DROP : 0;
}

/* The primary sends the last backup nothing, which has lost another peer until LINK_RETURNS. */
static u64 isolates(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	return to == LAST && (!from || (from == 1 && sim->now < LINK_RETURNS)) ? DRAG_DROP : 0;
}

/* Replica 0 lets each of its turns time out. Once the key is not timed, it sends only heartbeats. */
static u64 wears_out_timer(const struct sim *sim, u32 from, u32 to, const struct pbft_hdr *h)
{
	const struct pbft_hdr *inner = h->type == PBFT_RELAY ? h + 1 : h;
	u32 timers = 0;

	if (sim->now < BEGIN)
		return 0;
	for (u32 i = 1; i <= LAST; i++)
		timers += !has_untimed_key(sim->nodes[i].core);
	if (!timers)
		return !to && inner->type == PBFT_REQUEST ? DRAG_DROP : 0;
	return !from && h->type == PBFT_PRE_PREPARE ? DRAG_DROP : 0;
}

/* ---- primaries that must be replaced --------------------------------------- */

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

	/* These requests earn the longest rests. Two rounds of six keys and three more batches take 7.5 s. */
	{ "share: serves only the role's other keys",
	  { .keys = { RESTS }, .own_keys = true, NEGLECTS, .condition = role_rests, .begins_at = 4 * SEC },
	  9 * SEC },
	{ "share: serves only the key's other ids", { .keys = { RESTS }, NEGLECTS, .condition = role_rests },
	  8 * SEC },
	{ "share: serves only other roles",
	  { .keys = { RESTS }, .one_id = true, NEGLECTS, .condition = role_rests }, 2 * SEC },
	{ "share: only empty batches",
	  { .keys = { RESTS, DRAG_SILENT, DRAG_SILENT }, .one_id = true, PADS(DRAG_FILL, NEVER),
	    .condition = role_rests }, 4 * SEC },
	{ "share: dies", { .keys = { RESTS, DRAG_SILENT, DRAG_SILENT }, DIES(role_rests) }, 2 * SEC },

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

	{ "stall: one that never ends", { WITHHOLDS }, 2 * SEC },
	{ "stall: one after the other", { .fault = DRAG_STOPS, .delay = 900 * MS, .runs_for = SEC }, 3 * SEC },
	{ "stall: dies", { .script = stalls_often, DIES(sees_stall) }, SEC },

	{ "refund: late for an eighth of the time",
	  { .fault = DRAG_STOPS, .delay = 200 * MS, .runs_for = 1400 * MS }, 10 * SEC },
	{ "refund: dies", { .script = spends_refunds, DIES(refunds) }, 2 * SEC },

	{ "doubled timeout: orders nothing",
	  { .n = 7, .link = first_two_withhold, WITHHOLDS, .condition = has_doubled_timeout,
	    .in_view = 1 }, 3 * SEC },
	{ "doubled timeout: serves just in time",
	  { .n = 7, .link = first_withholds, .fault = DRAG_INTAKE, .delay = 1500 * MS,
	    .condition = has_doubled_timeout, .in_view = 1 }, 4 * SEC },
	{ "doubled timeout: dies",
	  { .n = 7, .link = first_two_withhold, DIES(has_doubled_timeout), .in_view = 1 }, 3 * SEC },

	{ "allowance: answers late",
	  { .n = 7, .link = answers_late, .fault = DRAG_INTAKE, .delay = 100 * MS, .begins_at = 600 * MS },
	  2 * SEC },
	{ "allowance: follows a replaced accomplice",
	  { .n = 7, .script = first_is_slow, .fault = DRAG_INTAKE, .delay = 100 * MS,
	    .condition = is_in_second_view, .in_view = 1 }, 2 * SEC },
	{ "allowance: serves only others",
	  { .script = first_two_are_slow, .fault = DRAG_NEGLECT, .delay = NEVER,
	    .condition = has_raised_allowance, .in_view = 2, .faulty = 4, .witness = LAST }, 2 * SEC },
	{ "allowance: dies",
	  { .script = first_two_are_slow, DIES(has_raised_allowance), .in_view = 2, .faulty = 4,
	    .witness = LAST }, 3 * SEC },

	{ "lagging: serves only others",
	  { .link = leaves_behind, NEGLECTS, .condition = lags, .witness = LAST }, 2 * SEC },
	{ "lagging: dies", { .link = leaves_behind, DIES(lags), .witness = LAST }, 2 * SEC },
	{ "fetching: serves only others",
	  { .link = leaves_behind, NEGLECTS, .condition = fetches, .witness = LAST }, 2 * SEC },
	{ "fetching: dies", { .link = leaves_behind, DIES(fetches), .witness = LAST }, 2 * SEC },
	{ "no daemon: serves only others",
	  { .script = daemon_dies, NEGLECTS, .condition = has_no_daemon, .witness = LAST }, 2 * SEC },
	{ "no daemon: dies", { .script = daemon_dies, DIES(has_no_daemon), .witness = LAST }, 2 * SEC },

	/* Until the link returns, the correct replicas are no quorum. */
	{ "no quorum: serves only others",
	  { .link = isolates, NEGLECTS, .condition = hears_no_quorum, .witness = LAST },
	  LINK_RETURNS - BEGIN + SEC },
	{ "no quorum: dies", { .link = isolates, DIES(hears_no_quorum), .witness = LAST },
	  LINK_RETURNS - BEGIN + SEC },

	/* Only the missing heartbeats show it. */
	{ "untimed key: dies",
	  { FIRST_CLIENT, .script = key_has_outlasted, DIES(has_untimed_key) }, 3 * SEC },
};

static struct drag_result run(struct drag_setup setup, bool init)
{
	setup.init = init;
	setup.hop = 3 * MS;
	setup.begins_at = setup.begins_at ?: BEGIN;
	setup.until = setup.until ?: END;
	return drag_run(&setup);
}

static const char *sizes(bool init)
{
	return init ? "init" : "genconf";
}

static void check_replaced(struct excuse_case c, bool init)
{
	struct drag_result res;

	c.setup.until_change = true;
	res = run(c.setup, init);
	printf("# %s, %s: the fault began at %llu ms, the view ended %llu ms later\n", c.name,
	       sizes(init), llu(res.began / MS), llu(res.first_change / MS));
	ok(res.first_change && res.first_change <= c.bound, "%s, %s: the primary is replaced within %llu s",
	   c.name, sizes(init), llu(c.bound / SEC));
}

/* ---- primaries that may stay, but take only so much ------------------------ */

static void orders_singly(struct sim *sim)
{
	sim->nodes[0].core->cfg.batch_max = 1;
}

/* The last faulty replica asks its peers for as many empty batches as they will accept. */
static void asks_for_padding(struct sim *sim)
{
	const u32 from = sim->plan.cfg.f - 1;
	const struct pbft_core *c = sim->nodes[LAST].core;
	static u64 asked_at;
	struct pbft_rejoin m = { };

	if (sim->now - asked_at < 20 * MS)
		return;
	asked_at = sim->now;
	pbft_wire_header(&m.hdr, &sim->id, PBFT_REJOIN, sizeof(m), from, c->view, c->h + 2 * c->cfg.l);
	for (u32 i = 0; i < sim->id.n; i++)
		if (i != from)
			net_send(sim, from, i, auth_seal(sim, &m, from, i));
}

/* The first client never waits for more than @bound. It does for a quarter of that, or the attack has failed. */
static const struct excuse_case limits[] = {
	{ "limit: fills the window with its own requests",
	  { BYSTANDER, .commit = BACKUPS(CHECKPOINT), .outstanding = 32, .script = orders_singly,
	    PADS(DRAG_NO_PADDING, 1) }, TWO_CHECKPOINTS },
	{ "limit: an accomplice asks for its padding",
	  { .n = 7, FIRST_CLIENT, .commit = BACKUPS(CHECKPOINT), .script = asks_for_padding, PADS(DRAG_FILL, 1) },
	  TWO_CHECKPOINTS },
	{ "limit: with Turn, asks for its own padding",
	  { .turn = 2, FIRST_CLIENT, .commit = BACKUPS(CHECKPOINT), .script = asks_for_padding,
	    PADS(DRAG_FILL, 1) }, TWO_CHECKPOINTS },
	/* One turn times out, and then the view in which the same replica is the primary. */
	{ "untimed key: lets each of its turns time out",
	  { .turn = 1, FIRST_CLIENT, .link = wears_out_timer, .until = 2 * END }, 4 * SEC },
};

static void check_limit(struct excuse_case c, bool init)
{
	const struct drag_result res = run(c.setup, init);

	printf("# %s, %s: the longest wait was %llu ms, with %llu view changes\n", c.name, sizes(init),
	       llu(res.first.longest / MS), llu(res.views));
	ok(res.first.longest <= c.bound && res.first.longest >= c.bound / 4,
	   "%s, %s: no request waits for more than %llu ms", c.name, sizes(init), llu(c.bound / MS));
}

/* A stall is late only after its grace period, so the clients lose a little more than a seventeenth. */
static void check_refunds(bool init)
{
	const struct drag_setup usual = { FIRST_CLIENT, .from = END / 4 };
	struct drag_setup late = usual;
	struct drag_result res;
	double left;

	late.script = spends_refunds;
	res = run(late, init);
	left = res.all.rate / run(usual, init).all.rate;
	ok(!res.views && left > 0.9 && left < 16.0 / 17,
	   "refund: spends each, %s: %.1f percent of the throughput are left", sizes(init), 100 * left);
}

int main(int argc, char **argv)
{
	const char *text = argc > 1 ? argv[1] : "";

	for (int init = 1; init >= 0; init--) {
		for (u32 i = 0; i < ARRAY_SIZE(cases); i++)
			if (strstr(cases[i].name, text))
				check_replaced(cases[i], init);
		for (u32 i = 0; i < ARRAY_SIZE(limits); i++)
			if (strstr(limits[i].name, text))
				check_limit(limits[i], init);
		if (strstr("refund: spends each", text))
			check_refunds(init);
	}
	return done_testing();
}
