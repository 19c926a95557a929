// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: removes dead data, which are expired keys, the elements of deleted hashes and
 * lists, what LTRIM and FLUSHALL have ended, and old entries of the journal of KEYS. Each ordered
 * operation begins by removing one portion. From cluster version 6 on, further portions are removed
 * at three occasions:
 *
 * - after an operation, in proportion to its writes, so that no rate of writes outruns the removal;
 * - when the store has no room for a command;
 * - in a sweep, which the daemons submit while there is dead data.
 */
#include "core/base/quorum.h"
#include "lib/util/clock.h"
#include "redis.h"

/* The records that one sweep writes or deletes. That takes one or two milliseconds. */
#define SWEEP_WRITES	1024

/* Names of records to remove, collected first because nothing may be removed while iterating. */
struct names {
	u8 name[REDIS_PORTION][PBFT_KV_KEY_MAX];
	u32 len[REDIS_PORTION], count;
};

/*
 * Add the record names that start with @prefix and come after @from to @n, until it is full. Unless
 * @before is 0, only those are added in which a smaller number follows, such as an earlier time.
 */
static int collect_more(struct redis *r, const u8 *prefix, u32 plen, struct redis_str from,
			u64 before, struct names *n)
{
	struct redis_pairs pairs;
	MDB_val k, v;
	int ret = redis_pairs_start(r, &pairs, prefix, plen, from.s, from.len);

	if (ret)
		return ret;
	while (n->count < REDIS_PORTION && (ret = redis_pairs_next(&pairs, &k, &v)) > 0) {
		if (before && (k.mv_size < plen + sizeof(u64) ||
			       redis_id_of((u8 *)k.mv_data + plen) >= before))
			break;
		if (k.mv_size > sizeof(n->name[0])) {
			ret = redis_damaged(r);
			break;
		}
		memcpy(n->name[n->count], k.mv_data, k.mv_size);
		n->len[n->count++] = k.mv_size;
	}
	redis_pairs_end(&pairs);
	return min(ret, 0);
}

static int collect(struct redis *r, const u8 *prefix, u32 plen, u64 before, struct names *n)
{
	n->count = 0;
	return collect_more(r, prefix, plen, (struct redis_str){ prefix, 0 }, before, n);
}

static int remove_all(struct redis *r, const struct names *n)
{
	int ret = 0;

	for (u32 i = 0; !ret && i < n->count; i++) {
		ret = redis_delete(r, n->name[i], n->len[i]);
		pbft_op_cleaned(r->op, 0);
	}
	return ret;
}

static int remove_stale(struct redis *r, struct names *n, bool *more)
{
	const u8 prefix[] = { 0, REDIS_EXPIRE };
	struct redis_key k;
	int ret = collect(r, prefix, sizeof(prefix), r->exact ? r->passed ?: 1 : r->now, n);
	u32 i;

	for (i = 0; !ret && i < n->count; i++) {
		ret = redis_peek(r, n->name[i] + REDIS_ID_KEY, n->len[i] - REDIS_ID_KEY, &k);
		if (!ret)
			ret = k.stale ? redis_remove(r, &k) :
					redis_delete(r, n->name[i], n->len[i]);
		pbft_op_cleaned(r->op, 0);
	}
	*more |= n->count == REDIS_PORTION;
	return ret;
}

static int collect_elements(struct redis *r, u64 id, const struct redis_garbage *g, struct names *n)
{
	const u64 first = le64_to_cpu(g->first);
	u8 prefix[REDIS_ID_KEY], last[REDIS_ITEM_KEY];
	int ret;

	redis_id_key(prefix, g->type == REDIS_HASH ? REDIS_FIELD : REDIS_ITEM, id);
	ret = collect(r, prefix, sizeof(prefix), first, n);
	if (ret || !g->size)
		return ret;
	redis_item_key(last, id, first + le64_to_cpu(g->size) - 1);
	return collect_more(r, prefix, sizeof(prefix), (struct redis_str){ last, sizeof(last) }, 0,
			    n);
}

/*
 * Deleting a hash or list leaves its elements in the store, and only saves its id in a
 * REDIS_GARBAGE record. Remove some of the elements that the first REDIS_GARBAGE record refers to.
 */
