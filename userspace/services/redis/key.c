// SPDX-License-Identifier: GPL-2.0
/*
 * The redis service: stores Redis keys as records. Each has a name (record.c).
 *
 * Each Redis key has a main record, which is named after the key and holds the value if that is a
 * string. In the name, a leading zero byte is doubled, and the empty key becomes 00 01. The other
 * names that begin with a zero byte are thus free for internal records:
 *	00 80 name		struct record: metadata of an expiring key, a hash or a list
 *	00 81 be64 time, name	index of the expiring keys, by time; one byte if 00 86 counts it
 *	00 82 be64 id		a deleted hash or list, or a trimmed list, that has dead elements
 *	00 83 be64 id, field	an element of a hash
 *	00 84 be64 id, be64 n	an element of a list
 *	00 85			struct counts
 *	00 86			le64: the number of expiring keys, unless that is zero
 *	00 87 be64 id		how far a hash is counted (recount.c)
 *	00 88			the generation (record.c)
 *	00 89			the voters' clocks (clock.c)
 *	00 8a			the counts of the next two kinds (watch.c)
 *	00 8b name		a watched key
 *	00 8c be64 turn		the name of a watched key, in the order of the WATCH commands
 *	00 8d			the bounds of the journal of KEYS (listing.c)
 *	00 8e be64 n		an entry of that journal
 *	00 8f			how far the sweeps have counted the hashes (recount.c)
 *	00 90 be64 n, ...	the records of generation n
 */
#include <linux/unaligned.h>
#include <stdio.h>
#include "redis.h"

struct record {
	u8 type;
	__le64 expire, id, changes, first, size;
} __packed;

struct counts {
	__le64 keys, next_id;
} __packed;

static const u8 counts_key[] = { 0, REDIS_COUNTS };
static const u8 expiring_key[] = { 0, REDIS_EXPIRING };

const char *redis_type_name(enum redis_type type)
{
	static const char *const names[] = { "none", "string", "hash", "list" };

	return names[type];
}

/* ---- record names ---------------------------------------------------------------- */

static void name_of(struct redis_str key, struct redis_key *k)
{
	const u32 more = !key.len || !key.s[0];

	k->name[0] = 0;
	k->name[1] = !key.len;
	if (key.len)
		memcpy(k->name + more, key.s, key.len);
	k->len = key.len ? key.len + more : 2;
}

struct redis_str redis_key_name(const struct redis_key *k)
{
	if (k->name[0])
		return (struct redis_str){ k->name, k->len };
	return (struct redis_str){ k->name + 1, k->name[1] ? 0 : k->len - 1 };
}

/* ---- records --------------------------------------------------------------------- */

static u32 record_key(const struct redis_key *k, u8 out[2 + REDIS_NAME_MAX])
{
	out[0] = 0;
	out[1] = REDIS_RECORD;
	memcpy(out + 2, k->name, k->len);
	return 2 + k->len;
}

static u32 expire_key(const struct redis_key *k, u8 out[REDIS_ID_KEY + REDIS_NAME_MAX])
{
	redis_id_key(out, REDIS_EXPIRE, k->expire);
	memcpy(out + REDIS_ID_KEY, k->name, k->len);
	return REDIS_ID_KEY + k->len;
}

/*
 * Update the metadata record of an existing key. A string without an expiry time needs none, so
 * delete the record in that case.
 */
int redis_save_record(struct redis *r, struct redis_key *k)
{
	const struct record rec = {
		.type = k->type,
		.expire = cpu_to_le64(k->expire),
		.id = cpu_to_le64(k->id),
		.changes = cpu_to_le64(k->changes),
		.first = cpu_to_le64(k->first),
		.size = cpu_to_le64(k->size),
	};
	u8 key[2 + REDIS_NAME_MAX];
	const u32 len = record_key(k, key);
	const bool more = k->expire || k->type != REDIS_STRING;

	if (!more && !k->more)
		return 0;
	k->more = more;
	return more ? redis_put(r, key, len, &rec, sizeof(rec)) : redis_delete(r, key, len);
}

int redis_count_expiring(struct redis *r, u64 *keys)
{
	MDB_val v;
	const int err = redis_get(r, expiring_key, sizeof(expiring_key), &v);

	*keys = !err && v.mv_size == sizeof(__le64) ? get_unaligned_le64(v.mv_data) : 0;
	return err == -ENOENT ? 0 : err;
}

static int count_expiring(struct redis *r, s64 change)
{
	__le64 value;
	u64 keys;
	const int err = redis_count_expiring(r, &keys);

	if (err)
		return err;
	value = cpu_to_le64(keys + change);
	return value ? redis_put(r, expiring_key, sizeof(expiring_key), &value, sizeof(value)) :
		       redis_delete(r, expiring_key, sizeof(expiring_key));
}

