// SPDX-License-Identifier: GPL-2.0
/* Reads that wait for a change: see waiters.h. */
#include <stdlib.h>

#include "lib/util/clock.h"
#include "service.h"
#include "waiters.h"

/* Reads beyond this number are answered at once, which bounds memory and the cost of a write. */
#define WAITERS_MAX	4096
/* Beyond this many comparisons in one batch, it is cheaper to execute all reads again. */
#define COMPARISONS_MAX	(1u << 20)

void pbft_waiters_init(struct pbft_waiters *ws, struct pbft_store *st)
{
	*ws = (struct pbft_waiters){ .st = st };
	INIT_LIST_HEAD(&ws->keys);
	INIT_LIST_HEAD(&ws->batch);
	INIT_LIST_HEAD(&ws->woken);
	if (st)
		st->waiters = ws;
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
		ws->st->waiters = NULL;
}

/* ---- beginning to wait --------------------------------------------------------------- */

static void set_bound(struct pbft_leaf_key *bound, const void *key, u32 len)
{
	bound->len = min_t(u32, len, sizeof(bound->b));
	bound->b[0] = 0;
	memcpy(bound->b, key, bound->len);
}

void pbft_op_wait(struct pbft_op *op, const void *low, u32 llen, const void *high, u32 hlen)
{
	struct pbft_waiters *ws = op->st->waiters;

	if (!op->read || !ws)
		return;
	ws->wanted.kind = PBFT_WAIT_KEYS;
	set_bound(&ws->wanted.low, low, llen);
	set_bound(&ws->wanted.high, high, hlen);
}

void pbft_op_wait_for_batch(struct pbft_op *op)
{
	if (op->read && op->st->waiters)
		op->st->waiters->wanted.kind = PBFT_WAIT_BATCH;
}

static void insert(struct list_head *list, struct pbft_waiter *w)
{
	struct list_head *after = list->prev;

	while (after != list && list_entry(after, struct pbft_waiter, node)->until > w->until)
		after = after->prev;
	list_add(&w->node, after);
}

static void wake(struct pbft_waiters *ws, struct pbft_waiter *w)
{
	w->woken = true;
	list_move_tail(&w->node, &ws->woken);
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
		      const struct pbft_read_answer *ans, u64 until, u64 patience)
{
	const u32 kind = ws->wanted.kind;
	struct pbft_waiter *w;
	u64 now;

	ws->wanted.kind = PBFT_WAIT_NONE;
	if (kind == PBFT_WAIT_NONE || ws->count == WAITERS_MAX)
		return false;
	now = now_ns();
	w = !until || now < until ? copy_read(read, ans) : NULL;
	if (!w)
		return false;
	w->until = until ?: now + patience;
	w->range = ws->wanted;
	wake_after_batch(ws);
	if (list_empty(&ws->keys))
		memset(ws->first_bytes, 0, sizeof(ws->first_bytes));
	for (u32 b = w->range.low.b[0]; kind == PBFT_WAIT_KEYS && b <= w->range.high.b[0]; b++)
		__set_bit(b, ws->first_bytes);
	insert(kind == PBFT_WAIT_KEYS ? &ws->keys : &ws->batch, w);
	ws->count++;
	return true;
}

/* ---- waking -------------------------------------------------------------------------- */

void pbft_waiters_changed(struct pbft_waiters *ws, const void *key, u32 klen)
{
	struct pbft_waiter *w, *next;

	if (!ws || !test_bit(*(const u8 *)key, ws->first_bytes))
		return;
	ws->compared = (ws->compared_in == ws->st->head.seq ? ws->compared : 0) + ws->count;
	ws->compared_in = ws->st->head.seq;
	if (ws->compared > COMPARISONS_MAX)
		wake_list(ws, &ws->keys);
	list_for_each_entry_safe(w, next, &ws->keys, node) {
		const struct pbft_wait_range *r = &w->range;

		if (pbft_key_cmp(key, klen, r->low.b, r->low.len) >= 0 &&
		    pbft_key_cmp(key, klen, r->high.b, r->high.len) < 0)
			wake(ws, w);
	}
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
	list_del(&w->node);
	ws->count--;
	return w;
}
