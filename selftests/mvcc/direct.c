// SPDX-License-Identifier: GPL-2.0
/* A cluster in one process for the tests of the service mvcc: see direct.h. */
#include <stdio.h>
#include <unistd.h>

#include "../unit/kvstore.h"
#include "direct.h"
#include "libpbft/client_priv.h"
#include "pbftd/votes/ticker.h"
#include "pbftd/votes/vote.h"
#include "store/origin.h"

#define CLIENT	100
#define VOTERS	4

struct pending {
	struct list_head node;
	pbft_done_fn done;
	void *arg;
	u64 t;
	bool packed;
	u32 len;
	u8 op[];
};

struct direct direct;
struct pbft_mvcc_response *direct_response;
u64 random_state;

static struct pbft_cluster cluster;
static u64 shared_uses;
static bool unforked = true;
static struct pbft_transport transport = {
	.port.guard = { .shared_uses = &shared_uses, .unforked = &unforked },
};
static struct pbft_client client;
static struct pbft_voters voters;
static struct pbft_ticker ticker[VOTERS];
static struct list_head to_order, to_read, waiting;
static struct pbft_store_results results;
static u64 next_t[256], next_read, tick_at;

static void must(int err)
{
	if (!err)
		return;
	printf("Bail out! %s\n", direct.st->err);
	exit(1);
}

void seed_random(void)
{
	const char *seed = getenv("SEED");

	random_state = seed ? strtoull(seed, NULL, 0) : (u64)time(NULL) * 1000 + getpid() % 1000;
	printf("# SEED=%llu\n", (unsigned long long)random_state);
}

u64 random_below(u64 limit)
{
	u64 z = random_state += 0x9e3779b97f4a7c15ull;	/* splitmix64 */

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
	z = (z ^ z >> 27) * 0x94d049bb133111ebull;
	return (z ^ z >> 31) % limit;
}

/* ---- executing ordered operations in batches --------------------------------------- */

static struct pbft_store_req request(u32 id, const void *op, u32 len)
{
	u64 *t = &next_t[id % ARRAY_SIZE(next_t)];

	return (struct pbft_store_req){ .client = id, .session = 1, .t = ++*t, .op = op, .op_len = len };
}

static void apply(const struct pbft_store_req *reqs, u32 count)
{
	const struct pbft_log_head head = { .seq = direct.st->head.seq + 1, .time = direct.agreed };

	results.count = 0;
	results.bytes.len = 0;
	must(pbft_apply_batch(direct.st, &head, reqs, count, &results));
	direct.largest_batch = max_t(u64, direct.largest_batch, direct.st->apply->budget.batch_work);
}

struct mvcc_reader direct_execute(u32 id, const void *op, u32 len)
{
	struct pbft_store_req reqs[PBFT_CLIENT_WINDOW];
	u32 n;

	for (n = 0; n < direct.load_count; n++)
		reqs[n] = request(DIRECT_LOADER, direct.load.data, direct.load.len);
	reqs[n] = request(id, op, len);
	apply(reqs, n + 1);
	return (struct mvcc_reader){ results.bytes.data + results.r[n].off, results.r[n].len, false };
}

u64 direct_tick(u32 voter, u64 time)
{
	const u64 farthest = direct.clock.phase << PBFT_TICK_TIME_BITS | PBFT_TICK_TIME_MAX;
	const struct pbft_voter_op op = {
		.magic = PBFT_TICK_MAGIC, .value = cpu_to_le64(time == U64_MAX ? farthest : time),
	};
	struct mvcc_reader r = direct_execute(pbft_limit_id(direct.st->opts.epoch, voter), &op,
					      sizeof(op));

	direct.ticks++;
	direct.clock.time = mvcc_get(&r, 8);
	direct.clock.phase = mvcc_get(&r, 8);
	direct.clock.since = mvcc_get(&r, 8);
	direct.clock.deadline = mvcc_get(&r, 8);
	return direct.clock.time;
}

static void tick(void)
{
	if (fake_now < tick_at)
		return;
	tick_at = fake_now + PBFT_TICK_PERIOD;
	for (u32 i = 0; direct.ticking && i < VOTERS; i++) {
		if (direct.silent & 1u << i ||
		    !pbft_ticker_wanted(&ticker[i], fake_now, mvcc_needs_ticks(direct.st)))
			continue;
		direct_tick(i, pbft_ticker_send(&ticker[i], fake_now));
		pbft_ticker_answered(&ticker[i], fake_now, &direct.clock);
	}
}

static void finish(struct pending *p, int err, u8 status, const void *result, u32 len)
{
	list_del(&p->node);
	transport.calls.calling = true;
	p->done(p->arg, err, status, result, len);
	transport.calls.calling = false;
	free(p);
}

