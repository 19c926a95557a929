/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The encoding of the operations and results of the service mvcc, which clients and replicas share.
 * Documentation/develop/mvcc-format.rst lists the fields.
 */
#ifndef PBFT_LIB_OPS_MVCC_H
#define PBFT_LIB_OPS_MVCC_H

#include <pbft/mvcc.h>

#include "kv.h"

#define MVCC_MAGIC	8	/* the first byte of every operation and result */
/*
 * The first byte of an operation that names long keys, which have more than PBFT_MVCC_KEY_MAX bytes.
 * It is unknown before cluster version 3.
 */
#define MVCC_MAGIC_LONG	9

/*
 * The opcode, which is the second byte of an operation. Besides these values, the request types
 * PBFT_MVCC_COMPACT to PBFT_MVCC_STATUS of the public API are used as opcodes.
 */
enum mvcc_opcode {
	MVCC_OP_REQUESTS = 16,	/* one or more of RANGE, PUT, DELETE and TXN */
	/* Upload a piece of a request that is too large for one operation. */
	MVCC_OP_UPLOAD,
	MVCC_OP_COMMIT,		/* execute the uploaded request */
	MVCC_OP_PAGE,		/* read the next page of a range's results */
	MVCC_OP_VALUE,		/* read a piece of a large value */
	MVCC_OP_EVENTS,
	/* The next three begin with cluster version 5. */
	MVCC_OP_VALUES,		/* read a part of the concatenation of several values */
	MVCC_OP_WATCH,		/* a watch's STATUS, and the first revision that concerns it */
	MVCC_OP_MANY,		/* several operations for which mvcc_is_brief() holds */
	/* These begin with cluster version 7: see mvcc_ledger.h. */
	MVCC_OP_LOG,		/* read a page of events with their authors */
	MVCC_OP_SEAL,		/* append events to the ledger's tree */
	MVCC_OP_ENTRIES,	/* read what has been appended */
	MVCC_OP_RECEIPT,	/* append an entry about a key's present value */
};

/*
 * From cluster version 5 on, this can be added to an opcode. If a page of keys or events does not fit
 * in the result, it then omits all values above MVCC_INLINE bytes. The client thus learns of many more
 * versions in one round trip, and can fetch their values in parallel.
 */
#define MVCC_SPARSE	0x20
#define MVCC_INLINE	128
#define MVCC_VALUES_MAX	80	/* max. positions in one MVCC_OP_VALUES */

/* Has the operation a short result? That of LEASE is cut short if it lists keys. */
static inline bool mvcc_is_brief(u8 opcode)
{
	return (opcode >= PBFT_MVCC_GRANT && opcode <= PBFT_MVCC_LEASE) || opcode == PBFT_MVCC_STATUS ||
	       opcode == MVCC_OP_WATCH;
}

/* Result codes in addition to enum pbft_mvcc_error. The client library retries after these. */
#define MVCC_BUSY	64	/* the batch has reached its limit on work: try again */
#define MVCC_NO_UPLOAD	65	/* the upload has expired */
#define MVCC_NO_RECEIPTS 67	/* the client has used up its room for receipts; it does not retry */

/* Large values are read and uploaded in pieces of this many bytes. */
#define MVCC_PIECE	(56 * 1024)
#define MVCC_UPLOADS	4		/* concurrent uploads per client */
#define MVCC_LONG_LIST	255		/* this length of a list is followed by the real one(2) */
#define MVCC_PACK_MAX	64		/* max. parts of one MVCC_OP_REQUESTS or MVCC_OP_MANY */
/*
 * The bounds of a key range are truncated to this many bytes. All keys are shorter, so the range
 * still contains the same keys.
 */
#define MVCC_BOUND_MAX	(PBFT_MVCC_LONG_KEY_MAX + 1)
/* The same after MVCC_MAGIC, where that holds only if no long key shares the remaining bytes. */
#define MVCC_SHORT_BOUND_MAX	(PBFT_MVCC_KEY_MAX + 1)

