// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the output-commit queue. No output is released before the PERSISTs that it depends on, only
 * SENDs are dropped when the queue is full, and outputs for an application that has unbound do not
 * reach the next application.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/journal/output_commit.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;
static struct pbft_output_queue g;
static u64 persists;	/* number of PERSIST outputs queued so far */

static void start(void)
{
	peers_start(&p, true);
	if (pbft_output_queue_init(&g, p.core))
		abort();
	persists = 0;
}

static void stop(void)
{
	pbft_output_queue_exit(&g);
	peers_stop(&p);
}

/*
 * Queue an output that waits for all PERSISTs so far. The tests use @view only as a label to
 * identify it. All outputs but EVENTs get a buffer of @len bytes.
 */
static bool put_long(u8 type, u64 view, u32 len, bool again)
{
	struct pbft_out out = { .type = type, .view = view, .again = again };

	persists += type == PBFT_OUT_PERSIST;
	out.after = persists;
	if (type != PBFT_OUT_EVENT) {
		out.buf = pbft_buf_alloc(len);
		out.buf->len = len;
		memset(out.buf->data, 0, len);
	}
	return pbft_output_queue_put(&g, &out);
}

static bool put(u8 type, u64 view)
{
	return put_long(type, view, sizeof(struct pbft_hdr), false);
}

/* Take the next output that the queue releases. Return its view, or 0 if there is none. */
static u64 next(void)
{
	struct pbft_out out;

	if (!pbft_output_queue_next(&g, &out))
		return 0;
	pbft_out_release(&out);
	return out.view;
}

/* Act as the journal writer: take up to @max PERSISTs from the queue, and drop their references. */
static u32 take(u32 max, u64 *upto)
{
	struct pbft_out outs[8];
	u32 n = pbft_output_queue_take(&g, outs, max, upto), i;

	for (i = 0; i < n; i++)
		pbft_out_release(&outs[i]);
	return n;
}

static void test_order(void)
{
	u64 upto;

	start();
	ok(pbft_output_queue_empty(&g) && pbft_output_queue_open(&g) && !pbft_output_queue_waits(&g) && !next(),
	   "a new queue is empty");
	put(PBFT_OUT_SEND, 1);
	put(PBFT_OUT_PERSIST, 2);
	put(PBFT_OUT_SEND, 3);
	put(PBFT_OUT_PERSIST, 4);
	put(PBFT_OUT_PERSIST, 5);
	put(PBFT_OUT_EVENT, 6);
	ok(next() == 1 && !next(),
	   "an output queued before a PERSIST is released, and the PERSIST is held");
	ok(pbft_output_queue_waits(&g) && take(2, &upto) == 2,
	   "the journal writer takes two of three PERSISTs");
	ok(!next(), "nothing is released while the PERSISTs are being written");
	pbft_output_queue_durable(&g, upto);
	ok(next() == 2 && next() == 3 && next() == 4 && !next(),
	   "durable PERSISTs are released with the SEND that waited for the first");
	ok(take(2, &upto) == 1 && !pbft_output_queue_waits(&g),
	   "the journal writer takes the third PERSIST");
	pbft_output_queue_durable(&g, upto);
	pbft_output_queue_durable(&g, upto - 3);
	ok(next() == 5 && next() == 6 && !next() && pbft_output_queue_empty(&g),
	   "all outputs are released, even after an outdated durability report");
	stop();
}

/*
 * Return whether the queue must hold back an output that depends on the first @after PERSISTs. If
 * so, also queue that output.
 */
static bool holds(u8 type, u64 view, u32 client, u64 after)
{
	struct pbft_out out = { .type = type, .view = view, .client = client, .after = after };

	if (pbft_output_queue_may_skip(&g, &out))
		return false;
	if (type == PBFT_OUT_SEND)
		out.buf = pbft_buf_alloc(8);
	pbft_output_queue_put(&g, &out);
	return true;
}

