// SPDX-License-Identifier: GPL-2.0
/* Derives the plan of a run from its seed. */
#include <stdio.h>
#include "members/members.h"

static u32 choose_n(struct prng *r)
{
	static const u8 sizes[] = { 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 6,
				    7, 7, 7, 7, 10, 13 };

	if (prng_chance(r, 3000))
		return 31;
	return sizes[prng_below(r, ARRAY_SIZE(sizes))];
}

static void plan_sizes(struct pbft_config *c, struct prng *r)
{
	c->k = prng_range(r, 1, 8);
	c->l = c->k * prng_range(r, 2, 5);
	c->pipeline = prng_range(r, 1, min_t(u32, c->l, 12));
	c->batch_max = prng_range(r, 1, 8);
	c->batch_bytes = prng_range(r, 1024, 8192);
	c->inline_max = prng_range(r, 0, c->batch_bytes / 2);
}

void sim_plan_parameters(struct sim_plan *p, struct prng *r)
{
	plan_sizes(&p->cfg, r);
	if (prng_chance(r, 300000) && p->read_every)
		p->cfg.read_only ^= 1;
}

static void plan_config(struct sim_plan *p, struct prng *r)
{
	struct pbft_config *c = &p->cfg;

	plan_sizes(c, r);
	c->clients_max = SIM_CLIENTS_MAX;
	c->t_base = prng_range(r, 200, 1000) * MS;
	c->t_max = c->t_base * prng_range(r, 8, 20);
	c->t_status = prng_range(r, 25, 150) * MS;
	c->t_heartbeat = c->t_base / prng_range(r, 2, 4);
	c->t_resend = prng_range(r, 5, 60) * MS;
	c->t_rejoin = prng_range(r, 500, 4000) * MS;
	c->clock_skew = prng_chance(r, 500000) ? 0 : prng_range(r, 2, 60) * SEC;
}

static void plan_network(struct sim_plan *p, struct prng *r)
{
	p->delay_min = prng_range(r, 10, 200) * 1000;
	p->delay_max = p->delay_min + prng_range(r, 1, prng_chance(r, 200000) ? 25000 : 3000) * 1000;
	if (prng_chance(r, 600000))
		p->loss = prng_below(r, prng_chance(r, 200000) ? 200000 : 30000);
	if (prng_chance(r, 500000))
		p->dup = prng_below(r, 100000);
	if (prng_chance(r, 600000))
		p->reorder = prng_below(r, 200000);
	if (prng_chance(r, 400000))
		p->replay = prng_below(r, 50000);
	if (prng_chance(r, 300000))
		p->corrupt = prng_below(r, 30000);
	p->large = prng_range(r, 300, 1500);
	p->mtu = prng_chance(r, 350000) ? prng_range(r, PBFT_MTU_MIN, 1500) : 0;
}

static void plan_logged(struct sim_plan *p, struct prng *r)
{
	if (prng_chance(r, 500000))
		return;
	p->logged_ppm = prng_chance(r, 500000) ? 1000000 : prng_below(r, 1000000);
	p->result_ppm = prng_below(r, 300000);
	if (prng_chance(r, 300000))
		p->full_ppm = prng_below(r, 500000);
	if (prng_chance(r, 300000))
		p->old = prng_u64(r);
	p->reads_first = prng_chance(r, 700000);
}

static void plan_keys(struct sim_plan *p, struct prng *r)
{
	p->subclients = prng_u64(r) | prng_u64(r) | 2;
	p->adaptive_timers = prng_chance(r, 500000);
	/* Sometimes requests seem so expensive that the scheduler holds their keys back. */
	p->cost = 1 + (prng_chance(r, 250000) ? prng_below(r, p->cfg.t_base / 4) : p->app_delay) / 1000;
	if (prng_chance(r, 400000)) {
		p->cfg.key_reserve = 24 << 10;
		p->cfg.client_memory = prng_below(r, 32 << 10);
	}
}

