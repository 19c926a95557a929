// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: corrects the sizes of hashes. Before cluster version 7, the command that
 * created a hash counted a repeated field twice. Such a hash has too large a size, and may remain
 * without any field.
 *
 * Each hash from that time is counted once: by the sweeps, or earlier if a command needs its size.
 * A large one takes several operations, between which a tally holds the count up to some field.
 */
#include "redis.h"

#define COUNT_MAX	16384	/* fields that a command counts, and records that a sweep visits */

/* The name of the last metadata record that the sweeps have checked; empty when they are done. */
static const u8 progress_key[] = { 0, REDIS_RECOUNT };

struct tally {
	__le64 count;
	u8 len, name[REDIS_ID_KEY + PBFT_REDIS_KEY_MAX];	/* the last counted field's record */
} __packed;

static int load_tally(struct redis *r, u64 id, struct tally *t)
{
	u8 key[REDIS_ID_KEY];

	redis_id_key(key, REDIS_TALLY, id);
	return redis_get_struct(r, key, sizeof(key), t, sizeof(*t)) ?:
	       t->len > sizeof(t->name) ? redis_damaged(r) : 0;
}

static int save_tally(struct redis *r, u64 id, const struct tally *t)
{
	u8 key[REDIS_ID_KEY];

	redis_id_key(key, REDIS_TALLY, id);
	return redis_put_anyway(r, key, sizeof(key), t, sizeof(*t));
}

int redis_tally_delete(struct redis *r, u64 id)
{
	u8 key[REDIS_ID_KEY];

	redis_id_key(key, REDIS_TALLY, id);
	return r->exact ? redis_delete(r, key, sizeof(key)) : 0;
}

int redis_tally_adjust(struct redis *r, const struct redis_key *k, const u8 *name, u32 len, int by)
{
	struct tally t;
	int err;

	if (!redis_is_uncounted(r, k))
		return 0;
	err = load_tally(r, k->id, &t);
	if (err || pbft_key_cmp(name, len, t.name, t.len) > 0)
		return err;
	t.count = cpu_to_le64(le64_to_cpu(t.count) + by);
	return save_tally(r, k->id, &t);
}

/* Load the tally of the hash @id, and add up to COUNT_MAX fields. Their number is *@added. */
static int count_on(struct redis *r, u64 id, struct tally *t, u32 *added)
{
	struct redis_pairs pairs;
	u8 prefix[REDIS_ID_KEY];
	struct tally from;
	MDB_val n, v;
	int ret;

	*added = 0;
	redis_id_key(prefix, REDIS_FIELD, id);
	ret = load_tally(r, id, &from) ?:
	      redis_pairs_start(r, &pairs, prefix, sizeof(prefix), from.name, from.len);
	*t = from;
	if (ret)
		return ret;
	for (; *added < COUNT_MAX && (ret = redis_pairs_next(&pairs, &n, &v)) > 0; ++*added) {
		if (n.mv_size > sizeof(t->name)) {
			ret = redis_damaged(r);
			break;
		}
		memcpy(t->name, n.mv_data, n.mv_size);
		t->len = n.mv_size;
	}
	redis_pairs_end(&pairs);
	t->count = cpu_to_le64(le64_to_cpu(t->count) + *added);
	return min(ret, 0);
}

int redis_hash_is_empty(struct redis *r, const struct redis_key *k, bool *empty)
{
	struct redis_name first = { 0 };
	u8 prefix[REDIS_ID_KEY];
	int err;

	redis_id_key(prefix, REDIS_FIELD, k->id);
	err = redis_next_name(r, prefix, sizeof(prefix), &first);
	*empty = !first.len;
	return err;
}

int redis_count_hash(struct redis *r, struct redis_key *k)
{
	struct tally t;
	u32 added;
	int ret;

	if (!redis_is_uncounted(r, k))
		return 0;
	if (r->op->read)
		return redis_stop(r, REDIS_ORDER);
	ret = count_on(r, k->id, &t, &added) ?: redis_charge(r, 64ull * added);
	if (ret)
		return ret;
	if (added == COUNT_MAX) {
		r->uncounted = k->id;
		return redis_stop(r, REDIS_BUSY);
	}
	k->size = le64_to_cpu(t.count);
	k->first = 0;
	return redis_tally_delete(r, k->id) ?: redis_save_record(r, k);
}

int redis_count_more(struct redis *r)
{
	struct tally t;
	u32 added;

	if (!r->uncounted)
		return 0;
	r->work_max = U64_MAX;
	r->op->written = 0;
	return count_on(r, r->uncounted, &t, &added) ?: save_tally(r, r->uncounted, &t);
}

/* ---- sweeps ---------------------------------------------------------------------- */

/* Get the metadata record after the last one checked. *@next is empty if there is none. */
static int load_progress(struct redis *r, struct redis_name *next)
{
	const u8 prefix[] = { 0, REDIS_RECORD };
	MDB_val v = { 0, "" };
	int err;

	next->len = 0;
	if (!r->exact || r->generation.number)
		return 0;
	err = redis_get(r, progress_key, sizeof(progress_key), &v);
	if (err ? err != -ENOENT : !v.mv_size)
		return err;
	if (v.mv_size > sizeof(next->s))
		return redis_damaged(r);
	memcpy(next->s, v.mv_data, v.mv_size);
	next->len = v.mv_size;
	return redis_next_name(r, prefix, sizeof(prefix), next);
}

int redis_needs_recount(struct redis *r)
{
	struct redis_name next;

	return load_progress(r, &next) ?: !!next.len;
}

static int check_key(struct redis *r, const struct redis_name *record)
{
	struct redis_key k;
	const int ret = redis_peek(r, record->s + 2, record->len - 2, &k);

	r->budget = REDIS_WORK_MAX;
	return ret ?: k.stale ? redis_remove(r, &k) : redis_count_hash(r, &k);
}

int redis_recount(struct redis *r, bool *more)
{
	const u8 prefix[] = { 0, REDIS_RECORD };
	const u32 records = r->op->records;
	struct redis_name next, checked = { 0 };
	int ret = load_progress(r, &next);

	while (!ret && next.len && r->op->records - records < COUNT_MAX) {
		ret = check_key(r, &next);
		pbft_op_cleaned(r->op, 0);
		if (ret)
			break;
		checked = next;
		ret = redis_next_name(r, prefix, sizeof(prefix), &next);
	}
	*more |= next.len;
	if (ret < 0)
		return ret;
	ret = redis_count_more(r);
	return ret || !checked.len ? ret :
	       redis_put_anyway(r, progress_key, sizeof(progress_key), checked.s,
				next.len ? checked.len : 0);
}
