// SPDX-License-Identifier: GPL-2.0
/*
 * What the service knows of a change: who is ready, and where the epoch ends. That is part of its
 * state. READYs travel in the GETs of correct clients, whose arguments are free.
 */
#include "members.h"

void members_speak(struct sim_client *c, struct sim_op *op)
{
	const struct change *ch = c->sim->ends;
	u32 i;

	if (!ch || op->kind != KV_GET)
		return;
	op->a = 0;
	op->b = c->sim->id.epoch;
	for (i = 0; i < ch->count; i++)
		op->a |= (u64)ch->parties[i].ready << i;
}

static void count(struct pbft_epoch_side *side, const struct sim_node *node, bool ready, bool both)
{
	if (!node)
		return;
	side->cfg = &node->sim->plan.cfg;
	side->ready |= (u64)ready << node->id;
	side->only |= (u64)!both << node->id;
}

void members_execute(struct sim *sim, struct kv_state *s, const struct kv_op *op)
{
	struct pbft_epoch_side old = { 0 }, next = { 0 };
	const struct change *ch = sim->ends;
	struct kv_change *k = &s->change;
	u32 i;

	if (!ch || op->kind != KV_GET || le64_to_cpu(op->b) != sim->id.epoch)
		return;
	if (k->epoch != sim->id.epoch)
		*k = (struct kv_change){ .epoch = sim->id.epoch };
	if (k->end)
		return;
	k->ready |= le64_to_cpu(op->a);
	for (i = 0; i < ch->count; i++) {
		const struct party *p = &ch->parties[i];

		count(&old, p->old, k->ready >> i & 1, p->next);
		count(&next, p->next, k->ready >> i & 1, p->old);
	}
	if (pbft_epoch_ready(&old, &next))
		k->end = pbft_epoch_end(s->head.seq + 1, sim->plan.cfg.l, sim->plan.cfg.k,
					ch->next->plan.cfg.k);
}

u64 members_end(const struct sim_node *node)
{
	const struct kv_change *k = &node->app.state.change;

	return k->epoch == node->sim->id.epoch ? k->end : 0;
}

bool members_drops(const struct sim_node *node, const struct app_item *it)
{
	return (it->type == PBFT_OUT_APPLY || it->type == PBFT_OUT_TENTATIVE ||
		it->type == PBFT_OUT_UNDO || it->type == PBFT_OUT_SNAPSHOT) &&
	       !pbft_epoch_executes(members_end(node), it->head.seq);
}

bool members_withholds(const struct sim *sim, u64 seq)
{
	return sim->began && sim->began->large && seq == sim->began->end && sim->phase == SIM_CHAOS;
}
