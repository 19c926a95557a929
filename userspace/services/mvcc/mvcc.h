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
#include "lib/membership/roles.h"
#include "lib/ops/cluster_versions.h"
#include "lib/ops/mvcc_ledger.h"
#include "lib/ops/mvcc_selection.h"

extern const struct pbft_service_ops pbft_service_mvcc;

/* Internal error code: the client must resubmit this read as an ordered request. */
#define MVCC_ORDER	66

/*
 * The type of a record, which is the first byte of its key. The comments list the rest of the key,
 * in which numbers are big endian.
 */
enum mvcc_record {
	MVCC_ATTACHED = 'A',	/* followed by a lease id and a key attached to that lease */
	MVCC_ATTACHED_LONG = 'B',	/* the same for a long key: see attached.c */
	MVCC_RETENTION = 'C',	/* the voters' votes for automatic compaction */
	MVCC_DEADLINE = 'D',	/* followed by a deadline and the id of a lease that expires then */
	MVCC_EVENT = 'E',	/* followed by the event's position in the history: see history.c */
	MVCC_DELETED_HEAD = 'F',	/* like MVCC_HEAD, for a deleted short key: see heads.c */
	/* followed by the place of its first entry in the ledger: see ledger.c */
	MVCC_LINE = MVCC_APPENDED_LINE,
	MVCC_RUN = MVCC_APPENDED_EVENTS,
	MVCC_HEAD = 'K',	/* followed by a user's key; describes its newest version */
	MVCC_LEASE = 'L',	/* followed by the lease id */
	MVCC_META = 'M',
	MVCC_NODE = 'N',	/* continues MVCC_HEAD for long keys: see heads.c */
	MVCC_CORRECTION = 'O',	/* what writes have added to the count in MVCC_CENSUS */
	MVCC_UPLOAD_PIECE = 'P',	/* followed by client id, upload slot and piece number */
	MVCC_CENSUS = 'Q',	/* the range whose keys are being counted for a large deletion */
	/* an unfinished large deletion; except for the oldest, followed by its place in the queue */
	MVCC_DELETION = 'R',
	MVCC_TREE = 'S',	/* the head of the ledger's tree */
	MVCC_TICKS = 'T',
	/* followed by client id and upload slot; describes a request sent in pieces */
	MVCC_UPLOAD = 'U',
	MVCC_VALUE_PIECE = 'V',	/* followed by an event's position and a piece number */
	MVCC_RECEIPTS = 'W',	/* followed by a client id; the bytes that its receipts take */
};

/*
 * The service's metadata record. The fields are stored in this order, little endian. Times are in
 * ms of the lease clock, the replicated time that @clock holds.
 */
struct mvcc_meta {
	u64 compacted;		/* new reads and watches below this revision are refused */
	/*
	 * Below this revision, even reads and watches that are already in progress are refused. It
	 * is raised to @compacted after a grace period (compact.c).
	 */
	u64 released;
	/*
	 * When the lease clock reaches @release_at, @released is raised to the revision @releasing.
	 * @releasing is 0 if no such step is pending.
	 */
	u64 releasing, release_at;
	u64 purged_rev, purged_index;	/* history position of the next event to purge */
	u64 clock;
	u64 last_lease;		/* the last lease id that the service has generated */
	/*
	 * The number of restores from a snapshot, as of the last write. If the current number in
	 * struct mvcc differs, the cluster has been restored since that write.
	 */
	u64 restored;
	/*
	 * The phase of the lease clock (clock.c), and the clock and the agreed time at its beginning.
	 * These three are stored only if @phase is not 0.
	 */
	u64 phase, since, since_agreed;
};

#define MVCC_DELETIONS	8	/* so many large deletions can be unfinished; one before version 4 */

/* A large deletion whose events are still being written (large_deletion.c). */
struct mvcc_deletion {
	struct mvcc_pos start;	/* of its first event */
	u32 next, end;		/* the indexes in that revision that its remaining events get */
	u64 batch;
	u64 lease;		/* if not 0, the keys of this lease take the place of @range */
	struct mvcc_range range;
	struct pbft_slice from;	/* where the next tick continues */
	u8 bytes[3][MVCC_BOUND_MAX];	/* the data of @range and @from */
	u32 author_len;
	u8 author[MVCC_AUTHOR_MAX];
};

