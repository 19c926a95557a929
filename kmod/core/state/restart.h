/* SPDX-License-Identifier: GPL-2.0 */
/*
 * State for recovery after a restart. A replica that has lost its votes runs the estimation
 * protocol, and does not vote until it can no longer contradict its earlier votes (estimation.c). A
 * replica that has its journal runs the rollback check, which asks its peers whether records are
 * missing (rollback_check.c).
 */
#ifndef PBFT_CORE_STATE_RESTART_H
#define PBFT_CORE_STATE_RESTART_H

#include "core/core.h"

struct pbft_estimation {
	bool active;		/* the replica has lost its votes and may not vote yet */
	bool estimated;
	u64 nonce;
	/* Checkpoint that must be stable before the replica may vote again. */
	u64 point;
	u64 min_view;		/* the lowest view in which the replica may vote again */
	u64 heard;		/* peers that have answered our QUERY-STABLE */
	u64 c[PBFT_N_MAX];	/* for each peer: the lowest checkpoint that it reported */
	u64 p[PBFT_N_MAX];	/* for each peer: its highest prepared sequence number */
	u64 v[PBFT_N_MAX];	/* for each peer: the lowest view that it reported */
	u64 asked;		/* when we last sent QUERY-STABLE */
};

struct pbft_rollback_state {
	/*
	 * We have asked our peers whether our journal is outdated, and take no part in the protocol
	 * until a quorum has answered.
	 */
	bool waits;
	u64 nonce;		/* nonce of the current query to peers */
	u64 since;		/* when the query was first sent */
	u64 asked;		/* when the query was last sent */
	u64 records;		/* how many journal records we had when we first sent the query */
	u64 answered;		/* peers that answered */
	/* Peers that started after our last broadcast of the query, and to which we resent it. */
	u64 queried;
	/*
	 * Peers that have seen a later view or a higher journal record count from us than we have
	 * now.
	 */
	u64 denied;
};

/*
 * Early votes are sent before their journal records are durable (early_vote.c). This struct tracks
 * which votes may be sent early, and which ones a crash may have lost.
 */
struct pbft_early {
	/*
	 * Our latest PBFT_REC_EARLY journal record has number @at. Once it is durable, our votes up
	 * to sequence number @to may be sent without waiting for their own records.
	 */
	u64 to, at;
	u64 was_to, was_at;	/* @to and @at of the previous PBFT_REC_EARLY record */
	/*
	 * The number of the last journal record that decides whether and in which view we may vote.
	 * Every vote waits until that record is durable, even one that does not wait for its own
	 * record.
	 */
	u64 base_persist;
	/*
	 * In the current view we vote only above this sequence number, because a crash may have
	 * lost the records of votes that we sent up to it.
	 */
	u64 lost_up_to;
	/* Total voting weight of the peers that do not support PREPARE-EARLY messages. */
	u32 unsupported;
	u32 lost_count;
	struct pbft_lost {
		u64 from, to, view;
	/* Ranges of our votes that a crash may have lost, sorted by @from and by @view. */
	} lost[PBFT_LOST_MAX];
};

/* ---- early_vote.c --------------------------------------------------------- */

/* Might we have voted at @seq in the current view, and lost the record of that vote in a crash? */
bool pbft_vote_lost(const struct pbft_core *c, u64 seq);
/* May we send our vote for batch @b at @seq before the vote's journal record is durable? */
bool pbft_vote_early(struct pbft_core *c, u64 seq, const struct pbft_batch *b);
/*
 * Return how many journal records must be durable before we may send a vote at @seq without waiting
 * for the vote's own record. This may emit an EARLY record, which extends the range of sequence
 * numbers in which that is allowed.
 */
u64 pbft_early_after(struct pbft_core *c, u64 seq);
void pbft_early_set_support(struct pbft_core *c, u32 peer, bool knows);
/*
 * Call this after journal replay. A PBFT_REC_EARLY record may have allowed us to send votes for a
 * range of sequence numbers before those votes were durable. Unless the shutdown was clean, record
 * that our votes in that range may be lost.
 */
void pbft_early_ended(struct pbft_core *c);
int pbft_early_restore(struct pbft_core *c, const struct pbft_record *rec);
void pbft_early_persist(struct pbft_core *c);
/* Drop the ranges of possibly lost votes that a stable checkpoint covers. */
void pbft_lost_prune(struct pbft_core *c);

/* ---- estimation.c: recovery of a replica that has lost its votes ---------- */

/*
 * May we vote in @view? A replica that has lost its votes may not vote for a while, although it
 * still learns which batches commit, executes them and replies to clients.
 */
bool pbft_may_vote_in(const struct pbft_core *c, u64 view);
bool pbft_may_vote(const struct pbft_core *c);		/* pbft_may_vote_in() for our view */
void pbft_estimation_start(struct pbft_core *c);
void pbft_estimation_tick(struct pbft_core *c);
/* If this replica has lost its votes, check whether it is safe to vote again, and if so resume. */
void pbft_estimation_check(struct pbft_core *c);
/*
 * Discard the checkpoints and views that the replicas in @who have reported (REPLY-STABLE), so that
 * we query them again.
 */
void pbft_estimation_discard(struct pbft_core *c, u64 who);
/* Ask the primary to order null batches, so that an idle cluster reaches its next checkpoint. */
void pbft_request_checkpoint(struct pbft_core *c);
void pbft_request_padding(struct pbft_core *c, u64 point);
/*
 * Peer @from reports @view; @pending means that it is still waiting to enter that view. If the peer
 * stays pending in a view ahead of ours for cfg.t_rejoin, start a view change too, because the peer
 * cannot return to our view.
 */
void pbft_follow_peer_view(struct pbft_core *c, u32 from, u64 view, bool pending);

/* ---- rollback_check.c: asking peers whether our journal is outdated ------- */

void pbft_rollback_check_start(struct pbft_core *c);
void pbft_rollback_check_tick(struct pbft_core *c);
/*
 * Return the number of our journal records, or 0 if it must not be reported now. Our STATUS carries
 * it, so that peers can later tell us if we restart with an outdated journal.
 */
u64 pbft_rollback_check_records(const struct pbft_core *c);
/* Note that peer @from, which is in @view, has reported that its journal has @records records. */
void pbft_rollback_check_update(struct pbft_core *c, u32 from, u64 view, u64 records);
/*
 * Peer @to has reported its @view and its journal record count @records. If this pair is lower than
 * a pair that it reported earlier, the peer has lost records, so warn it with a HEARD message.
 */
void pbft_rollback_check_notify(struct pbft_core *c, u32 to, u64 view, u64 records);
/* Restart the timers after a period in which the replica was inactive. */
void pbft_timers_restart(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_RESTART_H */
