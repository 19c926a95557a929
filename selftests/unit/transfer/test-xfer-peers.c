// SPDX-License-Identifier: GPL-2.0
/* State transfer with lost and duplicated datagrams, and with absent, slow or Byzantine peers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../kvstore.h"
#include "lib/ops/kv.h"
#include "../tap.h"
#include "../xfer-net.h"

static void test_network(struct pbft_store *src)
{
	struct pbft_store *st = test_store("p-lossy", 1);

	network(src, st);
	loss = 20;
	doubling = 20;
	ok(fetch(src, st, 600000 * MS) && same_state(src, st),
	   "a fetch succeeds with a fifth of all datagrams lost and a fifth duplicated");
	print_cost("lossy");
	pbft_store_close(st);

	st = test_store("p-away", 1);
	network(src, st);
	peer_fault[1] = SILENT;
	peer_fault[2] = SILENT;
	ok(fetch(src, st, 600000 * MS) && same_state(src, st),
	   "a fetch succeeds with two of three peers silent");
	print_cost("away");
	pbft_store_close(st);
}

/* Does an empty replica fetch @src in @ms, behind a queue of 10 KB if @mbit is not 0? */
static bool fetches_within(struct pbft_store *src, const char *name, u32 mbit, u32 lost, u32 ms)
{
	struct pbft_store *st = test_store(name, 1);
	const u64 start = now;
	bool done;

	network(src, st);
	link_mbit = mbit;
	link_queue = 10000;
	loss = lost;
	done = fetch(src, st, ms * MS) && same_state(src, st);
	diag("%s: %llu ms", name, (now - start) / MS);
	pbft_store_close(st);
	return done;
}

/* The state of 10 MB occupies a link of 10 Mbit/s for 8 s. */
static void test_short_queue(void)
{
	struct pbft_store *src = test_store("p-bulk", 2);
	struct pbft_digest root;

	test_fill_large(src, 0, 500, 20000, 1);
	pbft_store_checkpoint(src, &root);
	ok(fetches_within(src, "p-10", 10, 0, 16000), "a fetch gets half of a slow link with a short queue");
	ok(fetches_within(src, "p-100", 100, 0, 8000), "it is quicker on a fast link with that queue");
	ok(fetches_within(src, "p-random", 0, 20, 80000), "heavy random loss does not keep the window narrow");
	pbft_store_close(src);
}

/* Put 6 MB into three pages. */
static void fill_few_pages(struct pbft_store *st)
{
	for (u32 i = 0, count = 0; count < 100; i++) {
		char key[16];
		const int len = snprintf(key, sizeof(key), "large-%u", i);

		if (pbft_tree_page_of(PBFT_PAGING_HASHED, PBFT_SPACE_KV, key, len) < 3) {
			test_fill_large(st, i, i + 1, 60000, 1);
			count++;
		}
	}
}

/* The pages share the link, so for seconds none is complete. A switch would discard their chunks. */
static void test_slow_link(void)
{
	struct pbft_store *src = test_store("p-moving", 2), *st = test_store("p-patient", 1);
	struct pbft_digest root;
	u64 first;

	fill_few_pages(src);
	pbft_store_checkpoint(src, &root);
	first = src->head.seq;
	network(src, st);
	link_mbit = 4;
	link_queue = 1000000;
	pbft_xfer_fetch(peers[0].x, now, &src->head, &root, 0xe);
	test_fill_large(src, 100, 101, 100, 1);
	pbft_store_checkpoint(src, &root);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &root, 0xe);
	for (const u64 end = now + 60000 * MS; now < end && !installed_seq && step();)
		;
	print_cost("patient");
	ok(installed_seq == first, "a fetch that fills a slow link keeps its target");
	pbft_store_close(st);
	pbft_store_close(src);
}

/*
 * Small transfers must be quick even under packet loss, because a replica catches up only if a
 * transfer ends before the cluster has advanced by another window.
 */
static void test_catching_up_under_loss(void)
{
	struct pbft_store *src = test_store("p-busy", 2), *st = test_store("p-behind", 1);
	struct pbft_digest root;
	u32 quick = 0;

	network(src, st);
	loss = 10;
	for (u32 round = 1; round <= 40; round++) {
		const u64 start = now;

		test_fill(src, round, 1);
		if (pbft_store_checkpoint(src, &root) || !fetch(src, st, 600000 * MS))
			break;
		pbft_store_discard(src, round);
		quick += now - start <= 400 * MS;
	}
	ok(quick >= 20, "with 10 percent loss, %u of 40 small transfers take at most 400 ms", quick);
	pbft_store_close(st);
	pbft_store_close(src);
}

