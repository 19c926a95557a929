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
	u64 next_at;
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
	rq_open("kv", 3);
	rq_store->service = &service;
	app = pbft_app_create(rq_store, 0);
	rq_must(pbft_app_bind(app, &backend));
}

/* Run the event loop, and return how many operations of the first key it has executed. */
static u32 run(struct load *all, u32 count)
{
	const u64 end = fake_now + RUN;

	start(all);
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
	return all->done;
}

/* Return the percentage of its throughput that @load keeps beside @count keys that run @rival. */
static u32 kept(struct load load, struct load rival, u32 count)
{
	struct load all[8] = { load };
	u32 percent;

	for (u32 i = 1; i <= count; i++)
		all[i] = rival;
	percent = 100ull * run(all, 1 + count) * (load.cost + load.pause) / RUN;
	printf("# %u percent\n", percent);
	return percent;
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

/* Return how many reads of 100 us @key may execute on arrival in one round. */
static u32 turn(struct pbft_read_queue *q, u32 key)
{
	struct pbft_reader *r = pbft_reader_get(q, key);
	u32 n;

	for (n = 0; n < 100 && pbft_read_queue_admits(q, r, fake_now); n++) {
		fake_now += 100 * US;
		pbft_read_queue_charge(q, r, 100 * US, fake_now);
	}
	pbft_read_queue_end_round(q);
	return n;
}

static void test_turns(void)
{
	struct pbft_read_queue q;

	pbft_read_queue_init(&q);
	ok(turn(&q, 1) == 5, "a turn takes 0.5 ms");
	ok(turn(&q, 1) == 40, "or 4 ms once the key is known to be alone");
	fake_now += 900 * NSEC_PER_MSEC;
	turn(&q, 2);
	ok(turn(&q, 2) == 5, "a key is not alone within a second of another's read");
	pbft_read_queue_clear(&q);
}

static void test_queued(void)
{
	struct load load = { .cost = 100 * US };

	start(&load);
	for (u32 i = 0; i < 100; i++)
		send_one(&load, FIRST_KEY);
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

int main(void)
{
	const struct load reader = { .cost = 5 * US, .depth = 1, .pause = 100 * US };
	const struct load rare = { .cost = 5 * US, .depth = 1, .pause = 100000 * US };
	const struct load writer = { .cost = 10 * US, .depth = 1, .pause = 200 * US, .orders = true };
	const struct load heavy = { .cost = 3000 * US, .depth = 4 };
	const struct load excess = { .cost = 3000 * US, .depth = 2048 };
	const struct load flood = { .cost = 20 * US, .depth = 2048 };
	const struct load steady = { .cost = 400 * US, .depth = 1 };
	const struct load polls = { .cost = 1000 * US, .depth = 64, .polls = true };

	fake_now = 10 * NSEC_PER_SEC;
	ok(kept(heavy, heavy, 0) >= 99 && kept(flood, flood, 0) >= 99, "a lone key is not slowed");
	ok(kept(flood, rare, 1) >= 85, "a key that is rarely active costs it little");
	ok(kept(heavy, heavy, 1) >= 45 && kept(flood, flood, 3) >= 22, "equal keys get equal shares");
	ok(kept(heavy, heavy, 1) <= 55, "the key that came first gets no more");
	ok(kept(reader, heavy, 1) >= 50, "a single reader keeps half beside long reads");
	ok(kept(reader, flood, 1) >= 50, "and beside many short ones");
	ok(kept(reader, steady, 1) >= 50, "and beside reads that never exceed a turn");
	ok(kept(flood, heavy, 1) >= 50, "keys share by time, not by the number of reads");
	ok(kept(writer, heavy, 1) >= 50, "a single writer keeps half beside long reads");
	ok(kept(writer, polls, 1) >= 50, "and beside polls that each of its writes wakes");
	ok(kept(writer, heavy, 6) >= 40, "the reads of many keys take about half of the time");
	ok(kept(writer, excess, 1) >= 75, "a key that floods its queue gets less");
	ok(kept(heavy, reader, 1) >= 33, "a key with long reads keeps a third beside short ones");
	test_turns();
	test_queued();
	test_memory();
	pbft_store_close(rq_store);
	return done_testing();
}
