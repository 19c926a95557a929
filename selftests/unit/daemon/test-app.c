// SPDX-License-Identifier: GPL-2.0
/*
 * Tests pbftd's application layer with a real store and a mock backend, which stands in for the
 * replica. Tentatively executed batches must be answered like others, once and in order, and must
 * leave no trace when they are undone.
 */
#include <errno.h>
#include <stdio.h>

#include "../kvstore.h"
#include "apply/service.h"
#include "lib/ops/kv.h"
#include "pbftd/app/app_internal.h"
#include "pbftd/app/checkpoint_delay.h"
#include "pbftd/app/limit_announce.h"
#include "../tap.h"

/* What the application last reported to the mock backend, and how many batches it has answered. */
static struct seen {
	u64 executed, count, checkpointed;
	struct pbft_digest root;
	struct pbft_log_head bound;
	struct pbft_read_answer read;
	char value[64];
	u32 datagram;		/* size of the last datagram to a peer */
} seen;

static struct pbft_app *app;
static struct pbft_store *st;

/* ---- the mock backend -------------------------------------------------------------- */

static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	seen.bound = *head;
	return 0;
}

static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *results,
		       u32 count)
{
	seen.executed = seq;
	seen.count++;
	return 0;
}

static int on_checkpointed(struct pbft_backend *b, u64 seq, const struct pbft_digest *root)
{
	seen.checkpointed = seq;
	seen.root = *root;
	return 0;
}

static int on_read_done(struct pbft_backend *b, const struct pbft_read *read,
			const struct pbft_read_answer *ans)
{
	seen.read = *ans;
	snprintf(seen.value, sizeof(seen.value), "%.*s",
		 ans->res->len > 5 ? (int)ans->res->len - 5 : 0,
		 (const char *)ans->res->data + 5);
	return 0;
}

static u32 mtu_now = 1400;

static u32 mtu(struct pbft_backend *b)
{
	return mtu_now;
}

static u8 key_now;		/* the key generation that the mock replica uses */
static int look_rc;

static int set_key(struct pbft_backend *b, u8 generation)
{
	key_now = generation;
	return 0;
}

static int refresh_generation(struct pbft_backend *b)
{
	if (!look_rc)
		b->generation = key_now;
	return look_rc;
}

static u64 stable(struct pbft_backend *b)
{
	return 0;
}

static void peer_send(struct pbft_backend *b, u32 peer, const void *data, u32 len)
{
	seen.datagram = len;
}

static const struct pbft_backend_ops ops = {
	.bind = on_bind,
	.executed = on_executed,
	.checkpointed = on_checkpointed,
	.read_done = on_read_done,
	.peer_mtu = mtu,
	.set_key = set_key,
	.refresh_generation = refresh_generation,
	.stable = stable,
	.peer_send = peer_send,
};

static struct pbft_backend backend = { .ops = &ops, .voters = { .n = 4, .total = 4, .faults = 1 } };

/* ---- calls from the backend into the application ----------------------------------- */

/* Execute batch @seq, which puts @value under the key "a". */
static void batch(u64 seq, const char *value, bool tentative)
{
	struct pbft_log_head head = { .seq = seq, .time = seq };
	u8 op[64];
	struct pbft_store_req req = { .client = 100, .session = 1, .t = seq, .op = op };

	req.op_len = pbft_kv_put(op, sizeof(op), "a", 1, value, strlen(value));
	pbft_app_apply(app, &head, &req, 1, tentative);
}

static bool value_is(const char *value, u64 seq)
{
	u8 op[64];
	struct pbft_read read = { .client = 100, .session = 1, .t = 1, .op = op };

	read.op_len = pbft_kv_get(op, sizeof(op), "a", 1);
	memset(&seen.read, 0, sizeof(seen.read));
	pbft_app_read(app, &read);
	if (seen.read.seq == seq && !strcmp(seen.value, value))
		return true;
	diag("it is \"%s\" at %llu: %s", seen.value, (unsigned long long)seen.read.seq,
	     pbft_app_error(app) ?: "");
	return false;
}

static bool answered(u64 seq, u64 count)
{
	pbft_app_flush(app);
	return seen.executed == seq && seen.count == count;
}

static void test_undo(void)
{
	batch(1, "one", false);
	batch(2, "two", true);
	ok(answered(2, 2), "a tentative batch is answered at once");
	ok(value_is("two", 2), "a read sees the write of a tentative batch");
	pbft_app_undo(app, 2);
	ok(value_is("one", 1), "a read sees the old value after the tentative batch is undone");
	batch(2, "other", true);
	pbft_app_undo(app, 2);
	batch(2, "second", false);
	ok(answered(2, 4), "a tentative batch that is undone before its answer is still answered");
	ok(value_is("second", 2), "a read sees the batch that replaced the undone one");
}