/* Entries of the index from before cluster version 6 are empty, and are not counted. */
static int write_expire(struct redis *r, const struct redis_key *k, bool present)
{
	u8 key[REDIS_ID_KEY + REDIS_NAME_MAX];
	MDB_val counted;
	u32 len;
	int err;

	if (!k->expire)
		return 0;
	len = expire_key(k, key);
	if (!redis_sweeps(r))
		return present ? redis_put(r, key, len, "", 0) : redis_delete(r, key, len);
	err = redis_journal_add(r, k);
	if (err)
		return err;
	if (present) {
		r->op->st->apply->wakes_voter |= k->expire <= r->latest + REDIS_SOON;
		return redis_put(r, key, len, "\1", 1) ?: count_expiring(r, 1);
	}
	err = redis_get(r, key, len, &counted);
	if (err)
		return err == -ENOENT ? 0 : err;
	return redis_delete(r, key, len) ?: counted.mv_size ? count_expiring(r, -1) : 0;
}

/* ---- counts ---------------------------------------------------------------------- */

static int load_counts(struct redis *r, struct counts *c)
{
	MDB_val v;
	int err = redis_get(r, counts_key, sizeof(counts_key), &v);

	*c = (struct counts){ 0 };
	if (!err && v.mv_size == sizeof(*c))
		memcpy(c, v.mv_data, sizeof(*c));
	return err == -ENOENT ? 0 : err;
}

static int save_counts(struct redis *r, const struct counts *c)
{
	return redis_put(r, counts_key, sizeof(counts_key), c, sizeof(*c));
}

static int count_key(struct redis *r, const struct redis_key *k, s64 change)
{
	struct counts c;
	const int err = redis_journal_add(r, k) ?: load_counts(r, &c);

	if (err)
		return err;
	c.keys = cpu_to_le64(le64_to_cpu(c.keys) + change);
	return save_counts(r, &c);
}

int redis_count(struct redis *r, u64 *keys)
{
	struct counts c;
	const int err = load_counts(r, &c);

	*keys = le64_to_cpu(c.keys);
	return err;
}

int redis_new_id(struct redis *r, u64 *id)
{
	struct counts c;
	const int err = load_counts(r, &c);

	if (err)
		return err;
	*id = le64_to_cpu(c.next_id) + 1;
	c.next_id = cpu_to_le64(*id);
	return save_counts(r, &c);
}

/* ---- lookup ---------------------------------------------------------------------- */

static int load_record(struct redis *r, struct redis_key *k)
{
	u8 key[2 + REDIS_NAME_MAX];
	struct record rec;
	MDB_val v;
	int err = redis_get(r, key, record_key(k, key), &v);

	if (err)
		return err == -ENOENT ? 0 : err;
	if (v.mv_size != sizeof(rec))
		return redis_damaged(r);
	memcpy(&rec, v.mv_data, sizeof(rec));
	if (rec.type > REDIS_LIST)
		return redis_damaged(r);
	k->more = true;
	k->type = rec.type;
	k->expire = le64_to_cpu(rec.expire);
	k->id = le64_to_cpu(rec.id);
	k->changes = le64_to_cpu(rec.changes);
	k->first = le64_to_cpu(rec.first);
	k->size = le64_to_cpu(rec.size);
	err = redis_has_ended(r, k->expire, &k->stale);
	if (!err && !k->stale && redis_is_uncounted(r, k))
		err = redis_hash_is_empty(r, k, &k->stale);
	k->exists = !k->stale;
	return err ?: k->stale && r->op->read ? redis_stop(r, REDIS_ORDER) : 0;
}

static int load(struct redis *r, struct redis_key *k)
{
	const int err = redis_get(r, k->name, k->len, &k->value);

	if (err)
		return err == -ENOENT ? 0 : err;
	k->exists = true;
	k->type = REDIS_STRING;
	return load_record(r, k);
}

int redis_peek(struct redis *r, const void *name, u32 len, struct redis_key *k)
{
	*k = (struct redis_key){ .len = len };
	if (!len || len > REDIS_NAME_MAX)
		return redis_damaged(r);
	memcpy(k->name, name, len);
	return load(r, k);
}

int redis_peek_key(struct redis *r, struct redis_str key, struct redis_key *k)
{
	if (key.len > PBFT_REDIS_KEY_MAX)
		return redis_error(r, "ERR a key has at most %d bytes", PBFT_REDIS_KEY_MAX);
	*k = (struct redis_key){ 0 };
	name_of(key, k);
	return load(r, k);
}

int redis_find(struct redis *r, struct redis_str key, struct redis_key *k)
{
	const int ret = redis_peek_key(r, key, k);

	return ret || !k->stale ? ret : redis_remove(r, k);
}

int redis_find_type(struct redis *r, struct redis_str key, enum redis_type type,
		    struct redis_key *k)
{
	const int ret = redis_find(r, key, k);

