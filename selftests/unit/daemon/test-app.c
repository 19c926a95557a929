// SPDX-License-Identifier: GPL-2.0
/*
 * Tests pbftd's application layer with a real store and a mock backend, which stands in for the
 * replica. Tentatively executed batches must be answered like others, once and in order, and must
 * leave no trace when they are undone.
 */
#include <errno.h>
#include <stdio.h>

#include "../kvstore.h"
#include "lib/ops/kv.h"
#include "pbftd/app/app.h"
#include "pbftd/app/checkpoint_delay.h"
#include "../tap.h"

/* What the application last reported to the mock backend, and how many batches it has answered. */
static struct told {
	u64 executed, count, checkpointed;
	struct pbft_digest root;
	struct pbft_log_head bound;
	struct pbft_read_answer read;
	char value[64];
	u32 datagram;		/* size of the last datagram to a peer */
} told;

static struct pbft_app *app;
static struct pbft_store *st;

/* ---- the mock backend -------------------------------------------------------------- */

static int on_bind(struct pbft_backend *b, const struct pbft_log_head *head)
{
	told.bound = *head;
	return 0;
}

static int on_executed(struct pbft_backend *b, u64 seq, const struct pbft_result *results,
		       u32 count)
{
	told.executed = seq;
	told.count++;
	return 0;
}

static int on_checkpointed(struct pbft_backend *b, u64 seq, const struct pbft_digest *root)
{
	told.checkpointed = seq;
	told.root = *root;
	return 0;
}

static int on_read_done(struct pbft_backend *b, const struct pbft_read *read,
			const struct pbft_read_answer *ans)
{
	told.read = *ans;
	snprintf(told.value, sizeof(told.value), "%.*s",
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
	told.datagram = len;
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

static struct pbft_backend backend = { .ops = &ops };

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
	memset(&told.read, 0, sizeof(told.read));
	pbft_app_read(app, &read);
	if (told.read.seq == seq && !strcmp(told.value, value))
		return true;
	diag("it is \"%s\" at %llu: %s", told.value, (unsigned long long)told.read.seq,
	     pbft_app_error(app) ?: "");
	return false;
}

static bool answered(u64 seq, u64 count)
{
	pbft_app_flush(app);
	return told.executed == seq && told.count == count;
}

static void test_undo(void)
{
	batch(1, "one", false);
	batch(2, "two", true);
	ok(answered(2, 2), "a tentative batch is answered at once");
	ok(value_is("two", 2), "and read");
	pbft_app_undo(app, 2);
	ok(value_is("one", 1), "until it is undone");
	batch(2, "other", true);
	pbft_app_undo(app, 2);
	batch(2, "second", false);
	ok(answered(2, 4), "one that is undone before it is answered is answered all the same");
	ok(value_is("second", 2), "and another has taken its place");
}

static void test_aside(void)
{
	batch(3, "three", true);
	ok(answered(3, 5) && !pbft_store_commit(st) && value_is("second", 2),
	   "a commit leaves a tentative batch out");
	batch(4, "four", true);
	ok(answered(4, 6) && value_is("four", 4), "the next one makes it final, unanswered");
	ok(!pbft_store_commit(st), "once more");
	pbft_app_snapshot(app, 4);
	ok(told.checkpointed == 4 && told.count == 6 && value_is("four", 4),
	   "so does a snapshot");
	ok(pbft_store_snapshot(st, 4, &told.root), "of the state that includes it");
}

static void test_bind(void)
{
	batch(5, "five", true);
	ok(answered(5, 7) && !pbft_app_bind(app, &backend) && told.bound.seq == 4,
	   "a new binding starts before it");
	ok(value_is("four", 4), "with that state");
	batch(5, "five", true);
	pbft_store_commit(st);
	ok(!pbft_app_bind(app, &backend) && told.bound.seq == 4 && value_is("four", 4),
	   "also if it was set aside");
	batch(5, "5", false);
	ok(answered(5, 8) && value_is("5", 5), "and goes on from there");
}

/*
 * Ask as a peer for a whole Merkle tree node of checkpoint @seq, which needs several datagrams.
 * Return the size of the last datagram that the application sends.
 */
static u32 served(u64 seq, const struct pbft_digest *root)
{
	u8 get[sizeof(struct pbft_xfer_hdr) + PBFT_DIGEST_LEN] __aligned(8) = { 0 };
	struct pbft_xfer_hdr *h = (void *)get;

	h->magic = cpu_to_le32(PBFT_XFER_MAGIC);
	h->version = PBFT_XFER_VERSION;
	h->type = PBFT_XFER_GET;
	h->level = 1;
	h->seq = cpu_to_le64(seq);
	h->len = cpu_to_le32(PBFT_TREE_NODE_MAX);
	memcpy(h->data, root, PBFT_DIGEST_LEN);
	told.datagram = 0;
	pbft_app_peer_recv(app, 1, get, sizeof(get));
	return told.datagram;
}

static void test_mtu(void)
{
	const struct pbft_digest root = told.root;

	ok(served(4, &root) == 1400, "datagrams are as large as the binding takes");
	mtu_now = 600;
	ok(!pbft_app_bind(app, &backend) && served(4, &root) == 600,
	   "and as another one does");
	mtu_now = 1500;
	ok(!pbft_app_bind(app, &backend) && served(4, &root) == 1500, "smaller or larger");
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
	   "a batch is final when a state is to be fetched");
	batch(7, "seven", false);
	ok(answered(7, 10) && value_is("seven", 7), "and others may follow it");
}