/* An output that depends on only some pending records does not wait for all of them. */
static void test_after(void)
{
	u64 upto;

	start();
	put(PBFT_OUT_PERSIST, 1);
	take(8, &upto);
	put(PBFT_OUT_PERSIST, 2);
	ok(!holds(PBFT_OUT_SEND, 3, 0, 0) && !holds(PBFT_OUT_APPLY, 3, 0, 0),
	   "an output that depends on no record bypasses the queue");
	ok(holds(PBFT_OUT_SEND, 3, 0, 1) && holds(PBFT_OUT_EVENT, 4, 7, 2) &&
	   holds(PBFT_OUT_APPLY, 5, 0, 1), "an output that depends on a pending record is held");
	ok(holds(PBFT_OUT_APPLY, 6, 0, 0) && !holds(PBFT_OUT_SEND, 7, 100, 0),
	   "an APPLY waits behind earlier APPLYs, but a message to a client does not");
	holds(PBFT_OUT_SEND, 7, 100, 1);
	holds(PBFT_OUT_APPLY, 8, 0, 2);
	ok(!next(), "nothing is released before the first record is durable");
	pbft_output_queue_durable(&g, upto);
	ok(next() == 1 && next() == 5 && next() == 6 && next() == 7 && !next(),
	   "APPLYs and client messages overtake a later PERSIST, but replica messages do not");
	take(8, &upto);
	pbft_output_queue_durable(&g, upto);
	ok(next() == 2 && next() == 3 && next() == 4 && next() == 8 && !next() &&
	   pbft_output_queue_empty(&g), "the remaining outputs are released in order");
	stop();
}

/*
 * Fill the queue while no journal record becomes durable. The queue must first apply back-pressure,
 * then drop SENDs, and only then fail.
 */
static void test_room(void)
{
	u64 view = 0, upto, lossy;
	bool open = true, good;

	start();
	for (good = true; good && g.cap - (g.tail - g.head) >= g.cap / 8 * 3; ) {
		open &= pbft_output_queue_open(&g) == (g.tail - g.head <= g.cap / 2);
		good = put(PBFT_OUT_PERSIST, ++view);
	}
	ok(good && open && !pbft_output_queue_open(&g), "a half-full queue applies back-pressure");
	lossy = g.tail;
	ok(put(PBFT_OUT_SEND, 1) && g.tail == lossy,
	   "a SEND is dropped when the queue is nearly full");
	while (g.tail - g.head < g.cap)
		good &= put(PBFT_OUT_PERSIST, ++view);
	ok(good, "a PERSIST is accepted until the queue is full");
	ok(put(PBFT_OUT_SEND, 1) && !put(PBFT_OUT_PERSIST, 1) && !put(PBFT_OUT_APPLY, 1),
	   "a full queue drops a SEND and fails for a PERSIST or an APPLY");
	ok(!next(), "a full queue releases nothing while no record is durable");
	while (take(8, &upto) == 8)
		pbft_output_queue_durable(&g, upto);
	pbft_output_queue_durable(&g, upto);
	for (lossy = 1; next() == lossy; )
		lossy++;
	ok(lossy == view + 1 && pbft_output_queue_empty(&g),
	   "all %llu accepted PERSISTs are released in order",
	   (unsigned long long)view);
	put(PBFT_OUT_PERSIST, 7);
	put(PBFT_OUT_APPLY, 8);
	stop();		/* must free the outputs that are still queued */
}

/*
 * Half a window of maximum-size batches must trigger back-pressure, even if the queue has free
 * entries.
 */
static void test_bytes(void)
{
	u32 i, size;
	u64 upto;

	start();
	size = pbft_batch_limit(&p.cfg);
	for (i = 0; i < 2 * p.cfg.l; i++)
		put_long(PBFT_OUT_PERSIST, 1, size, true);
	put_long(PBFT_OUT_SEND, 1, size, false);
	for (i = 0; pbft_output_queue_open(&g) && i < p.cfg.l; i++)
		put_long(PBFT_OUT_PERSIST, 1, size, false);
	ok(i == p.cfg.l / 2 + 1,
	   "half a window of batches, not counting compacted records, applies back-pressure");
	take(8, &upto);
	pbft_output_queue_durable(&g, upto);
	while (next())
		;
	ok(!pbft_output_queue_open(&g),
	   "back-pressure remains when only compacted records have become durable");
	take(8, &upto);
	pbft_output_queue_durable(&g, upto);
	while (next())
		;
	ok(pbft_output_queue_open(&g) && pbft_output_queue_empty(&g),
	   "back-pressure ends when all batches have been released");
	stop();
}

/* Make the core propose a batch, and return that batch. The caller must drop the reference. */
static struct pbft_batch *some_batch(void)
{
	struct pbft_batch *found = NULL;
	struct pbft_out out;

	p.keep = true;
	peers_request(&p, PEERS_CLIENT, 1, 8);
	while (pbft_ready(p.core, &out, 1)) {
		if (out.type == PBFT_OUT_PERSIST && out.batch && !found)
			found = pbft_batch_get(out.batch);
		pbft_out_release(&out);
	}
	if (!found)
		abort();
	return found;
}

