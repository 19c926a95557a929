/* SPDX-License-Identifier: GPL-2.0 */
/* The log: one slot for each sequence number that this replica remembers. */
#ifndef PBFT_CORE_STATE_LOG_H
#define PBFT_CORE_STATE_LOG_H

#include "batch.h"

struct pbft_qent {
	bool used;
	u64 view;		/* latest view in which @d was pre-prepared */
	struct pbft_digest d;
	struct pbft_batch *batch;	/* the batch with digest @d; NULL for the null batch */
};

#define PBFT_VIEW_UNKNOWN	U64_MAX

struct pbft_slot {
	u64 seq;		/* sequence number; 0: the slot is unused */

	/* State in the current view. */
	bool pp;		/* we have accepted a PRE-PREPARE, for @batch with digest @d */
	bool voted;		/* we have sent our PREPARE or, as proposer, our PRE-PREPARE */
	bool prepared;		/* matching PREPAREs and the PRE-PREPARE form a quorum */
	/* We have a PRE-PREPARE that we cannot accept yet; its batch is @held_batch. */
	bool held;
	/* These flags say which of the later fields are valid. They are here to avoid padding. */
	bool p_set, committed, delivered, want;
	u64 nacked;		/* when we last reported (NACK) invalid MACs in held_batch */
	struct pbft_digest d;
	struct pbft_batch *batch;
	u64 pp_received_at;		/* when we last received or sent the PRE-PREPARE */
	/* The replicas that sent a PREPARE, and those whose PREPARE matches digest @d. */
	u64 prep_seen, prep_ok;
	u64 commit_seen, commit_ok;
	/*
	 * Replicas whose PREPARE or COMMIT is about to expire. The next scan in vote_expiry.c drops
	 * those votes.
	 */
	u64 prep_old, commit_old;
	/* Replicas that sent their PREPARE before it was durable (PREPARE-EARLY). */
	u64 prep_early;
	/*
	 * Indexed by replica id: the hash of the client MACs in that replica's copy of the batch,
	 * as its PREPARE-EARLY states it.
	 */
	struct pbft_copy *prep_copy;
	/* Indexed by replica id: the digest in that replica's PREPARE, and in its COMMIT. */
	struct pbft_digest *prep, *commit;
	struct pbft_digest held_d;
	struct pbft_batch *held_batch;

	/* What survives view changes: the prepared digest (P) and the pre-prepared ones (Q). */
	u64 p_view;		/* view in which p_d was prepared; valid if p_set */
	/*
	 * The number of the journal record which says that we prepared @p_d. It is 0 if that record
	 * is known to be durable.
	 */
	u64 p_at;
	struct pbft_digest p_d;
	struct pbft_qent q[PBFT_Q_RING];

	u64 active;		/* when we last voted in this slot, or saw it commit */

	/* The committed batch, with digest @cd. Valid if @committed is set. */
	u64 c_view;		/* view in which we saw it commit, or PBFT_VIEW_UNKNOWN */
	struct pbft_digest cd;
	struct pbft_batch *cbatch;	/* NULL for the null batch, or until the batch arrives */
	u64 proof_seen;		/* replicas that sent a COMMITTED message for this slot */
	/* Indexed by replica id: the digest that its COMMITTED message reports as committed. */
	struct pbft_digest *proof;
	struct pbft_log_head head;	/* log position after this batch; valid if @delivered */
	/* If the batch was delivered by PBFT_OUT_CONFIRM, the records for which that waits. */
	u64 confirm_after;

	/* The digest of a batch that we are fetching from peers. Valid if @want is set. */
	struct pbft_digest want_d;
	u64 want_asked;		/* when we last sent a FETCH; 0: never */
	u32 want_turn;
	/* The last batch fetched for this slot; a NEW-VIEW may need it. */
	struct pbft_batch *spare;
};

/* Return the slot of @seq, or NULL if the log has none. */
struct pbft_slot *pbft_slot(struct pbft_core *c, u64 seq);
/* Like pbft_slot(), but create the slot if @seq is within the range of the log. */
struct pbft_slot *pbft_slot_get(struct pbft_core *c, u64 seq);
void pbft_slot_clear(struct pbft_core *c, struct pbft_slot *s);
void pbft_slot_leave_view(struct pbft_core *c, struct pbft_slot *s);
void pbft_slot_drop_pq(struct pbft_slot *s);
/* Return false if a digest other than @d is committed in this slot. */
bool pbft_slot_agrees(const struct pbft_slot *s, const struct pbft_digest *d);
void pbft_slot_unhold(struct pbft_core *c, struct pbft_slot *s);
/* Does the slot's PRE-PREPARE still count as a vote? Votes expire: see vote_expiry.c. */
bool pbft_pp_fresh(const struct pbft_core *c, const struct pbft_slot *s);

struct pbft_qent *pbft_q_find(struct pbft_slot *s, const struct pbft_digest *d);
void pbft_q_add(struct pbft_slot *s, const struct pbft_digest *d, u64 view,
		struct pbft_batch *batch);

/*
 * Return the hash of the client MACs in the slot's accepted batch. Copies of one batch can differ
 * in those MACs, so if we have voted for the batch, hash the copy that we voted for, which is
 * stored in s->q.
 */
const struct pbft_copy *pbft_slot_copy(struct pbft_slot *s);
/* Return the batch with digest @d if slot @s holds it with all its requests, or NULL. */
struct pbft_batch *pbft_slot_body(const struct pbft_slot *s, const struct pbft_digest *d);
/*
 * Start fetching the batch with digest @d. Without @at_once the first FETCH is delayed, because the
 * batch may still be in transit.
 */
void pbft_want(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
	       bool at_once);
void pbft_unwant(struct pbft_core *c, struct pbft_slot *s);

/*
 * Commit digest @d in slot @s. @view is the view in which we saw a quorum of COMMITs, or
 * PBFT_VIEW_UNKNOWN if the proof came from COMMITTED messages.
 */
void pbft_slot_commit(struct pbft_core *c, struct pbft_slot *s, const struct pbft_digest *d,
		      u64 view);
/* Attach the committed batch to the slot if it has arrived by now. */
void pbft_slot_fill(struct pbft_core *c, struct pbft_slot *s);
/*
 * Return how many journal records must be durable before the slot's batch is final or answered, so
 * that a crash cannot undo our vote for it. If we prepared the batch in this view, that is all
 * records up to its PREPARED record. If not, it is all records so far.
 */
u64 pbft_slot_after(const struct pbft_core *c, const struct pbft_slot *s);
/* Is the slot committed, and do we have its batch? @s may be NULL. */
bool pbft_slot_done(const struct pbft_core *c, const struct pbft_slot *s);
/*
 * The application's state ends with batch @seq. If last_committed is below @seq, raise it to @seq.
 * If it is above @seq and the log lacks a committed batch in between, lower it to just before the
 * first such batch, so that we fetch that batch for the application.
 */
void pbft_committed_from(struct pbft_core *c, u64 seq);

#endif /* PBFT_CORE_STATE_LOG_H */
