// SPDX-License-Identifier: GPL-2.0
/* Plans membership changes from the seed: who leaves, who joins, with which id, and when. */
#include <stdlib.h>
#include "members.h"

static void shuffle_ids(struct members_draft *d, struct prng *r, u32 old_n, u64 leave)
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

/*
 * Return the bitmap of the replicas that are Byzantine now. A repaired replica is left out, even if
 * it still counts as faulty.
 */
static u64 byzantine(const struct sim *sim)
{
	u64 set = 0;
	u32 i;

	for (i = 0; i < sim->id.n; i++)
		set |= (u64)sim->nodes[i].byz << i;
	return set;
}

/*
 * Plan a membership change in which a voter dies and a standby replaces it. The voter is taken from
 * @wipeable, the voters that may lose their disks. Return: false if @wipeable is empty, or if the
 * cluster cannot tolerate losing that voter.
 */
static bool draw_death(struct members_draft *d, const struct sim *old, u64 wipeable)
{
	u32 i;

	*d = (struct members_draft){ .plan = old->plan,
				     .wipeable = wipeable,
				     .dead = wipeable & -wipeable };
	d->plan.byz = byzantine(old);
	d->plan.cfg.epoch++;
	for (i = 0; i < old->id.n; i++)
		d->party[i] = d->dead >> i & 1 ? old->id.n : i;
	return wipeable && pbft_epoch_tolerates(&old->plan.cfg, d->dead);
}

/*
 * Draw a random membership change. A machine that is Byzantine or may lose its disks keeps that
 * fault in the next epoch. Return: true if the next epoch tolerates these faulty machines.
 */
static bool draw(struct members_draft *d, struct prng *r, const struct sim *old, u64 wipeable)
{
	const struct pbft_config *was = &old->plan.cfg;
	u32 n = was->n, i, spare = pbft_epoch_may_leave(was);
	u32 most = pbft_most_within(PBFT_VOTERS(was), BIT_ULL(n) - 1, spare);
	u32 leave = prng_chance(r, 500000) ? most : prng_below(r, most + 1);
	u32 come = prng_chance(r, 500000) ? leave : prng_below(r, 4);
	struct pbft_config *cfg = &d->plan.cfg;
	u64 leavers;

	*d = (struct members_draft){ .plan = old->plan };
	d->plan.byz = 0;
	cfg->epoch++;
	cfg->n = n - leave + come;
	if (cfg->n < (cfg->crash_only ? PBFT_N_MIN : PBFT_N_MIN_BYZANTINE) ||
	    cfg->n > max_t(u32, n, MEMBERS_MAX) || n + come > PBFT_N_MAX)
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
	shuffle_ids(d, r, n, leavers);
	for (i = 0; i < cfg->n; i++) {
		u32 p = d->party[i];

		if (p < n ? old->nodes[p].byz : old->first->plan.byz && prng_chance(r, 400000))
			d->plan.byz |= BIT_ULL(i);
		else if (p < n ? wipeable >> p & 1 : prng_chance(r, 200000))
			d->wipeable |= BIT_ULL(i);
	}
	return mode_weight(cfg, d->plan.byz | d->wipeable) <= mode_byzantine(cfg);
}

static void cast(struct change *ch, const struct members_draft *d)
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
		p->wipeable = !(node->sim->no_wipe >> node->id & 1);
		p->dies = p->wipeable && !p->next && ch->old->plan.faults >> SIM_F_WIPE & 1 &&
			  prng_chance(&ch->rng, 500000);
		p->dies |= d->dead >> i & 1;
		p->old_key = true;
	}
}

struct change *members_add(struct sim *old, const struct members_draft *d, u64 seed)
{
	struct change *ch = calloc(1, sizeof(*ch) + (old->id.n + d->plan.cfg.n) * sizeof(*ch->parties));
	struct sim *next = calloc(1, sizeof(*next));

	sim_world(next, old->first, seed, &d->plan);
	next->no_wipe = ~d->wipeable;
	next->began = ch;
	old->next = next;
	old->ends = ch;
	ch->old = old;
	ch->next = next;
	ch->dead = d->dead;
	prng_seed(&ch->rng, seed, 19);
	cast(ch, d);
	return ch;
}

static void plan_change(struct sim *old, struct prng *r)
{
	const struct pbft_config *cfg = &old->plan.cfg;
	struct members_draft d;
	struct change *ch;

	if (!prng_chance(r, 400000) || !draw_death(&d, old, ~old->no_wipe))
		while (!draw(&d, r, old, ~old->no_wipe))
			;
	ch = members_add(old, &d, prng_u64(r));
	ch->due = old->plan.late ? old->now : prng_below(r, old->plan.chaos * 2 / 3 + 1);
	ch->pace = prng_range(r, 2 * MS, prng_chance(r, 500000) ? 20 * MS : cfg->t_base / 4);
	ch->cut_ppm = old->plan.journal ? prng_below(r, 300000) : 0;
	ch->lagging = prng_u64(r) & prng_u64(r) & ~1ull;
	ch->false_accusers = mode_fill(cfg, r, byzantine(old), PBFT_VOTERS(cfg)->quorum - 1);
	ch->vote_ttl = cfg->t_base << prng_below(r, 6) >> 2;
	ch->vote_ppm = prng_range(r, 300000, 1000000);
	sim_event_add(old, ch->due, SIM_EV_MEMBERS, 0);
}

void members_plan(struct sim *first)
{
	const struct sim_plan *plan = &first->plan;
	struct sim *sim = first;
	struct prng r;
	u32 i;

	prng_seed(&r, first->seed, 20);
	first->no_wipe = ~mode_fill(&plan->cfg, &r, plan->byz, mode_byzantine(&plan->cfg)) |
		byzantine(first);
	for (i = 0; i < plan->changes; i++, sim = sim->next)
		plan_change(sim, &r);
	sim->began->skip_next_epoch = prng_chance(&r, 400000);
	sim->began->large = prng_chance(&r, 300000);
}