static int remove_elements(struct redis *r, struct names *n, bool *more)
{
	const u8 prefix[] = { 0, REDIS_GARBAGE };
	struct redis_garbage g = { 0 };
	u8 gone[REDIS_ID_KEY];
	struct redis_pairs pairs;
	MDB_val k, v;
	int ret = redis_pairs_start(r, &pairs, prefix, sizeof(prefix), "", 0);

	if (ret)
		return ret;
	ret = redis_pairs_next(&pairs, &k, &v);
	if (ret > 0 && k.mv_size == sizeof(gone) && (v.mv_size == 1 || v.mv_size == sizeof(g))) {
		memcpy(gone, k.mv_data, sizeof(gone));
		memcpy(&g, v.mv_data, v.mv_size);
	} else {
		ret = min(ret, 0);
	}
	redis_pairs_end(&pairs);
	if (ret <= 0)
		return ret;
	*more = true;
	ret = collect_elements(r, redis_id_of(gone + 2), &g, n) ?: remove_all(r, n);
	if (ret || n->count == REDIS_PORTION)
		return ret;
	return redis_tally_delete(r, redis_id_of(gone + 2)) ?: redis_delete(r, gone, sizeof(gone));
}

static int collect_journal(struct redis *r, struct names *n, bool *unused)
{
	const u8 prefix[] = { 0, REDIS_JOURNAL_ENTRY };
	u64 first;

	n->count = 0;
	*unused = false;
	if (!r->exact)
		return 0;
	return redis_journal_state(r, &first, unused) ?:
	       first ? collect(r, prefix, sizeof(prefix), first, n) : 0;
}

static int remove_journal(struct redis *r, struct names *n, bool *more)
{
	bool unused;
	const int ret = collect_journal(r, n, &unused) ?: remove_all(r, n) ?:
			unused ? redis_journal_end(r) : 0;

	*more |= unused || n->count == REDIS_PORTION;
	return ret;
}

/* Remove one portion, unless the batch has used up its budget for that. */
int redis_clean(struct redis *r)
{
	struct names names;

	r->has_dead = !pbft_batch_may_clean(r->op->st);
	if (r->has_dead)
		return 0;
	return remove_stale(r, &names, &r->has_dead) ?: remove_elements(r, &names, &r->has_dead) ?:
	       redis_remove_flushed(r, &r->has_dead) ?: remove_journal(r, &names, &r->has_dead);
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

/* A write must not fail for keys that have ended for its client, only because no sweep has come. */
int redis_make_room(struct redis *r, u64 bytes)
{
	const u64 passed = r->passed;
	int ret;

	r->passed = r->now;
	ret = clean_up_to(r, U64_MAX, bytes);
	r->passed = passed;
	return ret;
}

int redis_sweep(struct pbft_op *op)
{
	struct redis r = {
		.op = op, .exact = pbft_batch_has(op->st, EXACT_REDIS), .work_max = U64_MAX,
	};
	struct pbft_voters voters = { 0 };
	struct pbft_ballot b;
	int ret = r.exact && pbft_ballot_of(op, &b, &voters) ? redis_count_clock(&r, &b) : 0;

	ret = ret ?: redis_load_generation(&r) ?: redis_set_times(&r, 0) ?:
	      clean_up_to(&r, SWEEP_WRITES, U64_MAX) ?: redis_recount(&r, &r.has_dead);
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
	const int exact = pbft_state_has(st, EXACT_REDIS);
	struct pbft_op op = { .st = st, .time = time };
	struct redis r = { .op = &op, .exact = exact > 0 };
	struct names journal;
	bool unused;

	return min(exact, 0) ?: redis_load_generation(&r) ?: r.generation.has_old ?:
	       has_record(&r, REDIS_GARBAGE, 0) ?:
	       has_record(&r, REDIS_EXPIRE, max_t(u64, time / NSEC_PER_MSEC, 1)) ?:
	       collect_journal(&r, &journal, &unused) ?: redis_needs_recount(&r) ?:
	       unused || journal.count;
}
