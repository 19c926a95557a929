// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: removes dead data, which are expired keys and the elements of deleted hashes
 * and lists. Each ordered operation begins by removing one portion. From cluster version 6 on,
 * further portions are removed at three occasions:
 *
 * - after an operation, in proportion to its writes, so that no rate of writes outruns the removal;
 * - when the store has no room for a command;
 * - in a sweep, which the daemons submit while there is dead data.
 */
#include "lib/util/clock.h"
#include "redis.h"

/* The records that one sweep writes or deletes. That takes one or two milliseconds. */
#define SWEEP_WRITES	1024
#define REMOVE_MAX	16	/* max. keys or elements in one portion */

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

static int remove_stale(struct redis *r, struct names *n, bool *more)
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
	*more |= n->count == REMOVE_MAX;
	return ret;
}

/*
 * Deleting a hash or list leaves its elements in the store, and only saves its id in a
 * REDIS_GARBAGE record. Remove some of the elements that the first REDIS_GARBAGE record refers to.
 */
static int remove_elements(struct redis *r, struct names *n, bool *more)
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
	*more = true;
	ret = collect(r, element, sizeof(element), 0, n);
	for (i = 0; !ret && i < n->count; i++) {
		ret = redis_delete(r, n->name[i], n->len[i]);
		pbft_op_cleaned(r->op, 0);
	}
	return ret ?: n->count < REMOVE_MAX ? redis_delete(r, gone, sizeof(gone)) : 0;
}

/* Remove one portion, unless the batch has used up its budget for that. */
int redis_clean(struct redis *r)
{
	struct names names;

	r->has_dead = !pbft_batch_may_clean(r->op->st);
	if (r->has_dead)
		return 0;
	return remove_stale(r, &names, &r->has_dead) ?: remove_elements(r, &names, &r->has_dead);
}

/* Remove portions until they have written or deleted @writes records, or have freed @bytes. */
static int clean_up_to(struct redis *r, u64 writes, u64 bytes)
{
	struct pbft_op *op = r->op;
	const u64 written = op->written, work_max = r->work_max;
	const u64 first_write = op->writes, used = op->st->used;
	int ret;

	/* The limits of the operation do not apply, because they could leave a key half removed. */
	op->written = 0;
	r->work_max = U64_MAX;
	do {
		ret = redis_clean(r);
	} while (!ret && r->has_dead && pbft_batch_may_clean(op->st) &&
		 op->writes - first_write < writes && used - op->st->used < bytes);
	pbft_op_cleaned(op, 0);
	op->written = written;
	r->work_max = work_max;
	return ret;
}

/* Removing a key, with its elements, takes less than twice as many writes as creating it. */
int redis_clean_after(struct redis *r, u32 writes)
{
	return redis_sweeps(r) && r->has_dead && writes ? clean_up_to(r, 2ull * writes, U64_MAX) : 0;
}

int redis_make_room(struct redis *r, u64 bytes)
{
	return clean_up_to(r, U64_MAX, bytes);
}

int redis_sweep(struct pbft_op *op)
{
	struct redis r = { .op = op, .now = op->time / NSEC_PER_MSEC };
	const int ret = clean_up_to(&r, SWEEP_WRITES, U64_MAX);

	pbft_op_budget(op)->work += redis_work(&r);
	pbft_kv_write_u8(&op->result, r.has_dead);
	return ret;
}

/* Return 1 if there is a record of @kind, with a number below @before unless that is 0. */
static int has_record(struct redis *r, enum redis_record kind, u64 before)
{
	const u8 prefix[] = { 0, kind };
	struct names names;

	return collect(r, prefix, sizeof(prefix), before, &names) ?: !!names.count;
}

int redis_order_if_keys_expire(struct redis *r)
{
	const int ret = r->op->read ? has_record(r, REDIS_EXPIRE, 0) : 0;

	return ret > 0 ? redis_stop(r, REDIS_ORDER) : ret;
}

int redis_needs_sweep(struct pbft_store *st, u64 time)
{
	struct pbft_op op = { .st = st };
	struct redis r = { .op = &op };

	return has_record(&r, REDIS_GARBAGE, 0) ?:
	       has_record(&r, REDIS_EXPIRE, max_t(u64, time / NSEC_PER_MSEC, 1));
}