void sim_plan(struct sim_plan *p, u64 seed, const struct sim_options *opt)
{
	struct pbft_config *c = &p->cfg;
	const char *wrong;
	struct prng r;

	prng_seed(&r, seed, 0);
	memset(p, 0, sizeof(*p));
	pbft_config_default(c);
	c->cluster = 1 + (seed & 0xffff);
	c->epoch = 1;
	c->n = choose_n(&r);
	if (opt->n)
		c->n = max_t(u32, opt->n, PBFT_N_MIN_BYZANTINE);
	c->f = pbft_max_faults(c->n);
	if (c->f > 1 && prng_chance(&r, 150000))
		c->f--;
	plan_config(p, &r);
	plan_network(p, &r);
	if (prng_chance(&r, 600000))
		p->byz = mode_fill(c, &r, 0, prng_range(&r, 1, c->f));
	p->clients = prng_range(&r, 2, 5);
	if (prng_chance(&r, 350000))
		p->byz_clients = prng_range(&r, 1, 2);
	p->window = prng_chance(&r, 500000) ? prng_range(&r, 1, 4) : prng_range(&r, 1, 40);
	p->ops = prng_range(&r, 10, 120);
	p->think = prng_range(&r, 0, 200) * MS;
	p->big_ppm = prng_chance(&r, 500000) ? prng_below(&r, 200000) : 0;
	p->keys = prng_range(&r, 1, 12);
	p->app_delay = prng_range(&r, 20, prng_chance(&r, 200000) ? 30000 : 1000) * 1000;
	p->durable_ppm = prng_chance(&r, 300000) ? 1000000 : prng_range(&r, 10000, 500000);
	p->faults = prng_chance(&r, 100000) ? 0 :
		    prng_chance(&r, 300000) ? SIM_F_ALL : prng_u64(&r) & SIM_F_ALL;
	p->chaos = prng_range(&r, 5, 40) * c->t_base;
	p->chaos_every = prng_range(&r, 1, 8) * c->t_base;

	if (!opt->byzantine)
		p->byz = 0;
	if (!opt->byz_clients)
		p->byz_clients = 0;
	p->clients += p->byz_clients;
	p->faults &= opt->faults;
	/*
	 * Use a separate random stream, so that these draws do not change the rest of a seed's
	 * plan.
	 */
	prng_seed(&r, seed, 8);
	if (prng_chance(&r, 400000)) {
		p->journal = prng_range(&r, 1, 3) * (SIM_DISK_MAX / 3);
		p->sync_delay = prng_range(&r, 50, prng_chance(&r, 300000) ? 20000 : 2000) * 1000;
	} else {
		p->faults &= ~SIM_F_DISK;
	}
	if (prng_chance(&r, 250000) && p->faults)
		p->corrupt_every = prng_range(&r, 2, 20) * c->t_base;
	prng_seed(&r, seed, 11);
	c->read_only = prng_chance(&r, 400000);
	p->read_every = prng_chance(&r, 500000) ? 2 * MS : p->think / 2 + 10 * MS;
	if (c->read_only && prng_chance(&r, 500000))
		p->keys = 1;	/* one key, so that reads race with writes */
	if (prng_chance(&r, 750000))
		p->caches = prng_chance(&r, 666666) ? ~0ull : prng_u64(&r);
	if (prng_chance(&r, 300000))
		p->when_prepared = prng_u64(&r);
	prng_seed(&r, seed, 12);
	if (prng_chance(&r, 400000))
		p->tentative = prng_chance(&r, 700000) ? ~0ull : prng_u64(&r);
	if (prng_chance(&r, 200000))
		p->commit_time = app_commit_time;
	prng_seed(&r, seed, 14);
	p->turns = p->byz;
	if (p->turns)	/* leave time to repair a Byzantine replica and turn another Byzantine */
		p->chaos += prng_range(&r, 1, 3) * c->t_max;
	prng_seed(&r, seed, 15);
	c->early = p->journal && prng_chance(&r, 800000);
	/*
	 * Only some runs wait for the views to stabilize, because the wait dominates the run time.
	 */
	p->rest = prng_chance(&r, 250000) && !opt->twice;
	p->twice = opt->twice;
	prng_seed(&r, seed, 16);
	plan_logged(p, &r);
	prng_seed(&r, seed, 18);
	if (c->n <= MEMBERS_MAX && prng_chance(&r, 600000))
		p->changes = prng_range(&r, 1, 3);
	prng_seed(&r, seed, 21);
	if (prng_chance(&r, 250000))
		c->turn = prng_range(&r, 1, prng_chance(&r, 700000) ? 3 : PBFT_TURN_MAX);
	prng_seed(&r, seed, 40);
	if (prng_chance(&r, 500000))
		p->flush_cut_ppm = prng_range(&r, 1000, 50000);
	prng_seed(&r, seed, 42);
	if (prng_chance(&r, 500000))
		p->burst = prng_range(&r, 1000, prng_chance(&r, 200000) ? 2 * c->t_base : 2 * MS);
	prng_seed(&r, seed, 44);
	p->compaction_cuts = prng_chance(&r, 500000);
	p->slow_network = prng_chance(&r, 50000);
	prng_seed(&r, seed, 60);
	plan_keys(p, &r);
	prng_seed(&r, seed, 50);
	if (prng_chance(&r, 300000) && p->faults)
		p->handover_every = prng_range(&r, c->t_base / 4, 6 * c->t_base);
	feature_apply(p, opt);
	if (p->slow_network)
		p->delay_max = c->t_base / prng_range(&r, 2, 4);
	/*
	 * Do not wait for a stable view if proposers rotate and one is Byzantine, because the view
	 * changes then never stop.
	 */
	if (c->turn && p->byz)
		p->rest = false;
	if (opt->short_run || c->n > 13) {
		p->ops = min_t(u32, p->ops, 15);
		p->chaos /= 3;
	}
	mode_plan(p, seed, opt);
	/*
	 * With --too-many, more than f replicas are Byzantine and can force endless view changes,
	 * so wait only briefly for the cluster to settle.
	 */
	p->settle = opt->too_many ? c->t_max : 60 * c->t_max + 100 * c->t_base;
	c->self = 0;
	wrong = pbft_config_check(c);
	if (wrong) {
		fprintf(stderr, "sim: seed %llu makes a bad configuration: %s\n",
			(unsigned long long)seed, wrong);
		c->k = 4;
		c->l = 16;
	}
}

