// SPDX-License-Identifier: GPL-2.0
/*
 * Trains: messages of one length to the same replicas pass the network stack as one packet.
 *
 * Only batches that overlap have such messages. While they do, PRE-PREPAREs and votes wait for a
 * bottom-half work item. That runs when the softirq has dealt with the datagrams that were there,
 * or at once outside of one. So nothing waits for a datagram that is yet to come.
 *
 * The same work ends the core's burst, so that the requests among those datagrams share a batch.
 */
#include <linux/module.h>
#include "disk.h"
#include "io.h"

/* Messages wait for so many batches after the last that overlapped. */
#define LINGER	4

bool pbft_offload = true;
module_param_named(offload, pbft_offload, bool, 0644);
MODULE_PARM_DESC(offload, "several datagrams pass the network stack as one packet (default: on)");

struct pbft_tx *pbft_train_place(struct pbft_instance *inst, const struct pbft_out *out)
{
	const struct pbft_hdr *hdr = (const void *)out->buf->data;
	struct pbft_trains *t = &inst->trains;
	u64 seq = le64_to_cpu(hdr->seq);

	if (!pbft_is_vote(out) || out->auth != PBFT_AUTH_MAC || !READ_ONCE(pbft_offload))
		return NULL;
	if (seq > inst->settled.committed + 1)
		t->until = max(t->until, seq + LINGER);
	if (seq > t->until || t->count == ARRAY_SIZE(t->waiting))
		return NULL;
	return &t->waiting[t->count++];
}

/*
 * More batches would only queue behind those that the daemon is at. So the burst lasts as long,
 * and while the journal is behind. Both enter the core when they have caught up.
 */
static bool burst_is_over(struct pbft_instance *inst)
{
	return inst->core && pbft_burst_waits(inst->core) && pbft_disk_ready(inst) &&
	       !(inst->daemon.unanswered && pbft_app_awaited(inst->core));
}

void pbft_trains_schedule(struct pbft_instance *inst)
{
	struct pbft_trains *t = &inst->trains;

	if (t->due || (!t->count && !burst_is_over(inst)))
		return;
	t->due = true;
	pbft_compat_bh_queue(&t->departure);
}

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
	if (burst_is_over(inst)) {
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
