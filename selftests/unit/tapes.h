/* SPDX-License-Identifier: GPL-2.0 */
/* A tape holds the records of a core, as a journal would, for replay into another core. */
#ifndef PBFT_TEST_TAPES_H
#define PBFT_TEST_TAPES_H

#include "core-peers.h"

#define TAPE_MAX	128

struct tape {
	struct pbft_record rec[TAPE_MAX];
	u32 count;
};

void tape_add(struct peers *p, struct tape *t, const struct pbft_out *out);	/* a PERSIST */
/* Append the core's pending records to the tape. */
void tape_run(struct peers *p, struct tape *t);
/* Discard the core's pending outputs. */
void tape_hush(struct peers *p);
void tape_end(struct tape *t);
/* Return the core's durable state. Cores with equal votes have equal tapes. */
struct tape tape_votes(struct peers *p);

/*
 * Record views 0 and 1 with a prepared batch in each, a checkpoint of our own, a stable one of
 * the others, a NEW-VIEW with its base and, if @leave is set, a VIEW-CHANGE for view 2.
 */
struct tape tape_live(struct peers *p, bool leave);
/* Replace the core with a new one that has replayed nothing. */
void tape_reborn(struct peers *p);
/* Replay the first @count records. Returns as pbft_restore(). */
int tape_replay(struct peers *p, const struct tape *t, u32 count);
void tape_stop(struct peers *p, struct tape *t);

#endif /* PBFT_TEST_TAPES_H */
