/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A "tape" is an in-memory stand-in for the journal: it holds the records that a core has output,
 * so that a test can replay them into a new core.
 */
#ifndef PBFT_TEST_TAPES_H
#define PBFT_TEST_TAPES_H

#include "core-peers.h"

#define TAPE_MAX	128

struct tape {
	struct pbft_record rec[TAPE_MAX];
	u32 count;
};

/* Append the record of the PERSIST output @out. */
void tape_add(struct peers *p, struct tape *t, const struct pbft_out *out);
/* Drain the core's pending outputs, and append the journal records among them to @t. */
void tape_run(struct peers *p, struct tape *t);
/* Discard the core's pending outputs. */
void tape_drop_outputs(struct peers *p);
void tape_end(struct tape *t);
/*
 * Return the records that a journal compaction would write now. Tests compare these to check that
 * two cores have the same durable state.
 */
struct tape tape_votes(struct peers *p);

/*
 * Start a core, take it through a short history, and return its records. It proposes a batch in
 * view 0, sees checkpoint 4 become stable, enters view 1, prepares batch 5 and pre-prepares batch
 * 6. If @leave is set, it then sends a VIEW-CHANGE for view 2.
 */
struct tape tape_sample_history(struct peers *p, bool leave);
/* Simulate a restart: replace the core with a new one that waits for its journal to be replayed. */
void tape_restart(struct peers *p);
/* Replay the first @count records of @t into the core. Return the first error of pbft_restore(). */
int tape_replay(struct peers *p, const struct tape *t, u32 count);
void tape_stop(struct peers *p, struct tape *t);

#endif /* PBFT_TEST_TAPES_H */
