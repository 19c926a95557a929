// SPDX-License-Identifier: GPL-2.0
/*
 * Checks and encodes mvcc requests. An invalid request must be caught here, because the service
 * would also refuse all the valid requests that are sent in the same operation.
 */
#include "priv.h"

struct encoder {
	struct pbft_kv_writer w;
	u32 entries, private_flags;
	bool select;
	bool writes, long_list, ranges, selectable;
	u8 long_keys;
};

static bool is_filtered(const struct pbft_mvcc_request *rq)
{
	return rq->min_mod_revision || rq->max_mod_revision || rq->min_create_revision ||
	       rq->max_create_revision || rq->flags & MVCC_CONTENDERS;
}

u32 mvcc_range_flags(const struct pbft_mvcc_request *rq)
{
	return rq->flags & MVCC_RANGE_FLAGS & ~(rq->sort == PBFT_MVCC_VALUE ? PBFT_MVCC_KEYS_ONLY : 0);
}

u32 mvcc_range_limit(const struct pbft_mvcc_request *rq)
{
	if (rq->sort != PBFT_MVCC_KEY || rq->flags & PBFT_MVCC_DESCEND || is_filtered(rq))
		return 0;
	return rq->limit > 0 && rq->limit <= U32_MAX ? rq->limit : 0;
}

/* One key beyond the limit shows that there are more. */
u32 mvcc_selection_limit(const struct pbft_mvcc_request *rq)
{
	if (rq->sort == PBFT_MVCC_VALUE || mvcc_range_limit(rq))
		return 0;
	return rq->limit > 0 && rq->limit < U32_MAX ? rq->limit + 1 : 0;
}

bool mvcc_is_selectable(const struct pbft_mvcc_request *rq)
{
	return rq->type == PBFT_MVCC_RANGE && rq->end.len && !(rq->flags & PBFT_MVCC_COUNT_ONLY) &&
	       (is_filtered(rq) || mvcc_selection_limit(rq));
}

struct mvcc_selection mvcc_selection_of(const struct pbft_mvcc_request *rq)
{
	return (struct mvcc_selection){
		.sort = rq->sort == PBFT_MVCC_VALUE ? PBFT_MVCC_KEY : rq->sort,
		.descend = !!(rq->flags & PBFT_MVCC_DESCEND),
		.lock = rq->flags & MVCC_CONTENDERS ? rq->key.len : 0,
		.min_mod = rq->min_mod_revision, .max_mod = rq->max_mod_revision,
		.min_create = rq->min_create_revision, .max_create = rq->max_create_revision,
	};
}

u8 mvcc_encode_range(struct pbft_kv_writer *w, struct pbft_slice key, struct pbft_slice end)
{
	mvcc_put_range(w, mvcc_truncate(key, PBFT_MVCC_LONG_KEY_MAX + 1),
		       mvcc_truncate(end, PBFT_MVCC_LONG_KEY_MAX + 1));
	return mvcc_is_long(key) || mvcc_is_long(end) ? MVCC_LONG : 0;
}

static bool is_slice(struct pbft_slice s)
{
	return s.data || !s.len;
}

static int check_fields(struct encoder *e, struct pbft_slice key, struct pbft_slice end,
			struct pbft_slice value)
{
	if (!is_slice(key) || !is_slice(end) || !is_slice(value))
		return -EINVAL;
	if (++e->entries > PBFT_MVCC_LONG_ENTRIES_MAX)
		return PBFT_MVCC_TOO_MANY_OPS;
	if (value.len > PBFT_MVCC_VALUE_MAX)
		return PBFT_MVCC_TOO_LARGE;
	return key.len ? 0 : PBFT_MVCC_EMPTY_KEY;
}

static int encode_compare(struct encoder *e, const struct pbft_mvcc_compare *c)
{
	const int err = check_fields(e, c->key, c->end, c->value);

	if (err || c->field == PBFT_MVCC_KEY || c->field > PBFT_MVCC_LEASE_ID ||
	    c->relation > PBFT_MVCC_NOT_EQUAL)
		return err ?: -EINVAL;
	mvcc_put(&e->w, c->field, 1);
	mvcc_put(&e->w, c->relation, 1);
	e->long_keys |= mvcc_encode_range(&e->w, c->key, c->end);
	if (c->field == PBFT_MVCC_VALUE)
		mvcc_put_string(&e->w, c->value);
	else
		mvcc_put(&e->w, c->number, 8);
	return 0;
}

static int encode_request(struct encoder *e, const struct pbft_mvcc_request *rq, u32 depth);

static int encode_count(struct encoder *e, const void *array, size_t count)
{
	const bool is_long = count > PBFT_MVCC_LIST_MAX;

	if (is_long)
		mvcc_put(&e->w, MVCC_LONG_LIST, 1);
	mvcc_put(&e->w, count, 1 + is_long);
	e->long_list |= is_long;
	return count > PBFT_MVCC_LONG_LIST_MAX ? PBFT_MVCC_TOO_MANY_OPS : count && !array ? -EINVAL : 0;
}

static int encode_branch(struct encoder *e, const struct pbft_mvcc_request *rq, size_t count,
			 u32 depth)
{
	int err = encode_count(e, rq, count);

	for (size_t i = 0; !err && i < count; i++)
		err = encode_request(e, &rq[i], depth);
	return err;
}

