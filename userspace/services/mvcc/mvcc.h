/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The service mvcc: a key-value store with revisions, transactions, watches and leases.
 * Documentation/internals/mvcc.rst describes its records, operations and rules.
 *
 * Unless a comment says otherwise, a function returns 0, a positive result code that refuses the
 * request (enum pbft_mvcc_error, MVCC_BUSY, MVCC_NO_UPLOAD or MVCC_ORDER), or a fatal -errno.
 * Pointers into the state are valid until the next write.
 */
#ifndef PBFT_SERVICES_MVCC_MVCC_H
#define PBFT_SERVICES_MVCC_MVCC_H

#include "apply/service.h"
#include "lib/ops/mvcc.h"

extern const struct pbft_service_ops pbft_service_mvcc;

#define MVCC_ORDER	66	/* internal: the read must be ordered; never sent to a client */

/* The first byte of a record's key. The numbers in keys are big endian. */
enum mvcc_record {
	MVCC_ATTACHED = 'A',	/* lease, key */
	MVCC_DEADLINE = 'D',	/* deadline, lease */
	MVCC_EVENT = 'E',	/* position */
	MVCC_HEAD = 'K',	/* key */
	MVCC_LEASE = 'L',	/* lease */
	MVCC_META = 'M',
	MVCC_UPLOAD_PIECE = 'P',	/* client, slot, piece */
	MVCC_TICKS = 'T',
	MVCC_UPLOAD = 'U',	/* client, slot */
	MVCC_VALUE_PIECE = 'V',	/* position, piece */
};

/* Stored in this order, little endian. Times are of the lease clock, in ms. */
struct mvcc_meta {
	u64 compacted;		/* new reads and watches below this revision are refused */
	/* Reads and watches in progress below this revision are refused too. */
	u64 released;
	u64 releasing, release_at;	/* the next value of @released, and when; 0: none */
	u64 purged_rev, purged_index;	/* the position of the next event to purge */
	u64 clock;
	u64 last_lease;		/* the last id that the service has chosen */
	u64 restored;		/* the restore count (struct pbft_origin) at the last event */
};

/* One operation that is being executed. */
struct mvcc {
	struct pbft_op *op;
	struct pbft_kv_writer *out;
	struct mvcc_meta meta;
	bool meta_changed;
	u64 restored;		/* how often the state has been restored from a snapshot */
	u64 revision;		/* the last complete revision */
	struct mvcc_pos next;	/* position of the next event */
	/* Work done by the current request, and its limit: see mvcc_charge_work(). */
	u32 work, work_max;
	u32 budget;		/* work that this operation may still spend on result pages */
	u32 deleted;		/* keys deleted by the current request */
};

/* Units of work, of about 50 ns each. */
#define MVCC_STEP	1	/* step to the next record */
#define MVCC_SEEK	8	/* look up a record */
#define MVCC_WRITE	32	/* write an event */
#define MVCC_PAGE_WORK	16384	/* work budget for the pages of one operation */

/* ---- records (record.c) ------------------------------------------------------------ */

struct mvcc_key {
	u8 b[PBFT_STATE_KEY_MAX];
	u32 len;
};

/* Start the key of a record, and append to it. These return @k. */
struct mvcc_key *mvcc_key(struct mvcc_key *k, enum mvcc_record type);
struct mvcc_key *mvcc_key_number(struct mvcc_key *k, u64 number, u32 size);
struct mvcc_key *mvcc_key_bytes(struct mvcc_key *k, struct pbft_slice bytes);
struct mvcc_key *mvcc_key_pos(struct mvcc_key *k, enum mvcc_record type, struct mvcc_pos pos);
/* Decode the big-endian number of @size bytes at @offset in a record's key. */
u64 mvcc_number_at(const MDB_val *key, u32 offset, u32 size);

