// SPDX-License-Identifier: GPL-2.0
/*
 * Tests how the application layer shares its time among keys, with closed-loop clients in virtual
 * time. The service does nothing but let that time pass.
 */
#include "../fake-clock.h"
#include "../requests.h"
#include "../tap.h"
#include "pbftd/app/app_internal.h"
#include "pbftd/daemon.h"

#define US		1000
#define RUN		(500 * NSEC_PER_MSEC)
#define FIRST_KEY	100

/* The clients of one key. */
struct load {
	u32 cost, depth;
	u32 pause;		/* between an answer and the next operation */
	bool orders, polls;	/* a poll is never answered, and executes again after each batch */
	u32 outstanding, sent, done;
	u64 next_at, longest;	/* the longest time from when an operation was due to its answer */
};

static struct pbft_app *app;
static struct load *loads;

static struct load *load_of(u32 client)
{
	return &loads[pbft_subclient_owner(client) - FIRST_KEY];
}

static int execute(const struct pbft_service_ops *s, struct pbft_op *op)
{
	struct load *l = load_of(op->client);

	fake_now += l->cost;
	op->records = l->cost / 100;
	l->done++;
	if (l->polls) {
		pbft_op_wait_for_batch(op);
	} else {
		l->outstanding--;
		l->longest = max(l->longest, fake_now - l->next_at);
		l->next_at = fake_now + l->pause;
	}
	return 0;
}

static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	return 0;
}

static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *res, u32 count)
{
	return 0;
}

static int on_read_done(struct pbft_backend *b, const struct pbft_read *read,
			const struct pbft_read_answer *ans)
{
	return 0;
}

static u32 peer_mtu(struct pbft_backend *b)
{
	return 1400;
}

static int refresh_generation(struct pbft_backend *b)
{
	return 0;
}

static void peer_send(struct pbft_backend *b, u32 peer, const void *data, u32 len)
{
}

static const struct pbft_service_ops service = { .name = "kv", .reads = true, .execute = execute };
static const struct pbft_backend_ops ops = {
	.bind = on_bind, .executed = on_executed, .read_done = on_read_done, .peer_mtu = peer_mtu,
	.refresh_generation = refresh_generation, .peer_send = peer_send,
};

static struct daemon pbftd;
static struct pbft_backend backend = {
	.ops = &ops, .daemon = &pbftd, .timeout = 4 * RUN,
	.voters = { .n = 4, .total = 4, .faults = 1 },
};

static void send_one(struct load *l, u32 key)
{
	const struct pbft_log_head head = { .seq = rq_store->head.seq + 1 };
	const struct pbft_store_req req = { .client = key, .session = 1, .t = ++l->sent, .op = "" };
	const struct pbft_read read = { .client = pbft_subclient(key, l->sent % 128), .op = "" };

	l->outstanding++;
	if (l->orders)
		pbft_app_apply(app, &head, &req, 1, false);
	else
		pbft_app_read(app, &read);
}

static void start(struct load *all)
{
	loads = all;
	rq_open("kv");
	rq_store->service = &service;
	app = pbft_app_create(rq_store, 0);
	rq_must(pbft_app_bind(app, &backend));
}

/* Run the event loop. */
static void run(struct load *all, u32 count)
{
	const u64 end = fake_now + RUN;

	start(all);
	all->next_at = fake_now;
	while (fake_now < end) {
		u64 next = end;

		for (struct load *l = all; l < all + count; l++)
			for (u32 n = l->next_at <= fake_now ? l->depth - l->outstanding : 0; n; n--)
				send_one(l, FIRST_KEY + (l - all));
		pbft_app_flush(app);
		pbft_app_tick(app, fake_now);
		for (struct load *l = all; l < all + count; l++)
			next = l->outstanding < l->depth ? min(next, l->next_at) : next;
		fake_now = max(fake_now + 1, min(next, pbft_app_deadline(app)));
	}
	pbft_app_destroy(app);
}

static struct load beside(struct load load, struct load rival, u32 count)
{
	struct load all[8] = { load };

	for (u32 i = 1; i <= count; i++)
		all[i] = rival;
	run(all, 1 + count);
	printf("# %u operations, the longest wait %llu us\n", all->done,
	       (unsigned long long)(all->longest / US));
	return *all;
}

