// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the scheduling among client keys with all 128 ids of a key, which pbft-sim-keys cannot have.
 * Four cores run in virtual time, and every message takes one step. Clients send to all replicas, so
 * that all backups time them.
 */
#include "core/internal.h"
#include "../tap.h"

#define N	4
#define US	1000ull
#define MS	(1000 * US)
#define STEP	(200 * US)
#define QUEUE	32768
#define LIGHT	100
#define HEAVY	101

struct load {
	u32 owner, ids, depth;
	u32 cost;		/* of a request, in microseconds */
	u64 think;		/* the pause after a result */
	u64 cheap;		/* the first so many requests of each id take 1 us */
	u64 limited;		/* the first so many requests of each id have a share of 5 percent */
	bool neglected;		/* the primary never gets the requests of the first id */

	u64 sent[PBFT_KEY_USERS], done[PBFT_KEY_USERS];
	u64 total, done_at, longest_gap;
};

static struct replica {
	struct pbft_core *core;
	struct pbft_buf *inbox[QUEUE];
	u32 taken, arrived, sent;
	struct pbft_out tasks[1024];
	u32 task, task_end;
	u64 busy_until, tick_at;
} replicas[N];

static const struct pbft_wire_id wire = { 5, 1, N };
static struct load loads[2];
static u64 now, view;
static bool one_thread;		/* a replica receives nothing while it executes, as in userspace */
static u64 stall_at;		/* when the primary's application stops; 0: never */

static struct load *load_of(u32 id)
{
	return &loads[pbft_subclient_owner(id) != loads[0].owner];
}

static void post(u64 to, const struct pbft_hdr *h)
{
	const u32 len = le32_to_cpu(h->length), auth = pbft_wire_auth_len(h->type, N);
	const struct pbft_hdr *inner = h->type == PBFT_RELAY ? h + 1 : h;
	struct pbft_buf *buf = pbft_buf_alloc(len + auth);

	if (loads[1].neglected && le32_to_cpu(inner->sender) == loads[1].owner)
		to &= ~1ull;
	buf->len = len + auth;
	memcpy(buf->data, h, len);
	memset(buf->data + len, 0, auth);
	for (u32 i = 0; i < N; i++)
		if (to >> i & 1 && replicas[i].sent - replicas[i].taken < QUEUE)
			replicas[i].inbox[replicas[i].sent++ % QUEUE] = pbft_buf_get(buf);
	pbft_buf_put(buf);
}

static void submit(struct load *l)
{
	for (u32 i = 0; i < l->ids && now >= l->done_at + l->think; i++) {
		while (l->sent[i] < l->done[i] + l->depth) {
			struct pbft_request m = { .session = cpu_to_le64(1) };

			pbft_wire_header(&m.hdr, &wire, PBFT_REQUEST, sizeof(m),
					 pbft_subclient(l->owner, i), 0, ++l->sent[i]);
			post(U64_MAX, &m.hdr);
		}
	}
}

static void complete(const struct pbft_reply *m)
{
	const u32 id = le32_to_cpu(m->client);
	struct load *l = load_of(id);
	u64 *done = &l->done[id == l->owner ? 0 : pbft_subclient_index(id)];

	if (le64_to_cpu(m->t) != *done + 1)
		return;
	++*done;
	l->total++;
	l->longest_gap = max(l->longest_gap, now - l->done_at);
	l->done_at = now;
}

static void drain(struct replica *r)
{
	struct pbft_out out;

	while (pbft_ready(r->core, &out, 1)) {
		if (out.type == PBFT_OUT_APPLY || out.type == PBFT_OUT_SNAPSHOT) {
			r->tasks[r->task_end++ % ARRAY_SIZE(r->tasks)] = out;
			continue;
		}
		if (out.type == PBFT_OUT_SEND && !out.client)
			post(out.to, (const void *)out.buf->data);
		else if (out.type == PBFT_OUT_SEND && r == &replicas[1])
			complete((const void *)out.buf->data);
		pbft_out_release(&out);
	}
	r->tick_at = min(r->tick_at, pbft_next_deadline(r->core));
	view = max(view, r->core->view);
}

static void receive(struct replica *r)
{
	struct pbft_verdict verdict;

	memset(&verdict, 0xff, sizeof(verdict));
	pbft_burst_begin(r->core);
	while (r->taken != r->arrived) {
		struct pbft_buf *buf = r->inbox[r->taken++ % QUEUE];
		struct pbft_packet pkt = { .data = buf->data, .len = buf->len, .buf = buf };

		if (pbft_wire_check(&wire, buf->data, buf->len, &pkt.head) != PBFT_OK)
			abort();
		pbft_step(r->core, now, &pkt, &verdict);
		pbft_buf_put(buf);
		drain(r);
	}
	pbft_burst_end(r->core, now);
	if (now >= r->tick_at) {
		r->tick_at = U64_MAX;
		pbft_tick(r->core, now);
	}
	drain(r);
}

