// SPDX-License-Identifier: GPL-2.0
/*
 * The messages that exceeded PBFT_TX_BUDGET. One call into the core can produce many megabytes: a
 * large batch for each replica, or its replies. Sending them at once would keep the CPU's other
 * softirqs and all its tasks waiting. A work item sends them in order instead, with bottom halves
 * off for one packet at a time.
 *
 * Later messages that fit the budget overtake them, which the protocol tolerates as it does on any
 * network. So votes do not wait behind bulk data. Messages to replicas have a queue of their own,
 * which is served first, so that replies to clients neither delay nor displace them.
 */
#include <linux/slab.h>
#include "backlog.h"
#include "send.h"

/* Limit on the memory of each queue. Beyond it messages are lost, and retransmitted later. */
#define BACKLOG_BYTES_MAX	(16 * PBFT_MSG_MAX)

struct backlog_item {
	struct list_head list;
	struct pbft_tx tx;
};

static u32 memory_of(const struct pbft_tx *tx)
{
	return max_t(u32, tx->buf->cap, PBFT_TX_COST_MIN);
}

static bool append(struct pbft_backlog *b, struct backlog_item *item)
{
	struct pbft_backlog_queue *q = item->tx.client ? &b->clients : &b->replicas;
	bool fits;

	spin_lock_bh(&b->lock);
	fits = q->bytes + memory_of(&item->tx) <= BACKLOG_BYTES_MAX;
	if (fits) {
		q->bytes += memory_of(&item->tx);
		pbft_buf_get(item->tx.buf);
		list_add_tail(&item->list, &q->items);
	}
	spin_unlock_bh(&b->lock);
	return fits;
}

void pbft_backlog_add(struct pbft_instance *inst, const struct pbft_tx *tx)
{
	struct backlog_item *item = kmalloc(sizeof(*item), GFP_ATOMIC | __GFP_NOWARN);

	if (item)
		item->tx = *tx;
	if (!item || !append(&inst->backlog, item)) {
		kfree(item);
		pbft_count(inst, PBFT_STAT_TX_NOMEM);
		return;
	}
	pbft_count(inst, PBFT_STAT_TX_DEFERRED);
	queue_work(pbft_wq, &inst->backlog.work);
}

static struct backlog_item *take(struct pbft_backlog *b)
{
	struct pbft_backlog_queue *q;
	struct backlog_item *item;

	spin_lock_bh(&b->lock);
	q = list_empty(&b->replicas.items) ? &b->clients : &b->replicas;
	item = list_first_entry_or_null(&q->items, struct backlog_item, list);
	if (item) {
		list_del(&item->list);
		q->bytes -= memory_of(&item->tx);
	}
	spin_unlock_bh(&b->lock);
	return item;
}

static void backlog_work_fn(struct work_struct *work)
{
	struct pbft_instance *inst = container_of(work, struct pbft_instance, backlog.work);
	struct backlog_item *item;

	while ((item = take(&inst->backlog))) {
		pbft_transmit_sleepable(inst, &item->tx);
		pbft_buf_put(item->tx.buf);
		kfree(item);
	}
}

void pbft_backlog_init(struct pbft_instance *inst)
{
	spin_lock_init(&inst->backlog.lock);
	INIT_LIST_HEAD(&inst->backlog.replicas.items);
	INIT_LIST_HEAD(&inst->backlog.clients.items);
	INIT_WORK(&inst->backlog.work, backlog_work_fn);
}

void pbft_backlog_stop(struct pbft_instance *inst)
{
	cancel_work_sync(&inst->backlog.work);
	/* Without a socket this only frees the remaining messages. */
	backlog_work_fn(&inst->backlog.work);
}
