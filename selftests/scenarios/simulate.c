// SPDX-License-Identifier: GPL-2.0
/*
 * Runs a simulator seed as a scenario, in the form that pbft-sim --shrink prints. The seed
 * determines the run, so any change to the simulator's use of random numbers gives a different
 * one.
 */
#include <stdlib.h>
#include "scenario.h"

#define TAIL 40

static void print_line(const char *line)
{
	scene_print("%s\n", line);
}

/*
 * simulate SEED [replicas=] [clients=] [ops=] [until=ms] [without=F,...] [benign|honest-clients]
 * [quick]: the arguments mean the same as the options of pbft-sim.
 */
const char *cmd_simulate(char **args, u32 count)
{
	struct sim_options opt = {
		.faults = SIM_F_ALL,
		.n = arg_number(args, count, "replicas", 0),
		.clients = arg_number(args, count, "clients", 0),
		.ops = arg_number(args, count, "ops", 0),
		.until = arg_number(args, count, "until", 0),
		.byzantine = !arg_flag(args, count, "benign"),
		.byz_clients = !arg_flag(args, count, "benign") &&
			       !arg_flag(args, count, "honest-clients"),
		.short_run = arg_flag(args, count, "quick"),
	};
	const char *without = arg_value(args, count, "without");
	struct sim_plan plan;
	struct sim *sim;
	char *end;
	u64 seed;

	if (!count)
		return "simulate takes a seed";
	seed = strtoull(args[0], &end, 0);
	if (*end)
		return "simulate: a seed is a number";
	if (opt.n > 63 || opt.clients > SIM_CLIENTS_MAX)
		return "simulate: so many there cannot be";
	if (without && feature_parse(without, &opt.without))
		return "simulate without=: no such feature, see pbft-sim --features";
	scene_end();	/* only one cluster can exist at a time */
	sim = calloc(1, sizeof(*sim));
	sim_plan(&plan, seed, &opt);
	sim->tracing = true;
	sim_init(sim, seed, &plan);
	sim_run(sim);
	if (sim_failed(sim))
		trace_ring_each(sim, TAIL, print_line);
	else if (sim->stats->changes)
		scene_print("clean, changes of members: %u\n", (u32)sim->stats->changes);
	else
		scene_print("clean\n");
	sim_free(sim);
	free(sim);
	return NULL;
}
