/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Delays our checkpoints briefly at the request of a lagging peer. A peer cannot catch up if a
 * newer checkpoint becomes stable during each of its state transfers. The delay lets it finish
 * while the checkpoint that it is fetching is still the latest.
 */
#ifndef PBFT_PBFTD_APP_CHECKPOINT_DELAY_H
#define PBFT_PBFTD_APP_CHECKPOINT_DELAY_H

#include "pbftd/loop/backend.h"

/* The checkpoints that we hold back so that a peer can catch up. Initially all zero. */
struct pbft_delay {
	u64 until;
	u64 ignore_until;		/* further requests to delay are ignored until then */
	u32 count;
	struct pbft_delayed_checkpoint {
		u64 seq;
		struct pbft_digest root;
	} kept[PBFT_SNAPSHOTS_MAX];
};

/* Handle a peer's request to delay checkpoints. */
void pbft_delay_recv(struct pbft_delay *w, struct pbft_backend *b, u64 now,
		     const struct pbft_xfer_wait *h);
/*
 * Report a checkpoint to the backend, or defer the report while a delay requested by a lagging peer
 * is in effect. pbft_delay_end() sends the deferred reports. Both functions return the backend's
 * result.
 */
int pbft_delay_checkpointed(struct pbft_delay *w, struct pbft_backend *b, u64 seq,
			    const struct pbft_digest *root);
int pbft_delay_end(struct pbft_delay *w, struct pbft_backend *b);

static inline u64 pbft_delay_deadline(const struct pbft_delay *w)
{
	return w->until ?: U64_MAX;
}

#endif /* PBFT_PBFTD_APP_CHECKPOINT_DELAY_H */
