/* SPDX-License-Identifier: GPL-2.0 */
/* Fetches a cluster's chain of rosters. */
#ifndef PBFT_LIBPBFT_LEDGER_ROSTERS_H
#define PBFT_LIBPBFT_LEDGER_ROSTERS_H

#include <pbft/client.h>

#include "lib/ledger/chain.h"

struct pbft_rosters {
	struct buf text;
	struct pbft_chain chain;
};

/*
 * Fetch the chain through @client, and verify it. Return 0, or -errno with a message in @why: that of
 * the client's call, -EOPNOTSUPP if the cluster has no chain, or -EBADMSG. @r may have an earlier one.
 */
int pbft_rosters_fetch(struct pbft_rosters *r, struct pbft_client *client,
		       const struct pbft_trust *trust, u64 deadline, char *why);
void pbft_rosters_free(struct pbft_rosters *r);

/* Call pbft_client_call() or pbft_client_call_read() until @deadline, and explain a failure in @why. */
int pbft_call_until(typeof(pbft_client_call) *call, struct pbft_client *client, const void *op,
		    u32 len, u64 deadline, struct buf *result, char *why);

#endif /* PBFT_LIBPBFT_LEDGER_ROSTERS_H */
