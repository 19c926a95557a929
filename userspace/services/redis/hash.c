// SPDX-License-Identifier: GPL-2.0
/* The redis service: commands on hashes. Each field is a separate record, sorted by name. */
#include <stdio.h>
#include "redis.h"

static int find_hash(struct redis *r, struct redis_key *k)
{
	return redis_find_type(r, r->argv[1], REDIS_HASH, k);
}

struct field {
	u8 key[REDIS_ID_KEY + PBFT_REDIS_KEY_MAX];
	u32 len;
	bool exists;
	MDB_val value;		/* valid until the next write */
};

static int find_field(struct redis *r, const struct redis_key *k, struct redis_str name,
		      struct field *f)
{
	int err;

	if (name.len > PBFT_REDIS_KEY_MAX)
		return redis_error(r, "ERR a field has at most %d bytes", PBFT_REDIS_KEY_MAX);
	redis_id_key(f->key, REDIS_FIELD, k->id);
	if (name.len)
		memcpy(f->key + REDIS_ID_KEY, name.s, name.len);
	f->len = REDIS_ID_KEY + name.len;
	f->exists = false;
	/* A hash that this command creates has an id, but does not exist yet. */
	if (r->exact ? !k->id : !k->exists)
		return 0;
	err = redis_get(r, f->key, f->len, &f->value);
	f->exists = !err;
	return err == -ENOENT ? 0 : err;
}

static int reply_field(struct redis *r, const struct field *f)
{
	return f->exists ? redis_reply_bulk(r, f->value.mv_data, f->value.mv_size) :
			   redis_reply_nil(r);
}

/*
 * Write the field @f of the hash @k. The caller must have called redis_begin(), which initializes
 * @k if it does not exist.
 */
static int store_field(struct redis *r, struct redis_key *k, const struct field *f,
		       const void *value, u32 len)
{
	k->size += !f->exists;
	return redis_put(r, f->key, f->len, value, len) ?:
	       f->exists ? 0 : redis_tally_adjust(r, k, f->key, f->len, 1);
}

/* ---- writing --------------------------------------------------------------------- */

static int set_fields(struct redis *r, s64 *added)
{
	struct redis_key k;
	struct field f;
	u64 before;
	int ret;
	u32 i;

	if (r->argc % 2)
		return redis_error(r, "ERR wrong number of arguments for '%s' command", r->name);
	ret = find_hash(r, &k) ?: redis_begin(r, &k, REDIS_HASH);
	before = k.size;
	for (i = 2; !ret && i < r->argc; i += 2)
		ret = find_field(r, &k, r->argv[i], &f) ?:
		      store_field(r, &k, &f, r->argv[i + 1].s, r->argv[i + 1].len);
	*added = k.size - before;
	return ret ?: redis_save(r, &k);
}

int redis_cmd_hset(struct redis *r)
{
	s64 added;

	return set_fields(r, &added) ?: redis_reply_int(r, added);
}

int redis_cmd_hmset(struct redis *r)
{
	s64 added;

	return set_fields(r, &added) ?: redis_reply_ok(r);
}

int redis_cmd_hsetnx(struct redis *r)
{
	struct redis_key k;
	struct field f;
	int ret = find_hash(r, &k) ?: find_field(r, &k, r->argv[2], &f);

	if (ret || f.exists)
		return ret ?: redis_reply_int(r, 0);
	return redis_begin(r, &k, REDIS_HASH) ?: find_field(r, &k, r->argv[2], &f) ?:
	       store_field(r, &k, &f, r->argv[3].s, r->argv[3].len) ?: redis_save(r, &k) ?:
	       redis_reply_int(r, 1);
}

