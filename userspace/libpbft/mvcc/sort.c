// SPDX-License-Identifier: GPL-2.0
/* Sorts the keys of a range and applies its limit, because a page is in the order of the keys. */
#include "priv.h"

static int compare_numbers(s64 a, s64 b)
{
	return (a > b) - (a < b);
}

/* Compare two keys by the field that the request sorts by. Ties are in ascending order of key. */
static int compare(const void *left, const void *right, void *arg)
{
	const struct pbft_mvcc_kv *a = left, *b = right;
	const struct pbft_mvcc_request *rq = arg;
	int order;

	switch (rq->sort) {
	case PBFT_MVCC_VERSION:
		order = compare_numbers(a->version, b->version);
		break;
	case PBFT_MVCC_CREATE_REVISION:
		order = compare_numbers(a->create_revision, b->create_revision);
		break;
	case PBFT_MVCC_MOD_REVISION:
		order = compare_numbers(a->mod_revision, b->mod_revision);
		break;
	case PBFT_MVCC_VALUE:
		order = mvcc_cmp(a->value, b->value);
		break;
	default:
		order = mvcc_cmp(a->key, b->key);
	}
	return (rq->flags & PBFT_MVCC_DESCEND ? -order : order) ?: mvcc_cmp(a->key, b->key);
}

void mvcc_sort_and_limit(const struct mvcc_pages *p)
{
	const struct pbft_mvcc_request *rq = p->rq;
	struct pbft_mvcc_response *res = p->response;
	const u64 matching = mvcc_range_limit(rq) ? p->counted : res->n_kvs;

	if (res->n_kvs && (rq->sort != PBFT_MVCC_KEY || rq->flags & PBFT_MVCC_DESCEND))
		qsort_r(res->kvs, res->n_kvs, sizeof(*res->kvs), compare, (void *)rq);
	res->count = p->counted;
	res->more = rq->limit > 0 && matching > (p->cut ? res->n_kvs : (u64)rq->limit) &&
		    !(rq->flags & PBFT_MVCC_COUNT_ONLY);
	if (res->more)
		res->n_kvs = min_t(u64, res->n_kvs, rq->limit);
	for (size_t i = 0; rq->flags & PBFT_MVCC_KEYS_ONLY && i < res->n_kvs; i++)
		res->kvs[i].value = (struct pbft_slice){ "", 0 };
}

/* One key beyond the limit is kept, because it shows that there are more. */
void mvcc_select(struct mvcc_pages *p, struct mvcc_arena *to)
{
	struct pbft_mvcc_response *res = p->response;
	const size_t count = res->n_kvs, best = min_t(u64, p->comparable, (u64)p->rq->limit + 1);
	struct pbft_mvcc_kv *kvs = res->kvs;

	if (p->comparable)
		qsort_r(kvs, p->comparable, sizeof(*kvs), compare, (void *)p->rq);
	res->kvs = NULL;
	res->n_kvs = 0;
	for (size_t i = 0; i < count && !to->err; i++)
		if (i < best || i >= p->comparable)
			mvcc_append_version(to, res, kvs[i]);
	p->comparable = best;
	if (p->next.data)
		p->next = mvcc_copy(to, p->next);
}
