/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Definitions shared by the files of the redis service.
 *
 * Functions that return int return 0, STOP or -errno. STOP means that the command cannot be
 * executed; r->why has the reason, the caller returns STOP too, and the command's writes are rolled
 * back. -errno comes with st->err and is fatal for the replica.
 */
#ifndef PBFT_SERVICES_REDIS_REDIS_H
#define PBFT_SERVICES_REDIS_REDIS_H

#include <errno.h>
#include "lib/ops/redis_commands.h"
#include "apply/service.h"

extern const struct pbft_service_ops pbft_service_redis;

#define STOP	1

enum redis_stop_reason {
	REDIS_ERROR,	/* r->error has the message */
	REDIS_ORDER,	/* it was sent as a read, but must be ordered */
	/* A limit of this operation was reached, so the command may succeed in the next one. */
	REDIS_REPLY,
	REDIS_WRITES,
	REDIS_WORK,
};

/*
 * The budget of records that an operation may visit in scans of unknown length. Each KiB that it
 * processes counts as another record.
 */
#define REDIS_WORK_MAX	16384

struct redis_str {
	const u8 *s;
	u32 len;
};

struct redis {
	struct pbft_op *op;
	u64 now;		/* ms since 1970; not valid for reads */
	bool resp3;
	u64 budget;		/* what remains of REDIS_WORK_MAX */
	enum redis_stop_reason why;
	char error[160];
	const char *name;	/* of the command */
	u32 argc;		/* includes the command name, as the client wrote it */
	struct redis_str *argv;
};

/* The commands of lib/ops/redis_commands.h, grouped by the file that implements them. */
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

/* ---- reply.c --------------------------------------------------------------------- */

