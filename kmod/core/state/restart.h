/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a replica may have forgotten. Amnesia: its memory is lost, and it does not vote until
 * nothing it says can contradict what it promised (amnesia.c). Witnesses: it has its records,
 * and asks others whether they are all (witness.c).
 */
#ifndef PBFT_CORE_STATE_RESTART_H
#define PBFT_CORE_STATE_RESTART_H

#include "core/core.h"

struct pbft_estimation {
	bool active;		/* it may not vote yet */
	bool estimated;
	u64 nonce;
	u64 point;		/* H_M */
	u64 min_view;		/* V_M + 2 */
	u64 heard;		/* peers that answered */
	u64 c[PBFT_N_MAX];	/* least checkpoint reported */
	u64 p[PBFT_N_MAX];	/* highest number reported as prepared */
	u64 v[PBFT_N_MAX];	/* least view reported */
	u64 asked;		/* when last */
};

struct pbft_witnesses {
	bool waits;		/* this replica is not up before a quorum has answered */
	u64 nonce;		/* of the last question */
	u64 since;		/* when it was asked first ... */
	u64 asked;		/* ... and last */
	u64 records;		/* how many there were then */
	u64 answered;		/* peers that did */
	u64 greeted;		/* peers that were asked once more since we asked all */
	u64 denied;		/* peers that heard more than is on record */
};

/* Votes that leave before they are on record, and what a crash may have lost of them: early.c. */
struct pbft_early {
	u64 to, at;		/* up to number @to they may, in our view, after PERSIST @at */
	u64 was_to, was_at;	/* ... and up to here after this one */
	u64 ground;		/* PERSIST that each of them waits for */
	u64 silent;		/* an earlier life may have voted up to here, in our view */
	u32 strangers;		/* the weight of peers that do not know of all this */
	u32 lost_count;
	struct pbft_lost {
		u64 from, to, view;
	} lost[PBFT_LOST_MAX];	/* as VIEW-CHANGEs say it: from and view rise */
};

/* ---- early.c ------------------------------------------------------------------ */

/* May we have voted at @seq in our view, and not know it? */
bool pbft_vote_lost(const struct pbft_core *c, u64 seq);
/* May our vote for this batch at @seq leave before it is on record? */
bool pbft_vote_early(struct pbft_core *c, u64 seq, const struct pbft_batch *b);
/* PERSISTs that such a vote waits for. Asks for room ahead. */
u64 pbft_early_after(struct pbft_core *c, u64 seq);
void pbft_early_know(struct pbft_core *c, u32 peer, bool knows);
/* The last life has ended, and it may have been a crash. */
void pbft_early_ended(struct pbft_core *c);
int pbft_early_restore(struct pbft_core *c, const struct pbft_record *rec);
void pbft_early_persist(struct pbft_core *c);
/* What is stable by now need not be said any more. */
void pbft_lost_prune(struct pbft_core *c);

/* ---- amnesia.c --------------------------------------------------------------- */

/* One with amnesia follows, executes and answers, but promises nothing. */
bool pbft_may_promise(const struct pbft_core *c, u64 view);
bool pbft_may_vote(const struct pbft_core *c);		/* in our view */
void pbft_estimation_start(struct pbft_core *c);
void pbft_estimation_tick(struct pbft_core *c);
/* Is it over? */
void pbft_estimation_check(struct pbft_core *c);
/* What these replicas have answered is asked for again. */
void pbft_estimation_unhear(struct pbft_core *c, u64 who);
/* Ask the primary to pad an idle log up to the next checkpoint. */
void pbft_ask_checkpoint(struct pbft_core *c);
/* Peer @from is in @view, ahead of us: help it, after a while. */
void pbft_help_ahead(struct pbft_core *c, u32 from, u64 view, bool pending);

/* ---- witness.c --------------------------------------------------------------- */

void pbft_rollback_check_start(struct pbft_core *c);
void pbft_rollback_check_tick(struct pbft_core *c);
/* Promises on record, for a STATUS. */
u64 pbft_rollback_check_records(const struct pbft_core *c);
/* @from says that it has so many on record in @view. */
void pbft_rollback_check_note(struct pbft_core *c, u32 from, u64 view, u64 records);
/* ... which is less than it said before: tell it. */
void pbft_rollback_check_remind(struct pbft_core *c, u32 to, u64 view, u64 records);
/* No timer has run while we were away. */
void pbft_wake(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_RESTART_H */
