/* SPDX-License-Identifier: GPL-2.0 */
/* Records of a core's life, as a journal holds them, and cores that are told them. */
#ifndef PBFT_TEST_TAPES_H
#define PBFT_TEST_TAPES_H

#include "core-peers.h"

#define TAPE_MAX	128

struct tape {
	struct pbft_record rec[TAPE_MAX];
	u32 count;
};

void tape_add(struct peers *p, struct tape *t, const struct pbft_out *out);	/* a PERSIST */
/* What the core has said by now. */
void tape_run(struct peers *p, struct tape *t);
/* ... is not looked at. */
void tape_hush(struct peers *p);
void tape_end(struct tape *t);
/* Everything the core must not forget: equal promises, equal tapes. */
struct tape tape_votes(struct peers *p);

/*
 * Views 0 and 1 with a batch prepared in each, a checkpoint of our own and one
 * of others that is stable, a NEW-VIEW with its base, and, to @leave, a promise of view 2.
 */
struct tape tape_live(struct peers *p, bool leave);
/* A core that has been told nothing yet in the place of the one there is. */
void tape_reborn(struct peers *p);
/* The first @count records. As pbft_restore(). */
int tape_replay(struct peers *p, const struct tape *t, u32 count);
void tape_stop(struct peers *p, struct tape *t);

#endif /* PBFT_TEST_TAPES_H */