int redis_cmd_hdel(struct redis *r)
{
	struct redis_key k;
	struct field f;
	bool empty = false;
	s64 count = 0;
	int ret = find_hash(r, &k);
	u32 i;

	for (i = 2; !ret && k.exists && i < r->argc; i++) {
		ret = find_field(r, &k, r->argv[i], &f);
		if (ret || !f.exists)
			continue;
		ret = redis_delete(r, f.key, f.len) ?: redis_tally_adjust(r, &k, f.key, f.len, -1);
		count++;
	}
	if (!ret && count && redis_is_uncounted(r, &k))
		ret = redis_hash_is_empty(r, &k, &empty) ?: empty ? redis_tally_delete(r, k.id) : 0;
	k.size = empty ? 0 : k.size - count;
	return ret ?: (count ? redis_save(r, &k) : 0) ?: redis_reply_int(r, count);
}

int redis_cmd_hincrby(struct redis *r)
{
	struct redis_key k;
	struct field f;
	char text[24];
	s64 by, v = 0;
	int ret = redis_integer_arg(r, 3, &by) ?: find_hash(r, &k) ?:
		  redis_begin(r, &k, REDIS_HASH) ?: find_field(r, &k, r->argv[2], &f);

	if (ret)
		return ret;
	if (f.exists &&
	    !redis_integer((struct redis_str){ f.value.mv_data, f.value.mv_size }, &v))
		return redis_error(r, "ERR hash value is not an integer");
	if (__builtin_add_overflow(v, by, &v))
		return redis_error(r, "ERR increment or decrement would overflow");
	return store_field(r, &k, &f, text, snprintf(text, sizeof(text), "%lld", (long long)v)) ?:
	       redis_save(r, &k) ?: redis_reply_int(r, v);
}

int redis_cmd_hincrbyfloat(struct redis *r)
{
	struct redis_str old = { (const u8 *)"0", 1 };
	char text[REDIS_DECIMAL_MAX];
	struct redis_key k;
	struct field f;
	int ret = find_hash(r, &k) ?: redis_begin(r, &k, REDIS_HASH) ?:
		  find_field(r, &k, r->argv[2], &f);

	if (ret)
		return ret;
	if (f.exists)
		old = (struct redis_str){ f.value.mv_data, f.value.mv_size };
	if (!redis_decimal_add(old, (struct redis_str){ (const u8 *)"0", 1 }, text))
		return redis_error(r, "ERR hash value is not a float");
	return redis_decimal_arg(r, old, 3, text) ?: store_field(r, &k, &f, text, strlen(text)) ?:
	       redis_save(r, &k) ?: redis_reply_bulk(r, text, strlen(text));
}

/* ---- reading single fields ------------------------------------------------------- */

static int one_field(struct redis *r, struct field *f)
{
	struct redis_key k;

	return find_hash(r, &k) ?: find_field(r, &k, r->argv[2], f);
}

int redis_cmd_hget(struct redis *r)
{
	struct field f;

	return one_field(r, &f) ?: reply_field(r, &f);
}

int redis_cmd_hexists(struct redis *r)
{
	struct field f;

	return one_field(r, &f) ?: redis_reply_int(r, f.exists);
}

int redis_cmd_hstrlen(struct redis *r)
{
	struct field f;

	return one_field(r, &f) ?: redis_reply_int(r, f.exists ? f.value.mv_size : 0);
}

int redis_cmd_hmget(struct redis *r)
{
	struct redis_key k;
	struct field f;
	int ret = find_hash(r, &k) ?: redis_reply_array(r, r->argc - 2);
	u32 i;

	for (i = 2; !ret && i < r->argc; i++)
		ret = find_field(r, &k, r->argv[i], &f) ?: reply_field(r, &f);
	return ret;
}

int redis_cmd_hlen(struct redis *r)
{
	struct redis_key k;

	return find_hash(r, &k) ?: redis_count_hash(r, &k) ?:
	       redis_reply_int(r, k.exists ? k.size : 0);
}

/* ---- reading all fields ---------------------------------------------------------- */

static int fields_start(struct redis *r, const struct redis_key *k, struct redis_pairs *p,
			u8 prefix[REDIS_ID_KEY], const void *from, u32 flen)
{
	redis_id_key(prefix, REDIS_FIELD, k->id);
	return redis_pairs_start(r, p, prefix, REDIS_ID_KEY, from, flen);
}

