// SPDX-License-Identifier: GPL-2.0
/* What a replica answers to peers that fetch its state, and how much of its time that takes. */
#include <stdio.h>
#include <string.h>

#include "../kvstore.h"
#include "../tap.h"
#include "../xfer-net.h"

/*
 * Let peer @from request the first chunk of a Merkle tree node from peer @to. Return the answer, or
 * NULL if there is none.
 */
static const struct datagram *ask(u32 from, u32 to, const struct pbft_digest *root, u64 seq,
				  u8 level, u32 index)
{
	const struct pbft_xfer_get get = {
		PBFT_XFER_OF(PBFT_XFER_GET), .level = level, .index = cpu_to_le32(index),
		.seq = cpu_to_le64(seq), .len = cpu_to_le32(MTU), .root = *root,
	};

	return answer(from, to, &get, sizeof(get));
}

/*
 * A replica serves a page of a wrong state, which is then replaced by the right one at the same
 * checkpoint. It must not serve its cached encoding of the wrong page again.
 */
static void test_replaced(void)
{
	struct pbft_store *right = test_store("x-right", 0);
	struct pbft_store *wrong = test_store("x-wrong", 1);
	u32 page = pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, "large-0", 7);
	struct pbft_digest root;
	struct datagram before;
	const struct datagram *d;

	test_fill_large(right, 0, 1, 1500, 1);
	test_fill_large(wrong, 0, 1, 1500, 2);
	pbft_store_checkpoint(right, &root);
	pbft_store_checkpoint(wrong, &root);
	network(right, wrong);
	d = ask(1, 0, &root, 1, PBFT_TREE_PAGE_LEVEL, page);
	ok(d, "a replica serves a page of a wrong state");
	before = d ? *d : (struct datagram){ 0 };
	ok(fetch(right, wrong, 60000 * MS),
	   "the wrong state is replaced by the correct one at the same checkpoint");
	d = ask(1, 0, &right->tree.root.digest, 1, PBFT_TREE_PAGE_LEVEL, page);
	ok(d && d->len == before.len && memcmp(d->data, before.data, d->len),
	   "the replica does not serve its cached page of the replaced state");
	pbft_store_close(right);
	pbft_store_close(wrong);
}

struct flood {
	u32 answers, encoded;
};

/*
 * Let peer @from send 10000 requests in one second, cycling through up to @n pages of @src.
 * Encoding a page takes one simulated ms. Return how many requests were answered and pages encoded.
 */
static struct flood flood(struct pbft_store *src, u32 from, u32 n)
{
	struct flood f = { 0 };
	u32 pages[900], page = 0, i;
	u64 began = clock_now;

	for (i = 0; i < n && page < ARRAY_SIZE(src->tree.page); page++)
		if (src->tree.page[page].size)
			pages[i++] = page;
	n = i;
	clock_step = MS;
	for (i = 0; i < 10000; i++) {
		now += MS / 10;
		f.answers += !!ask(from, 0, &src->tree.root.digest, src->head.seq,
				   PBFT_TREE_PAGE_LEVEL, pages[i % n]);
	}
	f.encoded = (clock_now - began) / (2 * MS);
	clock_step = 0;
	return f;
}

static void test_flood(struct pbft_store *src)
{
	struct flood f;

	network(src, src);
	f = flood(src, 1, 900);
	ok(f.encoded > 200 && f.encoded <= 510,
	   "the time spent encoding pages for one peer is limited: %u ms per second", f.encoded);
	f = flood(src, 1, 1);
	ok(f.answers > 9900,
	   "repeated requests for one page are hardly throttled: %u answered", f.answers);
	f = flood(src, 2, 20);
	ok(f.answers == 10000,
	   "throttling one peer does not affect another: %u requests answered", f.answers);
}

/* A large state entitles a peer to seconds of encoding. They must not be spent in one piece. */
static void test_backlog(struct pbft_store *src)
{
	const u64 began = now;

	network(src, src);
	clock_step = 5 * MS;
	for (u32 page = 0; page < PBFT_TREE_SPACE_PAGES; page++) {
		const u64 before = clock_now;

		ask(1, 0, &src->tree.root.digest, src->head.seq, PBFT_TREE_PAGE_LEVEL, page);
		now += (clock_now - before) / 2;	/* encoding reads the clock twice */
	}
	clock_step = 0;
	ok(now - began > 100 * MS && now - began <= 300 * MS,
	   "a queue of requests holds up the serving daemon for %llu ms",
	   (unsigned long long)((now - began) / MS));
	ok(ask(2, 0, &src->tree.root.digest, src->head.seq, PBFT_TREE_PAGE_LEVEL,
	       pbft_tree_page_of(src->paging, PBFT_SPACE_KV, "large-999", 9)),
	   "that queue does not starve another peer");
}

