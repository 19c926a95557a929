// SPDX-License-Identifier: GPL-2.0
/* The redis service: iteration over keys, and background removal of expired data. */
#include "redis.h"

/* ---- keys ------------------------------------------------------------------------ */

/*
 * A name that sorts after all internal records, whose names begin with a zero byte and an enum
 * redis_record (0x80 to 0x85). An iteration over the keys skips them by continuing from here.
 */
static const u8 behind[] = { 0, 0xff };

static int start(struct redis_walk *w, const void *from, u32 flen)
{
	return pbft_pairs_start(w->r->op, &w->pairs, w->prefix, w->plen, from, flen);
}

int redis_walk_start(struct redis *r, struct redis_walk *w, const void *prefix, u32 plen,
		     const void *from, u32 flen)
{
	*w = (struct redis_walk){ .r = r, .prefix = prefix, .plen = plen };
	return start(w, from, flen);
}

int redis_walk_next(struct redis_walk *w, MDB_val *name, MDB_val *value, bool *more)
{
	const u8 *s;
	int ret = pbft_pairs_next(&w->pairs, name, value);

	s = name->mv_data;
	if (ret > 0 && name->mv_size > 1 && !s[0] && s[1] >= REDIS_RECORD) {
		pbft_pairs_end(&w->pairs);
		ret = start(w, behind, sizeof(behind)) ?:
		      pbft_pairs_next(&w->pairs, name, value);
	}
	*more = ret > 0;
	return ret > 0 && name->mv_size > REDIS_NAME_MAX ? redis_damaged(w->r) : min(ret, 0);
}

void redis_walk_end(struct redis_walk *w)
{
	pbft_pairs_end(&w->pairs);
}

/* ---- expired and deleted data ---------------------------------------------------- */

#define REMOVE_MAX		16	/* max. keys or elements that one cleanup removes */

/* Names of records to remove, collected first because nothing may be removed while iterating. */
struct names {
	u8 name[REMOVE_MAX][PBFT_KV_KEY_MAX];
	u32 len[REMOVE_MAX], count;
};

/*
 * Collect up to REMOVE_MAX record names that start with @prefix. When @prefix selects the index of
 * expiring keys, the caller passes a time in @before, and only entries that expire before it are
 * collected. Otherwise @before is 0.
 */
static int collect(struct redis *r, const u8 *prefix, u32 plen, u64 before, struct names *n)
{
	struct pbft_pairs pairs;
	MDB_val k, v;
	int ret = pbft_pairs_start(r->op, &pairs, prefix, plen, "", 0);

	n->count = 0;
	if (ret)
		return ret;
	while (n->count < REMOVE_MAX && (ret = pbft_pairs_next(&pairs, &k, &v)) > 0) {
		if (before && (k.mv_size < REDIS_ID_KEY ||
			       redis_id_of((u8 *)k.mv_data + 2) >= before))
			break;
		if (k.mv_size > sizeof(n->name[0])) {
			ret = redis_damaged(r);
			break;
		}
		memcpy(n->name[n->count], k.mv_data, k.mv_size);
		n->len[n->count++] = k.mv_size;
	}
	pbft_pairs_end(&pairs);
	return min(ret, 0);
}

int redis_order_if_keys_expire(struct redis *r)
{
	const u8 prefix[] = { 0, REDIS_EXPIRE };
	struct names names;

	if (!r->op->read)
		return 0;
	return collect(r, prefix, sizeof(prefix), 0, &names) ?:
	       names.count ? redis_stop(r, REDIS_ORDER) : 0;
}

static int remove_stale(struct redis *r, struct names *n)
{
	const u8 prefix[] = { 0, REDIS_EXPIRE };
	struct redis_key k;
	int ret = collect(r, prefix, sizeof(prefix), r->now, n);
	u32 i;

	for (i = 0; !ret && i < n->count; i++) {
		ret = redis_peek(r, n->name[i] + REDIS_ID_KEY, n->len[i] - REDIS_ID_KEY, &k);
		if (!ret)
			ret = k.stale ? redis_remove(r, &k) :
					redis_delete(r, n->name[i], n->len[i]);
		pbft_op_cleaned(r->op, 0);
	}
	return ret;
}

/*
 * Deleting a hash or list leaves its elements in the store, and only saves its id in a
 * REDIS_GARBAGE record. Remove some of the elements that the first REDIS_GARBAGE record refers to.
 */
static int remove_elements(struct redis *r, struct names *n)
{
	const u8 prefix[] = { 0, REDIS_GARBAGE };
	u8 gone[REDIS_ID_KEY], element[REDIS_ID_KEY];
	struct pbft_pairs pairs;
	MDB_val k, v;
	u32 i;
	int ret = pbft_pairs_start(r->op, &pairs, prefix, sizeof(prefix), "", 0);

	if (ret)
		return ret;
	ret = pbft_pairs_next(&pairs, &k, &v);
	if (ret > 0 && k.mv_size == sizeof(gone) && v.mv_size == 1) {
		memcpy(gone, k.mv_data, sizeof(gone));
		redis_id_key(element, *(u8 *)v.mv_data == REDIS_HASH ? REDIS_FIELD : REDIS_ITEM,
			     redis_id_of(gone + 2));
	} else {
		ret = min(ret, 0);
	}
	pbft_pairs_end(&pairs);
	if (ret <= 0)
		return ret;
	ret = collect(r, element, sizeof(element), 0, n);
	for (i = 0; !ret && i < n->count; i++) {
		ret = redis_delete(r, n->name[i], n->len[i]);
		pbft_op_cleaned(r->op, 0);
	}
	return ret ?: n->count < REMOVE_MAX ? redis_delete(r, gone, sizeof(gone)) : 0;
}

int redis_clean(struct redis *r)
{
	struct names names;

	if (!pbft_budget_may_clean(pbft_op_budget(r->op)))
		return 0;
	return remove_stale(r, &names) ?: remove_elements(r, &names);
}
