// SPDX-License-Identifier: GPL-2.0
/* Which replies to unordered reads the client accepts, tested against scripted replicas. */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "../fake-clock.h"
#include "../fake-cluster.h"
#include "libpbft/client_priv.h"
#include "lib/util/clock.h"
#include "../tap.h"

#define SEC		1000000000ull
#define WAIT_MAX	(20 * SEC)

struct op {
	u32 calls, len;
	int err;
	char result[8];
};

static struct fake fk;
static struct pbft_client *client;

static void op_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	struct op *op = arg;

	op->calls++;
	op->err = err;
	op->len = len;
	memcpy(op->result, result ? result : "", min(len, (u32)sizeof(op->result)));
}

static void start(bool on)
{
	u32 i;

	fake_init(&fk, false, PBFT_MAC_DEFAULT);
	fk.cluster.cfg.read_only = on;
	for (i = 0; i < FAKE_N; i++) {
		fk.r[i].found = 'a';
		fk.r[i].executed_seq = 10;
		fk.r[i].same = 3;
	}
	if (pbft_client_open(&client, &fk.cluster, FAKE_CLIENT, fk.client_private))
		abort();
}

static void finish(void)
{
	pbft_client_close(client);
	fake_exit(&fk);
}

static void turns(const struct op *op)
{
	static const struct timespec pause = { .tv_nsec = 100000 };
	u64 end = now_ns() + WAIT_MAX;

	while (!op->calls && now_ns() < end) {
		if (!pbft_client_poll(client, 0))
			nanosleep(&pause, NULL);
		fake_serve(&fk);
	}
}

/* Read the key "k". Return the one-letter result, or 'o' if the read fell back to being ordered. */
static char do_read(void)
{
	struct op op = { 0 };

	if (pbft_client_read(client, "k", 1, 0, op_done, &op))
		return '!';
	turns(&op);
	if (op.calls != 1 || op.err)
		return '?';
	return op.len == 1 ? op.result[0] : !memcmp(op.result, "r:k", 3) ? 'o' : '?';
}

static u64 reads(void)
{
	struct pbft_client_stats st;

	pbft_client_stats(client, &st);
	return st.reads;
}

static void set_reply(u32 i, char found, u64 executed_seq, u16 same)
{
	fk.r[i].found = found;
	fk.r[i].executed_seq = executed_seq;
	fk.r[i].same = same;
}

static void test_off(void)
{
	start(false);
	ok(do_read() == 'o' && !fk.r[0].reads, "without ReadOnly, a read is ordered");
	finish();
}

static void test_on(void)
{
	u32 i, good = 0;

	start(true);
	ok(do_read() == 'a' && !fk.executed && reads() == 1,
	   "with ReadOnly, a read is not ordered");
	for (i = 0; i < 100; i++)
		good += do_read() == 'a';
	ok(good == 100 && !fk.executed,
	   "a hundred unordered reads succeed, more than the client has slots");
	ok(!pbft_client_outstanding(client) && pbft_client_deadline(client) == U64_MAX,
	   "completed reads leave no outstanding operation and no deadline");
	set_reply(3, 'b', 10, 3);
	ok(do_read() == 'a', "a single differing answer is not accepted");
	fk.r[3].way = FAKE_SILENT;
	ok(do_read() == 'a' && !fk.executed,
	   "an unordered read does not wait for one silent replica");
	finish();
}

/* Return how many reads the client has repeated, and read 24 times. Each must succeed unordered. */
static u64 repeats_in_reads(void)
{
	for (u32 i = 0; i < 24; i++)
		if (do_read() != 'a' || fk.executed)
			return U64_MAX;
	return client->stats.retransmits;
}

/*
 * The one replica that should send the full result is silent, and the others send matching digests.
 * The client must ask another replica for it, and for full results from then on.
 */
static void test_replier(void)
{
	start(true);
	/* The wait for the replier does not grow with these timeouts. */
	fk.cluster.cfg.t_base = 1000 * WAIT_MAX;
	fk.cluster.cfg.t_max = fk.cluster.cfg.t_base;
	fk.long_reads = true;
	fk.r[2].way = FAKE_SILENT;
	ok(repeats_in_reads() == 1, "a silent replier is replaced, and later reads avoid it");
	finish();
}

/*
 * The one replica that sends the full result disagrees with the others, so no usable result will
 * come. The client must ask another one at once.
 */
static void test_replier_differs(char found, const char *what)
{
	start(true);
	fk.cluster.cfg.t_base = 1000 * WAIT_MAX;
	fk.cluster.cfg.t_max = fk.cluster.cfg.t_base;
	fk.long_reads = true;
	set_reply(2, found, 11, 0);
	ok(repeats_in_reads() == 1, "a replier that %s is replaced, and later reads avoid it", what);
	finish();
}

