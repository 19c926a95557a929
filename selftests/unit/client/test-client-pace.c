// SPDX-License-Identifier: GPL-2.0
/*
 * Tests large requests over a link with a short queue or random loss, in virtual time. The link's
 * rate and queue are divided equally among the replicas. SEED=N chooses other losses and jitter.
 */
#include <stdlib.h>

#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "../tap.h"
#include "libpbft/client_priv.h"

#define MS	NSEC_PER_MSEC
#define SIZE	50000

static struct fake fk;
static struct pbft_client *client;
static u32 mbit, queue, loss_percent, outstanding, wrong;
static u64 free_at[FAKE_N], sent;
static unsigned int seed;

static bool is_lost(u32 replica, u32 len)
{
	const u64 start = max(free_at[replica], fake_now);

	sent += len;
	if ((u32)rand_r(&seed) % 100 < loss_percent || (start - fake_now) * mbit / 8000 > queue)
		return true;
	free_at[replica] = mbit ? start + FAKE_N * len * 8000ull / mbit : 0;
	return false;
}

static void done(void *arg, int err, u8 status, const void *result, u32 len)
{
	outstanding--;
	wrong += err || status;
}

static void step(void)
{
	pbft_client_poll(client, 0);
	fake_serve(&fk);
	fake_now += MS / 2;
}

static void submit(u32 len)
{
	static const u8 operation[SIZE];

	wrong += !!pbft_client_submit(client, operation, len, 0, done, NULL);
	outstanding++;
}

/* Return the milliseconds that @count large operations take, @depth at a time, or U32_MAX. */
static u32 write_large(u32 count, u32 depth)
{
	const u64 began = fake_now, bytes = (u64)count * SIZE * FAKE_N;

	for (sent = 0; (count || outstanding) && fake_now < began + 30000 * MS; step())
		for (; count && outstanding < depth; count--)
			submit(SIZE);
	diag("%llu ms, %.2f times the bytes", (unsigned long long)((fake_now - began) / MS),
	     (double)sent / bytes);
	return outstanding || wrong ? U32_MAX : (fake_now - began) / MS;
}

/* Open a client behind such a link. A rate of 0 is unlimited. If @warm, it knows the latency. */
static void start(u32 link_mbit, u32 link_queue, bool warm)
{
	if (client) {
		pbft_client_close(client);
		fake_exit(&fk);
	}
	fake_now += 1000 * MS;
	mbit = link_mbit;
	queue = link_queue;
	loss_percent = 0;
	outstanding = 0;
	wrong = 0;
	fake_init(&fk, false, "siphash128");
	fk.cluster.cfg.t_base = 1000 * MS;
	fk.cluster.cfg.t_max = 60000 * MS;
	fk.result_len = 10;
	fk.is_lost = is_lost;
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		abort();
	client->channel.rng = seed;
	if (warm)
		submit(1);
	while (outstanding || client->session.held)
		step();
}

/* One operation occupies a link of 100 Mbit/s for 16 ms. */
static void test_short_queues(void)
{
	start(100, 32000, true);
	ok(write_large(100, 1) < 2 * 1600, "large requests get half of a link with a short queue");
	start(100, 32000, true);
	ok(write_large(100, 16) < 2 * 1600, "so do concurrent ones");
	start(10, 15000, true);
	ok(write_large(20, 4) < 2 * 3200, "they also do on a slow link");
	start(10, 15000, false);
	ok(write_large(1, 1) < 2000, "a client's first request needs only one repetition");
	start(10, 15000, false);
	fk.send_out_of_order = true;
	submit(SIZE);
	submit(1);
	ok(write_large(1, 1) < 3000, "a small request that overtakes a large one does not keep it from being paced");
}

static void suffer_outage(void)
{
	loss_percent = 100;
	submit(SIZE);
	for (const u64 end = fake_now + 3000 * MS; fake_now < end;)
		step();
	loss_percent = 0;
	while (outstanding)
		step();
}

static void test_cost(void)
{
	u32 healthy;

	start(0, 0, true);
	healthy = write_large(20, 1);
	ok(healthy <= 20 * 2, "requests are not paced on a good link");
	suffer_outage();
	ok(write_large(20, 1) < 1000 && write_large(20, 1) <= healthy,
	   "after an outage, pacing costs less than a second, and then nothing");
	suffer_outage();
	fake_now += 11000 * MS;
	ok(write_large(20, 1) <= healthy, "an outage that is long past costs nothing");
	start(0, 0, true);
	loss_percent = 1;
	ok(write_large(100, 1) < 100 * 5, "random loss of 1 percent does not slow requests to a paced rate");
}

int main(void)
{
	seed = atoi(getenv("SEED") ?: "0") ?: 1;
	diag("SEED=%u", seed);
	test_short_queues();
	test_cost();
	pbft_client_close(client);
	fake_exit(&fk);
	return done_testing();
}
