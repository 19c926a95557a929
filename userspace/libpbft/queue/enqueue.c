// SPDX-License-Identifier: GPL-2.0
/* Gives an ordered operation its number, and a request or a place in the packer. */
#include <errno.h>

#include "pack.h"

static void take_index(struct queue *q)
{
	q->undecided |= BIT_ULL(q->next_op++ % PBFT_CLIENT_WINDOW);
}

struct slot *pbft_queue_enqueue_alone(struct queue *q, const void *op, u32 len,
				      const struct callback *callback)
{
	struct slot *s = pbft_flow_new_request(q->flow, op, len, callback->expires);

	if (!s)
		return NULL;
	load_operation(q, s, q->next_op, callback);
	take_index(q);
	if (q->packer)
		q->packer->first_queued = q->next_op;
	return s;
}

int pbft_queue_enqueue(struct queue *q, const void *op, u32 len, const struct callback *callback)
{
	const struct flow *f = q->flow;
	struct packer *k = f->first_unsent < f->next_t ? pbft_packer_needed(q) : q->packer;
	int err;

	if (!k)
		return pbft_queue_enqueue_alone(q, op, len, callback) ? 0 : -ENOMEM;
	err = pbft_part_add(q, &k->ordered, q->next_op % PBFT_CLIENT_WINDOW, op, len, callback);
	if (!err)
		take_index(q);
	return err;
}
