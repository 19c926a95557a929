// SPDX-License-Identifier: GPL-2.0
/*
 * The primary puts requests that arrive in one burst of datagrams into one batch, but proposes a
 * single request without delay.
 */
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

int main(void)
{
	peers_window = 8;
	peers_pipeline = 8;
	peers_start(&p, true);
	pbft_burst_begin(p.core);
	requests(1, 1);
	ok(p.sent[PBFT_PRE_PREPARE] == 1 && !pbft_burst_waits(p.core),
	   "a request that finds no batch in flight is proposed at once");
	requests(2, 5);
	ok(!p.sent[PBFT_PRE_PREPARE] && pbft_burst_waits(p.core),
	   "later requests of a burst wait for its end");
	ok(batches_at_end() == 1 && !pbft_burst_waits(p.core),
	   "the waiting requests are proposed in one batch at the end of the burst");
	ok(!batches_at_end(), "no request is left waiting after the end of a burst");
	requests(6, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 3, "outside a burst, each request gets its own batch");

	pbft_burst_begin(p.core);
	requests(9, 9);
	pbft_stop(p.core, "enough");
	ok(!batches_at_end() && !pbft_burst_waits(p.core), "a replica that has stopped proposes nothing");
	peers_stop(&p);
	return done_testing();
}