static void test_unbind(void)
{
	static const u8 types[] = {
		PBFT_OUT_APPLY, PBFT_OUT_PERSIST, PBFT_OUT_SNAPSHOT, PBFT_OUT_SEND,
		PBFT_OUT_FETCH_STATE, PBFT_OUT_EVENT, PBFT_OUT_DISCARD, PBFT_OUT_APPLY,
	};
	struct pbft_out apply = { .type = PBFT_OUT_APPLY, .view = 9 }, out;
	struct pbft_buf *held = pbft_buf_alloc(8);
	u64 upto;
	u32 i;

	start();
	apply.batch = some_batch();
	apply.buf = pbft_buf_get(held);
	pbft_output_queue_put(&g, &apply);
	for (i = 0; i < ARRAY_SIZE(types); i++)
		put(types[i], 10 + i);
	pbft_output_queue_unbind(&g);
	ok(refcount_read(&held->refs) == 1,
	   "unbinding the application frees the outputs that are queued for it");
	pbft_buf_put(held);
	ok(!next(), "a PERSIST that is not durable still blocks the queue after an unbind");
	ok(take(8, &upto) == 1, "the journal writer takes only the PERSIST after an unbind");
	pbft_output_queue_durable(&g, upto);
	ok(pbft_output_queue_next(&g, &out) && out.type == PBFT_OUT_PERSIST && out.view == 11,
	   "a queued PERSIST survives an unbind");
	pbft_out_release(&out);
	ok(pbft_output_queue_next(&g, &out) && out.type == PBFT_OUT_SEND && out.view == 13,
	   "a queued SEND survives an unbind");
	pbft_out_release(&out);
	ok(next() == 15, "a queued EVENT survives an unbind");
	put(PBFT_OUT_APPLY, 20);
	ok(next() == 20 && !next() && pbft_output_queue_empty(&g),
	   "an APPLY for the next application is released");
	stop();
}

/*
 * The queue is destroyed after the journal writer has taken a record. The writer's references must
 * stay valid.
 */
static void test_taken(void)
{
	struct pbft_out persist = { .type = PBFT_OUT_PERSIST, .view = 1 }, taken;
	u64 upto;

	start();
	persist.batch = some_batch();
	persist.buf = pbft_buf_alloc(8);
	pbft_output_queue_put(&g, &persist);
	ok(!persist.batch && !persist.buf, "the queue takes over the references");
	ok(pbft_output_queue_take(&g, &taken, 1, &upto) == 1 && taken.batch && taken.buf,
	   "the journal writer gets its own references");
	pbft_output_queue_exit(&g);
	ok(refcount_read(&taken.buf->refs) == 1 && pbft_batch_count(taken.batch) == 1,
	   "the journal writer's references outlive the queue");
	pbft_out_release(&taken);
	stop();
}

static void test_memory(void)
{
	peers_start(&p, true);
	alloc_fail(1);
	ok(pbft_output_queue_init(&g, p.core) == -ENOMEM,
	   "creating the queue without memory returns ENOMEM");
	alloc_fail(0);
	stop();
}

/*
 * A vote depends only on record 1, which is being flushed. But it is queued behind record 2, the
 * vote's own record, which arrived after the flush began. The queue must request a second flush, or
 * the vote would never be sent.
 */
static void test_behind_own_record(void)
{
	struct pbft_out own = {
		.type = PBFT_OUT_PERSIST, .code = PBFT_REC_PRE_PREPARED, .view = 2, .after = 2,
	};
	u64 upto;

	start();
	put(PBFT_OUT_PERSIST, 1);
	take(8, &upto);
	pbft_output_queue_put(&g, &own);
	ok(!pbft_output_queue_waits(&g) && holds(PBFT_OUT_SEND, 3, 0, 1), "a vote waits for a flush under way");
	pbft_output_queue_durable(&g, upto);
	ok(next() == 1 && pbft_output_queue_waits(&g),
	   "the queue requests a flush of the record that is ahead of a waiting vote");
	take(8, &upto);
	pbft_output_queue_durable(&g, upto);
	ok(next() == 2 && next() == 3, "the vote is released after the second flush");
	stop();
}

int main(void)
{
	test_order();
	test_after();
	test_behind_own_record();
	test_room();
	test_bytes();
	test_unbind();
	test_taken();
	test_memory();
	return done_testing();
}