/* One operation that is being executed. */
struct mvcc {
	struct pbft_op *op;
	struct pbft_kv_writer *out;
	u32 version;		/* the cluster version whose rules apply */
	u32 key_max;		/* the longest key that this operation can name */
	bool is_tick;		/* so its events have no client as their author */
	bool sparse;		/* its opcode has MVCC_SPARSE */
	struct mvcc_meta meta;
	bool meta_changed;
	u64 restored;		/* how often the state has been restored from a snapshot */
	u64 revision;		/* the last complete revision */
	struct mvcc_pos next;	/* history position that the next write will get */
	/* Work done by the current request, and its limit: see mvcc_charge_work(). */
	u32 work, work_max;
	bool small;		/* the request began when the budget was already spent */
	u32 allowance;		/* what this operation's small requests may still do together */
	/*
	 * Units of work that this operation may still spend on scanning keys and events for its
	 * result.
	 */
	u32 budget;
	u32 deleted;		/* keys deleted by the current request */
	bool deleted_many;	/* the current request has made its one large deletion */
	const struct mvcc_range *to_count;	/* it was refused until this range is counted */
	u32 events;		/* written by this operation */
	u32 deletions;
	/* The oldest comes first. They are too large to clear each time, so they end the struct. */
	struct mvcc_deletion deletion[MVCC_DELETIONS];
};

/* Does the rule PBFT_SINCE_@rule apply to this operation? */
#define mvcc_has(m, rule)	pbft_has_rule((m)->version, rule)

/* Return the history position at which a read sees all writes so far. */
static inline struct mvcc_pos mvcc_present(const struct mvcc *m)
{
	return m->next.index ? m->next : (struct mvcc_pos){ m->revision + 1, 0 };
}

/* Does the lease clock sleep? It may then be up to PBFT_SLEEP_MAX behind. */
static inline bool mvcc_clock_sleeps(const struct mvcc *m)
{
	return mvcc_has(m, SLEEPING_CLOCK) && m->meta.phase % 2;
}

/* From cluster version 4 on, no result has the revision of the snapshot that was restored. */
static inline bool mvcc_must_jump(const struct mvcc *m)
{
	return mvcc_has(m, RESTORE_JUMP) && m->restored != m->meta.restored;
}

/* The costs that count against a request's work limit. One unit of work is about 50 ns. */
#define MVCC_STEP	1	/* cost of stepping to the next record */
#define MVCC_SEEK	8	/* cost of looking up a record */
#define MVCC_WRITE	32	/* cost of writing an event */
#define MVCC_SMALL_WORK	512	/* work units of a request once the budget is spent */
#define MVCC_PAGE_WORK	16384	/* work units that an operation may spend on scanning */
#define MVCC_RARE_BYTES	64	/* so many bytes of mvcc_store_rare() cost one unit */
#define MVCC_DELETE	(MVCC_SEEK + MVCC_WRITE)	/* cost of finding and deleting a key */

/* Return what the write of a key of @len bytes costs beyond MVCC_WRITE. */
static inline u32 mvcc_key_work(size_t len)
{
	return len > PBFT_MVCC_KEY_MAX ? len / 8 : 0;
}

/* ---- records (record.c) ------------------------------------------------------------ */

struct mvcc_key {
	u8 b[PBFT_STATE_KEY_MAX];
	u32 len;
};

/* mvcc_key() starts a record's key in @k, and the other three append to it. All return @k. */
struct mvcc_key *mvcc_key(struct mvcc_key *k, enum mvcc_record type);
struct mvcc_key *mvcc_key_number(struct mvcc_key *k, u64 number, u32 size);
struct mvcc_key *mvcc_key_bytes(struct mvcc_key *k, struct pbft_slice bytes);
struct mvcc_key *mvcc_key_pos(struct mvcc_key *k, enum mvcc_record type, struct mvcc_pos pos);
/* Decode the big-endian number of @size bytes at @offset in a record's key. */
u64 mvcc_number_at(const MDB_val *key, u32 offset, u32 size);

