/* SPDX-License-Identifier: GPL-2.0 */
/*
 * How one epoch ends and the next begins: pure rules, the same for daemons and the simulator.
 *
 * A core knows of no end. Its application stops there, and no client hears of a batch above it.
 * The next epoch has new cores. They resume from a journal that promises nothing.
 */
#ifndef PBFT_CORE_BASE_EPOCH_H
#define PBFT_CORE_BASE_EPOCH_H

#include "quorum.h"

/* The voters of one of two epochs. Sets have a bit for each place in that epoch. */
struct pbft_epoch_side {
	const struct pbft_config *cfg;
	u64 ready;		/* who has said READY */
	u64 only;		/* who votes in this epoch and not in the other */
};

/* So much weight may leave at once. A correct one that has signed, and has the state, stays. */
u32 pbft_epoch_may_leave(const struct pbft_config *cfg);
/* Is that of these places no more? */
bool pbft_epoch_spares(const struct pbft_config *cfg, u64 leavers);
/* Whose last word counts at @time? @at[@count] has when each was said; 0: never. */
u64 pbft_epoch_fresh(const u64 *at, u32 count, u64 time, u64 life);
/* Whom does a quorum miss? @misses has a set for each voter, and those of @fresh count. */
u64 pbft_epoch_missed(const struct pbft_config *cfg, const u64 *misses, u64 fresh);
/* May the change become final? */
bool pbft_epoch_ready(const struct pbft_epoch_side *old, const struct pbft_epoch_side *next);
/* The last batch of the epoch, if the change became final in batch @c. No interval is 0. */
u64 pbft_epoch_end(u64 c, u32 old_l, u32 old_k, u32 new_k);
/* Do the signatures of these places close the epoch? */
bool pbft_epoch_closed(const struct pbft_config *cfg, u64 signers);

/* ---- what the application does; @end is 0 while its state knows of none ---------- */

/* May it execute or answer batch @seq, also tentatively? */
bool pbft_epoch_executes(u64 end, u64 seq);
/* May it answer a READ from the state after batch @seq? */
bool pbft_epoch_reads(u64 end, u64 seq);
/*
 * May the state after batch @target replace an undamaged one at @at? A daemon may have executed
 * up to the end before it sees the request of its core. It may have signed that state, so it
 * must keep it. The core asks for a newer one after a while.
 */
bool pbft_epoch_fetches(u64 end, u64 at, u64 target);
/* What it tells pbft_allow_logged(), if it has room up to batch @room. */
u64 pbft_epoch_room(u64 end, u64 room);

/* ---- the beginning --------------------------------------------------------------- */

/* Where an epoch begins, by the closing of the one before. */
struct pbft_epoch_start {
	struct pbft_log_head head;
	struct pbft_digest app;
	bool has_state;		/* the application has this state on record */
};

#define PBFT_EPOCH_RECORDS	3

/*
 * The first records of a replica in the epoch @id, into @out[PBFT_EPOCH_RECORDS]. Without @start
 * they say that it may have promised anything there. Return: how many.
 */
u32 pbft_epoch_records(const struct pbft_wire_id *id, const struct pbft_epoch_start *start,
		       struct pbft_out *out);

#endif /* PBFT_CORE_BASE_EPOCH_H */
