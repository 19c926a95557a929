/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The service redis: what its files share.
 *
 * Functions that return int return 0; STOP: the command cannot be executed, r->why says why,
 * and the caller returns STOP too; or -errno with st->err: the replica cannot go on. What a
 * command has written before STOP is taken back.
 */
#ifndef PBFT_SERVICES_REDIS_REDIS_H
#define PBFT_SERVICES_REDIS_REDIS_H

#include <errno.h>
#include "lib/ops/redis_commands.h"
#include "apply/service.h"

extern const struct pbft_service_ops pbft_service_redis;

#define STOP	1

enum redis_why {
	REDIS_ERROR,	/* r->error */
	REDIS_ORDER,	/* it was sent as a read, and needs an order */
	/* What one operation may do has been done: the next one may do it. */
	REDIS_REPLY,
	REDIS_WRITES,
	REDIS_LOOKS,
};

/*
 * Records that an operation may look at where it does not know how many there are. 1 KiB that it
 * goes through counts as another one.
 */
#define REDIS_LOOKS_MAX	16384

struct redis_str {
	const u8 *s;
	u32 len;
};

struct redis {
	struct pbft_op *op;
	u64 now;		/* ms since 1970; not for reads */
	bool resp3;
	u64 looks;		/* left */
	enum redis_why why;
	char error[160];
	const char *name;	/* of the command */
	u32 argc;		/* with the name as the client has written it */
	struct redis_str *argv;
};

/* The commands of redis/commands.h, by the files that they are in. */
typedef int redis_command(struct redis *r);

redis_command redis_cmd_append, redis_cmd_decr, redis_cmd_decrby, redis_cmd_get,
	redis_cmd_getdel, redis_cmd_getex, redis_cmd_getrange, redis_cmd_getset,
	redis_cmd_incr, redis_cmd_incrby, redis_cmd_incrbyfloat, redis_cmd_mget,
	redis_cmd_mset, redis_cmd_msetnx, redis_cmd_psetex, redis_cmd_set,
	redis_cmd_setex, redis_cmd_setnx, redis_cmd_setrange, redis_cmd_strlen,
	redis_cmd_substr;
redis_command redis_cmd_hdel, redis_cmd_hexists, redis_cmd_hget, redis_cmd_hgetall,
	redis_cmd_hincrby, redis_cmd_hincrbyfloat, redis_cmd_hkeys, redis_cmd_hlen,
	redis_cmd_hmget, redis_cmd_hmset, redis_cmd_hscan, redis_cmd_hset,
	redis_cmd_hsetnx, redis_cmd_hstrlen, redis_cmd_hvals;
redis_command redis_cmd_lindex, redis_cmd_linsert, redis_cmd_llen, redis_cmd_lmove,
	redis_cmd_lpop, redis_cmd_lpos, redis_cmd_lpush, redis_cmd_lpushx,
	redis_cmd_lrange, redis_cmd_lrem, redis_cmd_lset, redis_cmd_ltrim, redis_cmd_rpop,
	redis_cmd_rpoplpush, redis_cmd_rpush, redis_cmd_rpushx;
redis_command redis_cmd_dbsize, redis_cmd_del, redis_cmd_echo, redis_cmd_exists,
	redis_cmd_expire, redis_cmd_expireat, redis_cmd_expiretime, redis_cmd_flushall,
	redis_cmd_persist, redis_cmd_pexpire, redis_cmd_pexpireat, redis_cmd_pexpiretime,
	redis_cmd_ping, redis_cmd_pttl, redis_cmd_rename, redis_cmd_renamenx,
	redis_cmd_scan, redis_cmd_time, redis_cmd_touch, redis_cmd_ttl, redis_cmd_type,
	redis_cmd_unlink, redis_cmd_watch;

/* ---- service_redis_reply.c ------------------------------------------------------- */

