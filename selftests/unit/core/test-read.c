// SPDX-License-Identifier: GPL-2.0
/* The read-only path in the core: which READs are answered, from which state, and how often. */
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;
static const u8 found[4] = "abc";

static void start(bool on)
{
	peers_read_only = on;
	peers_start(&p, true);
}

/* Deliver the application's answer to the last READ. */
static int answer(u64 seq, u64 since, bool have)
{
	struct pbft_result res = { .len = sizeof(found), .data = found };
	struct pbft_read_answer ans = {
		.seq = seq, .since = since, .res = have ? &res : NULL,
	};
	int err = pbft_read_done(p.core, p.now, &p.read, &ans);

	peers_drain(&p);
	return err;
}

/*
 * Send READ @number. Does the core tell the client to have it ordered, without asking the
 * application?
 */
static bool refused(u64 number)
{
	peers_forget(&p);
	peers_read(&p, PEERS_CLIENT, number);
	return !p.out[PBFT_OUT_READ] && p.sent[PBFT_READ_REPLY] == 1 &&
	       p.reply.status == PBFT_ST_ORDER && le64_to_cpu(p.reply.t) == number;
}

static bool asked(u64 number)
{
	peers_forget(&p);
	peers_read(&p, PEERS_CLIENT, number);
	return p.out[PBFT_OUT_READ] == 1 && p.read.t == number && !p.read.owed &&
	       !p.sent[PBFT_READ_REPLY];
}

static void test_off(void)
{
	start(false);
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!p.out[PBFT_OUT_READ] && p.sent[PBFT_READ_REPLY] == 1 && p.reply.status == PBFT_ST_ORDER,
	   "without ReadOnly, the core tells the client to have its READ ordered");
	peers_stop(&p);
}

static void test_answer(void)
{
	start(true);
	peers_run_to(&p, 3);
	ok(asked(1), "a READ goes to the application");
	ok(p.read.client == PEERS_CLIENT && p.read.session == 1 && p.read.op_len == 8,
	   "the application gets the READ's client, session and length unchanged");
	ok(!answer(3, 1, true) && p.sent[PBFT_READ_REPLY] == 1 &&
	   p.reply.status == PBFT_ST_OK && le64_to_cpu(p.reply.hdr.seq) == 3 &&
	   le16_to_cpu(p.reply.same) == 2,
	   "a READ reply gives the batch of the state and how long the result has been valid");
	ok(!answer(3, 1, true) && p.sent[PBFT_READ_REPLY] == 1, "a READ gets only one reply");
	ok(asked(2) && !answer(3, 0, false) && p.reply.status == PBFT_ST_ORDER,
	   "a READ that the application cannot answer must be ordered");
	ok(asked(3) && answer(3, 4, true) == -EINVAL,
	   "an answer that is valid only from a future batch is rejected");
	ok(!answer(2, 0, true) && p.reply.status == PBFT_ST_ORDER,
	   "an answer from another state than the announced one is refused");
	peers_stop(&p);
}

static void test_bounds(void)
{
	u32 i, count = 0;

	start(true);
	ok(asked(1), "the first READ is passed to the application");
	peers_read(&p, PEERS_CLIENT, 1);
	ok(p.out[PBFT_OUT_READ] == 1, "a duplicate READ is not passed to the application again");
	for (i = 2; i < 100; i++)
		peers_read(&p, PEERS_CLIENT, i);
	count = p.out[PBFT_OUT_READ];
	ok(count == 64, "of a flood of READs, %u reach the application", count);
	ok(pbft_counters_get(p.core)->reads_dropped == 100 - 64, "dropped READs are counted");
	p.now += p.cfg.t_base;
	ok(asked(100), "the slots of unanswered READs are freed after a timeout");
	peers_read(&p, PEERS_CLIENT + 1, 1);
	ok(p.out[PBFT_OUT_READ] == 1, "a READ from an unknown client is dropped");
	peers_stop(&p);

	start(true);
	p.fail_type = PBFT_READ;
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!p.out[PBFT_OUT_READ], "without memory, a READ is not passed to the application");
	p.fail_type = 0;
	ok(asked(1), "with memory, the same READ is passed to the application");
	alloc_fail(1);
	ok(!answer(0, 0, true) && !p.sent[PBFT_READ_REPLY],
	   "without memory, no READ reply is sent");
	alloc_fail(0);
	peers_stop(&p);
}

