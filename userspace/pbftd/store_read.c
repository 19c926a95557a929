// SPDX-License-Identifier: GPL-2.0
/*
 * Reads without an order: the answer, and since when it has been the same, which is
 * what lets clients put together answers of replicas that stand at different batches.
 *
 * That is known by a table of the last change of keys, by a hash of them. It is not
 * part of the state and begins with the first read; what it does not know it dates
 * too late, never too early.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "store.h"

#define PLACES	4096

struct pbft_recent {
	u64 seq;		/* the table is right for the state after this batch */
	u64 any;		/* last change of anything */
	u64 changed[PLACES];
	struct pbft_store_results result;
};

/* FNV-1a. Keys made to collide make their own reads be ordered, nothing worse. */
static u64 *place(struct pbft_recent *r, const u8 *key, u32 len)
{
	u32 h = 2166136261u, i;

	for (i = 0; i < len; i++)
		h = (h ^ key[i]) * 16777619u;
	return &r->changed[(h ^ h >> 16) % PLACES];
}

/* The state is another than the table knows of: a new one, or one that was fetched. */
static void begin(struct pbft_recent *r, u64 seq)
{
	u32 i;

	r->seq = seq;
	r->any = seq;
	for (i = 0; i < PLACES; i++)
		r->changed[i] = seq;
}

/* By the batch under way. */
void pbft_recent_changed(struct pbft_store *st, const void *key, u32 klen)
{
	struct pbft_recent *r = st->recent;

	if (!r)
		return;
	r->any = st->head.seq + 1;
	*place(r, key, klen) = r->any;
}

void pbft_recent_batch(struct pbft_store *st)
{
	struct pbft_recent *r = st->recent;

	if (r && st->head.seq != r->seq + 1)
		begin(r, st->head.seq);
	else if (r)
		r->seq = st->head.seq;
}

u64 pbft_recent_key(const struct pbft_store *st, const void *key, u32 klen)
{
	return *place(st->recent, key, klen);
}

u64 pbft_recent_any(const struct pbft_store *st)
{
	return st->recent->any;
}

int pbft_store_read(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_result *res, u64 *from)
{
	struct pbft_recent *r = st->recent;
	int ret;

	if (!r) {
		r = calloc(1, sizeof(*r));
		if (!r) {
			snprintf(st->err, sizeof(st->err), "out of memory for reads");
			return -ENOMEM;
		}
		begin(r, st->head.seq);
		st->recent = r;
	}
	if (r->seq != st->head.seq)
		begin(r, st->head.seq);
	r->result.count = 0;
	r->result.len = 0;
	ret = pbft_store_peek(st, read, &r->result, from);
	if (ret <= 0)
		return ret;
	res->status = r->result.r[0].status;
	res->len = r->result.r[0].len;
	res->data = r->result.buf;
	return 1;
}

void pbft_recent_free(struct pbft_store *st)
{
	if (!st->recent)
		return;
	pbft_store_results_free(&st->recent->result);
	free(st->recent);
	st->recent = NULL;
}
