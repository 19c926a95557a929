/* SPDX-License-Identifier: GPL-2.0 */
/* The layout of the database's records, and the functions that read, write and undo them. */
#ifndef PBFT_STORE_RECORD_H
#define PBFT_STORE_RECORD_H

#include "state.h"

/* ---- snapshots that survive a restart (undo.c, snapshot_rebuild.c) ---------- */

/* An undo record has the contents of a record before one change. */
struct pbft_undo_rec {
	u8 table;		/* an enum pbft_table */
	u8 absent;		/* 1 if the record did not exist before the change */
	__le16 klen;
	__le32 vlen;
	u8 key[];		/* @klen bytes of key, then @vlen bytes of value */
} __packed;

/*
 * A chunk of the undo log: undo records in chronological order. @head is the sequence number of the
 * last executed batch when they were written.
 */
struct pbft_undo_chunk {
	__le64 head;
	u8 recs[];
} __packed;

/*
 * Length of a key in the undo log: the snapshot's sequence number as be64, then a part number as
 * be32. Part 0 has the snapshot's root digest, and each later part is a struct pbft_undo_chunk.
 */
#define PBFT_UNDO_KEY	12

/* Return the open transaction's cursor for @table. */
int pbft_undo_cursor(struct pbft_store *st, enum pbft_table table, MDB_cursor **cur);
/*
 * Queue an undo record with the previous value @old of the key @k, unless no snapshot exists. @old
 * is NULL if the record did not exist.
 */
int pbft_undo_add(struct pbft_store *st, enum pbft_table table, const MDB_val *k,
		  const MDB_val *old);
/* Write or delete a record of the state, and queue an undo record with its previous value. */
int pbft_undo_put(struct pbft_store *st, enum pbft_table table, MDB_val *k, MDB_val *v,
		  unsigned int flags);
int pbft_undo_del(struct pbft_store *st, enum pbft_table table, MDB_val *k);
/* Write the queued undo records to the database. */
int pbft_undo_flush(struct pbft_store *st);
static inline size_t pbft_undo_rec_len(const u8 *rec)
{
	const struct pbft_undo_rec *r = (const void *)rec;

	return sizeof(*r) + le16_to_cpu(r->klen) + (size_t)le32_to_cpu(r->vlen);
}

/* Append a struct pbft_undo_rec to @c; a NULL @val means an absent key. Return 0 or -ENOMEM. */
int pbft_changes_add(struct pbft_store *st, struct buf *c, enum pbft_table table,
		     const MDB_val *key, const MDB_val *val);
/*
 * Begin a new snapshot in the undo log, for the state that is about to be committed. Delete the
 * snapshots before batch @oldest.
 */
int pbft_undo_checkpoint(struct pbft_store *st, u64 oldest);
/* Stop writing undo records, because the state is being replaced and older snapshots are lost. */
void pbft_undo_stop(struct pbft_store *st);
/* Call when the write transaction has ended. An abort rewinds the undo log's position. */
void pbft_undo_ended(struct pbft_store *st, bool committed);

/*
 * At startup, rebuild the previous process's snapshots from the undo log. It is not an error if
 * some cannot be rebuilt; st->lost then has the reason.
 */
int pbft_snapshots_rebuild(struct pbft_store *st);
void pbft_store_view_close(struct pbft_store_view *v);
int pbft_store_view_get(struct pbft_store *st, const struct pbft_store_view *v, MDB_dbi dbi,
			const void *key, size_t klen, MDB_val *val);

/*
 * An iterator over the entries (leaves) that the index table st->leaf has for one page. Their values
 * mean nothing, except to write_back.c.
 */
struct pbft_leaf_walk {
	MDB_val key, val;	/* the current entry; its key begins with the page number */
	MDB_cursor *cur;
	struct pbft_store_view view;
	u32 page, at;		/* @at: index of the next undo record in view.past */
	u8 prefix[2];
	enum { PBFT_WALK_FIRST, PBFT_WALK_NEXT, PBFT_WALK_AT, PBFT_WALK_END } state;
	MDB_val ckey, cval;	/* the record at the cursor @cur; at first, the key to seek */
};

int pbft_walk_start(struct pbft_store *st, const struct pbft_store_view *v, u32 page,
		    struct pbft_leaf_walk *w);
struct pbft_leaf_key;
/* Let a new walk begin at @key, which must stay valid until the first entry is read. */
void pbft_walk_seek(struct pbft_leaf_walk *w, const struct pbft_leaf_key *key);
/* Advance to the next entry, in w->key and w->val. Return 1, 0 at the end, or -errno. */
int pbft_walk_next(struct pbft_store *st, struct pbft_leaf_walk *w);
void pbft_walk_end(struct pbft_leaf_walk *w);

/* ---- records and transactions ----------------------------------------------- */

#define PBFT_LEAF_KEY_MAX	(2 + PBFT_STATE_KEY_MAX)

struct pbft_leaf_key {
	u8 b[PBFT_LEAF_KEY_MAX];
	u32 len;
};

struct pbft_session_rec {
	__le64 session;
	__le64 next;
} __packed;

