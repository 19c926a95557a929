// SPDX-License-Identifier: GPL-2.0
/*
 * A Byzantine replica claims to have prepared a batch that was never proposed: the authentic
 * requests of an old batch, with a timestamp one year ahead. The claim can pass condition A2 of the
 * NEW-VIEW decision (f + 1 replicas support the batch). That is because A2 also counts correct
 * replicas that report lost votes or two pre-prepared digests at that sequence number. The
 * Byzantine replica sends the batch to every replica that asks.
 */
#include "byz.h"
#include "internal.h"

#define YEAR	(365 * 24 * 3600 * SEC)

/* The latest batch with requests that this replica has committed, or NULL. */
static const struct pbft_batch *old_batch(struct pbft_core *c)
{
	const struct pbft_slot *s;
	u64 seq;

	for (seq = c->last_committed; (s = pbft_slot(c, seq)); seq--)
		if (s->cbatch)
			return s->cbatch;
	return NULL;
}

const struct pbft_pre_prepare *byz_invent(struct sim_node *node, u64 view)
{
	struct pbft_pre_prepare *m = (void *)node->sim->byz.invented;
	struct pbft_core *c = node->core;
	const struct pbft_batch *b;

	if (le64_to_cpu(m->hdr.view) == view)
		return m;
	b = old_batch(c);
	if (!b || pbft_batch_wire_size(b) > sizeof(node->sim->byz.invented))
		return NULL;
	pbft_batch_write(m, &node->sim->id, PBFT_BATCH, node->id, view, b);
	m->hdr.seq = cpu_to_le64(max(c->max_seen, c->h) + 1);
	m->time = cpu_to_le64(pbft_clock(c) + YEAR);
	pbft_batch_digest(&m->digest, le64_to_cpu(m->hdr.seq), le64_to_cpu(m->time), b->digests,
			  b->count);
	return m;
}

void byz_serve_invented(struct sim_node *node, const struct pbft_fetch *asked)
{
	struct pbft_pre_prepare *m = (void *)node->sim->byz.invented;

	if (!m->count || byz_dead(node->sim) || !pbft_digest_eq(&asked->digest, &m->digest))
		return;
	m->hdr.sender = cpu_to_le32(node->id);
	byz_emit(node, m, le32_to_cpu(asked->hdr.sender));
}