	if (ret || !k->exists || k->type == type)
		return ret;
	return redis_error(r, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

/* ---- modification ---------------------------------------------------------------- */

int redis_unlink_elements(struct redis *r, const struct redis_key *k)
{
	u8 key[REDIS_ID_KEY], type = k->type;

	if (k->type == REDIS_STRING || !k->size)
		return 0;
	redis_id_key(key, REDIS_GARBAGE, k->id);
	return redis_put(r, key, sizeof(key), &type, sizeof(type));
}

/* A list has at most one such record, and trimming is a way to make room in a full store. */
int redis_unlink_trimmed(struct redis *r, const struct redis_key *k)
{
	const struct redis_garbage g = { REDIS_LIST, cpu_to_le64(k->first), cpu_to_le64(k->size) };
	u8 key[REDIS_ID_KEY];

	redis_id_key(key, REDIS_GARBAGE, k->id);
	return redis_put_anyway(r, key, sizeof(key), &g, sizeof(g));
}

int redis_spare_elements(struct redis *r, const struct redis_key *k)
{
	struct redis_garbage g;
	u8 key[REDIS_ID_KEY];

	if (!r->exact || !k->exists)
		return 0;
	redis_id_key(key, REDIS_GARBAGE, k->id);
	return redis_get_struct(r, key, sizeof(key), &g, sizeof(g)) ?:
	       g.type ? redis_unlink_trimmed(r, k) : 0;
}

/* Remove all of a key's records but the main one, which the caller overwrites or removes. */
static int delete_aux_records(struct redis *r, struct redis_key *k)
{
	struct pbft_store *st = r->op->st;
	const u64 limit = st->limit;
	u8 key[2 + REDIS_NAME_MAX];
	int ret;

	if (!k->more)
		return 0;
	/* This frees more than it writes, so a full store must not refuse it. */
	if (redis_sweeps(r))
		st->limit = U64_MAX;
	ret = write_expire(r, k, false) ?: redis_unlink_elements(r, k) ?:
	      redis_delete(r, key, record_key(k, key));
	st->limit = limit;
	k->more = false;
	k->expire = 0;
	k->id = 0;
	k->changes = 0;
	k->size = 0;
	return ret;
}

int redis_remove(struct redis *r, struct redis_key *k)
{
	const int ret = delete_aux_records(r, k) ?: redis_delete(r, k->name, k->len) ?:
			count_key(r, k, -1) ?: redis_touch(r, k);

	k->exists = false;
	k->stale = false;
	k->type = REDIS_ANY;
	return ret;
}

int redis_store(struct redis *r, struct redis_key *k, const void *value, u32 len, u64 expire)
{
	u8 copy[PBFT_KV_VALUE_MAX];
	const bool is_new = !k->exists;
	int ret;

	if (len > sizeof(copy))
		return redis_error(r, "ERR string exceeds maximum allowed size (%d bytes)",
				   PBFT_KV_VALUE_MAX);
	if (len)
		memcpy(copy, value, len);
	if (k->exists && k->type == REDIS_STRING && k->expire == expire)
		return redis_put(r, k->name, k->len, copy, len) ?: redis_touch(r, k);
	ret = delete_aux_records(r, k) ?: redis_put(r, k->name, k->len, copy, len) ?:
	      redis_touch(r, k) ?: (is_new ? count_key(r, k, 1) : 0);
	if (ret)
		return ret;
	k->exists = true;
	k->type = REDIS_STRING;
	return redis_set_expire(r, k, expire);
}

int redis_set_expire(struct redis *r, struct redis_key *k, u64 expire)
{
	int ret = k->expire || expire ? redis_touch(r, k) : 0;

	if (ret || k->expire == expire)
		return ret;
	ret = write_expire(r, k, false);
	k->expire = expire;
	return ret ?: write_expire(r, k, true) ?: redis_save_record(r, k);
}

int redis_begin(struct redis *r, struct redis_key *k, enum redis_type type)
{
	if (k->exists)
		return 0;
	k->type = type;
	k->size = 0;
	/* Start in the middle, so that a list can grow at both ends. */
	k->first = r->exact && type == REDIS_HASH ? 0 : 1ull << 63;
	return redis_new_id(r, &k->id);
}

int redis_save(struct redis *r, struct redis_key *k)
{
	static const char *const what[] = { "", "", "(hash)", "(list)" };
	int ret = 0;

	if (!k->size)
		return redis_remove(r, k);
	if (!k->exists)
		ret = redis_put(r, k->name, k->len, what[k->type], strlen(what[k->type])) ?:
		      count_key(r, k, 1);
	k->exists = true;
	k->changes++;
	return ret ?: redis_touch(r, k) ?: redis_save_record(r, k);
}

int redis_move(struct redis *r, struct redis_key *from, struct redis_key *to)
{
	struct redis_key as = *from;
	int ret;

	if (from->type == REDIS_STRING) {
		ret = redis_store(r, to, from->value.mv_data, from->value.mv_size, from->expire);
		return ret ?: redis_remove(r, from);
	}
	ret = to->exists ? redis_remove(r, to) : 0;
	if (ret)
		return ret;
	memcpy(as.name, to->name, to->len);
	as.len = to->len;
	as.exists = false;
	/* Clear the size so that redis_remove() keeps the elements, which @to takes over. */
	from->size = 0;
	return redis_remove(r, from) ?: redis_save(r, &as) ?: write_expire(r, &as, true);
}
