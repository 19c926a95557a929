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
#include "lib/ops/cluster_versions.h"
#include "lib/ops/redis_commands.h"
#include "apply/voter_op.h"

extern const struct pbft_service_ops pbft_service_redis;

#define STOP	1

enum redis_stop_reason {
	REDIS_ERROR,	/* r->error has the message */
	REDIS_DENIED,	/* the client's role does not allow it: see r->denial */
	REDIS_ORDER,	/* the command was sent as a read-only request, but must be ordered */
	/*
	 * The operation has reached its limit on reply size, bytes written or work. The command may
	 * succeed if the client sends it again in a new operation.
	 */
	REDIS_REPLY,
	REDIS_WRITES,
	REDIS_WORK,
	REDIS_BUSY,	/* the client must send the command again, because it cannot run yet */
};

/*
 * An operation may visit at most this many records, so that no scan runs for too long. Each KiB of
 * data that the operation processes counts as one more record.
 */
#define REDIS_WORK_MAX	16384

#define REDIS_PORTION	16	/* keys or records in one portion of dead data */
#define REDIS_SOON	1000	/* ms; the daemons look this far ahead for keys that expire */

struct redis_str {
	const u8 *s;
	u32 len;
};

struct redis {
	struct pbft_op *op;
	bool exact;		/* the rules of cluster version 7 apply */
	struct {
		__le64 number;
		u8 has_old;	/* earlier generations may still have records */
	} __packed generation;	/* see record.c */
	/* These four times are in ms since 1970, and invalid in a read-only request (clock.c). */
	u64 now;		/* a key that the operation names has ended if it expires earlier */
	u64 passed;		/* the same for any key */
	u64 latest;		/* a new time to live counts from here */
	u64 ttl_from;		/* TTL counts from here */
	u64 clock;		/* the gateway's, in ms; 0: the operation has none */
	bool may_ask;		/* the operation has PBFT_REDIS_MAY_ASK */
	u64 uncounted;		/* the id of a hash that a command could not count to its end */
	bool resp3;
	u64 budget;		/* what remains of REDIS_WORK_MAX */
	/* Units of work (apply/budget.h) spent on hashing and matching, and the limit on all work. */
	u64 computed, work_max;
	bool has_dead;		/* the last removal of dead data may have left some */
	bool full;		/* the store has had no room for the current command */
	enum redis_stop_reason why;
	char error[160];
	char denial[PBFT_ROLE_REFUSAL_MAX];
	const char *name;	/* name of the current command, in lower case */
	u32 argc;		/* number of arguments, including the command name in argv[0] */
	struct redis_str *argv;
};

/* Does this ordered operation follow the rules of cluster version 6? */
static inline bool redis_sweeps(const struct redis *r)
{
	return pbft_batch_has(r->op->st, SWEEPS);
}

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
	redis_cmd_info, redis_cmd_keys, redis_cmd_persist, redis_cmd_pexpire, redis_cmd_pexpireat,
	redis_cmd_pexpiretime, redis_cmd_ping, redis_cmd_pttl, redis_cmd_rename, redis_cmd_renamenx,
	redis_cmd_scan, redis_cmd_time, redis_cmd_touch, redis_cmd_ttl, redis_cmd_type,
	redis_cmd_unlink, redis_cmd_watch;

/* ---- reply.c --------------------------------------------------------------------- */

int redis_stop(struct redis *r, enum redis_stop_reason why);
/*
 * Make this error message the command's reply, and return STOP to end the command. The message must
 * omit RESP's leading '-'.
 */
