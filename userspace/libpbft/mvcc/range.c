// SPDX-License-Identifier: GPL-2.0
/*
 * Builds the response to a request. If the keys of a range did not all fit in the result, the
 * client fetches the rest in further reads (pages), which all see the same state as the first read.
 * It then sorts the keys and applies the request's limit. Finally, for the keys that remain, it
 * fetches any values that were too large for a page.
 *
 * A sorted or filtered range with a limit keeps only the best keys so far, the candidates. A range with
 * a limit that would exceed the memory limit ends early, as if its limit were lower.
 */
#include "priv.h"

#define MEMORY_MARGIN	(1u << 20)	/* for one more page, and the arena's partly used blocks */
/* A range that ends early takes this part of the memory limit, which spares its caller's memory too. */
#define SHORT_PAGE_SHARE	4

static bool is_range(const struct mvcc_pages *p)
{
	return p->rq->type == PBFT_MVCC_RANGE;
}

/* Is it left to us to choose which keys are within the limit? */
static bool selects(const struct mvcc_pages *p)
{
	return is_range(p) && p->rq->limit > 0 && !mvcc_range_limit(p->rq);
}

static struct mvcc_arena *arena_of(struct mvcc_call *c, const struct mvcc_pages *p)
{
	return selects(p) && p->requested ? &c->candidates : &c->arena;
}

static void add_version(struct mvcc_call *c, struct mvcc_pages *p, struct pbft_mvcc_kv *kv)
{
	const struct pbft_mvcc_request *rq = p->rq;
	const struct mvcc_selection s = mvcc_selection_of(rq);

	if (is_range(p) &&
	    !mvcc_passes(&s, kv->key, kv->mod_revision, kv->create_revision, kv->lease))
		return;
	if (mvcc_range_flags(rq) & PBFT_MVCC_KEYS_ONLY)
		kv->value = (struct pbft_slice){ "", 0 };
	c->omitted += kv->value.data || selects(p) ? 0 : kv->value.len;
	mvcc_append_version(arena_of(c, p), p->response, *kv);
}

static void decode_page(struct mvcc_call *c, struct mvcc_pages *p, struct mvcc_reader *r)
{
	struct mvcc_arena *a = arena_of(c, p);
	const u8 end = mvcc_get(r, 1);
	struct pbft_mvcc_kv kv;

	if (end == MVCC_PAGE_UNREAD)
		return;
	p->counted += mvcc_get(r, 4);
	for (u32 listed = mvcc_get(r, 4); listed && !r->bad && !a->err; listed--) {
		mvcc_get_version(r, &kv);
		add_version(c, p, &kv);
	}
	p->next = end == MVCC_PAGE_MORE ? mvcc_copy(a, mvcc_get_string(r)) : (struct pbft_slice){ 0 };
}

static void decode_first_page(struct mvcc_call *c, const struct pbft_mvcc_request *rq,
			      struct pbft_mvcc_response *res, struct mvcc_reader *r)
{
	struct mvcc_pages *pages = mvcc_grow(&c->arena, c->pages, c->n_pages, sizeof(*pages));

