// SPDX-License-Identifier: GPL-2.0
/*
 * Tests tentative execution, in which the application executes a batch that is not yet
 * committed: when the core starts it, replies for it, makes it final, and undoes it.
 */
#include "core/send_order.h"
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
	pbft_allow_tentative(p.core, true);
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
	ok(!p.out[PBFT_OUT_TENTATIVE],
	   "a prepared batch is not executed if tentative execution is off");
	pbft_unbind(p.core);
	pbft_allow_tentative(p.core, true);
	commit(&b);
	ok(!p.out[PBFT_OUT_TENTATIVE] && !p.out[PBFT_OUT_APPLY],
	   "no batch is executed while no application is bound");
	peers_stop(&p);
}

static void test_kept(void)
{
	struct peers_batch b = peers_one(2, 2);

	start(1);
	prepare(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && p.applied.seq == 2 && !p.out[PBFT_OUT_APPLY],
	   "a prepared batch goes to the application for tentative execution");
	ok(!execute(2) && p.sent[PBFT_REPLY] == 1 && tentative_reply(2) &&
	   le64_to_cpu(p.reply.hdr.view) == 1, "the client gets the result as a tentative reply");
	ok(executed() == 1, "a tentative batch does not count as executed");
	ok(execute(2) == -EINVAL, "a second answer for a tentative batch is rejected");
	commit(&b);
	ok(executed() == 2 && !p.out[PBFT_OUT_APPLY] && !p.out[PBFT_OUT_UNDO],
	   "a tentative batch that commits counts as executed without executing again");
	ok(p.out[PBFT_OUT_CONFIRM] == 1, "the application learns that the batch is final");
	ok(p.sent[PBFT_REPLY] == 1, "the commit of a tentative batch causes no second reply");
	ok(p.out[PBFT_OUT_SNAPSHOT] == 1 && p.snapshot == 2,
	   "a snapshot is requested after the tentative batch commits");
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
	   "a tentative batch that commits before its result is not applied again");
	ok(!execute(2) && executed() == 2 && p.sent[PBFT_REPLY] == 1 && !p.reply.flags,
	   "the reply is final if the batch has committed before its result");
	peers_stop(&p);
}

static void test_vote_first(void)
{
	struct peers_batch b = peers_one(1, 1);
	u32 order = 0, tasks = 0;
	struct pbft_out out;

	start(0);
	p.keep = true;
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	for (; pbft_ready(p.core, &out, 1); pbft_out_release(&out)) {
		tasks += out.type == PBFT_OUT_TENTATIVE;
		for (u64 to = pbft_is_vote(&out) ? out.to : 0; to;)
			order = 10 * order + pbft_next_receiver(&to, out.last);
	}
	ok(order == 231, "our PREPARE goes to the proposer last");
	ok(!tasks, "the call in which we vote has no task for the application");
	ok(pbft_resume(p.core) && !pbft_resume(p.core), "one further call is due");
	p.keep = false;
	peers_drain(&p);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1, "that call passes the batch on");
	peers_stop(&p);
}

static bool gathers(u64 seq, u64 committed, u64 *until)
{
	const struct pbft_vote_marks marks = { .committed = committed };
	struct pbft_out out = { .buf = pbft_buf_alloc(sizeof(struct pbft_hdr)) };
	bool result;

	((struct pbft_hdr *)out.buf->data)->seq = cpu_to_le64(seq);
	result = pbft_vote_gathers(&out, &marks, until);
	pbft_out_release(&out);
	return result;
}

static void test_gathering(void)
{
	const u64 last = 11 + PBFT_GATHER_BATCHES;
	u64 until = 0;

	ok(!gathers(10, 9, &until), "the vote for a lone batch leaves at once");
	ok(gathers(11, 9, &until), "votes gather while two batches are in flight");
	ok(gathers(last, last - 1, &until) && !gathers(last + 1, last, &until),
	   "they go on doing so for a few lone batches");
}

