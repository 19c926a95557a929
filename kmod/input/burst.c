// SPDX-License-Identifier: GPL-2.0
/*
 * Bottom-half work that runs once the datagrams that had already arrived are processed. It lets the
 * core propose the requests among them, and sends the messages that tx/gso.c has queued.
 */
#include "burst.h"
#include "tx/gso.h"
#include "tx/replies.h"
#include "tx/send.h"

/*
 * Reorder @tx so that the messages that can share a GSO packet with tx[0] directly follow it.
 * Return the size of that group, including tx[0].
 */
static u32 group_for_gso(struct pbft_tx *tx, u32 count)
{
	u32 i, j, grouped = 1;

	for (i = 1; i < count; i++) {
		if (tx[i].to != tx->to || !tx[i].client != !tx->client ||
		    tx[i].buf->len != tx->buf->len)
			continue;
		for (j = i; j > grouped; j--)
			swap(tx[j], tx[j - 1]);
		grouped++;
	}
	return grouped;
}

static void end_burst(struct pbft_instance *inst)
{
	u64 now;
	struct pbft_core *core = pbft_lock_core(inst, &now);

	if (core)
		pbft_burst_end(core, now);
	pbft_unlock_and_act(inst);
}

static void flush_queue(struct pbft_compat_bh_work *work)
{
	struct pbft_instance *inst = container_of(work, struct pbft_instance, gso_queue.flush_work);
	struct pbft_tx tx[PBFT_GSO_QUEUE_MAX];
	struct socket *sock;
	u32 count, i, grouped;

	spin_lock(&inst->lock);
	if (pbft_burst_is_over(inst)) {
		spin_unlock(&inst->lock);
		end_burst(inst);
		spin_lock(&inst->lock);
	}
	count = inst->gso_queue.count;
	memcpy(tx, inst->gso_queue.waiting, count * sizeof(*tx));
	inst->gso_queue.count = 0;
	inst->gso_queue.cost = 0;
	inst->gso_queue.due = false;
	/*
	 * Schedule this work again if the core has further requests to propose, which another CPU
	 * may have received meanwhile.
	 */
	pbft_gso_schedule(inst);
	spin_unlock(&inst->lock);

	rcu_read_lock();
	sock = rcu_dereference(inst->sock);
	for (i = 0; sock && i < count; i += grouped) {
		grouped = group_for_gso(tx + i, count - i);
		if (tx[i].client)
			pbft_transmit_list(inst, tx + i, grouped);
		else
			pbft_transmit_gso(inst, sock, rcu_dereference(inst->nodes), tx + i,
					  grouped);
	}
	rcu_read_unlock();
	for (i = 0; i < count; i++)
		pbft_buf_put(tx[i].buf);
}

void pbft_burst_init(struct pbft_instance *inst)
{
	pbft_compat_bh_init(&inst->gso_queue.flush_work, flush_queue);
}

void pbft_burst_stop(struct pbft_instance *inst)
{
	pbft_compat_bh_drain(&inst->gso_queue.flush_work);
	inst->gso_queue.until = 0;
}
