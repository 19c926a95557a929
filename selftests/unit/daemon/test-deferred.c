// SPDX-License-Identifier: GPL-2.0
/*
 * The application defers the backend's calls while they need the commit thread. The database's
 * flushes hang here, so a call that waits for one ends the test with SIGALRM. A second store
 * executes the same batches at once, and has the digests to expect.
 */
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "../kvstore.h"
#include "lib/ops/kv.h"
#include "pbftd/app/app_internal.h"
#include "../tap.h"

#define PUTS	32
#define LARGE	60000
/* This many batches of large values need three commits between two checkpoints. */
#define MANY	80

static struct pbft_backend backend = { .voters = { .n = 4, .total = 4, .faults = 1 } };
static struct pbft_store *st, *twin;
static struct pbft_app *app;
static u64 delivered, executed, checkpointed, read_at;
static u32 out_of_order, own_flushes, follow_ups;
static struct pbft_digest root;
static atomic_bool hangs;
static bool in_twin;

int fdatasync(int fd)
{
	if (gettid() == getpid() && in_twin)
		return 0;
	if (gettid() == getpid())
		own_flushes++;
	while (hangs)
		usleep(1000);
	return 0;
}

static u64 digest_of_twin(struct pbft_digest *out)
{
	in_twin = true;
	if (pbft_store_checkpoint(twin, out))
		abort();
	in_twin = false;
	return twin->head.seq;
}

/* Deliver the next batch, whose values have @size bytes. Only the app gets one that is @undone. */
static void deliver(u32 size, bool tentative, bool undone)
{
	static u8 ops[PUTS][LARGE + 64], value[LARGE];
	const struct pbft_log_head head = { .seq = ++delivered, .time = delivered };
	struct pbft_store_results results = { 0 };
	struct pbft_store_req reqs[PUTS];
	char key[32];

	memset(value, undone ? 0 : head.seq, size);
	for (u32 i = 0; i < PUTS; i++) {
		reqs[i] = (struct pbft_store_req){ 100 + i, 1, head.seq, .op = ops[i] };
		reqs[i].op_len = pbft_kv_put(ops[i], sizeof(ops[i]), key,
					     sprintf(key, "%llu/%u", (unsigned long long)head.seq, i),
					     value, size);
	}
	if (!undone && pbft_apply_batch(twin, &head, reqs, PUTS, &results))
		abort();
	pbft_store_results_free(&results);
	backend.proposed_time = head.time;
	pbft_app_apply(app, &head, reqs, PUTS, tentative);
	/* A deferred batch must be a copy. */
	for (u32 i = 0; i < PUTS; i++)
		memset(ops[i], 0, reqs[i].op_len);
	if (undone)
		pbft_app_undo(app, delivered--);
	pbft_app_flush(app);
}

static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	executed = head->seq;
	return 0;
}

/* Like a userspace replica, this may deliver further batches while it gets results. */
static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *results, u32 n)
{
	out_of_order += seq != executed && seq != executed + 1;
	executed = seq;
	b->proposed_time = 0;
	if (follow_ups && !hangs) {
		follow_ups--;
		deliver(1, false, false);
	}
	return 0;
}

static int on_checkpointed(struct pbft_backend *b, u64 seq, const struct pbft_digest *digest)
{
	checkpointed += seq;
	root = *digest;
	return 0;
}

static int on_read_done(struct pbft_backend *b, const struct pbft_read *read,
			const struct pbft_read_answer *answer)
{
	read_at = answer->seq;
	return 0;
}

static u32 mtu(struct pbft_backend *b)
{
	return 1400;
}

static void peer_send(struct pbft_backend *b, u32 peer, const void *data, u32 len)
{
}

static const struct pbft_backend_ops ops = {
	.bind = on_bind, .executed = on_executed, .checkpointed = on_checkpointed,
	.read_done = on_read_done, .peer_mtu = mtu, .peer_send = peer_send,
};

/* Return the batch whose state answers a read, or 0. */
static u64 read_now(void)
{
	u8 op[64];
	struct pbft_read read = { .client = 100, .session = 1, .t = 1, .op = op };

	read.op_len = pbft_kv_get(op, sizeof(op), "a", 1);
	read_at = 0;
	pbft_app_read(app, &read);
	return read_at;
}

/* Let the disk return, and be the event loop until the commit thread has no more work. */
static void settle(void)
{
	hangs = false;
	do {
		if (pbft_store_checkpoint_fd(st) >= 0)
			poll(&(struct pollfd){ pbft_store_checkpoint_fd(st), POLLIN, 0 }, 1, -1);
		pbft_app_tick(app, now_ns());
	} while (!pbft_app_error(app) && pbft_store_checkpoint_pending(st));
	pbft_app_flush(app);
}

static bool has_state_of_twin(void)
{
	struct pbft_digest want;

	checkpointed = 0;
	pbft_app_snapshot(app, delivered);
	settle();
	return digest_of_twin(&want) == checkpointed && pbft_digest_eq(&root, &want);
}

