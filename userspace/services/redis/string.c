// SPDX-License-Identifier: GPL-2.0
/* The redis service: commands on strings. */
#include <stdio.h>
#include "redis.h"

static struct redis_str value_of(const struct redis_key *k)
{
	return k->exists ? (struct redis_str){ k->value.mv_data, k->value.mv_size } :
			   (struct redis_str){ (const u8 *)"", 0 };
}

static int find_string(struct redis *r, u32 arg, struct redis_key *k)
{
	return redis_find_type(r, r->argv[arg], REDIS_STRING, k);
}

static int reply_value(struct redis *r, const struct redis_key *k)
{
	return k->exists ? redis_reply_bulk(r, k->value.mv_data, k->value.mv_size) :
			   redis_reply_nil(r);
}

static int store_arg(struct redis *r, struct redis_key *k, u32 arg, u64 expire)
{
	return redis_store(r, k, r->argv[arg].s, r->argv[arg].len, expire);
}

/* ---- GET, SET and their variants ------------------------------------------------- */

int redis_cmd_get(struct redis *r)
{
	struct redis_key k;

	return find_string(r, 1, &k) ?: reply_value(r, &k);
}

int redis_cmd_mget(struct redis *r)
{
	struct redis_key k;
	int ret = redis_reply_array(r, r->argc - 1);
	u32 i;

	for (i = 1; !ret && i < r->argc; i++) {
		ret = redis_find(r, r->argv[i], &k);
		if (!ret)
			ret = k.type == REDIS_STRING ? reply_value(r, &k) : redis_reply_nil(r);
	}
	return ret;
}

int redis_cmd_strlen(struct redis *r)
{
	struct redis_key k;

	return find_string(r, 1, &k) ?: redis_reply_int(r, value_of(&k).len);
}

enum { EX, PX, EXAT, PXAT };

/* Parse argument @arg as an expiry time. @how gives its unit and whether it is relative. */
static int expire_arg(struct redis *r, u32 arg, int how, u64 *expire)
{
	const s64 unit = how == EX || how == EXAT ? 1000 : 1;
	const s64 from = how == EX || how == PX ? r->latest : 0;
	s64 v;
	const int ret = redis_integer_arg(r, arg, &v);

	if (ret)
		return ret;
	if (v <= 0 || v > (S64_MAX - from) / unit)
		return redis_error(r, "ERR invalid expire time in '%s' command", r->name);
	*expire = v * unit + from;
	return 0;
}

struct set {
	u64 expire;
	u32 arg;		/* the argument that has the time, and its kind */
	int how;
	bool timed, keep, nx, xx, get, persist;
};

static int parse_time(struct redis *r, struct set *o)
{
	return o->timed ? expire_arg(r, o->arg, o->how, &o->expire) : 0;
}

/*
 * If argument *@i is EX, PX, EXAT or PXAT, set *@found and advance *@i. From cluster version 7 on,
 * the option may be repeated, and only its last time is parsed.
 */
static int time_option(struct redis *r, u32 *i, struct set *o, bool *found)
{
	static const char *const names[] = { "ex", "px", "exat", "pxat" };
	int how;

	for (how = EX; how <= PXAT && !redis_is(r->argv[*i], names[how]); how++)
		;
	*found = how <= PXAT;
	if (!*found)
		return 0;
	if ((o->timed && (!r->exact || how != o->how)) || o->keep || o->persist || ++*i == r->argc)
		return redis_syntax(r);
	o->timed = true;
	o->arg = *i;
	o->how = how;
	return r->exact ? 0 : parse_time(r, o);
}

static int set_options(struct redis *r, struct set *o)
{
	bool found;
	int ret;
	u32 i;

	for (i = 3; i < r->argc; i++) {
		ret = time_option(r, &i, o, &found);
		if (ret)
			return ret;
		if (found)
			continue;
		if (redis_is(r->argv[i], "keepttl") && !o->timed)
			o->keep = true;
		else if (redis_is(r->argv[i], "nx") && !o->xx)
			o->nx = true;
		else if (redis_is(r->argv[i], "xx") && !o->nx)
			o->xx = true;
		else if (redis_is(r->argv[i], "get"))
			o->get = true;
		else
			return redis_syntax(r);
	}
	return 0;
}

