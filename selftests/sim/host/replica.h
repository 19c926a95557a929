/* SPDX-License-Identifier: GPL-2.0 */
/* The simulated host of one core: replica.c. */
#ifndef SIM_REPLICA_H
#define SIM_REPLICA_H

#include "../app/daemon.h"
#include "disk.h"
#include "core/base/frag.h"

#define OUT_MAX 32

struct sim_node {
	struct sim *sim;
	u32 id;
	bool byz, up, wiped;
	bool absent;		/* the replica's machine is running in another epoch */
	u32 incarnation;	/* number of starts */
	struct pbft_core *core;
	u64 mono;		/* local clock minus virtual time */
	s64 wall_skew;
	s64 most_ahead;		/* the largest wall_skew that its core was ever given */
	u64 paused_until;
	u64 nomem_until;
	u64 timer_at;
	bool burst_due;		/* a SIM_EV_BURST is scheduled for this replica */
	u64 storm_at;
	u32 storm;		/* timer ticks within one millisecond of storm_at */
	struct pbft_reasm *reasm;	/* reassembly of fragments, one for each sender */
	struct sim_app app;
	struct sim_disk disk;
	u32 memory;		/* number of starts at which it had lost its votes */
	u64 silent;		/* if Byzantine: replicas that it currently ignores */
	u8 key_id;		/* generation of its keys */
	/* The votes that leave at the end of this step, and the state of pbft_vote_gathers(). */
	struct pbft_out gathered[OUT_MAX];
	u32 n_gathered;
	u64 gather_until;
};

void replica_start(struct sim_node *node, bool genesis);
void replica_stop(struct sim_node *node);
/* Both functions consume the caller's reference to the buffer. */
void replica_receive(struct sim_node *node, u32 from, struct pbft_buf *buf);
void replica_send(struct sim_node *node, u32 to, struct pbft_buf *sealed);
void replica_timer(struct sim_node *node);
void replica_burst_ends(struct sim_node *node);
/* Bracket every call into the core. replica_leave() executes the outputs. */
u64 replica_enter(struct sim_node *node);
void replica_leave(struct sim_node *node);
/* Execute the outputs whose journal records are durable. */
void replica_pass(struct sim_node *node);
void replica_make(struct sim_node *node, const struct pbft_config *cfg);
/* Set the replica's wall clock to the true time plus @skew. */
void replica_set_clock(struct sim_node *node, s64 skew);
u64 replica_now(const struct sim_node *node);

#endif /* SIM_REPLICA_H */
