/* SPDX-License-Identifier: GPL-2.0 */
/* Clusters with weights, or that only crash: modes.c. */
#ifndef SIM_MODES_H
#define SIM_MODES_H

#include "core/base/quorum.h"
#include "prng.h"

struct sim_options;
struct sim_plan;

u32 mode_weight(const struct pbft_config *cfg, u64 set);
u32 mode_byzantine(const struct pbft_config *cfg);		/* the weight that may lie */
bool mode_quorum(const struct pbft_config *cfg, u64 set);
/* Does the cluster claim to survive these, beside those that die for good? */
bool mode_survives(const struct sim_plan *p, u64 faulty);
/* @set and random others, until none more fits into the weight @most. */
u64 mode_fill(const struct pbft_config *cfg, struct prng *r, u64 set, u32 most);
/* Random weights, and the faults that they allow. */
void mode_weigh(struct pbft_config *cfg, struct prng *r);
void mode_plan(struct sim_plan *p, u64 seed, const struct sim_options *opt);
void mode_print(const struct sim_plan *p);

#endif /* SIM_MODES_H */
