/* SPDX-License-Identifier: GPL-2.0 */
/* Clusters with weights or the crash model: modes.c. */
#ifndef SIM_MODES_H
#define SIM_MODES_H

#include "core/base/quorum.h"
#include "prng.h"

struct sim_options;
struct sim_plan;

u32 mode_weight(const struct pbft_config *cfg, u64 set);
/* Return the total weight of replicas that may be Byzantine: f, or 0 in the crash model. */
u32 mode_byzantine(const struct pbft_config *cfg);
bool mode_quorum(const struct pbft_config *cfg, u64 set);
/* Is the cluster meant to tolerate these faults, in addition to the replicas that die for good? */
bool mode_survives(const struct sim_plan *p, u64 faulty);
/* Extend @set with random replicas until no more fit into the weight @most. */
u64 mode_fill(const struct pbft_config *cfg, struct prng *r, u64 set, u32 most);
/* Give the replicas random weights, and set f to the default for those weights. */
void mode_weigh(struct pbft_config *cfg, struct prng *r);
void mode_plan(struct sim_plan *p, u64 seed, const struct sim_options *opt);
void mode_print(const struct sim_plan *p);

#endif /* SIM_MODES_H */
