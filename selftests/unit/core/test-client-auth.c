// SPDX-License-Identifier: GPL-2.0
/*
 * Tests requests whose MAC only some replicas can verify. A backup that cannot verify one holds the
 * batch and sends a NACK, and replicas that can verify it answer with ENDORSE. The tests check when
 * the core sends ENDORSEs, and when it accepts those of others in place of a valid MAC.
 */
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/* Return batch 1 with request 1. Different values of @op_len give conflicting requests. */
static struct peers_batch batch(u32 op_len)
{
	return (struct peers_batch){ .seq = 1, .time = 1, .session = 1, .t = 1, .count = 1,
				     .op_len = op_len };
}

static void start(void)
{
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_forget(&p);
}

static void hold(const struct peers_batch *b)
{
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, b, false);
}

static void test_endorsed(void)
{
	struct peers_batch b = batch(8), other = batch(9);

	start();
	hold(&b);
	ok(!p.sent[PBFT_PREPARE] && p.sent[PBFT_NACK] == 1,
	   "a backup holds a batch that it cannot authenticate, and sends a NACK");
	peers_endorse(&p, 2, &other);
	peers_endorse(&p, 3, &other);
	ok(!p.sent[PBFT_PREPARE],
	   "f + 1 endorsements of a conflicting request do not count for a held batch");
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 2, &b);
	ok(!p.sent[PBFT_PREPARE],
	   "two endorsements from the same replica do not release a held batch");
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a backup sends PREPARE for a held batch after f + 1 endorsements");
	peers_stop(&p);
}

/*
 * The client has sent the core a request that has the same number as the proposed request, but
 * differs from it. Although the core has endorsed (confirmed the MAC of) its own copy, it must
 * prepare the proposed request once f + 1 other replicas endorse that request.
 */
static void test_conflict(void)
{
	struct peers_batch b = batch(8);

	start();
	peers_nack(&p, 2, 1, &b);
	peers_nack(&p, 3, 1, &b);
	peers_request(&p, PEERS_CLIENT, 1, 9);
	ok(p.sent[PBFT_ENDORSE] == 1, "a backup endorses the request of a suspected client");
	hold(&b);
	peers_endorse(&p, 2, &b);
	hold(&b);
	ok(!p.sent[PBFT_PREPARE],
	   "a backup holds a proposed request that conflicts with the one it endorsed");
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "f + 1 endorsements release a held batch, even if it was resent between them");
	peers_stop(&p);
}

static void test_repeats(void)
{
	struct peers_batch b = batch(8);

	start();
	hold(&b);
	hold(&b);
	ok(p.sent[PBFT_NACK] == 1, "an unauthenticated batch that arrives twice causes one NACK");
	ok(pbft_counters_get(p.core)->held == 1,
	   "an unauthenticated batch that arrives twice is counted as held once");
	p.now += p.cfg.t_resend;
	hold(&b);
	ok(p.sent[PBFT_NACK] == 2,
	   "a backup repeats its NACK if the batch arrives again after the resend interval");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a backup sends PREPARE when a held batch arrives with valid MACs");
	peers_stop(&p);
}

/*
 * The same batch arrives once with only the digests of its requests and once with the requests, in
 * either order. The core must keep the complete copy.
 */
static void test_in_full(void)
{
	struct peers_batch b = batch(8), bare = b;

	bare.ref = true;
	start();
	hold(&bare);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	ok(!p.sent[PBFT_PREPARE] && !p.sent[PBFT_NACK],
	   "a backup waits if it has only the digest of an endorsed request");
	hold(&b);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a backup sends PREPARE when the endorsed request arrives in full");
	peers_stop(&p);

	start();
	hold(&b);
	hold(&bare);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a copy of a batch with only digests does not replace the full copy");
	peers_stop(&p);
}