static bool on_record(u8 generation)
{
	u8 last = generation + 1;

	return !pbft_store_generation(st, &last) && last == generation;
}

/*
 * The replica's keys are rotated without the daemon. The daemon must record the new generation, and
 * restore it when the replica restarts, because the peers accept no older one.
 */
static void test_keys(void)
{
	key_now = 1;
	look_rc = -EAGAIN;
	pbft_app_rekeyed(app);
	pbft_app_tick(app, 0);
	look_rc = 0;
	pbft_app_tick(app, 0);
	ok(on_record(1),
	   "an externally chosen key generation is recorded, even if it can only be reported later");
	key_now = 0;
	ok(!pbft_app_bind(app, &backend) && key_now == 1, "and restored");
	key_now = 2;
	ok(!pbft_app_bind(app, &backend) && key_now == 2 && on_record(2),
	   "one that was chosen while nobody was bound is, too");
	key_now = 255;
	pbft_app_rekeyed(app);
	pbft_app_tick(app, 0);
	pbft_app_revalidate(app);
	pbft_app_tick(app, 0);
	ok(on_record(255) && key_now == 255, "255 is the last, and stays");
	key_now = 0;
	ok(!pbft_app_bind(app, &backend) && key_now == 255, "and restored at once");
}

static void test_null(void)
{
	struct pbft_log_head head = { .seq = 1 };
	struct pbft_read read = { .client = 100 };

	app = pbft_app_create(NULL, 8);
	told.count = 0;
	ok(!pbft_app_bind(app, &backend), "no state");
	pbft_app_apply(app, &head, NULL, 0, true);
	pbft_app_undo(app, 1);
	pbft_app_read(app, &read);
	ok(told.count == 1 && told.read.seq == 0, "is undone by the number alone");
	pbft_app_destroy(app);
}

static const struct pbft_xfer_hdr for_ever = { PBFT_XFER_OF(PBFT_XFER_WAIT), .seq = U64_MAX };

static void test_wait_limits(void)
{
	struct pbft_backend b = { .ops = &ops, .timeout = 300, .schedule.n = 4 };
	const struct pbft_digest root = { 0 };
	struct pbft_delay w = { 0 };

	told.checkpointed = 0;
	pbft_delay_recv(&w, &b, 1000, &for_ever, sizeof(for_ever));
	ok(pbft_delay_deadline(&w) == 1100, "a peer is waited for a third of Timeout at most");
	ok(!pbft_delay_checkpointed(&w, &b, 8, &root) && !told.checkpointed &&
		   !pbft_delay_end(&w, &b) && told.checkpointed == 8,
	   "checkpoints are reported afterwards");
	pbft_delay_recv(&w, &b, 2499, &for_ever, sizeof(for_ever));
	ok(pbft_delay_deadline(&w) == U64_MAX, "each of three replicas waits for a fifteenth of the time");
	pbft_delay_recv(&w, &b, 2500, &for_ever, sizeof(for_ever));
	ok(pbft_delay_deadline(&w) == 2600, "and then again");
}

static void test_wait(void)
{
	const u64 began = now_ns(), seq = st->head.seq + 1;

	told.checkpointed = 0;
	backend.timeout = 150 * NSEC_PER_MSEC;
	pbft_app_peer_recv(app, 1, &for_ever, sizeof(for_ever));
	batch(seq, "late", false);
	pbft_app_snapshot(app, seq);
	ok(told.executed == seq, "while a peer is waited for, batches are answered");
	while (told.checkpointed != seq && pbft_app_deadline(app) != U64_MAX)
		pbft_app_tick(app, now_ns());
	ok(told.checkpointed == seq && now_ns() - began >= backend.timeout / 3,
	   "and their checkpoint when the time is over");
}

int main(void)
{
	test_begin();
	st = test_store("app", 0);
	app = pbft_app_create(st, 0);
	ok(app && !pbft_app_bind(app, &backend) && !told.bound.seq, "bound");
	test_undo();
	test_aside();
	test_bind();
	test_mtu();
	test_fetch();
	test_keys();
	test_wait_limits();
	test_wait();
	ok(!pbft_app_error(app), "nothing went wrong");
	pbft_app_undo(app, 7);
	ok(pbft_app_error(app), "a batch that is final cannot be undone");
	pbft_app_destroy(app);
	pbft_store_close(st);
	test_null();
	return done_testing();
}
