// SPDX-License-Identifier: GPL-2.0
/*
 * The primary puts requests that arrive in one burst of datagrams into one batch, but proposes a
 * single request without delay. Under load it also lets requests gather while a batch is in flight.
 */
#include "core/internal.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

static void requests(u64 first, u64 last)
{
	peers_forget(&p);
	for (u64 t = first; t <= last; t++)
		peers_request(&p, PEERS_CLIENT, t, 8);
}

static u32 batches_at_end(void)
{
	peers_forget(&p);
	pbft_burst_end(p.core, p.now);
	peers_drain(&p);
	return p.sent[PBFT_PRE_PREPARE];
}

static void test_burst(void)
{
	peers_start(&p, true);
	pbft_burst_begin(p.core);
	requests(1, 1);
	ok(p.sent[PBFT_PRE_PREPARE] == 1 && !pbft_burst_waits(p.core),
	   "a request that finds no batch in flight is proposed at once");
	requests(2, 4);
	ok(!p.sent[PBFT_PRE_PREPARE] && pbft_burst_waits(p.core),
	   "later requests of a burst wait for its end");
	ok(batches_at_end() == 1 && !pbft_burst_waits(p.core),
	   "the waiting requests are proposed in one batch at the end of the burst");
	ok(!batches_at_end(), "no request is left waiting after the end of a burst");
	requests(5, 7);
	ok(p.sent[PBFT_PRE_PREPARE] == 3, "outside a burst, each request gets its own batch");

	pbft_burst_begin(p.core);
	requests(8, 8);
	pbft_stop(p.core, "enough");
	ok(!batches_at_end() && !pbft_burst_waits(p.core), "a replica that has stopped proposes nothing");
	peers_stop(&p);
}

/* Put the batch of request 1 in flight, and then the batch of requests 2 to 5. */
static void start_under_load(void)
{
	peers_start(&p, true);
	pbft_burst_begin(p.core);
	requests(1, 5);
	batches_at_end();
}

static void commit(u64 seq)
{
	const struct pbft_digest d = pbft_slot(p.core, seq)->d;

	for (u32 i = 1; i < PEERS_N; i++)
		peers_vote(&p, PBFT_PREPARE, i, 0, seq, &d);
	for (u32 i = 1; i < PEERS_N; i++)
		peers_vote(&p, PBFT_COMMIT, i, 0, seq, &d);
}

static void test_gathering(void)
{
	start_under_load();
	requests(6, 20);
	ok(!p.sent[PBFT_PRE_PREPARE], "after a batch of four requests, 15 more gather");
	requests(21, 21);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "16 requests get a further batch");
	peers_request(&p, PEERS_CLIENT, 22, 9000);
	ok(p.sent[PBFT_PRE_PREPARE] == 2, "so does one large request");
	peers_stop(&p);

	start_under_load();
	requests(6, 7);
	commit(1);
	ok(!p.sent[PBFT_PRE_PREPARE], "requests gather as long as a batch is in flight");
	commit(2);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "the last commit ends the wait");
	requests(8, 8);
	p.now += 5 * PEERS_MS;
	requests(9, 9);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "on a slow link, requests do not wait for the commit");
	peers_stop(&p);
}

static void test_burst_under_load(void)
{
	start_under_load();
	commit(1);
	ok(pbft_batch_in_flight(p.core), "a batch is in flight until it commits");
	commit(2);
	ok(!pbft_batch_in_flight(p.core), "none is after the last commit");
	pbft_burst_begin(p.core);
	requests(6, 8);
	ok(!p.sent[PBFT_PRE_PREPARE] && batches_at_end() == 1 && !pbft_burst_waits(p.core),
	   "under load, the first request of a burst shares the batch of the others");
	peers_stop(&p);
}

int main(void)
{
	peers_window = 8;
	peers_pipeline = 8;
	test_burst();
	test_gathering();
	test_burst_under_load();
	return done_testing();
}