/* Read the record with the key @k. Return 0, -ENOENT or a fatal -errno. */
int mvcc_load(struct mvcc *m, const struct mvcc_key *k, MDB_val *value);
int mvcc_store(struct mvcc *m, const struct mvcc_key *k, const void *value, u32 len);
/* Delete the record with the key @k. A missing record is not an error. */
int mvcc_erase(struct mvcc *m, const struct mvcc_key *k);
/* For a record that rarely exists. Its change invalidates no cached read. */
int mvcc_load_rare(struct mvcc *m, const struct mvcc_key *k, struct mvcc_reader *r);
int mvcc_store_rare(struct mvcc *m, const struct mvcc_key *k, const struct pbft_kv_writer *w);
/* Like mvcc_load() and mvcc_store(), for a record of @count numbers. */
int mvcc_load_numbers(struct mvcc *m, const struct mvcc_key *k, u64 *number, u32 count);
int mvcc_store_numbers(struct mvcc *m, const struct mvcc_key *k, const u64 *number, u32 count);
void mvcc_decode_numbers(const MDB_val *value, u64 *number, u32 count);
/*
 * Iterate over the records whose keys are at or after @k and begin with the first @prefix bytes of
 * @k. @k must stay valid during the iteration.
 */
int mvcc_scan(struct mvcc *m, struct pbft_pairs *p, const struct mvcc_key *k, u32 prefix);
/* Get the first record that mvcc_scan() would return. Return 0, -ENOENT or a fatal -errno. */
int mvcc_first(struct mvcc *m, const struct mvcc_key *k, u32 prefix, MDB_val *key, MDB_val *value);
int mvcc_damaged(struct mvcc *m);

/* Prepare @m for reading the current keys. */
int mvcc_init(struct mvcc *m, struct pbft_op *op);
/*
 * mvcc_begin() also loads the metadata and the current revision for @op. mvcc_end() stores the
 * metadata if it has changed.
 */
int mvcc_begin(struct mvcc *m, struct pbft_op *op);
int mvcc_end(struct mvcc *m);
/* Refuse a request that would add @bytes to a full store. Deletions are never refused. */
int mvcc_check_space(struct mvcc *m, u64 bytes);
/* Return whether the store lacks room for a request of the largest size, or a quarter of itself. */
bool mvcc_is_full(const struct mvcc *m);

/* ---- limits on work (work.c) ----------------------------------------------------------- */

/* Has the current batch done much work, whichever keys it was for? */
bool mvcc_batch_is_full(const struct mvcc *m);
/* May the client run only small requests in the rest of this batch? */
bool mvcc_budget_is_spent(const struct mvcc *m);
/* Set the work limit for a new request, or for a LIST of the plain key-value store. */
void mvcc_begin_request(struct mvcc *m);
void mvcc_begin_list(struct mvcc *m);
/* Call this before doing @work units. It refuses the request if they exceed its limit. */
int mvcc_charge_work(struct mvcc *m, u32 work);
/* The same, for work that is free in a batch before cluster version 3. */
int mvcc_charge_v3(struct mvcc *m, u32 work);
/* Must a deletion that takes @work units leave its events to later ticks? */
bool mvcc_is_large_deletion(const struct mvcc *m, u64 work);
/* Has a tick that has spent @work units on such events done its share? */
bool mvcc_tick_has_written(u64 work);

/* Count @work that has a bound of its own, and so is never refused. */
static inline void mvcc_count_work(struct mvcc *m, u64 work)
{
	pbft_op_budget(m->op)->work += work;
}

/* The callback batch_growth() of struct pbft_service_ops. */
u64 mvcc_batch_growth(u32 size);

/* ---- versions of keys (history.c) ------------------------------------------------------ */

struct mvcc_version {
	struct mvcc_pos pos;	/* history position of the event that wrote this version */
	/* The key's create revision and version number; both are 0 if the key does not exist. */
	u64 create, version;
	u64 lease;
	u64 depth;		/* length of the key's history up to this version; 0 if none */
	u32 vlen;
};