/* A reply that is stored in a client's session, so that it can be sent again. */
struct pbft_reply_rec {
	__le64 t;
	__le32 status;
	u8 digest[PBFT_DIGEST_LEN];	/* digest of @data */
	u8 data[];
} __packed;

static inline void pbft_be16(u8 *p, u32 v)
{
	p[0] = v >> 8;
	p[1] = v;
}

static inline void pbft_be32(u8 *p, u32 v)
{
	pbft_be16(p, v >> 16);
	pbft_be16(p + 2, v);
}

static inline u32 pbft_be32_get(const u8 *p)
{
	return (u32)p[0] << 24 | (u32)p[1] << 16 | (u32)p[2] << 8 | p[3];
}

static inline void pbft_be64(u8 *p, u64 v)
{
	pbft_be32(p, v >> 32);
	pbft_be32(p + 4, v);
}

static inline u64 pbft_be64_get(const u8 *p)
{
	return (u64)pbft_be32_get(p) << 32 | pbft_be32_get(p + 4);
}

/*
 * Build the key of the stored reply to request @t: the client id, then @t modulo the window size.
 */
static inline void pbft_reply_key(u8 key[5], u32 client, u64 t)
{
	pbft_be32(key, client);
	key[4] = t % PBFT_CLIENT_WINDOW;
}

void pbft_leaf_key(struct pbft_leaf_key *k, u32 page, const void *key, u32 klen);
void pbft_value_digest(struct pbft_digest *out, const void *data, u32 len);
/* Add an entry to the hash @s of its page, or remove it. Return 0 or -ENOMEM. */
int pbft_summed_change(struct pbft_summed *s, struct pbft_expander *x, u32 page, const void *key,
		       u32 klen, const void *value, u32 vlen, bool remove);

/* One entry of an encoded page, as pbft_page_next() returns it. */
struct pbft_page_entry {
	const u8 *key, *value;
	u32 klen, vlen;
};

struct pbft_kv_reader;
/*
 * Parse the next entry of an encoded page into @e. @prev keeps the previous entry to check their
 * order, and must be zeroed initially. Return 1, 0 at the end, or -EBADMSG.
 */
int pbft_page_next(struct pbft_kv_reader *r, u32 page,
		   struct pbft_page_entry *prev, struct pbft_page_entry *e);
/*
 * Compute the digest of the value of @e, which is an input to the page's digest. Return 0 or
 * -EBADMSG.
 */
int pbft_page_entry_digest(u32 page, const struct pbft_page_entry *e,
			   struct pbft_digest *vhash);

/*
 * Call @fn for each stored reply in the session entry @e, which the caller has verified. Stop at
 * the first nonzero result of @fn, and return it.
 */
int pbft_page_each_reply(const struct pbft_page_entry *e,
			 int (*fn)(void *arg, u64 t, u32 status, const void *data,
				   u32 len), void *arg);

/* Compare two keys in LMDB's order: bytewise; if one is a prefix of the other, it sorts first. */
static inline int pbft_key_cmp(const void *a, u32 alen, const void *b, u32 blen)
{
	int c = memcmp(a, b, min(alen, blen));

	return c ? c : alen < blen ? -1 : alen > blen;
}

/*
 * Return the request number (t) of the oldest reply that a session stores, given the number @next
 * of its next request.
 */
static inline u64 pbft_session_low(u64 next)
{
	return next > PBFT_CLIENT_WINDOW ? next - PBFT_CLIENT_WINDOW : 1;
}

/* service_name.c: record the service's name in a new database. Return 0 or -errno. */
int pbft_store_write_name(struct pbft_store *st);
/* Check that the database belongs to the service that this daemon runs. */
int pbft_store_check_name(struct pbft_store *st);
/* Check that a fetched state belongs to the service that this daemon runs. */
int pbft_store_check_state(struct pbft_store *st);

/* Log the keys in which the fetched state @target differs from our snapshot at @seq (diff.c). */
void pbft_store_log_difference(struct pbft_store *st, const struct pbft_tree *target, u64 seq);

/*
 * Return the id under which services see @client. A sub-client is one of several processes that
 * share a key; for a sub-client, return the client id under which that key is registered.
 */
u32 pbft_store_key_owner(const struct pbft_store *st, u32 client);
/* session.c: load the session of @client, and set *@known if it has one. Return 0 or -errno. */
int pbft_store_load_session(struct pbft_store *st, u32 client, struct pbft_session *s, bool *known);
void pbft_store_session_damaged(struct pbft_store *st, u32 client);
int pbft_store_save_session(struct pbft_store *st, u32 client, const struct pbft_session *s,
			    bool known);
int pbft_store_save_reply(struct pbft_store *st, u32 client, u64 t, u8 status, const void *data,
			  u32 len);
int pbft_store_drop_replies(struct pbft_store *st, u32 client);

