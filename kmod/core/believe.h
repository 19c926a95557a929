/* SPDX-License-Identifier: GPL-2.0 */
/* When a client believes that its operation is in the log. For libpbft and the simulator. */
#ifndef PBFT_CORE_BELIEVE_H
#define PBFT_CORE_BELIEVE_H

#include "core.h"

/* What one replica's REPLY says of an operation. */
struct pbft_word {
	u64 view, seq;
	u8 status;		/* enum pbft_reply_status */
	bool tentative;
};

/**
 * pbft_believe_logged() - is the operation in the log for good?
 * @cfg: of the cluster
 * @words: each of another replica
 * @count: how many
 *
 * Return: 0 if these words do not prove it. Else a batch: it executes there or before.
 */
u64 pbft_believe_logged(const struct pbft_config *cfg, const struct pbft_word *words, u32 count);

#endif /* PBFT_CORE_BELIEVE_H */
