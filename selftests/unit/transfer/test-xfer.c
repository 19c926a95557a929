// SPDX-License-Identifier: GPL-2.0
/*
 * Tests state transfer between stores. Peers 1 to 3 serve one state, and peer 0 fetches all of it
 * or only the differences, also when a newer checkpoint becomes the target during the fetch.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../kvstore.h"
#include "lib/ops/kv.h"
#include "../tap.h"
#include "../xfer-net.h"

#define LARGE	1500	/* a value size at which a page needs several datagrams */

/* After a transfer, both stores must execute further batches identically, sessions included. */
static bool execute_identically(struct pbft_store *a, struct pbft_store *b)
{
	struct pbft_store_results ra = { 0 }, rb = { 0 };
	u64 seq = a->head.seq;
	bool same;
	u32 i;

	for (i = 1; i <= 10; i++)
		if (test_apply(a, seq + i, &ra) || test_apply(b, seq + i, &rb))
			return false;
	same = ra.count == rb.count && ra.bytes.len == rb.bytes.len &&
	       !memcmp(ra.bytes.data, rb.bytes.data, ra.bytes.len);
	for (i = 0; same && i < ra.count; i++)
		same = ra.r[i].status == rb.r[i].status;
	pbft_store_results_free(&ra);
	pbft_store_results_free(&rb);
	return same && !pbft_store_commit(a) && !pbft_store_commit(b) &&
	       same_state(a, b);
}

static void test_honest(struct pbft_store *src)
{
	struct pbft_store *empty = test_store("x-empty", 1);
	struct pbft_store *old = test_store("x-old", 1);

	network(src, empty);
	ok(fetch(src, empty, 60000 * MS) && same_state(src, empty),
	   "an empty store gets the state: %s", empty->err);
	print_cost("empty");
	pbft_store_close(empty);
	empty = test_store("x-empty", 1);
	ok(same_state(src, empty), "a fetched state survives a restart");
	pbft_store_close(empty);

	test_fill(old, src->head.seq - 12, 5);
	network(src, old);
	ok(fetch(src, old, 60000 * MS) && same_state(src, old),
	   "a store that is a little behind gets the state: %s", old->err);
	print_cost("behind");
	ok(pbft_xfer_stats(peers[0].x)->pages < 400 &&
	   pbft_xfer_stats(peers[0].x)->pages_kept > 1600,
	   "a lagging store fetches only the pages that differ");
	pbft_store_close(old);
}

/*
 * Fetch the state of @src, and check that the progress reports are consistent and never go back.
 * Store the first report in @first.
 */
static bool progresses(struct pbft_store *src, struct pbft_xfer_progress *first)
{
	struct pbft_xfer_progress p, last = { 0 };
	u64 end = now + 60000 * MS;
	bool known = false, partly = false;

	memset(first, 0, sizeof(*first));
	if (pbft_xfer_progress(peers[0].x, &p) ||
	    pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe))
		return false;
	while (now < end && step()) {
		if (!pbft_xfer_progress(peers[0].x, &p)) {
			if (known)
				return false;
			continue;
		}
		if (!known)
			*first = p;
		known = true;
		if (p.seq != src->head.seq || p.total != first->total || p.done < last.done ||
		    p.done > p.total)
			return false;
		partly |= p.done > first->done && p.done < p.total;
		last = p;
	}
	return known && partly && !pbft_xfer_progress(peers[0].x, &p);
}

static void test_progress(struct pbft_store *src)
{
	struct pbft_store *empty = test_store("x-progress-empty", 1);
	struct pbft_store *old = test_store("x-progress-old", 1);
	struct pbft_xfer_progress first;
	u64 whole;

	network(src, empty);
	ok(progresses(src, &first) && same_state(src, empty),
	   "the reported progress of a fetch is consistent and grows");
	ok(first.done < first.total / 2, "progress starts low for an empty store: %llu of %llu",
	   (unsigned long long)first.done, (unsigned long long)first.total);
	whole = first.total;
	pbft_store_close(empty);

	test_fill(old, src->head.seq - 12, 5);
	network(src, old);
	ok(progresses(src, &first) && same_state(src, old),
	   "the reported progress is consistent for a lagging store");
	ok(first.total == whole && first.done > whole / 2,
	   "progress starts above half for a lagging store: %llu of %llu",
	   (unsigned long long)first.done, (unsigned long long)whole);
	pbft_store_close(old);
}

/*
 * State transfer must work between replicas with different Mtu settings, which happens while that
 * setting is being changed.
 */
