// SPDX-License-Identifier: GPL-2.0
/*
 * Cache of read-only results, valid as of the last batch that the daemon reported as executed.
 *
 * Each result has tags, which stand for the parts of the state that it depends on. Invalidating a
 * tag frees nothing. It stores the current tick of a logical clock for the tag, which makes older
 * entries with that tag stale. They are freed when a lookup finds them, or when their space is
 * needed.
 *
 * The daemon may deny access to a client that is still registered in the core. So the cache serves
 * a client only if it holds a special entry for that client, a permit. A client gets its permit
 * when the daemon returns a cacheable answer to it, or names the client in a result that the daemon
 * offers for caching in advance (PBFT_A_ENTRIES). Only a permit from an offered result also covers
 * packed READs (several operations in one), because only a daemon that offers results supports
 * packing.
 *
 * Each permit and each result has a scope (PBFT_ENTRY_SCOPED), and a client gets only the results
 * of its permit's scope. The daemon thus keeps clients with different permissions apart.
 *
 * The offered results are mostly values that were just written. Until they are read they may fill
 * only half of the cache, so that a stream of writes does not evict the results that are in use.
 *
 * An offered result may contain the stamp (PBFT_ENTRY_STAMP), which is an entry with its own tags.
 * A lookup needs both to be valid, and copies the current stamp into the result.
 */
#include "read_cache.h"
#include "core/base/packed.h"

#define BUCKETS		32768
/*
 * Size of changed[], which is indexed by tag % TAGS. A tag identifies a part of the state on which
 * a cached result depends.
 */
#define TAGS		32768

struct entry {
	struct entry *next, **link;	/* links in its hash bucket */
	struct list_head by_use;
	u64 added;			/* the cache's logical clock (tick) when this was added */
	u64 since;
	struct pbft_result res;
	struct pbft_digest digest;
	/*
	 * If not 0, this is a client's id. The entry then holds no result, but permits the cache to
	 * answer that client's READs.
	 */
	u32 permit;
	u32 op_len;
	u16 scope;
	u8 tags;
	/* The daemon cached this result in advance, and no client has read it yet. */
	bool unread;
	/* If @permit is set: the cache may answer that client's multi-operation READs too. */
	bool unpacks;
	bool digested;			/* @digest is valid; it is computed on the first hit */
	bool stamped;			/* the result has the stamp's words at @stamp_at */
	u16 stamp_at[2];
	u16 tag[PBFT_TOPICS_MAX];
	u8 bytes[];			/* the operation, followed by its result */
};

struct pbft_cache {
	u64 seq;
	u64 tick;
	/*
	 * The time, by the logical clock @tick, at which the whole cache was last invalidated, and
	 * at which each tag was.
	 */
	u64 all_changed, changed[TAGS];
	u32 bytes, unread_bytes;
	struct list_head by_use;	/* least recently used first */
	/* results that the daemon cached in advance and no client has read yet, oldest first */
	struct list_head unread;
	struct pbft_siphash_key secret;
	struct entry *bucket[BUCKETS];
	struct entry *stamp;		/* a bucket with at most one entry */
	struct pbft_result packed;	/* result of the last multi-operation READ */
	u8 packed_bytes[PBFT_OP_MAX];
};

/* ---- entries --------------------------------------------------------------------------- */

_Static_assert(sizeof(struct entry) + PBFT_CACHE_ENTRY_MAX <= 4096, "an entry needs one page at most");

/*
 * Return the bytes that an entry counts against the cache's size. This is an upper bound on the
 * allocator's rounded-up size.
 */
static u32 size_of(u32 op_len, u32 result_len)
{
	u32 size = 128;

	while (size < sizeof(struct entry) + op_len + result_len)
		size *= 2;
	return size;
}

static void set_unread(struct pbft_cache *c, struct entry *e, bool unread)
{
	if (e->unread != unread)
		c->unread_bytes += (unread ? 1 : -1) * size_of(e->op_len, e->res.len);
	e->unread = unread;
}

static void drop(struct pbft_cache *c, struct entry *e)
{
	set_unread(c, e, false);
	*e->link = e->next;
	if (e->next)
		e->next->link = e->link;
	list_del(&e->by_use);
	c->bytes -= size_of(e->op_len, e->res.len);
	kfree(e);
}

static void evict(struct pbft_cache *c)
{
	bool unread = c->unread_bytes > PBFT_CACHE_BYTES / 2 || list_empty(&c->by_use);

	drop(c, list_first_entry(unread ? &c->unread : &c->by_use, struct entry, by_use));
}

