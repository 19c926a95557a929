// SPDX-License-Identifier: GPL-2.0
/*
 * Moves the Byzantine role between replicas. A Byzantine replica is repaired: it restarts without
 * journal or state, and is correct from then on. Once its votes have expired, another replica turns
 * Byzantine, or the same one again. At most f replicas are Byzantine at a time, and false votes
 * from different periods must never count together.
 *
 * A repaired replica may get new keys, so that its peers reject replays of its old messages. If it
 * keeps its keys, the simulator does not replay those messages.
 */
#include "../sim.h"

/* The time until the votes of a repaired replica have expired everywhere. */
static u64 grace(const struct sim *sim)
{
	return sim->plan.cfg.t_max + 4 * sim->plan.cfg.t_base;
}

static void check_back(struct sim *sim)
{
	sim_event_add(sim, sim->now + prng_range(&sim->rng_turn, sim->plan.cfg.t_base / 2,
						 4 * sim->plan.cfg.t_base), SIM_EV_TURN, 0);
}

static u32 choose(struct sim *sim, u64 set)
{
	u32 skip = prng_below(&sim->rng_turn, hweight64(set));

	while (skip--)
		set &= set - 1;
	return __ffs64(set);
}

static void repair(struct sim *sim, struct sim_node *node)
{
	trace(sim, "chaos: %s is repaired", trace_end(node->id));
	sim->stats->repaired++;
	replica_stop(node);
	node->byz = false;
	node->absent = false;
	disk_free(node);
	disk_init(node);
	app_reset(node, true);
	sim->votes_lost |= 1ull << node->id;
	sim->crashed_ever |= 1ull << node->id;
	if (prng_chance(&sim->rng_turn, 500000))
		node->key_id++;
	else
		net_forget(sim, node->id);
	replica_start(node, false);
	/* The replica stays in plan.byz, and so counts against f, until turn_act() removes it. */
	sim->turn_from = node->id + 1;
	sim->turn_at = sim->now;
}

/*
 * Could any replica still count the votes that the repaired replica sent while it was Byzantine? A
 * paused machine receives those votes only when it resumes, so they expire later there.
 */
static bool votes_count(const struct sim *sim)
{
	u64 last = sim->turn_at;
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		last = max(last, sim->nodes[i].paused_until);
	return sim->now < last + grace(sim);
}

/*
 * Return the replicas that may turn Byzantine. A candidate is up, has an intact journal and state,
 * and would not raise the number of faulty replicas above f.
 */
static u64 candidates(const struct sim *sim)
{
	u64 bad = sim->plan.byz | sim->votes_lost | sim->corrupt | sim->rolled_back, set = 0;
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		if (sim->nodes[i].up && !(bad >> i & 1) && mode_survives(&sim->plan, bad | BIT_ULL(i)))
			set |= 1ull << i;
	return set;
}

static void turn(struct sim *sim, struct sim_node *node)
{
	trace(sim, "chaos: %s is faulty now", trace_end(node->id));
	sim->stats->turns++;
	node->byz = true;
	sim->plan.byz |= 1ull << node->id;
	sim->byz_ever |= sim->plan.byz;
	checker_turned(sim);
	sim_event_add(sim, sim->now + 1, SIM_EV_BYZ, node->id);
}

void turn_act(struct sim *sim)
{
	u64 set;

	if (sim->phase != SIM_CHAOS || !sim->plan.turns)
		return;
	check_back(sim);
	if (sim->turn_from) {
		u64 was = 1ull << (sim->turn_from - 1);

		if (votes_count(sim) || sim->votes_lost & was)
			return;
		sim->plan.byz &= ~was;
		sim->turn_from = 0;
		sim->turn_wanted = true;
	}
	if (sim->turn_wanted) {
		set = candidates(sim);
		if (!set)
			return;
		turn(sim, &sim->nodes[choose(sim, set)]);
		sim->turn_wanted = false;
		return;
	}
	if (prng_chance(&sim->rng_turn, 300000))
		repair(sim, &sim->nodes[choose(sim, sim->plan.byz)]);
}

void turn_begin(struct sim *sim)
{
	if (sim->plan.turns && sim->plan.byz && !sim->no_wipe)
		check_back(sim);
}
