/* SPDX-License-Identifier: GPL-2.0 */
/* How long the disks take, and what follows from that: see disks.c. */
#ifndef PBFT_CORE_STATE_DISKS_H
#define PBFT_CORE_STATE_DISKS_H

#include "core/core.h"

struct pbft_disks {
	u64 due_since;		/* when the checkpoint after h became due */
	u64 expected;		/* how long a checkpoint is expected to take to become stable */
	u64 own_since;		/* since when our application works on a checkpoint, or 0 */
	u64 held_from;		/* meanwhile, the first batch that must wait for it */
	u64 slower_until;	/* when a disk of half the speed has written our last checkpoint */
	/* A replica other than the proposer has asked for empty batches up to this one. */
	u64 asked_until;
	u32 unasked;		/* the proposer's own empty batches in the present interval */
	u32 padded;		/* the last so many complete intervals consist mostly of those */
};

/* A replica neither proposes nor executes more than two intervals beyond its last checkpoint. */
static inline bool pbft_disks_hold(const struct pbft_disks *d, u64 seq)
{
	return unlikely(d->own_since) && seq >= d->held_from;
}

/* A proposer does not answer for the padding of its predecessor. */
static inline void pbft_disks_new_proposer(struct pbft_disks *d)
{
	d->unasked = 0;
	d->padded = 0;
}

/* The proposer leaves this time between two batches. It is 0 unless checkpoints are slow. */
u64 pbft_batch_gap(const struct pbft_core *c);

/* Is the proposer silent for longer than any disk excuses? */
bool pbft_proposer_is_silent(const struct pbft_core *c);

/*
 * Call this when c->last_committed has risen, but before c->commit_progress is set, because the
 * time since the previous commit tells padding from a heartbeat.
 */
void pbft_disks_committed(struct pbft_core *c, bool empty);
/* Call this just before c->h rises. */
void pbft_disks_stable(struct pbft_core *c);
/* Ask the application for checkpoint @seq, and note that it has reported one. */
void pbft_snapshot_ask(struct pbft_core *c, u64 seq);
void pbft_snapshot_taken(struct pbft_core *c, u64 seq);
void pbft_disks_tick(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_DISKS_H */
