/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds replicas that send wrong results, for pbftctl doctor. A client normally drops the replies
 * that arrive after it has accepted a result. During an audit it compares all replies with the
 * result that enough replicas agree on.
 */
#ifndef PBFT_LIBPBFT_AUDIT_H
#define PBFT_LIBPBFT_AUDIT_H

#include "client.h"
#include "core/base/types.h"

struct pbft_audit_result {
	/* Per replica: how many of its replies could be compared with an agreed result. */
	u32 compared[PBFT_N_MAX];
	/* Per replica: how many of those replies contradict the agreed result. */
	u32 wrong[PBFT_N_MAX];
	/* Bitmap of the replicas whose wrong replies prove that they are faulty. */
	u64 proven;
};

/* Start an audit. If @ordered is set, reads are ordered like writes. Return 0 or -ENOMEM. */
int pbft_audit_begin(struct pbft_client *c, bool ordered);
/* Wait briefly for late replies, and add the findings to @result. */
void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result);

#endif /* PBFT_LIBPBFT_AUDIT_H */