static void test_answers(void)
{
	struct peers_batch b = batch(8), other = batch(9), unknown = batch(8);
	u32 i, most;

	start();
	unknown.seq = 2;
	peers_nack(&p, 2, 1, &unknown);
	ok(!p.sent[PBFT_ENDORSE], "a backup does not endorse a batch that it does not have");
	hold(&b);
	peers_nack(&p, 2, 1, &b);
	ok(!p.sent[PBFT_ENDORSE], "a backup does not endorse a batch that it cannot authenticate");
	peers_nack(&p, 2, 1, &other);
	ok(!p.sent[PBFT_ENDORSE],
	   "a backup does not endorse a different batch at the same sequence number");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	peers_forget(&p);
	peers_nack(&p, 3, 1, &b);
	ok(p.sent[PBFT_ENDORSE] == 1,
	   "a backup answers a NACK with ENDORSE if it has authenticated the batch");
	most = 4 * PBFT_MSG_MAX / sizeof(struct pbft_endorse);
	for (i = 0; i < most; i++)
		peers_nack(&p, 3, 1, &b);
	ok(p.sent[PBFT_ENDORSE] > 2 && p.sent[PBFT_ENDORSE] < most,
	   "ENDORSE answers to one peer's NACKs are rate-limited");
	peers_stop(&p);
}

/*
 * Start the core as primary, and send it f + 1 NACKs, so that it suspects the client of bad MACs.
 * The client's requests then need ENDORSEs, by which replicas confirm a valid MAC.
 */
static void lead(void)
{
	struct peers_batch b = batch(8);

	peers_start(&p, true);
	peers_nack(&p, 2, 0, &b);
	peers_nack(&p, 3, 0, &b);
	peers_forget(&p);
}

/*
 * The client's MACs are valid everywhere except at the primary, which must order the request once f
 * + 1 replicas have endorsed it.
 */
static void test_primary_cannot(void)
{
	struct peers_batch b = batch(8);

	lead();
	p.foreign = true;
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	peers_endorse(&p, 1, &b);
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE], "one endorsement does not make a request authentic");
	p.now += p.cfg.t_max;
	peers_endorse(&p, 2, &b);
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE],
	   "two endorsements that are TimeoutMax apart do not make a request authentic");
	peers_endorse(&p, 1, &b);
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_ENDORSE] == 1, "f + 1 endorsements make a request authentic at the primary");
	ok(p.sent[PBFT_PRE_PREPARE] == 1,
	   "the primary orders a request that it and f + 1 others have endorsed");
	peers_stop(&p);
	p.foreign = false;
}

/*
 * The client sends a request of a newer session only to the primary, while the backups wait for a
 * request of the older session. The primary must still order the older request.
 */
static void test_sessions(void)
{
	struct peers_batch b = batch(8);

	lead();
	p.session = 2;
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_ENDORSE] == 1 && !p.sent[PBFT_PRE_PREPARE],
	   "a session that only the primary knows is not ordered");
	p.session = 1;
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_PRE_PREPARE],
	   "a relayed request of an older session is not ordered at once");
	peers_endorse(&p, 1, &b);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	p.now += p.cfg.t_resend;
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1,
	   "a request of an older session is ordered once 2f + 1 replicas endorse it");
	p.session = 3;
	peers_forget(&p);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE],
	   "a request of a newer session is not endorsed while the older one is pending");
	peers_stop(&p);
	p.session = 0;
}

/*
 * The client sends the primary a different request from the one that the backups wait for. The
 * primary must order the backups' request once f + 1 of them endorse it.
 */
static void test_in_the_way(void)
{
	struct peers_batch b = batch(8);

	lead();
	peers_request(&p, PEERS_CLIENT, 1, 9);
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	peers_endorse(&p, 1, &b);
	peers_endorse(&p, 2, &b);
	ok(!p.sent[PBFT_PRE_PREPARE],
	   "neither of two conflicting requests with one number is ordered at first");
	p.now += p.cfg.t_resend;
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1,
	   "the primary orders the conflicting request that f + 1 backups endorse");
	peers_stop(&p);

	lead();
	peers_request(&p, PEERS_CLIENT, 1000, 8);
	peers_endorse(&p, 1, &b);
	peers_endorse(&p, 2, &b);
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1,
	   "the primary orders an endorsed request although it holds a much later one");
	peers_stop(&p);
}

int main(void)
{
	test_endorsed();
	test_conflict();
	test_repeats();
	test_in_full();
	test_answers();
	test_primary_cannot();
	test_sessions();
	test_in_the_way();
	return done_testing();
}
