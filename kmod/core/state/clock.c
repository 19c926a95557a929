// SPDX-License-Identifier: GPL-2.0
/*
 * Checks the timestamp of a proposed batch against the replicas' clocks.
 *
 * The timestamps of committed batches define the time that the service sees, called the agreed
 * time. It never decreases. So if a batch committed with a timestamp far in the future, the agreed
 * time would advance by only 1 ns per batch until real time caught up.
 * Documentation/internals/protocol.rst, "Agreed time", explains where each check applies.
 */
#include "core/internal.h"

static bool ahead_of(const struct pbft_core *c, const struct pbft_batch *b, u64 clock)
{
	return c->cfg.clock_skew && b->time > clock && b->time - clock > c->cfg.clock_skew;
}

bool pbft_time_ahead(const struct pbft_core *c, const struct pbft_batch *b)
{
	return ahead_of(c, b, pbft_clock(c));
}

/*
 * Record the wall clock that peer @from sent in its STATUS. pbft_clocks_allow() uses it to tell
 * whether the peer would accept a batch's timestamp. We ignore the network delay, and so
 * underestimate the peer's clock. That is safe: at worst we wait for the peer's vote when we could
 * have assumed that it accepts the timestamp.
 */
void pbft_clock_record(struct pbft_core *c, u32 from, u64 clock)
{
	c->peers[from].wall_offset = clock - c->now;
	c->peers[from].clock_at = c->now;
}

u64 pbft_clocks_allow(const struct pbft_core *c, const struct pbft_batch *b)
{
	u64 who = 0;
	u32 i;

	if (!b || !c->cfg.clock_skew)
		return pbft_all_voters(&c->voters);
	for (i = 0; i < c->n; i++) {
		const struct pbft_known_peer *p = &c->peers[i];

		if (pbft_vote_fresh(c, p->clock_at) && !ahead_of(c, b, c->now + p->wall_offset))
			who |= BIT_ULL(i);
	}
	return who;
}

void pbft_set_wall_offset(struct pbft_core *c, s64 offset)
{
	/* Our clock was set back, so send a STATUS soon to correct the peers' estimate of it. */
	if (offset < c->wall_offset && (u64)c->wall_offset - offset > c->cfg.t_status)
		c->status_soon = true;
	c->wall_offset = offset;
}