int redis_stop(struct redis *r, enum redis_stop_reason why);
/* Stop with this error as the reply. The text has no leading '-'. */
int redis_error(struct redis *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
int redis_syntax(struct redis *r);
int redis_charge(struct redis *r, u64 bytes);	/* charge for one record and @bytes */

int redis_reply(struct redis *r, const void *data, u32 len);	/* append raw bytes */
int redis_reply_ok(struct redis *r);
int redis_reply_nil(struct redis *r);
int redis_reply_no_array(struct redis *r);
int redis_reply_int(struct redis *r, s64 v);
int redis_reply_bulk(struct redis *r, const void *data, u32 len);
int redis_reply_array(struct redis *r, u32 count);
int redis_reply_map(struct redis *r, u32 pairs);

/* ---- text.c: deterministic on every machine -------------------------------------- */

bool redis_is(struct redis_str s, const char *word);	/* ignores case */
/* Parse an integer as Redis does: no blanks, no '+', no leading zeros. */
bool redis_integer(struct redis_str s, s64 *v);
int redis_integer_arg(struct redis *r, u32 arg, s64 *v);	/* or stop with an error */
#define REDIS_DECIMAL_MAX	48	/* bytes of text */
/* Format @a + @b, exact to 17 decimal places. Return false if either is invalid or too large. */
bool redis_decimal_add(struct redis_str a, struct redis_str b, char out[REDIS_DECIMAL_MAX]);
/* Add argument @arg to @old, or stop with an error. */
int redis_decimal_arg(struct redis *r, struct redis_str old, u32 arg, char out[REDIS_DECIMAL_MAX]);
#define REDIS_PATTERN_MAX	256	/* bytes */
/* *, ?, [a-z], [^a-z] and \x; at most len(pattern) * len(s) steps. */
bool redis_match(struct redis_str pattern, struct redis_str s);
/* Like redis_match(), but charge the steps to the operation's work budget. */
int redis_match_charged(struct redis *r, struct redis_str pattern, struct redis_str s, bool *same);

/* ---- records (key.c describes their layout) -------------------------------------- */

enum redis_record {	/* the byte after a leading zero byte */
	REDIS_RECORD = 0x80,
	REDIS_EXPIRE,
	REDIS_GARBAGE,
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

static inline void redis_item_key(u8 key[REDIS_ITEM_KEY], u64 id, u64 pos)
{
	redis_id_key(key, REDIS_ITEM, id);
	pbft_be32(key + 10, pos >> 32);
	pbft_be32(key + 14, pos);
}

static inline u64 redis_id_of(const u8 *id)
{
	return (u64)pbft_be32_get(id) << 32 | pbft_be32_get(id + 4);
}

/* ---- key.c: keys and their values ------------------------------------------------ */

enum redis_type {
	REDIS_ANY,
	REDIS_STRING,
	REDIS_HASH,
	REDIS_LIST,
};

/* The longest record name, which may be one byte longer than its key. */
#define REDIS_NAME_MAX	PBFT_KV_KEY_MAX

struct redis_key {
	u8 name[REDIS_NAME_MAX];	/* name of the key's main record */
	u32 len;
	bool exists;
	bool stale;		/* it has expired, but its records still exist */
	bool more;		/* it has a metadata record */
	enum redis_type type;
	u64 expire;		/* ms since 1970; 0: never */
	u64 id, changes;	/* of a hash or list */
	u64 first, size;	/* position of a list's first element, and the number of elements */
	MDB_val value;		/* of a string, valid until the next write */
};

struct redis_str redis_key_name(const struct redis_key *k);	/* as clients know it */
const char *redis_type_name(enum redis_type type);

/* Look up a key by its record name, or by its Redis name. Neither writes anything. */
int redis_peek(struct redis *r, const void *name, u32 len, struct redis_key *k);
int redis_peek_key(struct redis *r, struct redis_str key, struct redis_key *k);
/* Look up a key, and remove it if it has expired. */
int redis_find(struct redis *r, struct redis_str key, struct redis_key *k);
/* Like redis_find(), but stop with WRONGTYPE if the key exists and is not of @type. */
int redis_find_type(struct redis *r, struct redis_str key, enum redis_type type,
		    struct redis_key *k);
int redis_remove(struct redis *r, struct redis_key *k);
/* Replace the value of @k with a string. @value may point into a result of redis_find(). */
int redis_store(struct redis *r, struct redis_key *k, const void *value, u32 len, u64 expire);
int redis_set_expire(struct redis *r, struct redis_key *k, u64 expire);
/* Rename @from, with its value and expiry, to @to. */
int redis_move(struct redis *r, struct redis_key *from, struct redis_key *to);
int redis_count(struct redis *r, u64 *keys);
int redis_mark(struct redis *r, const struct redis_key *k, u8 mark[PBFT_REDIS_MARK]);

/*
 * redis_new_id() allocates the id of a hash or list. redis_save() stores the metadata of a hash or
 * list, or removes the key if it is empty.
 */
int redis_new_id(struct redis *r, u64 *id);
int redis_save(struct redis *r, struct redis_key *k);
/*
 * Mark the elements of the hash or list @k for removal by later operations, because there may be
 * too many for one.
 */
int redis_unlink_elements(struct redis *r, const struct redis_key *k);
/* If @k does not exist, prepare it as a new key of @type. */
int redis_begin(struct redis *r, struct redis_key *k, enum redis_type type);
/* Write or delete one record. Deleting a missing record is not an error. */
int redis_put(struct redis *r, const void *key, u32 klen, const void *value, u32 vlen);
int redis_delete(struct redis *r, const void *key, u32 klen);

/* ---- walk.c: iterating over keys ------------------------------------------------- */

struct redis_walk {
	struct pbft_pairs pairs;
	struct redis *r;
	const u8 *prefix;
	u32 plen;
};

/* Iterate over the record names of keys that begin with @prefix and come after @from. */
int redis_walk_start(struct redis *r, struct redis_walk *w, const void *prefix, u32 plen,
		     const void *from, u32 flen);
/* *@more is set if a key was returned. Nothing may be written during the iteration. */
int redis_walk_next(struct redis_walk *w, MDB_val *name, MDB_val *value, bool *more);
void redis_walk_end(struct redis_walk *w);
/* The state of one SCAN or HSCAN (scan.c). */
struct redis_scan {
	struct redis_str pattern;
	u64 left;		/* entries that may still be visited */
	u32 found, found_before;	/* strings in the reply, now and before the last entry */
	size_t at, len;		/* reply offsets of the first string and of the last entry */
	bool full;		/* stopped early at the count or the reply size */
	u8 pos[REDIS_NAME_MAX];	/* the cursor of the last entry */
	u32 cursor_len;
};

/* Argument @arg is the number of entries to visit, and the next argument is the pattern. */
int redis_scan_begin(struct redis *r, struct redis_scan *s, u32 arg);
/* Call for each entry that the scan finds. Return false if the scan must stop before it. */
bool redis_scan_more(struct redis *r, struct redis_scan *s);
/* Finish an entry whose visit returned @ret. @pos is the cursor that continues after it. */
int redis_scan_next(struct redis *r, struct redis_scan *s, int ret, const void *pos, u32 len);
int redis_scan_end(struct redis *r, struct redis_scan *s);
/* Remove some expired keys, and some elements of deleted hashes and lists. */
int redis_clean(struct redis *r);

/* ---- kv.c ------------------------------------------------------------------------ */

/* An operation of the key-value store. */
int redis_kv(struct redis *r);

#endif /* PBFT_SERVICES_REDIS_REDIS_H */
