/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Tracks the keys that recent batches have changed (read.c), and sends their new values to the
 * module's read cache (offer.c).
 */
#ifndef PBFT_APPLY_RECENT_H
#define PBFT_APPLY_RECENT_H

#include "service.h"

/*
 * An invalidation tag is a hash of a key, and tells the read cache which results a write has made
 * stale. Keys hash to values below PBFT_RECENT_ANY, which is a tag that every write invalidates.
 */
#define PBFT_RECENT_ANY	32767

/* Results to give the module's read cache: a sequence of struct pbft_nl_entry. */
struct pbft_offers {
	u32 len;
	u8 bytes[PBFT_ENTRIES_MAX];
};

struct pbft_recent {
	u64 seq;		/* @changed is up to date as of this batch */
	u64 installs;		/* st->installs then, because a fetched state may have the same @seq */
	u64 changed[PBFT_RECENT_ANY + 1];
	u64 all_changed_at;	/* the last batch that may have changed any result */
	struct pbft_tags read_tags;	/* invalidation tags that the last read depends on */
	u16 read_tag_buf[PBFT_TOPICS_MAX];

	/*
	 * The next fields track which invalidation tags (key hashes) were written since the last
	 * pbft_recent_changes().
	 */
	bool all_changed;
	u32 writes;
	u16 written[PBFT_CHANGED_MAX];
	DECLARE_BITMAP(listed, PBFT_RECENT_ANY + 1);	/* the tags in @written */
	struct pbft_tags changes;

	bool offering;		/* we collect entries for the module's read cache */
	/*
	 * Set when the membership changes or a write is rolled back: the read cache entries in
	 * @of_writes must be discarded.
	 */
	bool offers_void;
	u16 last_tag;		/* invalidation tag of the key that was written last */
	/*
	 * Maps an invalidation tag to its cache entry in @of_writes. The value is the entry's
	 * offset plus 1, or 0 if the tag has no valid entry.
	 */
	u16 offer_of[PBFT_RECENT_ANY];
	struct pbft_offers of_writes, of_read;
	bool has_stamp;		/* no key has changed since the service set @stamp */
	__le64 stamp[2];
	bool stamp_offered;	/* @of_read has the stamp */
	bool op_offered;	/* @of_read has the current operation of a packed READ */
	DECLARE_BITMAP(wanted, PBFT_RECENT_ANY);	/* the tags of stamped reads so far */
};

u16 pbft_key_tag(const struct pbft_store *st, const u8 *key, u32 len);

/* Create st->apply->recent if it does not exist. Return 0 or -ENOMEM. */
int pbft_recent_start(struct pbft_store *st);
/* Mark the result of the current read-only request as not cacheable. */
void pbft_recent_uncached(struct pbft_store *st);
/*
 * These three functions track changes, so that cached results of reads can be invalidated.
 * Call the first when the current batch changes @key, the second when the batch may change any
 * result, and the third when the batch has been executed.
 */
void pbft_recent_changed(struct pbft_store *st, const void *key, u32 klen);
void pbft_recent_all_changed(struct pbft_store *st);
void pbft_recent_batch(struct pbft_store *st);
/*
 * During a read, pbft_recent_key() returns the last batch that changed @key, and pbft_recent_any()
 * the last batch that changed any key.
 */
u64 pbft_recent_key(const struct pbft_store *st, const void *key, u32 klen);
u64 pbft_recent_any(const struct pbft_store *st);

/* ---- offer.c: filling the module's read cache ----------------------------- */

/* Start or stop collecting read cache entries. Call it between batches. Return 0 or -ENOMEM. */
int pbft_offers_enable(struct pbft_store *st, bool enable);
/*
 * Call when @op has just written a key, to offer a cache entry for it. If this returns true, the
 * service encodes in @w a read operation for that key, followed by the result that the read would
 * get now. The result must depend only on that key, which op->role must be allowed to read.
 */
bool pbft_offer_write_begin(const struct pbft_op *op, struct pbft_kv_writer *w);
/* Finish the cache entry in @w: the first @op_len bytes are the read, the rest is its result. */
void pbft_offer_write_end(const struct pbft_op *op, const struct pbft_kv_writer *w, u32 op_len);
/*
 * Queue the result of @op for the module's read cache. @op has just been executed, as one of
 * several operations in a READ or for a client with a role. This clears the READ's own tags.
 */
void pbft_offer_read(const struct pbft_op *op);

/*
 * Set the stamp (PBFT_ENTRY_STAMP), two numbers that any write may change. It holds until the next
 * write, so call this after the last one of @op, or in a read.
 */
void pbft_offer_stamp(const struct pbft_op *op, u64 first, u64 second);
/* Get the stamp's second number for the read @op. Return false if no stamp holds now. */
bool pbft_read_stamp(struct pbft_op *op, u64 *second);
/*
 * Offer the finished result of the read @op. It depends only on @key and on the stamp, whose words
 * it has at the offsets @first and @second.
 */
void pbft_offer_stamped_read(const struct pbft_op *op, const void *key, u32 klen, u16 first,
			     u16 second);
/*
 * Like pbft_offer_write_begin() and pbft_offer_write_end(), for a result with the stamp's words at
 * the offsets @first and @second. An entry costs every replica some work, so there is none for a
 * key that no stamped read has asked for.
 */
bool pbft_offer_stamped_write_begin(const struct pbft_op *op, struct pbft_kv_writer *w);
void pbft_offer_stamped_write_end(const struct pbft_op *op, const struct pbft_kv_writer *w,
				  u32 op_len, u16 first, u16 second);
/* Withdraw the entries for this batch's writes, because some of those were rolled back. */
void pbft_offer_no_writes(const struct pbft_op *op);

/*
 * Return the read cache entries for the keys written since the last call. Return none unless @seq
 * is the last executed batch. The entries are valid until the next batch.
 */
struct pbft_entries pbft_offered_writes(struct pbft_store *st, u64 seq);
/*
 * Return the read cache entries that the last READ has offered, for each of its operations.
 * The entries are valid until the next READ.
 */
struct pbft_entries pbft_offered_read(const struct pbft_store *st);

#endif /* PBFT_APPLY_RECENT_H */
