/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SIM_MEMORY_BOUND_H
#define PBFT_SIM_MEMORY_BOUND_H

#include "core/internal.h"

/* Upper bound of the memory one core may hold, in bytes. */
static inline u64 pbft_config_memory(const struct pbft_config *cfg)
{
	u64 l = cfg->l, n = cfg->n;
	u64 slots = 2 * l * (sizeof(struct pbft_slot) +
			     n * (3 * sizeof(struct pbft_digest) + sizeof(struct pbft_copy)));
	/*
	 * Each slot of the window may hold PBFT_Q_RING pre-prepared batches and four others: the
	 * accepted one, one that waits to be accepted, a fetched one and the committed one. Each
	 * of the L slots below the window keeps only its committed batch, for peers that lag.
	 */
	u64 batches = l * (PBFT_Q_RING + 4) * PBFT_MSG_MAX + l * PBFT_MSG_MAX;
	/* The replies to one batch exist before they are charged, or the excess is taken back. */
	u64 replies = (u64)PBFT_BATCH_MAX * pbft_footprint(PBFT_OP_MAX);
	u64 vcs = n * (3 * PBFT_MSG_MAX + n * sizeof(struct pbft_ack_rec));

	return sizeof(struct pbft_core) + slots + batches + replies + vcs +
	       pbft_config_client_memory(cfg);
}

#endif /* PBFT_SIM_MEMORY_BOUND_H */
