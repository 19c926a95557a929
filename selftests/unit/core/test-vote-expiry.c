// SPDX-License-Identifier: GPL-2.0
/*
 * Votes expire, so that votes from replicas that were faulty at different times are not counted
 * together. A vote expires after the maximum timeout or when its sender changes keys, and counts
 * again if it is retransmitted.
 */
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/* Start the core as a backup in view 1. */
static void start(void)
{
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_forget(&p);
}

/* Advance the time until all votes have expired. */
static void time_passes(void)
{
	p.now += p.cfg.t_max + p.cfg.t_status;
}

static void end(void)
{
	p.key_id = 0;
	peers_stop(&p);
}

/*
 * Replicas 1 and 2 send COMMITs, the callback @between makes both expire, and replica 3 sends its
 * COMMIT. The batch must not commit until replicas 1 and 2 retransmit their COMMITs.
 */
static void commits(void (*between)(void), const char *what)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	start();
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	peers_vote(&p, PBFT_COMMIT, 1, 1, 1, &d);
	between();
	peers_vote(&p, PBFT_COMMIT, 3, 1, 1, &d);
	peers_batch(&p, PBFT_BATCH, 3, 0, &b, true);
	ok(!p.out[PBFT_OUT_APPLY], "expired COMMITs complete no certificate: %s", what);
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	peers_vote(&p, PBFT_COMMIT, 1, 1, 1, &d);
	peers_batch(&p, PBFT_BATCH, 3, 0, &b, true);
	ok(p.out[PBFT_OUT_APPLY] == 1, "retransmitted COMMITs complete the certificate");
	end();
}

/* Rotate the peers' keys, and let replicas 1 and 2 each send a message under the new keys. */
static void new_keys(void)
{
	struct pbft_digest d = peers_digest('x');

	p.key_id = 1;
	peers_vote(&p, PBFT_COMMIT, 2, 1, 4, &d);
	peers_vote(&p, PBFT_COMMIT, 1, 1, 4, &d);
}

static void test_endorsed(void)
{
	struct peers_batch b = peers_one(1, 1);

	start();
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, false);
	peers_endorse(&p, 2, &b);
	time_passes();
	peers_endorse(&p, 3, &b);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, false);
	ok(!p.sent[PBFT_PREPARE], "an old endorsement has expired");
	peers_endorse(&p, 2, &b);
	ok(p.sent[PBFT_PREPARE] == 1, "an endorsement that is resent after it expired counts");
	end();
}

static void test_nacked(void)
{
	struct peers_batch b = peers_one(1, 1);

	start();
	peers_nack(&p, 2, 1, &b);
	time_passes();
	peers_nack(&p, 3, 1, &b);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE], "NACKs that are TimeoutMax apart do not make a client suspected");
	peers_nack(&p, 2, 1, &b);
	ok(p.sent[PBFT_ENDORSE] == 1, "f + 1 unexpired NACKs make a client suspected");
	end();
}

/* Let replica @who send a message under a new key generation, which expires its earlier votes. */
static void new_key(u32 who)
{
	struct pbft_digest d = peers_digest('x');

	p.key_id++;
	peers_vote(&p, PBFT_COMMIT, who, 1, 4, &d);
}

static void test_proposed(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	start();
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	new_key(1);
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	ok(p.sent[PBFT_PREPARE] == 1 && !p.sent[PBFT_COMMIT],
	   "a PRE-PREPARE under the primary's old keys does not count as a vote");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(p.sent[PBFT_COMMIT] == 1,
	   "a PRE-PREPARE that is resent under the new keys counts as a vote");
	end();
}

static void test_accused(void)
{
	struct peers_batch b = peers_one(1, 1);

	start();
	peers_nack(&p, 2, 1, &b);
	new_key(2);
	peers_nack(&p, 3, 1, &b);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE], "a NACK under old keys has expired");
	peers_nack(&p, 2, 1, &b);
	ok(p.sent[PBFT_ENDORSE] == 1, "a NACK that is resent under the new keys counts");
	end();
}

/*
 * An ENDORSE confirms that its sender could authenticate a request. If the client is suspected of
 * sending bad MACs, the core stores ENDORSEs even before the batch arrives. A stored ENDORSE must
 * expire when its sender changes keys.
 */
static void test_endorsers(void)
{
	struct peers_batch b = peers_one(1, 1);

	start();
	peers_nack(&p, 2, 1, &b);
	peers_nack(&p, 3, 1, &b);
	peers_endorse(&p, 2, &b);
	new_key(2);
	peers_endorse(&p, 3, &b);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, false);
	ok(!p.sent[PBFT_PREPARE], "an endorsement under old keys has expired");
	peers_endorse(&p, 2, &b);
	ok(p.sent[PBFT_PREPARE] == 1, "an endorsement that is resent under the new keys counts");
	end();
}

/*
 * A vote expires because its sender changes keys, and is then retransmitted. It must count for a
 * full lifetime from the retransmission.
 */
static void test_retransmitted(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	start();
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	p.now += p.cfg.t_max / 2;
	new_key(2);
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	p.now += p.cfg.t_max / 2;
	peers_vote(&p, PBFT_COMMIT, 1, 1, 1, &d);
	peers_vote(&p, PBFT_COMMIT, 3, 1, 1, &d);
	peers_batch(&p, PBFT_BATCH, 3, 0, &b, true);
	ok(p.out[PBFT_OUT_APPLY] == 1,
	   "a vote resent under new keys does not expire with the original");
	end();
}

static void answer(u32 from, u64 seq)
{
	struct pbft_reply_stable m = {
		.nonce = cpu_to_le64(p.asked), .prepared = cpu_to_le64(seq),
	};

	peers_send(&p, PBFT_REPLY_STABLE, from, 1, seq, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
}

static void ask(void)
{
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

/*
 * A replica that has lost its votes asks its peers for their log positions. Replica 2 lags, and
 * reports a low position. Replica 1 falsely reports the same position. Later, replica 1 is repaired
 * and replica 3 sends the false report. Replica 1's false answer must have expired by then, so that
 * the two false answers do not count together.
 */
static void test_estimate(void)
{
	peers_start(&p, false);
	p.now += p.cfg.t_status;
	ask();
	answer(1, 0);
	answer(2, 0);
	time_passes();
	ask();
	answer(1, 40);
	answer(2, 0);
	answer(3, 0);
	ok(!peers_status(&p).recover_point, "the estimation protocol ignores expired answers");
	answer(2, 40);
	ok(peers_status(&p).recover_point == 40 + p.cfg.l,
	   "the estimation protocol completes with current answers");
	end();
}

int main(void)
{
	commits(time_passes, "time has passed");
	commits(new_keys, "their senders have new keys");
	test_endorsed();
	test_nacked();
	test_proposed();
	test_accused();
	test_endorsers();
	test_retransmitted();
	test_estimate();
	return done_testing();
}