/* The flags of a range request that are sent to the service. See also MVCC_SELECT. */
#define MVCC_RANGE_FLAGS	(PBFT_MVCC_KEYS_ONLY | PBFT_MVCC_COUNT_ONLY | PBFT_MVCC_NO_COUNT)
/*
 * A flag of MVCC_OP_PAGE that implies MVCC_SPARSE. A full page is followed by up to MVCC_SPLITS_MAX
 * strings, which split the next keys into pages that can be read at once. An empty one stands for the
 * range's end. In an ordered operation it is MALFORMED, as in earlier releases, so it needs no version.
 */
#define MVCC_SPLIT	(1u << 7)
#define MVCC_SPLITS_MAX	48
/* A flag of MVCC_OP_EVENTS: answer at once even if there is no event. */
#define MVCC_NO_WAIT	(1u << 7)
/*
 * Another, from cluster version 4 on: list the keys of an unfinished large deletion as its events. A
 * result that ends among them has a cursor, which the next poll repeats: the index after the
 * deletion(4), and the range that remains to be listed.
 */
#define MVCC_LIST_DELETED (1u << 6)
#define MVCC_CURSOR_MAX	(12 + 2 * MVCC_BOUND_MAX)
/*
 * Another of that version. The result has the fingerprint(8) of the revision in which it ends. The poll
 * repeats the latest such revision(8) and fingerprint(8) as its witness, and fails if the history has
 * changed there. A fingerprint of 0 means none.
 */
#define MVCC_WITNESS	(1u << 5)

/* The results of a range request come in pages. This tells whether another page follows. */
enum mvcc_page_end {
	MVCC_PAGE_LAST,
	/* More keys follow; the page ends with the key at which to continue. */
	MVCC_PAGE_MORE,
	/* The result had no space left for this range, so it was not read. */
	MVCC_PAGE_UNREAD,
};

/*
 * An event's position in the history. A read at this position sees the effect of all earlier
 * events.
 */
struct mvcc_pos {
	u64 rev;
	u32 index;
};

static inline bool mvcc_before(struct mvcc_pos a, struct mvcc_pos b)
{
	return a.rev < b.rev || (a.rev == b.rev && a.index < b.index);
}

static inline int mvcc_cmp(struct pbft_slice a, struct pbft_slice b)
{
	const size_t len = min(a.len, b.len);

	return (len ? memcmp(a.data, b.data, len) : 0) ?: (a.len > b.len) - (a.len < b.len);
}

static inline bool mvcc_is_long(struct pbft_slice key)
{
	return key.len > PBFT_MVCC_KEY_MAX;
}

static inline struct pbft_slice mvcc_truncate(struct pbft_slice s, size_t len)
{
	return (struct pbft_slice){ s.data, min(s.len, len) };
}

/* A range of keys. See pbft_mvcc_prefix() for the meaning of @end. */
struct mvcc_range {
	struct pbft_slice key, end;
};

static inline bool mvcc_is_unbounded(const struct mvcc_range *r)
{
	return r->end.len == 1 && !*(const u8 *)r->end.data;
}

/* Does @key sort after all keys of @r? */
static inline bool mvcc_is_past(const struct mvcc_range *r, struct pbft_slice key)
{
	if (!r->end.len)
		return mvcc_cmp(key, r->key) > 0;
	return !mvcc_is_unbounded(r) && mvcc_cmp(key, r->end) >= 0;
}

static inline bool mvcc_contains(const struct mvcc_range *r, struct pbft_slice key)
{
	return mvcc_cmp(key, r->key) >= 0 && !mvcc_is_past(r, key);
}

static inline bool mvcc_overlaps(const struct mvcc_range *a, const struct mvcc_range *b)
{
	return mvcc_contains(a, b->key) || mvcc_contains(b, a->key);
}