/* The batch executes at our vote. It then prepares here if @prepares, or else only at the others. */
static void test_at_vote(bool prepares)
{
	struct peers_batch b = peers_one(1, 1);

	start(0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && !p.sent[PBFT_COMMIT], "a batch executes at our vote");
	ok(!execute(1) && !p.sent[PBFT_REPLY], "its reply is kept");
	if (prepares) {
		prepare(&b);
		ok(p.sent[PBFT_REPLY] == 1 && tentative_reply(1), "it leaves when the batch prepares");
	}
	commit(&b);
	ok(executed() == 1 && p.sent[PBFT_REPLY] == 1 && tentative_reply(1) == prepares,
	   prepares ? "the commit sends no second one" : "the commit sends it as a final reply");
	peers_stop(&p);
}

static void test_when_prepared(void)
{
	struct peers_batch b = peers_one(1, 1);

	start(0);
	pbft_allow_tentative(p.core, false);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!p.out[PBFT_OUT_TENTATIVE], "an application that has not asked gets no batch at the vote");
	prepare(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && !execute(1) && tentative_reply(1),
	   "it gets the batch when that is prepared");
	peers_stop(&p);
}

static void test_one_at_a_time(void)
{
	struct peers_batch b = peers_one(1, 1), next = peers_one(2, 2);

	start(0);
	prepare(&b);
	prepare(&next);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && p.applied.seq == 1,
	   "only one batch executes tentatively at a time");
	ok(!execute(1) && p.out[PBFT_OUT_TENTATIVE] == 1,
	   "the next batch waits until the tentative batch commits");
	commit(&b);
	ok(p.out[PBFT_OUT_TENTATIVE] == 2 && p.applied.seq == 2,
	   "the next batch executes tentatively after the commit");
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
	ok(p.out[PBFT_OUT_UNDO] == 1 && executed() == 0,
	   "leaving the view undoes a tentative batch that is %s",
	   answered ? "answered" : "not answered");
	if (!answered) {
		ok(!p.out[PBFT_OUT_TENTATIVE],
		   "no new tentative batch starts before the undone one is answered");
		ok(!execute(1) && !p.sent[PBFT_REPLY] && executed() == 0,
		   "the result of an undone batch is not sent");
	}
	peers_vote(&p, PBFT_PREPARE, 1, 2, 1, &d);
	peers_vote(&p, PBFT_PREPARE, 3, 2, 1, &d);
	ok(p.out[PBFT_OUT_TENTATIVE] == 1 && !execute(1) && tentative_reply(1) &&
	   le64_to_cpu(p.reply.hdr.view) == 2,
	   "a batch that is prepared again gets a tentative reply in the new view");
	peers_stop(&p);
}

/*
 * The other replicas have committed a different batch, in a view that the core has missed. The core
 * must undo its tentative batch before it applies the committed batch.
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
	ok(!execute(1) && executed() == 1 && !p.reply.flags,
	   "the batch that replaces a tentative one gets a final reply");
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
	ok(!pbft_bind(p.core, p.now, &head),
	   "a new daemon binds at the state before the tentative batch");
	peers_drain(&p);
	ok(!p.out[PBFT_OUT_UNDO] && !p.out[PBFT_OUT_TENTATIVE],
	   "a new daemon gets neither UNDO nor the lost tentative batch");
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!p.out[PBFT_OUT_READ],
	   "READs are not passed to a daemon that lacks a tentatively answered batch");
	commit(&b);
	ok(p.out[PBFT_OUT_APPLY] == 1 && !execute(2),
	   "the lost tentative batch is applied when it commits");
	peers_read(&p, PEERS_CLIENT, 2);
	ok(p.out[PBFT_OUT_READ] == 1,
	   "READs are passed on once the lost tentative batch has executed again");
	peers_stop(&p);
	peers_read_only = false;
}

/*
 * The application may undo a tentative batch temporarily, and answer a READ from the state before
 * that batch. The core must not send the answer, because clients may already have seen the batch's
 * results.
 */
static void test_suspended(void)
{
	static const struct pbft_result old = { .status = PBFT_ST_OK };
	struct pbft_read_answer ans = { .seq = 1, .since = 1, .res = &old };
	struct peers_batch b = peers_one(2, 2);

	peers_read_only = true;
	start(1);
	prepare(&b);
	execute(2);
	peers_read(&p, PEERS_CLIENT, 1);
	ok(!pbft_read_done(p.core, p.now, &p.read, &ans),
	   "the core accepts a READ answer between a tentative reply and its commit");
	peers_drain(&p);
	ok(p.reply.hdr.type == PBFT_READ_REPLY && p.reply.status == PBFT_ST_ORDER,
	   "a READ is not answered from the state before a tentatively answered batch");
	commit(&b);
	peers_read(&p, PEERS_CLIENT, 2);
	ans.seq = 2;
	pbft_read_done(p.core, p.now, &p.read, &ans);
	peers_drain(&p);
	ok(p.reply.status == PBFT_ST_OK, "a READ is answered after the tentative batch commits");
	peers_stop(&p);
	peers_read_only = false;
}