/* Poll for the records of a service that has published none. Does the answer come at once? */
static bool poll_is_answered(void)
{
	const struct pbft_read read = {
		.client = 101, .session = 1, .t = 1,
		.op = PBFT_FOLLOW_MAGIC, .op_len = sizeof(PBFT_FOLLOW_MAGIC) - 1,
	};
	const struct pbft_service_ops *before = st->service;
	struct pbft_service_ops service = *pbft_service_of(st);

	service.publishes = "news/";
	st->service = &service;
	memset(&seen.read, 0, sizeof(seen.read));
	pbft_app_read(app, &read);
	st->service = before;
	return seen.read.seq;
}

static void test_suspended(void)
{
	batch(3, "three", true);
	ok(answered(3, 5) && !pbft_store_commit(st) && value_is("second", 2),
	   "a database commit excludes a tentative batch");
	ok(poll_is_answered(), "a long poll does not wait while that batch is set aside");
	batch(4, "four", true);
	ok(answered(4, 6), "the next batch makes a tentative batch final without a second answer");
	ok(value_is("four", 4), "the next read does not wait in that poll's place");
	ok(!poll_is_answered() && app->waiters.count == 1, "a long poll waits again");
	pbft_waiters_clear(&app->waiters);
	ok(!pbft_store_commit(st), "the database commits again with a tentative batch pending");
	pbft_app_snapshot(app, 4);
	ok(seen.checkpointed == 4 && seen.count == 6 && value_is("four", 4),
	   "a snapshot makes a tentative batch final without a second answer");
	ok(pbft_store_snapshot(st, 4, &seen.root),
	   "the store has the snapshot that includes the formerly tentative batch");
}

static void test_bind(void)
{
	batch(5, "five", true);
	ok(answered(5, 7) && !pbft_app_bind(app, &backend) && seen.bound.seq == 4,
	   "a new binding starts before a tentative batch");
	ok(value_is("four", 4),
	   "a read after a new binding sees the state before the tentative batch");
	batch(5, "five", true);
	pbft_store_commit(st);
	ok(!pbft_app_bind(app, &backend) && seen.bound.seq == 4 && value_is("four", 4),
	   "a new binding also drops a tentative batch that a commit has excluded");
	batch(5, "5", false);
	ok(answered(5, 8) && value_is("5", 5), "execution continues from the bound state");
}

/*
 * Act as a peer that requests a whole Merkle tree node of checkpoint @seq. The answer needs several
 * datagrams. Return the size of the last datagram that the application sends.
 */
static u32 served(u64 seq, const struct pbft_digest *root)
{
	const struct pbft_xfer_get get = {
		PBFT_XFER_OF(PBFT_XFER_GET), .level = 1, .seq = cpu_to_le64(seq),
		.len = cpu_to_le32(PBFT_TREE_NODE_MAX), .root = *root,
	};

	seen.datagram = 0;
	pbft_app_peer_recv(app, 1, &get, sizeof(get));
	return seen.datagram;
}

static void test_mtu(void)
{
	const struct pbft_digest root = seen.root;

	ok(served(4, &root) == 1400, "state-transfer datagrams have the size of the backend's MTU");
	mtu_now = 600;
	ok(!pbft_app_bind(app, &backend) && served(4, &root) == 600,
	   "state-transfer datagrams shrink when a new binding has a smaller MTU");
	mtu_now = 1500;
	ok(!pbft_app_bind(app, &backend) && served(4, &root) == 1500,
	   "state-transfer datagrams grow when a new binding has a larger MTU");
}

/*
 * A state fetch starts and is then abandoned, because the next batch arrives after all. The
 * tentative batch before the fetch must become final.
 */
static void test_fetch(void)
{
	const struct pbft_log_head far = { .seq = 100 };
	const struct pbft_digest root = { .b = { 1 } };

	batch(6, "six", true);
	pbft_app_fetch_state(app, &far, &root, 2);
	ok(answered(6, 9) && !pbft_store_commit(st) && st->head.seq == 6,
	   "a tentative batch becomes final when a state fetch starts");
	batch(7, "seven", false);
	ok(answered(7, 10) && value_is("seven", 7),
	   "the next batch executes although a state fetch had started");
}

static bool is_recorded(u8 generation)
{
	u8 last = generation + 1;

	return !pbft_store_generation(st, &last) && last == generation;
}

/*
 * The replica's keys are rotated externally, not by the daemon. The daemon must record the new key
 * generation, and restore it when the replica restarts, because the peers reject older generations.
 */
static void test_keys(void)
{
	key_now = 1;
	look_rc = -EAGAIN;
	pbft_app_rekeyed(app);
	pbft_app_tick(app, 0);
	look_rc = 0;
	pbft_app_tick(app, 0);
	ok(is_recorded(1),
	   "an externally set key generation is recorded, even if the first query for it fails");
	key_now = 0;
	ok(!pbft_app_bind(app, &backend) && key_now == 1,
	   "the recorded key generation is restored at the next binding");
	key_now = 2;
	ok(!pbft_app_bind(app, &backend) && key_now == 2 && is_recorded(2),
	   "a key generation that was set while no daemon was bound is recorded");
	key_now = 255;
	pbft_app_rekeyed(app);
	pbft_app_tick(app, 0);
	pbft_app_revalidate(app);
	pbft_app_tick(app, 0);
	ok(is_recorded(255) && key_now == 255, "key generation 255 is the last, and does not wrap");
	key_now = 0;
	ok(!pbft_app_bind(app, &backend) && key_now == 255,
	   "key generation 255 is restored at the next binding");
}

