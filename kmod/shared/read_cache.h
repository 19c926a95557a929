/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Cache of the daemon's results for READs. An entry is valid for as long as the daemon would give
 * the same result (protocol.rst, "The cache"). The caller serialises all calls. Tests build this in
 * userspace.
 */
#ifndef PBFT_SHARED_READ_CACHE_H
#define PBFT_SHARED_READ_CACHE_H

#include <linux/pbft.h>
#include "core/core.h"
#include "siphash.h"

#define PBFT_CACHE_BYTES	(8u << 20)
#define PBFT_CACHE_ENTRY_MAX	3900	/* max. bytes of a cached operation plus its result */

/* Invalidation tags: numbers, chosen by the daemon, that stand for parts of the state. */
struct pbft_tags {
	const u16 *tag;
	u32 count;
};

/* Results that the daemon offers to the cache: a sequence of struct pbft_nl_entry. */
struct pbft_entries {
	const u8 *data;
	u32 len;
};

/* The hints for the cache that the daemon sends along with an answer. */
struct pbft_cache_hints {
	/*
	 * Tags are hashes of keys, and tell the cache which results a write makes stale. For a
	 * READ, these are the keys that its result depends on; NULL: do not cache it. For a batch,
	 * they are the keys that it has changed; NULL: anything may have changed.
	 */
	const struct pbft_tags *tags;
	struct pbft_entries entries;
};

/* The answer to a READ, which is to be cached after its reply has left. It owns no memory. */
struct pbft_cache_deferred {
	struct pbft_read read;
	struct pbft_read_answer ans;
	struct pbft_tags tags;		/* all zero: cache only @entries */
	struct pbft_entries entries;
	bool pending;
	u64 tick;			/* the cache's logical clock when the answer came */
};

struct pbft_cache;

/*
 * Allocate a cache. @secret keys its hash function, so that clients cannot choose operations that
 * collide. May sleep. Return NULL if out of memory.
 */
struct pbft_cache *pbft_cache_new(const u8 secret[PBFT_SIPHASH_KEY_LEN]);
void pbft_cache_free(struct pbft_cache *c);

/* The following functions accept a NULL cache, which caches nothing. */

/*
 * The daemon has reached batch @seq. Invalidate the results that depend on the parts of the state
 * in @changed, or all results if it is NULL.
 */
void pbft_cache_advance(struct pbft_cache *c, u64 seq, const struct pbft_tags *changed);
/* Invalidate all entries, without changing the batch number. */
void pbft_cache_invalidate(struct pbft_cache *c);
/*
 * Cache the answer @ans to @read until one of its @tags is invalidated. Another client is served
 * this entry only if it has had a cacheable answer from the daemon before, because the daemon may
 * deny access to a client that is still registered in the core.
 */
void pbft_cache_insert(struct pbft_cache *c, const struct pbft_read *read,
		       const struct pbft_read_answer *ans, const struct pbft_tags *tags);
/*
 * Add the results in @entries, which are valid as of batch @seq, to the cache. Skip malformed ones.
 * Do nothing if the cache is at a different batch.
 */
void pbft_cache_fill(struct pbft_cache *c, u64 seq, const struct pbft_entries *entries);
/* Mark @d as pending, if it has anything to cache. Its answer must be valid now. */
void pbft_cache_defer(const struct pbft_cache *c, struct pbft_cache_deferred *d);
/* Cache @d if it is pending, unless anything has been invalidated since pbft_cache_defer(). */
void pbft_cache_complete(struct pbft_cache *c, struct pbft_cache_deferred *d);
/*
 * Look up the cached answer to @read, which may contain several operations. *@ans is valid until
 * the next call.
 */
bool pbft_cache_find(struct pbft_cache *c, const struct pbft_read *read,
		     struct pbft_read_answer *ans);
/* Answer @read to @core from the cache. Return false if the daemon has to answer it. */
bool pbft_cache_answer(struct pbft_cache *c, struct pbft_core *core, u64 now,
		       const struct pbft_read *read);

#endif /* PBFT_SHARED_READ_CACHE_H */
