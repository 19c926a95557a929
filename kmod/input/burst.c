// SPDX-License-Identifier: GPL-2.0
/* The bottom-half work that ends the core's burst and sends the votes that tx/gso.c has queued. */
#include "burst.h"
#include "tx/gso.h"
#include "tx/send.h"

/* Move those that can go with the first of @tx behind it. Return how many that makes. */
static u32 couple(struct pbft_tx *tx, u32 count)
{
	u32 i, j, coupled = 1;

	for (i = 1; i < count; i++) {
		if (tx[i].to != tx->to || tx[i].buf->len != tx->buf->len)
			continue;
		for (j = i; j > coupled; j--)
			swap(tx[j], tx[j - 1]);
		coupled++;
	}
	return coupled;
}

static void end_burst(struct pbft_instance *inst)
{
	u64 now;
	struct pbft_core *core = pbft_lock_core(inst, &now);

	if (core)
		pbft_burst_ends(core, now);
	pbft_unlock_and_act(inst);
}

static void depart(struct pbft_compat_bh_work *work)
{
	struct pbft_instance *inst = container_of(work, struct pbft_instance, trains.departure);
	struct pbft_tx tx[PBFT_TRAINS_WAITING];
	struct socket *sock;
	u32 count, i, coupled;

	spin_lock(&inst->lock);
	if (pbft_burst_is_over(inst)) {
		spin_unlock(&inst->lock);
		end_burst(inst);
		spin_lock(&inst->lock);
	}
	count = inst->trains.count;
	memcpy(tx, inst->trains.waiting, count * sizeof(*tx));
	inst->trains.count = 0;
	inst->trains.due = false;
	pbft_trains_schedule(inst);	/* another processor may have begun the next burst */
	spin_unlock(&inst->lock);

	rcu_read_lock();
	sock = rcu_dereference(inst->sock);
	for (i = 0; sock && i < count; i += coupled) {
		coupled = couple(tx + i, count - i);
		pbft_transmit_train(inst, sock, rcu_dereference(inst->nodes), tx + i, coupled);
	}
	rcu_read_unlock();
	for (i = 0; i < count; i++)
		pbft_buf_put(tx[i].buf);
}

void pbft_trains_init(struct pbft_instance *inst)
{
	pbft_compat_bh_init(&inst->trains.departure, depart);
}

void pbft_trains_stop(struct pbft_instance *inst)
{
	pbft_compat_bh_drain(&inst->trains.departure);
	inst->trains.until = 0;
}
