// SPDX-License-Identifier: GPL-2.0
/*
 * Tests tentative execution, in which the application executes a batch that is prepared but not yet
 * committed: when the core starts it, replies for it, makes it final, and undoes it.
 */
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/*
 * Start the core as a backup in view 1, execute batches 1 to @last, and allow tentative execution.
 */
static void start(u64 last)
{
	peers_start(&p, true);
	peers_run_to(&p, last);
	pbft_allow_tentative(p.core);
	peers_forget(&p);
}

/* Deliver the PRE-PREPARE and the PREPAREs for @b, so that it is prepared but not committed. */
static void prepare(const struct peers_batch *b)
{
	struct pbft_digest d = peers_batch_digest(b);

	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, b, true);
	peers_vote(&p, PBFT_PREPARE, 2, 1, b->seq, &d);
	peers_vote(&p, PBFT_PREPARE, 3, 1, b->seq, &d);
}

static void commit(const struct peers_batch *b)
{
	struct pbft_digest d = peers_batch_digest(b);
	u32 i;

	for (i = 1; i < PEERS_N; i++)
		peers_vote(&p, PBFT_COMMIT, i, 1, b->seq, &d);
}

static int execute(u64 seq)
{
	int err = peers_execute(&p, seq, 8);

	peers_drain(&p);
	return err;
}

static bool tentative_reply(u64 t)
{
	return p.reply.flags & PBFT_REPLY_TENTATIVE && le64_to_cpu(p.reply.t) == t;
}

static u64 executed(void)
{
	return peers_status(&p).last_exec;
}

static void test_off(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_run_to(&p, 0);
	prepare(&b);
	ok(!p.out[PBFT_OUT_TENTATIVE], "off: what is prepared is not executed");
	pbft_unbind(p.core);
	pbft_allow_tentative(p.core);
	commit(&b);
	ok(!p.out[PBFT_OUT_TENTATIVE] && !p.out[PBFT_OUT_APPLY], "nor if nobody is bound");
	peers_stop(&p);
}

static void test_kept(void)
{
	struct peers_batch b = peers_one(2, 2);

	start(1);
	prepare(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && p.applied.seq == 2 && !p.out[PBFT_OUT_APPLY],
	   "what is prepared goes to the application");
	ok(!execute(2) && p.sent[PBFT_REPLY] == 1 && tentative_reply(2) &&
	   le64_to_cpu(p.reply.hdr.view) == 1, "and its result to the client, as tentative");
	ok(executed() == 1, "it does not count as executed");
	ok(execute(2) == -EINVAL, "it is answered once");
	commit(&b);
	ok(executed() == 2 && !p.out[PBFT_OUT_APPLY] && !p.out[PBFT_OUT_UNDO],
	   "committed, it does, and nobody is asked again");
	ok(p.sent[PBFT_REPLY] == 1, "nor told");
	ok(p.out[PBFT_OUT_SNAPSHOT] == 1 && p.snapshot == 2, "a checkpoint comes after that");
	peers_request_again(&p, PEERS_CLIENT, 2, 8);
	ok(p.sent[PBFT_REPLY] == 2 && !p.reply.flags, "a retransmission gets the final reply");
	peers_stop(&p);
}

/*
 * The batch commits before the application reports its tentative result, so the reply must be
 * final.
 */
static void test_late_answer(void)
{
	struct peers_batch b = peers_one(2, 2);

	start(1);
	prepare(&b);
	commit(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && !p.out[PBFT_OUT_APPLY] && executed() == 1,
	   "committed before it is answered");
	ok(!execute(2) && executed() == 2 && p.sent[PBFT_REPLY] == 1 && !p.reply.flags,
	   "the answer is final at once");
	peers_stop(&p);
}

static void test_one_at_a_time(void)
{
	struct peers_batch b = peers_one(1, 1), next = peers_one(2, 2);

	start(0);
	prepare(&b);
	prepare(&next);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && p.applied.seq == 1, "one at a time");
	ok(!execute(1) && p.out[PBFT_OUT_TENTATIVE] == 1, "until it is committed");
	commit(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 2 && p.applied.seq == 2, "then the next");
	peers_stop(&p);
}

/* Take the core to view 2, whose NEW-VIEW proposes the batch @x again at sequence number @seq. */
static void move(u64 seq, const struct pbft_digest *x)
{
	struct peers_vc vc = { .seq = seq, .p = x, .p_view = 1, .q = { x }, .q_view = { 1 } };
	struct peers_vc all[3] = { vc, vc, vc };

	peers_view_changes(&p, 2, all);
	peers_new_view(&p, 2, 0, 0, x);
}

static void test_undone(bool answered)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	start(0);
	prepare(&b);
	if (answered)
		execute(1);
	peers_forget(&p);
	move(1, &d);
	ok(p.out[PBFT_OUT_UNDO] == 1 && executed() == 0, "%s: leaving the view undoes it",
	   answered ? "answered" : "not answered");
	if (!answered) {
		ok(!p.out[PBFT_OUT_TENTATIVE], "nothing new before the old one is answered");
		ok(!execute(1) && !p.sent[PBFT_REPLY] && executed() == 0,
		   "that answer is for nobody");
	}
	peers_vote(&p, PBFT_PREPARE, 1, 2, 1, &d);
	peers_vote(&p, PBFT_PREPARE, 3, 2, 1, &d);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && !execute(1) && tentative_reply(1) &&
	   le64_to_cpu(p.reply.hdr.view) == 2, "prepared again, it is answered again in the new view");
	peers_stop(&p);
}

