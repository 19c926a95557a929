// SPDX-License-Identifier: GPL-2.0
/*
 * Builds the response to a request. If the keys of a range did not all fit in the result, the
 * client fetches the rest in further reads (pages), which all see the same state as the first read.
 * It then sorts the keys and applies the request's limit. Finally, for the keys that remain, it
 * fetches any values that were too large for a page.
 */
#include "priv.h"

static bool is_range(const struct mvcc_pages *p)
{
	return p->rq->type == PBFT_MVCC_RANGE;
}

static bool within(s64 revision, s64 least, s64 most)
{
	return (!least || revision >= least) && (!most || revision <= most);
}

static void add_version(struct mvcc_call *c, struct mvcc_pages *p, struct pbft_mvcc_kv *kv)
{
	const struct pbft_mvcc_request *rq = p->rq;
	struct pbft_mvcc_response *res = p->response;
	struct pbft_mvcc_kv *kvs;

	if (is_range(p) &&
	    !(within(kv->mod_revision, rq->min_mod_revision, rq->max_mod_revision) &&
	      within(kv->create_revision, rq->min_create_revision, rq->max_create_revision)))
		return;
	if (c->filter && !c->filter(rq, kv))
		return;
	kvs = mvcc_grow(&c->arena, res->kvs, res->n_kvs, sizeof(*kvs));
	if (!kvs)
		return;
	if (mvcc_range_flags(rq) & PBFT_MVCC_KEYS_ONLY)
		kv->value = (struct pbft_slice){ "", 0 };
	mvcc_keep_version(&c->arena, kv);
	res->kvs = kvs;
	res->kvs[res->n_kvs++] = *kv;
}

static void decode_page(struct mvcc_call *c, struct mvcc_pages *p, struct mvcc_reader *r)
{
	const u8 end = mvcc_get(r, 1);
	struct pbft_mvcc_kv kv;

	if (end == MVCC_PAGE_UNREAD)
		return;
	p->counted += mvcc_get(r, 4);
	for (u32 listed = mvcc_get(r, 4); listed && !r->bad && !c->arena.err; listed--) {
		mvcc_get_version(r, &kv);
		add_version(c, p, &kv);
	}
	p->next = end == MVCC_PAGE_MORE ? mvcc_copy(&c->arena, mvcc_get_string(r)) :
					  (struct pbft_slice){ 0 };
}

static void decode_first_page(struct mvcc_call *c, const struct pbft_mvcc_request *rq,
			      struct pbft_mvcc_response *res, struct mvcc_reader *r)
{
	struct mvcc_pages *pages = mvcc_grow(&c->arena, c->pages, c->n_pages, sizeof(*pages));

	if (!pages)
		return;
	c->pages = pages;
	pages[c->n_pages] = (struct mvcc_pages){ rq, res, mvcc_get_pos(r), rq->key, 0 };
	decode_page(c, &pages[c->n_pages++], r);
}

static void decode(struct mvcc_call *c, const struct pbft_mvcc_request *rq,
		   struct pbft_mvcc_response *res, struct mvcc_reader *r)
{
	*res = (struct pbft_mvcc_response){ .type = rq->type };
	if (rq->type == PBFT_MVCC_RANGE || rq->flags & PBFT_MVCC_PREV_KV)
		decode_first_page(c, rq, res, r);
	if (rq->type == PBFT_MVCC_DELETE)
		res->count = mvcc_get(r, 4);
	if (rq->type == PBFT_MVCC_TXN) {
		res->succeeded = mvcc_get(r, 1);
		res->n_responses = res->succeeded ? rq->n_success : rq->n_failure;
		res->responses = mvcc_alloc(&c->arena, res->n_responses * sizeof(*res));
		for (size_t i = 0; !c->arena.err && i < res->n_responses; i++)
			decode(c, (res->succeeded ? rq->success : rq->failure) + i,
			       res->responses + i, r);
	}
	res->revision = mvcc_get(r, 8);
}

/* ---- sorting and the limit ------------------------------------------------------------- */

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

