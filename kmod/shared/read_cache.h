/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Results of READs that the daemon has given, for as long as it would give the same
 * (protocol.rst, "The cache"). The caller serialises all calls. Tests build this in userspace.
 */
#ifndef PBFT_SHARED_READ_CACHE_H
#define PBFT_SHARED_READ_CACHE_H

#include <linux/pbft.h>
#include "core/core.h"
#include "siphash.h"

#define PBFT_CACHE_BYTES	(8u << 20)
#define PBFT_CACHE_ENTRY_MAX	3900	/* bytes of an operation and its result */

/* Parts of the state, by numbers that the daemon chooses. */
struct pbft_topics {
	const u16 *topic;
	u32 count;
};

struct pbft_cache;

/* @secret keeps clients from choosing operations that collide. NULL: no memory. May sleep. */
struct pbft_cache *pbft_cache_new(const u8 secret[PBFT_SIPHASH_KEY_LEN]);
void pbft_cache_free(struct pbft_cache *c);

/* These take a cache that is NULL for one that keeps nothing. */

/* The daemon's state is that after batch @seq. @changed NULL: anything may differ. */
void pbft_cache_moved(struct pbft_cache *c, u64 seq, const struct pbft_topics *changed);
/* It stands where it stood, but anything may differ. */
void pbft_cache_forget(struct pbft_cache *c);
/* @ans holds until one of @topics changes, for every client that has had such an answer. */
void pbft_cache_keep(struct pbft_cache *c, const struct pbft_read *read,
		     const struct pbft_read_answer *ans, const struct pbft_topics *topics);
/* What would the daemon answer? *@ans is valid until the next call. */
bool pbft_cache_find(struct pbft_cache *c, const struct pbft_read *read,
		     struct pbft_read_answer *ans);

#endif /* PBFT_SHARED_READ_CACHE_H */