struct mvcc_event {
	struct mvcc_version v;
	u64 batch;
	/*
	 * Positions of the key's previous event, and of an older one that lets a search skip ahead.
	 * Revision 0 means that there is none.
	 */
	struct mvcc_pos prev, jump;
	struct pbft_slice key;
	/* The first MVCC_PIECE bytes of the value, or none if a long key leaves no room for them. */
	struct pbft_slice piece;
	struct pbft_slice author;	/* encoded; empty before cluster version 7 */
	MDB_val record;		/* what this was decoded from */
};

#define MVCC_METADATA_SIZE	36
#define MVCC_EVENT_MAX \
	(MVCC_METADATA_SIZE + 8 + 2 * 12 + 4 + PBFT_MVCC_KEY_MAX + MVCC_PIECE + MVCC_AUTHOR_MAX)

struct mvcc_key *mvcc_event_key(struct mvcc_key *k, struct mvcc_pos pos, bool in_sequence);
u32 mvcc_inline_bytes(struct pbft_slice key, u32 vlen);
void mvcc_encode_head(struct pbft_kv_writer *w, const struct mvcc_version *v);
void mvcc_encode_event(struct pbft_kv_writer *w, const struct mvcc_event *e);
int mvcc_decode_head(struct mvcc *m, const MDB_val *value, struct mvcc_version *v);
int mvcc_decode_event(struct mvcc *m, const MDB_val *key, const MDB_val *value,
		      struct mvcc_event *e);
/*
 * Read the event at @pos, the first event at or after @pos, or one piece of an event's value. Each
 * returns 0, -ENOENT or a fatal -errno.
 */
int mvcc_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e);
int mvcc_event_from(struct mvcc *m, struct mvcc_pos pos, struct mvcc_event *e);
int mvcc_piece(struct mvcc *m, struct mvcc_pos pos, u32 piece, struct pbft_slice *out);
/*
 * Pass the events from *@at to @until to @fn, which adds its cost to *@work, and advance *@at. If
 * @fn returns 1, the walk ends before that event.
 */
typedef int mvcc_event_fn(struct mvcc *m, const struct mvcc_event *e, u32 *work, void *arg);
int mvcc_walk_events(struct mvcc *m, struct mvcc_pos *at, struct mvcc_pos until, mvcc_event_fn *fn,
		     void *arg);
/* Like mvcc_event(), and set @k to the key of its record. */
int mvcc_find_event(struct mvcc *m, struct mvcc_pos pos, struct mvcc_key *k, struct mvcc_event *e);
/* Given the newest version of a key in *@v, set *@v to the version at history position @at. */
int mvcc_rewind(struct mvcc *m, struct mvcc_version *v, struct mvcc_pos at);
/* Get the piece at @offset in the value of @v, which must exist. */
int mvcc_piece_at(struct mvcc *m, const struct mvcc_version *v, u32 offset, struct pbft_slice *out);
int mvcc_write_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_kv_writer *w);
int mvcc_compare_value(struct mvcc *m, const struct mvcc_version *v, struct pbft_slice value,
		       int *order);
/*
 * Add the event that replaces @old, the newest version of @key. A NULL @value deletes the key.
 * Neither @key nor @value may point into the state.
 */
int mvcc_append(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		const struct pbft_slice *value, u64 lease);
/* Like mvcc_append(), for the next event of @d. */
int mvcc_append_deferred(struct mvcc *m, struct mvcc_deletion *d, struct pbft_slice key,
			 const struct mvcc_version *old);
/* Complete the current revision. Do nothing if no event was appended since the last call. */
void mvcc_commit(struct mvcc *m);
/* Add a revision whose only event has the empty key, which no client sees. */
int mvcc_add_empty_revision(struct mvcc *m);
/* Return the current revision. It includes writes that still await mvcc_commit(). */
u64 mvcc_revision(const struct mvcc *m);
/*
 * A cluster that is restored from a snapshot skips the revisions that the original cluster may have
 * used after that snapshot. If @revision is one of them, return PBFT_MVCC_COMPACTED and set
 * *@resume to the revision at which the history continues.
 */
