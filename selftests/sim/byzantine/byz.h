/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Declarations for Byzantine replicas. byz.c decides when to lie and to whom, and byz-falsify.c
 * alters the messages.
 */
#ifndef SIM_BYZ_H
#define SIM_BYZ_H

#include "../sim.h"

enum byz_trait {
	BYZ_EQUIVOCATE,		/* two PRE-PREPAREs for one sequence number */
	BYZ_FIELDS,		/* slightly altered header fields and digests */
	BYZ_SILENT,		/* some messages never reach some peers */
	BYZ_IGNORE,		/* ignores some peers for a while */
	BYZ_VIEW_CHANGE,	/* equivocating VIEW-CHANGEs with invented P and Q */
	BYZ_NEW_VIEW,
	BYZ_MAC,		/* MACs that only some receivers can verify */
	BYZ_CHECKPOINT,
	BYZ_PROOF,		/* false COMMITTED messages and VIEW-CHANGE-ACKs */
	BYZ_REPLY,
	BYZ_STATUS,
	BYZ_RECOVERY,		/* false answers to replicas that have lost their votes */
	BYZ_INJECT,		/* unsolicited messages */
	BYZ_FORGE,		/* requests that no client made */
	BYZ_EAGER,		/* sends its votes and VIEW-CHANGEs prematurely */
	BYZ_CHOOSE,		/* picks VIEW-CHANGEs that change the NEW-VIEW's decision */
	BYZ_FORGE_VC,		/* forges one of the VIEW-CHANGEs that it picks */
	BYZ_REOPEN,		/* PRE-PREPAREs that contradict its own NEW-VIEW */
	BYZ_DENY,		/* VIEW-CHANGEs that omit all P and Q entries */
	BYZ_VANISH,		/* votes, but is silent during view changes */
	BYZ_STARVE,		/* ignores one of the clients */
	BYZ_MOVE_ON,		/* follows each VIEW-CHANGE with one for the next view */
	BYZ_BODY,		/* corrupts the batches and messages that it relays */
	BYZ_ENDORSE,		/* endorses a request that a faulty client sent only to others */
	BYZ_DEAD,		/* falls silent for good when the faults end */
	/* Claims to have prepared a future-dated batch that nobody proposed. */
	BYZ_INVENT,
	BYZ_TRAITS
};

#define BYZ_TERSE	(1u << BYZ_DENY | 1u << BYZ_VANISH | 1u << BYZ_DEAD)

#define BYZ_BEHAVIOR_MAX (256 * 1024)

/* The name of each Byzantine behaviour, as the option --without takes it. */
extern const char * const byz_trait_names[BYZ_TRAITS];

struct byz_behavior {
	struct sim *sim;
	struct sim_node *node;
	/*
	 * Seeded from the message and @variant, so that a retransmission is altered in the same
	 * way.
	 */
	struct prng rng;
	/* Which of two versions the receiver gets: 0 plausible, 1 falsified. */
	u32 variant;
	u8 *msg;		/* header and body, BYZ_BEHAVIOR_MAX bytes */
};

static inline struct pbft_hdr *byz_hdr(struct byz_behavior *l)
{
	return (void *)l->msg;
}

static inline bool byz_has(const struct sim *sim, enum byz_trait t)
{
	return sim->byz.traits >> t & 1;
}

static inline bool byz_dead(const struct sim *sim)
{
	return byz_has(sim, BYZ_DEAD) && sim->healed;
}

struct byz_variant *byz_variant(struct sim *sim, u64 view, u64 seq);
const struct pbft_digest *byz_known_digest(struct sim *sim, struct prng *r);
void byz_learn(struct sim *sim, u64 seq, const struct pbft_digest *d);
/* Authenticate a message as @node, perhaps with invalid MACs, and send it. */
void byz_emit(struct sim_node *node, const void *msg, u32 to);

void falsify_pre_prepare(struct byz_behavior *l);
void falsify_copy(struct byz_behavior *l, u32 to);
void falsify_view_change(struct byz_behavior *l);
/*
 * Return the never-proposed batch that all Byzantine VIEW-CHANGEs for @view claim as prepared, or
 * NULL if none can be built (byz-invent.c).
 */
const struct pbft_pre_prepare *byz_invent(struct sim_node *node, u64 view);
void falsify_invented(struct byz_behavior *l);
void falsify_new_view(struct byz_behavior *l);
/*
 * Rebuild a NEW-VIEW from other VIEW-CHANGEs, so that it decides differently (byz-choose.c).
 * Return: false if no such set was found.
 */
bool falsify_choose_new_view(struct byz_behavior *l, u32 to);
void falsify_checkpoint(struct byz_behavior *l);
void falsify_committed(struct byz_behavior *l);
void falsify_reply(struct byz_behavior *l);
void falsify_read_reply(struct byz_behavior *l);
void falsify_status(struct byz_behavior *l);
void falsify_ack(struct byz_behavior *l);
void falsify_reply_stable(struct byz_behavior *l);
void falsify_heard(struct byz_behavior *l);
void falsify_endorse(struct byz_behavior *l);
void falsify_body(struct byz_behavior *l);
void falsify_fields(struct byz_behavior *l);

#endif /* SIM_BYZ_H */
