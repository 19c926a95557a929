// SPDX-License-Identifier: GPL-2.0
/*
 * Measures the round trips between replicas by PINGs, and derives the allowance from them: the time
 * in which a correct proposer gets a request committed. As in Prime (Amir et al., TDSC 2011), the
 * proposer and its accomplices cannot raise it.
 */
#include "core/internal.h"

#define UNANSWERED_MAX	8	/* a peer that has ignored so many queries counts as absent */
#define MEMORY		10	/* a replacement is remembered for so many times t_max */

bool pbft_is_left_out(const struct pbft_core *c)
{
	return c->pace.allowance && pbft_within(c, c->pace.proved_at, 4 * c->cfg.t_base);
}

/* Large clusters lengthen StatusInterval to save messages, so follow that within limits. */
u64 pbft_ping_interval(const struct pbft_core *c)
{
	u64 interval = max(c->cfg.t_status, c->cfg.t_base / 8);

	return min(interval, c->cfg.t_base / 2);
}

const struct pbft_accusation *pbft_accusation_of(const struct pbft_core *c, u32 id)
{
	const struct pbft_accusation *a = &c->pace.peer[id].accusation;

	return a->view == c->view && pbft_within(c, a->at, c->cfg.t_base) ? a : NULL;
}

/*
 * A query's number is its time plus this offset, so that an echo from before a restart matches no
 * recent query.
 */
static u64 salt(const struct pbft_core *c)
{
	return c->cfg.random >> 2;
}

/* A PING says nothing about our votes, so it does not wait for the journal. */
static void send_ping(struct pbft_core *c, u32 to, u64 query)
{
	struct pbft_buf *buf = pbft_msg(c, PBFT_PING, sizeof(struct pbft_ping), c->view, query);
	const struct pbft_accusation *a = pbft_accusation_of(c, c->self);
	struct pbft_ping *m;

	if (buf) {
		m = (void *)buf->data;
		m->echo = cpu_to_le64(c->pace.peer[to].query);
		m->flush = cpu_to_le64(c->pace.flush);
		m->took = cpu_to_le64(a ? a->took : 0);
		m->accused = cpu_to_le16(a ? a->accused : 0);
		m->cause = cpu_to_le16(a ? a->cause : PBFT_SLOW_NONE);
		m->flags = cpu_to_le32((pbft_is_left_out(c) ? PBFT_PING_LEFT_OUT : 0) |
				       pbft_schedule_lag_flags(c, to));
	}
	pbft_send_after(c, 0, BIT_ULL(to), PBFT_AUTH_MAC, buf);
}

void pbft_ping_all(struct pbft_core *c)
{
	struct pbft_pace *p = &c->pace;
	u64 to;

	if (p->pinged_at != c->now)
		p->pinged_before = p->pinged_at;
	p->pinged_at = c->now;
	for (to = pbft_others(c); to; to &= to - 1) {
		struct pbft_pace_peer *peer = &p->peer[__ffs64(to)];

		peer->unanswered += peer->unanswered < UNANSWERED_MAX;
		if (peer->unanswered == UNANSWERED_MAX) {
			p->pinging &= ~(to & -to);
			p->left_out &= p->pinging;
		}
		send_ping(c, __ffs64(to), c->now + salt(c));
	}
}

void pbft_ping_tell(struct pbft_core *c, u32 to)
{
	send_ping(c, to, 0);
}

void pbft_ping_answer(struct pbft_core *c, const struct pbft_packet *pkt)
{
	c->pace.peer[pkt->head.sender].query = pkt->head.seq;
	send_ping(c, pkt->head.sender, 0);
}

u64 pbft_ping_echoed(const struct pbft_core *c, const struct pbft_ping *m)
{
	u64 sent = le64_to_cpu(m->echo) - salt(c);

	return sent <= c->pace.pinged_at && pbft_within(c, sent, c->cfg.t_base) ? sent : 0;
}

/* The deviation rises faster than it falls, so that a sudden load raises the allowance in time. */
static void add_sample(struct pbft_pace_peer *peer, u64 delay)
{
	u64 error = delay > peer->delay ? delay - peer->delay : peer->delay - delay;

	if (error > peer->deviation)
		peer->deviation += (error - peer->deviation) / 4;
	else
		peer->deviation -= (peer->deviation - error) / 8;
	peer->delay += delay / 8 - peer->delay / 8;
}

bool pbft_ping_measured(struct pbft_core *c, u32 from, u64 sent, u64 flush)
{
	struct pbft_pace_peer *peer = &c->pace.peer[from];
	u64 delay = c->now - sent + flush;

	if (sent <= peer->answered)
		return false;
	if (!peer->answered || peer->unanswered == UNANSWERED_MAX) {
		peer->delay = delay;
		peer->deviation = 0;
	} else if (sent == c->pace.pinged_at && peer->answered < c->pace.pinged_before) {
		/* A PING was lost. A lost vote delays a batch until the next STATUS. */
		add_sample(peer, delay + c->cfg.t_status);
	} else {
		add_sample(peer, delay);
	}
	peer->answered = sent;
	peer->unanswered = 0;
	return true;
}

u64 pbft_allowance_needed(const struct pbft_core *c, u32 id)
{
	const struct pbft_pace_peer *peer = &c->pace.peer[id];

	return pbft_within(c, peer->needed_at, MEMORY * c->cfg.t_max) ? peer->needed : 0;
}

/*
 * Return the replicas whose round trips count. Those of a replaced proposer would excuse its
 * successor, even for seconds after it has recovered. So they count only if a quorum needs it, or
 * if there is no other peer to measure.
 */
static u64 measured_replicas(const struct pbft_core *c)
{
	u64 answering = 0, replaced = 0, rest;

	for (u32 i = 0; i < c->n; i++) {
		if (c->pace.peer[i].unanswered < UNANSWERED_MAX)
			answering |= BIT_ULL(i);
		if (i != c->proposer && pbft_allowance_needed(c, i))
			replaced |= BIT_ULL(i);
	}
	rest = answering & ~replaced;
	if (pbft_is_quorum(&c->voters, rest) && rest & pbft_others(c) & ~BIT_ULL(c->proposer))
		return rest;
	return answering;
}

/*
 * The allowance is two round trips and flushes, and a margin for scheduling. We take the (f + 1)-th
 * longest round trip, with the proposer's counted as the longest. If f + 1 replaced proposers have
 * needed more, one of them was correct, and the allowance is what they needed. That ends a series
 * of replacements, whatever its cause.
 */
void pbft_allowance_update(struct pbft_core *c)
{
	u64 value[PBFT_N_MAX], all = pbft_all_voters(&c->voters), longest = 0, delay;
	const u64 counted = measured_replicas(c) & ~BIT_ULL(c->proposer);
	struct pbft_pace *p = &c->pace;
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_pace_peer *peer = &p->peer[i];

		value[i] = counted & BIT_ULL(i) ? peer->delay + 2 * peer->deviation : 0;
		longest = max(longest, value[i]);
	}
	value[c->proposer] = longest;
	delay = pbft_survivor_bound(&c->voters, all, value);
	if (!delay) {
		p->allowance = 0;
		return;
	}
	for (i = 0; i < c->n; i++)
		value[i] = pbft_allowance_needed(c, i);
	delay = 2 * max(delay, p->flush) + c->cfg.t_base / 1024;
	delay = max(delay, pbft_survivor_bound(&c->voters, all, value));
	p->allowance = min(delay, c->cfg.t_max);
}
