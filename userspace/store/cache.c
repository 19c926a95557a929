// SPDX-License-Identifier: GPL-2.0
/* The write-back cache (cache.h), implemented as a hash table with chaining. */
#include <errno.h>
#include <unistd.h>
#include "cache.h"

#define BUCKETS_MIN	4096
/* If the cache has more bytes than this, a commit evicts its clean records. */
#define BYTES_KEPT	(2u << 20)
/*
 * If the cache has more bytes than this, it is written to LMDB, and the executing thread has to
 * commit. A store with a thread for that commits between two batches long before its limit.
 */
#define BYTES_MAX	(32u << 20)
#define BYTES_MAX_BACKGROUND	(256u << 20)
/* A commit begins when this many bytes have changed. Clients may have to wait for one such commit. */
#define SPILLED_MAX	(48u << 20)

static bool is_cached(enum pbft_table table)
{
	return table == PBFT_TABLE_KV || table == PBFT_TABLE_SESSION || table == PBFT_TABLE_REPLY;
}

static size_t bytes_of(const struct pbft_cached *e)
{
	return sizeof(*e) + ALIGN(e->klen, 8) + e->cap;
}

static u32 hash_of(const struct pbft_wcache *c, const MDB_val *key)
{
	u8 out[PBFT_SIPHASH_LEN];

	pbft_siphash(&c->key, key->mv_data, key->mv_size, out);
	return pbft_be32_get(out);
}

/* Return the link that points to the record, or else the NULL link at the end of its chain. */
static struct pbft_cached **find(struct pbft_wcache *c, u32 hash, enum pbft_table table,
				 const MDB_val *key)
{
	struct pbft_cached **link = &c->bucket[hash & (c->buckets - 1)], *e;

	for (; (e = *link); link = &e->next)
		if (e->hash == hash && e->table == table && e->klen == key->mv_size &&
		    !memcmp(e->data, key->mv_data, e->klen))
			break;
	return link;
}

/* Grow the hash table if one more record requires it. */
static int grow(struct pbft_store *st)
{
	struct pbft_wcache *c = &st->cache;
	const u32 buckets = max_t(u32, 2 * c->buckets, BUCKETS_MIN);
	struct pbft_cached **bucket, **dirty, *e;

	if (c->count < c->buckets / 2)
		return 0;
	if (!c->buckets && getentropy(&c->key, sizeof(c->key)))
		return pbft_store_fail(st, "get random numbers", errno);
	dirty = reallocarray(c->dirty, buckets, sizeof(*dirty));
	c->dirty = dirty ?: c->dirty;
	bucket = dirty ? calloc(buckets, sizeof(*bucket)) : NULL;
	if (!bucket)
		return pbft_store_no_memory(st, "the cache");
	for (u32 i = 0; i < c->buckets; i++) {
		while ((e = c->bucket[i])) {
			c->bucket[i] = e->next;
			e->next = bucket[e->hash & (buckets - 1)];
			bucket[e->hash & (buckets - 1)] = e;
		}
	}
	free(c->bucket);
	c->bucket = bucket;
	c->buckets = buckets;
	return 0;
}

static void set_absent(struct pbft_wcache *c, struct pbft_cached *e, bool absent)
{
	if (e->absent == absent)
		return;
	if (c->ordered && e->table == PBFT_TABLE_KV)
		pbft_wcache_order(c, e, !absent);
	/* Scans would take its children for jumps, also those in a treap that was given up. */
	if (absent)
		memset(e->child, 0, sizeof(e->child));
	e->absent = absent;
}

static void set_value(struct pbft_wcache *c, struct pbft_cached *e, const MDB_val *val)
{
	set_absent(c, e, !val);
	e->vlen = val ? val->mv_size : 0;
	if (e->vlen && val->mv_data)
		memmove(pbft_cached_value(e).mv_data, val->mv_data, e->vlen);
}

/*
 * Create or update a cache entry and return it, or NULL with st->err. @key and @val may point into
 * the entry that is replaced. If val->mv_data is NULL, the caller fills in the value.
 */
