// SPDX-License-Identifier: GPL-2.0
/*
 * GSO batches: messages of one length to the same replicas pass the network stack as one packet.
 *
 * Such messages occur only while several batches are in flight. During that time, PRE-PREPAREs and
 * votes are queued for a bottom-half work item. It runs when the softirq has processed the
 * datagrams that had already arrived, or at once outside of a softirq. So nothing waits for a
 * future datagram.
 *
 * The same work ends the core's burst, so that the requests among those datagrams share a batch.
 */
#include "journal/journal.h"
#include "gso.h"

/* Keep queueing votes for this many batches after the last one that overlapped with another. */
#define LINGER	4

struct pbft_tx *pbft_gso_slot(struct pbft_instance *inst, const struct pbft_out *out)
{
	const struct pbft_hdr *hdr = (const void *)out->buf->data;
	struct pbft_gso_queue *t = &inst->gso_queue;
	u64 seq = le64_to_cpu(hdr->seq);

	if (!pbft_is_vote(out) || out->auth != PBFT_AUTH_MAC || !READ_ONCE(pbft_offload))
		return NULL;
	if (seq > inst->vote_marks.committed + 1)
		t->until = max(t->until, seq + LINGER);
	if (seq > t->until || t->count == ARRAY_SIZE(t->waiting))
		return NULL;
	return &t->waiting[t->count++];
}

/*
 * The burst continues while the daemon executes batches that clients wait for, because more batches
 * would only queue behind them, and while the journal is behind. Both call into the core when they
 * have caught up.
 */
bool pbft_burst_is_over(struct pbft_instance *inst)
{
	return inst->core && pbft_burst_waits(inst->core) && pbft_disk_ready(inst) &&
	       !(inst->daemon.unanswered && pbft_app_awaited(inst->core));
}

void pbft_gso_schedule(struct pbft_instance *inst)
{
	struct pbft_gso_queue *t = &inst->gso_queue;

	if (t->due || (!t->count && !pbft_burst_is_over(inst)))
		return;
	t->due = true;
	pbft_compat_bh_queue(&t->flush_work);
}