/* Return 0, -ENOENT or a fatal -errno. */
int mvcc_load(struct mvcc *m, const struct mvcc_key *k, MDB_val *value);
int mvcc_store(struct mvcc *m, const struct mvcc_key *k, const void *value, u32 len);
/* A missing record is not an error. */
int mvcc_erase(struct mvcc *m, const struct mvcc_key *k);
/* Like mvcc_load() and mvcc_store(), for a record of @count numbers. */
int mvcc_load_numbers(struct mvcc *m, const struct mvcc_key *k, u64 *number, u32 count);
int mvcc_store_numbers(struct mvcc *m, const struct mvcc_key *k, const u64 *number, u32 count);
/* Iterate over the records from @k on that share its first @prefix bytes. @k must stay valid. */
int mvcc_scan(struct mvcc *m, struct pbft_pairs *p, const struct mvcc_key *k, u32 prefix);
/* Get the first record that mvcc_scan() would return. Return 0, -ENOENT or a fatal -errno. */
int mvcc_first(struct mvcc *m, const struct mvcc_key *k, u32 prefix, MDB_val *key, MDB_val *value);
int mvcc_damaged(struct mvcc *m);

/*
 * mvcc_begin() loads the metadata and the current revision for @op. mvcc_end() stores the metadata
 * if it has changed.
 */
int mvcc_begin(struct mvcc *m, struct pbft_op *op);
int mvcc_end(struct mvcc *m);
/* Has the current batch done so much work that only small requests may follow? */
bool mvcc_batch_is_full(const struct mvcc *m);
/* Start the accounting of a request's work. */
void mvcc_begin_request(struct mvcc *m);
/* Account for work, and refuse the request if it has done too much. */
int mvcc_charge_work(struct mvcc *m, u32 work);
/* Refuse a request that would add @bytes to a full store. Deletions are never refused. */
int mvcc_check_space(struct mvcc *m, u64 bytes);

/* ---- versions of keys (history.c) ------------------------------------------------------ */

struct mvcc_version {
	struct mvcc_pos pos;	/* of its event */
	u64 create, version;	/* both are 0 if the key is deleted or does not exist */
	u64 lease;
	u64 depth;		/* counts the events of the key; 0: it has none */
	u32 vlen;
};

struct mvcc_event {
	struct mvcc_version v;
	u64 batch;
	struct mvcc_pos prev, jump;	/* earlier events of the key; revision 0: none */
	struct pbft_slice key, piece;	/* @piece is the first piece of the value */
};

int mvcc_decode_head(struct mvcc *m, const MDB_val *value, struct mvcc_version *v);
int mvcc_decode_event(struct mvcc *m, const MDB_val *key, const MDB_val *value,
		      struct mvcc_event *e);
/* Get the newest version of @key. */
int mvcc_head(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v);
/* Return 0, -ENOENT or a fatal -errno. */
int mvcc_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e);
int mvcc_event_from(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e);
int mvcc_piece(struct mvcc *m, struct mvcc_pos pos, u32 piece, struct pbft_slice *out);
/* Replace the newest version of a key with the one that was current at @at. */
int mvcc_rewind(struct mvcc *m, struct mvcc_version *v, struct mvcc_pos at);
int mvcc_write_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_kv_writer *w);
int mvcc_compare_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_slice value,
		       int *order);
/*
 * Add the event that replaces @old, the newest version of @key. A NULL @value deletes the key.
 * Neither @key nor @value may point into the state.
 */
int mvcc_append(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		const struct pbft_slice *value, u64 lease);
/* Complete the revision of the events that were appended, if there are any. */
void mvcc_commit(struct mvcc *m);
/* The revision of the store, counting the events that are not committed yet. */
u64 mvcc_revision(const struct mvcc *m);
/*
 * A restored cluster skips the revisions that the old one may have used after its snapshot. If
 * @revision is one of them, return PBFT_MVCC_COMPACTED and set *@resume to where the history
 * continues.
 */
int mvcc_check_skipped(struct mvcc *m, u64 revision, u64 *resume);

/* ---- ranges (range.c) ----------------------------------------------------------------- */

/* Iterates over the keys of a range that have a history, including deleted ones. */
struct mvcc_walk {
	struct pbft_pairs pairs;
	struct mvcc_key from;
	struct mvcc_range range;
	bool ended;
};

