/* SPDX-License-Identifier: GPL-2.0 */
/*
 * For pbftctl doctor: a client normally drops the replies that come after an operation is decided.
 * An audited client compares them all, and finds the replicas that contradict a proven result.
 */
#ifndef PBFT_LIBPBFT_AUDIT_H
#define PBFT_LIBPBFT_AUDIT_H

#include "client.h"
#include "core/base/types.h"

struct pbft_audit_result {
	u32 compared[PBFT_N_MAX];	/* replies that were compared with a proven result */
	/* Those of the compared replies that contradict the result. */
	u32 wrong[PBFT_N_MAX];
	u64 proven;			/* replicas that are proven to have answered wrongly */
};

/* Return 0 or -ENOMEM. With @ordered, the client orders all its reads. */
int pbft_audit_begin(struct pbft_client *c, bool ordered);
/* Wait briefly for late replies, and add the findings to @result. */
void pbft_audit_end(struct pbft_client *c, struct pbft_audit_result *result);

#endif /* PBFT_LIBPBFT_AUDIT_H */
