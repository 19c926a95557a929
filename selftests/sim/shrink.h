/* SPDX-License-Identifier: GPL-2.0 */
/* Minimizing a failing run, and printing the command that reproduces it. */
#ifndef SIM_SHRINK_H
#define SIM_SHRINK_H

#include "sim.h"

/* Reduce *@opt as far as the same violation still occurs. Return: the number of runs used. */
u32 shrink(struct sim_options *opt, u64 seed, const char *violation);
void shrink_command(const struct sim_options *opt, u64 seed);
/* Print the run as the start of a file for selftests/scenarios. The transcript follows. */
void shrink_scenario(const struct sim_options *opt, u64 seed);

#endif /* SIM_SHRINK_H */
