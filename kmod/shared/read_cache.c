// SPDX-License-Identifier: GPL-2.0
/*
 * Cache of read-only results, valid as of the last batch that the daemon reported as executed.
 *
 * Invalidation frees nothing. It stores the current tick of a logical clock for the tag, which
 * makes older entries with that tag stale. They are freed when a lookup finds them, or when their
 * space is needed.
 *
 * The daemon may refuse a client that the core still knows. So the cache serves a client only if it
 * has an entry of its own, called a pass. A client gets its pass when the daemon gives it a
 * cacheable answer.
 */
#include "read_cache.h"

#define BUCKETS		16384
#define TOPICS		8192	/* higher tags are folded onto these */

struct entry {
	struct entry *next, **link;	/* in its bucket */
	struct list_head by_use;
	u64 made;			/* tick at which it was added */
	u64 since;
	struct pbft_result res;
	struct pbft_digest digest;
	u32 pass;			/* the client whose pass this is; 0: it is a result */
	u32 op_len;
	u8 topics;
	bool digested;			/* computed on the first hit, since many entries get none */
	u16 topic[PBFT_TOPICS_MAX];
	u8 bytes[];			/* operation and result */
};

struct pbft_cache {
	u64 seq;
	u64 tick;
	u64 all_changed, changed[TOPICS];	/* ticks */
	u32 bytes;
	struct list_head by_use;	/* least recently used first */
	struct pbft_siphash_key secret;
	struct entry *bucket[BUCKETS];
};

/* ---- entries --------------------------------------------------------------------------- */

_Static_assert(sizeof(struct entry) + PBFT_CACHE_ENTRY_MAX <= 4096, "an entry needs one page at most");

/* The size to charge for an entry: an upper bound of what the allocator rounds it up to. */
static u32 size_of(u32 op_len, u32 result_len)
{
	u32 size = 128;

	while (size < sizeof(struct entry) + op_len + result_len)
		size *= 2;
	return size;
}

static void drop(struct pbft_cache *c, struct entry *e)
{
	*e->link = e->next;
	if (e->next)
		e->next->link = e->link;
	list_del(&e->by_use);
	c->bytes -= size_of(e->op_len, e->res.len);
	kfree(e);
}

/* An entry that is all zero but for its lengths and its age; NULL: no memory. */
static struct entry *add(struct pbft_cache *c, struct entry **bucket, u32 op_len, u32 result_len)
{
	const u32 size = size_of(op_len, result_len);
	struct entry *e;

	while (c->bytes + size > PBFT_CACHE_BYTES)
		drop(c, list_first_entry(&c->by_use, struct entry, by_use));
	e = kmalloc(size, GFP_ATOMIC | __GFP_NOWARN);
	if (!e)
		return NULL;
	*e = (struct entry){
		.next = *bucket, .link = bucket, .made = c->tick, .op_len = op_len,
		.res.len = result_len,
	};
	if (e->next)
		e->next->link = &e->next;
	*bucket = e;
	list_add_tail(&e->by_use, &c->by_use);
	c->bytes += size;
	return e;
}

static bool holds(const struct pbft_cache *c, const struct entry *e)
{
	u32 i;

	for (i = 0; i < e->topics; i++)
		if (c->changed[e->topic[i] % TOPICS] > e->made)
			return false;
	return c->all_changed <= e->made;
}

/* Mark @e as recently used and return it, or drop it and return NULL if it is stale. */
static struct entry *use(struct pbft_cache *c, struct entry *e)
{
	if (!holds(c, e)) {
		drop(c, e);
		return NULL;
	}
	list_move_tail(&e->by_use, &c->by_use);
	return e;
}

static struct entry **pass_bucket(struct pbft_cache *c, u32 client)
{
	return &c->bucket[client % BUCKETS];
}

static bool has_pass(struct pbft_cache *c, u32 client)
{
	struct entry *e = *pass_bucket(c, client);

	while (e && e->pass != client)
		e = e->next;
	return e && use(c, e);
}