static void test_byzantine(struct pbft_store *src)
{
	static const struct {
		u32 kind;
		const char *what;
	} faults[] = {
		{ FALSE_PAGE, "a fetch succeeds although two peers send false pages" },
		{ FALSE_NODE, "a fetch succeeds although two peers send false tree nodes" },
		{ FALSE_SHORT, "a fetch succeeds although two peers send too few bytes" },
	};
	char name[16];
	u32 i;

	for (i = 0; i < ARRAY_SIZE(faults); i++) {
		struct pbft_store *st;
		const struct pbft_xfer_stats *s;

		snprintf(name, sizeof(name), "p-false%u", i);
		st = test_store(name, 1);
		network(src, st);
		peer_fault[2] = faults[i].kind;
		peer_fault[3] = faults[i].kind;
		ok(fetch(src, st, 600000 * MS) && same_state(src, st), "%s",
		   faults[i].what);
		s = pbft_xfer_stats(peers[0].x);
		ok(s->bad + s->unexpected > 0, "the fetching replica counts the false answers");
		if (faults[i].kind != FALSE_SHORT)
			ok(s->forged[2] + s->forged[3] == s->bad, "it counts them by peer");
		print_cost(name);
		pbft_store_close(st);
	}

	{
		struct pbft_store *st = test_store("p-all", 1);

		network(src, st);
		peer_fault[1] = peer_fault[2] = peer_fault[3] = FALSE_PAGE;
		ok(!fetch(src, st, 20000 * MS) && st->head.seq == 0 &&
		   installed_seq == 0,
		   "nothing is installed while every peer sends false data");
		peer_fault[3] = 0;
		while (step())
			;
		ok(same_state(src, st), "the state is installed once one peer sends correct data");
		pbft_store_close(st);
	}
}

/* Advance @src to a new checkpoint and let @st fetch it, counting the requests in asked[]. */
static bool next_state(struct pbft_store *src, struct pbft_store *st)
{
	struct pbft_digest root;

	test_fill(src, src->head.seq + 6, 2);
	pbft_store_checkpoint(src, &root);
	memset(asked, 0, sizeof(asked));
	return fetch(src, st, 60000 * MS);
}

/*
 * The fetching peer must remember from one fetch to the next that a peer is silent, and not wait
 * for it again.
 */
static void test_silent(struct pbft_store *src)
{
	struct pbft_store *st = test_store("p-silent", 1), *none = test_store("p-none", 1);
	u32 i;

	network(src, st);
	peer_fault[1] = SILENT;
	ok(fetch(src, st, 60000 * MS), "a fetch succeeds with one peer silent");
	for (i = 0; i < 3; i++) {
		u64 began = now;

		if (!next_state(src, st) || now - began > 400 * MS || asked[1] > 2)
			break;
	}
	ok(i == 3, "later fetches do not wait for the silent peer: %u requests to it", asked[1]);
	peer_fault[1] = 0;
	serves(1, none);
	now += 60000 * MS;
	next_state(src, st);
	serves(1, src);
	next_state(src, st);
	ok(asked[1] > 10 && same_state(src, st),
	   "a silent peer is used again after any answer, even that it lacks the state");
	pbft_store_close(st);
	serves(1, src);
	pbft_store_close(none);
}

/*
 * Start fetching a state that the peers in the bitmap @lacking do not have, and then request a
 * newer state. Return whether the fetch switches to the newer state. Peer 3 has more voting weight
 * than peers 1 and 2 together.
 */
