/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Tests on sets of replicas, such as whether a set is a quorum. Replicas, daemons and clients all
 * use them.
 *
 * With n = 3f + 1 replicas of equal voting weight, a quorum is 2f + 1 of them, and any f + 1
 * include a correct one. Comments elsewhere use these numbers. The actual thresholds differ if the
 * weights are unequal, or if the cluster tolerates only crashes. The functions here cover those
 * cases too: see Documentation/internals/protocol.rst.
 */
#ifndef PBFT_CORE_BASE_QUORUM_H
#define PBFT_CORE_BASE_QUORUM_H

#include "core/core.h"

/*
 * The voting weights and thresholds of a cluster. @n is the number of replicas, and all other
 * fields are weights. A set of replicas is a bitmap with one bit for each id below @n.
 */
struct pbft_voters {
	u32 n;
	u32 total;
	u32 faults;		/* total weight of the replicas that may be faulty at one time */
	u32 byzantine;		/* the part of @faults that may be Byzantine */
	u32 quorum;
	u32 weight[PBFT_N_MAX];
};

/* Fill in @v from @cfg, which must have at most PBFT_N_MAX replicas. Return: @v. */
const struct pbft_voters *pbft_voters_init(struct pbft_voters *v, const struct pbft_config *cfg);
/* A temporary struct pbft_voters for infrequent callers, valid until the end of the block. */
#define PBFT_VOTERS(cfg)	pbft_voters_init(&(struct pbft_voters){ }, cfg)

/*
 * Return the default for cfg->f, which is the largest total weight of faulty replicas that the
 * fault model and weights of @cfg tolerate.
 */
u32 pbft_default_faults(const struct pbft_config *cfg);
/* Return the size of the largest subset of @set whose total voting weight is at most @weight. */
u32 pbft_most_within(const struct pbft_voters *v, u64 set, u32 weight);
/*
 * Return the largest k for which every choice of k members of @set has a total voting weight of at
 * most @weight.
 */
u32 pbft_any_within(const struct pbft_voters *v, u64 set, u32 weight);
/*
 * Return the (f + 1)-th largest @value[id] among the replicas in @set, or 0 if there are too few.
 * At least one correct replica has that value or a larger one.
 */
u64 pbft_honest_bound(const struct pbft_voters *v, u64 set, const u64 *value);
/* Like pbft_honest_bound(), but replicas that are faulty without being Byzantine count too. */
u64 pbft_survivor_bound(const struct pbft_voters *v, u64 set, const u64 *value);

static inline u64 pbft_all_voters(const struct pbft_voters *v)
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

/*
 * Is @set a quorum? Any two quorums share an honest replica, and the replicas that do not fail
 * always form one.
 */
static inline bool pbft_is_quorum(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) >= v->quorum;
}

/*
 * Does @set contain at least one replica that is not Byzantine? Then anything that all its members
 * report is true.
 */
static inline bool pbft_has_honest(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->byzantine;
}

/* Does at least one member of @set survive any f faults, so that their data stays available? */
static inline bool pbft_has_survivor(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->faults;
}

/*
 * Does @set share at least one non-Byzantine replica with every quorum? With quorums of size q,
 * @set needs (n - q) + (f + 1) replicas.
 */
static inline bool pbft_intersects_quorums(const struct pbft_voters *v, u64 set)
{
	return pbft_weight(v, set) > v->total - v->quorum + v->byzantine;
}

#endif /* PBFT_CORE_BASE_QUORUM_H */