	if (!pages)
		return;
	c->pages = pages;
	pages[c->n_pages] = (struct mvcc_pages){
		.rq = rq, .response = res, .at = mvcc_get_pos(r), .next = rq->key,
	};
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

/* ---- fetching the remaining pages and large values ------------------------------------------- */

/*
 * Handle a failure to read the rest of a response. If its revision has been compacted meanwhile, a
 * read-only request starts again. A request that writes cannot, because it has already executed.
 */
static void fail(struct mvcc_call *c, int err)
{
	if (err == PBFT_MVCC_COMPACTED && !c->encoded.writes)
		mvcc_call_restart(c);
	else
		mvcc_call_fail_result(c, err);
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
			mvcc_sort_and_limit(p);
	mvcc_call_finish(c, 0);
}

/* A response that has been admitted whole waits no more, but its caller may still give it up. */
static int check_wanted(struct mvcc_task *t)
{
	const struct mvcc_call *c = to_call(t);
	const int err = c->admit(c->arg, c->admitted, true);

	return err == -EAGAIN ? 0 : err;
}

static void fetch_values(struct mvcc_call *c)
{
	if (c->admit && c->fetch.bytes > MVCC_PORTION)
		c->fetch.check = check_wanted;
	if (!c->fetch.count || mvcc_call_may_grow(c, true, fetch_values))
		mvcc_fetch_start(&c->fetch, &c->task, &c->arena, values_fetched);
}

/* Could the response exceed the memory limit with @values more bytes, if the array of @p grows again? */
static bool lacks_memory(const struct mvcc_call *c, const struct mvcc_pages *p, size_t values)
{
	const size_t limit = c->arena.limit;

	return is_range(p) && p->rq->limit > 0 && p->response->n_kvs &&
	       c->arena.total + values + 2 * p->response->n_kvs * sizeof(struct pbft_mvcc_kv) >
	       limit - min_t(size_t, limit / 2, MEMORY_MARGIN);
}

/* End the range early, after at least one key, unless all its missing values fit. */
static void shorten(struct mvcc_call *c, struct mvcc_pages *p)
{
	struct pbft_mvcc_response *res = p->response;
	const size_t limit = c->arena.limit;
	/* The list of missing values doubles as it grows, and its shorter copies stay. */
	const size_t used = c->arena.total + 4 * res->n_kvs * sizeof(*c->fetch.missing);
	const size_t room = limit - min_t(size_t, limit, used + MEMORY_MARGIN / 2);
	size_t bytes = c->fetch.bytes, fit = 1;

	for (size_t i = 0; i < res->n_kvs; i++) {
		bytes += res->kvs[i].value.data ? 0 : res->kvs[i].value.len;
		fit = bytes <= min(limit / SHORT_PAGE_SHARE, room) ? i + 1 : fit;
	}
	if (fit < res->n_kvs && (p->cut || lacks_memory(c, p, bytes))) {
		res->n_kvs = fit;
		res->more = true;
	}
}

static void complete_ranges(struct mvcc_call *c)
{
	for (struct mvcc_pages *p = c->pages; p < c->pages + c->n_pages; p++) {
		if (is_range(p) && p->rq->sort != PBFT_MVCC_VALUE) {
			mvcc_sort_and_limit(p);
			shorten(c, p);
		}
		for (size_t i = 0; i < p->response->n_kvs; i++)
			mvcc_fetch_add(&c->fetch, &c->arena, &p->response->kvs[i]);
	}
	mvcc_count_remember(c);
	fetch_values(c);
}

static mvcc_reply_fn page_arrived;
static void advance(struct mvcc_call *c);

/*
 * Pages without values are far fewer, but each value of the result then takes a read of its own.
 * That pays once the pages have taken as many reads.
 */
static bool omits_values(const struct mvcc_pages *p)
{
	return selects(p) && p->rq->sort != PBFT_MVCC_VALUE && p->requested >= (u64)p->rq->limit;
}

static int send_page(struct mvcc_call *c, u32 flags, u32 limit, struct mvcc_range range,
		     mvcc_reply_fn *fn, void *arg)
{
	struct mvcc_pages *p = &c->pages[c->pages_done];
	const bool select = c->unselected.w.out && mvcc_is_selectable(p->rq);
	u8 buf[MVCC_LONG_FIELDS_MAX + MVCC_SELECTION_SIZE], opcode;
	struct pbft_kv_writer w = { buf, sizeof(buf), 0 };

	mvcc_put_pos(&w, p->at);
	mvcc_put(&w, mvcc_range_flags(p->rq) | flags | (select ? MVCC_SELECT : 0), 1);
	mvcc_put(&w, select ? mvcc_selection_limit(p->rq) : limit, 4);
	opcode = MVCC_OP_PAGE | mvcc_encode_range(&w, range.key, range.end) |
		 (range.end.len && !(flags & MVCC_SPLIT) ? MVCC_SPARSE : 0);
	if (select)
		mvcc_put_selection(&w, mvcc_selection_of(p->rq));
	return mvcc_send(&c->task, range.end.len ? MVCC_BULK : MVCC_READ, opcode, &w, fn, arg);
}

static bool may_split(const struct mvcc_call *c, const struct mvcc_pages *p)
{
	const struct pbft_mvcc *m = c->task.m;

	return p->rq->end.len && !selects(p) && pbft_client_cluster(m->client)->cfg.read_only &&
	       now_ns() >= m->unsplit_until;
}

static void request_page(struct mvcc_call *c)
{
	struct mvcc_pages *p = &c->pages[c->pages_done];
	const u32 limit = is_range(p) ? mvcc_range_limit(p->rq) : 0;
	const bool only_count = limit && (p->response->n_kvs >= limit || lacks_memory(c, p, c->omitted));
	u32 flags;

	if (!mvcc_call_may_grow(c, false, request_page))
		return;
	p->cut |= only_count && p->response->n_kvs < limit;
	p->requested++;
	flags = (only_count ? PBFT_MVCC_COUNT_ONLY : may_split(c, p) ? MVCC_SPLIT : 0) |
		(omits_values(p) ? PBFT_MVCC_KEYS_ONLY : 0);
	if (send_page(c, flags, limit && !only_count ? limit - p->response->n_kvs : 0,
		      (struct mvcc_range){ p->next, p->rq->end }, page_arrived, flags & MVCC_SPLIT ? p : NULL))
		fail(c, -ENOMEM);
}

static void candidates_fetched(struct mvcc_task *t, int err)
{
	to_call(t)->fetch = (struct mvcc_fetch){ 0 };
	if (err)
		fail(to_call(t), err);
	else
		advance(to_call(t));
}

static void fetch_candidates(struct mvcc_call *c)
{
	if (mvcc_call_may_grow(c, false, fetch_candidates))
		mvcc_fetch_start(&c->fetch, &c->task, &c->candidates, candidates_fetched);
}

/*
 * Drop the candidates that have lost, whenever their memory has doubled and at the range's end. To
 * sort by value, list the next portion of missing values in c->fetch.
 */
static void narrow_candidates(struct mvcc_call *c, struct mvcc_pages *p)
{
	struct mvcc_arena *a = &c->candidates, kept = { .limit = a->limit };
	const size_t portion = min_t(size_t, MVCC_PORTION, a->limit / 8);
	struct pbft_mvcc_response *res = p->response;

	if (a->total > p->kept + min_t(size_t, p->kept + MVCC_PIECE, (a->limit - p->kept) / 2)) {
		mvcc_select(p, &kept);
		mvcc_arena_free(a);
		*a = kept;
		p->kept = a->total;
	}
	for (; p->comparable < res->n_kvs && c->fetch.bytes <= portion; p->comparable++)
		if (p->rq->sort == PBFT_MVCC_VALUE)
			mvcc_fetch_add(&c->fetch, a, &res->kvs[p->comparable]);
	if (a->total && !a->err && !p->next.data && !c->fetch.count) {
		mvcc_select(p, &c->arena);
		mvcc_arena_free(a);
	}
}

static int memory_error(const struct mvcc_call *c)
{
	return c->arena.err ?: c->candidates.err;
}

/* Take the next step of the first range that is incomplete. */
static void advance(struct mvcc_call *c)
{
	for (; !memory_error(c) && c->pages_done < c->n_pages; c->pages_done++) {
		struct mvcc_pages *p = &c->pages[c->pages_done];

		if (selects(p))
			narrow_candidates(c, p);
		if (c->fetch.count || p->next.data)
			break;
	}
	if (memory_error(c))
		fail(c, memory_error(c));
	else if (c->fetch.count)
		fetch_candidates(c);
	else if (c->pages_done < c->n_pages)
		request_page(c);
	else
		complete_ranges(c);
}

static void continue_range(struct mvcc_call *c, const struct mvcc_reader *decoded)
{
	if (memory_error(c) || mvcc_get_done(decoded))
		advance(c);
	else
		fail(c, -EBADMSG);
}

/* A page that ends before its split, or the memory limit, makes the later pages useless. */
static void decode_ahead(struct mvcc_call *c)
{
	struct mvcc_pages *p = &c->pages[c->pages_done];
	struct mvcc_reader r = { 0 };

	for (const struct mvcc_split *s = c->ahead.page; s < c->ahead.page + c->ahead.count; s++) {
		if (!mvcc_get_done(&r) || lacks_memory(c, p, c->omitted))
			break;
		r = (struct mvcc_reader){ s->result.data, s->result.len, false };
		decode_page(c, p, &r);
		if (p->next.data || !s->end.len)
			break;
		p->next = mvcc_copy(&c->arena, s->end);
	}
	mvcc_ahead_free(&c->ahead);
	continue_range(c, &r);
}

static void split_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_call *c = to_call(t);