/*
 * The other replicas have committed a different batch, in a view that the core has missed. The core
 * must undo its tentative batch before it applies that one.
 */
static void test_another(void)
{
	struct peers_batch b = peers_one(1, 1), other = peers_one(1, 1);
	struct pbft_digest d;

	other.time = 9;
	d = peers_batch_digest(&other);
	start(0);
	prepare(&b);
	execute(1);
	peers_forget(&p);
	peers_committed(&p, 2, 1, &d);
	peers_committed(&p, 3, 1, &d);
	peers_batch(&p, PBFT_BATCH, 2, 0, &other, true);
	ok(p.out[PBFT_OUT_UNDO] == 1 && p.out[PBFT_OUT_APPLY] == 1 && p.applied.time == 9,
	   "another batch is committed: the tentative one is undone first");
	ok(!execute(1) && executed() == 1 && !p.reply.flags, "and that one answered");
	peers_stop(&p);
}

/*
 * A daemon that dies loses its tentative batch, although clients may have accepted its results. So
 * the core must not pass READs to the new daemon until that batch has executed again.
 */
static void test_rebound(void)
{
	struct peers_batch b = peers_one(2, 2);
	struct pbft_log_head head;

	peers_read_only = true;
	start(1);
	head = peers_status(&p).head;
	prepare(&b);
	execute(2);
	pbft_unbind(p.core);
	peers_forget(&p);
	ok(!pbft_bind(p.core, p.now, &head), "a daemon binds where the last one stood before");
	peers_drain(&p);
	ok(!p.out[PBFT_OUT_UNDO] && !p.out[PBFT_OUT_TENTATIVE], "and has nothing to undo");
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!p.out[PBFT_OUT_READ], "READs wait for what clients may know of");
	commit(&b);
	ok(p.out[PBFT_OUT_APPLY] == 1 && !execute(2), "it is applied when it is committed");
	peers_read(&p, PEERS_CLIENT, 2);
	ok(p.out[PBFT_OUT_READ] == 1, "then they are answered");
	peers_stop(&p);
	peers_read_only = false;
}

/*
 * The application may undo a tentative batch temporarily, and answer a READ from the state before
 * it. The core must not send that answer, because clients may already know of the batch.
 */
static void test_set_aside(void)
{
	static const struct pbft_result old = { .status = PBFT_ST_OK };
	struct pbft_read_answer ans = { .seq = 1, .since = 1, .res = &old };
	struct peers_batch b = peers_one(2, 2);

	peers_read_only = true;
	start(1);
	prepare(&b);
	execute(2);
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!pbft_read_done(p.core, p.now, &p.read, &ans), "a READ between reply and commit");
	peers_drain(&p);
	ok(p.reply.hdr.type == PBFT_READ_REPLY && p.reply.status == PBFT_ST_ORDER,
	   "is not answered from before what clients may know of");
	commit(&b);
	peers_read(&p, PEERS_CLIENT, 2);
	ans.seq = 2;
	pbft_read_done(p.core, p.now, &p.read, &ans);
	peers_drain(&p);
	ok(p.reply.status == PBFT_ST_OK, "committed, it is");
	peers_stop(&p);
	peers_read_only = false;
}

/* An OUT_OF_ORDER result must not be sent tentatively, but only after the batch has committed. */
static void test_refused(void)
{
	struct pbft_result r = { .status = PBFT_ST_OUT_OF_ORDER };
	struct peers_batch b = peers_one(1, 5);

	start(0);
	prepare(&b);
	ok(!pbft_executed(p.core, p.now, 1, &r, 1), "an operation out of order");
	peers_drain(&p);
	ok(!p.sent[PBFT_REPLY], "nothing is sent before it is committed");
	commit(&b);
	ok(p.sent[PBFT_REPLY] == 1 && p.reply.status == PBFT_ST_OUT_OF_ORDER && !p.reply.flags,
	   "then it is");
	peers_stop(&p);
}

/*
 * The client is removed while its batch is tentative: after the application has reported the result
 * if @answered, and otherwise before. The batch must still become final.
 */
static void test_client_gone(bool answered)
{
	struct peers_batch b = peers_one(1, 1);

	start(0);
	prepare(&b);
	if (answered)
		execute(1);
	pbft_client_del(p.core, PEERS_CLIENT);
	if (!answered)
		execute(1);
	commit(&b);
	ok(executed() == 1 && p.sent[PBFT_REPLY] == answered,
	   "%s: the client is gone, the batch is executed",
	   answered ? "answered" : "not answered");
	peers_stop(&p);
}

static void test_wrong(void)
{
	struct pbft_result r[2] = { { .status = PBFT_ST_OK }, { .status = PBFT_ST_OK } };
	struct peers_batch b = peers_one(1, 1);

	start(0);
	prepare(&b);
	ok(pbft_executed(p.core, p.now, 1, r, 2) == -EINVAL, "too many results");
	ok(pbft_executed(p.core, p.now, 2, r, 1) == -EINVAL, "of another batch");
	alloc_fail(1);
	ok(!execute(1) && !p.sent[PBFT_REPLY], "no memory: no reply");
	alloc_fail(0);
	commit(&b);
	ok(executed() == 1, "but it is executed");
	peers_stop(&p);
}

int main(void)
{
	test_off();
	test_kept();
	test_late_answer();
	test_one_at_a_time();
	test_undone(true);
	test_undone(false);
	test_another();
	test_rebound();
	test_set_aside();
	test_refused();
	test_client_gone(true);
	test_client_gone(false);
	test_wrong();
	return done_testing();
}