static int reply_pair(struct redis *r, const MDB_val *k, const MDB_val *v, bool names, bool values)
{
	const u8 *name = (const u8 *)k->mv_data + REDIS_ID_KEY;

	return (names ? redis_reply_bulk(r, name, k->mv_size - REDIS_ID_KEY) : 0) ?:
	       (values ? redis_reply_bulk(r, v->mv_data, v->mv_size) : 0);
}

static int all_fields(struct redis *r, bool names, bool values)
{
	struct redis_pairs pairs;
	u8 prefix[REDIS_ID_KEY];
	struct redis_key k;
	MDB_val n, v;
	int ret = find_hash(r, &k) ?: redis_count_hash(r, &k);

	if (ret)
		return ret;
	if (!k.exists)
		k.size = 0;
	ret = names && values ? redis_reply_map(r, k.size) : redis_reply_array(r, k.size);
	if (ret || !k.exists)
		return ret;
	ret = fields_start(r, &k, &pairs, prefix, "", 0);
	if (ret)
		return ret;
	while ((ret = redis_pairs_next(&pairs, &n, &v)) > 0) {
		ret = redis_charge(r, 0) ?: reply_pair(r, &n, &v, names, values);
		if (ret)
			break;
	}
	redis_pairs_end(&pairs);
	return ret;
}

int redis_cmd_hgetall(struct redis *r)
{
	return all_fields(r, true, true);
}

int redis_cmd_hkeys(struct redis *r)
{
	return all_fields(r, true, false);
}

int redis_cmd_hvals(struct redis *r)
{
	return all_fields(r, false, true);
}

/* ---- HSCAN ----------------------------------------------------------------------- */

/*
 * Add matching fields to the reply of HSCAN. Its cursor is 'f' followed by the last field's name,
 * so that an empty name differs from the empty cursor that starts a scan.
 */
static int scan_fields(struct redis *r, struct redis_scan *s, struct redis_pairs *pairs)
{
	u8 pos[1 + PBFT_REDIS_KEY_MAX] = "f";
	MDB_val n, v;
	bool same;
	int ret;

	while ((ret = redis_pairs_next(pairs, &n, &v)) > 0 && redis_scan_more(r, s)) {
		const struct redis_str name = {
			(const u8 *)n.mv_data + REDIS_ID_KEY, n.mv_size - REDIS_ID_KEY,
		};

		if (name.len > PBFT_REDIS_KEY_MAX)
			return redis_damaged(r);
		ret = redis_match_charged(r, s->pattern, name, &same);
		if (same) {
			ret = reply_pair(r, &n, &v, true, true);
			s->found += ret ? 0 : 2;
		}
		memcpy(pos + 1, name.s, name.len);
		ret = redis_scan_next(r, s, ret, pos, 1 + name.len);
		if (ret || s->full)
			return ret;
	}
	return min(ret, 0);
}

int redis_cmd_hscan(struct redis *r)
{
	u8 prefix[REDIS_ID_KEY], from[REDIS_ID_KEY + PBFT_REDIS_KEY_MAX];
	const struct redis_str pos = r->argv[2];
	const u32 len = pos.len ? pos.len - 1 : 0;
	struct redis_pairs pairs;
	struct redis_scan s;
	struct redis_key k;
	int ret = find_hash(r, &k) ?: redis_scan_begin(r, &s, 3);

	if (ret)
		return ret;
	if (len > PBFT_REDIS_KEY_MAX)
		return redis_syntax(r);
	if (k.exists) {
		redis_id_key(from, REDIS_FIELD, k.id);
		if (len)
			memcpy(from + REDIS_ID_KEY, pos.s + 1, len);
		ret = fields_start(r, &k, &pairs, prefix, from, pos.len ? REDIS_ID_KEY + len : 0);
		if (ret)
			return ret;
		ret = scan_fields(r, &s, &pairs);
		redis_pairs_end(&pairs);
	}
	return ret ?: redis_scan_end(r, &s);
}