	((struct mvcc_split *)arg)->result = mvcc_copy(&c->ahead.arena, mvcc_get_bytes(r, r->left));
	if (err || c->ahead.arena.err)
		fail(c, err ?: c->ahead.arena.err);
	else if (++c->ahead.arrived == c->ahead.count)
		decode_ahead(c);
}

static void read_ahead(struct mvcc_call *c)
{
	const struct mvcc_pages *p = &c->pages[c->pages_done];
	struct mvcc_range range = { .end = p->next };
	int err = 0;

	if (!mvcc_call_may_grow(c, false, read_ahead))
		return;
	for (struct mvcc_split *s = c->ahead.page; !err && s < c->ahead.page + c->ahead.count; s++) {
		range = (struct mvcc_range){ range.end, s->end.len ? s->end : p->rq->end };
		err = send_page(c, 0, 0, range, split_arrived, s);
	}
	if (err)
		fail(c, err);
}

/* @arg is set if the page was asked for its splits. */
static void page_arrived(struct mvcc_task *t, void *arg, int err, struct mvcc_reader *r)
{
	struct mvcc_call *c = to_call(t);
	struct mvcc_ahead *a = &c->ahead;

	/* The read had to be ordered, and the replicas do not split an ordered one. */
	if (err == PBFT_MVCC_MALFORMED && arg) {
		t->m->unsplit_until = now_ns() + MVCC_REFUSED_PAUSE;
		request_page(c);
		return;
	}
	if (err) {
		fail(c, err);
		return;
	}
	decode_page(c, &c->pages[c->pages_done], r);
	if (arg && r->left && !memory_error(c))
		a->page = mvcc_alloc(&a->arena, MVCC_SPLITS_MAX * sizeof(*a->page));
	while (a->page && r->left && !r->bad && a->count < MVCC_SPLITS_MAX)
		a->page[a->count++].end = mvcc_copy(&a->arena, mvcc_get_string(r));
	if (a->arena.err)
		fail(c, a->arena.err);
	else if (a->count && mvcc_get_done(r))
		read_ahead(c);
	else
		continue_range(c, r);
}

void mvcc_call_decode(struct mvcc_call *c, struct mvcc_reader *r)
{
	decode(c, &c->rq, &c->response, r);
	continue_range(c, r);
}
