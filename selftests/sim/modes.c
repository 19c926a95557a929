// SPDX-License-Identifier: GPL-2.0
/*
 * Clusters with weighted votes or the crash-fault model. This file has its own quorum arithmetic,
 * so that the core's arithmetic can be checked against it.
 */
#include <stdio.h>
#include "check/checker.h"

u32 mode_weight(const struct pbft_config *cfg, u64 set)
{
	u32 i, sum = 0;

	for (i = 0; i < cfg->n; i++)
		if (set >> i & 1)
			sum += cfg->weight[i] ?: 1;
	return sum;
}

u32 mode_byzantine(const struct pbft_config *cfg)
{
	return cfg->crash_only ? 0 : cfg->f;
}

bool mode_quorum(const struct pbft_config *cfg, u64 set)
{
	return mode_weight(cfg, set) > mode_weight(cfg, ~set) + mode_byzantine(cfg);
}

bool mode_survives(const struct sim_plan *p, u64 faulty)
{
	return mode_weight(&p->cfg, faulty | p->dead) <= p->cfg.f;
}

u64 mode_fill(const struct pbft_config *cfg, struct prng *r, u64 set, u32 most)
{
	u32 lightest, i;

	for (;;) {
		for (lightest = U32_MAX, i = 0; i < cfg->n; i++)
			if (!(set >> i & 1))
				lightest = min(lightest, mode_weight(cfg, set | BIT_ULL(i)));
		if (lightest > most)
			return set;
		i = prng_below(r, cfg->n);
		if (mode_weight(cfg, set | BIT_ULL(i)) <= most)
			set |= BIT_ULL(i);
	}
}

void mode_weigh(struct pbft_config *cfg, struct prng *r)
{
	const u32 most = prng_chance(r, 800000) ? prng_range(r, 2, 5) : PBFT_WEIGHT_MAX;
	bool alone;
	u32 i;

	do {
		for (i = 0; i < cfg->n; i++)
			cfg->weight[i] = prng_range(r, 1, most);
		cfg->f = pbft_default_faults(cfg);
		for (alone = false, i = 0; i < cfg->n; i++)
			alone |= mode_quorum(cfg, BIT_ULL(i));
	} while (alone);
}

/* In half of the crash-model runs, let replicas of a total weight up to f die for good. */
static void plan_crashes(struct sim_plan *p, struct prng *r)
{
	p->byz = 0;
	if (prng_chance(r, 500000))
		return;
	p->dead = mode_fill(&p->cfg, r, 0, p->cfg.f);
	p->dead_at = prng_below(r, p->chaos + 1);
	p->changes = 0;
}

/*
 * Choose so many Byzantine replicas, the first primary among them, that two quorums may share no
 * correct one.
 */
static void plan_too_many(struct sim_plan *p, struct prng *r)
{
	const struct pbft_config *cfg = &p->cfg;

	for (p->byz = 1; mode_weight(cfg, p->byz) <= mode_byzantine(cfg);)
		p->byz |= BIT_ULL(prng_below(r, cfg->n));
	p->turns = false;
	p->changes = 0;
	p->dead = 0;
}

void mode_plan(struct sim_plan *p, u64 seed, const struct sim_options *opt)
{
	static const u8 sizes[] = { 3, 3, 3, 3, 3, 4, 5, 5, 5, 7 };
	struct pbft_config *cfg = &p->cfg;
	struct prng r;

	prng_seed(&r, seed, 40);
	if (opt->crash_only) {
		cfg->crash_only = 1;
		cfg->n = opt->n ?: sizes[prng_below(&r, ARRAY_SIZE(sizes))];
		cfg->f = pbft_default_faults(cfg);
		cfg->f -= cfg->f > 1 && prng_chance(&r, 150000);
	}
	if (opt->weights) {
		mode_weigh(cfg, &r);
		p->byz = p->byz ? mode_fill(cfg, &r, 0, cfg->f) : 0;
	}
	if (opt->crash_only)
		plan_crashes(p, &r);
	if (opt->crash_only || opt->weights)
		p->turns = p->turns && p->byz;
	if (opt->too_many)
		plan_too_many(p, &r);
}

void mode_print(const struct sim_plan *p)
{
	u32 i;

	if (p->cfg.crash_only)
		printf("  crashes only; dead %#llx from %llums\n", llu(p->dead), llu(p->dead_at / MS));
	for (i = 0; p->cfg.weight[0] && i < p->cfg.n; i++)
		printf("%s %u%s", i ? "" : "  weights", p->cfg.weight[i], i + 1 < p->cfg.n ? "" : "\n");
}