int redis_cmd_set(struct redis *r)
{
	struct set o = { 0 };
	struct redis_key k;
	bool set;
	int ret = set_options(r, &o) ?: parse_time(r, &o) ?:
		  (o.get ? find_string(r, 1, &k) : redis_find(r, r->argv[1], &k));

	if (ret)
		return ret;
	set = k.exists ? !o.nx : !o.xx;
	if (o.get)	/* reply with the old value before it is replaced */
		ret = reply_value(r, &k);
	else
		ret = set ? redis_reply_ok(r) : redis_reply_nil(r);
	return ret || !set ? ret : store_arg(r, &k, 2, o.keep ? k.expire : o.expire);
}

int redis_cmd_setnx(struct redis *r)
{
	struct redis_key k;

	return redis_find(r, r->argv[1], &k) ?: redis_reply_int(r, !k.exists) ?:
	       (k.exists ? 0 : store_arg(r, &k, 2, 0));
}

static int set_until(struct redis *r, int how)
{
	struct redis_key k;
	u64 expire;

	return expire_arg(r, 2, how, &expire) ?: redis_find(r, r->argv[1], &k) ?:
	       store_arg(r, &k, 3, expire) ?: redis_reply_ok(r);
}

int redis_cmd_setex(struct redis *r)
{
	return set_until(r, EX);
}

int redis_cmd_psetex(struct redis *r)
{
	return set_until(r, PX);
}

int redis_cmd_getset(struct redis *r)
{
	struct redis_key k;

	return find_string(r, 1, &k) ?: reply_value(r, &k) ?: store_arg(r, &k, 2, 0);
}

int redis_cmd_getdel(struct redis *r)
{
	struct redis_key k;

	return find_string(r, 1, &k) ?: reply_value(r, &k) ?: (k.exists ? redis_remove(r, &k) : 0);
}

int redis_cmd_getex(struct redis *r)
{
	struct set o = { 0 };
	struct redis_key k;
	bool found;
	int ret = 0;
	u32 i;

	for (i = 2; !ret && i < r->argc; i++) {
		ret = time_option(r, &i, &o, &found);
		if (ret || found)
			continue;
		if (o.timed || (o.persist && !r->exact) || !redis_is(r->argv[i], "persist"))
			return redis_syntax(r);
		o.persist = true;
	}
	if (!ret)
		ret = find_string(r, 1, &k) ?: reply_value(r, &k);
	if (ret || !k.exists || r->argc == 2)
		return ret;
	return parse_time(r, &o) ?: redis_set_expire(r, &k, o.expire);
}

static int set_many(struct redis *r)
{
	struct redis_key k;
	int ret = 0;
	u32 i;

	for (i = 1; !ret && i < r->argc; i += 2)
		ret = redis_find(r, r->argv[i], &k) ?: store_arg(r, &k, i + 1, 0);
	return ret;
}

static int check_pairs(struct redis *r)
{
	return r->argc % 2 ? 0 :
	       redis_error(r, "ERR wrong number of arguments for '%s' command", r->name);
}

int redis_cmd_mset(struct redis *r)
{
	return check_pairs(r) ?: set_many(r) ?: redis_reply_ok(r);
}

int redis_cmd_msetnx(struct redis *r)
{
	struct redis_key k;
	bool exists = false;
	int ret = check_pairs(r);
	u32 i;

	for (i = 1; !ret && !exists && i < r->argc; i += 2) {
		ret = redis_find(r, r->argv[i], &k);
		exists = k.exists;
	}
	return ret ?: exists ? redis_reply_int(r, 0) : set_many(r) ?: redis_reply_int(r, 1);
}

/* ---- substrings ------------------------------------------------------------------ */

/*
 * Clamp the offsets of GETRANGE to a string of @len bytes. Negative offsets count from the end. The
 * resulting range is empty if *@from > *@to.
 */
