/* SPDX-License-Identifier: GPL-2.0 */
/* Checkpoints: what replicas claim, what we hold, and h. */
#ifndef PBFT_CORE_STATE_CHECKPOINT_H
#define PBFT_CORE_STATE_CHECKPOINT_H

#include "core/core.h"

struct pbft_ck_claim {
	u64 seq;		/* 0: none */
	bool stable;
	struct pbft_digest d, app, chain;
	u64 time;
	u64 heard;		/* when another replica said so last */
};

/* A checkpoint of our own, or the base of a NEW-VIEW that we accepted (C in the paper). */
struct pbft_ck_own {
	u64 seq;
	struct pbft_digest d;
	bool held;		/* we have the state, not only the word of others */
	struct pbft_digest app, chain;	/* if held */
	u64 time;
};

/* @from has committed up to @done, which is stable up to @h: it can claim no more. */
void pbft_claims_limit(struct pbft_core *c, u32 from, u64 done, u64 h);
/* All that @from claims beyond what is stable here ends. */
void pbft_claims_end(struct pbft_core *c, u32 from);
/* The last claim that came may have made a checkpoint stable. */
void pbft_claim_count(struct pbft_core *c);
/* The highest checkpoint above what is executed that f + 1 replicas vouch for. */
bool pbft_claim_best(const struct pbft_core *c, struct pbft_ck_claim *best);

void pbft_own_checkpoint(struct pbft_core *c, u64 seq, const struct pbft_digest *app,
			 const struct pbft_log_head *head);
struct pbft_ck_own *pbft_own_find(struct pbft_core *c, u64 seq);
/* A checkpoint of an earlier life: the claim stands, the copy of the state is gone. */
void pbft_own_restore(struct pbft_core *c, const struct pbft_ck_claim *claim);
/* The base of a NEW-VIEW that we accepted joins our C: see newview.c. */
void pbft_add_base(struct pbft_core *c, u64 seq, const struct pbft_digest *d);
struct pbft_buf *pbft_checkpoint_message(struct pbft_core *c, const struct pbft_ck_own *own);

/* h is @seq. @proof: the stable checkpoint there; NULL: a NEW-VIEW proves it. */
void pbft_raise_h(struct pbft_core *c, u64 seq, const struct pbft_ck_claim *proof);
void pbft_persist_checkpoints(struct pbft_core *c);

#endif /* PBFT_CORE_STATE_CHECKPOINT_H */