int mvcc_check_skipped(struct mvcc *m, u64 revision, u64 *resume);

/* ---- authors (log.c) and the ledger (ledger.c, seal.c) ---------------------------------- */

/* Encode the author of the present operation in @buf, which holds MVCC_AUTHOR_MAX bytes. */
struct pbft_slice mvcc_author(const struct mvcc *m, u8 *buf);
/* Return the position before which all events have been written. */
struct mvcc_pos mvcc_complete_until(const struct mvcc *m);
/* Record that the client has compacted the history to @revision. */
int mvcc_ledger_compacted(struct mvcc *m, u64 revision);
/* Erase up to *@budget obsolete records of the ledger, and subtract their number. */
int mvcc_ledger_purge(struct mvcc *m, u32 *budget);

/* ---- recognizing another history (witness.c) ------------------------------------------- */

/* The fingerprint is 0 if the history lacks @revision. Return 0 or -errno. */
int mvcc_fingerprint(struct mvcc *m, u64 revision, u64 *fingerprint);
/* Return PBFT_MVCC_COMPACTED if @revision has another fingerprint than the client has @seen. */
int mvcc_check_witness(struct mvcc *m, u64 revision, u64 seen);

/* ---- the newest version of each key (heads.c) ----------------------------------------- */

#define MVCC_LEVELS	9	/* the longest key is split into this many parts */

bool mvcc_has_link(struct pbft_slice key, u32 level);
struct mvcc_key *mvcc_head_key(struct mvcc_key *k, struct mvcc_pos node, u32 level,
			       struct pbft_slice key);
/* Get the newest stored version of @key. mvcc_exists() tells whether it is still current. */
int mvcc_head(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v);
/* Replace the head @old of @key by @v, which is encoded in @record. */
int mvcc_store_head(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		    const struct mvcc_version *v, struct pbft_slice record);
/* Remove the head of the deleted key @key, which may point into the state. */
int mvcc_erase_head(struct mvcc *m, struct pbft_slice key);
/* Refuse @range if its client may have truncated a bound, and that would select other keys. */
int mvcc_check_truncation(struct mvcc *m, const struct mvcc_range *range);

/* Iterates over the heads of a range. */
struct mvcc_walk {
	/* That of the deleted keys comes second. */
	struct mvcc_index {
		struct pbft_pairs pairs;
		struct mvcc_key from;
		MDB_val key, value;
		bool fetched;	/* these two are the next record, or else @key is empty */
	} index[2];
	bool history;		/* it uses both */
	struct mvcc_range range;
	bool ended;
	u32 work;		/* what the last step has cost */
	u32 level;
	struct mvcc_pos node[MVCC_LEVELS];
	u8 key[PBFT_MVCC_LONG_KEY_MAX];
};

/* The first finds all keys that exist, and maybe deleted ones. The second finds all of both. */
int mvcc_walk_start(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range);
int mvcc_walk_history(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_range *range);
/* Return 1 with a key and its newest version, 0 at the end, or -errno. */
int mvcc_walk_next(struct mvcc *m, struct mvcc_walk *w, struct pbft_slice *key,
		   struct mvcc_version *v);
void mvcc_walk_end(struct mvcc_walk *w);

/* ---- deletions (delete.c, census.c, large_deletion.c) -------------------------------------- */

/* Delete the keys of @range, and add their number to m->deleted. */
int mvcc_delete_range(struct mvcc *m, const struct mvcc_range *range);

/* Count some more keys of @range, unless another range is being counted. */
int mvcc_census_advance(struct mvcc *m, const struct mvcc_range *range);
/*
 * End the count of @range: set *@keys, and move the range's start towards the first of them, with its
 * bytes in @buf. Return -ENOENT if the range is not being counted, and MVCC_BUSY if it is too early.
 */
int mvcc_census_take(struct mvcc *m, struct mvcc_range *range, u8 *buf, u64 *keys);
/* Call this when @key has been created or deleted. */
int mvcc_census_note(struct mvcc *m, struct pbft_slice key, bool created);
int mvcc_census_expire(struct mvcc *m);
int mvcc_census_drop(struct mvcc *m);

