/* SPDX-License-Identifier: GPL-2.0 */
/* Checkpoints: the CHECKPOINT messages of all replicas, our own, and the low water mark h. */
#ifndef PBFT_CORE_STATE_CHECKPOINT_H
#define PBFT_CORE_STATE_CHECKPOINT_H

#include "core/core.h"

struct pbft_ck_claim {
	u64 seq;		/* sequence number in this CHECKPOINT message; 0: unused entry */
	bool stable;
	struct pbft_digest d, app, chain;
	u64 time;
	u64 heard;		/* when we last received this CHECKPOINT */
};

/*
 * A checkpoint that our VIEW-CHANGEs list (the set C in the paper): one that we took ourselves, or
 * the one from which an accepted NEW-VIEW starts.
 */
struct pbft_ck_own {
	u64 seq;
	struct pbft_digest d;
	/* We have this checkpoint's state; if false, we know only its digest. */
	bool held;
	struct pbft_digest app, chain;	/* state digest and hash chain; valid if @held */
	u64 time;
};

/*
 * Replica @from reports in its STATUS that it has committed up to @done, and that @h is its stable
 * checkpoint. Make its stored CHECKPOINT messages consistent with this report: delete those above
 * @done, and clear the "stable" flag of those above @h. Also delete its expired CHECKPOINTs
 * (vote_expiry.c) that lie beyond our log window.
 */
void pbft_claims_limit(struct pbft_core *c, u32 from, u64 done, u64 h);
/* Forget the CHECKPOINT messages that replica @from has sent above our low water mark. */
void pbft_claims_end(struct pbft_core *c, u32 from);
/* Check whether the CHECKPOINT received last (c->claimed) makes its checkpoint stable. */
void pbft_claim_count(struct pbft_core *c);
/* Find the highest checkpoint above the last executed batch whose state we may safely fetch. */
bool pbft_claim_best(const struct pbft_core *c, struct pbft_ck_claim *best);

void pbft_own_checkpoint(struct pbft_core *c, u64 seq, const struct pbft_digest *app,
			 const struct pbft_log_head *head);
struct pbft_ck_own *pbft_own_find(struct pbft_core *c, u64 seq);
/*
 * Restore one of our own checkpoints from the journal. We keep reporting its digest to peers,
 * although the application's snapshot of it is gone.
 */
void pbft_own_restore(struct pbft_core *c, const struct pbft_ck_claim *claim);
/*
 * An accepted NEW-VIEW starts from checkpoint (@seq, @d). Record it, so that our later VIEW-CHANGEs
 * list it too.
 */
void pbft_add_base(struct pbft_core *c, u64 seq, const struct pbft_digest *d);
struct pbft_buf *pbft_checkpoint_message(struct pbft_core *c, const struct pbft_ck_own *own);

/*
 * Raise the low water mark to @seq. @proof is the stable checkpoint at @seq. It is NULL if we know
 * @seq only from a NEW-VIEW.
 */
void pbft_raise_h(struct pbft_core *c, u64 seq, const struct pbft_ck_claim *proof);
void pbft_persist_checkpoints(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_CHECKPOINT_H */
