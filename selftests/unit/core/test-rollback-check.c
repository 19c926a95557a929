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
static void recall(const struct tape *t, u32 count)
{
	tape_reborn(&p);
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
	struct tape t = tape_live(&p, false);
	u32 all = records(&t);
	struct pbft_log_head head = { .seq = 6 };
	struct pbft_out out;
	u64 old;

	recall(&t, t.count);
	peers_heard(&p, 1, 1, all);
	peers_heard(&p, 2, 1, all);
	ok(!peers_status(&p).asking, "all records that the peers have seen are present");
	recall(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	peers_heard(&p, 1, 0, all);
	ok(peers_status(&p).asking, "one peer has seen more: the third is awaited");
	peers_heard(&p, 2, 0, 0);
	ok(!peers_status(&p).asking && !p.event[PBFT_EV_FORGOT],
	   "it is the only one, and may be Byzantine; so many records of an earlier view are no more");
	recall(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	p.now += 1000 * PEERS_MS;
	peers_heard(&p, 1, 0, all);
	ok(!peers_status(&p).asking, "but the third is not waited for endlessly");
	/* Use a long timeout, so that the peers' answers do not expire during the test. */
	p.cfg.t_base = 5000 * PEERS_MS;
	recall(&t, t.count - 1);
	peers_heard(&p, 3, 1, all);
	ok(!pbft_bind(p.core, p.now, &head) && !pbft_checkpointed(p.core, p.now, 6, &head.chain),
	   "while it asks it takes a checkpoint, which is another record");
	peers_drain(&p);
	p.keep = true;
	peers_heard(&p, 2, 1, all);
	ok(pbft_ready(p.core, &out, 1) && out.type == PBFT_OUT_PERSIST &&
	   out.code == PBFT_REC_FORGOT, "two that have seen more do not: a rollback is detected");
	p.keep = false;
	peers_drain(&p);
	ok(!pbft_knows_own_votes(p.core) && peers_status(&p).mute && p.event[PBFT_EV_FORGOT] == 1,
	   "it does not vote, and reports why");
	old = p.asked;
	recover();
	ok(pbft_knows_own_votes(p.core) && peers_status(&p).view == 3, "it recovers");
	p.asked = old;
	peers_heard(&p, 1, 3, 1);
	ok(pbft_knows_own_votes(p.core), "an answer that comes so late is no news");
	tape_stop(&p, &t);
}

/* A machine is restored from a snapshot, including its memory. Only its peers can detect that. */
static void test_old_memory(void)
{
	struct tape t = tape_live(&p, false);
	u32 all = records(&t);
	u64 old;

	recall(&t, t.count);
	old = p.asked;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	p.asked = 0;
	p.now += 2000 * PEERS_MS;
	peers_forget(&p);
	peers_heard(&p, 3, 1, all);
	ok(!p.sent[PBFT_QUERY_STABLE], "nothing new from another is no reason to ask");
	peers_heard(&p, 3, 1, all + 1);
	ok(p.sent[PBFT_QUERY_STABLE] == 1 && p.asked > old && !peers_status(&p).mute,
	   "one that has seen more is, but does not stop the voting");
	peers_heard(&p, 3, 1, all + 1);
	swap(old, p.asked);
	peers_heard(&p, 1, 1, all + 1);
	ok(pbft_knows_own_votes(p.core) && p.sent[PBFT_QUERY_STABLE] == 1,
	   "the answer to an older question counts for nothing");
	p.asked = old;
	p.now += 3600 * 1000 * PEERS_MS;
	peers_heard(&p, 1, 1, all + 1);
	ok(pbft_knows_own_votes(p.core) && p.sent[PBFT_QUERY_STABLE] == 2,
	   "an answer an hour later triggers a new query, because the faulty peer may have changed");
	peers_heard(&p, 3, 1, all + 1);
	peers_heard(&p, 1, 1, all + 1);
	ok(!pbft_knows_own_votes(p.core) && peers_status(&p).mute && p.event[PBFT_EV_FORGOT] == 1,
	   "two answers do");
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
static void test_doubt(void)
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
	ok(!p.sent[PBFT_PREPARE], "no vote is sent meanwhile");
	asked = p.asked;
	pbft_suspect_rollback(p.core, p.now);
	peers_drain(&p);
	swap(asked, p.asked);
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	ok(peers_status(&p).asking, "in doubt once more, it wants other answers");
	p.asked = asked;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!peers_status(&p).asking && p.sent[PBFT_PREPARE] == 1,
	   "and it continues unchanged when a quorum has seen no more");
	peers_stop(&p);
}

static void test_doubt_is_not_for_the_stopped(void)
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
static void test_doubt_is_patient(void)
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
	ok(peers_status(&p).pending, "but for what a client waits after that");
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
static void test_doubt_of_an_estimate(void)
{
	u64 asked[2], i;

	for (i = 0; i < 2; i++) {
		peers_start(&p, false);
		recover_ask();
		answer_stable(p.asked, 40);
		asked[i] = p.asked;
		ok(peers_status(&p).recover_point == 44, "how far it may have voted is known");
		pbft_set_wall_offset(p.core, i * PEERS_MS);
		pbft_suspect_rollback(p.core, p.now);
		recover_ask();
		answer_stable(asked[i], 40);
		ok(!peers_status(&p).recover_point && p.asked != asked[i],
		   "after hibernation the estimate is requested again");
		answer_stable(p.asked, 80);
		ok(peers_status(&p).recover_point == 84, "and is what is answered then");
		asked[i] = p.asked;
		peers_stop(&p);
	}
	ok(asked[0] != asked[1], "two resumes from one memory image use different nonces");
}

/* Deliver a STATUS in which replica 1 reports that it has @records durable records in @view. */
static void states(u64 view, u64 records)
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
static bool told(u64 nonce, u64 view, u64 records)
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
	tape_hush(&p);
	return good;
}