/* Add an entry, with only its lengths and creation time set. Return NULL if out of memory. */
static struct entry *add(struct pbft_cache *c, struct entry **bucket, u32 op_len, u32 result_len)
{
	const u32 size = size_of(op_len, result_len);
	struct entry *e;

	while (c->bytes + size > PBFT_CACHE_BYTES)
		evict(c);
	e = kmalloc(size, GFP_ATOMIC | __GFP_NOWARN);
	if (!e)
		return NULL;
	*e = (struct entry){
		.next = *bucket, .link = bucket, .added = c->tick, .op_len = op_len,
		.res.len = result_len,
	};
	if (e->next)
		e->next->link = &e->next;
	*bucket = e;
	list_add_tail(&e->by_use, &c->by_use);
	c->bytes += size;
	return e;
}

static bool is_valid(const struct pbft_cache *c, const struct entry *e)
{
	u32 i;

	for (i = 0; i < e->tags; i++)
		if (c->changed[e->tag[i] % TAGS] > e->added)
			return false;
	return c->all_changed <= e->added;
}

/* Mark @e as recently used and return it, or drop it and return NULL if it is stale. */
static struct entry *use(struct pbft_cache *c, struct entry *e)
{
	if (!is_valid(c, e)) {
		drop(c, e);
		return NULL;
	}
	set_unread(c, e, false);
	list_move_tail(&e->by_use, &c->by_use);
	return e;
}

static struct entry **permit_bucket(struct pbft_cache *c, u32 client)
{
	return &c->bucket[client % BUCKETS];
}

static struct entry *find_permit(struct pbft_cache *c, u32 client)
{
	struct entry *e = *permit_bucket(c, client);

	while (e && e->permit != client)
		e = e->next;
	return e ? use(c, e) : NULL;
}

static struct entry **result_bucket(struct pbft_cache *c, const struct pbft_read *read, u16 scope)
{
	u8 hash[PBFT_SIPHASH_LEN];

	pbft_siphash(&c->secret, read->op, read->op_len, hash);
	return &c->bucket[((hash[0] | hash[1] << 8) + scope) % BUCKETS];
}

static struct entry *result_in(struct pbft_cache *c, struct entry *e, const struct pbft_read *read,
			       u16 scope)
{
	while (e && (e->permit || e->scope != scope || e->op_len != read->op_len ||
		     memcmp(e->bytes, read->op, e->op_len)))
		e = e->next;
	return e ? use(c, e) : NULL;
}

/* ---- updates from the daemon ---------------------------------------------- */

void pbft_cache_invalidate(struct pbft_cache *c)
{
	if (c)
		c->all_changed = ++c->tick;
}

/*
 * Advance the cache to batch @seq, and invalidate the results that depend on the tags in @changed.
 * If @seq is not the next batch, invalidate everything. That happens after the daemon has undone a
 * tentative batch: it reports the same @seq again, and @changed does not cover the changes that
 * were undone.
 */
void pbft_cache_advance(struct pbft_cache *c, u64 seq, const struct pbft_tags *changed)
{
	u32 i;

	if (!c)
		return;
	if (!changed || seq != c->seq + 1)
		pbft_cache_invalidate(c);
	c->tick++;
	for (i = 0; changed && i < changed->count; i++)
		c->changed[changed->tag[i] % TAGS] = c->tick;
	c->seq = seq;
}

static bool is_cacheable(const struct pbft_read *read)
{
	return !read->owed && read->client >= PBFT_CLIENT_ID_MIN && read->op_len;
}

static bool can_insert(const struct pbft_read *read, const struct pbft_result *res, u32 tags)
{
	return is_cacheable(read) && (u64)read->op_len + res->len <= PBFT_CACHE_ENTRY_MAX &&
	       tags <= PBFT_TOPICS_MAX;
}

static void grant_permit(struct pbft_cache *c, u32 client, u16 scope, bool unpacks)
{
	struct entry *e = find_permit(c, client) ?: add(c, permit_bucket(c, client), 0, 0);

	if (!e)
		return;
	e->permit = client;
	e->scope = scope;
	e->unpacks |= unpacks;
}