/* Return the percentage of its throughput that @load keeps beside @count keys that run @rival. */
static u32 kept(struct load load, struct load rival, u32 count)
{
	return 100ull * beside(load, rival, count).done * (load.cost + load.pause) / RUN;
}

/* Does @load, which has one operation at a time, wait for at most two rounds of @rival's reads? */
static bool waits_little(struct load load, struct load rival, u32 count)
{
	const struct load got = beside(load, rival, count);
	const u64 most = 2 * (PBFT_READ_ROUND + PBFT_READ_TURN + 2 * rival.cost);

	return got.longest <= most && got.done >= RUN / (most + load.pause);
}

static void test_memory(void)
{
	static const u8 op[60000];
	const struct pbft_read read = { .op = op, .op_len = sizeof(op) };
	struct pbft_read_queue q;

	pbft_read_queue_init(&q);
	for (u32 i = 0; i < 1000; i++)
		pbft_read_queue_add(&q, pbft_reader_get(&q, i / 100), &read, 0, 1);
	ok(pbft_reader_get(&q, 0)->bytes <= PBFT_READ_QUEUE_KEY, "a key's queue is bounded");
	ok(q.bytes < PBFT_READ_QUEUE_TOTAL + 2 * sizeof(op), "so are all queues together");
	ok(pbft_reader_get(&q, 9)->bytes, "each key has a place");
	pbft_read_queue_clear(&q);
}

static void test_queued(void)
{
	struct load load = { .cost = 100 * US };

	start(&load);
	for (u32 i = 0; i < 100; i++)
		send_one(&load, FIRST_KEY);
	ok(load.done == 40, "reads execute on arrival for 4 ms");
	pbft_app_serve_reads(app, fake_now);
	load.done = 0;
	pbft_app_serve_reads(app, fake_now);
	ok(load.done == 5, "a pass serves the queues for 0.5 ms");
	load.done = 0;
	fake_now += backend.timeout;
	pbft_app_serve_reads(app, fake_now);
	ok(!load.done && !app->reads.bytes, "reads that have waited for Timeout are dropped");
	pbft_app_destroy(app);
}

static void test_latecomer(void)
{
	struct load all[2] = { { .cost = 1000 * US, .depth = 64 }, { .cost = 1000 * US, .depth = 64 } };

	all[1].next_at = fake_now + RUN / 2;
	run(all, 2);
	ok(all[1].done <= 150, "a key cannot save up the time that it has not used (%u)", all[1].done);
}

int main(void)
{
	const struct load reader = { .cost = 5 * US, .depth = 1, .pause = 100 * US };
	const struct load rare = { .cost = 5 * US, .depth = 1, .pause = 100000 * US };
	const struct load writer = { .cost = 10 * US, .depth = 1, .pause = 200 * US, .orders = true };
	const struct load heavy = { .cost = 3000 * US, .depth = 4 };
	const struct load excess = { .cost = 3000 * US, .depth = 2048 };
	const struct load flood = { .cost = 20 * US, .depth = 2048 };
	const struct load polls = { .cost = 1000 * US, .depth = 64, .polls = true };

	fake_now = 10 * NSEC_PER_SEC;
	ok(kept(heavy, heavy, 0) >= 99 && kept(flood, flood, 0) >= 99, "a lone key is not slowed");
	ok(kept(flood, rare, 1) >= 99, "a key that is rarely active costs it nothing");
	ok(kept(heavy, reader, 1) >= 99, "nor does a single reader");
	ok(kept(heavy, writer, 1) >= 99 && kept(flood, writer, 1) >= 95, "nor does a single writer");
	ok(kept(heavy, heavy, 1) >= 45 && kept(flood, flood, 3) >= 22, "equal keys get equal shares");
	ok(kept(heavy, heavy, 1) <= 55, "the key that came first gets no more");
	ok(kept(flood, heavy, 1) >= 45, "keys share by time, not by the number of reads");
	ok(waits_little(reader, heavy, 1), "a single reader waits little beside long reads");
	ok(waits_little(reader, flood, 1), "and beside many short ones");
	ok(waits_little(reader, excess, 1), "and beside a key that floods its queue");
	ok(waits_little(writer, heavy, 6), "a single writer waits little beside six keys' long reads");
	ok(waits_little(writer, polls, 1), "and beside polls that each of its writes wakes");
	test_latecomer();
	test_queued();
	test_memory();
	pbft_store_close(rq_store);
	return done_testing();
}