static int encode_txn(struct encoder *e, const struct pbft_mvcc_request *rq, u32 depth)
{
	int err = encode_count(e, rq->compares, rq->n_compares);

	if (++e->entries > PBFT_MVCC_LONG_ENTRIES_MAX || depth > PBFT_MVCC_DEPTH_MAX)
		return PBFT_MVCC_TOO_MANY_OPS;
	for (size_t i = 0; !err && i < rq->n_compares; i++)
		err = encode_compare(e, &rq->compares[i]);
	return err ?: encode_branch(e, rq->success, rq->n_success, depth) ?:
	       encode_branch(e, rq->failure, rq->n_failure, depth);
}

static int encode_request(struct encoder *e, const struct pbft_mvcc_request *rq, u32 depth)
{
	static const u32 flags[] = {
		[PBFT_MVCC_RANGE] = MVCC_RANGE_FLAGS | PBFT_MVCC_DESCEND | PBFT_MVCC_PAGED,
		[PBFT_MVCC_PUT] = PBFT_MVCC_PREV_KV | PBFT_MVCC_IGNORE_VALUE | PBFT_MVCC_IGNORE_LEASE,
		[PBFT_MVCC_DELETE] = PBFT_MVCC_PREV_KV,
		[PBFT_MVCC_TXN] = 0,
	};
	const bool selectable = mvcc_is_selectable(rq), select = selectable && e->select;
	struct pbft_kv_writer *w = &e->w;
	int err;

	if (!rq->type || rq->type > PBFT_MVCC_TXN ||
	    rq->flags & ~(flags[rq->type] | e->private_flags) ||
	    rq->sort > PBFT_MVCC_VALUE || (depth && rq->flags & PBFT_MVCC_PAGED))
		return -EINVAL;
	mvcc_put(w, rq->type, 1);
	mvcc_put(w, (rq->type == PBFT_MVCC_RANGE ? mvcc_range_flags(rq) : rq->flags) |
		    (select ? MVCC_SELECT : 0), 1);
	if (rq->type == PBFT_MVCC_TXN)
		return encode_txn(e, rq, depth + 1);
	err = check_fields(e, rq->key, rq->end, rq->value);
	if (err)
		return err;
	e->writes |= rq->type != PBFT_MVCC_RANGE;
	e->ranges |= !!rq->end.len;
	if (rq->type == PBFT_MVCC_PUT) {
		mvcc_put_string(w, rq->key);
		mvcc_put_string(w, rq->value);
		mvcc_put(w, rq->lease, 8);
		e->long_keys |= mvcc_is_long(rq->key) ? MVCC_LONG : 0;
		return rq->end.len ? -EINVAL :
		       rq->key.len > PBFT_MVCC_LONG_KEY_MAX ? PBFT_MVCC_LONG_KEY : 0;
	}
	e->long_keys |= mvcc_encode_range(w, rq->key, rq->end);
	if (rq->type == PBFT_MVCC_RANGE) {
		mvcc_put(w, max_t(s64, rq->revision, 0), 8);
		mvcc_put(w, select ? mvcc_selection_limit(rq) : mvcc_range_limit(rq), 4);
	}
	if (select)
		mvcc_put_selection(w, mvcc_selection_of(rq));
	e->selectable |= selectable;
	return 0;
}

/* Encode twice: first without a buffer, to find the size, and then into a buffer of that size. */
int mvcc_encode(struct mvcc_encoding *out, const struct pbft_mvcc_request *rq, u32 private_flags,
		bool select)
{
	const struct encoder empty = { .private_flags = private_flags, .select = select };
	struct encoder e = empty;
	const int err = encode_request(&e, rq, 0);
	u32 size;

	if (err || e.w.len > PBFT_MVCC_REQUEST_MAX)
		return err ?: PBFT_MVCC_TOO_LARGE;
	size = e.w.len;
	e = empty;
	e.w = (struct pbft_kv_writer){ malloc(size), size, 0 };
	if (!e.w.out)
		return -ENOMEM;
	encode_request(&e, rq, 0);
	*out = (struct mvcc_encoding){
		e.w, e.writes, e.selectable, e.long_keys,
		select || e.long_list || e.entries > PBFT_MVCC_ENTRIES_MAX ? MVCC_ALONE : 0,
		e.ranges && !e.writes ? MVCC_SPARSE : 0, e.entries,
	};
	return 0;
}

static const struct pbft_mvcc_request *copy_branch(struct mvcc_arena *a,
						   const struct pbft_mvcc_request *rq, size_t count)
{
	struct pbft_mvcc_request *copy = count ? mvcc_alloc(a, count * sizeof(*copy)) : NULL;

	for (size_t i = 0; copy && i < count; i++) {
		copy[i] = rq[i];
		mvcc_copy_request(a, &copy[i]);
	}
	return copy;
}

void mvcc_copy_request(struct mvcc_arena *a, struct pbft_mvcc_request *rq)
{
	const bool has_pages = rq->type == PBFT_MVCC_RANGE || rq->flags & PBFT_MVCC_PREV_KV;

	rq->key.len = has_pages ? min_t(size_t, rq->key.len, MVCC_BOUND_MAX) : 0;
	rq->end.len = has_pages ? min_t(size_t, rq->end.len, MVCC_BOUND_MAX) : 0;
	rq->key = mvcc_copy(a, rq->key);
	rq->end = mvcc_copy(a, rq->end);
	rq->value = (struct pbft_slice){ 0 };
	rq->compares = NULL;
	if (rq->type != PBFT_MVCC_TXN)
		return;
	rq->success = copy_branch(a, rq->success, rq->n_success);
	rq->failure = copy_branch(a, rq->failure, rq->n_failure);
}