static bool switches_target(struct pbft_store *src, const char *name, u64 lacking)
{
	const struct pbft_config cfg = { .n = 4, .f = 1, .weight = { 2, 1, 1, 3 } };
	const struct pbft_log_head newer = { .seq = src->head.seq + 64 };
	struct pbft_store *st = test_store(name, 1), *none = test_store("p-none", 1);
	bool taken;

	network(src, st);
	pbft_xfer_set_voters(peers[0].x, PBFT_VOTERS(&cfg));
	for (u32 i = 1; i < 4; i++)
		serves(i, lacking & BIT_ULL(i) ? none : src);
	ok(!fetch(src, st, 100 * MS) && pbft_xfer_active(peers[0].x), "%s: a fetch is under way", name);
	pbft_xfer_fetch(peers[0].x, now, &newer, &(struct pbft_digest){ { 1 } }, 0xe);
	taken = pbft_xfer_stats(peers[0].x)->fetches == 2;
	network_end();
	pbft_store_close(st);
	pbft_store_close(none);
	return taken;
}

static void test_weights(struct pbft_store *src)
{
	ok(!switches_target(src, "p-light", 0x6),
	   "a fetch keeps its target if two light peers lack it and a heavy one has it");
	ok(switches_target(src, "p-heavy", 0x8),
	   "a fetch switches to a newer target if the heavy peer lacks the old one");
}

static void test_noise(struct pbft_store *src)
{
	struct pbft_store *st = test_store("p-noise", 1);
	u8 junk[MTU];
	u32 i, k;

	network(src, st);
	pbft_xfer_fetch(peers[0].x, now, &src->head, &src->tree.root.digest, 0xe);
	for (i = 0; i < 20000; i++) {
		u32 len = percent() * 9;
		struct pbft_xfer_answer *h = (void *)junk;

		for (k = 0; k < len; k++)
			junk[k] = percent();
		if (percent() < 80 && len >= sizeof(*h)) {
			h->hdr.magic = cpu_to_le32(PBFT_XFER_MAGIC);
			h->hdr.version = PBFT_XFER_VERSION;
			h->hdr.type = 1 + percent() % 3;
			h->level = percent() % 6;
			h->index = cpu_to_le32(percent());
			h->rid = cpu_to_le32(percent() % 10);
			h->seq = cpu_to_le64(src->head.seq);
			h->offset = cpu_to_le64(percent() % 2 ? 0 : (u64)percent() << 57);
		}
		pbft_xfer_recv(peers[percent() % 2].x, now, percent(), junk, len);
		if (i % 100 == 0)
			step();
	}
	ok(true, "state transfer survives random datagrams");
	while (step())
		;
	ok(same_state(src, st), "a fetch completes despite random datagrams");
	print_cost("noise");
	pbft_store_close(st);
}

/* Return how many ms it takes to fetch all of @src when peers 1 to @n have the fault @kind. */
static u64 takes(struct pbft_store *src, u32 n, u32 kind)
{
	static u32 turn;
	struct pbft_store *st;
	char name[16];
	u64 began = now;
	u32 i;

	snprintf(name, sizeof(name), "p-takes%u", turn++);
	st = test_store(name, 1);
	network(src, st);
	for (i = 1; i <= n; i++)
		peer_fault[i] = kind;
	ok(fetch(src, st, 600000 * MS) && same_state(src, st), "%s: the state is fetched", name);
	print_cost(name);
	pbft_store_close(st);
	return (now - began) / MS;
}

/*
 * A slow peer must not delay a fetch much more than a silent peer does, because the other peers are
 * asked too.
 */
static void test_slow(void)
{
	struct pbft_store *src = test_store("p-slow", 0);
	u64 silent, slow, all;
	struct pbft_digest root;

	test_fill_large(src, 0, 200, 50000, 1);
	pbft_store_checkpoint(src, &root);
	silent = takes(src, 1, SILENT);
	slow = takes(src, 1, SLOW);
	ok(slow < silent + 1000,
	   "a slow peer costs little more than a silent one: %llu and %llu ms",
	   (unsigned long long)slow, (unsigned long long)silent);
	all = takes(src, 3, SLOW);
	ok(all < 100000, "a fetch completes if all peers are slow: %llu ms",
	   (unsigned long long)all);
	pbft_store_close(src);
}

int main(void)
{
	struct pbft_store *src;
	struct pbft_digest root;

	test_begin();
	src = test_store("p-src", 0);
	test_fill(src, 640, 16);
	pbft_store_checkpoint(src, &root);
	test_network(src);
	test_catching_up_under_loss();
	test_short_queue();
	test_slow_link();
	test_byzantine(src);
	test_silent(src);
	test_weights(src);
	test_noise(src);
	test_slow();
	network_end();
	pbft_store_close(src);
	return done_testing();
}