/* Does @a end after @b? Both must have an explicit end. */
static inline bool mvcc_ends_later(const struct mvcc_range *a, const struct mvcc_range *b)
{
	return !mvcc_is_unbounded(b) && (mvcc_is_unbounded(a) || mvcc_cmp(a->end, b->end) > 0);
}

/* A decoder. After the input has ended early, @bad is set and all fields read as zero. */
struct mvcc_reader {
	const u8 *p;
	size_t left;
	bool bad;
};

static inline struct pbft_slice mvcc_get_bytes(struct mvcc_reader *r, size_t len)
{
	struct pbft_slice s = { "", 0 };

	r->bad |= len > r->left;
	if (r->bad || !len)
		return s;
	s = (struct pbft_slice){ r->p, len };
	r->p += len;
	r->left -= len;
	return s;
}

/* Read a little-endian number of @size bytes. */
static inline u64 mvcc_get(struct mvcc_reader *r, size_t size)
{
	const struct pbft_slice s = mvcc_get_bytes(r, size);
	__le64 v = 0;

	memcpy(&v, s.data, s.len);
	return le64_to_cpu(v);
}

static inline struct pbft_slice mvcc_get_string(struct mvcc_reader *r)
{
	return mvcc_get_bytes(r, mvcc_get(r, 4));
}

static inline struct mvcc_pos mvcc_get_pos(struct mvcc_reader *r)
{
	const u64 rev = mvcc_get(r, 8);

	return (struct mvcc_pos){ rev, mvcc_get(r, 4) };
}

static inline struct mvcc_range mvcc_get_range(struct mvcc_reader *r, size_t key_max)
{
	const struct pbft_slice key = mvcc_get_string(r), end = mvcc_get_string(r);

	r->bad |= key.len > key_max + 1 || end.len > key_max + 1;
	return (struct mvcc_range){ key, end };
}

/* Was the input well formed, and is nothing left over? */
static inline bool mvcc_get_done(const struct mvcc_reader *r)
{
	return !r->bad && !r->left;
}

/* Are the requests in @r only a RANGE of one short key, at the current revision? */
static inline bool mvcc_reads_one_key(struct mvcc_reader r)
{
	if (mvcc_get(&r, 1) != PBFT_MVCC_RANGE)
		return false;
	mvcc_get(&r, 1);	/* the flags */
	if (mvcc_is_long(mvcc_get_string(&r)) || mvcc_get_string(&r).len || mvcc_get(&r, 8))
		return false;
	mvcc_get(&r, 4);	/* the limit */
	return mvcc_get_done(&r);
}

/* Encoders. Bytes that do not fit in the buffer are not written, but are still added to w->len. */
static inline void mvcc_put_bytes(struct pbft_kv_writer *w, const void *data, size_t len)
{
	if (len && w->len <= w->cap && len <= w->cap - w->len)
		memcpy(w->out + w->len, data, len);
	w->len += len;
}

static inline void mvcc_put(struct pbft_kv_writer *w, u64 number, size_t size)
{
	const __le64 v = cpu_to_le64(number);

	mvcc_put_bytes(w, &v, size);
}

/* Overwrite the number that was written at offset @at. */
static inline void mvcc_patch(struct pbft_kv_writer *w, size_t at, u64 number, size_t size)
{
	mvcc_put(&(struct pbft_kv_writer){ w->out, w->cap, at }, number, size);
}

static inline void mvcc_put_string(struct pbft_kv_writer *w, struct pbft_slice s)
{
	mvcc_put(w, s.len, 4);
	mvcc_put_bytes(w, s.data, s.len);
}

static inline void mvcc_put_pos(struct pbft_kv_writer *w, struct mvcc_pos pos)
{
	mvcc_put(w, pos.rev, 8);
	mvcc_put(w, pos.index, 4);
}

static inline void mvcc_put_range(struct pbft_kv_writer *w, struct pbft_slice key,
				  struct pbft_slice end)
{
	mvcc_put_string(w, key);
	mvcc_put_string(w, end);
}

#endif /* PBFT_LIB_OPS_MVCC_H */
