// SPDX-License-Identifier: GPL-2.0
/* Calls the program back. */
#include <errno.h>
#include <stdlib.h>

#include "pack.h"

void pbft_queue_call_back(struct queue *q, struct callback *callback, int err, u8 status,
			  const void *result, u32 len)
{
	bool within = q->calls->calling;

	if (!err) {
		q->calls->answered = true;
		q->result_len = (7 * q->result_len + len) / 8;
	}
	if (!callback->owed)
		return;
	if (q->orphaning) {
		q->orphans[q->n_orphans++] = *callback;
		callback->owed = false;
		return;
	}
	if (!err && is_dropped(status, result, len))
		err = -ENODATA;
	callback->owed = false;
	if (!--q->owed)
		q->expires = U64_MAX;
	q->called++;
	q->calls->called++;
	q->calls->calling = true;
	callback->done(callback->arg, err, status, result, len);
	q->calls->calling = within;
}

bool pbft_queue_reserve_orphans(struct queue *q)
{
	struct callback *orphans = reallocarray(q->orphans, q->owed + 1, sizeof(*orphans));

	q->orphans = orphans ?: q->orphans;
	return orphans;
}

void pbft_queue_fail_orphans(struct queue *q)
{
	while (q->n_orphans && !q->orphaning) {
		struct callback oldest = q->orphans[0];

		memmove(q->orphans, q->orphans + 1, --q->n_orphans * sizeof(oldest));
		pbft_queue_call_back(q, &oldest, -ESTALE, 0, NULL, 0);
	}
}
