// SPDX-License-Identifier: GPL-2.0
/*
 * Best-effort messages for the daemon: datagrams from other daemons, and READs that the cache
 * cannot answer. Their queue is bounded, and they are dropped when it is full. deliver.c sends them
 * only when no batch or other output of the core is ready for the daemon.
 */
#include "deliver.h"
#include "shared/read_cache.h"
#include "best_effort.h"
#include "lib/genl.h"

/*
 * How many datagrams from one peer may wait for our daemon. The limit is higher for short
 * datagrams, because a state transfer sends many of them.
 */
#define PEER_RECV_MAX(len)	((len) > 2048 ? 64 : 512)
/* Limit on queued READs, which bounds how much a flood of them can delay ordered requests. */
#define READS_MAX	256

static void enqueue(struct pbft_daemon *d, struct sk_buff *skb, struct pbft_peer *peer)
{
	PEER_RECV_CB(skb)->peer = peer;
	skb_queue_tail(&d->peer_recv, skb);
	queue_delayed_work(pbft_wq, &d->work, 0);
}

enum pbft_drop pbft_daemon_peer_recv(struct pbft_instance *inst,
				     struct pbft_peer *peer, const void *data,
				     u32 len)
{
	const struct pbft_message m = {
		.cmd = PBFT_CMD_PEER_RECV, .data = data, .len = len, .peer = peer->id,
	};
	struct pbft_daemon *d = &inst->daemon;
	struct sk_buff *skb;
	u32 portid = READ_ONCE(d->portid);

	if (!portid || len > U16_MAX - NLA_HDRLEN) {
		pbft_count(inst, PBFT_STAT_PEER_LOST);
		return PBFT_OK;
	}
	if (pbft_datagram_by_ring(inst, &m))
		return PBFT_OK;
	if (atomic_inc_return(&peer->daemon_queued) > PEER_RECV_MAX(len)) {
		atomic_dec(&peer->daemon_queued);
		pbft_count(inst, PBFT_STAT_PEER_LOST);
		return PBFT_DROP_QUOTA;
	}
	skb = pbft_message_skb(inst, &m, portid, GFP_ATOMIC);
	if (!skb) {
		atomic_dec(&peer->daemon_queued);
		return PBFT_DROP_NOMEM;
	}
	enqueue(d, skb, pbft_peer_get(peer));
	return PBFT_OK;
}

/*
 * Answer a READ from the cache, or pass it to the daemon. If the queue is full it is dropped, and
 * the client resubmits it as an ordered request.
 */
void pbft_daemon_read(struct pbft_instance *inst, struct pbft_core *core,
		      const struct pbft_out *out)
{
	struct pbft_daemon *d = &inst->daemon;
	struct sk_buff *skb = NULL;
	struct pbft_read read;
	const struct pbft_message m = { .cmd = PBFT_CMD_READ, .read = &read };

	if (!d->portid)
		return;
	pbft_out_read(out, &read);
	if (pbft_cache_answer(d->cache, core, inst->now, &read)) {
		pbft_count(inst, PBFT_STAT_READS_CACHED);
		return;
	}
	if (pbft_read_by_ring(inst, &m))
		return;
	if (atomic_inc_return(&d->reads) <= READS_MAX)
		skb = pbft_message_skb(inst, &m, d->portid, GFP_ATOMIC);
	if (!skb) {
		atomic_dec(&d->reads);
		return;
	}
	enqueue(d, skb, NULL);
}
