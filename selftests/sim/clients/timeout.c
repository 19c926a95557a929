// SPDX-License-Identifier: GPL-2.0
/*
 * The clients' retransmission timeout. With plan.adaptive_timers it follows the latency by the
 * rules of userspace/libpbft/flow/estimate.c, so a slow proposer lengthens it. Otherwise each request
 * begins with half of the base timeout.
 */
#include "../sim.h"

#define BACKOFF_MAX	16

u64 client_timeout(const struct sim_client *c)
{
	const struct pbft_config *cfg = &c->sim->plan.cfg;
	const u64 least = max_t(u64, cfg->t_base / 32, 5 * MS);
	const u64 most = min(cfg->t_max - cfg->t_max / 4, 8 * cfg->t_base);
	const u64 margin = max(c->srtt / 4, 4 * c->rttvar);
	const u64 base = c->srtt ? max(c->srtt + margin, least) : cfg->t_base;

	return c->sim->plan.adaptive_timers ? min(base << c->backoff, most) : cfg->t_base / 2;
}

u64 client_back_off(struct sim_client *c, u64 after)
{
	const struct sim *sim = c->sim;

	if (!sim->plan.adaptive_timers)
		return min(2 * after, sim->plan.cfg.t_max);
	c->resent_at = sim->now;
	if (sim->now >= c->backoff_at) {
		c->backoff_at = sim->now + client_timeout(c);
		c->backoff += c->backoff < BACKOFF_MAX;
	}
	return client_timeout(c);
}

void client_measure(struct sim_client *c, u64 sent)
{
	const u64 rtt = c->sim->now - sent;

	c->backoff -= c->backoff > (sent <= c->resent_at);
	if (sent <= c->resent_at)
		return;		/* Karn's rule */
	if (!c->srtt) {
		c->srtt = rtt;
		c->rttvar = rtt / 2;
		return;
	}
	c->rttvar += (max(rtt, c->srtt) - min(rtt, c->srtt)) / 4 - c->rttvar / 4;
	c->srtt += rtt / 8 - c->srtt / 8;
}
