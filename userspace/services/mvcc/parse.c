// SPDX-License-Identifier: GPL-2.0
/*
 * Decodes requests and transactions, and checks what does not depend on the state. The bytes may
 * come from a Byzantine client, so every limit is enforced here, whatever libpbft has checked.
 */
#include "mvcc.h"

#define PUT_FLAGS	(PBFT_MVCC_PREV_KV | PBFT_MVCC_IGNORE_VALUE | PBFT_MVCC_IGNORE_LEASE)

static struct mvcc_entry *add_entry(struct mvcc_requests *rq)
{
	struct mvcc_entry *e = &rq->entry[rq->count];

	if (rq->count == (mvcc_has(rq, LONG_LISTS) ? PBFT_MVCC_LONG_ENTRIES_MAX :
						     PBFT_MVCC_ENTRIES_MAX))
		return NULL;
	*e = (struct mvcc_entry){ .end = ++rq->count };
	return e;
}

static int check_key(const struct mvcc_entry *e, const struct mvcc_reader *r, u32 flags)
{
	if (r->bad || e->flags & ~flags)
		return PBFT_MVCC_MALFORMED;
	return e->range.key.len ? 0 : PBFT_MVCC_EMPTY_KEY;
}

static int parse_compare(struct mvcc_requests *rq, struct mvcc_reader *r, u32 depth)
{
	struct mvcc_entry *e = add_entry(rq);

	if (!e)
		return PBFT_MVCC_TOO_MANY_OPS;
	e->type = MVCC_COMPARE;
	e->field = mvcc_get(r, 1);
	e->relation = mvcc_get(r, 1);
	e->range = mvcc_get_range(r, rq->key_max);
	if (e->field == PBFT_MVCC_VALUE)
		e->value = mvcc_get_string(r);
	else
		e->number = mvcc_get(r, 8);
	if (e->field == PBFT_MVCC_KEY || e->field > PBFT_MVCC_LEASE_ID ||
	    e->relation > PBFT_MVCC_NOT_EQUAL)
		return PBFT_MVCC_MALFORMED;
	return check_key(e, r, 0);
}

static int parse_put(struct mvcc_entry *e, struct mvcc_reader *r, u32 key_max)
{
	e->range = (struct mvcc_range){ mvcc_get_string(r), { "", 0 } };
	e->value = mvcc_get_string(r);
	e->number = mvcc_get(r, 8);
	if (e->range.key.len > key_max)
		return PBFT_MVCC_LONG_KEY;
	if (e->value.len > PBFT_MVCC_VALUE_MAX)
		return PBFT_MVCC_TOO_LARGE;
	return check_key(e, r, PUT_FLAGS);
}

static int parse_list(struct mvcc_requests *rq, struct mvcc_reader *r, u32 depth,
		      int (*parse)(struct mvcc_requests *rq, struct mvcc_reader *r, u32 depth))
{
	const u32 first = mvcc_get(r, 1);
	const bool is_long = mvcc_has(rq, LONG_LISTS) && first == MVCC_LONG_LIST;
	const u32 count = is_long ? mvcc_get(r, 2) : first;
	int ret = r->bad ? PBFT_MVCC_MALFORMED : 0;

	if (count > (is_long ? PBFT_MVCC_LONG_LIST_MAX : PBFT_MVCC_LIST_MAX) || depth > PBFT_MVCC_DEPTH_MAX)
		return PBFT_MVCC_TOO_MANY_OPS;
	for (u32 i = 0; !ret && i < count; i++)
		ret = parse(rq, r, depth);
	return ret;
}