int redis_error(struct redis *r, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
int redis_syntax(struct redis *r);
/* Deduct one record of @bytes from the work budget; return STOP if the budget is used up. */
int redis_charge(struct redis *r, u64 bytes);
/* Return the units of work (apply/budget.h) that the operation has done. */
u64 redis_work(const struct redis *r);
/* Return STOP if the operation has used up what its request or READ has left for it. */
int redis_check_work(struct redis *r);

int redis_reply(struct redis *r, const void *data, u32 len);	/* append raw bytes */
int redis_reply_ok(struct redis *r);
int redis_reply_nil(struct redis *r);
int redis_reply_no_array(struct redis *r);
int redis_reply_int(struct redis *r, s64 v);
int redis_reply_bulk(struct redis *r, const void *data, u32 len);
int redis_reply_array(struct redis *r, u32 count);
int redis_reply_map(struct redis *r, u32 pairs);

/* ---- text.c: parsing and formatting, with the same result on every machine -------- */

bool redis_is(struct redis_str s, const char *word);	/* Does @s equal @word, ignoring case? */
/* Parse an integer as Redis does: no blanks, no '+', no leading zeros. */
bool redis_integer(struct redis_str s, s64 *v);
/* Parse argument @arg as an integer, or return STOP with an error reply. */
int redis_integer_arg(struct redis *r, u32 arg, s64 *v);
#define REDIS_DECIMAL_MAX	48	/* buffer size for a decimal number as text */
/* Format @a + @b, exact to 17 decimal places. Return false if either is invalid or too large. */
bool redis_decimal_add(struct redis_str a, struct redis_str b, char out[REDIS_DECIMAL_MAX]);
/* Format the sum of @old and argument @arg into @out, or return STOP with an error reply. */
int redis_decimal_arg(struct redis *r, struct redis_str old, u32 arg, char out[REDIS_DECIMAL_MAX]);
#define REDIS_PATTERN_MAX	256	/* maximum length of a glob pattern */
/* Match @s against a glob with *, ?, [a-z], [^a-z] and \x, in at most pattern.len * s.len steps. */
bool redis_match(struct redis_str pattern, struct redis_str s);
/* Like redis_match(), but charge the steps to the operation's work budget. */
int redis_match_charged(struct redis *r, struct redis_str pattern, struct redis_str s, bool *same);

/* ---- record.c: records, whose layout key.c describes ----------------------------- */

/* The type of an internal record, whose name begins with a zero byte and then this byte. */
enum redis_record {
	REDIS_RECORD = 0x80,
	REDIS_EXPIRE,
	REDIS_GARBAGE,
	REDIS_FIELD,
	REDIS_ITEM,
	REDIS_COUNTS,
	REDIS_EXPIRING,
	REDIS_TALLY,
	REDIS_SHARED,		/* this and the following types outlive a FLUSHALL */
	REDIS_GENERATION = REDIS_SHARED,
	REDIS_CLOCKS,
	REDIS_WATCHES,
	REDIS_WATCHED,
	REDIS_WATCH_TURN,
	REDIS_JOURNAL,
	REDIS_JOURNAL_ENTRY,
	REDIS_RECOUNT,
	REDIS_LATER,
};

#define REDIS_ID_KEY	10

static inline void redis_id_key(u8 key[REDIS_ID_KEY], enum redis_record kind, u64 id)
{
	key[0] = 0;
	key[1] = kind;
	pbft_be32(key + 2, id >> 32);
	pbft_be32(key + 6, id);
}

/* The value of a REDIS_GARBAGE record. It ends after @type if all elements are dead. */
struct redis_garbage {
	u8 type;
	__le64 first, size;	/* the positions of a trimmed list that must be spared */
} __packed;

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

/*
 * Buffer size for a record's name. A name can be longer than its Redis key, because of the escaping
 * and the prefixes that key.c describes. In the store, its generation may precede it.
 */
#define REDIS_NAME_MAX		PBFT_KV_KEY_MAX
#define REDIS_STORED_MAX	(REDIS_ID_KEY + REDIS_NAME_MAX + 1)

struct redis_name {
	u8 s[REDIS_NAME_MAX];
	u32 len;
};

/* Report a malformed or missing record, and return -EIO. */
int redis_damaged(struct redis *r);
/* Get a record's value, which is valid until the next write. Return -ENOENT if there is none. */
int redis_get(struct redis *r, const void *name, u32 len, MDB_val *value);
/* Copy a record to @out, padded with zeros to @size bytes. A missing one counts as empty. */
int redis_get_struct(struct redis *r, const void *name, u32 len, void *out, u32 size);
/* Write or delete one record. Deleting a missing record is not an error. */
int redis_put(struct redis *r, const void *name, u32 len, const void *value, u32 vlen);
int redis_delete(struct redis *r, const void *name, u32 len);
/* Write even to a full store. This is for the service's own records, whose number is bounded. */
int redis_put_anyway(struct redis *r, const void *name, u32 len, const void *value, u32 vlen);

/* Like struct pbft_pairs, for the names of records. */
struct redis_pairs {
	struct pbft_pairs pairs;
	u8 prefix[REDIS_STORED_MAX], from[REDIS_STORED_MAX];
	u32 skip;
};

int redis_pairs_start(struct redis *r, struct redis_pairs *p, const void *prefix, u32 plen,
		      const void *from, u32 flen);
int redis_pairs_next(struct redis_pairs *p, MDB_val *name, MDB_val *value);
void redis_pairs_end(struct redis_pairs *p);
/* Replace *@name by the next name that has @prefix, or by the empty one if there is none. */
int redis_next_name(struct redis *r, const void *prefix, u32 plen, struct redis_name *name);

/* Call this before accessing any record, and again after a rollback. */
int redis_load_generation(struct redis *r);
int redis_new_generation(struct redis *r);
/* Remove one portion of the earlier generations, and set *@more if some may be left. */
int redis_remove_flushed(struct redis *r, bool *more);

/* ---- clock.c --------------------------------------------------------------------- */

/* Set the operation's times. @clock is the gateway's in ms since 1970, or 0 if it has sent none. */
int redis_set_times(struct redis *r, u64 clock);
/* Record the clock of the voter that has sent a sweep. */
int redis_count_clock(struct redis *r, const struct pbft_ballot *b);
/* Has the expiry time @expire come? Return STOP if this operation cannot tell. */
int redis_has_ended(struct redis *r, u64 expire, bool *ended);

/* ---- key.c: keys and their values ------------------------------------------------ */

enum redis_type {
	REDIS_ANY,
	REDIS_STRING,
	REDIS_HASH,
	REDIS_LIST,
};

struct redis_key {
	u8 name[REDIS_NAME_MAX];	/* name of the key's main record */
	u32 len;
	bool exists;
	bool stale;		/* the key has expired, but its records still exist */
	/* The key has a metadata record, because it has an expiry time or is a hash or a list. */
	bool more;
	enum redis_type type;
	u64 expire;		/* expiry time in ms since 1970; 0: never */
	u64 id, changes;	/* id of a hash or list, and how often it was modified */
	u64 first;		/* position of a list's first element; 0 in a counted hash */
	u64 size;		/* the number of elements */
	MDB_val value;		/* value of a string; valid until the next write */
};

/* Return the key's name as clients know it, without the escaping of a leading zero byte. */
struct redis_str redis_key_name(const struct redis_key *k);
const char *redis_type_name(enum redis_type type);

/*
 * Look up a key without writing anything. redis_peek() takes the escaped name under which the key
 * is stored (key.c), and redis_peek_key() takes the key as the client sent it.
 */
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
/* Count the keys whose expiry time was set from cluster version 6 on. */
int redis_count_expiring(struct redis *r, u64 *keys);
/* Store the metadata of @k, without that counting as a write of the key. */
int redis_save_record(struct redis *r, struct redis_key *k);

/*
 * redis_new_id() allocates the id of a hash or list. redis_save() stores the metadata of a hash or
 * list, or removes the key if it is empty.
 */
int redis_new_id(struct redis *r, u64 *id);
int redis_save(struct redis *r, struct redis_key *k);
/*
 * Mark the elements of the hash or list @k for removal by later operations, because there may be
 * too many to remove in a single operation.
 */
int redis_unlink_elements(struct redis *r, const struct redis_key *k);
/*
 * The same for the records at the positions before and behind the list @k. Whenever a list has
 * grown, redis_spare_elements() must take its new positions out of that.
 */
int redis_unlink_trimmed(struct redis *r, const struct redis_key *k);
int redis_spare_elements(struct redis *r, const struct redis_key *k);
/* If the key @k does not exist, initialize it as an empty hash or list of @type with a new id. */
int redis_begin(struct redis *r, struct redis_key *k, enum redis_type type);

/* ---- watch.c --------------------------------------------------------------------- */

/* Get what WATCH returns for @k. It differs after every write of that key. */
int redis_mark(struct redis *r, const struct redis_key *k, u8 mark[PBFT_REDIS_MARK]);
/* Abort the transactions that watch @k. */
int redis_touch(struct redis *r, const struct redis_key *k);

/* ---- listing.c: the journal of KEYS ---------------------------------------------- */

/* Call this when @k is created, is deleted, or gets another expiry time. */
int redis_journal_add(struct redis *r, const struct redis_key *k);
/* Make all listings begin again. */
int redis_journal_end(struct redis *r);
/* Get the number of the first entry that is not dead, and whether the journal should be ended. */
int redis_journal_state(struct redis *r, u64 *first, bool *unused);

/* ---- recount.c: hashes from before cluster version 7 ----------------------------- */

static inline bool redis_is_uncounted(const struct redis *r, const struct redis_key *k)
{
	return r->exact && k->type == REDIS_HASH && k->first;
}

int redis_hash_is_empty(struct redis *r, const struct redis_key *k, bool *empty);
/* Make k->size right. If that stops the command, redis_count_more() must follow its rollback. */
int redis_count_hash(struct redis *r, struct redis_key *k);
int redis_count_more(struct redis *r);
/* Call this when the field with the record @name is added (@by is 1) or deleted (-1). */
int redis_tally_adjust(struct redis *r, const struct redis_key *k, const u8 *name, u32 len, int by);
int redis_tally_delete(struct redis *r, u64 id);
/* Return 1 if the sweeps have not checked all hashes yet. redis_recount() checks some. */
int redis_needs_recount(struct redis *r);
int redis_recount(struct redis *r, bool *more);

/* ---- walk.c: iterating over keys ------------------------------------------------- */

struct redis_walk {
	struct redis_pairs pairs;
	struct redis *r;
	const u8 *prefix;
	u32 plen;
};

/* Iterate over the record names of keys that begin with @prefix and come after @from. */
int redis_walk_start(struct redis *r, struct redis_walk *w, const void *prefix, u32 plen,
		     const void *from, u32 flen);
/* Get the next key, and set *@more if there was one. The caller must not write while iterating. */
int redis_walk_next(struct redis_walk *w, MDB_val *name, MDB_val *value, bool *more);
void redis_walk_end(struct redis_walk *w);
/* The state of one SCAN or HSCAN (scan.c). */
struct redis_scan {
	struct redis_str pattern;
	u64 left;		/* entries that may still be visited */
	/* The number of strings in the reply, and that number before the last entry was added. */
	u32 found, found_before;
	/*
	 * Offsets in the reply: @at is where the first match begins, and @len is where the current
	 * entry begins.
	 */
	size_t at, len;
	/*
	 * The scan stopped early, because it has visited COUNT entries or has reached a limit on
	 * one operation.
	 */
	bool full;
	u8 pos[REDIS_NAME_MAX];	/* cursor that continues after the last visited entry */
	u32 cursor_len;
};

/* Start a scan. Argument @arg is the number of entries to visit, and the next is the pattern. */
int redis_scan_begin(struct redis *r, struct redis_scan *s, u32 arg);
/* Call for each entry that the scan finds. Return false if the scan must stop before it. */
bool redis_scan_more(struct redis *r, struct redis_scan *s);
/*
 * Call after processing an entry of a SCAN or HSCAN, with the return code @ret of that processing
 * and the cursor @pos that continues after the entry. If @ret says that the operation has reached a
 * limit, the entry is left for the client's next scan command.
 */
int redis_scan_next(struct redis *r, struct redis_scan *s, int ret, const void *pos, u32 len);
int redis_scan_end(struct redis *r, struct redis_scan *s);

/* ---- clean.c: removing dead data ------------------------------------------------- */

/* Remove one portion of each kind of dead data. */
int redis_clean(struct redis *r);
/* Remove more of them after an operation that has written or deleted @writes records. */
int redis_clean_after(struct redis *r, u32 writes);
/* Remove them until @bytes are freed. r->has_dead then says whether there may be more. */
int redis_make_room(struct redis *r, u64 bytes);
/* The callbacks needs_sweep() and sweep() of struct pbft_service_ops. */
int redis_needs_sweep(struct pbft_store *st, u64 time);
int redis_sweep(struct pbft_op *op);
/* Stop an unordered read if any key has an expiry time, because only ordered operations clean. */
int redis_order_if_keys_expire(struct redis *r);

/* ---- kv.c ------------------------------------------------------------------------ */

/* Execute an operation of the plain key-value store (GET, PUT, ...) on the Redis keys. */
int redis_kv(struct redis *r);

#endif /* PBFT_SERVICES_REDIS_REDIS_H */
