// SPDX-License-Identifier: GPL-2.0
#include "checkpoint_delay.h"

#define WAIT_MAX	NSEC_PER_SEC
/* The checkpoint delays that peers request take at most 1/WAIT_SHARE of the cluster's time. */
#define WAIT_SHARE	5

void pbft_delay_recv(struct pbft_delay *w, struct pbft_backend *b, u64 now,
		     const struct pbft_xfer_wait *h)
{
	u64 ns;

	if (now < w->ignore_until || w->until)
		return;
	/*
	 * Keep the delay of our checkpoints well below the setting Timeout, so that it does not
	 * make a backup start a view change.
	 */
	ns = min_t(u64, b->timeout / 3, WAIT_MAX);
	ns = min_t(u64, ns, le64_to_cpu(h->delay_ns));
	w->until = now + ns;
	/*
	 * For a while, ignore further requests to delay our checkpoints, so that delays take at
	 * most 1/WAIT_SHARE of the time. The factor n - 1 keeps that bound for the whole cluster,
	 * because a Byzantine peer could ask each of the other replicas in turn.
	 */
	w->ignore_until = now + ns * WAIT_SHARE * (b->schedule.n - 1);
}

int pbft_delay_checkpointed(struct pbft_delay *w, struct pbft_backend *b, u64 seq,
			    const struct pbft_digest *root)
{
	if (!w->until || w->count == ARRAY_SIZE(w->kept))
		return b->ops->checkpointed(b, seq, root);
	w->kept[w->count++] = (struct pbft_delayed_checkpoint){ seq, *root };
	return 0;
}

int pbft_delay_end(struct pbft_delay *w, struct pbft_backend *b)
{
	const u32 count = w->count;
	int rc = 0;

	w->until = 0;
	w->count = 0;
	for (u32 i = 0; !rc && i < count; i++)
		rc = b->ops->checkpointed(b, w->kept[i].seq, &w->kept[i].root);
	return rc;
}