/* Write a message to st->err, and return @rc. */
int pbft_store_error(struct pbft_store *st, int rc, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Set st->err for the LMDB error @rc. Return -ENOSPC for a full map, -ENOMEM, or else -EIO. */
int pbft_store_fail(struct pbft_store *st, const char *what, int rc);
/* Write a message about @what to st->err, and return -EIO or -ENOMEM respectively. */
int pbft_store_damaged(struct pbft_store *st, const char *what);
int pbft_store_no_memory(struct pbft_store *st, const char *what);
/*
 * Give the result @rc of work on the state a message, if it is an error and st->err is empty. Code
 * that can do without a record handles -ENOENT itself, so one that arrives here means damage.
 * Return @rc, or -EIO for damage.
 */
int pbft_store_explain(struct pbft_store *st, int rc);
/* Write the directory and @why to st->err, and return @rc. */
#define pbft_store_refuse(st, rc, why) pbft_store_error(st, rc, "%s: %s", (st)->opts.dir, why)
/* Open the write transaction unless it is open. This waits for a background checkpoint. */
int pbft_store_open_txn(struct pbft_store *st);
/*
 * Prepare for direct access to the tables: open the write transaction and move the cache into it.
 */
int pbft_store_begin(struct pbft_store *st);
/* Discard everything that is not committed. */
void pbft_store_abort(struct pbft_store *st);
/* Commit the open LMDB transaction, without first writing the cache or the log head to it. */
int pbft_store_end_txn(struct pbft_store *st);
/* Get a transaction for reading the current contents of records that are not cached. */
int pbft_store_read_txn(struct pbft_store *st, MDB_txn **txn);
/* Begin a read transaction of the caller's own. An error message says that we cannot do @what. */
int pbft_store_begin_read(struct pbft_store *st, MDB_txn **txn, const char *what);
void pbft_store_close_reader(struct pbft_store *st);

/* Return true if the store has no open transaction and no uncommitted changes. */
static inline bool pbft_store_idle(const struct pbft_store *st)
{
	return !st->txn && !st->cache.n_dirty && st->head.seq == st->committed;
}

/* Check that the database is ours and has a known format. */
int pbft_store_check_identity(struct pbft_store *st);
/* Does the checked database belong to a member that does not vote? */
bool pbft_store_is_standby(struct pbft_store *st);
/* Record the database's identity and format in the open transaction. */
int pbft_store_write_identity(struct pbft_store *st);
/*
 * Write a record directly to LMDB. This and pbft_store_reserve() bypass the write-back cache, and
 * need pbft_store_begin() first. Operations are executed through cache.h instead.
 */
int pbft_store_put(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen, const void *val, size_t vlen);
/* Make room for a value of val->mv_size bytes, which the caller must then write to val->mv_data. */
int pbft_store_reserve(struct pbft_store *st, MDB_dbi dbi, const void *key,
		       size_t klen, MDB_val *val);
/*
 * Look up a record. Return 0, -ENOENT or another -errno; *@val is valid until the next write. To
 * see the current state, including the write-back cache, pass st->txn as @txn. That works even if
 * st->txn is NULL.
 */
int pbft_store_get(struct pbft_store *st, MDB_txn *txn, MDB_dbi dbi,
		   const void *key, size_t klen, MDB_val *val);
int pbft_store_del(struct pbft_store *st, MDB_dbi dbi, const void *key,
		   size_t klen);	/* a missing record is not an error */
void pbft_store_drop_snapshot(struct pbft_store *st, u32 i);	/* closes st->snapshots[i] */
int pbft_store_write_head(struct pbft_store *st);
int pbft_store_write_tree(struct pbft_store *st, u32 mid);
/*
 * Set @head to the last executed batch of the state that @v shows. Unless @dirty is NULL, mark in
 * that bitmap the pages whose stored digests are out of date.
 */
int pbft_store_load_head(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_log_head *head, unsigned long *dirty);
/* The same from the record @val. Return false if that is malformed. */
bool pbft_head_decode(const MDB_val *val, struct pbft_log_head *head, unsigned long *dirty);
int pbft_store_load_tree(struct pbft_store *st, const struct pbft_store_view *v,
			 struct pbft_tree *tree);
/* The record in the meta table with the size limit that was last announced to the peers. */
#define PBFT_ANNOUNCED	"announced size"
/* The record in the meta table that marks a state as partly installed (replace/partial.c). */
#define PBFT_INSTALLING	"installing"
/* The record in the meta table that says that an installation has left damaged pages. */
#define PBFT_DAMAGED	"damaged"
/* Return -ENODATA if the open transaction sees a partly installed state. */
int pbft_store_check_complete(struct pbft_store *st);
enum pbft_table pbft_store_table(const struct pbft_store *st, MDB_dbi dbi,
				 const void *key, size_t klen);
MDB_dbi pbft_store_dbi(const struct pbft_store *st, enum pbft_table table);
void pbft_boot_id(char out[40]);

/*
 * Stored in the meta table at startup and shutdown, so that the next start can tell whether the
 * machine crashed while the database was in use.
 */
struct pbft_run_rec {
	char boot_id[40];
	u8 clean;
	u8 sync;
	u8 reserved[6];
} __packed;

#endif /* PBFT_STORE_RECORD_H */