static int parse_request(struct mvcc_requests *rq, struct mvcc_reader *r, u32 depth)
{
	struct mvcc_entry *e = add_entry(rq);
	u32 other_path = ++rq->path;
	int ret;

	/* The results of all requests that run must fit in one reply. */
	if (!e || rq->path > 1 + PBFT_MVCC_LONG_LIST_MAX)
		return PBFT_MVCC_TOO_MANY_OPS;
	e->type = mvcc_get(r, 1);
	e->flags = mvcc_get(r, 1);
	switch (e->type) {
	case PBFT_MVCC_RANGE:
		e->range = mvcc_get_range(r, rq->key_max);
		e->number = mvcc_get(r, 8);
		e->limit = mvcc_get(r, 4);
		if (!mvcc_has(rq, SELECTION) || !(e->flags & MVCC_SELECT))
			return check_key(e, r, MVCC_RANGE_FLAGS);
		e->value = (struct pbft_slice){ r->p, MVCC_SELECTION_SIZE };
		mvcc_get_selection(r);
		return check_key(e, r, MVCC_RANGE_FLAGS | MVCC_SELECT);
	case PBFT_MVCC_PUT:
		return parse_put(e, r, rq->key_max);
	case PBFT_MVCC_DELETE:
		e->range = mvcc_get_range(r, rq->key_max);
		return check_key(e, r, PBFT_MVCC_PREV_KV);
	case PBFT_MVCC_TXN:
		ret = e->flags ? PBFT_MVCC_MALFORMED : parse_list(rq, r, depth + 1, parse_compare);
		e->success = rq->count;
		ret = ret ?: parse_list(rq, r, depth + 1, parse_request);
		e->failure = rq->count;
		swap(rq->path, other_path);
		ret = ret ?: parse_list(rq, r, depth + 1, parse_request);
		e->end = rq->count;
		rq->path = max(rq->path, other_path);
		return ret;
	default:
		return PBFT_MVCC_MALFORMED;
	}
}

int mvcc_parse(const struct mvcc *m, struct mvcc_requests *rq, struct mvcc_reader *r)
{
	int ret = 0;

	rq->count = 0;
	rq->path = 0;
	rq->key_max = m->key_max;
	rq->version = m->version;
	for (u32 packed = 0; !ret && (r->left || !packed); packed++)
		ret = packed == MVCC_PACK_MAX ? PBFT_MVCC_TOO_MANY_OPS : parse_request(rq, r, 0);
	return ret;
}

/* ---- duplicate keys --------------------------------------------------------------- */

static bool puts_into(const struct mvcc_entry *put, const struct mvcc_entry *write)
{
	return put->type == PBFT_MVCC_PUT && mvcc_contains(&write->range, put->range.key);
}

/* Refuse the request if a write in entries [@a, @b) conflicts with one in [@b, @end). */
static int check_pairs(struct mvcc *m, const struct mvcc_entry *a, const struct mvcc_entry *b,
		       const struct mvcc_entry *end)
{
	for (; a < b; a++) {
		const int ret = mvcc_is_write(a) ? mvcc_charge_work(m, (end - b) / 2) : 0;

		if (ret)
			return ret;
		for (const struct mvcc_entry *e = b; mvcc_is_write(a) && e < end; e++)
			if (mvcc_is_write(e) && (puts_into(a, e) || puts_into(e, a)))
				return PBFT_MVCC_DUPLICATE_KEY;
	}
	return 0;
}

/*
 * Check the transaction branch in entries [@from, @to) for conflicting writes to a key. Two writes
 * do not conflict if they are in opposite branches of a nested transaction.
 */
static int check_branch(struct mvcc *m, const struct mvcc_requests *rq, u32 from, u32 to)
{
	int ret = 0;

	for (u32 i = from; !ret && i < to; i = rq->entry[i].end)
		ret = check_pairs(m, rq->entry + i, rq->entry + rq->entry[i].end, rq->entry + to) ?:
		      mvcc_check_duplicates(m, rq, i);
	return ret;
}

int mvcc_check_duplicates(struct mvcc *m, const struct mvcc_requests *rq, u32 index)
{
	const struct mvcc_entry *e = &rq->entry[index];

	if (e->type != PBFT_MVCC_TXN)
		return 0;
	return check_branch(m, rq, e->success, e->failure) ?: check_branch(m, rq, e->failure, e->end);
}
