// SPDX-License-Identifier: GPL-2.0
/* The redis service: commands on keys of any type. */
#include <stdio.h>
#include "apply/limit.h"
#include "redis.h"

/* ---- commands without a key, which pbft-redis answers itself except inside MULTI ---- */

int redis_cmd_ping(struct redis *r)
{
	return r->argc > 1 ? redis_cmd_echo(r) : redis_reply(r, "+PONG\r\n", 7);
}

int redis_cmd_echo(struct redis *r)
{
	return redis_reply_bulk(r, r->argv[1].s, r->argv[1].len);
}

static int reply_number(struct redis *r, u64 v)
{
	char text[24];

	return redis_reply_bulk(r, text, snprintf(text, sizeof(text), "%llu",
						  (unsigned long long)v));
}

int redis_cmd_time(struct redis *r)
{
	const u64 us = max(r->op->time / 1000, r->latest * 1000);

	return redis_reply_array(r, 2) ?: reply_number(r, us / 1000000) ?:
	       reply_number(r, us % 1000000);
}

/* ---- commands on one or more keys ------------------------------------------------ */

static int delete_all(struct redis *r)
{
	struct redis_key k;
	s64 count = 0;
	int ret = 0;
	u32 i;

	for (i = 1; !ret && i < r->argc; i++) {
		ret = redis_find(r, r->argv[i], &k);
		if (ret || !k.exists)
			continue;
		ret = redis_remove(r, &k);
		count++;
	}
	return ret ?: redis_reply_int(r, count);
}

int redis_cmd_del(struct redis *r)
{
	return delete_all(r);
}

int redis_cmd_unlink(struct redis *r)
{
	return delete_all(r);
}

int redis_cmd_exists(struct redis *r)
{
	struct redis_key k;
	s64 count = 0;
	int ret = 0;
	u32 i;

	for (i = 1; !ret && i < r->argc; i++) {
		ret = redis_find(r, r->argv[i], &k);
		count += k.exists;
	}
	return ret ?: redis_reply_int(r, count);
}

int redis_cmd_touch(struct redis *r)
{
	return redis_cmd_exists(r);
}

int redis_cmd_type(struct redis *r)
{
	struct redis_key k;
	char line[16];
	int ret = redis_find(r, r->argv[1], &k);

	return ret ?: redis_reply(r, line, snprintf(line, sizeof(line), "+%s\r\n",
						    redis_type_name(k.type)));
}

static int rename_key(struct redis *r, bool new, bool *done)
{
	struct redis_key from, to;
	/*
	 * Look up @from after @to, because a lookup may delete an expired key, and any write
	 * invalidates the value in @from.
	 */
	int ret = redis_find(r, r->argv[2], &to) ?: redis_find(r, r->argv[1], &from);

	if (ret)
		return ret;
	if (!from.exists)
		return redis_error(r, "ERR no such key");
	*done = !new || !to.exists;
	if (!*done || (from.len == to.len && !memcmp(from.name, to.name, to.len)))
		return 0;
	return redis_move(r, &from, &to);
}

int redis_cmd_rename(struct redis *r)
{
	bool done;

	return rename_key(r, false, &done) ?: redis_reply_ok(r);
}

int redis_cmd_renamenx(struct redis *r)
{
	bool done;

	return rename_key(r, true, &done) ?: redis_reply_int(r, done);
}

int redis_cmd_dbsize(struct redis *r)
{
	u64 keys;

	return redis_order_if_keys_expire(r) ?: redis_count(r, &keys) ?: redis_reply_int(r, keys);
}

/* The limit changes without the write of any key, so an unordered read could not be compared. */
int redis_cmd_info(struct redis *r)
{
	struct pbft_store *st = r->op->st;
	struct pbft_limit limit;
	u64 keys, expiring;

	if (r->op->read)
		return redis_stop(r, REDIS_ORDER);
	return redis_count(r, &keys) ?: redis_count_expiring(r, &expiring) ?:
	       pbft_apply_limit(st, &limit) ?: redis_reply_array(r, 4) ?: redis_reply_int(r, keys) ?:
	       redis_reply_int(r, expiring) ?: redis_reply_int(r, st->used) ?:
	       redis_reply_int(r, limit.bytes ?: PBFT_STORE_MAP_DEFAULT);
}

