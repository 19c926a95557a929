// SPDX-License-Identifier: GPL-2.0
/* Reads that wait for a change: see waiters.h. */
#include <stdlib.h>

#include "lib/util/clock.h"
#include "service.h"
#include "waiters.h"

/*
 * Maximum number of reads that may wait, which bounds their memory. Further ones are answered at
 * once.
 */
#define WAITERS_MAX	4096

void pbft_waiters_init(struct pbft_waiters *ws, struct pbft_store *st)
{
	*ws = (struct pbft_waiters){ .st = st };
	INIT_LIST_HEAD(&ws->keys);
	INIT_LIST_HEAD(&ws->batch);
	INIT_LIST_HEAD(&ws->woken);
	if (st)
		st->apply->waiters = ws;
}

void pbft_waiters_clear(struct pbft_waiters *ws)
{
	struct pbft_waiter *w;

	while ((w = pbft_waiters_take(ws, U64_MAX)))
		free(w);
}

void pbft_waiters_destroy(struct pbft_waiters *ws)
{
	pbft_waiters_clear(ws);
	if (ws->st)
		ws->st->apply->waiters = NULL;
}

/* ---- adding a read that waits --------------------------------------------- */

static void set_bound(struct pbft_leaf_key *bound, const void *key, u32 len)
{
	bound->len = min_t(u32, len, sizeof(bound->b));
	memcpy(bound->b, key, bound->len);
}

void pbft_op_wait(struct pbft_op *op, const void *low, u32 llen, const void *high, u32 hlen)
{
	struct pbft_waiters *ws = op->st->apply->waiters;

	if (!op->read || !ws)
		return;
	ws->wanted.kind = PBFT_WAIT_KEYS;
	set_bound(&ws->wanted.low, low, llen);
	set_bound(&ws->wanted.high, high, hlen);
}

void pbft_op_wait_for_batch(struct pbft_op *op)
{
	if (op->read && op->st->apply->waiters)
		op->st->apply->waiters->wanted.kind = PBFT_WAIT_BATCH;
}

static void insert(struct list_head *list, struct pbft_waiter *w)
{
	struct list_head *after = list->prev;

	while (after != list && list_entry(after, struct pbft_waiter, node)->until > w->until)
		after = after->prev;
	list_add(&w->node, after);
}

static void dequeue(struct pbft_waiters *ws, struct pbft_waiter *w)
{
	if (w->range.kind == PBFT_WAIT_KEYS && !w->woken)
		pbft_interval_remove(&ws->ranges, &w->keys);
	list_del(&w->node);
}

static void wake(struct pbft_waiters *ws, struct pbft_waiter *w)
{
	dequeue(ws, w);
	w->woken = true;
	list_add_tail(&w->node, &ws->woken);
}

static void wake_list(struct pbft_waiters *ws, struct list_head *list)
{
	while (!list_empty(list))
		wake(ws, list_first_entry(list, struct pbft_waiter, node));
}

static void wake_after_batch(struct pbft_waiters *ws)
{
	if (ws->st && ws->seq != ws->st->head.seq) {
		ws->seq = ws->st->head.seq;
		wake_list(ws, &ws->batch);
	}
}

static struct pbft_waiter *copy_read(const struct pbft_read *read,
				     const struct pbft_read_answer *ans)
{
	const u32 len = ans->res ? ans->res->len : 0;
	struct pbft_waiter *w = malloc(sizeof(*w) + read->op_len + len);

	if (!w)
		return NULL;
	w->read = *read;
	w->read.op = memcpy(w->bytes, read->op, read->op_len);
	w->answer = *ans;
	w->woken = false;
	if (ans->res) {
		w->result = *ans->res;
		w->result.data = memcpy(w->bytes + read->op_len, ans->res->data, len);
		w->answer.res = &w->result;
	}
	return w;
}

bool pbft_waiters_add(struct pbft_waiters *ws, const struct pbft_read *read,
		      const struct pbft_read_answer *ans, u64 until, u64 timeout)
{
	const u32 kind = ws->wanted.kind;
	struct pbft_waiter *w;
	u64 now;

	if (kind == PBFT_WAIT_NONE || ws->count == WAITERS_MAX)
		return false;
	now = now_ns();
	w = !until || now < until ? copy_read(read, ans) : NULL;
	if (!w)
		return false;
	w->until = until ?: now + timeout;
	w->range = ws->wanted;
	w->keys.low = (struct pbft_bound){ w->range.low.b, w->range.low.len };
	w->keys.high = (struct pbft_bound){ w->range.high.b, w->range.high.len };
	wake_after_batch(ws);
	if (kind == PBFT_WAIT_KEYS)
		pbft_interval_insert(&ws->ranges, &w->keys);
	insert(kind == PBFT_WAIT_KEYS ? &ws->keys : &ws->batch, w);
	ws->count++;
	return true;
}

/* ---- waking reads after a change or a timeout ----------------------------- */

void pbft_waiters_changed(struct pbft_waiters *ws, const void *key, u32 klen)
{
	struct pbft_interval *range;

	while (ws && (range = pbft_interval_find(ws->ranges, key, klen)))
		wake(ws, container_of(range, struct pbft_waiter, keys));
}

void pbft_waiters_wake_all(struct pbft_waiters *ws)
{
	wake_list(ws, &ws->keys);
	wake_list(ws, &ws->batch);
}

static u64 first_deadline(const struct list_head *list)
{
	return list_empty(list) ? U64_MAX : list_first_entry(list, struct pbft_waiter, node)->until;
}

u64 pbft_waiters_deadline(const struct pbft_waiters *ws)
{
	if (!list_empty(&ws->woken) || (!list_empty(&ws->batch) && ws->seq != ws->st->head.seq))
		return 0;
	return min(first_deadline(&ws->keys), first_deadline(&ws->batch));
}

struct pbft_waiter *pbft_waiters_take(struct pbft_waiters *ws, u64 now)
{
	struct list_head *list = &ws->woken;
	struct pbft_waiter *w;

	wake_after_batch(ws);
	if (list_empty(list))
		list = first_deadline(&ws->keys) < first_deadline(&ws->batch) ? &ws->keys : &ws->batch;
	if (list_empty(list) || (list != &ws->woken && first_deadline(list) > now))
		return NULL;
	w = list_first_entry(list, struct pbft_waiter, node);
	dequeue(ws, w);
	ws->count--;
	return w;
}
