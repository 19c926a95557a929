// SPDX-License-Identifier: GPL-2.0
/*
 * Collects read results that the daemon gives to the kernel module's read cache. There are two
 * kinds of entry. After a write, an entry holds the result that a read of the written key would
 * get, so that even the first read is a cache hit. After a READ that carries several operations,
 * there is an entry for each operation's result. The service may also offer a result that contains
 * the stamp, which is then sent along, and again after each batch.
 *
 * An entry for a written key becomes stale when a key with the same hash (invalidation tag) is
 * written later. Every write calls pbft_recent_changed(), which removes such an entry. So it is
 * safe for a service to supply entries for only some of its writes.
 */
#include "recent.h"
#include "waiters.h"

#define HEADER	sizeof(struct pbft_nl_entry)

_Static_assert(PBFT_ENTRIES_MAX < U16_MAX, "offer_of holds offsets");
_Static_assert(PBFT_RULES_MAX / sizeof("assign 1 r") < U16_MAX, "each role has a scope of its own");

int pbft_offers_enable(struct pbft_store *st, bool enable)
{
	const int err = enable ? pbft_recent_start(st) : 0;

	if (st->apply->recent)
		st->apply->recent->offering = enable;
	return err;
}

/* Return how many bytes are left for the operation and result of the next read cache entry. */
static u32 entry_space(const struct pbft_offers *o)
{
	const u32 left = sizeof(o->bytes) - o->len;

	return left > HEADER ? min_t(u32, left - HEADER, PBFT_CACHE_ENTRY_MAX) : 0;
}

/* Write the header @e of a cache entry whose operation and result are already in o->bytes. */
static void add(struct pbft_offers *o, const struct pbft_nl_entry *e)
{
	memcpy(o->bytes + o->len, e, HEADER);
	o->len += HEADER + e->op_len + e->result_len;
}

/* Only clients with the same role as that of @op may get the entry @e. */
static void set_client(struct pbft_nl_entry *e, const struct pbft_op *op)
{
	e->client = op->client;
	if (!op->role)
		return;
	e->status |= PBFT_ENTRY_SCOPED;
	e->scope = op->role->number;
}

/* ---- results that contain the stamp --------------------------------------- */

/* An open client's operation may still be rolled back, which would leave a wrong stamp. */
void pbft_offer_stamp(const struct pbft_op *op, u64 first, u64 second)
{
	struct pbft_recent *r = op->st->apply->recent;

	if (!r || op->open_key)
		return;
	r->stamp[0] = cpu_to_le64(first);
	r->stamp[1] = cpu_to_le64(second);
	r->has_stamp = true;
}

bool pbft_read_stamp(struct pbft_op *op, u64 *second)
{
	const struct pbft_recent *r = op->st->apply->recent;

	if (!r->has_stamp)
		return false;
	op->since = max(op->since, pbft_recent_any(op->st));
	*second = le64_to_cpu(r->stamp[1]);
	return true;
}

static void add_stamp(const struct pbft_recent *r, struct pbft_offers *o)
{
	const struct pbft_nl_entry e = {
		.since = r->changed[PBFT_RECENT_ANY], .result_len = sizeof(r->stamp),
		.topic = { PBFT_RECENT_ANY }, .topics = 1, .status = PBFT_ENTRY_STAMP,
	};

	if (!r->offering || !r->has_stamp || entry_space(o) < sizeof(r->stamp))
		return;
	memcpy(o->bytes + o->len + HEADER, r->stamp, sizeof(r->stamp));
	add(o, &e);
}

/* Add the entry @e for the read @op to @o, if it fits. */
static void add_read(struct pbft_offers *o, const struct pbft_op *op, struct pbft_nl_entry *e)
{
	if (op->len + op->result.len > entry_space(o))
		return;
	set_client(e, op);
	e->op_len = op->len;
	e->result_len = op->result.len;
	memcpy(o->bytes + o->len + HEADER, op->data, op->len);
	memcpy(o->bytes + o->len + HEADER + op->len, op->result.out, op->result.len);
	add(o, e);
}

void pbft_offer_stamped_read(const struct pbft_op *op, const void *key, u32 klen, u16 first,
			     u16 second)
{
	struct pbft_recent *r = op->st->apply->recent;
	struct pbft_nl_entry e = {
		.topics = 1, .status = op->status | PBFT_ENTRY_STAMPED, .stamp_at = { first, second },
	};

	if (!r->offering)
		return;
	e.topic[0] = pbft_key_tag(op->st, key, klen);
	e.since = r->changed[e.topic[0]];
	__set_bit(e.topic[0], r->wanted);
	if (!r->stamp_offered)
		add_stamp(r, &r->of_read);
	r->stamp_offered = true;
	r->op_offered = true;
	add_read(&r->of_read, op, &e);
}

/* ---- cache entries for keys that a batch writes --------------------------- */

/*
 * Begin a read cache entry for the key that @op has just written.
 *
 * Skip writes by unregistered (open) clients, because these clients cannot send the unordered reads
 * that the cache answers. Also, their operation may still be refused and rolled back after the
 * write, which would leave a wrong entry.
 */