/* Answer READ @number from the state after batch 2, with a result that batch @since has set. */
static bool read_is_answered(u64 number, u64 since)
{
	static const struct pbft_result res = { .status = PBFT_ST_OK };
	const struct pbft_read_answer ans = { .seq = 2, .since = since, .res = &res };

	peers_forget(&p);
	peers_read(&p, PEERS_CLIENT, number);
	pbft_read_done(p.core, p.now, &p.read, &ans);
	peers_drain(&p);
	return p.sent[PBFT_READ_REPLY];
}

static bool read_reply_is(u64 number, u64 seq, u16 same)
{
	return p.reply.status == PBFT_ST_OK && le64_to_cpu(p.reply.t) == number &&
	       le64_to_cpu(p.reply.hdr.seq) == seq && le16_to_cpu(p.reply.same) == same;
}

/* READs meet the tentative batch 2, which then commits if @kept, and is otherwise replaced. */
static void test_reads(bool kept)
{
	struct peers_batch b = peers_one(2, 2), other = peers_one(2, 2);
	struct pbft_digest d;

	peers_read_only = true;
	start(1);
	prepare(&b);
	execute(2);
	ok(read_is_answered(1, 1) && read_reply_is(1, 1, 0),
	   "a result that the tentative batch has not changed is sent at once, for the batch before");
	ok(!read_is_answered(2, 0), "a result that claims never to change is held");
	ok(!read_is_answered(3, 2), "a result that the tentative batch has changed is held");
	if (kept) {
		commit(&b);
		ok(p.sent[PBFT_READ_REPLY] == 2 && read_reply_is(3, 2, 0), "the commit releases both");
	} else {
		other.time = 9;
		d = peers_batch_digest(&other);
		peers_committed(&p, 2, 2, &d);
		peers_committed(&p, 3, 2, &d);
		peers_batch(&p, PBFT_BATCH, 2, 0, &other, true);
		ok(!execute(2) && executed() == 2 && p.sent[PBFT_READ_REPLY] == 2 &&
		   p.reply.status == PBFT_ST_ORDER, "both must be ordered if another batch commits");
	}
	ok(read_is_answered(3, 2) && read_reply_is(3, 2, 0), "the READ's slot is free afterwards");
	peers_stop(&p);
	peers_read_only = false;
}

/* Run batch @seq to its end, and return whether it has executed tentatively. */
static bool runs_tentatively(u64 seq)
{
	struct peers_batch b = peers_one(seq, seq);

	peers_forget(&p);
	prepare(&b);
	commit(&b);
	execute(seq);
	return p.out[PBFT_OUT_TENTATIVE];
}

/* Make the last executed batch a stable checkpoint. */
static void make_stable(void)
{
	const struct pbft_log_head head = peers_status(&p).head;
	struct pbft_checkpoint m = {
		.app = peers_digest('a'), .chain = head.chain, .time = cpu_to_le64(head.time),
	};

	pbft_checkpointed(p.core, p.now, head.seq, &m.app);
	pbft_checkpoint_digest(&m.digest, &p.id, head.seq, &m.app, &head.chain, head.time);
	for (u32 i = 1; i < PEERS_N; i++)
		peers_send(&p, PBFT_CHECKPOINT, i, 0, head.seq, (u8 *)&m + sizeof(m.hdr),
			   sizeof(m) - sizeof(m.hdr));
}

