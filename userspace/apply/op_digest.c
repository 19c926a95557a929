// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps a checksum of the result and the writes of each recent operation. When replicas diverge,
 * pbftd/app/divergence.c compares these to find the first operation that differs.
 */
#include <stdlib.h>
#include "service.h"

#define TRACED	(1u << 14)	/* operations kept; usually more than in a checkpoint interval */

struct pbft_traces {
	u32 first, n;		/* index of the oldest entry in @ring, and number of entries */
	struct pbft_traced ring[TRACED];
};

static struct pbft_traced *entry(struct pbft_traces *t, u32 i)
{
	return &t->ring[(t->first + i) % TRACED];
}

static u64 mix(u64 sum, const void *data, u32 len)
{
	const u8 *p = data;
	u32 i;

	for (i = 0; i < len; i++)
		sum = (sum ^ p[i]) * 1099511628211ull;	/* FNV-1a */
	return sum;
}

void pbft_trace_write(struct pbft_op *op, const void *key, u32 klen, const MDB_val *value)
{
	struct pbft_digest d;

	if (!pbft_service_of(op->st)->refuses)
		return;
	op->sum = mix(op->sum, key, klen);
	if (value)
		pbft_value_digest(&d, value->mv_data, value->mv_size);
	op->sum = value ? mix(op->sum, d.b, sizeof(d.b)) : ~op->sum;
}

/* Drop the checksums from batch @seq on, because those batches are about to be executed again. */
void pbft_trace_batch(struct pbft_store *st, u64 seq)
{
	struct pbft_traces *t = st->apply->traces;

	while (t && t->n && entry(t, t->n - 1)->seq >= seq)
		t->n--;
}

void pbft_trace_operation(struct pbft_store *st, u64 seq, const struct pbft_op *op)
{
	struct pbft_digest digest;
	struct pbft_traced *e;

	if (!pbft_service_of(st)->refuses)
		return;
	if (!st->apply->traces)
		st->apply->traces = calloc(1, sizeof(*st->apply->traces));
	if (!st->apply->traces)
		/* Ignore the failure, because the checksums are only for diagnosis. */
		return;
	if (st->apply->traces->n == TRACED) {
		st->apply->traces->first++;
		st->apply->traces->n--;
	}
	pbft_value_digest(&digest, op->result.out, op->result.len);
	e = entry(st->apply->traces, st->apply->traces->n++);
	*e = (struct pbft_traced){
		.seq = seq, .number = op->number, .client = op->client,
		.len = op->len, .sum = op->status == PBFT_ST_OK ? op->sum : 1,
	};
	e->sum = mix(e->sum, digest.b, sizeof(digest.b));
	memcpy(e->text, op->data, min(op->len, (u32)sizeof(e->text)));
}

const struct pbft_traced *pbft_traced_from(struct pbft_store *st, u64 seq, u32 number, u32 skip)
{
	struct pbft_traces *t = st->apply->traces;
	u32 low = 0, high = t ? t->n : 0, mid;

	while (low < high) {
		const struct pbft_traced *e = entry(t, mid = (low + high) / 2);

		if (e->seq < seq || (e->seq == seq && e->number < number))
			low = mid + 1;
		else
			high = mid;
	}
	return t && skip < t->n - low ? entry(t, low + skip) : NULL;
}
