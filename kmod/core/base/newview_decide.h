/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The view-change decision procedure, as pure functions of a set of VIEW-CHANGEs. The new primary
 * uses it to build the NEW-VIEW, and backups use it to check one.
 * Documentation/internals/protocol.rst, "The decision", shows why it is safe and live.
 */
#ifndef PBFT_CORE_BASE_NEWVIEW_DECIDE_H
#define PBFT_CORE_BASE_NEWVIEW_DECIDE_H

#include "wire.h"

struct pbft_voters;

struct pbft_vcset {
	const struct pbft_voters *voters;
	u32 k, l;
	u32 count;
	/* The VIEW-CHANGEs. All are valid, and each is from a different replica. */
	const struct pbft_view_change *vc[PBFT_N_MAX];
};

/**
 * pbft_vc_valid() - is this VIEW-CHANGE one that a correct replica could send?
 *
 * All its arrays must be sorted and of bounded length, and name only views below the new one. The
 * prepared (P) and pre-prepared (Q) entries must lie within (h, h + L]. A sequence number has at
 * most PBFT_Q_RING distinct Q entries and at most one P entry, which must match a Q entry.
 */
bool pbft_vc_valid(const struct pbft_view_change *vc, u32 k, u32 l);

/**
 * pbft_decide_base() - the checkpoint from which the new view starts
 * Return: false if the set does not determine one yet.
 */
bool pbft_decide_base(const struct pbft_vcset *s, u64 *seq,
		      struct pbft_digest *d);

enum pbft_decision {
	PBFT_UNDECIDED,
	/* Propose a null batch: no batch can have committed (the paper's condition B). */
	PBFT_DECIDE_NULL,
	/* Propose the batch with this digest (the paper's conditions A1 and A2 hold). */
	PBFT_DECIDE_BATCH,
};

/**
 * pbft_decide() - decide what the new view proposes at @seq, above its starting checkpoint
 * @body: the caller's test of condition A3: may this digest be proposed at @seq?
 *	Called for digests that satisfy A1 and A2, highest view first.
 *	NULL accepts every digest.
 *
 * Conditions A1 to A3 are defined in protocol.rst, "The decision". The chosen digest may be the
 * null digest, if that is what was prepared.
 */
enum pbft_decision pbft_decide(const struct pbft_vcset *s, u64 seq,
			       bool (*body)(void *arg, u64 seq,
					    const struct pbft_digest *d,
					    bool endorsed),
			       void *arg, struct pbft_digest *out);

/*
 * May the new view propose digest @d at @seq? It may if a VIEW-CHANGE in @s lists @d as prepared,
 * in a view for which the paper's conditions A1 and A2 hold.
 */
bool pbft_decide_supports(const struct pbft_vcset *s, u64 seq,
			  const struct pbft_digest *d);

/*
 * Do f + 1 VIEW-CHANGEs list digest @d as pre-prepared at @seq? Then at least one correct replica
 * has authenticated the batch's requests. Condition A2 of the decision (protocol.rst) does not
 * guarantee that, because it also counts some VIEW-CHANGEs that list only other digests.
 */
bool pbft_decide_endorsed(const struct pbft_vcset *s, u64 seq,
			  const struct pbft_digest *d);

/* Condition B: does @s show that nothing committed at @seq, so that a null batch may fill it? */
bool pbft_decide_null(const struct pbft_vcset *s, u64 seq);

/* The (f + 1)-th largest low water mark h in @s. At least one correct replica has reached it. */
u64 pbft_decide_h(const struct pbft_vcset *s);

/* The arrays of a VIEW-CHANGE: checkpoints (C), prepared (P), pre-prepared (Q), and lost votes. */
static inline const struct pbft_vc_c *pbft_vc_cs(const struct pbft_view_change *vc)
{
	return (const void *)vc->body;
}

static inline const struct pbft_vc_pq *pbft_vc_ps(const struct pbft_view_change *vc)
{
	return (const void *)(pbft_vc_cs(vc) + le32_to_cpu(vc->c_count));
}

static inline const struct pbft_vc_pq *pbft_vc_qs(const struct pbft_view_change *vc)
{
	return pbft_vc_ps(vc) + le32_to_cpu(vc->p_count);
}

static inline const struct pbft_vc_lost *pbft_vc_lost_ranges(const struct pbft_view_change *vc)
{
	return (const void *)(pbft_vc_qs(vc) + le32_to_cpu(vc->q_count));
}

#endif /* PBFT_CORE_BASE_NEWVIEW_DECIDE_H */