static u32 run_batch(void)
{
	struct pbft_store_req reqs[PBFT_CLIENT_WINDOW];
	struct pending *p;
	u32 count = 0;

	list_for_each_entry(p, &to_order, node)
		if (count < ARRAY_SIZE(reqs))
			reqs[count++] = request(CLIENT, p->op, p->len);
	if (count)
		apply(reqs, count);
	direct.ordered += count;
	for (u32 i = 0; i < count; i++)
		finish(list_first_entry(&to_order, struct pending, node), 0, results.r[i].status,
		       results.bytes.data + results.r[i].off, results.r[i].len);
	return count;
}

/* ---- answering unordered reads and long polls -------------------------------------- */

static u32 answer_read(u64 t, const struct pbft_result *res)
{
	struct pending *p;

	list_for_each_entry(p, &waiting, node) {
		if (p->t != t)
			continue;
		client.flow.batch = direct.st->head.seq;
		direct.read_bytes += res ? res->len : 0;
		if (res)
			finish(p, 0, res->status, res->data, res->len);
		else if (p->packed)
			finish(p, -EAGAIN, 0, NULL, 0);
		else
			list_move_tail(&p->node, &to_order);
		break;
	}
	return 1;
}

static u32 try_read(const struct pbft_read *read, u64 until)
{
	struct pbft_read_answer ans = { 0 };
	struct pbft_result res;
	const int ret = pbft_apply_read(direct.st, read, &res, &ans.since);

	must(min(ret, 0));
	ans.res = ret && !direct.reads_fail ? &res : NULL;
	return pbft_waiters_add(&direct.waiters, read, &ans, until, DIRECT_TIMEOUT / 2) ? 0 :
	       answer_read(read->t, ans.res);
}

static u32 run_reads(void)
{
	struct pbft_waiter *w;
	u32 count = 0;

	while (!list_empty(&to_read)) {
		struct pending *p = list_first_entry(&to_read, struct pending, node);

		list_move_tail(&p->node, &waiting);
		direct.reads++;
		count += try_read(&(struct pbft_read){ CLIENT, false, 1, p->t, p->op, p->len }, 0);
	}
	while ((w = pbft_waiters_take(&direct.waiters, fake_now))) {
		count += w->woken ? try_read(&w->read, w->until) : answer_read(w->read.t, w->answer.res);
		free(w);
	}
	return count;
}

/* ---- mocks of the clock and of libpbft's client, substituted with --wrap ----------- */

__typeof__(pbft_client_submit) __wrap_pbft_client_submit, __wrap_pbft_client_read,
			       __wrap_pbft_client_long_poll, __wrap_pbft_client_read_bulk;
__typeof__(pbft_client_read_packed) __wrap_pbft_client_read_packed;
__typeof__(pbft_client_poll) __wrap_pbft_client_poll;
__typeof__(pbft_client_deadline) __wrap_pbft_client_deadline;

static int enqueue(struct list_head *list, const void *op, u32 len, pbft_done_fn done, void *arg)
{
	struct pending *p = len > PBFT_OP_MAX ? NULL : malloc(sizeof(*p) + len);

	if (!p)
		return -EMSGSIZE;
	*p = (struct pending){ .done = done, .arg = arg, .t = ++next_read, .len = len };
	memcpy(p->op, op, len);
	list_add_tail(&p->node, list);
	return 0;
}

int __wrap_pbft_client_submit(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			      pbft_done_fn done, void *arg)
{
	return enqueue(&to_order, op, len, done, arg);
}

int __wrap_pbft_client_read(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			    pbft_done_fn done, void *arg)
{
	return enqueue(direct.order_reads || len > cluster.mtu ? &to_order : &to_read, op, len, done,
		       arg);
}

int __wrap_pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len,
				   pbft_done_fn done, void *arg)
{
	if (direct.order_reads || len > cluster.mtu || enqueue(&to_read, op, len, done, arg))
		return -EAGAIN;
	container_of(to_read.prev, struct pending, node)->packed = true;
	direct.packed_reads++;
	return 0;
}

int __wrap_pbft_client_long_poll(struct pbft_client *c, const void *op, u32 len, u64 timeout,
				 pbft_done_fn done, void *arg)
{
	return __wrap_pbft_client_read(c, op, len, timeout, done, arg);
}

int __wrap_pbft_client_read_bulk(struct pbft_client *c, const void *op, u32 len, u64 timeout,
				 pbft_done_fn done, void *arg)
{
	return __wrap_pbft_client_read(c, op, len, timeout, done, arg);
}

u64 __wrap_pbft_client_deadline(const struct pbft_client *c)
{
	return list_empty(&to_order) && list_empty(&to_read) ?
		min(pbft_waiters_deadline(&direct.waiters), tick_at) : 0;
}

/*
 * Each round trip advances the virtual time by 100 us, so that time passes even if the client sends
 * requests in a tight loop.
 */
int __wrap_pbft_client_poll(struct pbft_client *c, u64 wait)
{
	const u32 count = run_batch() + run_reads();
	const u64 due = max(__wrap_pbft_client_deadline(c), fake_now);

	fake_now += count ? 100000 : min(wait, due - fake_now);
	tick();
	return count;
}

