/* SPDX-License-Identifier: GPL-2.0 */
/* Turns a batch of the core into the requests that pbft_apply_batch() executes. */
#ifndef PBFT_APPLY_REQUESTS_H
#define PBFT_APPLY_REQUESTS_H

#include "store/store.h"

/* Fill @reqs from @batch, which is NULL for a null batch. Return the number of its requests. */
static inline u32 pbft_store_requests(const struct pbft_batch *batch,
				      struct pbft_store_req reqs[PBFT_BATCH_MAX])
{
	const u32 count = batch ? pbft_batch_count(batch) : 0;
	struct pbft_batch_req req;

	for (u32 i = 0; i < count && i < PBFT_BATCH_MAX; i++) {
		pbft_batch_req(batch, i, &req);
		reqs[i] = (struct pbft_store_req){ req.client, req.session, req.t, req.op, req.op_len };
	}
	return count;
}

#endif /* PBFT_APPLY_REQUESTS_H */