int mvcc_walk_start(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range);
/* Return 1 with a key and its newest version, 0 at the end, or -errno. */
int mvcc_walk_next(struct mvcc *m, struct mvcc_walk *w, struct pbft_slice *key,
		   struct mvcc_version *v);
void mvcc_walk_end(struct mvcc_walk *w);

#define MVCC_VERSION_SIZE	48	/* bytes of an encoded version, without its key and value */

/* Append a version to the result. The client fetches a value that is left out. */
int mvcc_write_version(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v,
		       bool with_value);

struct mvcc_query {
	struct mvcc_range range;
	struct mvcc_pos at;
	u32 flags;
	u32 limit;		/* 0: none */
};

/* Append the first page of @q to the result, and leave @reserve bytes of the result free. */
int mvcc_write_page(struct mvcc *m, const struct mvcc_query *q, size_t reserve);

/* ---- transactions (parse.c, txn.c) ------------------------------------------------------- */

#define MVCC_COMPARE	0	/* the type of an entry that is a comparison */

/* A request or a comparison. A TXN precedes its comparisons and its two branches in the array. */
struct mvcc_entry {
	u8 type, flags, field, relation;
	bool succeeded;
	u16 success, failure;	/* TXN: the indexes at which its branches begin */
	u16 end;		/* the index after this entry and all that it contains */
	u32 limit;
	u64 number;		/* the revision, the lease, or the operand of a comparison */
	struct mvcc_range range;
	struct pbft_slice value;
};

struct mvcc_requests {
	struct mvcc_entry entry[PBFT_MVCC_ENTRIES_MAX];
	u32 count;
};

int mvcc_parse(struct mvcc_requests *rq, struct mvcc_reader *r);
/* Refuse the request at @index if one of its paths puts a key that it also puts or deletes. */
int mvcc_check_duplicates(struct mvcc *m, const struct mvcc_requests *rq, u32 index);
/* Like a PUT request. @old is the newest version of @key. */
int mvcc_put_key(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		 struct pbft_slice value, u64 lease);

/* ---- leases (lease.c) and the history's end (compact.c) ------------------------------------ */

/* Check that @lease exists and has room for one more key. */
int mvcc_lease_check(struct mvcc *m, u64 lease);
/* Move @key from one lease to another. 0 stands for none. */
int mvcc_lease_move(struct mvcc *m, struct pbft_slice key, u64 from, u64 to);
/* Background work for expiry and compaction. Each call does a bounded part of what is due. */
int mvcc_expire_leases(struct mvcc *m);
int mvcc_expire_uploads(struct mvcc *m);
void mvcc_release(struct mvcc *m);
int mvcc_purge(struct mvcc *m, u32 events);
/* Purge in proportion to the writes since revision @before, so that purging keeps pace. */
int mvcc_purge_after(struct mvcc *m, u64 before);
bool mvcc_has_history_to_purge(const struct mvcc *m);

/* ---- operations ---------------------------------------------------------------------------- */

/* Decode the fields of the operation from @r, execute it, and append its result. */
typedef int mvcc_handler(struct mvcc *m, struct mvcc_reader *r);

mvcc_handler mvcc_op_requests, mvcc_op_upload, mvcc_op_commit, mvcc_op_page, mvcc_op_value,
	     mvcc_op_events, mvcc_op_compact, mvcc_op_grant, mvcc_op_renew, mvcc_op_revoke,
	     mvcc_op_lease, mvcc_op_leases, mvcc_op_status;

/* Execute an operation of the plain key-value store (kv.c). Return 0 or -errno. */
int mvcc_kv_execute(struct pbft_op *op);
/* The functions of the same names in struct pbft_service_ops (clock.c). */
int mvcc_needs_ticks(struct pbft_store *st);
int mvcc_tick(struct pbft_op *op, const struct pbft_tick *tick);

#endif /* PBFT_SERVICES_MVCC_MVCC_H */