/*
 * A READ may be dropped, so it must not use the last slots of the core's output queue, which are
 * reserved for outputs that cannot be dropped.
 */
static void test_no_room(void)
{
	static const struct pbft_log_head zero;
	u32 i;

	start(true);
	pbft_unbind(p.core);
	p.keep = true;
	for (i = 1; i < 1000; i++)
		peers_read(&p, PEERS_CLIENT, i);
	pbft_bind(p.core, p.now, &zero);
	peers_read(&p, PEERS_CLIENT, i);
	p.keep = false;
	peers_drain(&p);
	ok(!p.out[PBFT_OUT_READ] && pbft_counters_get(p.core)->reads_dropped == 1,
	   "a READ is dropped if the outbox has only reserved slots left");
	ok(asked(i), "a dropped READ is accepted again when the outbox has a free slot");
	peers_stop(&p);
}

/*
 * The daemon restarts with an older state. The core must refuse READs until the daemon has caught
 * up, because it may already have answered READs from the newer state.
 */
static void test_back(void)
{
	static const struct pbft_log_head zero;

	start(true);
	peers_run_to(&p, 2);
	pbft_unbind(p.core);
	ok(refused(1), "a READ must be ordered if no application is bound");
	pbft_bind(p.core, p.now, &zero);
	peers_drain(&p);
	ok(refused(2), "a READ is refused after the daemon restarts with an older state");
	peers_execute(&p, 1, 8);
	ok(refused(3), "a READ is refused while the daemon is still catching up");
	peers_execute(&p, 2, 8);
	ok(asked(4), "a READ is accepted once the daemon has caught up");
	peers_stop(&p);
}

/*
 * After a restart, the replica does not know how far it had executed. It must assume that it has
 * sent replies for every batch in its log window. So it must refuse READs, which could otherwise
 * return older data than those replies did.
 */
static void test_restart(void)
{
	static const struct pbft_log_head zero;
	struct pbft_record rec = { .code = PBFT_REC_REMEMBERS };

	start(true);
	pbft_core_destroy(p.core);
	p.cfg.genesis = false;
	p.cfg.restore = true;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	ok(!pbft_restore(p.core, &rec), "a restarted core accepts a REMEMBERS record");
	pbft_restored(p.core, p.now);
	pbft_bind(p.core, p.now, &zero);
	peers_drain(&p);
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	ok(refused(1), "a restarted replica refuses READs, not knowing how far it had executed");
	peers_stop(&p);

	peers_start(&p, false);
	pbft_bind(p.core, p.now, &zero);
	peers_drain(&p);
	ok(refused(1), "a replica that has lost its votes refuses READs");
	peers_stop(&p);
}