static inline bool mvcc_is_deleting(const struct mvcc *m)
{
	return m->deletions;
}

/* Can another large deletion begin? */
static inline bool mvcc_may_defer(const struct mvcc *m)
{
	return m->deletions < (mvcc_has(m, DELETION_QUEUE) ? MVCC_DELETIONS : 1);
}

/*
 * Return the large deletion that has deleted @key, whose head is @v, without having written the event
 * yet, or NULL. Of several that match, that is the oldest.
 */
static inline struct mvcc_deletion *mvcc_covering(struct mvcc *m, struct pbft_slice key,
						  const struct mvcc_version *v)
{
	for (struct mvcc_deletion *d = m->deletion; v->version && d < m->deletion + m->deletions; d++)
		if (mvcc_before(v->pos, d->start) &&
		    (d->lease ? v->lease == d->lease : mvcc_contains(&d->range, key)))
			return d;
	return NULL;
}

static inline bool mvcc_exists(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v)
{
	return v->version && !mvcc_covering(m, key, v);
}

int mvcc_deletion_load(struct mvcc *m);
/*
 * Delete the @count keys of @range, or if @lease is not 0, those of that lease. The first of them is
 * @first. For a lease, @first may be the empty key, and @count is then an upper bound that includes it.
 * Call this only if mvcc_may_defer().
 */
int mvcc_deletion_begin(struct mvcc *m, const struct mvcc_range *range, u64 lease, u32 count,
			struct pbft_slice first);
/* Write one tick's share of the remaining events. */
int mvcc_deletion_continue(struct mvcc *m);
/* Like mvcc_head(), before a write of @key. If the key is covered, write its deletion first. */
int mvcc_head_to_write(struct mvcc *m, struct pbft_slice key, struct mvcc_version *v);

/* Return a copy of @key in @buf, which holds MVCC_BOUND_MAX bytes. */
static inline struct pbft_slice mvcc_keep(u8 *buf, struct pbft_slice key)
{
	return (struct pbft_slice){ memmove(buf, key.data, key.len), key.len };
}

/* Move @key to @buf, and return the key that follows it. */
static inline struct pbft_slice mvcc_step_past(struct pbft_slice *key, u8 *buf)
{
	*key = mvcc_keep(buf, *key);
	buf[key->len] = 0;
	return (struct pbft_slice){ buf, key->len + 1 };
}

/* ---- ranges (range.c) ----------------------------------------------------------------- */

/* Begin a read of the history before @pos, whose result never changes. */
int mvcc_check_reached(struct mvcc *m, struct mvcc_pos pos);

#define MVCC_VERSION_SIZE	48	/* bytes of an encoded version, without its key and value */

/* Encode a version of @key up to its value's bytes. */
void mvcc_put_version(struct pbft_kv_writer *w, struct pbft_slice key, const struct mvcc_version *v,
		      bool with_value);
/*
 * Append a version of @key to the result. Without @with_value, the client has to fetch the value
 * with a separate request.
 */
int mvcc_write_version(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v,
		       bool with_value);

struct mvcc_query {
	struct mvcc_range range;
	struct mvcc_pos at;
	u32 flags;
	u32 limit;		/* maximum number of keys to list; 0: no limit */
	/*
	 * The request names no revision, so the walk may skip the index of deleted keys. A request
	 * that names one never skips it, so that its work is equal at replicas that are further on.
	 */
	bool present;
	struct mvcc_selection selection;	/* with MVCC_SELECT */
};

/* Start a walk over at least the keys that exist at the position of @q. */
int mvcc_query_start(struct mvcc *m, struct mvcc_walk *w, const struct mvcc_query *q);
/*
 * Charge the last step of @w to m->budget, and rewind its version @v to @at. Return 1 if @key
 * exists there, 0 if not, or -errno.
 */
int mvcc_version_at(struct mvcc *m, const struct mvcc_walk *w, struct mvcc_pos at,
		    struct pbft_slice key, struct mvcc_version *v);