int redis_stop(struct redis *r, enum redis_why why);
/* The reply is this error, without the '-'. */
int redis_error(struct redis *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
int redis_syntax(struct redis *r);
int redis_look(struct redis *r, u64 bytes);	/* at one more record, and all of these */

int redis_reply(struct redis *r, const void *data, u32 len);	/* as it is */
int redis_reply_ok(struct redis *r);
int redis_reply_nil(struct redis *r);
int redis_reply_no_array(struct redis *r);
int redis_reply_int(struct redis *r, s64 v);
int redis_reply_bulk(struct redis *r, const void *data, u32 len);
int redis_reply_array(struct redis *r, u32 count);
int redis_reply_map(struct redis *r, u32 pairs);

/* ---- service_redis_text.c: the same on every machine ----------------------------- */

bool redis_is(struct redis_str s, const char *word);	/* in any case */
/* As Redis reads numbers: no blanks, no '+', no zeroes in front. */
bool redis_integer(struct redis_str s, s64 *v);
int redis_integer_arg(struct redis *r, u32 arg, s64 *v);	/* or an error */
#define REDIS_DECIMAL_MAX	48	/* bytes of text */
/* Text of @a + @b, exact to 17 digits after the point. false: one is no number, or too large. */
bool redis_decimal_add(struct redis_str a, struct redis_str b, char out[REDIS_DECIMAL_MAX]);
/* Add argument @arg to @old, or say why not. */
int redis_decimal_arg(struct redis *r, struct redis_str old, u32 arg, char out[REDIS_DECIMAL_MAX]);
#define REDIS_PATTERN_MAX	256	/* bytes */
/* *, ?, [a-z], [^a-z] and \x; at most len(pattern) * len(s) steps. */
bool redis_match(struct redis_str pattern, struct redis_str s);
/* ... which are paid for. */
int redis_match_look(struct redis *r, struct redis_str pattern, struct redis_str s, bool *same);

/* ---- records (service_redis_key.c says what they are) ---------------------------- */

enum redis_record {	/* the byte behind a zero byte */
	REDIS_RECORD = 0x80,
	REDIS_EXPIRE,
	REDIS_GONE,
	REDIS_FIELD,
	REDIS_ITEM,
	REDIS_COUNTS,
};

#define REDIS_ID_KEY	10

static inline void redis_id_key(u8 key[REDIS_ID_KEY], enum redis_record kind, u64 id)
{
	key[0] = 0;
	key[1] = kind;
	pbft_be32(key + 2, id >> 32);
	pbft_be32(key + 6, id);
}

#define REDIS_ITEM_KEY	18

static inline void redis_item_key(u8 key[REDIS_ITEM_KEY], u64 id, u64 place)
{
	redis_id_key(key, REDIS_ITEM, id);
	pbft_be32(key + 10, place >> 32);
	pbft_be32(key + 14, place);
}

static inline u64 redis_id_of(const u8 *id)
{
	return (u64)pbft_be32_get(id) << 32 | pbft_be32_get(id + 4);
}

/* ---- service_redis_key.c: keys and what they hold -------------------------------- */

enum redis_type {
	REDIS_ANY,
	REDIS_STRING,
	REDIS_HASH,
	REDIS_LIST,
};

#define REDIS_NAME_MAX	PBFT_KV_KEY_MAX	/* of our keys: one byte more than they have */

struct redis_key {
	u8 name[REDIS_NAME_MAX];	/* of its record */
	u32 len;
	bool exists;
	bool stale;		/* it does not exist, as its time is over; its records do */
	bool more;		/* there is a second record */
	enum redis_type type;
	u64 expire;		/* ms since 1970; 0: never */
	u64 id, changes;	/* of a hash or list */
	u64 first, size;	/* ... its elements */
	MDB_val value;		/* of a string, valid until the next write */
};

struct redis_str redis_key_name(const struct redis_key *k);	/* as clients know it */
const char *redis_type_name(enum redis_type type);

/* By its record's name, or its own. Writes nothing. */
int redis_peek(struct redis *r, const void *name, u32 len, struct redis_key *k);
int redis_peek_key(struct redis *r, struct redis_str key, struct redis_key *k);
/* What is stale is removed. */
int redis_find(struct redis *r, struct redis_str key, struct redis_key *k);
/* The key holds @type, or does not exist; else an error. */
int redis_find_type(struct redis *r, struct redis_str key, enum redis_type type,
		    struct redis_key *k);
int redis_remove(struct redis *r, struct redis_key *k);
/* A string in place of whatever @k holds. @value may be what redis_find() has found. */
int redis_store(struct redis *r, struct redis_key *k, const void *value, u32 len, u64 expire);
int redis_set_expire(struct redis *r, struct redis_key *k, u64 expire);
/* All that @from has, under the name of @to. */
int redis_move(struct redis *r, struct redis_key *from, struct redis_key *to);
int redis_count(struct redis *r, u64 *keys);
int redis_mark(struct redis *r, const struct redis_key *k, u8 mark[PBFT_REDIS_MARK]);

/* Of a hash or list: a number of its own, and what has changed. Without elements it goes. */
int redis_new_id(struct redis *r, u64 *id);
int redis_save(struct redis *r, struct redis_key *k);
/* They are removed by later operations, for there may be any number of them. */
int redis_forget_elements(struct redis *r, const struct redis_key *k);
/* If @k does not exist, it will be of @type. */
int redis_begin(struct redis *r, struct redis_key *k, enum redis_type type);
/* One record; deleting what is not there is no error. */
int redis_put(struct redis *r, const void *key, u32 klen, const void *value, u32 vlen);
int redis_delete(struct redis *r, const void *key, u32 klen);

/* ---- service_redis_walk.c: many keys --------------------------------------------- */

struct redis_walk {
	struct pbft_pairs pairs;
	struct redis *r;
	const u8 *prefix;
	u32 plen;
};

/* Along the names of keys that begin with @prefix and come after @from. */
int redis_walk_start(struct redis *r, struct redis_walk *w, const void *prefix, u32 plen,
		     const void *from, u32 flen);
/* *@more: there is one. Nothing is written meanwhile. */
int redis_walk_next(struct redis_walk *w, MDB_val *name, MDB_val *value, bool *more);
void redis_walk_end(struct redis_walk *w);
/* Of one SCAN or HSCAN: what it looks at and what it has found (service_redis_scan.c). */
struct redis_scan {
	struct redis_str pattern;
	u64 left;		/* to look at */
	u32 found, found_before;	/* strings of the reply; without those of the last look */
	size_t at, len;		/* where they begin; where the last look began */
	bool full;		/* there is more than this one may look at, or has room for */
	u8 place[REDIS_NAME_MAX];	/* the last one */
	u32 place_len;
};

/* Arguments @arg and the next one are the number to look at, and the pattern. */
int redis_scan_begin(struct redis *r, struct redis_scan *s, u32 arg);
/* There is one more: may it be looked at? */
bool redis_scan_more(struct redis *r, struct redis_scan *s);
/* It was, and has come to @ret; to go on behind it is to begin at @place. */
int redis_scan_next(struct redis *r, struct redis_scan *s, int ret, const void *place, u32 len);
int redis_scan_end(struct redis *r, struct redis_scan *s);
/* Remove some of what is past its time, or belonged to what is gone. */
int redis_clean(struct redis *r);

/* ---- service_redis_kv.c ---------------------------------------------------------- */

/* An operation of the key-value store. */
int redis_kv(struct redis *r);

#endif /* PBFT_SERVICES_REDIS_REDIS_H */
