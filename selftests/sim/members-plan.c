// SPDX-License-Identifier: GPL-2.0
/* What a seed decides of changes: who leaves, who comes, who gets which place, and when. */
#include <stdlib.h>
#include "members.h"

struct draft {
	struct sim_plan plan;
	u32 party[MEMBERS_MAX];		/* by new place */
	u64 frail;
};

static void seat(struct draft *d, struct prng *r, u32 old_n, u64 leave)
{
	u32 i, j, party = 0;

	for (i = 0; i < d->plan.cfg.n; i++) {
		while (party < old_n && leave >> party & 1)
			party++;
		j = prng_below(r, i + 1);
		d->party[i] = d->party[j];
		d->party[j] = party++;
	}
}

/* Liars and frail machines stay what they are. Return: are they at most f? */
static bool draw(struct draft *d, struct prng *r, const struct sim *old, u64 frail)
{
	const struct pbft_config *was = &old->plan.cfg;
	u32 n = was->n, i, spare = pbft_epoch_may_leave(was);
	u32 most = pbft_most_within(PBFT_VOTERS(was), BIT_ULL(n) - 1, spare);
	u32 leave = prng_chance(r, 500000) ? most : prng_below(r, most + 1);
	u32 come = prng_chance(r, 500000) ? leave : prng_below(r, 4);
	struct pbft_config *cfg = &d->plan.cfg;
	u64 leavers;

	*d = (struct draft){ .plan = old->plan };
	d->plan.byz = 0;
	cfg->epoch++;
	cfg->n = n - leave + come;
	if (cfg->n < (cfg->crash_only ? PBFT_N_MIN : PBFT_N_MIN_BYZANTINE) || cfg->n > MEMBERS_MAX)
		return false;
	cfg->f = pbft_default_faults(cfg);
	if (cfg->f > 1 && prng_chance(r, 150000))
		cfg->f--;
	if (was->weight[0])
		mode_weigh(cfg, r);
	if (prng_chance(r, 600000))
		sim_plan_parameters(&d->plan, r);
	leavers = mode_fill(&(struct pbft_config){ .n = n }, r, 0, leave);
	if (mode_weight(was, leavers) > spare)
		return false;
	seat(d, r, n, leavers);
	for (i = 0; i < cfg->n; i++) {
		u32 p = d->party[i];

		if (p < n ? old->plan.byz >> p & 1 : old->first->plan.byz && prng_chance(r, 400000))
			d->plan.byz |= BIT_ULL(i);
		else if (p < n ? frail >> p & 1 : prng_chance(r, 200000))
			d->frail |= BIT_ULL(i);
	}
	return mode_weight(cfg, d->plan.byz | d->frail) <= mode_liars(cfg);
}

static void cast(struct change *ch, const struct draft *d)
{
	u32 i;

	ch->count = ch->old->id.n;
	for (i = 0; i < ch->count; i++)
		ch->parties[i].old = &ch->old->nodes[i];
	for (i = 0; i < ch->next->id.n; i++) {
		ch->parties[d->party[i]].next = &ch->next->nodes[i];
		ch->next->nodes[i].absent = true;
		ch->count = max(ch->count, d->party[i] + 1);
	}
	for (i = 0; i < ch->count; i++) {
		struct party *p = &ch->parties[i];
		const struct sim_node *node = p->old ?: p->next;

		p->byz = node->byz;
		p->frail = !(node->sim->sturdy >> node->id & 1);
		p->dies = p->frail && !p->next && ch->old->plan.faults >> SIM_F_WIPE & 1 &&
			  prng_chance(&ch->rng, 500000);
		p->old_key = true;
	}
}

static void plan_change(struct sim *old, struct prng *r)
{
	struct change *ch = calloc(1, sizeof(*ch));
	struct sim *next = calloc(1, sizeof(*next));
	struct draft d;

	while (!draw(&d, r, old, ~old->sturdy))
		;
	sim_world(next, old->first, prng_u64(r), &d.plan);
	next->sturdy = ~d.frail;
	next->began = ch;
	old->next = next;
	old->ends = ch;
	ch->old = old;
	ch->next = next;
	prng_seed(&ch->rng, next->seed, 19);
	ch->due = prng_below(r, old->plan.chaos * 2 / 3 + 1);
	ch->pace = prng_range(r, 2 * MS, prng_chance(r, 500000) ? 20 * MS : d.plan.cfg.t_base / 4);
	ch->cut_ppm = prng_below(r, 300000);
	ch->sleepy = prng_u64(r) & prng_u64(r) & ~1ull;
	cast(ch, &d);
	sim_event_add(old, ch->due, SIM_EV_MEMBERS, 0);
}

void members_plan(struct sim *first)
{
	const struct sim_plan *plan = &first->plan;
	struct sim *sim = first;
	struct prng r;
	u32 i;

	if (!plan->changes)
		return;
	prng_seed(&r, first->seed, 20);
	first->sturdy = ~mode_fill(&plan->cfg, &r, plan->byz, mode_liars(&plan->cfg)) | plan->byz;
	for (i = 0; i < plan->changes; i++, sim = sim->next)
		plan_change(sim, &r);
	sim->began->desert = prng_chance(&r, 400000);
	sim->began->large = prng_chance(&r, 300000);
}
