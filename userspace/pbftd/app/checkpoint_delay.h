/* SPDX-License-Identifier: GPL-2.0 */
/*
 * State transfer: waiting for a peer that installs one state after another, each too late.
 * We keep our checkpoints back for a moment. So none becomes stable, and its target stands still.
 */
#ifndef PBFT_PBFTD_APP_CHECKPOINT_DELAY_H
#define PBFT_PBFTD_APP_CHECKPOINT_DELAY_H

#include "backend.h"

/* All zero: nobody is waited for. */
struct pbft_wait {
	u64 until;
	u64 rest_until;		/* nobody is waited for again before */
	u32 count;
	struct pbft_kept_back {
		u64 seq;
		struct pbft_digest root;
	} kept[PBFT_SNAPSHOTS_MAX];
};

/* Return true if the datagram was a WAIT. */
bool pbft_wait_recv(struct pbft_wait *w, struct pbft_backend *b, u64 now, const void *data, u32 len);
/* Tell the backend, now or later. These two return as it does. */
int pbft_wait_checkpointed(struct pbft_wait *w, struct pbft_backend *b, u64 seq,
			   const struct pbft_digest *root);
int pbft_wait_end(struct pbft_wait *w, struct pbft_backend *b);

static inline u64 pbft_wait_deadline(const struct pbft_wait *w)
{
	return w->until ?: U64_MAX;
}

#endif /* PBFT_PBFTD_APP_CHECKPOINT_DELAY_H */