static void test_mtus(struct pbft_store *src)
{
	struct pbft_store *st = test_store("x-mtus", 1);

	network(src, st);
	loss = 5;
	doubling = 5;
	pbft_xfer_set_mtu(peers[1].x, 512);
	pbft_xfer_set_mtu(peers[2].x, 700);
	pbft_xfer_set_mtu(peers[3].x, 512);
	ok(fetch(src, st, 60000 * MS) && same_state(src, st),
	   "a fetch succeeds from peers with a smaller MTU");
	print_cost("smaller");
	pbft_store_close(st);

	st = test_store("x-mtu", 1);
	network(src, st);
	pbft_xfer_set_mtu(peers[0].x, 600);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	while (pbft_xfer_stats(peers[0].x)->pages < 150 && step())
		;
	pbft_xfer_set_mtu(peers[0].x, 800);
	while (step())
		;
	ok(same_state(src, st),
	   "a fetch succeeds from peers with a larger MTU while the local MTU changes");
	pbft_store_close(st);
}

static void test_retarget(struct pbft_store *src)
{
	struct pbft_store *st = test_store("x-moving", 1);
	struct pbft_digest root, first = src->tree.root.digest;
	u64 pages;

	network(src, st);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &first, 0xe);
	while (pbft_xfer_stats(peers[0].x)->pages < 150 && step())
		;
	ok(st->head.seq == 0 && !st->n_snapshots &&
	   pbft_xfer_stats(peers[0].x)->pages > 100,
	   "a partly fetched state is neither installed nor served");
	pages = pbft_xfer_stats(peers[0].x)->pages;
	pbft_store_commit(st);
	pbft_store_close(st);
	st = test_store("x-moving", 1);

	test_fill(src, src->head.seq + 8, 3);
	pbft_store_checkpoint(src, &root);
	network(src, st);
	ok(fetch(src, st, 60000 * MS) && same_state(src, st),
	   "after a restart, a fetch installs a newer target");
	ok(pbft_xfer_stats(peers[0].x)->pages < 2048 - pages / 2,
	   "the fetch of a newer target reuses pages fetched for the first");
	print_cost("retarget");
	ok(execute_identically(src, st),
	   "source and destination execute further batches identically");
	pbft_store_checkpoint(src, &root);
	pbft_store_close(st);
}

static void test_overtaken(struct pbft_store *src)
{
	struct pbft_store *st = test_store("x-log", 1);
	struct pbft_digest root;
	bool staged;
	u32 i;

	network(src, st);
	test_fill(st, src->head.seq - 3, 9);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	for (i = 0; i < 5; i++)
		step();
	pbft_xfer_cancel(peers[0].x);
	ok(!pbft_xfer_active(peers[0].x) && st->stage_fd < 0, "a fetch can be canceled");
	staged = !pbft_store_stage(st, 0, &(struct pbft_tree_node){ 0 }, NULL);
	pbft_xfer_cancel(peers[0].x);
	ok(staged && st->stage_fd < 0, "that also deletes the pages of a fetch which a restart has ended");
	test_fill(st, src->head.seq, 1);
	for (i = 0; i < 100; i++)
		step();
	ok(!pbft_xfer_active(peers[0].x) && installed_seq == 0 &&
	   same_state(src, st), "after a canceled fetch, execution continues from the old state");
	test_fill(st, src->head.seq + 5, 1);
	network(src, st);
	ok(fetch(src, st, 60000 * MS) && same_state(src, st),
	   "a fetched state replaces a wrong state with a higher sequence number");

	peer_fault[1] = peer_fault[2] = peer_fault[3] = SILENT;
	test_fill(src, src->head.seq + 3, 1);
	pbft_store_checkpoint(src, &root);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	ok(pbft_xfer_deadline(peers[0].x) != U64_MAX,
	   "a fetch keeps retrying while no peer answers");
	pbft_store_close(st);
}

/* Delete values but leave their keys in the index, as a flipped bit might. */
static bool lose_values(struct pbft_store *st, u32 from, u32 to)
{
	char key[16];
	MDB_val k = { .mv_data = key };
	u32 i, lost = 0;

	if (pbft_store_begin(st))
		return false;
	for (i = from; i < to; i++) {
		k.mv_size = snprintf(key, sizeof(key), "large-%u", i);
		lost += !mdb_del(st->txn, st->kv, &k, NULL);
	}
	return lost == to - from && !pbft_store_commit(st);
}

