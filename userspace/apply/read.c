// SPDX-License-Identifier: GPL-2.0
/*
 * Answers read-only requests. Each answer includes the batch since which the result is unchanged,
 * so that clients can combine the answers of replicas that are at different batches.
 *
 * That batch comes from a table of the last change, indexed by key hash. The table is not part of
 * the state and is created by the first read. When in doubt it reports a later batch, never an
 * earlier one.
 *
 * The table's slots are also the invalidation tags of the module's read cache.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "recent.h"
#include "store/cache.h"

#define ANY	PBFT_RECENT_ANY

/* FNV-1a. Deliberate collisions only cause the affected reads to be ordered. */
static u16 place(const u8 *key, u32 len)
{
	u32 h = 2166136261u, i;

	for (i = 0; i < len; i++)
		h = (h ^ key[i]) * 16777619u;
	return (h ^ h >> 16) % ANY;
}

/* Reset the table, because the state is new or was replaced. */
static void begin(struct pbft_recent *r, u64 seq)
{
	u32 i;

	r->seq = seq;
	r->all_changed = true;
	r->of_writes.len = 0;
	for (i = 0; i <= ANY; i++)
		r->changed[i] = seq;
}

int pbft_recent_start(struct pbft_store *st)
{
	if (st->recent)
		return 0;
	st->recent = calloc(1, sizeof(*st->recent));
	if (!st->recent) {
		snprintf(st->err, sizeof(st->err), "out of memory for reads");
		return -ENOMEM;
	}
	begin(st->recent, st->head.seq);
	return 0;
}

static void write_to(struct pbft_recent *r, u16 topic, u64 seq)
{
	r->changed[topic] = seq;
	if (test_bit(topic, r->listed))
		return;
	if (r->writes == PBFT_CHANGED_MAX) {
		r->all_changed = true;
		return;
	}
	__set_bit(topic, r->listed);
	r->written[r->writes++] = topic;
}

/* Record that the current batch changes @key. */
void pbft_recent_changed(struct pbft_store *st, const void *key, u32 klen)
{
	struct pbft_recent *r = st->recent;

	if (!r)
		return;
	write_to(r, ANY, st->head.seq + 1);
	r->last_topic = place(key, klen);
	r->offer_of[r->last_topic] = 0;
	write_to(r, r->last_topic, st->head.seq + 1);
}

void pbft_recent_all_changed(struct pbft_store *st)
{
	if (!st->recent)
		return;
	st->recent->all_changed = true;
	st->recent->offers_void = true;
}

const struct pbft_topics *pbft_recent_changes(struct pbft_store *st)
{
	struct pbft_recent *r = st->recent;
	bool all;

	if (!r)
		return NULL;
	all = r->all_changed;
	r->changes = (struct pbft_topics){ r->written, r->writes };
	r->all_changed = false;
	while (r->writes)
		__clear_bit(r->written[--r->writes], r->listed);
	return all ? NULL : &r->changes;
}

void pbft_recent_batch(struct pbft_store *st)
{
	struct pbft_recent *r = st->recent;

	if (r && st->head.seq != r->seq + 1)
		begin(r, st->head.seq);
	else if (r)
		r->seq = st->head.seq;
}

/* If a read depends on too many tags, the last one becomes ANY. */
static u64 look_at(struct pbft_recent *r, u16 topic)
{
	if (r->looked_at.count < PBFT_TOPICS_MAX)
		r->looked[r->looked_at.count++] = topic;
	else
		r->looked[PBFT_TOPICS_MAX - 1] = ANY;
	return r->changed[topic];
}

u64 pbft_recent_key(const struct pbft_store *st, const void *key, u32 klen)
{
	return look_at(st->recent, place(key, klen));
}

void pbft_recent_uncached(struct pbft_store *st)
{
	st->recent->looked_at.count = 0;
}

u64 pbft_recent_any(const struct pbft_store *st)
{
	return look_at(st->recent, ANY);
}

int pbft_store_read(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_result *res, u64 *from)
{
	int ret = pbft_recent_start(st);
	struct pbft_recent *r = st->recent;

	if (ret)
		return ret;
	if (r->seq != st->head.seq)
		begin(r, st->head.seq);
	r->looked_at = (struct pbft_topics){ .topic = r->looked };
	r->of_read.len = 0;
	st->read_result.count = 0;
	st->read_result.len = 0;
	ret = pbft_wcache_bound(st) ?: pbft_store_peek(st, read, &st->read_result, from);
	if (ret <= 0) {
		r->looked_at.count = 0;
		return ret;
	}
	res->status = st->read_result.r[0].status;
	res->len = st->read_result.r[0].len;
	res->data = st->read_result.buf;
	if (read->op_len + res->len > PBFT_CACHE_ENTRY_MAX)
		r->looked_at.count = 0;
	return 1;
}

/* Do not cache once the epoch's end is known, because reads stop there without any key changing. */
const struct pbft_topics *pbft_recent_topics(const struct pbft_store *st)
{
	const struct pbft_topics *topics = &st->recent->looked_at;

	return topics->count && !pbft_store_end(st) ? topics : NULL;
}
