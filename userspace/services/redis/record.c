// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: reads and writes records by their names (key.c).
 *
 * FLUSHALL ends all keys at once by beginning a new generation of records. In generation 0, a
 * record's key in the store is its name. In generation n, it is 00 90, be64 n, and the name. The
 * records from REDIS_SHARED on belong to no generation.
 */
#include "redis.h"

static const u8 generation_key[] = { 0, REDIS_GENERATION };

int redis_damaged(struct redis *r)
{
	return pbft_store_damaged(r->op->st, "a record of the service redis is malformed or missing");
}

/* Return the length of what precedes @name in the store. */
static u32 prefix_len(const struct redis *r, const u8 *name, u32 len)
{
	const bool shared = len > 1 && !name[0] && name[1] >= REDIS_SHARED;

	return r->generation.number && !shared ? REDIS_ID_KEY : 0;
}

/* A longer name is cut, which changes no comparison with a name that can exist. */
static struct redis_str locate(const struct redis *r, u32 prefix, const void *name, u32 len,
			       u8 out[REDIS_STORED_MAX])
{
	if (!prefix)
		return (struct redis_str){ name, len };
	len = min(len, REDIS_STORED_MAX - prefix);
	redis_id_key(out, REDIS_LATER, le64_to_cpu(r->generation.number));
	if (len)
		memcpy(out + prefix, name, len);
	return (struct redis_str){ out, prefix + len };
}

/* ---- one record ------------------------------------------------------------------ */

int redis_get(struct redis *r, const void *name, u32 len, MDB_val *value)
{
	u8 buf[REDIS_STORED_MAX];
	const struct redis_str key = locate(r, prefix_len(r, name, len), name, len, buf);

	return pbft_op_get(r->op, key.s, key.len, value);
}

int redis_get_struct(struct redis *r, const void *name, u32 len, void *out, u32 size)
{
	MDB_val v;
	const int err = redis_get(r, name, len, &v);

	memset(out, 0, size);
	if (err)
		return err == -ENOENT ? 0 : err;
	if (v.mv_size > size)
		return redis_damaged(r);
	memcpy(out, v.mv_data, v.mv_size);
	return 0;
}

static int refused(struct redis *r, int ret)
{
	if (ret)
		return ret < 0 ? ret : 0;
	if (r->op->written > PBFT_OP_WRITES_MAX)
		return redis_stop(r, REDIS_WRITES);
	r->full = true;
	return redis_error(r, "OOM the store is full: there is no room for this value");
}

int redis_put(struct redis *r, const void *name, u32 len, const void *value, u32 vlen)
{
	u8 buf[REDIS_STORED_MAX];
	const struct redis_str key = locate(r, prefix_len(r, name, len), name, len, buf);

	if (vlen > PBFT_KV_VALUE_MAX)
		return redis_error(r, "ERR string exceeds maximum allowed size (%d bytes)",
				   PBFT_KV_VALUE_MAX);
	return redis_check_work(r) ?: refused(r, pbft_op_put(r->op, key.s, key.len, value, vlen));
}

int redis_put_anyway(struct redis *r, const void *name, u32 len, const void *value, u32 vlen)
{
	struct pbft_store *st = r->op->st;
	const u64 limit = st->limit;
	int ret;

	st->limit = U64_MAX;
	ret = redis_put(r, name, len, value, vlen);
	st->limit = limit;
	return ret;
}

static int delete_stored(struct redis *r, struct redis_str key)
{
	int ret = redis_check_work(r);

	if (ret)
		return ret;
	ret = pbft_op_delete(r->op, key.s, key.len);
	return ret == -ENOENT ? 0 : refused(r, ret);
}

int redis_delete(struct redis *r, const void *name, u32 len)
{
	u8 buf[REDIS_STORED_MAX];

	return delete_stored(r, locate(r, prefix_len(r, name, len), name, len, buf));
}

/* ---- ranges of records ----------------------------------------------------------- */

int redis_pairs_start(struct redis *r, struct redis_pairs *p, const void *prefix, u32 plen,
		      const void *from, u32 flen)
{
	const u32 skip = prefix_len(r, prefix, plen);
	const struct redis_str begin = locate(r, skip, prefix, plen, p->prefix);
	const struct redis_str after = locate(r, skip, from, flen, p->from);

	p->skip = skip;
	return pbft_pairs_start(r->op, &p->pairs, begin.s, begin.len, after.s, after.len);
}

