/* SPDX-License-Identifier: GPL-2.0 */
/* When a client believes that its operation is in the log. For libpbft and the simulator. */
#ifndef PBFT_CORE_BASE_LOGGED_CERT_H
#define PBFT_CORE_BASE_LOGGED_CERT_H

#include "quorum.h"

/* What one replica's REPLY says of an operation. */
struct pbft_timed_vote {
	u64 view, seq;
	u8 status;		/* enum pbft_reply_status */
	bool tentative;
	u8 from;
};

/**
 * pbft_accept_logged() - is the operation in the log for good?
 * @v: of the cluster
 * @read_only: its read-only path is on
 * @words: each of another replica
 * @count: how many
 *
 * Return: 0 if these words do not prove it. Else a batch: it executes there or before.
 */
u64 pbft_accept_logged(const struct pbft_voters *v, bool read_only, const struct pbft_timed_vote *words,
		       u32 count);

#endif /* PBFT_CORE_BASE_LOGGED_CERT_H */