/* Hang in the commit of a checkpoint, and return its batch. */
static u64 hang_in_checkpoint(void)
{
	deliver(1, false, false);
	checkpointed = 0;
	hangs = true;
	pbft_app_snapshot(app, delivered);
	return delivered;
}

static void test_full_cache(void)
{
	const u64 first = hang_in_checkpoint();
	struct pbft_digest want;
	u64 last;

	for (u32 i = 0; i < MANY; i++)
		deliver(LARGE, true, false);
	deliver(1, true, true);
	deliver(1, true, false);
	pbft_app_confirm(app);
	pbft_app_snapshot(app, delivered);
	pbft_app_tick(app, now_ns());
	ok(executed > first && executed < first + MANY && st->cache.bytes < 56u << 20,
	   "batches wait when the cache is full and the disk hangs");
	ok(!read_now(), "a read does not overtake them");
	last = digest_of_twin(&want);
	follow_ups = 3;
	settle();
	ok(executed == last + 3 && !out_of_order && read_now() == executed,
	   "they are executed in order when the disk returns, and before later ones");
	ok(checkpointed == first + last && pbft_digest_eq(&root, &want),
	   "both checkpoints are reported, and the second has the right digest");
	ok(has_state_of_twin(), "so has the next one");
}

/* A change of the cluster file is made durable in this way. */
static void test_commit_when_idle(void)
{
	const u64 flush = 300 * NSEC_PER_MSEC;
	u64 freed;
	int ret;

	hang_in_checkpoint();
	deliver(1, false, false);
	usleep(flush / 1000);
	freed = now_ns();
	settle();
	ret = pbft_store_commit_when_idle(st, delivered);
	ok(ret == 1 && (!pbft_store_busy(st) || now_ns() - freed >= flush),
	   "a commit that can wait leaves a slow disk to the next checkpoint");
	for (; ret == 1; usleep(1000)) {
		settle();
		ret = pbft_store_commit_when_idle(st, delivered);
	}
	ok(!ret && st->committed == delivered, "it is made if no checkpoint comes");
}

static void test_early_commit(void)
{
	hangs = true;
	for (u32 i = 0; i < MANY / 2; i++)
		deliver(LARGE, false, false);
	ok(pbft_store_busy(st) && executed == delivered,
	   "batches go on while the thread commits 48 MiB between two checkpoints");
	settle();
	ok(has_state_of_twin(), "that does not change the next checkpoint");
}

/* A module of 0.3.0 does not hold its batches back. */
static void test_waiting_checkpoint(void)
{
	const u64 first = hang_in_checkpoint();

	deliver(1, false, false);
	pbft_app_snapshot(app, delivered);
	for (u32 i = 0; i < GROUP_MAX; i++)
		deliver(1, false, false);
	ok(executed == first + 1, "a batch waits for the start of the checkpoint before it");
	ok(pbft_app_is_unsettled(app), "a daemon that stops would wait for it");
	settle();
	ok(st->apply->proposed_time == delivered,
	   "a batch keeps its time, although a full group of results is sent before it");
	ok(checkpointed == 2 * first + 1 && executed == delivered && has_state_of_twin(),
	   "no checkpoint is left out");
}

static void test_fetch(void)
{
	hang_in_checkpoint();
	deliver(1, false, false);
	pbft_app_fetch_state(app, &(struct pbft_log_head){ .seq = 1000 }, &root, 2);
	pbft_app_tick(app, now_ns());
	ok(!pbft_xfer_active(app->xfer), "a state transfer waits for the commit");
	settle();
	ok(pbft_xfer_active(app->xfer) && st->committed == delivered,
	   "it begins when all batches are committed");
}

static void test_bind(void)
{
	const u64 first = hang_in_checkpoint();

	deliver(1, false, false);
	pbft_app_snapshot(app, delivered);
	deliver(1, true, true);
	hangs = false;
	ok(!pbft_app_bind(app, &backend) && executed == first + 1, "the application binds again");
	settle();
	ok(executed == first + 1, "that drops the calls of the earlier binding");
}

int main(void)
{
	alarm(600);
	backend.ops = &ops;
	test_begin();
	st = test_store("db", 0);
	twin = test_store("twin", 0);
	st->opts.background = true;
	app = pbft_app_create(st, 0);
	if (!app || pbft_app_bind(app, &backend))
		abort();
	own_flushes = 0;
	test_full_cache();
	test_commit_when_idle();
	test_early_commit();
	test_waiting_checkpoint();
	test_fetch();
	ok(!own_flushes, "the thread of the event loop has flushed nothing");
	test_bind();
	ok(!pbft_app_error(app), "the application has reported no error");
	pbft_app_destroy(app);
	pbft_store_close(st);
	pbft_store_close(twin);
	return done_testing();
}
