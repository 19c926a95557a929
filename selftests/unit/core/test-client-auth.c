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
	ok(!p.sent[PBFT_PREPARE] && p.sent[PBFT_NACK] == 1, "not authentic: held, with a NACK");
	peers_endorse(&p, 2, &other);
	peers_endorse(&p, 3, &other);
	ok(!p.sent[PBFT_PREPARE],
	   "f + 1 endorsements of another request do not count for this one");
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 2, &b);
	ok(!p.sent[PBFT_PREPARE], "nor is that of one, twice");
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1, "with that of f + 1 it is prepared");
	peers_stop(&p);
}

/*
 * The client has sent the core a different request with the same number, and the core has endorsed
 * that. It must still prepare the proposed request once f + 1 others endorse it.
 */
static void test_conflict(void)
{
	struct peers_batch b = batch(8);

	start();
	peers_nack(&p, 2, 1, &b);
	peers_nack(&p, 3, 1, &b);
	peers_request(&p, PEERS_CLIENT, 1, 9);
	ok(p.sent[PBFT_ENDORSE] == 1, "a suspected client: its request is endorsed");
	hold(&b);
	peers_endorse(&p, 2, &b);
	hold(&b);
	ok(!p.sent[PBFT_PREPARE], "another of that number, proposed, is held");
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "and prepared on f + 1 endorsements, before and after it came again");
	peers_stop(&p);
}

static void test_repeats(void)
{
	struct peers_batch b = batch(8);

	start();
	hold(&b);
	hold(&b);
	ok(p.sent[PBFT_NACK] == 1, "a batch that comes twice is refused once");
	ok(pbft_counters_get(p.core)->held == 1, "and held once");
	p.now += p.cfg.t_resend;
	hold(&b);
	ok(p.sent[PBFT_NACK] == 2, "and once more when it comes later");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(p.sent[PBFT_PREPARE] == 1, "with keys by which it is authentic it is prepared");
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
	ok(!p.sent[PBFT_PREPARE] && !p.sent[PBFT_NACK], "endorsed, but not here: it waits");
	hold(&b);
	ok(p.sent[PBFT_PREPARE] == 1, "until it comes in full");
	peers_stop(&p);

	start();
	hold(&b);
	hold(&bare);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	ok(p.sent[PBFT_PREPARE] == 1, "what came in full stays so");
	peers_stop(&p);
}

static void test_answers(void)
{
	struct peers_batch b = batch(8), other = batch(9), unknown = batch(8);
	u32 i, most;

	start();
	unknown.seq = 2;
	peers_nack(&p, 2, 1, &unknown);
	ok(!p.sent[PBFT_ENDORSE], "a batch that we do not have is not endorsed");
	hold(&b);
	peers_nack(&p, 2, 1, &b);
	ok(!p.sent[PBFT_ENDORSE], "nor of one that is not authentic here either");
	peers_nack(&p, 2, 1, &other);
	ok(!p.sent[PBFT_ENDORSE], "nor of another at its place");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	peers_forget(&p);
	peers_nack(&p, 3, 1, &b);
	ok(p.sent[PBFT_ENDORSE] == 1, "of one that is, it is");
	most = 4 * PBFT_MSG_MAX / sizeof(struct pbft_endorse);
	for (i = 0; i < most; i++)
		peers_nack(&p, 3, 1, &b);
	ok(p.sent[PBFT_ENDORSE] > 2 && p.sent[PBFT_ENDORSE] < most,
	   "as often as a peer may ask, not more");
	peers_stop(&p);
}

/*
 * Start the core as primary. f + 1 NACKs make it suspect the client, whose requests then need
 * endorsements.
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
	ok(!p.sent[PBFT_ENDORSE], "nor does that of another, much later: both may have been faulty then");
	peers_endorse(&p, 1, &b);
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_ENDORSE] == 1, "that of f + 1 does");
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "with ours, it is ordered");
	peers_stop(&p);
	p.foreign = false;
}

/*
 * The client starts a newer session only at the primary, while the backups wait for a request of
 * the older one. The primary must still order that older request.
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
	ok(!p.sent[PBFT_PRE_PREPARE], "nor an older one, at once");
	peers_endorse(&p, 1, &b);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	p.now += p.cfg.t_resend;
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "when 2f + 1 know that one, it is");
	p.session = 3;
	peers_forget(&p);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(!p.sent[PBFT_ENDORSE], "and a newer one waits for it");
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
	ok(!p.sent[PBFT_PRE_PREPARE], "two requests of one number: neither is ordered");
	p.now += p.cfg.t_resend;
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "until f + 1 endorse the other one");
	peers_stop(&p);

	lead();
	peers_request(&p, PEERS_CLIENT, 1000, 8);
	peers_endorse(&p, 1, &b);
	peers_endorse(&p, 2, &b);
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "the same if its number is far from that");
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