/* ---- the interface for tests, declared in direct.h --------------------------------- */

static void open_store(u64 limit)
{
	static u32 opened;
	struct pbft_store_opts opts = {
		.service = &pbft_service_mvcc, .cluster = TEST_CLUSTER, .epoch = 1, .map_size = limit,
		.voters = &voters,
	};
	char name[16], err[PBFT_ERR_MAX];

	if (!opened)
		test_begin();
	snprintf(name, sizeof(name), "db%u", opened++);
	opts.dir = test_path(name);
	if (pbft_apply_open(&direct.st, &opts, err, sizeof(err))) {
		printf("Bail out! %s\n", err);
		exit(1);
	}
	direct.st->opts.dir = "test store";
	direct.st->apply->execute_vote = pbft_vote_execute;
	pbft_waiters_init(&direct.waiters, direct.st);
	memset(next_t, 0, sizeof(next_t));
}

void direct_open(u64 limit)
{
	fake_now = NSEC_PER_SEC;
	direct = (struct direct){ .agreed = 1700000000 * NSEC_PER_SEC, .ticking = true };
	cluster = (struct pbft_cluster){
		.mtu = 1400,
		.cfg = { .n = VOTERS, .f = 1, .t_base = DIRECT_TIMEOUT, .read_only = true },
	};
	pbft_voters_init(&voters, &cluster.cfg);
	client = (struct pbft_client){ .transport = &transport, .channel.cluster = &cluster };
	client.accept.read_only = true;
	pbft_flow_init(&client.flow);
	direct.client = &client;
	open_store(limit);
	must(pbft_mvcc_open(&direct.m, &client));
	INIT_LIST_HEAD(&to_order);
	INIT_LIST_HEAD(&to_read);
	INIT_LIST_HEAD(&waiting);
	tick_at = 0;
	memset(ticker, 0, sizeof(ticker));
	for (u32 i = 0; i < VOTERS; i++)
		pbft_ticker_begin(&ticker[i], fake_now, DIRECT_TIMEOUT, false);
}

void direct_close(void)
{
	pbft_mvcc_response_free(direct_response);
	direct_response = NULL;
	pbft_mvcc_close(direct.m);
	direct.ticking = false;
	while (!list_empty(&to_order) || !list_empty(&to_read) || !list_empty(&waiting))
		__wrap_pbft_client_poll(&client, U64_MAX);
	pbft_waiters_destroy(&direct.waiters);
	pbft_store_close(direct.st);
}

void direct_lose_history(void)
{
	const u64 limit = direct.st->opts.map_size;

	pbft_waiters_destroy(&direct.waiters);
	pbft_store_close(direct.st);
	open_store(limit);
	client.flow.batch = 0;
	while (!list_empty(&waiting))
		list_move_tail(waiting.next, &to_read);
}

void direct_run(u64 ns)
{
	const u64 until = fake_now + ns;

	while (fake_now < until)
		pbft_mvcc_poll(direct.m, until - fake_now);
}

int direct_call(const struct pbft_mvcc_request *rq)
{
	pbft_mvcc_response_free(direct_response);
	return pbft_mvcc_call(direct.m, rq, 60 * NSEC_PER_SEC, &direct_response);
}

s64 direct_revision(void)
{
	return CALL(PBFT_MVCC_STATUS) ? -1 : direct_response->revision;
}

static void count_update(void *arg, int err, const struct pbft_mvcc_update *u)
{
	struct direct_watch *w = arg;

	w->created |= u->created;
	w->events += u->n_events;
	w->updates += !!u->n_events;
	w->err = err;
}

void direct_watch_open(struct direct_watch *w, struct pbft_slice key, struct pbft_slice end,
		       s64 start)
{
	*w = (struct direct_watch){ 0 };
	must(pbft_mvcc_watch_open(&w->w, direct.m, key, end, start, PBFT_MVCC_PREV_KV, count_update, w));
}

void direct_watch(struct direct_watch *w, struct pbft_slice key, struct pbft_slice end, s64 start)
{
	direct_watch_open(w, key, end, start);
	while (!w->created && !w->err)
		pbft_mvcc_poll(direct.m, U64_MAX);
}

void direct_restore(void)
{
	struct pbft_origin origin;

	must(pbft_store_begin(direct.st) ?: pbft_store_origin(direct.st, &origin));
	origin.restores++;
	must(pbft_store_set_origin(direct.st, &origin));
}

u32 direct_records(enum mvcc_record type)
{
	struct pbft_op op = { .st = direct.st };
	const u8 prefix = type;
	struct pbft_pairs pairs;
	MDB_val k, v;
	u32 count = 0;

	must(pbft_store_begin(direct.st) ?: pbft_pairs_start(&op, &pairs, &prefix, 1, "", 0));
	while (pbft_pairs_next(&pairs, &k, &v) > 0)
		count++;
	pbft_pairs_end(&pairs);
	return count;
}
