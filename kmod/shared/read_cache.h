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
#define PBFT_CACHE_ENTRY_MAX	3900	/* bytes of an operation and its result */

/* Invalidation tags: numbers, chosen by the daemon, that stand for parts of the state. */
struct pbft_topics {
	const u16 *topic;
	u32 count;
};

struct pbft_cache;

/* @secret keeps clients from choosing operations that collide. NULL: no memory. May sleep. */
struct pbft_cache *pbft_cache_new(const u8 secret[PBFT_SIPHASH_KEY_LEN]);
void pbft_cache_free(struct pbft_cache *c);

/* The following functions accept a NULL cache, which caches nothing. */

/* The daemon has reached batch @seq. Invalidate the tags in @changed, or everything if NULL. */
void pbft_cache_moved(struct pbft_cache *c, u64 seq, const struct pbft_topics *changed);
/* Invalidate all entries, without changing the batch number. */
void pbft_cache_forget(struct pbft_cache *c);
/*
 * Cache @ans until one of @topics changes. It serves every client that has had a cacheable answer.
 */
void pbft_cache_keep(struct pbft_cache *c, const struct pbft_read *read,
		     const struct pbft_read_answer *ans, const struct pbft_topics *topics);
/* Look up the cached answer to @read. *@ans is valid until the next call. */
bool pbft_cache_find(struct pbft_cache *c, const struct pbft_read *read,
		     struct pbft_read_answer *ans);

#endif /* PBFT_SHARED_READ_CACHE_H */