void sim_plan_print(const struct sim_plan *p, u64 seed)
{
	const struct pbft_config *c = &p->cfg;

	printf("seed %llu: n %u f %u byz %#llx k %u l %u pipeline %u batch %u/%u inline %u t_base %llums t_max %llums status %llums heartbeat %llums resend %llums rejoin %llums\n",
	       (unsigned long long)seed, c->n, c->f, (unsigned long long)p->byz, c->k, c->l,
	       c->pipeline, c->batch_max, c->batch_bytes, c->inline_max,
	       (unsigned long long)(c->t_base / MS), (unsigned long long)(c->t_max / MS),
	       (unsigned long long)(c->t_status / MS),
	       (unsigned long long)(c->t_heartbeat / MS),
	       (unsigned long long)(c->t_resend / MS),
	       (unsigned long long)(c->t_rejoin / MS));
	printf("  clients %u (%u faulty) window %u ops %u keys %u mtu %u delay %llu-%lluus loss %u dup %u reorder %u replay %u corrupt %u ppm, faults %#x every %llums for %llums journal %u sync %lluus%s corrupt every %llums\n",
	       p->clients, p->byz_clients, p->window, p->ops, p->keys, p->mtu,
	       (unsigned long long)(p->delay_min / 1000),
	       (unsigned long long)(p->delay_max / 1000),
	       p->loss, p->dup, p->reorder, p->replay, p->corrupt, p->faults,
	       (unsigned long long)(p->chaos_every / MS),
	       (unsigned long long)(p->chaos / MS), p->journal,
	       (unsigned long long)(p->sync_delay / 1000), c->early ? " early" : "",
	       (unsigned long long)(p->corrupt_every / MS));
	printf("  sub-clients %#x, memory %u + %u a key, costs %uus%s\n",
	       p->subclients & ((1u << p->clients) - 2), c->client_memory, c->key_reserve, p->cost,
	       p->adaptive_timers ? ", adaptive timers" : "");
	mode_print(p);
	if (c->turn)
		printf("  turn %u\n", c->turn);
	if (p->handover_every)
		printf("  hand-overs every %llums\n", (unsigned long long)(p->handover_every / MS));
	if (p->burst)
		printf("  bursts %lluus\n", (unsigned long long)(p->burst / 1000));
	if (p->changes)
		printf("  changes of members %u%s\n", p->changes, p->late ? ", late" : "");
	if (p->logged_ppm)
		printf("  logged %u result %u full %u ppm, old replicas %#llx\n", p->logged_ppm,
		       p->result_ppm, p->full_ppm, (unsigned long long)(p->old & (~0ull >> (64 - c->n))));
}