static struct entry *add_result(struct pbft_cache *c, struct entry **bucket,
				const struct pbft_read *read, const struct pbft_result *res,
				u64 since, const struct pbft_tags *tags)
{
	struct entry *e = add(c, bucket, read->op_len, res->len);

	if (!e)
		return NULL;
	e->since = since;
	e->res.status = res->status;
	e->res.data = e->bytes + e->op_len;
	e->tags = tags->count;
	memcpy(e->tag, tags->tag, e->tags * sizeof(e->tag[0]));
	memcpy(e->bytes, read->op, e->op_len);
	memcpy(e->bytes + e->op_len, res->data, e->res.len);
	return e;
}

/*
 * Cache @res for @read. Return the new entry, or NULL if it is cached already or memory is short.
 * A result that is @stamped replaces one that is not, because it stays valid for longer.
 */
static struct entry *insert_result(struct pbft_cache *c, const struct pbft_read *read,
				   const struct pbft_result *res, u64 since,
				   const struct pbft_tags *tags, u16 scope, bool stamped)
{
	struct entry **bucket = result_bucket(c, read, scope);
	struct entry *old = result_in(c, *bucket, read, scope), *e;

	if (old && (old->stamped || !stamped))
		return NULL;
	if (old)
		drop(c, old);
	e = add_result(c, bucket, read, res, since, tags);
	if (e)
		e->scope = scope;
	return e;
}

void pbft_cache_insert(struct pbft_cache *c, const struct pbft_read *read,
		       const struct pbft_read_answer *ans, const struct pbft_tags *tags)
{
	if (!c || ans->seq != c->seq || !ans->res || !can_insert(read, ans->res, tags->count))
		return;
	grant_permit(c, read->client, 0, false);
	insert_result(c, read, ans->res, ans->since, tags, 0, false);
}

static struct entry *current_stamp(struct pbft_cache *c)
{
	return c->stamp ? use(c, c->stamp) : NULL;
}

static bool has_room_for_stamp(const struct pbft_nl_entry *nl)
{
	return max(nl->stamp_at[0], nl->stamp_at[1]) + PBFT_STAMP_WORD <= nl->result_len;
}

static void fill(struct pbft_cache *c, const struct pbft_nl_entry *nl, const u8 *data)
{
	const struct pbft_read read = { .client = nl->client, .op = data, .op_len = nl->op_len };
	const struct pbft_tags tags = { nl->topic, nl->topics };
	const bool stamped = nl->status & PBFT_ENTRY_STAMPED;
	const u16 scope = nl->status & PBFT_ENTRY_SCOPED ? nl->scope : 0;
	const struct pbft_result res = {
		.status = nl->status & ~(PBFT_ENTRY_STAMPED | PBFT_ENTRY_SCOPED),
		.data = data + nl->op_len, .len = nl->result_len,
	};
	struct entry *e;

	if (nl->since > c->seq || tags.count > PBFT_TOPICS_MAX)
		return;
	if (nl->status == PBFT_ENTRY_STAMP && res.len == 2 * PBFT_STAMP_WORD && !read.op_len &&
	    !current_stamp(c))
		add_result(c, &c->stamp, &read, &res, nl->since, &tags);
	if (res.status > PBFT_ST_APP_ERROR || !can_insert(&read, &res, tags.count) ||
	    (stamped && !has_room_for_stamp(nl)))
		return;
	grant_permit(c, nl->client, scope, true);
	e = insert_result(c, &read, &res, nl->since, &tags, scope, stamped);
	if (!e)
		return;
	e->stamped = stamped;
	memcpy(e->stamp_at, nl->stamp_at, sizeof(e->stamp_at));
	set_unread(c, e, true);
	list_move_tail(&e->by_use, &c->unread);
}

void pbft_cache_fill(struct pbft_cache *c, u64 seq, const struct pbft_entries *entries)
{
	struct pbft_nl_entry nl;
	u32 at, size;

	if (!c || seq != c->seq)
		return;
	for (at = 0; entries->len - at >= sizeof(nl); at += size) {
		memcpy(&nl, entries->data + at, sizeof(nl));
		size = sizeof(nl) + nl.op_len + nl.result_len;
		if (size > entries->len - at)
			return;
		fill(c, &nl, entries->data + at + sizeof(nl));
	}
}

void pbft_cache_defer(const struct pbft_cache *c, struct pbft_cache_deferred *d)
{
	d->pending = c && (d->tags.tag || d->entries.len);
	d->tick = c ? c->tick : 0;
}

/*
 * A new entry counts as valid at the current tick, so it would survive an invalidation that has
 * come after its answer. The batch number does not show that: a recovery keeps it, and so does a
 * batch that is executed again after an undo.
 */