/* Append as many keys of the query @q as fit to the result, leaving @reserve bytes free. */
int mvcc_write_page(struct mvcc *m, const struct mvcc_query *q, size_t reserve);

/* ---- filters and order (select.c) ------------------------------------------------------- */

/*
 * A page that must be the same at all replicas ends after so many keys. That is before the end of
 * the budget, which later writes use up differently at each replica.
 */
#define MVCC_STEADY_KEYS	(MVCC_PAGE_WORK * 3 / 4)

/* The place of a key in the order of a selection. The lower one comes first. */
struct mvcc_rank {
	u64 value;
	u32 ordinal;		/* so many keys of the page precede it */
};

/* Find the rank of the last key within the limit of @q, among the keys that one page covers. */
int mvcc_find_cutoff(struct mvcc *m, const struct mvcc_query *q, struct mvcc_rank *cutoff);
bool mvcc_is_selected(const struct mvcc_query *q, struct mvcc_rank cutoff, struct pbft_slice key,
		      const struct mvcc_version *v, u32 ordinal);

/* ---- transactions (parse.c, txn.c) ------------------------------------------------------- */

#define MVCC_COMPARE	0	/* mvcc_entry.type of a comparison in a transaction */

/*
 * One parsed request or comparison in struct mvcc_requests. The entry of a transaction (TXN) is
 * followed there by its comparisons, its success branch and its failure branch.
 */
struct mvcc_entry {
	u8 type, flags, field, relation;
	bool succeeded;
	u16 success, failure;	/* for a TXN, the indexes at which its two branches begin */
	u16 end;		/* index of the entry after this one and those nested in it */
	u32 limit;
	/* Revision of a RANGE, lease of a PUT, or operand of a comparison. */
	u64 number;
	struct mvcc_range range;
	struct pbft_slice value;	/* of a RANGE, its encoded selection */
	/* For a top-level request, the first part of it that the client's role does not allow. */
	const struct mvcc_entry *denied;
};

static inline bool mvcc_is_write(const struct mvcc_entry *e)
{
	return e->type == PBFT_MVCC_PUT || e->type == PBFT_MVCC_DELETE;
}

struct mvcc_requests {
	struct mvcc_entry entry[PBFT_MVCC_LONG_ENTRIES_MAX];
	u32 count, key_max;
	u32 version;		/* the cluster version by which the request is parsed */
	u32 path;		/* the most requests that one execution runs */
	u32 denied;		/* how many top-level requests have such a part */
};

int mvcc_parse(const struct mvcc *m, struct mvcc_requests *rq, struct mvcc_reader *r);
/*
 * Refuse the transaction at @index if one execution of it could put a key twice, or both put and
 * delete it.
 */
int mvcc_check_duplicates(struct mvcc *m, const struct mvcc_requests *rq, u32 index);
/* Check the lease and the limits, then store @value under @key, whose newest version is @old. */
int mvcc_put_key(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *old,
		 struct pbft_slice value, u64 lease);

/* ---- the client's role (access.c) ------------------------------------------------------ */

static inline bool mvcc_may_key(const struct mvcc *m, enum pbft_access access, struct pbft_slice key)
{
	return !m->op->role || pbft_role_allows_key(m->op->role, access, key.data, key.len);
}

bool mvcc_may(const struct mvcc *m, enum pbft_access access, const struct mvcc_range *r);
/* Refuse the request with the text of pbft_role_refusal(). @key may be NULL. */
int mvcc_deny(struct mvcc *m, enum pbft_access access, const char *what, const struct pbft_slice *key);
int mvcc_check_range(struct mvcc *m, enum pbft_access access, const struct mvcc_range *r);
/* Refuse a client that may write no key at all. */
int mvcc_check_writer(struct mvcc *m);
/* The first sets the fields denied in @rq, and the second then judges a top-level request. */
void mvcc_find_denied(const struct mvcc *m, struct mvcc_requests *rq);
int mvcc_check_request(struct mvcc *m, const struct mvcc_entry *e);

/* ---- the module's read cache (cache.c) ----------------------------------------------- */