int redis_pairs_next(struct redis_pairs *p, MDB_val *name, MDB_val *value)
{
	const int ret = pbft_pairs_next(&p->pairs, name, value);

	if (ret > 0)
		*name = (MDB_val){ name->mv_size - p->skip, (u8 *)name->mv_data + p->skip };
	return ret;
}

void redis_pairs_end(struct redis_pairs *p)
{
	pbft_pairs_end(&p->pairs);
}

int redis_next_name(struct redis *r, const void *prefix, u32 plen, struct redis_name *name)
{
	struct redis_pairs pairs;
	MDB_val k, v;
	int ret = redis_pairs_start(r, &pairs, prefix, plen, name->s, name->len);

	if (ret)
		return ret;
	ret = redis_pairs_next(&pairs, &k, &v);
	name->len = 0;
	if (ret > 0 && k.mv_size > sizeof(name->s)) {
		ret = redis_damaged(r);
	} else if (ret > 0) {
		memcpy(name->s, k.mv_data, k.mv_size);
		name->len = k.mv_size;
	}
	redis_pairs_end(&pairs);
	return min(ret, 0);
}

/* ---- generations ----------------------------------------------------------------- */

int redis_load_generation(struct redis *r)
{
	return !r->exact ? 0 : redis_get_struct(r, generation_key, sizeof(generation_key),
						&r->generation, sizeof(r->generation));
}

static int save_generation(struct redis *r)
{
	return redis_put_anyway(r, generation_key, sizeof(generation_key), &r->generation,
				sizeof(r->generation));
}

int redis_new_generation(struct redis *r)
{
	r->generation.number = cpu_to_le64(le64_to_cpu(r->generation.number) + 1);
	r->generation.has_old = true;
	r->op->st->apply->wakes_voter = true;
	return save_generation(r);
}

/* Remove up to *@left records after @from and before @end, which is empty if there is no end. */
static int remove_between(struct redis *r, struct redis_str from, struct redis_str end, u32 *left)
{
	u8 key[REDIS_PORTION][REDIS_STORED_MAX];
	u32 len[REDIS_PORTION], count = 0;
	struct pbft_pairs pairs;
	MDB_val k, v;
	int ret = pbft_pairs_start(r->op, &pairs, "", 0, from.s, from.len);

	if (ret)
		return ret;
	while (count < *left && (ret = pbft_pairs_next(&pairs, &k, &v)) > 0 &&
	       (!end.len || pbft_key_cmp(k.mv_data, k.mv_size, end.s, end.len) < 0)) {
		if (k.mv_size > sizeof(key[0])) {
			ret = redis_damaged(r);
			break;
		}
		memcpy(key[count], k.mv_data, k.mv_size);
		len[count++] = k.mv_size;
	}
	pbft_pairs_end(&pairs);
	ret = min(ret, 0);
	for (u32 i = 0; !ret && i < count; i++) {
		ret = delete_stored(r, (struct redis_str){ key[i], len[i] });
		pbft_op_cleaned(r->op, 0);
	}
	*left -= count;
	return ret;
}

int redis_remove_flushed(struct redis *r, bool *more)
{
	static const u8 shared[] = { 0, REDIS_SHARED }, behind[] = { 0, 0xff };
	u8 current[REDIS_ID_KEY];
	/* Generation 0 lies on both sides of the others. */
	const struct redis_str ranges[][2] = {
		{ { shared, 0 }, { shared, sizeof(shared) } },
		{ { current, 2 }, { current, sizeof(current) } },
		{ { behind, sizeof(behind) }, { behind, 0 } },
	};
	u32 left = REDIS_PORTION;
	int ret = 0;

	if (!r->generation.has_old)
		return 0;
	redis_id_key(current, REDIS_LATER, le64_to_cpu(r->generation.number));
	for (u32 i = 0; !ret && left && i < ARRAY_SIZE(ranges); i++)
		ret = remove_between(r, ranges[i][0], ranges[i][1], &left);
	*more |= !left;
	if (ret || !left)
		return ret;
	r->generation.has_old = false;
	return save_generation(r);
}
