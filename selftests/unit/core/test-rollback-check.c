// SPDX-License-Identifier: GPL-2.0
/*
 * Rollback detection: what peers report to a restarted replica, which reports prove a rollback,
 * and what the replica reports to its peers.
 */
#include "../core-peers.h"
#include "../tap.h"
#include "../tapes.h"

static struct peers p;

/* Restart the core from the first @count records of @t. It then starts its rollback check. */
static void restart(const struct tape *t, u32 count)
{
	tape_restart(&p);
	tape_replay(&p, t, count);
	pbft_restored(p.core, p.now);
	p.keep = false;
	peers_drain(&p);
	peers_forget(&p);
}

/* Count the records of @t as the rollback check does: without copies written by a compaction. */
static u32 records(const struct tape *t)
{
	u32 i, n = 0;

	for (i = 0; i < t->count; i++)
		n += !t->rec[i].again;
	return n;
}

/*
 * Take a core that has lost its votes through the estimation protocol. Its peers report checkpoint
 * 4 in view 1, and then advance to checkpoint 8 and view 3, where it may vote again.
 */
static void recover(void)
{
	struct pbft_reply_stable m = { .prepared = cpu_to_le64(4) };
	u32 i;

	p.now += 1000 * PEERS_MS;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	m.nonce = cpu_to_le64(p.asked);
	for (i = 1; i < PEERS_N; i++)
		peers_send(&p, PBFT_REPLY_STABLE, i, 1, 4, (u8 *)&m + sizeof(m.hdr),
			   sizeof(m) - sizeof(m.hdr));
	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(&p, i, 8, 'd');
	peers_enter(&p, 3, 8, 'd');
	p.now += 1000 * PEERS_MS;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

/*
 * The replica restarts from an old copy of its journal, which lacks the last record but looks
 * intact. It must detect the rollback when f + 1 peers have seen more records, and not before.
 */
static void test_old_copy(void)
{
	struct tape t = tape_sample_history(&p, false);
	u32 all = records(&t);
	struct pbft_log_head head = { .seq = 6 };
	struct pbft_out out;
	u64 old;

	restart(&t, t.count);
	peers_heard(&p, 1, 1, all);
	peers_heard(&p, 2, 1, all);
	ok(!peers_status(&p).asking,
	   "the rollback check passes if the replica has all records that peers have seen");
	restart(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	peers_heard(&p, 1, 0, all);
	ok(peers_status(&p).asking,
	   "if one peer has seen more records, the rollback check waits for the third peer");
	peers_heard(&p, 2, 0, 0);
	ok(!peers_status(&p).asking && !p.event[PBFT_EV_FORGOT],
	   "one peer alone cannot prove a rollback, and counts from earlier views do not help");
	restart(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	p.now += 1000 * PEERS_MS;
	peers_heard(&p, 1, 0, all);
	ok(!peers_status(&p).asking,
	   "the rollback check stops waiting for the third peer after a timeout");
	/* Use a long timeout, so that the peers' answers do not expire during the test. */
	p.cfg.t_base = 5000 * PEERS_MS;
	restart(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	ok(!pbft_bind(p.core, p.now, &head) && !pbft_checkpointed(p.core, p.now, 6, &head.chain),
	   "a replica takes a checkpoint, and so adds a record, during its rollback check");
	peers_drain(&p);
	p.keep = true;
	peers_heard(&p, 2, 1, all);
	ok(pbft_ready(p.core, &out, 1) && out.type == PBFT_OUT_PERSIST &&
	   out.code == PBFT_REC_FORGOT,
	   "a rollback is detected when two peers have seen more records");
	p.keep = false;
	peers_drain(&p);
	ok(!pbft_knows_own_votes(p.core) && peers_status(&p).mute && p.event[PBFT_EV_FORGOT] == 1,
	   "a replica that detects a rollback stops voting and reports an event");
	old = p.asked;
	recover();
	ok(pbft_knows_own_votes(p.core) && peers_status(&p).view == 3,
	   "a rolled-back replica recovers through the estimation protocol");
	p.asked = old;
	peers_heard(&p, 1, 3, 1);
	ok(pbft_knows_own_votes(p.core),
	   "a late answer to the rollback query is ignored after the recovery");
	tape_stop(&p, &t);
}

/* A machine is restored from a snapshot, including its memory. Only its peers can detect that. */
static void test_old_memory(void)
{
	struct tape t = tape_sample_history(&p, false);
	u32 all = records(&t);
	u64 old;

	restart(&t, t.count);
	old = p.asked;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	p.asked = 0;
	p.now += 2000 * PEERS_MS;
	peers_forget(&p);
	peers_heard(&p, 3, 1, all);
	ok(!p.sent[PBFT_QUERY_STABLE],
	   "a peer that reports no unknown record triggers no rollback query");
	peers_heard(&p, 3, 1, all + 1);
	ok(p.sent[PBFT_QUERY_STABLE] == 1 && p.asked > old && !peers_status(&p).mute,
	   "a peer that has seen more records triggers a rollback query, but voting continues");
	peers_heard(&p, 3, 1, all + 1);
	swap(old, p.asked);
	peers_heard(&p, 1, 1, all + 1);
	ok(pbft_knows_own_votes(p.core) && p.sent[PBFT_QUERY_STABLE] == 1,
	   "an answer to an older rollback query is ignored");
	p.asked = old;
	p.now += 3600 * 1000 * PEERS_MS;
	peers_heard(&p, 1, 1, all + 1);
	ok(pbft_knows_own_votes(p.core) && p.sent[PBFT_QUERY_STABLE] == 2,
	   "an answer an hour late triggers a new query, as another peer may be faulty by then");
	peers_heard(&p, 3, 1, all + 1);
	peers_heard(&p, 1, 1, all + 1);
	ok(!pbft_knows_own_votes(p.core) && peers_status(&p).mute && p.event[PBFT_EV_FORGOT] == 1,
	   "two timely answers with more records prove a rollback");
	tape_stop(&p, &t);
}

static void recover_ask(void)
{
	p.now += 1000 * PEERS_MS;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

/*
 * A machine resumes from hibernation, so its memory may be out of date. The core must not vote
 * until a quorum has confirmed that there was no rollback.
 */
static void test_resume(void)
{
	struct peers_batch b = peers_one(1, 1);
	u64 asked;

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	peers_forget(&p);
	pbft_suspect_rollback(p.core, p.now);
	peers_drain(&p);
	ok(peers_status(&p).asking && p.sent[PBFT_QUERY_STABLE] == 1,
	   "after hibernation the peers are queried");
	b = peers_one(2, 2);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!p.sent[PBFT_PREPARE], "no vote is sent during the rollback check");
	asked = p.asked;
	pbft_suspect_rollback(p.core, p.now);
	peers_drain(&p);
	swap(asked, p.asked);
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	ok(peers_status(&p).asking, "a second rollback check ignores answers to the first");
	p.asked = asked;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!peers_status(&p).asking && p.sent[PBFT_PREPARE] == 1,
	   "voting resumes when a quorum has seen no missing record");
	peers_stop(&p);
}

static void test_resume_stopped(void)
{
	peers_start(&p, true);
	pbft_stop(p.core, "for good");
	peers_forget(&p);
	pbft_suspect_rollback(p.core, p.now);
	peers_drain(&p);
	ok(peers_status(&p).stopped && !p.sent[PBFT_QUERY_STABLE],
	   "a stopped core sends no rollback query");
	peers_stop(&p);
}

/*
 * The peers answer the rollback check late, because the network is not up yet. The core must not
 * blame the primary for that delay.
 */
static void test_resume_late_answers(void)
{
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	peers_forget(&p);
	pbft_suspect_rollback(p.core, p.now);
	peers_drain(&p);
	p.now += 2 * p.cfg.t_base;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(!peers_status(&p).asking && !peers_status(&p).pending,
	   "the primary is not blamed for the time of the rollback check");
	p.now += p.cfg.t_base;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(peers_status(&p).pending,
	   "the primary is blamed for a request that stays pending after the rollback check");
	peers_stop(&p);
}

static void answer_stable(u64 nonce, u64 seq)
{
	struct pbft_reply_stable m = {
		.nonce = cpu_to_le64(nonce), .prepared = cpu_to_le64(seq),
	};
	u32 i;

	for (i = 1; i < PEERS_N; i++)
		peers_send(&p, PBFT_REPLY_STABLE, i, 1, seq, (u8 *)&m + sizeof(m.hdr),
			   sizeof(m) - sizeof(m.hdr));
}

/*
 * A replica hibernates during the estimation protocol. It may have recovered and voted after the
 * memory image was taken, so it must start the estimation again when it resumes.
 */
static void test_resume_during_estimation(void)
{
	u64 asked[2], i;

	for (i = 0; i < 2; i++) {
		peers_start(&p, false);
		recover_ask();
		answer_stable(p.asked, 40);
		asked[i] = p.asked;
		ok(peers_status(&p).recover_point == 44,
		   "the estimation protocol yields a bound on the replica's lost votes");
		pbft_set_wall_offset(p.core, i * PEERS_MS);
		pbft_suspect_rollback(p.core, p.now);
		recover_ask();
		answer_stable(asked[i], 40);
		ok(!peers_status(&p).recover_point && p.asked != asked[i],
		   "after hibernation the estimate is requested again");
		answer_stable(p.asked, 80);
		ok(peers_status(&p).recover_point == 84,
		   "the estimate after hibernation comes from the new answers");
		asked[i] = p.asked;
		peers_stop(&p);
	}
	ok(asked[0] != asked[1], "two resumes from one memory image use different nonces");
}

/* Deliver a STATUS in which replica 1 reports that it has @records durable records in @view. */
static void send_status(u64 view, u64 records)
{
	static u64 nonce;
	struct pbft_status_msg m = {
		.nonce = cpu_to_le64(++nonce), .records = cpu_to_le64(records),
	};

	p.now += 1000 * PEERS_MS;
	peers_forget(&p);
	peers_send(&p, PBFT_STATUS, 1, view, 0, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
}

/* Has the core sent a HEARD message, its answer in a rollback check, with these three values? */
static bool sent_heard(u64 nonce, u64 view, u64 records)
{
	struct pbft_out out;
	bool good = false;

	while (!good && pbft_ready(p.core, &out, 1)) {
		const struct pbft_heard *m = out.buf ? (const void *)out.buf->data : NULL;

		good = out.type == PBFT_OUT_SEND && m->hdr.type == PBFT_HEARD &&
		       le64_to_cpu(m->nonce) == nonce && le64_to_cpu(m->hdr.view) == view &&
		       le64_to_cpu(m->records) == records;
		pbft_out_release(&out);
	}
	tape_drop_outputs(&p);
	return good;
}

/*
 * The core must remember the highest count of journal records that each peer has reported. It must
 * send that count back when the peer asks for it, or when the peer reports a lower count.
 */
static void test_others(void)
{
	__le64 nonce = cpu_to_le64(77);

	peers_start(&p, true);
	peers_drain(&p);
	send_status(0, 5);
	send_status(1, 2);
	ok(!p.sent[PBFT_HEARD], "a lower record count in a later view is not taken for a rollback");
	send_status(0, 0);
	ok(!p.sent[PBFT_HEARD], "a peer that reports no record count is not reminded");
	p.keep = true;
	send_status(1, 9);
	send_status(0, 8);
	ok(sent_heard(0, 0, 9), "a peer that reports fewer records than before is notified");
	peers_send(&p, PBFT_QUERY_STABLE, 1, 0, PBFT_QUERY_HEARD, &nonce, sizeof(nonce));
	ok(sent_heard(77, 0, 9),
	   "a peer that sends a rollback query gets its highest reported record count");
	peers_send(&p, PBFT_QUERY_STABLE, 2, 0, PBFT_QUERY_HEARD, &nonce, sizeof(nonce));
	ok(sent_heard(77, 0, 0),
	   "a rollback query is answered with 0 if the peer has reported nothing");
	peers_stop(&p);
}

/*
 * A faulty peer reports a huge view and journal record count. The core must discard both values in
 * the next view. Otherwise it would keep echoing them, and the peer, once repaired, would always
 * conclude that its journal had been rolled back.
 */
static void test_byzantine(void)
{
	peers_start(&p, true);
	peers_drain(&p);
	send_status(1000000, 1000000);
	p.keep = true;
	send_status(0, 9);
	ok(sent_heard(0, 0, 1000000),
	   "a peer's record count is not stored with a view beyond the replica's own");
	p.keep = false;
	send_status(1, 1);
	ok(!p.sent[PBFT_HEARD], "a false record count is superseded in the next view");
	peers_stop(&p);
}

/*
 * Start a core without a journal, always at the same clock time but with the random seed @random.
 * Return the nonce of its first query to the peers.
 */
static u64 first_nonce(u64 random)
{
	peers_start(&p, false);
	pbft_core_destroy(p.core);
	p.cfg.random = random;
	p.core = pbft_core_create(&p.cfg, p.now);
	p.now += 1000 * PEERS_MS;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	peers_stop(&p);
	return p.asked;
}

static void test_nonce(void)
{
	ok(first_nonce(77) && first_nonce(77) != first_nonce(1234567),
	   "answers to a query from before the restart do not count");
	ok(first_nonce(U64_MAX),
	   "a rollback query has a nonzero nonce for the largest random seed");
}

int main(void)
{
	test_resume();
	test_resume_stopped();
	test_resume_late_answers();
	test_resume_during_estimation();
	test_old_copy();
	test_old_memory();
	test_others();
	test_byzantine();
	test_nonce();
	return done_testing();
}