static void test_delta(void)
{
	struct pbft_store *src = test_store("x-large", 0);
	struct pbft_store *st = test_store("x-delta", 1);
	const struct pbft_xfer_stats *s;
	struct pbft_digest root;

	test_fill_large(src, 0, 5000, LARGE, 1);
	pbft_store_checkpoint(src, &root);
	network(src, st);
	ok(fetch(src, st, 600000 * MS) && same_state(src, st),
	   "a state of 5000 large values is fetched");
	print_cost("large");

	test_fill_large(src, 100, 200, LARGE, 2);	/* changed */
	test_fill_large(src, 300, 400, LARGE, 0);	/* gone */
	test_fill_large(src, 6000, 6100, LARGE, 1);	/* new */
	pbft_store_checkpoint(src, &root);
	ok(lose_values(st, 100, 103),
	   "the test damages some of the local pages that are about to change");
	network(src, st);
	peer_fault[2] = FALSE_PAGE;
	ok(fetch(src, st, 600000 * MS) && same_state(src, st),
	   "300 changed values are fetched despite a Byzantine peer");
	print_cost("delta");
	s = pbft_xfer_stats(peers[0].x);
	ok(s->bytes < 200 * 1500 * 2, "little more than the changed values is fetched");
	pbft_store_close(st);

	st = test_store("x-delta2", 1);
	network(src, st);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	while (pbft_xfer_stats(peers[0].x)->pages < 150 && step())
		;
	test_fill_large(src, 0, 5000, LARGE, 3);
	test_fill_large(src, 0, 4900, LARGE, 2);
	test_fill_large(src, 0, 4800, LARGE, 1);
	pbft_store_checkpoint(src, &root);
	loss = 10;
	ok(fetch(src, st, 600000 * MS) && same_state(src, st),
	   "a fetch succeeds although its target changes midway");
	print_cost("moved");
	s = pbft_xfer_stats(peers[0].x);
	/* The keys fill about 1016 pages, so beginning again would fetch 150 more. */
	ok(s->pages < 1016 + 100, "the fetch of the new target reuses data staged for the first");
	pbft_store_close(st);
	pbft_store_close(src);
}

/*
 * The peers take new checkpoints faster than peer 0 can fetch one. It must still install states,
 * and finally ask the peers to delay their checkpoints so that it can catch up.
 */
static void test_busy(void)
{
	struct pbft_store *src = test_store("x-busy", 0), *st = test_store("x-late", 1);
	struct pbft_digest root;
	struct pbft_xfer_progress p;
	u32 round, i, shown = 0;

	test_fill_large(src, 0, 300, 8000, 1);
	network(src, st);
	for (round = 0; round < 300 && !waits; round++) {
		test_fill_large(src, round, round + 1, 8000, round % 3 ? 2 : 0);
		test_fill_large(src, 1000 + round, 1001 + round, 8000, 1);
		pbft_store_checkpoint(src, &root);
		pbft_xfer_discard(peers[1].x, now, src->head.seq);
		pbft_xfer_fetch(peers[0].x, now, &src->head, &root, 0xe);
		for (i = 0; i < 8; i++)
			step();
		shown += !installed_seq && pbft_xfer_progress(peers[0].x, &p) && p.seq == src->head.seq;
	}
	ok(installed_seq && round > 10, "states arrive though the target moves %u times", round);
	ok(shown, "the progress is reported relative to the newest target");
	ok(waits == 3,
	   "a replica whose fetches keep finishing late asks its peers to delay checkpoints");
	for (i = 0; i < 60000 && step(); i++)
		;
	ok(same_state(src, st), "the fetch continues to the newest target without a further call");
	pbft_store_close(st);

	st = test_store("x-few", 1);
	network(src, st);
	asked[1] = 0;
	ok(fetch(src, st, 60000 * MS) && 4 * asked[1] < pbft_xfer_stats(peers[1].x)->served,
	   "one request brings many chunks");
	pbft_store_close(st);
	pbft_store_close(src);
}

int main(void)
{
	struct pbft_store *src;
	struct pbft_digest root;

	test_begin();
	src = test_store("x-src", 0);
	test_fill(src, 640, 16);
	pbft_store_checkpoint(src, &root);
	test_honest(src);
	test_progress(src);
	test_mtus(src);
	test_retarget(src);
	test_overtaken(src);
	pbft_store_checkpoint(src, &root);
	test_delta();
	test_busy();
	network_end();
	pbft_store_close(src);
	return done_testing();
}