/* Each replica is two percent faster than the one before. */
static void execute(struct replica *r)
{
	static struct pbft_result results[PBFT_BATCH_MAX];
	static const struct pbft_digest state;

	while (r->task != r->task_end && now >= r->busy_until) {
		struct pbft_out *out = &r->tasks[r->task % ARRAY_SIZE(r->tasks)];
		const u32 count = pbft_batch_count(out->batch);
		u64 time = 0;

		for (u32 i = 0; i < count; i++) {
			const struct pbft_batch_item *it = &out->batch->items[i];
			const struct load *l = load_of(it->client);
			const u32 cost = it->t <= l->cheap ? 1 : l->cost;

			results[i].cost = cost - cost / 50 * (r - replicas);
			results[i].rest = (struct pbft_rest){ .share = it->t <= l->limited, .us = 19 * cost };
			time += results[i].cost * US;
		}
		if (!r->busy_until && time > STEP / 2) {
			r->busy_until = now + time;
			return;
		}
		r->busy_until = 0;
		if (out->type == PBFT_OUT_APPLY)
			pbft_executed(r->core, now, out->head.seq, results, count);
		else
			pbft_checkpointed(r->core, now, out->head.seq, &state);
		pbft_out_release(out);
		r->task++;
		drain(r);
	}
}

static void start(struct replica *r)
{
	struct pbft_config cfg = { .cluster = 5, .epoch = 1, .n = N, .f = 1, .genesis = true };
	static const struct pbft_log_head zero;

	pbft_config_default(&cfg);
	cfg.self = r - replicas;
	cfg.journal = false;
	memset(r, 0, sizeof(*r));
	r->core = pbft_core_create(&cfg, now);
	pbft_client_add(r->core, loads[0].owner);
	pbft_client_add(r->core, loads[1].owner);
	pbft_bind(r->core, now, &zero);
}

static void stop(struct replica *r)
{
	while (r->taken != r->sent)
		pbft_buf_put(r->inbox[r->taken++ % QUEUE]);
	while (r->task != r->task_end)
		pbft_out_release(&r->tasks[r->task++ % ARRAY_SIZE(r->tasks)]);
	pbft_core_destroy(r->core);
}

/* Run two loads for @ms. The second begins a little later, in a cluster that has seen costs. */
static void run(struct load a, struct load b, u64 ms)
{
	const u64 begin = 1000 * MS;
	struct replica *r;

	now = begin;
	view = 0;
	loads[0] = a;
	loads[1] = b;
	loads[0].done_at = begin - a.think;
	loads[1].done_at = begin + 2 * MS;
	for (r = replicas; r < replicas + N; r++)
		start(r);
	for (; now < begin + ms * MS; now += STEP) {
		submit(&loads[0]);
		submit(&loads[1]);
		for (r = replicas; r < replicas + N; r++)
			r->arrived = r->sent;
		for (r = replicas; r < replicas + N; r++) {
			if (!one_thread || !r->busy_until)
				receive(r);
			if (r != replicas || !stall_at || now < begin + stall_at)
				execute(r);
		}
	}
	for (r = replicas; r < replicas + N; r++)
		stop(r);
	diag("%llu and %llu requests in %llu ms, view %llu", (unsigned long long)loads[0].total,
	     (unsigned long long)loads[1].total, (unsigned long long)ms, (unsigned long long)view);
}

static const struct load light = { .owner = LIGHT, .ids = 1, .depth = 1, .cost = 10 };
static const struct load once = { .owner = LIGHT, .ids = 1, .depth = 1, .cost = 10, .think = 900 * MS };

static struct load heavy(u32 ids, u32 depth, u32 cost)
{
	return (struct load){ .owner = HEAVY, .ids = ids, .depth = depth, .cost = cost };
}

/* The percentage of a run of @ms that the second load has spent executing. */
static u64 heavy_percent(u64 ms)
{
	return loads[1].total * loads[1].cost / ms / 10;
}

static void test_expensive(void)
{
	run(light, heavy(128, 64, 30000), 6000);
	ok(!view && loads[0].longest_gap < 600 * MS, "beside expensive requests, a key waits 0.6 timeouts");
	ok(heavy_percent(6000) >= 90, "and the applications do not idle for it");
	run(light, heavy(2, 2, 400000), 5000);
	ok(loads[1].total >= 10 && !view, "requests that exceed a key's work are still served");
}

static void test_limits(void)
{
	struct load changing = heavy(128, 64, 2000), neglected = heavy(32, 1, 500);

	run(light, heavy(128, 64, 20), 500);
	ok(!view && loads[0].longest_gap < 20 * MS && heavy_percent(500) >= 90,
	   "a flood gets all the time, and delays another key by 512 requests");
	changing.cheap = 20;
	run(light, changing, 3000);
	ok(loads[0].longest_gap < 520 * changing.cost * US, "so does a key whose requests become expensive");
	neglected.neglected = true;
	run(once, neglected, 1500);
	ok(view, "a proposer that serves only the key's other ids is replaced");
	stall_at = 10 * MS;
	run(light, heavy(0, 0, 0), 400);
	ok(loads[0].total > 100 && !view, "a stall of the proposer's application does not stop a light key");
	stall_at = 0;
}

static void test_share(void)
{
	struct load l = heavy(1, 8, 2000);

	l.limited = U64_MAX;
	run(light, l, 2000);
	ok(!view && loads[1].total && heavy_percent(2000) <= 6, "a key keeps to its share");
	l.limited = 5;
	run(light, l, 2000);
	ok(!view && heavy_percent(2000) >= 80, "a key that loses its share gets all the time again");
}

int main(void)
{
	test_expensive();
	test_limits();
	test_share();
	diag("replicas with one thread");
	one_thread = true;
	test_expensive();
	return done_testing();
}
