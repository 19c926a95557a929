/* SPDX-License-Identifier: GPL-2.0 */
/*
 * State for recovery after a restart. A replica that has lost its state runs the estimation
 * protocol, and does not vote until it can no longer contradict its earlier votes (estimation.c). A
 * replica that has its journal runs the rollback check, which asks its peers whether records are
 * missing (rollback_check.c).
 */
#ifndef PBFT_CORE_STATE_RESTART_H
#define PBFT_CORE_STATE_RESTART_H

#include "core/core.h"

struct pbft_estimation {
	bool active;		/* the replica may not vote yet */
	bool estimated;
	u64 nonce;
	u64 point;		/* the replica may vote once this checkpoint is stable */
	u64 min_view;		/* the lowest view in which it may vote */
	u64 heard;		/* peers that answered */
	u64 c[PBFT_N_MAX];	/* least checkpoint reported */
	u64 p[PBFT_N_MAX];	/* highest number reported as prepared */
	u64 v[PBFT_N_MAX];	/* least view reported */
	u64 asked;		/* time of the last query */
};

struct pbft_rollback_state {
	bool waits;		/* the replica is inactive until a quorum has answered */
	u64 nonce;		/* of the last query */
	u64 since;		/* when that query was first sent */
	u64 asked;		/* when it was last sent */
	u64 records;		/* our record count when it was first sent */
	u64 answered;		/* peers that answered */
	u64 queried;		/* peers queried individually since the last broadcast */
	u64 denied;		/* peers that have seen more records than we have */
};

/* Votes sent before they are durable, and those that a crash may have lost: early_vote.c. */
struct pbft_early {
	u64 to, at;		/* we may vote early up to @to once PERSIST @at is durable */
	u64 was_to, was_at;	/* the same for the previous EARLY record */
	/* number of the journal record that every early vote waits for */
	u64 base_persist;
	u64 silent;		/* we may have voted up to here in our view before a crash */
	u32 unsupported;	/* weight of the peers that do not support early votes */
	u32 lost_count;
	struct pbft_lost {
		u64 from, to, view;
	} lost[PBFT_LOST_MAX];	/* as listed in VIEW-CHANGEs, sorted by from and by view */
};

/* ---- early_vote.c --------------------------------------------------------- */

/* May a crash have lost a vote of ours at @seq in our view? */
bool pbft_vote_lost(const struct pbft_core *c, u64 seq);
/* May our vote for this batch at @seq be sent before it is durable? */
bool pbft_vote_early(struct pbft_core *c, u64 seq, const struct pbft_batch *b);
/*
 * Return how many journal records must be durable before an early vote at @seq is sent. This may
 * emit an EARLY record, which extends the range in which we may vote early.
 */
u64 pbft_early_after(struct pbft_core *c, u64 seq);
void pbft_early_set_support(struct pbft_core *c, u32 peer, bool knows);
/*
 * Call this after replay. Unless the shutdown was clean, record that our votes may have been lost
 * in the range in which we were allowed to vote early.
 */
void pbft_early_ended(struct pbft_core *c);
int pbft_early_restore(struct pbft_core *c, const struct pbft_record *rec);
void pbft_early_persist(struct pbft_core *c);
/* Drop the ranges of possibly lost votes that a stable checkpoint covers. */
void pbft_lost_prune(struct pbft_core *c);

/* ---- estimation.c --------------------------------------------------------- */

/* During estimation a replica follows the log, executes and replies, but does not vote. */
bool pbft_may_vote_in(const struct pbft_core *c, u64 view);
bool pbft_may_vote(const struct pbft_core *c);		/* in our view */
void pbft_estimation_start(struct pbft_core *c);
void pbft_estimation_tick(struct pbft_core *c);
/* End the estimation protocol if voting is safe again. */
void pbft_estimation_check(struct pbft_core *c);
/* Discard the answers of the replicas in @who, so that they are queried again. */
void pbft_estimation_discard(struct pbft_core *c, u64 who);
/* Ask the primary to pad an idle log up to the next checkpoint. */
void pbft_request_checkpoint(struct pbft_core *c);
/* If peer @from waits in a @view ahead of ours, follow it after a while. */
void pbft_follow_peer_view(struct pbft_core *c, u32 from, u64 view, bool pending);

/* ---- rollback_check.c ----------------------------------------------------- */

void pbft_rollback_check_start(struct pbft_core *c);
void pbft_rollback_check_tick(struct pbft_core *c);
/* The record count to report in a STATUS. */
u64 pbft_rollback_check_records(const struct pbft_core *c);
/* Note that @from has reported @records journal records in @view. */
void pbft_rollback_check_update(struct pbft_core *c, u32 from, u64 view, u64 records);
/* Send HEARD to peer @to if @view and @records are lower than what it reported before. */
void pbft_rollback_check_notify(struct pbft_core *c, u32 to, u64 view, u64 records);
/* Restart the timers after a period in which the replica was inactive. */
void pbft_timers_restart(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_RESTART_H */