/* A READ is held for the tentative batch 2. It has arrived before that batch if @waited. */
static void test_pause(bool waited, bool stream)
{
	static const struct pbft_result res = { .status = PBFT_ST_OK };
	const struct pbft_read_answer ans = { .seq = 2, .since = 2, .res = &res, .stream = stream };
	struct peers_batch b = peers_one(2, 2);
	u32 tentative = 0;

	peers_read_only = true;
	start(1);
	if (waited)
		peers_read(&p, PEERS_CLIENT, 1);
	p.now += PEERS_MS;
	prepare(&b);
	execute(2);
	if (!waited)
		peers_read(&p, PEERS_CLIENT, 1);
	pbft_read_done(p.core, p.now, &p.read, &ans);
	peers_drain(&p);
	ok(!p.sent[PBFT_READ_REPLY], "%s waits for the commit", stream ? "a poll" : "a READ");
	commit(&b);
	ok(read_reply_is(1, 2, 0), "its reply then names that batch");
	for (u64 seq = 2; seq < 2 + peers_window; seq += 2) {
		make_stable();
		tentative += runs_tentatively(seq + 1);
		tentative += runs_tentatively(seq + 2);
	}
	if (waited)
		ok(tentative == peers_window, "a READ that waited for a change causes no pause");
	else if (stream)
		ok(tentative == peers_window, "a poll that meets a tentative batch causes no pause");
	else
		ok(!tentative, "after a delayed READ, a window of batches executes at the commit");
	make_stable();
	ok(runs_tentatively(3 + peers_window), "the batch after that window is tentative");
	peers_stop(&p);
	peers_read_only = false;
}

static void test_no_gain(void)
{
	struct peers_batch b = peers_one(1, 1), next = peers_one(2, 2);

	start(0);
	peers_commit(&p, 1, &b);
	peers_forget(&p);
	prepare(&next);
	ok(!p.out[PBFT_OUT_TENTATIVE], "a busy application gets no tentative batch");
	peers_stop(&p);

	start(0);
	pbft_allow_logged(p.core, 1);
	p.flags = PBFT_REQUEST_LOGGED;
	ok(!runs_tentatively(1), "a batch whose clients get LOGGED replies is not tentative");
	ok(runs_tentatively(2), "it is if the application has not guaranteed space for it");
	peers_stop(&p);
}

/* An OUT_OF_ORDER result must not be sent tentatively, but only after the batch has committed. */
static void test_refused(void)
{
	struct pbft_result r = { .status = PBFT_ST_OUT_OF_ORDER };
	struct peers_batch b = peers_one(1, 5);

	start(0);
	prepare(&b);
	ok(!pbft_executed(p.core, p.now, 1, &r, 1),
	   "the core accepts a tentative OUT_OF_ORDER result");
	peers_drain(&p);
	ok(!p.sent[PBFT_REPLY], "an OUT_OF_ORDER result is not sent before its batch commits");
	commit(&b);
	ok(p.sent[PBFT_REPLY] == 1 && p.reply.status == PBFT_ST_OUT_OF_ORDER && !p.reply.flags,
	   "an OUT_OF_ORDER result is sent as final after the commit");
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
	   "a tentative batch (%s) becomes final although its client is deleted",
	   answered ? "answered" : "not answered");
	peers_stop(&p);
}

static void test_wrong(void)
{
	struct pbft_result r[2] = { { .status = PBFT_ST_OK }, { .status = PBFT_ST_OK } };
	struct peers_batch b = peers_one(1, 1);

	start(0);
	prepare(&b);
	ok(pbft_executed(p.core, p.now, 1, r, 2) == -EINVAL,
	   "the core rejects too many results for a tentative batch");
	ok(pbft_executed(p.core, p.now, 2, r, 1) == -EINVAL,
	   "the core rejects results for a batch other than the tentative one");
	alloc_fail(1);
	ok(!execute(1) && !p.sent[PBFT_REPLY], "without memory, no tentative reply is sent");
	alloc_fail(0);
	commit(&b);
	ok(executed() == 1,
	   "a tentative batch becomes final although its reply could not be allocated");
	peers_stop(&p);
}

int main(void)
{
	test_off();
	test_kept();
	test_late_answer();
	test_vote_first();
	test_gathering();
	test_at_vote(true);
	test_at_vote(false);
	test_when_prepared();
	test_one_at_a_time();
	test_undone(true);
	test_undone(false);
	test_another();
	test_rebound();
	test_suspended();
	test_reads(true);
	test_reads(false);
	test_pause(false, false);
	test_pause(true, false);
	test_pause(false, true);
	test_no_gain();
	test_refused();
	test_client_gone(true);
	test_client_gone(false);
	test_wrong();
	return done_testing();
}