static struct pbft_cached *set(struct pbft_store *st, enum pbft_table table, const MDB_val *key,
			       const MDB_val *val)
{
	const u32 vlen = val ? val->mv_size : 0;
	struct pbft_wcache *c = &st->cache;
	struct pbft_cached **link, *old, *e;
	u32 hash;

	if (grow(st))
		return NULL;
	hash = hash_of(c, key);
	link = find(c, hash, table, key);
	old = *link;
	if (old && old->cap >= vlen) {
		set_value(c, old, val);
		return old;
	}
	e = malloc(sizeof(*e) + ALIGN(key->mv_size, 8) + ALIGN(vlen, 8));
	if (!e) {
		pbft_store_no_memory(st, "the cache");
		return NULL;
	}
	*e = (struct pbft_cached){
		.hash = hash, .cap = ALIGN(vlen, 8), .klen = key->mv_size, .table = table, .absent = true,
	};
	memcpy(e->data, key->mv_data, e->klen);
	if (old)
		set_absent(c, old, true);
	set_value(c, e, val);
	*link = e;
	c->bytes += bytes_of(e);
	c->count += !old || old->target;
	if (!old)
		return e;
	e->next = old->target ? old : old->next;
	e->dirty = old->dirty;
	if (e->dirty)
		c->dirty[e->dirty - 1] = e;
	/* Scans still need the key of a target, so that stays in the chain as a record of no table. */
	old->table = PBFT_TABLE_NONE;
	old->dirty = 0;
	if (old->target)
		return e;
	c->bytes -= bytes_of(old);
	free(old);
	return e;
}

/* Evict the clean records from the cache. If @all, also discard the dirty records. */
static void drop(struct pbft_wcache *c, bool all)
{
	struct pbft_cached **link, *e;

	/*
	 * Keep the cached keys sorted only if a range scan has run since the last call, because
	 * sorting slows down writes.
	 */
	c->ordered = c->scanned && !all;
	c->scanned = false;
	if (c->ordered)
		c->root = pbft_wcache_unlink_clean(c->root);
	for (u32 i = 0; c->count && i < c->buckets; i++) {
		for (link = &c->bucket[i]; (e = *link);) {
			if (e->dirty && !all) {
				/* A jump may pass a key that is about to leave the cache. */
				if (e->absent)
					memset(e->child, 0, sizeof(e->child));
				link = &e->next;
				continue;
			}
			*link = e->next;
			c->count--;
			c->bytes -= bytes_of(e);
			free(e);
		}
	}
}

/* ---- access by operations ---------------------------------------------------------- */

/* If a savepoint is active, save the record's current contents for a rollback. */
static int savepoint_log(struct pbft_store *st, enum pbft_table table, const MDB_val *key)
{
	MDB_val old;
	int err;

	if (!st->savepoint.held)
		return 0;
	err = pbft_store_get(st, st->txn, pbft_store_dbi(st, table), key->mv_data, key->mv_size,
			     &old);
	if (err && err != -ENOENT)
		return err;
	return pbft_changes_add(st, &st->savepoint.log, table, key, err ? NULL : &old);
}

static int set_dirty(struct pbft_store *st, enum pbft_table table, const MDB_val *key, MDB_val *val)
{
	struct pbft_wcache *c = &st->cache;
	struct pbft_cached *e = set(st, table, key, val);

	if (!e)
		return -ENOMEM;
	c->changes += table == PBFT_TABLE_KV;
	if (!e->dirty) {
		c->dirty[c->n_dirty++] = e;
		e->dirty = c->n_dirty;
	}
	if (val)
		*val = pbft_cached_value(e);
	return 0;
}

static int change(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen,
		  MDB_val *val)
{
	const MDB_val k = { klen, (void *)key };

	return savepoint_log(st, table, &k) ?: set_dirty(st, table, &k, val);
}

/* Move the cached records into LMDB if they are too many. That invalidates pointers to values. */
static int enforce_limit(struct pbft_store *st)
{
	const size_t most = st->opts.background ? BYTES_MAX_BACKGROUND : BYTES_MAX;

	return st->cache.bytes > most ? pbft_store_begin(st) : 0;
}

int pbft_wcache_replace(struct pbft_store *st, const MDB_val *key, const MDB_val *old, MDB_val *val)
{
	const int err = !st->savepoint.held ? 0 :
			pbft_changes_add(st, &st->savepoint.log, PBFT_TABLE_KV, key, old);

	return err ?: set_dirty(st, PBFT_TABLE_KV, key, val) ?: enforce_limit(st);
}