/* ---- expiry ---------------------------------------------------------------------- */

struct condition {
	bool nx, xx, gt, lt;
};

static int conditions(struct redis *r, struct condition *c)
{
	u32 i;

	for (i = 3; i < r->argc; i++) {
		if (redis_is(r->argv[i], "nx"))
			c->nx = true;
		else if (redis_is(r->argv[i], "xx"))
			c->xx = true;
		else if (redis_is(r->argv[i], "gt"))
			c->gt = true;
		else if (redis_is(r->argv[i], "lt"))
			c->lt = true;
		else
			return redis_error(r, "ERR Unsupported option %.*s",
					   (int)min(r->argv[i].len, 100u), r->argv[i].s);
	}
	if (c->nx && (c->xx || c->gt || c->lt))
		return redis_error(r, "ERR NX and XX, GT or LT options at the same time are not compatible");
	if (c->gt && c->lt)
		return redis_error(r, "ERR GT and LT options at the same time are not compatible");
	return 0;
}

/*
 * Do the options NX, XX, GT and LT allow changing the expiry time from @old to @new? A key without
 * an expiry (@old is 0) counts as expiring later than any other.
 */
static bool allowed(const struct condition *c, u64 old, s64 new)
{
	return !((c->nx && old) || (c->xx && !old) || (c->gt && (!old || new <= (s64)old)) ||
		 (c->lt && old && new >= (s64)old));
}

static int expire(struct redis *r, s64 unit, bool from_now)
{
	struct condition c = { 0 };
	struct redis_key k;
	s64 when;
	int ret = redis_integer_arg(r, 2, &when) ?: conditions(r, &c);

	if (ret)
		return ret;
	if (__builtin_mul_overflow(when, unit, &when) ||
	    __builtin_add_overflow(when, from_now ? (s64)r->latest : 0, &when))
		return redis_error(r, "ERR invalid expire time in '%s' command", r->name);
	ret = redis_find(r, r->argv[1], &k);
	if (ret)
		return ret;
	if (!k.exists || !allowed(&c, k.expire, when))
		return redis_reply_int(r, 0);
	if (when <= (s64)(from_now ? r->latest : r->now))
		return redis_remove(r, &k) ?: redis_reply_int(r, 1);
	return redis_set_expire(r, &k, when) ?: redis_reply_int(r, 1);
}

int redis_cmd_expire(struct redis *r)
{
	return expire(r, 1000, true);
}

int redis_cmd_pexpire(struct redis *r)
{
	return expire(r, 1, true);
}

int redis_cmd_expireat(struct redis *r)
{
	return expire(r, 1000, false);
}

int redis_cmd_pexpireat(struct redis *r)
{
	return expire(r, 1, false);
}

int redis_cmd_persist(struct redis *r)
{
	struct redis_key k;
	int ret = redis_find(r, r->argv[1], &k) ?: redis_reply_int(r, k.expire != 0);

	return ret ?: k.exists ? redis_set_expire(r, &k, 0) : 0;
}

/*
 * Reply to TTL and its variants with the expiry time, or with -2 if the key does not exist, or -1
 * if it never expires.
 */
static int reply_expire(struct redis *r, u64 unit, bool from_now)
{
	struct redis_key k;
	int ret = redis_find(r, r->argv[1], &k);

	if (ret)
		return ret;
	if (!k.expire)
		return redis_reply_int(r, k.exists ? -1 : -2);
	if (from_now && r->op->read)
		return redis_stop(r, REDIS_ORDER);
	if (from_now)
		k.expire -= min(k.expire, r->ttl_from);
	return redis_reply_int(r, (k.expire + unit / 2) / unit);
}

int redis_cmd_ttl(struct redis *r)
{
	return reply_expire(r, 1000, true);
}

int redis_cmd_pttl(struct redis *r)
{
	return reply_expire(r, 1, true);
}

int redis_cmd_expiretime(struct redis *r)
{
	return reply_expire(r, 1000, false);
}

int redis_cmd_pexpiretime(struct redis *r)
{
	return reply_expire(r, 1, false);
}
