// SPDX-License-Identifier: GPL-2.0
/*
 * Queues outgoing messages briefly, so that they can be sent together by GSO.
 *
 * With GSO, messages of equal length to the same replicas pass through the network stack as one
 * packet.
 *
 * There are messages to combine only while several batches are in flight. During that time,
 * PRE-PREPAREs and votes are queued for a bottom-half work item. The work item runs when the
 * softirq has processed the datagrams that had already arrived, or at once outside of a softirq. So
 * nothing waits for a future datagram.
 *
 * Replies from the read cache to clients that share a socket wait for that work item too, so that
 * they can leave together (replies.c).
 *
 * The primary also delays its next batch at least until that work item calls pbft_burst_end(), so
 * that all requests that arrived in one softirq share a batch.
 */
#include "core/send_order.h"
#include "journal/journal.h"
#include "backlog.h"
#include "gso.h"

/*
 * Note the source port of a READ. If consecutive READs of different clients have the same port,
 * guess that the clients share a socket, and queue the replies so that they leave in one GSO
 * packet. A wrong guess only delays a reply briefly.
 */
void pbft_gso_read_from(struct pbft_instance *inst, u32 client, __be16 port)
{
	struct pbft_gso_queue *t = &inst->gso_queue;

	t->shared_socket = port == t->read_port && client != t->read_client;
	t->read_port = port;
	t->read_client = client;
}

static struct pbft_tx *next_slot(struct pbft_gso_queue *t, u32 cost)
{
	if (t->count == ARRAY_SIZE(t->waiting) || t->cost + cost > PBFT_TX_BUDGET)
		return NULL;
	t->cost += cost;
	return &t->waiting[t->count++];
}

struct pbft_tx *pbft_gso_slot(struct pbft_instance *inst, const struct pbft_out *out, u32 cost)
{
	struct pbft_gso_queue *t = &inst->gso_queue;

	if (out->auth != PBFT_AUTH_MAC || !READ_ONCE(pbft_offload))
		return NULL;
	if (out->client)
		return t->shared_socket ? next_slot(t, cost) : NULL;
	if (!pbft_is_vote(out) || !pbft_vote_gathers(out, &inst->vote_marks, &t->until))
		return NULL;
	return next_slot(t, cost);
}

/*
 * Should the core now propose the requests that it has collected since pbft_burst_begin()? Not
 * while the journal is behind, or while the daemon executes batches that clients wait for, because
 * a new batch would only queue behind that work. This check runs again when the daemon or the
 * journal has caught up. But one batch stays in flight, because the other replicas can answer the
 * clients while our daemon stalls.
 */
bool pbft_burst_is_over(struct pbft_instance *inst)
{
	return inst->core && pbft_burst_waits(inst->core) && pbft_disk_ready(inst) &&
	       !(inst->daemon.unanswered && pbft_app_awaited(inst->core) &&
		 pbft_batch_in_flight(inst->core));
}

void pbft_gso_schedule(struct pbft_instance *inst)
{
	struct pbft_gso_queue *t = &inst->gso_queue;

	t->shared_socket = false;
	if (t->due || (!t->count && !pbft_burst_is_over(inst)))
		return;
	t->due = true;
	pbft_compat_bh_queue(&t->flush_work);
}
