/* SPDX-License-Identifier: GPL-2.0 */
/* What the core knows of the application: its tentative batch, and state transfer. */
#ifndef PBFT_CORE_STATE_APP_STATE_H
#define PBFT_CORE_STATE_APP_STATE_H

#include "batch.h"
#include "checkpoint.h"

/* A batch that the application has been given after our vote for it, but before its commit. */
struct pbft_tentative {
	bool allowed;		/* the application can undo a batch */
	bool at_vote;		/* it takes one that is not prepared */
	bool deferred;		/* we have voted, and pbft_resume() is due */
	u64 seq;		/* sequence number of the batch; 0: there is none */
	struct pbft_digest d;
	struct pbft_batch *batch;
	struct pbft_log_head head;	/* the log position after the batch */
	bool answered;
	bool replied;		/* the tentative replies have been sent */
	struct {
		u8 status;
		struct pbft_buf *reply;	/* the REPLY to this request; NULL if out of memory */
	} answers[PBFT_BATCH_MAX];
	/*
	 * The sequence number of a batch that we undid before the application reported its results.
	 * Those results will still arrive and must be discarded. 0: none.
	 */
	u64 owed;
	u64 began;		/* when the application was given the batch */
	u64 paused_until;	/* no batch up to this one executes tentatively */
};

/*
 * Ask the application to execute @batch. @type is PBFT_OUT_APPLY, PBFT_OUT_TENTATIVE or
 * PBFT_OUT_CONFIRM, and @head is the log position after the batch. The host delays the request
 * until @after journal records are durable: see pbft_slot_after().
 */
void pbft_apply(struct pbft_core *c, u8 type, const struct pbft_log_head *head,
		const struct pbft_digest *d, struct pbft_batch *batch, u64 after);
/* Advance @head by one batch. @batch is NULL for the null batch. */
void pbft_head_next(struct pbft_log_head *head, const struct pbft_digest *d,
		    const struct pbft_batch *batch);
/* Are there as many results as requests in the batch, and none too long? */
bool pbft_results_ok(const struct pbft_batch *batch, const struct pbft_result *results,
		     u32 count);

void pbft_tentative_clear(struct pbft_tentative *a);
void pbft_tentative_undo(struct pbft_core *c);
/*
 * Forget the tentative batch when the application has unbound. No PBFT_OUT_UNDO is emitted, because
 * there is no application to receive it.
 */
void pbft_tentative_discard(struct pbft_core *c);

/* Start a state transfer to checkpoint @target, whose digest must be known to be correct. */
void pbft_set_fetch_target(struct pbft_core *c, const struct pbft_ck_claim *target);
/* Ask the application to fetch the target state, unless it has been asked already. */
void pbft_request_state(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_APP_STATE_H */