static struct entry **result_bucket(struct pbft_cache *c, const struct pbft_read *read)
{
	u8 hash[PBFT_SIPHASH_LEN];

	pbft_siphash(&c->secret, read->op, read->op_len, hash);
	return &c->bucket[(hash[0] | hash[1] << 8) % BUCKETS];
}

static struct entry *result_in(struct pbft_cache *c, struct entry *e, const struct pbft_read *read)
{
	while (e && (e->pass || e->op_len != read->op_len || memcmp(e->bytes, read->op, e->op_len)))
		e = e->next;
	return e ? use(c, e) : NULL;
}

/* ---- updates from the daemon ---------------------------------------------- */

void pbft_cache_forget(struct pbft_cache *c)
{
	if (c)
		c->all_changed = ++c->tick;
}

/*
 * After an undo the same number is reported again, without the tags of the undone batch. So
 * invalidate everything unless @seq is the next batch.
 */
void pbft_cache_moved(struct pbft_cache *c, u64 seq, const struct pbft_topics *changed)
{
	u32 i;

	if (!c)
		return;
	if (!changed || seq != c->seq + 1)
		pbft_cache_forget(c);
	c->tick++;
	for (i = 0; changed && i < changed->count; i++)
		c->changed[changed->topic[i] % TOPICS] = c->tick;
	c->seq = seq;
}

static bool can_keep(const struct pbft_cache *c, const struct pbft_read *read)
{
	return c && !read->owed && read->client >= PBFT_CLIENT_ID_MIN && read->op_len &&
	       read->op_len <= PBFT_CACHE_ENTRY_MAX;
}

void pbft_cache_keep(struct pbft_cache *c, const struct pbft_read *read,
		     const struct pbft_read_answer *ans, const struct pbft_topics *topics)
{
	struct entry **bucket, *e;

	if (!can_keep(c, read) || ans->seq != c->seq || !ans->res ||
	    ans->res->len > PBFT_CACHE_ENTRY_MAX - read->op_len || topics->count > PBFT_TOPICS_MAX)
		return;
	if (!has_pass(c, read->client)) {
		e = add(c, pass_bucket(c, read->client), 0, 0);
		if (e)
			e->pass = read->client;
	}
	bucket = result_bucket(c, read);
	e = result_in(c, *bucket, read) ? NULL : add(c, bucket, read->op_len, ans->res->len);
	if (!e)
		return;
	e->since = ans->since;
	e->res.status = ans->res->status;
	e->res.data = e->bytes + e->op_len;
	e->topics = topics->count;
	memcpy(e->topic, topics->topic, e->topics * sizeof(e->topic[0]));
	memcpy(e->bytes, read->op, e->op_len);
	memcpy(e->bytes + e->op_len, ans->res->data, e->res.len);
}

/* ---- lookup --------------------------------------------------------------- */

bool pbft_cache_find(struct pbft_cache *c, const struct pbft_read *read,
		     struct pbft_read_answer *ans)
{
	struct entry *e;

	if (!can_keep(c, read) || !has_pass(c, read->client))
		return false;
	e = result_in(c, *result_bucket(c, read), read);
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

/* ---- setup and teardown --------------------------------------------------- */

struct pbft_cache *pbft_cache_new(const u8 secret[PBFT_SIPHASH_KEY_LEN])
{
	struct pbft_cache *c = kvzalloc(sizeof(*c), GFP_KERNEL_ACCOUNT);

	if (!c)
		return NULL;
	INIT_LIST_HEAD(&c->by_use);
	pbft_siphash_key_set(&c->secret, secret);
	return c;
}

void pbft_cache_free(struct pbft_cache *c)
{
	while (c && !list_empty(&c->by_use))
		drop(c, list_first_entry(&c->by_use, struct entry, by_use));
	kvfree(c);
}