static void behind(u64 seq)
{
	peers_checkpoint(&p, 1, seq, 'x');
	peers_checkpoint(&p, 2, seq, 'x');
	peers_checkpoint(&p, 3, seq, 'x');
	p.now += 10 * p.cfg.t_base;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

/* Retransmit the client's operation @t. Does the core ask the application for the stored result? */
static bool looked_up(u64 t)
{
	peers_forget(&p);
	peers_request_again(&p, PEERS_CLIENT, t, 8);
	return p.out[PBFT_OUT_READ] == 1 && p.read.owed && p.read.t == t && !p.read.op_len &&
	       !p.sent[PBFT_REPLY];
}

static void test_owed(void)
{
	struct peers_batch b = peers_one(21, 2);
	struct pbft_log_head head;

	start(true);
	peers_run_to(&p, 1);
	ok(!looked_up(2), "the result of a request that is not yet ordered is not looked up");
	ok(asked(1) && !answer(1, 0, true), "a READ is answered before a state fetch");
	behind(20);
	ok(p.fetch == 20 && refused(2) && !looked_up(2),
	   "READs and result lookups are refused during a state fetch");
	ok(!pbft_state_installed(p.core, p.now, 20, &p.fetch_app) && asked(3),
	   "READs are accepted after the fetched state is installed");
	peers_drain(&p);

	head = peers_status(&p).head;
	pbft_unbind(p.core);
	ok(!looked_up(3), "no result is looked up while no application is bound");
	pbft_bind(p.core, p.now, &head);
	peers_drain(&p);
	ok(looked_up(3), "the result of a retransmitted request is looked up in the fetched state");
	ok(!answer(20, 0, false) && !p.sent[PBFT_REPLY],
	   "a lookup that finds no result causes no reply");
	ok(looked_up(3) && !answer(20, 0, true) && p.sent[PBFT_REPLY] == 1 &&
	   p.reply.status == PBFT_ST_OK && le64_to_cpu(p.reply.t) == 3,
	   "a result that a lookup finds is sent to the client");
	peers_forget(&p);
	peers_request_again(&p, PEERS_CLIENT, 3, 8);
	ok(!p.out[PBFT_OUT_READ] && p.sent[PBFT_REPLY] == 1,
	   "a looked-up result is kept for the next retransmission");
	ok(looked_up(4), "a later request of the session is also looked up");

	ok(looked_up(2), "an earlier request of the session is also looked up");
	peers_commit(&p, 1, &b);
	peers_execute(&p, 21, 8);
	peers_drain(&p);
	ok(p.sent[PBFT_REPLY] == 1, "a request that is ordered during its lookup gets a reply");
	ok(!answer(21, 0, true) && p.sent[PBFT_REPLY] == 1,
	   "a lookup that finishes after the ordered reply causes no second reply");
	peers_stop(&p);
}

/*
 * The daemon executes a batch, and dies before reporting the results. When the client retransmits,
 * the core must get the stored result from the new daemon.
 */
static void test_unreported(void)
{
	struct peers_batch b = peers_one(2, 2);

	start(true);
	peers_run_to(&p, 1);
	peers_commit(&p, 1, &b);
	pbft_unbind(p.core);
	pbft_bind(p.core, p.now, &p.applied);
	peers_drain(&p);
	ok(looked_up(2), "a result that the previous daemon never reported is looked up");
	ok(!answer(2, 0, true) && p.sent[PBFT_REPLY] == 1,
	   "the result from the new daemon is sent to the client");
	peers_stop(&p);
}

/*
 * Only the replica that the client designates sends a long result in full. The others send its
 * digest.
 */
static void test_long(void)
{
	static const u8 data[PBFT_REPLY_INLINE + 1];
	struct pbft_result res = { .len = sizeof(data), .data = data };
	struct pbft_read_answer ans = { .res = &res };

	start(true);
	peers_read_from(&p, PEERS_CLIENT, 1, 0);
	pbft_read_done(p.core, p.now, &p.read, &ans);
	peers_drain(&p);
	ok(le32_to_cpu(p.reply.result_len) == sizeof(data) && !p.reply.flags,
	   "the designated replier sends a long READ result in full");
	peers_read_from(&p, PEERS_CLIENT, 2, 1);
	pbft_read_done(p.core, ++p.now, &p.read, &ans);
	peers_drain(&p);
	ok(!p.reply.result_len && p.reply.flags == PBFT_REPLY_DIGEST_ONLY &&
	   le32_to_cpu(p.reply.full_len) == sizeof(data) &&
	   le32_to_cpu(p.reply.hdr.length) == sizeof(p.reply),
	   "another replica sends only the digest of a long READ result");
	peers_read(&p, PEERS_CLIENT, 3);
	pbft_stop(p.core, "stopped");
	peers_forget(&p);
	ok(!answer(0, 0, true) && !p.sent[PBFT_READ_REPLY], "a stopped core sends nothing");
	peers_stop(&p);
}

/*
 * If the host supplies the result's digest, the core must use it without hashing again. The test
 * supplies a false digest, and expects it in the reply.
 */
static void test_known_digest(void)
{
	const struct pbft_result res = { .len = sizeof(found), .data = found };
	const struct pbft_digest d = peers_digest('d');
	const struct pbft_read_answer ans = { .seq = 3, .res = &res, .digest = &d };

	start(true);
	peers_run_to(&p, 3);
	ok(pbft_reads_from(p.core, 3) && !pbft_reads_from(p.core, 2),
	   "READs are answered only from the latest state");
	ok(asked(1) && !pbft_read_done(p.core, p.now, &p.read, &ans),
	   "the core accepts a READ answer with a precomputed digest");
	peers_drain(&p);
	ok(p.sent[PBFT_READ_REPLY] == 1 && pbft_digest_eq(&p.reply.result_digest, &d),
	   "the READ reply carries the precomputed digest");
	peers_stop(&p);
}

/* Send READ @number, and answer it. Has it reached the application? */
static bool executed(u64 number)
{
	return asked(number) && !answer(0, 0, true);
}

static u32 executed_of(u64 first, u64 last)
{
	u32 count = 0;

	while (first <= last)
		count += executed(first++);
	return count;
}

static void say_hello(u64 session)
{
	const __le64 body = cpu_to_le64(session);

	peers_send(&p, PBFT_HELLO, PEERS_CLIENT, 0, 1, &body, sizeof(body));
}

static void test_replays(void)
{
	struct peers_batch next = peers_one(1, 1);
	u32 count = 0;

	start(true);
	p.session = 5;
	for (u64 t = 1; t <= 1000; t++)
		for (u32 copy = 0; copy < 5; copy++)
			count += executed(t);
	ok(count == 5000, "a client may repeat each of its READs four times");
	ok(executed(1), "it may repeat a READ after a thousand later ones");
	ok(asked(2), "a READ waits for the application");
	for (u32 copy = 0; copy < 1000; copy++)
		peers_read(&p, PEERS_CLIENT, 2);
	ok(!answer(0, 0, true) && executed(2), "copies of a READ that waits use up no repetitions");
	count = executed_of(1, 1000);
	ok(count <= 256, "of a session's replayed READs, %u are executed", count);
	p.now += p.cfg.t_max;
	ok(!executed_of(1, 1000), "none is when they are replayed again");
	ok(executed(1001) && executed(1001), "the client's next READ and its repetition are executed");
	say_hello(6);
	ok(executed(1002), "a later HELLO of the same client has a higher number, and ends no session");
	p.session = 9;
	ok(executed(1), "the next program's READ is executed");
	p.session = 5;
	ok(!executed_of(1000, 1010) && !p.sent[PBFT_READ_REPLY],
	   "after that, no READ of the earlier session is executed or answered");
	say_hello(5);
	ok(executed(1011), "a session that the host accepts again can read");
	peers_stop(&p);

	start(true);
	next.session = 9;
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &next);
	peers_execute(&p, 1, 8);
	peers_drain(&p);
	p.session = 5;
	ok(!asked(1) && !p.sent[PBFT_READ_REPLY], "an executed request ends the earlier sessions too");
	peers_stop(&p);
}