int pbft_wcache_put(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen,
		   const void *value, u32 vlen)
{
	return change(st, table, key, klen, &(MDB_val){ vlen, (void *)value }) ?: enforce_limit(st);
}

int pbft_wcache_reserve(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen,
		       MDB_val *val)
{
	val->mv_data = NULL;
	return enforce_limit(st) ?: change(st, table, key, klen, val);
}

int pbft_wcache_del(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen)
{
	return change(st, table, key, klen, NULL) ?: enforce_limit(st);
}

struct pbft_cached *pbft_wcache_find(struct pbft_wcache *c, enum pbft_table table, const MDB_val *key)
{
	return c->count && is_cached(table) ? *find(c, hash_of(c, key), table, key) : NULL;
}

int pbft_wcache_get(struct pbft_store *st, enum pbft_table table, const MDB_val *key, MDB_val *val)
{
	struct pbft_cached *e = pbft_wcache_find(&st->cache, table, key);

	if (!e)
		return -EAGAIN;
	*val = pbft_cached_value(e);
	return e->absent ? -ENOENT : 0;
}

/* An open write transaction may still change the record without the cache. */
int pbft_wcache_get_rare(struct pbft_store *st, const MDB_val *key, MDB_val *val)
{
	int err = pbft_wcache_get(st, PBFT_TABLE_KV, key, val);

	if (err != -EAGAIN)
		return err;
	err = pbft_store_get(st, st->txn, st->kv, key->mv_data, key->mv_size, val);
	return err == -ENOENT && !st->txn && !set(st, PBFT_TABLE_KV, key, NULL) ? -ENOMEM : err;
}

/* ---- committing --------------------------------------------------------------------- */

/* Append the changed records to @out, or write them to LMDB if @out is NULL. Mark them clean. */
static int write_dirty(struct pbft_store *st, struct buf *out)
{
	struct pbft_wcache *c = &st->cache;
	const u32 n = c->n_dirty;
	int err = 0;

	c->n_dirty = 0;
	for (u32 i = 0; i < n; i++) {
		struct pbft_cached *e = c->dirty[i];
		MDB_val key = pbft_cached_key(e), value = pbft_cached_value(e);
		MDB_val *val = e->absent ? NULL : &value;

		e->dirty = 0;
		c->spilled += bytes_of(e);
		if (!err)
			err = out ? pbft_changes_add(st, out, e->table, &key, val) :
				    pbft_write_back(st, e->table, &key, val);
	}
	return err;
}

int pbft_wcache_drain(struct pbft_store *st)
{
	return pbft_store_open_txn(st) ?: write_dirty(st, NULL);
}

int pbft_wcache_export(struct pbft_store *st, struct buf *out)
{
	return write_dirty(st, out);
}

/* Estimate how many bytes have changed since the last commit began. */
static size_t uncommitted_bytes(const struct pbft_store *st)
{
	const struct pbft_wcache *c = &st->cache;

	/* While a write transaction is open, @spilled counts what has been written to it. */
	if (st->txn)
		return c->spilled;
	/*
	 * Otherwise it counts what was last handed to the commit thread. Those records stay cached,
	 * so only the rest of the cache is left for the next commit.
	 */
	return c->bytes > c->spilled ? c->bytes - c->spilled : 0;
}

int pbft_wcache_make_room(struct pbft_store *st)
{
	if (uncommitted_bytes(st) <= SPILLED_MAX)
		return 0;
	if (pbft_store_checkpoint_pending(st))
		return 1;
	return pbft_tentative_confirm(st) ?: min(pbft_store_commit_soon(st, st->head.seq), 0);
}

void pbft_wcache_trim(struct pbft_store *st)
{
	st->cache.spilled = 0;
	if (st->cache.bytes > BYTES_KEPT)
		drop(&st->cache, false);
}

void pbft_wcache_clear(struct pbft_store *st)
{
	drop(&st->cache, true);
	st->cache.n_dirty = 0;
	st->cache.changes++;
}

void pbft_wcache_free(struct pbft_store *st)
{
	pbft_wcache_clear(st);
	free(st->cache.bucket);
	free(st->cache.dirty);
}
