// SPDX-License-Identifier: GPL-2.0
/*
 * Answers read-only requests. Each answer also names a batch after which its result has not
 * changed. A client can thus combine the answers of replicas that have executed different numbers
 * of batches.
 *
 * That batch comes from a table that maps each key hash to the last batch that wrote such a key.
 * The table is not part of the state and is created by the first read. When in doubt it reports a
 * later batch, never an earlier one.
 *
 * The same key hashes are the invalidation tags of the module's read cache.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "execute.h"
#include "recent.h"
#include "waiters.h"

#define ANY	PBFT_RECENT_ANY

/*
 * Hash a key to its invalidation tag. The hash is keyed, because an answer shows when a key with the
 * same tag was last written. A client could otherwise track keys that its role may not read.
 */
u16 pbft_key_tag(const struct pbft_store *st, const u8 *key, u32 len)
{
	return pbft_siphash64(&st->apply->tag_key, key, len) % ANY;
}

static void mark_all_written(struct pbft_recent *r, u64 seq)
{
	r->all_changed = true;
	r->all_changed_at = seq;
	r->has_stamp = false;
	for (u32 i = 0; i <= ANY; i++)
		r->changed[i] = seq;
}

/* Treat every key as changed in the last batch, because the state is new or was replaced. */
static void begin(struct pbft_store *st)
{
	struct pbft_recent *r = st->apply->recent;

	r->seq = st->head.seq;
	r->installs = st->installs;
	r->of_writes.len = 0;
	mark_all_written(r, r->seq);
}

int pbft_recent_start(struct pbft_store *st)
{
	if (st->apply->recent)
		return 0;
	st->apply->recent = calloc(1, sizeof(*st->apply->recent));
	if (!st->apply->recent)
		return pbft_store_no_memory(st, "reads");
	begin(st);
	return 0;
}

static void mark_written(struct pbft_recent *r, u16 tag, u64 seq)
{
	r->changed[tag] = seq;
	if (test_bit(tag, r->listed))
		return;
	if (r->writes == PBFT_CHANGED_MAX) {
		r->all_changed = true;
		return;
	}
	__set_bit(tag, r->listed);
	r->written[r->writes++] = tag;
}

/* Record that the current batch changes @key, which invalidates cached reads of it. */
void pbft_recent_changed(struct pbft_store *st, const void *key, u32 klen)
{
	struct pbft_recent *r = st->apply->recent;

	if (!r)
		return;
	mark_written(r, ANY, st->head.seq + 1);
	r->has_stamp = false;
	r->last_tag = pbft_key_tag(st, key, klen);
	r->offer_of[r->last_tag] = 0;
	mark_written(r, r->last_tag, st->head.seq + 1);
}

void pbft_recent_all_changed(struct pbft_store *st)
{
	if (!st->apply->recent)
		return;
	mark_all_written(st->apply->recent, st->head.seq + 1);
	st->apply->recent->offers_void = true;
}

const struct pbft_tags *pbft_recent_changes(struct pbft_store *st)
{
	struct pbft_recent *r = st->apply->recent;
	bool all;

	if (!r)
		return NULL;
	all = r->all_changed;
	r->changes = (struct pbft_tags){ r->written, r->writes };
	r->all_changed = false;
	while (r->writes)
		__clear_bit(r->written[--r->writes], r->listed);
	return all ? NULL : &r->changes;
}

void pbft_recent_batch(struct pbft_store *st)
{
	struct pbft_recent *r = st->apply->recent;

	if (r && (st->head.seq != r->seq + 1 || st->installs != r->installs))
		begin(st);
	else if (r)
		r->seq = st->head.seq;
}

/*
 * Record that the current read depends on the keys that hash to @tag. Return the last batch that
 * wrote such a key. If the read's list of tags is full, replace the last one with ANY, which stands
 * for all keys.
 */
static u64 mark_read(struct pbft_recent *r, u16 tag)
{
	if (r->read_tags.count < PBFT_TOPICS_MAX)
		r->read_tag_buf[r->read_tags.count++] = tag;
	else
		r->read_tag_buf[PBFT_TOPICS_MAX - 1] = ANY;
	return r->changed[tag];
}

u64 pbft_recent_key(const struct pbft_store *st, const void *key, u32 klen)
{
	return mark_read(st->apply->recent, pbft_key_tag(st, key, klen));
}

void pbft_recent_uncached(struct pbft_store *st)
{
	st->apply->recent->read_tags.count = 0;
}

u64 pbft_recent_any(const struct pbft_store *st)
{
	return mark_read(st->apply->recent, ANY);
}

int pbft_apply_read(struct pbft_store *st, const struct pbft_read *read,
		    struct pbft_result *res, u64 *from)
{
	int ret = pbft_recent_start(st);
	struct pbft_recent *r = st->apply->recent;

	if (ret)
		return ret;
	if (r->seq != st->head.seq || st->installs != r->installs)
		begin(st);
	r->read_tags = (struct pbft_tags){ .tag = r->read_tag_buf };
	r->of_read.len = 0;
	r->stamp_offered = false;
	r->op_offered = false;
	if (st->apply->waiters)
		st->apply->waiters->wanted.kind = PBFT_WAIT_NONE;
	st->apply->read_result.count = 0;
	st->apply->read_result.bytes.len = 0;
	st->err[0] = 0;
	ret = pbft_apply_execute_read(st, read, &st->apply->read_result, from);
	if (ret <= 0) {
		r->read_tags.count = 0;
		return pbft_store_explain(st, ret);
	}
	*res = (struct pbft_result){
		.status = st->apply->read_result.r[0].status,
		.len = st->apply->read_result.r[0].len,
		.data = st->apply->read_result.bytes.data,
	};
	if (read->op_len + res->len > PBFT_CACHE_ENTRY_MAX)
		r->read_tags.count = 0;
	return 1;
}

/*
 * Return the invalidation tags of the last read, or NULL if its result must not be cached. Nothing
 * is cached once the epoch's last batch is known. The replica must answer no reads after that
 * batch, but the cache would continue to, because no later write would invalidate the result.
 */
const struct pbft_tags *pbft_recent_read_tags(const struct pbft_store *st)
{
	const struct pbft_tags *tags = &st->apply->recent->read_tags;

	return tags->count && !pbft_apply_epoch_end(st) ? tags : NULL;
}
