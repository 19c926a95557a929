// SPDX-License-Identifier: GPL-2.0
/*
 * Disk rollbacks. A replica whose disk is restored from an old image queries a quorum before it
 * votes. It must detect the rollback if f + 1 replicas of that quorum have seen later messages from
 * it. With fewer, the rollback may go undetected and the replica would count as faulty for ever, so
 * that case is not generated.
 */
#include <stdlib.h>
#include "../check/checker.h"
#include "internal.h"

/* Save an image of the disk. An existing one is kept until a rollback has used it. */
void rollback_copy(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;

	if (!(node->sim->plan.faults >> SIM_F_OLD_IMAGE & 1) || d->image ||
	    !pbft_knows_own_votes(node->core) ||
	    d->dirty_count || !pbft_output_queue_empty(&d->durable.outq))
		return;
	d->image = malloc(d->top);
	d->image_size = d->top;
	memcpy(d->image, d->bytes, d->top);
	d->image_view = node->core->view;
	d->image_records = node->core->records;
	trace(node->sim, "chaos: the disk of %s is copied", trace_end(node->id));
}

static bool shows(const struct sim_node *node)
{
	const struct sim_disk *d = &node->disk;
	struct sim *sim = node->sim;
	u64 know = 0;
	u32 i;

	for (i = 0; d->image && i < sim->id.n; i++) {
		const struct sim_node *other = sim_correct(sim, i);
		const struct pbft_known_peer *p;

		if (!other || !other->up || i == node->id)
			continue;
		p = &other->core->peers[node->id];
		if (p->max_view > d->image_view ||
		    (p->max_view == d->image_view && p->max_records > d->image_records))
			know |= BIT_ULL(i);
	}
	return pbft_intersects_quorums(PBFT_VOTERS(&sim->plan.cfg), know);
}

struct sim_node *rollback_choose(struct sim *sim)
{
	u32 i, from = prng_below(&sim->rng_disk, sim->id.n);

	for (i = 0; i < sim->id.n; i++) {
		struct sim_node *node = &sim->nodes[(from + i) % sim->id.n];

		if (node->up && !node->byz && shows(node))
			return node;
	}
	return NULL;
}

void rollback_put_back(struct sim_node *node)
{
	struct sim_disk *d = &node->disk;

	disk_wipe(node);
	memcpy(d->bytes, d->image, d->image_size);
	d->top = d->image_size;
	/*
	 * Mark the whole image as synced, so that journal replay does not report its records to the
	 * checker a second time.
	 */
	d->synced = U64_MAX;
	free(d->image);
	d->image = NULL;
	node->sim->rolled_back |= 1ull << node->id;
	trace(node->sim, "chaos: the disk of %s goes back to its copy", trace_end(node->id));
}
