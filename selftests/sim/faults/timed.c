// SPDX-License-Identifier: GPL-2.0
/*
 * Faults timed to protocol events. When a replica has just prepared, committed, made a
 * checkpoint stable or entered a view, the network around it is sometimes cut at that instant,
 * because random timing rarely hits the few microseconds that decide a view change. Power cuts
 * are likewise timed to each step of a journal flush.
 */
#include "internal.h"
#include "../sim.h"

static const u32 odds[] = {		/* chance in ppm of a network cut, by protocol event */
	[SIM_AT_PREPARED] = 8000,
	[SIM_AT_COMMITTED] = 8000,
	[SIM_AT_STABLE] = 20000,
	[SIM_AT_NEW_VIEW] = 150000,
};

static const char * const names[] = { "prepared", "committed", "stable", "new view" };

static bool anything_cut(const struct sim *sim)
{
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		if (sim->net.cut[i])
			return true;
	return false;
}

/* Drop everything that @who sends. */
static void mute(struct sim *sim, u32 who)
{
	sim->net.cut[who] = ~0ull;
}

/* Drop everything that is sent to @who. */
static void drop_inbound(struct sim *sim, u32 who)
{
	u32 i;

	for (i = 0; i < SIM_ENDS_MAX; i++)
		sim->net.cut[i] |= 1ull << who;
}

/* Let replicas send only to @who, so that the others receive nothing from any replica. */
static void send_only_to(struct sim *sim, u32 who)
{
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		sim->net.cut[i] = ~(1ull << who);
}

void fault_at(struct sim_node *node, enum sim_moment what)
{
	struct sim *sim = node->sim;
	struct prng *r = &sim->rng_aim;
	u32 primary = node->core->proposer;

	if (sim->phase != SIM_CHAOS || !(sim->plan.faults >> (SIM_F_AT_PREPARED + what) & 1) ||
	    !prng_chance(r, odds[what]) || anything_cut(sim))
		return;
	switch (prng_below(r, 6)) {
	case 0:
		mute(sim, node->id);
		drop_inbound(sim, node->id);
		break;
	case 1:
		mute(sim, node->id);
		break;
	case 2:
		drop_inbound(sim, node->id);
		break;
	case 3:
		send_only_to(sim, node->id);
		break;
	case 4:
		mute(sim, primary);
		drop_inbound(sim, primary);
		break;
	case 5:			/* drop packets from @node, and packets to a random replica */
		mute(sim, node->id);
		drop_inbound(sim, prng_below(r, sim->id.n));
		break;
	}
	trace(sim, "chaos: cut around %s, %s", trace_end(node->id), names[what]);
	sim_event_add(sim, sim->now + prng_range(r, MS, 6 * sim->plan.cfg.t_base),
		      SIM_EV_REPAIR, 0)->arg = SIM_F_PARTITION;
}

bool fault_at_flush(struct sim_node *node, const char *when)
{
	struct sim *sim = node->sim;

	/*
	 * Do not cut the power before the replica's first journal record is durable, because a real
	 * host would not have sent anything yet.
	 */
	if (node->byz || !node->disk.durable.journal.synced || !chaos_may_cut(sim) ||
	    !prng_chance(&sim->rng_flush, sim->plan.flush_cut_ppm))
		return false;
	trace(sim, "chaos: the power of %s fails %s", trace_end(node->id), when);
	sim->stats->flush_cuts++;
	if (sim->plan.faults >> SIM_F_BLACKOUT & 1 && prng_chance(&sim->rng_flush, 300000))
		chaos_blackout(sim);
	else
		chaos_cut(node);
	return true;
}