static void range(s64 *from, s64 *to, s64 len)
{
	const bool none = *from < 0 && *to < 0 && *from > *to;

	*from = max(*from < 0 ? *from + len : *from, (s64)0);
	*to = min(max(*to < 0 ? *to + len : *to, (s64)0), len - 1);
	if (none)
		*to = -1;
}

int redis_cmd_getrange(struct redis *r)
{
	struct redis_key k;
	struct redis_str v;
	s64 from, to;
	int ret = redis_integer_arg(r, 2, &from) ?: redis_integer_arg(r, 3, &to) ?:
		  find_string(r, 1, &k);

	if (ret)
		return ret;
	v = value_of(&k);
	range(&from, &to, v.len);
	return from > to ? redis_reply_bulk(r, "", 0) :
			   redis_reply_bulk(r, v.s + from, to - from + 1);
}

int redis_cmd_substr(struct redis *r)
{
	return redis_cmd_getrange(r);
}

/* Write argument @arg into the string @k at offset @at, padding with zeros up to that offset. */
static int splice(struct redis *r, struct redis_key *k, u32 arg, u64 at)
{
	const struct redis_str old = value_of(k), new = r->argv[arg];
	u8 value[PBFT_KV_VALUE_MAX];
	u32 len;

	if (at + new.len > sizeof(value))
		return redis_error(r, "ERR string exceeds maximum allowed size (%d bytes)",
				   PBFT_KV_VALUE_MAX);
	len = max(old.len, (u32)at + new.len);
	memcpy(value, old.s, old.len);
	if (at > old.len)
		memset(value + old.len, 0, at - old.len);
	memcpy(value + at, new.s, new.len);
	return redis_store(r, k, value, len, k->expire) ?: redis_reply_int(r, len);
}

int redis_cmd_append(struct redis *r)
{
	struct redis_key k;

	return find_string(r, 1, &k) ?: splice(r, &k, 2, value_of(&k).len);
}

int redis_cmd_setrange(struct redis *r)
{
	struct redis_key k;
	s64 at;
	int ret = redis_integer_arg(r, 2, &at);

	if (!ret && at < 0)
		return redis_error(r, "ERR offset is out of range");
	ret = ret ?: find_string(r, 1, &k);
	if (ret)
		return ret;
	return r->argv[3].len ? splice(r, &k, 3, min(at, (s64)PBFT_KV_VALUE_MAX + 1)) :
				redis_reply_int(r, value_of(&k).len);
}

/* ---- numbers --------------------------------------------------------------------- */

static int add(struct redis *r, s64 by)
{
	struct redis_key k;
	char text[24];
	s64 v = 0;
	int ret = find_string(r, 1, &k);

	if (ret)
		return ret;
	if (k.exists && !redis_integer(value_of(&k), &v))
		return redis_error(r, "ERR value is not an integer or out of range");
	if (__builtin_add_overflow(v, by, &v))
		return redis_error(r, "ERR increment or decrement would overflow");
	return redis_store(r, &k, text, snprintf(text, sizeof(text), "%lld", (long long)v),
			   k.expire) ?: redis_reply_int(r, v);
}

int redis_cmd_incr(struct redis *r)
{
	return add(r, 1);
}

int redis_cmd_decr(struct redis *r)
{
	return add(r, -1);
}

int redis_cmd_incrby(struct redis *r)
{
	s64 by;

	return redis_integer_arg(r, 2, &by) ?: add(r, by);
}

int redis_cmd_decrby(struct redis *r)
{
	s64 by;
	const int ret = redis_integer_arg(r, 2, &by);

	if (!ret && by == -S64_MAX - 1)
		return redis_error(r, "ERR decrement would overflow");
	return ret ?: add(r, -by);
}

int redis_cmd_incrbyfloat(struct redis *r)
{
	char text[REDIS_DECIMAL_MAX];
	struct redis_key k;
	const struct redis_str zero = { (const u8 *)"0", 1 };

	return find_string(r, 1, &k) ?:
	       redis_decimal_arg(r, k.exists ? value_of(&k) : zero, 2, text) ?:
	       redis_store(r, &k, text, strlen(text), k.expire) ?:
	       redis_reply_bulk(r, text, strlen(text));
}
