/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a set of replicas proves. Replicas, daemons and clients all ask here.
 *
 * With n = 3f + 1 equal replicas a quorum is 2f + 1 of them, and any f + 1 hold an honest one and
 * a survivor. Comments elsewhere speak in these numbers. Weights and the crash model change the
 * answers, not the questions: Documentation/operate/weights.rst and crash-only.rst.
 */
#ifndef PBFT_CORE_BASE_QUORUM_H
#define PBFT_CORE_BASE_QUORUM_H

#include "core/core.h"

/* All but @n are weights. Sets have a bit for each id below @n. */
struct pbft_voters {
	u32 n;
	u32 total;
	u32 faults;		/* so much may fail at a time ... */
	u32 liars;		/* ... and so much of that may lie */
	u32 quorum;
	u32 weight[PBFT_N_MAX];
};

/* @cfg has at most PBFT_N_MAX replicas. Return: @v. */
const struct pbft_voters *pbft_voters_init(struct pbft_voters *v, const struct pbft_config *cfg);
/* For who asks seldom. It lasts until the end of the block. */
#define PBFT_VOTERS(cfg)	pbft_voters_init(&(struct pbft_voters){ }, cfg)

/* The default of cfg->f: as much as may fail under its model and weights. */
u32 pbft_default_faults(const struct pbft_config *cfg);
/* The most members of @set that together weigh no more than @weight ... */
u32 pbft_most_within(const struct pbft_voters *v, u64 set, u32 weight);
/* ... and how many do so whichever they are. */
u32 pbft_any_within(const struct pbft_voters *v, u64 set, u32 weight);
/* The (f + 1)-th largest of @value[id] in @set: an honest one has it or more. 0: there is none. */
u64 pbft_honest_reach(const struct pbft_voters *v, u64 set, const u64 *value);

static inline u64 pbft_everybody(const struct pbft_voters *v)
{
	return v->n < PBFT_N_MAX ? BIT_ULL(v->n) - 1 : U64_MAX;
}

static inline bool pbft_weighted(const struct pbft_voters *v)
{
	return v->total != v->n;
}

static inline u32 pbft_weight(const struct pbft_voters *v, u64 set)
{
	u32 sum = 0;

	if (likely(!pbft_weighted(v)))
		return hweight64(set);
	for (; set; set &= set - 1)
		sum += v->weight[__ffs64(set)];
	return sum;
}

/* Two quorums share an honest replica. Those that do not fail are a quorum. */
static inline bool pbft_is_quorum(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) >= v->quorum;
}

/* One of them does not lie: what all of them say is true. */
static inline bool pbft_has_honest(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->liars;
}

/* One of them does not fail: what all of them hold can be had. */
static inline bool pbft_has_survivor(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->faults;
}

/* They share an honest replica with every quorum: n - q + f + 1 of them. */
static inline bool pbft_meets_quorums(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->total - v->quorum + v->liars;
}

#endif /* PBFT_CORE_BASE_QUORUM_H */