bool pbft_offer_write_begin(const struct pbft_op *op, struct pbft_kv_writer *w)
{
	struct pbft_recent *r = op->st->apply->recent;

	if (!r || !r->offering || op->open_key || !entry_space(&r->of_writes))
		return false;
	*w = (struct pbft_kv_writer){
		r->of_writes.bytes + r->of_writes.len + HEADER, entry_space(&r->of_writes), 0,
	};
	return true;
}

bool pbft_offer_stamped_write_begin(const struct pbft_op *op, struct pbft_kv_writer *w)
{
	const struct pbft_recent *r = op->st->apply->recent;

	return r && test_bit(r->last_tag, r->wanted) && pbft_offer_write_begin(op, w);
}

/* Complete @e, which has only its status and the stamp's offsets, and add it. */
static void add_write(const struct pbft_op *op, const struct pbft_kv_writer *w, u32 op_len,
		      struct pbft_nl_entry *e)
{
	struct pbft_recent *r = op->st->apply->recent;

	e->since = r->changed[r->last_tag];
	set_client(e, op);
	e->op_len = op_len;
	e->result_len = w->len - op_len;
	e->topic[0] = r->last_tag;
	e->topics = 1;
	r->offer_of[r->last_tag] = 1 + r->of_writes.len;
	add(&r->of_writes, e);
}

void pbft_offer_write_end(const struct pbft_op *op, const struct pbft_kv_writer *w, u32 op_len)
{
	add_write(op, w, op_len, &(struct pbft_nl_entry){ .status = PBFT_ST_OK });
}

void pbft_offer_stamped_write_end(const struct pbft_op *op, const struct pbft_kv_writer *w,
				  u32 op_len, u16 first, u16 second)
{
	struct pbft_nl_entry e = {
		.status = PBFT_ST_OK | PBFT_ENTRY_STAMPED, .stamp_at = { first, second },
	};

	add_write(op, w, op_len, &e);
}

void pbft_offer_no_writes(const struct pbft_op *op)
{
	if (op->st->apply->recent)
		op->st->apply->recent->offers_void = true;
}

/* Remove the cache entries that a later write has made stale. Return the bytes that remain. */
static u32 compact_entries(struct pbft_recent *r)
{
	u8 *bytes = r->of_writes.bytes;
	struct pbft_nl_entry e;
	u32 len = 0, size;

	for (u32 at = 0; at < r->of_writes.len; at += size) {
		memcpy(&e, bytes + at, HEADER);
		size = HEADER + e.op_len + e.result_len;
		if (r->offer_of[e.topic[0]] != 1 + at)
			continue;
		if (len != at)
			memmove(bytes + len, bytes + at, size);
		len += size;
	}
	return len;
}

/*
 * Return no cache entries once the epoch's last batch is known. The replica must answer no reads
 * after that batch. But the cache would keep answering from these entries, because no later write
 * would invalidate them.
 */
struct pbft_entries pbft_offered_writes(struct pbft_store *st, u64 seq)
{
	struct pbft_recent *r = st->apply->recent;
	struct pbft_entries entries = { 0 };

	if (!r || seq != st->head.seq)
		return entries;
	if (r->seq == seq && !r->offers_void && !pbft_apply_epoch_end(st)) {
		r->of_writes.len = compact_entries(r);
		add_stamp(r, &r->of_writes);
		entries = (struct pbft_entries){ r->of_writes.bytes, r->of_writes.len };
	}
	r->of_writes.len = 0;
	r->offers_void = false;
	return entries;
}

/* ---- cache entries for a READ that carries several operations ------------- */

/*
 * Could @op be a long poll, a read that waits for new data? Yes if @op has asked to wait. Also
 * assume so if op->immutable is set, because the mvcc service sets that flag when it polls for a
 * watch. Long polls must not be cached, because the cache would answer them at once and their
 * clients would spin.
 */
static bool may_wait(const struct pbft_op *op)
{
	const struct pbft_waiters *ws = op->st->apply->waiters;

	return op->immutable || (ws && ws->wanted.kind != PBFT_WAIT_NONE);
}

void pbft_offer_read(const struct pbft_op *op)
{
	struct pbft_recent *r = op->st->apply->recent;
	struct pbft_nl_entry e = {
		.since = op->since, .topics = r->read_tags.count, .status = op->status,
	};
	const bool offered = r->op_offered;

	r->op_offered = false;
	r->read_tags.count = 0;		/* reset the invalidation tags for the next operation */
	if (!r->offering || offered || !e.topics || !op->len || op->order || may_wait(op))
		return;
	memcpy(e.topic, r->read_tag_buf, e.topics * sizeof(*e.topic));
	add_read(&r->of_read, op, &e);
}

struct pbft_entries pbft_offered_read(const struct pbft_store *st)
{
	const struct pbft_offers *o = &st->apply->recent->of_read;

	return (struct pbft_entries){ o->bytes, pbft_apply_epoch_end(st) ? 0 : o->len };
}