static void test_loss(void)
{
	start(true);
	do_read();
	fk.r[0].lose_datagrams = 1;
	fk.r[1].lose_datagrams = 1;
	ok(do_read() == 'a' && !fk.executed && client->flow.order_until < now_ns(),
	   "a read that two replicas have not received is repeated, and not ordered");
	set_reply(3, 'b', 10, 3);
	fk.r[0].lose_datagrams = 1;
	ok(do_read() == 'a' && !fk.executed, "the same holds for one loss beside a wrong reply");
	fk.r[0].way = FAKE_SILENT;
	ok(do_read() == 'o', "a read is ordered if the replies differ, and the deciding one stays away");
	fk.cluster.cfg.t_base = 1000 * WAIT_MAX;
	ok(do_read() == 'o', "the next such read does not wait for that replica");
	set_reply(3, 'a', 10, 3);
	ok(do_read() == 'a', "reads on which a quorum agrees are still not ordered");
	finish();
}

static void test_disagree(void)
{
	u64 end = now_ns() + WAIT_MAX;
	struct op op = { 0 };

	start(true);
	set_reply(2, 'b', 10, 3);
	set_reply(3, 'b', 10, 3);
	ok(do_read() == 'o' && fk.executed == 1,
	   "a read is ordered if the replies are split two against two");
	finish();

	start(true);
	fake_serve(&fk);	/* all replicas accept the HELLO */
	fk.r[2].way = FAKE_SILENT;
	fk.r[3].way = FAKE_SILENT;
	pbft_client_read(client, "k", 1, 0, op_done, &op);
	while (!fk.executed && now_ns() < end) {
		pbft_client_poll(client, 0);
		fake_serve(&fk);
	}
	ok(fk.executed && !op.calls,
	   "a read is ordered after a timeout if two replicas are silent");
	finish();

	start(true);
	set_reply(1, 0, 10, 0);
	set_reply(2, 0, 10, 0);
	ok(do_read() == 'o', "a read is ordered if two replicas cannot answer it");
	set_reply(1, 'a', 10, 3);
	set_reply(2, 'a', 10, 3);
	ok(do_read() == 'a', "that does not order the next read");
	finish();
}

/*
 * A value changes from a to b and back to a. Replies with the result "a" may count towards one
 * quorum only if they are all valid at the same sequence number.
 */
static void test_back_again(void)
{
	start(true);
	set_reply(0, 'a', 10, 5);
	set_reply(1, 'a', 10, 5);
	set_reply(2, 'a', 12, 0);
	set_reply(3, 'b', 11, 0);
	ok(do_read() == 'o',
	   "equal read replies from before and after a change of the value do not add up");
	finish();

	start(true);
	set_reply(0, 'a', 10, 5);
	set_reply(1, 'a', 12, 2);
	set_reply(2, 'a', 14, 4);
	set_reply(3, 'b', 11, 0);
	ok(do_read() == 'a',
	   "read replies from different states add up if the value did not change");
	finish();

	start(true);
	set_reply(0, 'a', 10, 10);
	set_reply(1, 'a', 12, 3);
	set_reply(2, 'a', 14, 3);
	set_reply(3, 'b', 11, 0);
	ok(do_read() == 'o',
	   "equal read replies do not add up unless all are valid in one common state");
	finish();
}

/* Return the error of a READ that must not be ordered. The scripted replicas ignore its format. */
static int read_packed(void)
{
	struct op op = { 0 };
	const int err = pbft_client_read_packed(client, "k", 1, op_done, &op);

	if (!err)
		turns(&op);
	return err ?: op.calls == 1 ? op.err : -ETIMEDOUT;
}

static void test_packed(void)
{
	start(true);
	ok(!read_packed(), "a READ that the caller has packed is answered");
	set_reply(0, 'b', 10, 3);
	set_reply(1, 'b', 10, 3);
	ok(read_packed() == -EAGAIN && !fk.executed && !pbft_client_outstanding(client),
	   "it fails and is not ordered if the replicas disagree");
	ok(do_read() == 'o', "the next read in its slot is ordered again");
	finish();

	start(false);
	ok(read_packed() == -EAGAIN && !fk.executed, "it is refused without ReadOnly");
	finish();
}

/*
 * With unordered reads enabled, a write must not complete until a quorum has executed it, so that
 * every later read finds it.
 */
static void test_writes(void)
{
	struct op op = { 0 };
	u32 i;

	start(true);
	fk.r[2].way = FAKE_SILENT;
	fk.r[3].way = FAKE_SILENT;
	pbft_client_submit(client, "x", 1, SEC / 2, op_done, &op);
	turns(&op);
	ok(op.err == -ETIMEDOUT, "with ReadOnly, a write does not complete with f + 1 replies");
	fk.r[2].way = 0;
	memset(&op, 0, sizeof(op));
	pbft_client_submit(client, "y", 1, 0, op_done, &op);
	turns(&op);
	ok(op.calls == 1 && !op.err, "with ReadOnly, a write completes with replies from a quorum");
	finish();

	start(true);
	for (i = 0; i < FAKE_N; i++)
		fk.r[i].way = FAKE_SILENT;
	memset(&op, 0, sizeof(op));
	pbft_client_read(client, "k", 1, SEC / 4, op_done, &op);
	turns(&op);
	ok(op.calls == 1 && op.err == -ETIMEDOUT, "an unanswered read fails at its timeout");
	memset(&op, 0, sizeof(op));
	pbft_client_read(client, "k", 1, 0, op_done, &op);
	pbft_client_close(client);
	client = NULL;
	ok(op.calls == 1 && op.err == -ECANCELED, "closing the client cancels a pending read");
	finish();
}