/*
 * A large state is fetched from a single peer, which must neither throttle the requests nor encode
 * a page twice.
 */
static void test_large(void)
{
	struct pbft_store *src = test_store("x-large", 0), *st = test_store("x-sink", 1);
	struct pbft_digest root;
	u64 began, took;

	test_fill_large(src, 0, 1000, 50000, 1);
	pbft_store_checkpoint(src, &root);
	network(src, st);
	peer_fault[2] = SILENT;
	peer_fault[3] = SILENT;
	clock_step = MS / 2;
	began = clock_now;
	ok(fetch(src, st, 600000 * MS), "50 MB are fetched from a single peer");
	took = (clock_now - began) / MS;
	clock_step = 0;
	ok(took < 1000,
	   "the serving peer encodes each page once: %llu ms", (unsigned long long)took);
	ok(!pbft_xfer_stats(peers[1].x)->throttled, "the serving peer throttles no request: %llu",
	   (unsigned long long)pbft_xfer_stats(peers[1].x)->throttled);
	test_backlog(src);
	pbft_store_close(src);
	pbft_store_close(st);
}

/*
 * A replica keeps an old snapshot while a peer is fetching it. Return how many further checkpoints
 * the snapshot survives, at most 50. Between two checkpoints, wait @pause ns and overwrite as many
 * large values as @values specifies.
 */
static u32 pinned_for(const char *name, u64 pause, u32 values)
{
	struct pbft_store *src = test_store(name, 0);
	struct pbft_digest first, root;
	u32 count;

	test_fill_large(src, 0, 1, 50000, 1);
	pbft_store_checkpoint(src, &first);
	network(src, src);
	for (count = 0; count < 50; count++) {
		if (ask(1, 0, &first, 1, 0, 0)->len == sizeof(struct pbft_xfer_answer))
			break;
		now += pause;
		test_fill_large(src, 0, values, 50000, 2 + count);
		pbft_store_checkpoint(src, &root);
		pbft_xfer_discard(peers[0].x, now, src->head.seq);
	}
	pbft_store_close(src);
	return count;
}

static void test_pins(void)
{
	ok(pinned_for("x-wanted", MS, 1) == 50, "a snapshot stays while a peer fetches it");
	ok(pinned_for("x-idle", 4000 * MS, 1) == 2,
	   "a snapshot is released when the peer stops fetching it");
	ok(pinned_for("x-long", 2000 * MS, 1) == 33,
	   "a snapshot is not kept for a peer beyond about a minute");
	ok(pinned_for("x-dear", MS, 100) < 20,
	   "a snapshot is not kept for a peer while the database file grows too much");
}

/*
 * Return how many ms it takes to fetch @src. The peers in the bitmap @busy also serve clients, so
 * they ask for pauses. Each answer costs a peer @cost ns.
 */
static u64 fetch_beside(struct pbft_store *src, u32 busy, u64 cost)
{
	const u64 began = now;
	struct pbft_digest root;

	pbft_store_checkpoint(src, &root);
	clock_step = cost;
	pbft_xfer_fetch(peers[0].x, now, &src->head, &root, 0xe);
	while (now < began + 60000 * MS && step())
		for (u32 i = 1; i < 4; i++)
			if (busy & 1 << i)
				pbft_xfer_account_work(peers[i].x);
	clock_step = 0;
	ok(installed_seq == src->head.seq && !pbft_xfer_stats(peers[0].x)->timeouts,
	   "a paced fetch completes in %llu ms without a timeout", (now - began) / MS);
	return (now - began) / MS;
}

static void test_pace(void)
{
	struct pbft_store *src = test_store("x-paced", 0);
	struct pbft_store *st[] = {
		test_store("x-calm", 1), test_store("x-one", 1), test_store("x-all", 1),
	};
	u64 calm;

	test_fill_large(src, 0, 1000, 20000, 1);
	network(src, st[0]);
	calm = fetch_beside(src, 0, MS / 10);
	network(src, st[1]);
	ok(fetch_beside(src, 2, MS / 10) < 2 * calm,
	   "one busy peer that asks for pauses does not slow a fetch much");
	network(src, st[2]);
	ok(fetch_beside(src, 0xe, MS / 10) > 2 * calm,
	   "a fetch slows down if all peers are busy with clients");
	test_fill_large(src, 0, 1000, 20000, 2);
	ok(fetch_beside(src, 0xe, MS / 10) < 2 * calm,
	   "a follow-up fetch of changed data does not pause for busy peers");
	for (u32 i = 0; i < ARRAY_SIZE(st); i++)
		pbft_store_close(st[i]);
	pbft_store_close(src);
}