/*
 * The core must remember the highest record count that each peer has reported. It must tell a peer
 * that count when the peer asks, or reports a lower one.
 */
static void test_others(void)
{
	__le64 nonce = cpu_to_le64(77);

	peers_start(&p, true);
	peers_drain(&p);
	states(0, 5);
	states(1, 2);
	ok(!p.sent[PBFT_HEARD], "fewer records of a later view are more");
	states(0, 0);
	ok(!p.sent[PBFT_HEARD], "a peer that reports no record count is not reminded");
	p.keep = true;
	states(1, 9);
	states(0, 8);
	ok(told(0, 0, 9), "a peer that reports fewer records than before is notified");
	peers_send(&p, PBFT_QUERY_STABLE, 1, 0, PBFT_QUERY_HEARD, &nonce, sizeof(nonce));
	ok(told(77, 0, 9), "and so is a peer that asks");
	peers_send(&p, PBFT_QUERY_STABLE, 2, 0, PBFT_QUERY_HEARD, &nonce, sizeof(nonce));
	ok(told(77, 0, 0), "also if nothing was received from it");
	peers_stop(&p);
}

/*
 * A faulty peer reports a huge view and record count. The core must forget these in the next view,
 * or that peer would detect a rollback for ever after it is repaired.
 */
static void test_byzantine(void)
{
	peers_start(&p, true);
	peers_drain(&p);
	states(1000000, 1000000);
	p.keep = true;
	states(0, 9);
	ok(told(0, 0, 1000000), "a view beyond ours is not accepted");
	p.keep = false;
	states(1, 1);
	ok(!p.sent[PBFT_HEARD], "and a false count is superseded in the next view");
	peers_stop(&p);
}

/*
 * Start a core without a journal, always at the same clock time but with the random seed @random.
 * Return the nonce of its first query to the peers.
 */
static u64 question(u64 random)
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
	ok(question(77) && question(77) != question(1234567),
	   "answers to a query from before the restart do not count");
	ok(question(U64_MAX), "a question has a nonce, whatever the random bits are");
}

int main(void)
{
	test_doubt();
	test_doubt_is_not_for_the_stopped();
	test_doubt_is_patient();
	test_doubt_of_an_estimate();
	test_old_copy();
	test_old_memory();
	test_others();
	test_byzantine();
	test_nonce();
	return done_testing();
}
