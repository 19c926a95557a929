// SPDX-License-Identifier: GPL-2.0
/*
 * Agreement on replacing a slow proposer. Unlike a VIEW-CHANGE, an accusation binds nobody, so a
 * replica that is alone with its opinion keeps voting. A replica joins f + 1 accusations, and
 * leaves the view on a quorum. By then f + 1 correct replicas accuse, so all others follow.
 *
 * This file only requests the next view, so safety does not depend on it.
 */
#include "core/internal.h"

static u64 accusers(const struct pbft_core *c, u32 accused)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < c->n; i++) {
		const struct pbft_accusation *a = pbft_accusation_of(c, i);

		if (a && a->accused == accused)
			who |= BIT_ULL(i);
	}
	return who;
}

/* The replicas that have left our view. They no longer repeat an accusation that we have missed. */
static u64 departed(const struct pbft_core *c)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < c->n; i++)
		if (c->vc[i].body.buf && c->vc[i].view > c->view)
			who |= BIT_ULL(i);
	return who;
}

static void set_own(struct pbft_core *c, u32 accused, u8 cause, u64 took)
{
	const struct pbft_accusation *was = pbft_accusation_of(c, c->self);
	bool is_new = !was || was->accused != accused;

	c->pace.peer[c->self].accusation = (struct pbft_accusation){
		.at = c->now, .view = c->view, .took = took, .accused = accused, .cause = cause,
	};
	if (!is_new)
		return;
	c->pace.seconded = false;
	pbft_ping_all(c);
}

/* Repeat the accusation of @who, with the longest delay that a correct one of them confirms. */
static void join(struct pbft_core *c, u32 accused, u64 who)
{
	u64 took[PBFT_N_MAX], confirmed;
	u8 cause = PBFT_SLOW_REQUESTS;
	u32 i;

	for (i = 0; i < c->n; i++)
		took[i] = c->pace.peer[i].accusation.took;
	confirmed = pbft_survivor_bound(&c->voters, who, took);
	for (; who; who &= who - 1)
		if (took[__ffs64(who)] == confirmed)
			cause = c->pace.peer[__ffs64(who)].accusation.cause;
	set_own(c, accused, cause, confirmed);
}

static void count_accusations(struct pbft_core *c, u32 accused)
{
	u64 who = accusers(c, accused), against = who | (accused == c->proposer ? departed(c) : 0);

	if (c->pending || !pbft_may_vote(c) || !who || !pbft_has_survivor(&c->voters, against))
		return;
	/* With proposer rotation two replicas may be accused. Do not alternate between them. */
	if (!(who & BIT_ULL(c->self)) && !(c->pace.seconded && pbft_accusation_of(c, c->self)))
		join(c, accused, who);
	c->pace.seconded = true;
	if (pbft_is_quorum(&c->voters, against | accusers(c, accused)))
		pbft_request_view(c, c->view + 1);
}

void pbft_accuse(struct pbft_core *c, u8 cause, u64 took)
{
	const struct pbft_accusation *own = pbft_accusation_of(c, c->self);

	if (own && own->accused != c->proposer && c->pace.seconded)
		return;
	set_own(c, c->proposer, cause, took);
	count_accusations(c, c->proposer);
}

void pbft_on_accusation(struct pbft_core *c, const struct pbft_packet *pkt, u64 at)
{
	struct pbft_accusation *a = &c->pace.peer[pkt->head.sender].accusation;
	const struct pbft_ping *m = pkt->data;

	if (!at || at < a->at)
		return;
	a->at = at;
	a->view = pkt->head.view;
	a->took = min_t(u64, le64_to_cpu(m->took), c->cfg.t_max);
	a->accused = le16_to_cpu(m->accused);
	a->cause = le16_to_cpu(m->cause);
	count_accusations(c, a->accused);
}

static void record_replacement(struct pbft_core *c, const struct pbft_accusation *a)
{
	struct pbft_pace *p = &c->pace;
	struct pbft_pace_peer *peer = &p->peer[a->accused];

	peer->needed = max(2 * p->allowance, a->took / 2);
	peer->needed_at = c->now;
	peer->debt = 0;
	p->last = (struct pbft_replacement){
		.at = c->now, .view = c->view, .took = a->took, .allowance = p->allowance,
		.replica = a->accused, .cause = a->cause,
	};
	c->cnt.slow_proposers++;
	pbft_event(c, PBFT_EV_SLOW, 0, a->accused);
}

void pbft_accusations_end(struct pbft_core *c)
{
	const struct pbft_accusation *own = pbft_accusation_of(c, c->self);
	struct pbft_pace *p = &c->pace;
	u32 i;

	/* In the crash model we follow one VIEW-CHANGE, which may overtake its accusation. */
	if (c->cfg.crash_only && own && own->accused == c->proposer &&
	    pbft_has_survivor(&c->voters, accusers(c, own->accused) | departed(c)))
		p->seconded = true;
	/* The delay is 0 unless a correct replica has measured it. */
	if (own && own->took && p->seconded) {
		record_replacement(c, own);
		/* As in a planned hand-over, pass on what clients still send to us alone. */
		if (own->accused == c->self && !c->cfg.turn)
			c->stepped_down = c->now;
	}
	p->excluded = 0;
	if (!c->cfg.turn)
		return;
	/* At most f replicas have needed more than the allowance. */
	pbft_allowance_update(c);
	for (i = 0; p->allowance && i < c->n; i++)
		if (i != c->self && pbft_allowance_needed(c, i) > p->allowance)
			p->excluded |= BIT_ULL(i);
}

const struct pbft_replacement *pbft_last_replacement(const struct pbft_core *c)
{
	return &c->pace.last;
}