/*
 * Start a long poll that only the replicas in the bitmap @answering answer. Return when the client
 * has processed their replies.
 */
static void long_poll(struct op *op, u32 answering)
{
	struct pbft_client_stats st;
	u64 replies;

	pbft_client_stats(client, &st);
	replies = st.replies + hweight64(answering);
	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].way = answering >> i & 1 ? 0 : FAKE_SILENT;
	*op = (struct op){ 0 };
	pbft_client_long_poll(client, "k", 1, 0, op_done, op);
	for (u64 end = now_ns() + WAIT_MAX; st.replies < replies && now_ns() < end;) {
		pbft_client_poll(client, NSEC_PER_MSEC / 10);
		fake_serve(&fk);
		pbft_client_stats(client, &st);
	}
}

/*
 * Will the client wait more than Timeout / 2 before it retries the long poll in @slot? Replicas may
 * delay their answer for that long.
 */
static bool still_waits(u32 slot)
{
	return read_slot(&client->flow, slot)->state == SLOT_SENT &&
	       read_slot(&client->flow, slot)->resend_at > now_ns() + fk.cluster.cfg.t_base / 2;
}

static void test_long_polls(void)
{
	static struct op op[4];

	start(true);
	do_read();
	client->flow.srtt = NSEC_PER_MSEC;
	fk.cluster.cfg.t_base = 1000 * WAIT_MAX;
	fk.cluster.cfg.t_max = 100 * fk.cluster.cfg.t_base;
	set_reply(0, 'b', 1000000, 0);
	long_poll(&op[0], 0x1);
	ok(!op[0].calls && still_waits(0) && !client->flow.batch,
	   "one replica can neither end a long poll, nor hurry it, nor name the next batch");
	set_reply(0, 'a', 10, 3);
	long_poll(&op[1], 0x3);
	ok(!op[1].calls && !still_waits(1),
	   "f + 1 replies do not complete a long poll, but shorten its timeout");
	set_reply(0, 'a', 8, 3);
	long_poll(&op[2], 0x7);
	ok(op[2].calls == 1 && client->flow.batch == 10,
	   "one lagging replica cannot lower the batch number that a long poll reports");
	client->flow.order_until = U64_MAX;
	long_poll(&op[3], 0xf);
	ok(op[3].calls == 1 && !fk.executed, "a long poll is not ordered because other reads are");
	finish();
}

/*
 * Set the client's state as if it had been reading often, so that it first asks only the quorum of
 * replicas 0, 1 and 3. Then do one read. Return the bitmap of the replicas that were asked, or 0 if
 * the result is not @expected.
 */
static u64 frequent_read(char expected)
{
	u64 asked = 0;

	for (u32 i = 0; i < FAKE_N; i++)
		fk.r[i].reads = 0;
	client->flow.last_read += 1000;
	client->flow.read_all_at = now_ns();
	client->flow.read_all_until = 0;
	client->flow.read_quorum = 0xb;
	if (do_read() != expected)
		return 0;
	for (u32 i = 0; i < FAKE_N; i++)
		asked |= (u64)fk.r[i].reads << i;
	return asked;
}

static void test_quorum_alone(void)
{
	start(true);
	fk.cluster.cfg.t_base = 1000 * SEC;
	fk.cluster.cfg.t_max = 1000 * SEC;
	fk.long_reads = true;
	fk.r[2].way = FAKE_SILENT;
	client->flow.peers[2].avoid_until = U64_MAX;
	ok(do_read() == 'a' && client->flow.read_quorum == 0xb, "the client notes the quorum that answers");
	fk.r[2].way = 0;
	client->flow.peers[2].avoid_until = 0;
	client->flow.read_rtt = 100 * SEC;
	ok(frequent_read('a') == 0xb && frequent_read('a') == 0xb && frequent_read('a') == 0xb &&
	   frequent_read('a') == 0xb,
	   "frequent reads go only to the last quorum, whichever replica is the replier");
	fk.long_reads = false;
	fk.r[1].found = 'b';
	ok(frequent_read('a') == 0xf,
	   "the client asks the remaining replica if the quorum's replies disagree");
	fk.r[1].way = FAKE_SILENT;
	client->flow.read_rtt = SEC / 1000;
	ok(frequent_read('a') & 0x4 && !client->flow.read_quorum,
	   "the client asks the remaining replica if a member of the quorum is slow");
	finish();
}

int main(void)
{
	steady_clock = true;
	test_off();
	test_on();
	test_replier();
	test_replier_differs('b', "has another result");
	test_replier_differs(0, "cannot answer");
	test_loss();
	test_disagree();
	test_back_again();
	test_packed();
	test_writes();
	test_long_polls();
	test_quorum_alone();
	return done_testing();
}
