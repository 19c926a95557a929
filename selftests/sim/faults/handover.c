// SPDX-License-Identifier: GPL-2.0
/*
 * Planned hand-overs of the primary's role, at random times. Any replica, even a Byzantine one, may
 * step down or announce that it will stop, and it need not stop afterwards. Sometimes a replica
 * instead requests a checkpoint, as it does when an operator saves a snapshot.
 */
#include "../sim.h"

void handover_plan(struct sim *sim)
{
	if (sim->plan.handover_every)
		sim_event_add(sim, sim->now + prng_range(&sim->rng_handover, 1,
							 2 * sim->plan.handover_every),
			      SIM_EV_HANDOVER, 0);
}

void handover_act(struct sim *sim)
{
	struct prng *r = &sim->rng_handover;
	struct sim_node *node = &sim->nodes[prng_below(r, sim->id.n)];
	bool leaving = prng_chance(r, 600000);
	struct pbft_status st;

	if (sim->phase != SIM_CHAOS)
		return;
	handover_plan(sim);
	if (node->up && prng_chance(r, 600000)) {
		pbft_status_get(node->core, &st);
		node = &sim->nodes[st.primary];
	}
	if (!node->up || node->paused_until > sim->now)
		return;
	if (prng_chance(r, 200000)) {
		trace(sim, "chaos: %s asks for a checkpoint", trace_end(node->id));
		pbft_force_checkpoint(node->core, replica_enter(node));
		replica_leave(node);
		return;
	}
	trace(sim, "chaos: %s %s", trace_end(node->id), leaving ? "is leaving" : "steps down");
	pbft_step_down(node->core, replica_enter(node), leaving);
	replica_leave(node);
	if (leaving && node->up && !node->byz && node->disk.on && chaos_may_cut(sim) &&
	    prng_chance(r, 500000))
		sim_event_add(sim, sim->now + prng_range(r, 1, sim->plan.cfg.t_base / 4),
			      SIM_EV_HANDOVER_STOP, node->id);
}

void handover_stop(struct sim_node *node)
{
	if (node->up && !node->byz && node->disk.on && chaos_may_cut(node->sim))
		chaos_cut(node);
}
