/* SPDX-License-Identifier: GPL-2.0 */
/* Checkpoints: the claims of replicas, our own checkpoints, and the low water mark h. */
#ifndef PBFT_CORE_STATE_CHECKPOINT_H
#define PBFT_CORE_STATE_CHECKPOINT_H

#include "core/core.h"

struct pbft_ck_claim {
	u64 seq;		/* 0: none */
	bool stable;
	struct pbft_digest d, app, chain;
	u64 time;
	u64 heard;		/* when the peer last sent this claim */
};

/* A checkpoint of our own, or the base of a NEW-VIEW that we accepted (C in the paper). */
struct pbft_ck_own {
	u64 seq;
	struct pbft_digest d;
	bool held;		/* we have the state, not only its digest from others */
	struct pbft_digest app, chain;	/* if held */
	u64 time;
};

/*
 * Drop the CHECKPOINTs of @from that contradict its STATUS, which says that it has committed up to
 * @done and that its stable checkpoint is @h.
 */
void pbft_claims_limit(struct pbft_core *c, u32 from, u64 done, u64 h);
/* Drop all claims of @from above our stable checkpoint. */
void pbft_claims_end(struct pbft_core *c, u32 from);
/* Check whether the claim received last (c->claimed) makes its checkpoint stable. */
void pbft_claim_count(struct pbft_core *c);
/* The highest certified checkpoint above the last executed batch. */
bool pbft_claim_best(const struct pbft_core *c, struct pbft_ck_claim *best);

void pbft_own_checkpoint(struct pbft_core *c, u64 seq, const struct pbft_digest *app,
			 const struct pbft_log_head *head);
struct pbft_ck_own *pbft_own_find(struct pbft_core *c, u64 seq);
/*
 * Restore one of our own checkpoints from the journal. We still vouch for its digest, although the
 * application's snapshot of it is gone.
 */
void pbft_own_restore(struct pbft_core *c, const struct pbft_ck_claim *claim);
/* Add the base of an accepted NEW-VIEW to C, the checkpoints that our VIEW-CHANGEs list. */
void pbft_add_base(struct pbft_core *c, u64 seq, const struct pbft_digest *d);
struct pbft_buf *pbft_checkpoint_message(struct pbft_core *c, const struct pbft_ck_own *own);

/* Raise h to @seq. @proof is the stable checkpoint, or NULL if h comes from a NEW-VIEW. */
void pbft_raise_h(struct pbft_core *c, u64 seq, const struct pbft_ck_claim *proof);
void pbft_persist_checkpoints(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_CHECKPOINT_H */