static void test_null(void)
{
	struct pbft_log_head head = { .seq = 1 };
	struct pbft_read read = { .client = 100 };

	app = pbft_app_create(NULL, 8);
	seen.count = 0;
	ok(!pbft_app_bind(app, &backend), "an application without a store binds");
	pbft_app_apply(app, &head, NULL, 0, true);
	pbft_app_undo(app, 1);
	pbft_app_read(app, &read);
	ok(seen.count == 1 && seen.read.seq == 0,
	   "without a store, undoing a batch only resets the sequence number");
	pbft_app_destroy(app);
}

static const struct pbft_xfer_wait for_ever = { PBFT_XFER_OF(PBFT_XFER_WAIT), .delay_ns = U64_MAX };

static void test_wait_limits(void)
{
	struct pbft_backend b = { .ops = &ops, .timeout = 300, .schedule.n = 4 };
	const struct pbft_digest root = { 0 };
	struct pbft_delay w = { 0 };

	seen.checkpointed = 0;
	pbft_delay_recv(&w, &b, 1000, &for_ever);
	ok(pbft_delay_deadline(&w) == 1100,
	   "checkpoints are delayed for a peer by at most a third of Timeout");
	ok(!pbft_delay_checkpointed(&w, &b, 8, &root) && !seen.checkpointed &&
		   !pbft_delay_end(&w, &b) && seen.checkpointed == 8,
	   "a delayed checkpoint is reported when the delay ends");
	pbft_delay_recv(&w, &b, 2499, &for_ever);
	ok(pbft_delay_deadline(&w) == U64_MAX,
	   "a replica of four delays checkpoints for at most a fifteenth of the time");
	pbft_delay_recv(&w, &b, 2500, &for_ever);
	ok(pbft_delay_deadline(&w) == 2600,
	   "a peer can request another delay after the minimum interval");
}

static void test_wait(void)
{
	const u64 began = now_ns(), seq = st->head.seq + 1;

	seen.checkpointed = 0;
	backend.timeout = 150 * NSEC_PER_MSEC;
	pbft_app_peer_recv(app, 1, &for_ever, sizeof(for_ever));
	batch(seq, "late", false);
	pbft_app_snapshot(app, seq);
	ok(seen.executed == seq, "batches are answered while checkpoints are delayed for a peer");
	while (seen.checkpointed != seq && pbft_app_deadline(app) != U64_MAX)
		pbft_app_tick(app, now_ns());
	ok(seen.checkpointed == seq && now_ns() - began >= backend.timeout / 3,
	   "the application reports a delayed checkpoint when the delay has passed");
	app->wait.until = now_ns() + 3600 * NSEC_PER_SEC;
	batch(seq + 1, "later", false);
	pbft_app_snapshot(app, seq + 1);
	pbft_app_discard(app, seq);
	pbft_app_tick(app, now_ns());
	ok(seen.checkpointed == seq + 1, "the delay ends if the other replicas do not share it");
}

static void test_datagrams(void)
{
	struct pbft_xfer_limit h = {
		PBFT_XFER_OF(PBFT_XFER_LIMIT), .legacy_size = cpu_to_le64(1000),
	};
	const u64 *allowed = pbft_app_limit(app)->allowed, own = allowed[0];
	const u64 unexpected = pbft_app_xfer_stats(app)->unexpected;

	pbft_app_peer_recv(app, 0, &h, sizeof(h));
	pbft_app_peer_recv(app, 4, &h, sizeof(h));
	pbft_app_peer_recv(app, PBFT_N_MAX + 1, &h, sizeof(h));
	ok(allowed[0] == own && !allowed[4] && !allowed[1], "only other voters' datagrams count");
	pbft_app_peer_recv(app, 1, &h, sizeof(h) - 1);
	h.hdr.type = PBFT_XFER_TASKS;
	pbft_app_peer_recv(app, 1, &h, sizeof(h));
	ok(!allowed[1] && pbft_app_xfer_stats(app)->unexpected == unexpected + 2,
	   "a truncated datagram and one of an unknown type are only counted");
	h.hdr.type = PBFT_XFER_LIMIT;
	pbft_app_peer_recv(app, 1, &h, sizeof(h));
	ok(allowed[1] == 1000, "a datagram reaches the handler of its type");
}

int main(void)
{
	test_begin();
	st = test_store("app", 0);
	app = pbft_app_create(st, 0);
	ok(app && !pbft_app_bind(app, &backend) && !seen.bound.seq,
	   "the application binds at batch 0");
	test_undo();
	test_suspended();
	test_bind();
	test_mtu();
	test_fetch();
	test_keys();
	test_wait_limits();
	test_wait();
	test_datagrams();
	ok(!pbft_app_error(app), "the application has reported no error");
	pbft_app_undo(app, 7);
	ok(pbft_app_error(app), "a batch that is final cannot be undone");
	pbft_app_destroy(app);
	pbft_store_close(st);
	test_null();
	return done_testing();
}