/* Offer the current position in the history, and the current revision. */
void mvcc_offer_stamp(const struct mvcc *m);
/*
 * Do the work of mvcc_begin() if the operation is an unordered RANGE of one key. That needs only
 * the revision, which the stamp has. Return false for any other operation, or without a stamp.
 */
bool mvcc_begin_from_stamp(struct mvcc *m);
/* Offer the finished result of a read whose only request is @e. */
void mvcc_offer_range(struct mvcc *m, const struct mvcc_entry *e);
/* Offer a RANGE of @key, whose head has just been set to @v. A NULL @value means deleted. */
void mvcc_offer_write(struct mvcc *m, struct pbft_slice key, const struct mvcc_version *v,
		      const struct pbft_slice *value);

/* ---- leases (lease.c) and compaction (compact.c) ------------------------------------------- */

/* Check that @lease exists and has room for one more key. */
int mvcc_lease_check(struct mvcc *m, u64 lease);
/* Move @key from lease @from to lease @to. A lease id of 0 means no lease. */
int mvcc_lease_move(struct mvcc *m, struct pbft_slice key, u64 from, u64 to);
/* Compact the history to @revision, which is at most the current one. */
void mvcc_compact(struct mvcc *m, u64 revision);
/* Background work for expiry and compaction. Each call does a bounded part of what is due. */
int mvcc_expire_leases(struct mvcc *m);
int mvcc_expire_uploads(struct mvcc *m);
void mvcc_release(struct mvcc *m);
int mvcc_compact_full_store(struct mvcc *m);
int mvcc_purge(struct mvcc *m, u32 events);
/*
 * Purge compacted events in proportion to what the operation has written since revision @before, so
 * that purging keeps pace with writing.
 */
int mvcc_purge_after(struct mvcc *m, u64 before);
bool mvcc_has_history_to_purge(const struct mvcc *m);

/* ---- operations ---------------------------------------------------------------------------- */

/* Decode the fields of the operation from @r, execute it, and append its result. */
typedef int mvcc_handler(struct mvcc *m, struct mvcc_reader *r);

struct mvcc_operation {
	mvcc_handler *run;
	/*
	 * Which roles reach the handler. It must then check each key and lease that it touches, and
	 * selftests/mvcc/test-isolation.c fails until it has a layout with which to try that.
	 */
	enum {
		MVCC_FOR_NO_ROLE,	/* only clients without a role; it is always ordered */
		MVCC_FOR_WRITERS,	/* roles with some write permission; it is always ordered */
		MVCC_FOR_READERS,	/* all roles; it may be answered without being ordered */
	} access;
	enum {
		MVCC_COST_FIXED,	/* the size of the operation bounds its work */
		MVCC_COST_PAGE,		/* it stops scanning when m->budget is used up */
		MVCC_COST_CHARGED,	/* it may also call mvcc_charge_work(), which can refuse it */
	} cost;
	u32 since;	/* before this cluster version, the operation is MALFORMED */
};

#define MVCC_OPCODES	32
extern const struct mvcc_operation mvcc_operations[MVCC_OPCODES];

mvcc_handler mvcc_op_requests, mvcc_op_upload, mvcc_op_commit, mvcc_op_page, mvcc_op_value,
	     mvcc_op_events, mvcc_op_compact, mvcc_op_grant, mvcc_op_renew, mvcc_op_revoke,
	     mvcc_op_lease, mvcc_op_leases, mvcc_op_status, mvcc_op_values, mvcc_op_watch,
	     mvcc_op_log, mvcc_op_seal, mvcc_op_entries, mvcc_op_receipt;

int mvcc_execute(const struct pbft_service_ops *s, struct pbft_op *op);
/* Execute an operation of the plain key-value store (kv.c). Return 0 or -errno. */
int mvcc_kv_execute(struct pbft_op *op);
/* The callbacks needs_ticks() and tick() of struct pbft_service_ops (clock.c). */
int mvcc_needs_ticks(struct pbft_store *st);
int mvcc_tick(struct pbft_op *op, const struct pbft_tick *tick);

#endif /* PBFT_SERVICES_MVCC_MVCC_H */