static void sort_and_limit(const struct mvcc_pages *p)
{
	const struct pbft_mvcc_request *rq = p->rq;
	struct pbft_mvcc_response *res = p->response;
	const u64 matching = mvcc_range_limit(rq) ? p->counted : res->n_kvs;

	if (res->n_kvs && (rq->sort != PBFT_MVCC_KEY || rq->flags & PBFT_MVCC_DESCEND))
		qsort_r(res->kvs, res->n_kvs, sizeof(*res->kvs), compare, (void *)rq);
	res->count = p->counted;
	res->more = rq->limit > 0 && matching > (u64)rq->limit && !(rq->flags & PBFT_MVCC_COUNT_ONLY);
	if (res->more)
		res->n_kvs = min_t(u64, res->n_kvs, rq->limit);
	for (size_t i = 0; rq->flags & PBFT_MVCC_KEYS_ONLY && i < res->n_kvs; i++)
		res->kvs[i].value = (struct pbft_slice){ "", 0 };
}

/* ---- fetching the remaining pages and large values ------------------------------------------- */

/*
 * Handle a failure to read the rest of a response. If its revision has been compacted meanwhile, a
 * read-only request starts again. A request that writes cannot, because it has already executed.
 */
static void fail(struct mvcc_call *c, int err)
{
	if (err == PBFT_MVCC_COMPACTED && !c->writes)
		mvcc_call_restart(c);
	else
		mvcc_call_finish(c, err > 0 && c->writes ? -ENODATA : err);
}

static void values_fetched(struct mvcc_task *t, int err)
{
	struct mvcc_call *c = to_call(t);

	if (err) {
		fail(c, err);
		return;
	}
	for (const struct mvcc_pages *p = c->pages; p < c->pages + c->n_pages; p++)
		if (is_range(p) && p->rq->sort == PBFT_MVCC_VALUE)
			sort_and_limit(p);
	mvcc_call_finish(c, 0);
}

static void fetch_values(struct mvcc_call *c)
{
	for (const struct mvcc_pages *p = c->pages; p < c->pages + c->n_pages; p++) {
		if (is_range(p) && p->rq->sort != PBFT_MVCC_VALUE)
			sort_and_limit(p);
		for (size_t i = 0; i < p->response->n_kvs; i++)
			mvcc_fetch_add(&c->fetch, &c->arena, &p->response->kvs[i]);
	}
	mvcc_fetch_start(&c->fetch, &c->task, &c->arena, values_fetched);
}

static mvcc_reply_fn page_arrived;

static int request_page(struct mvcc_call *c, const struct mvcc_pages *p)
{
	const u32 limit = is_range(p) ? mvcc_range_limit(p->rq) : 0;
	const bool only_count = limit && p->response->n_kvs >= limit;
	struct pbft_kv_writer w = MVCC_FIELDS;

	mvcc_put_pos(&w, p->at);
	mvcc_put(&w, mvcc_range_flags(p->rq) | (only_count ? PBFT_MVCC_COUNT_ONLY : 0), 1);
	mvcc_put(&w, limit && !only_count ? limit - p->response->n_kvs : 0, 4);
	mvcc_put_range(&w, p->next, p->rq->end);
	return mvcc_send(&c->task, MVCC_READ, MVCC_OP_PAGE, &w, page_arrived, NULL);
}

static void continue_range(struct mvcc_call *c, const struct mvcc_reader *decoded)
{
	int err = c->arena.err ?: mvcc_get_done(decoded) ? 0 : -EBADMSG;

	while (!err && c->pages_done < c->n_pages && !c->pages[c->pages_done].next.data)
		c->pages_done++;
	if (!err && c->pages_done == c->n_pages) {
		fetch_values(c);
		return;
	}
	err = err ?: request_page(c, &c->pages[c->pages_done]);
	if (err)
		fail(c, err);
}

static void page_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_call *c = to_call(t);

	if (err) {
		fail(c, err);
		return;
	}
	decode_page(c, &c->pages[c->pages_done], r);
	continue_range(c, r);
}

void mvcc_call_decode(struct mvcc_call *c, struct mvcc_reader *r)
{
	decode(c, &c->rq, &c->response, r);
	continue_range(c, r);
}
