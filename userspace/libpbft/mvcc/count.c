// SPDX-License-Identifier: GPL-2.0
/*
 * Remembers how many keys follow a page of a list. A response has the number of all keys of its range.
 * Kubernetes reads a list in pages at one revision, and the replicas would count the rest of the list
 * for each page. But that number is the previous one minus the previous page's keys.
 */
#include "priv.h"

#define COUNTS	64	/* a newer list may evict the entry of another, whose page is then counted */

struct mvcc_count {
	struct pbft_digest of;	/* the revision and the range */
	u64 keys;
};

static struct mvcc_count *entry_of(const struct mvcc_call *c, u64 revision, struct pbft_slice key,
				   struct pbft_digest *of)
{
	u8 buf[MVCC_LONG_FIELDS_MAX];
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	mvcc_put(&w, revision, 8);
	mvcc_encode_range(&w, key, c->rq.end);
	pbft_result_digest(of, 0, buf, w.len);
	return &c->task.m->counts[of->b[0] % COUNTS];
}

static bool is_counted_page(const struct pbft_mvcc_request *rq)
{
	return rq->type == PBFT_MVCC_RANGE && mvcc_range_limit(rq) &&
	       !(rq->flags & (PBFT_MVCC_NO_COUNT | PBFT_MVCC_COUNT_ONLY));
}

void mvcc_count_recall(struct mvcc_call *c)
{
	const struct mvcc_count *known;
	struct pbft_digest of;

	if (!c->task.m->counts || !is_counted_page(&c->rq) || c->rq.revision <= 0 || !c->rq.key.data ||
	    !c->rq.end.data)
		return;
	known = entry_of(c, c->rq.revision, c->rq.key, &of);
	c->known_count = pbft_digest_eq(&known->of, &of) ? known->keys : 0;
	c->rq.flags |= c->known_count ? PBFT_MVCC_NO_COUNT : 0;
}

void mvcc_count_remember(struct mvcc_call *c)
{
	struct pbft_mvcc_response *res = &c->response;
	struct pbft_mvcc *m = c->task.m;
	struct mvcc_count *known;
	struct pbft_slice next;
	struct pbft_digest of;

	res->count = c->known_count ?: (u64)res->count;
	if (!(c->known_count || is_counted_page(&c->rq)) || !res->more)
		return;
	m->counts = m->counts ?: calloc(COUNTS, sizeof(*m->counts));
	if (!m->counts)
		return;
	next = res->kvs[res->n_kvs - 1].key;
	next.len++;		/* the copy ends with a zero byte */
	known = entry_of(c, c->pages->at.rev - 1, next, &of);
	*known = (struct mvcc_count){ of, res->count - res->n_kvs };
}