static bool executed_as(u64 number, u32 counter)
{
	p.counter = counter;
	return executed(number);
}

static void test_encrypted_replays(u32 base)
{
	u32 count = 0;

	start(true);
	for (u32 t = 1; t <= 1000; t++)
		count += executed_as(t, base + 4 * t) + executed_as(t, base + 4 * t + 2);
	ok(count == 2000, "counter %u: a client may repeat its encrypted READs", base);
	count = 0;
	for (u32 t = 1; t <= 1000; t++)
		count += executed_as(t, base + 4 * t) + executed_as(t, base + 4 * t + 2);
	ok(!count, "no replay of a READ or of its repetition is executed: %u", count);
	ok(executed_as(1, base + 5000) && !executed_as(1, base + 5000),
	   "the client can still repeat its first READ, which is executed once");
	ok(executed_as(1064, base + 6064), "a READ overtakes 63 others");
	for (u32 t = 1001; t < 1064; t++)
		count += executed_as(t, base + 5000 + t) && !executed_as(t, base + 5000 + t);
	ok(count == 63 && !executed_as(1064, base + 6064), "each of them is executed once");
	ok(executed_as(1064, base + 7002) && executed_as(1065, base + 7000) &&
	   !executed_as(1064, base + 7002), "so is a repetition that overtakes a new READ");
	ok(executed_as(1066, base - 1000000) && executed_as(1066, base - 999998),
	   "a client that has drawn a new counter can repeat its READs");
	peers_stop(&p);
}

int main(void)
{
	test_off();
	test_answer();
	test_bounds();
	test_no_room();
	test_back();
	test_restart();
	test_owed();
	test_unreported();
	test_long();
	test_known_digest();
	test_replays();
	test_encrypted_replays(1);
	test_encrypted_replays(U32_MAX - 2000);
	return done_testing();
}
