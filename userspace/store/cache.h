/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A write-back cache in front of LMDB, for keys, client sessions and replies. Operations make all
 * their changes in this cache, which has two benefits:
 * - A record that changes many times between two commits is written and hashed only once.
 * - Operations need no write transaction, so they can run while a thread commits a checkpoint.
 *
 * Unless stated otherwise, the functions return 0, or -errno with st->err.
 */
#ifndef PBFT_STORE_CACHE_H
#define PBFT_STORE_CACHE_H

#include "store.h"

struct pbft_cached {
	struct pbft_cached *next;
	/*
	 * Children in the treap that orders the keys for scans. A deleted key is not in the treap. It
	 * has NULL here, or a key to which a forward or a backward scan of LMDB may jump (scan.c).
	 */
	struct pbft_cached *child[2];
	u32 hash;
	u32 vlen, cap;		/* length of the value, and the bytes allocated for it */
	/* 1 + this record's index in pbft_wcache.dirty, or 0 if the record is unchanged. */
	u32 dirty;
	u16 klen;
	u8 table;
	bool absent;
	bool target;		/* of such a jump */
	/*
	 * The key, padded to 8 bytes, and then the value in @cap bytes. The key comes first, so that
	 * a search usually reads only one cache line of each record that it passes.
	 */
	u8 data[] __aligned(8);
};

static inline MDB_val pbft_cached_key(struct pbft_cached *e)
{
	return (MDB_val){ e->klen, e->data };
}

static inline MDB_val pbft_cached_value(struct pbft_cached *e)
{
	return (MDB_val){ e->vlen, e->data + ALIGN(e->klen, 8) };
}

/* Insert @e into the treap that orders the cached keys, or remove it unless @present. */
void pbft_wcache_order(struct pbft_wcache *c, struct pbft_cached *e, bool present);
/* Remove the clean records from the treap @t, and return its new root. */
struct pbft_cached *pbft_wcache_unlink_clean(struct pbft_cached *t);

/* ---- cache.c ---------------------------------------------------------------------- */

int pbft_wcache_put(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen,
		   const void *value, u32 vlen);
/* Set a key of the service to @val. Its current value is @old. NULL stands for no record. */
int pbft_wcache_replace(struct pbft_store *st, const MDB_val *key, const MDB_val *old, MDB_val *val);
/* Make room for a value of val->mv_size bytes, which the caller must then write to val->mv_data. */
int pbft_wcache_reserve(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen,
		       MDB_val *val);
/* Delete a record. It is not an error if the record does not exist. */
int pbft_wcache_del(struct pbft_store *st, enum pbft_table table, const void *key, u32 klen);
/* Return the cached record, which may be a deleted one, or NULL. */
struct pbft_cached *pbft_wcache_find(struct pbft_wcache *c, enum pbft_table table, const MDB_val *key);
/* Look up a record. Return 0, -ENOENT if it is cached as deleted, or -EAGAIN if it is not cached. */
int pbft_wcache_get(struct pbft_store *st, enum pbft_table table, const MDB_val *key, MDB_val *val);
/*
 * Read a service's record that is often asked for and rarely exists, and cache its absence. Return 0,
 * -ENOENT or another -errno. No scan may be in progress.
 */
int pbft_wcache_get_rare(struct pbft_store *st, const MDB_val *key, MDB_val *val);

/* Open the write transaction, and write the changed records to it. The records stay cached. */
int pbft_wcache_drain(struct pbft_store *st);
/*
 * Append the changed records to @out for the background commit thread, and mark them clean. The
 * caller must keep them in the cache until that thread has committed them.
 */
int pbft_wcache_export(struct pbft_store *st, struct buf *out);
/* If the cache is large, evict the records that have already been written to LMDB. */
void pbft_wcache_trim(struct pbft_store *st);
/* Empty the cache, discarding any changes that have not been written to LMDB. */
void pbft_wcache_clear(struct pbft_store *st);
void pbft_wcache_free(struct pbft_store *st);

/* ---- write_back.c ----------------------------------------------------------------- */

/*
 * Write a record to the open LMDB transaction, or delete it if @val is NULL. Add its old contents
 * to the undo log. Also update the Merkle tree page that @key belongs to: the page's index, its
 * homomorphic hash and its dirty bit.
 */
int pbft_write_back(struct pbft_store *st, enum pbft_table table, MDB_val *key, MDB_val *val);
/*
 * If much has changed, begin a commit without waiting for a checkpoint, or return 1 if the thread is
 * busy. Call this just before a batch, because it makes a tentative batch final.
 */
int pbft_wcache_make_room(struct pbft_store *st);

#endif /* PBFT_STORE_CACHE_H */