void pbft_cache_complete(struct pbft_cache *c, struct pbft_cache_deferred *d)
{
	const bool valid = d->pending && d->tick == c->tick;

	d->pending = false;
	if (!valid)
		return;
	if (d->tags.tag)
		pbft_cache_insert(c, &d->read, &d->ans, &d->tags);
	pbft_cache_fill(c, d->ans.seq, &d->entries);
}

/* ---- lookup --------------------------------------------------------------- */

/* Copy the current stamp into the result of @e. Return false if there is none. */
static bool update_stamp(struct pbft_cache *c, struct entry *e)
{
	const struct entry *stamp = current_stamp(c);
	u32 i;

	if (!stamp)
		return false;
	for (i = 0; i < ARRAY_SIZE(e->stamp_at); i++) {
		const u8 *word = stamp->bytes + i * PBFT_STAMP_WORD;
		u8 *at = e->bytes + e->op_len + e->stamp_at[i];

		if (memcmp(at, word, PBFT_STAMP_WORD))
			e->digested = false;
		memcpy(at, word, PBFT_STAMP_WORD);
	}
	e->since = max(e->since, stamp->since);
	return true;
}

static struct entry *find(struct pbft_cache *c, u16 scope, const void *op, u32 len)
{
	const struct pbft_read read = { .op = op, .op_len = len };
	struct entry *e = len <= PBFT_CACHE_ENTRY_MAX ?
			  result_in(c, *result_bucket(c, &read, scope), &read, scope) : NULL;

	return e && e->stamped && !update_stamp(c, e) ? NULL : e;
}

/*
 * Answer a READ that packs @count operations, if all are cached and their results fit into one
 * reply. The encoding must equal pbftd's, so that the replies of all replicas match.
 */
static bool find_packed(struct pbft_cache *c, const struct pbft_read *read, u16 scope, u32 count,
			struct pbft_read_answer *ans)
{
	const struct pbft_packed_op *o = pbft_packed_first(read->op);
	struct pbft_packed_writer w = { .out = c->packed_bytes };
	u64 since = 0;

	for (; count; count--, o = pbft_packed_next(o)) {
		const struct entry *e = find(c, scope, o->op, pbft_packed_op_len(o));

		if (!e || !pbft_packed_fits(&w, e->res.len, count - 1))
			return false;
		pbft_packed_add(&w, e->res.status, e->res.data, e->res.len);
		since = max(since, e->since);
	}
	c->packed = (struct pbft_result){ .status = PBFT_ST_OK, .data = w.out, .len = w.len };
	*ans = (struct pbft_read_answer){ .seq = c->seq, .since = since, .res = &c->packed };
	return true;
}

bool pbft_cache_find(struct pbft_cache *c, const struct pbft_read *read,
		     struct pbft_read_answer *ans)
{
	struct entry *e = c && is_cacheable(read) ? find_permit(c, read->client) : NULL;
	u32 count;

	if (!e)
		return false;
	count = e->unpacks ? pbft_packed_check(read->op, read->op_len) : 0;
	if (count)
		return find_packed(c, read, e->scope, count, ans);
	e = find(c, e->scope, read->op, read->op_len);
	if (!e)
		return false;
	if (!e->digested)
		pbft_result_digest(&e->digest, e->res.status, e->res.data, e->res.len);
	e->digested = true;
	*ans = (struct pbft_read_answer){
		.seq = c->seq, .since = e->since, .res = &e->res, .digest = &e->digest,
	};
	return true;
}

bool pbft_cache_answer(struct pbft_cache *c, struct pbft_core *core, u64 now,
		       const struct pbft_read *read)
{
	struct pbft_read_answer ans;

	return pbft_cache_find(c, read, &ans) && pbft_reads_from(core, ans.seq) &&
	       !pbft_read_done(core, now, read, &ans);
}

/* ---- setup and teardown --------------------------------------------------- */

struct pbft_cache *pbft_cache_new(const u8 secret[PBFT_SIPHASH_KEY_LEN])
{
	struct pbft_cache *c = kvzalloc(sizeof(*c), GFP_KERNEL_ACCOUNT);

	if (!c)
		return NULL;
	INIT_LIST_HEAD(&c->by_use);
	INIT_LIST_HEAD(&c->unread);
	pbft_siphash_key_set(&c->secret, secret);
	return c;
}

void pbft_cache_free(struct pbft_cache *c)
{
	while (c && c->bytes)
		evict(c);
	kvfree(c);
}