/*
 * Let peer @from ask peer 0 for the root of @src in each ms of @seconds. An answer takes half a ms.
 * Peer 0 has a client's request every @gap ms, or none if that is 0. Return the percentage of the
 * time that it has spent on answers.
 */
static u32 pester(struct pbft_store *src, u32 from, u32 seconds, u32 gap)
{
	u32 answers = 0;

	clock_step = MS / 2;
	for (u32 i = 0; i < 1000 * seconds; i++) {
		now += MS;
		if (gap && i % gap == 0)
			pbft_xfer_account_work(peers[0].x);
		answers += !!ask(from, 0, &src->tree.root.digest, src->head.seq, 0, 0);
	}
	clock_step = 0;
	return answers / (20 * seconds);
}

static void test_endless(struct pbft_store *src, u32 gap)
{
	u32 part;

	network(src, src);
	ok(pester(src, 1, 4, gap) == 50, "a peer is at first served at full speed");
	pester(src, 1, 1, gap);
	part = pester(src, 1, 20, gap);
	ok(part == 6, "beside a request every %u ms, a peer that never stops gets %u %% of the time",
	   gap, part);
	ok(pester(src, 2, 4, gap) == 50, "another peer still has its own allowance");
	pester(src, 1, 5, gap);
	pester(src, 1, 3, 0);
	ok(pester(src, 1, 20, 0) == 50, "without clients the first peer is served at full speed");
	now += 33000 * MS;
	ok(pester(src, 1, 4, gap) == 50, "after a rest it has its whole allowance again");
}

static u64 throttled_by_peers(void)
{
	return pbft_xfer_stats(peers[1].x)->throttled + pbft_xfer_stats(peers[2].x)->throttled +
	       pbft_xfer_stats(peers[3].x)->throttled;
}

/*
 * A wiped replica fetches everything from busy peers, and then twice more what has changed. That
 * takes more of their time than the allowance for a small state.
 */
static void test_honest_return(void)
{
	struct pbft_store *src = test_store("x-busy", 0), *st = test_store("x-returning", 1);

	network(src, st);
	for (u32 round = 1; round <= 3; round++) {
		test_fill_large(src, 0, round == 1 ? 1000 : 500, 50000, round);
		fetch_beside(src, 0xe, MS / 4);
	}
	ok(!throttled_by_peers(), "a correct replica returns to a busy cluster without a refusal");
	pbft_store_close(src);
	pbft_store_close(st);
}

/* A replica that could not catch up with a peak of the load has spent its allowances. */
static void test_late_return(void)
{
	struct pbft_store *src = test_store("x-peak", 0), *st = test_store("x-late", 1);
	struct pbft_digest root;
	u64 end;

	test_fill_large(src, 0, 500, 20000, 1);
	pbft_store_checkpoint(src, &root);
	network(src, st);
	clock_step = 10 * MS;
	for (u32 i = 0; i < 3000; i++) {
		now += MS;
		pbft_xfer_account_work(peers[1 + i % 3].x);
		ask(0, 1 + i % 3, &root, src->head.seq, 0, 0);
	}
	ok(throttled_by_peers(), "a replica has spent its allowance at its peers");
	clock_step = MS / 10;
	pbft_xfer_fetch(peers[0].x, now, &src->head, &root, 0xe);
	for (end = now + 10000 * MS; now < end && step();)
		for (u32 i = 1; i < 4; i++)
			pbft_xfer_account_work(peers[i].x);
	clock_step = 0;
	ok(installed_seq == src->head.seq, "it still fetches 10 MB from the busy cluster, in %llu ms",
	   10000 - (end - now) / MS);
	pbft_store_close(src);
	pbft_store_close(st);
}

int main(void)
{
	struct pbft_store *src;
	struct pbft_digest root;

	test_begin();
	src = test_store("x-src", 0);
	test_fill(src, 640, 16);
	pbft_store_checkpoint(src, &root);
	test_flood(src);
	test_replaced();
	test_large();
	test_pins();
	test_pace();
	test_endless(src, 1);
	test_endless(src, 1000);
	test_honest_return();
	test_late_return();
	network_end();
	pbft_store_close(src);
	return done_testing();
}
