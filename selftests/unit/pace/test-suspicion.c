// SPDX-License-Identifier: GPL-2.0
/* For how long a client key is suspected, who is blamed for a view change, and relays. */
#include "core/internal.h"
#include "../core-peers.h"
#include "../tap.h"

#define OTHER_KEY	(PEERS_CLIENT + 1)

static struct peers p;

static struct pbft_client *client(u32 id)
{
	return pbft_client_find(p.core, id);
}

static void start_as_backup(void)
{
	peers_start(&p, true);
	p.core->cfg.clock_skew = 0;
	pbft_client_add(p.core, OTHER_KEY);
	peers_enter(&p, 1, 0, 0);
	peers_forget(&p);
}

/* Let f + 1 backups report wrong MACs. Return the probation, in multiples of TimeoutMax. */
static u64 offend(void)
{
	const struct peers_batch b = peers_one(1, 1);

	peers_nack(&p, 2, 1, &b);
	peers_nack(&p, 3, 1, &b);
	return (client(PEERS_CLIENT)->suspicion.until - p.now) / p.cfg.t_max;
}

static void serve(u64 t)
{
	const struct peers_batch b = peers_one(t, t);

	peers_commit(&p, 1, &b);
}

static void test_probation(void)
{
	static const u32 lengths[] = { 1, 4, 16, 64, 64 };

	start_as_backup();
	for (u32 i = 0; i < ARRAY_SIZE(lengths); i++) {
		ok(offend() == lengths[i], "offence %u has a probation of %u times TimeoutMax", i + 1,
		   lengths[i]);
		p.now += lengths[i] * p.cfg.t_max;
	}
	p.now += 3 * 1440 * p.cfg.t_max;
	ok(offend() == 4, "each quiet day forgets one offence");
	serve(1);
	ok(client(PEERS_CLIENT)->suspected, "operations do not end a probation");
	p.now += 4 * p.cfg.t_max;
	serve(2);
	ok(p.core->last_committed == 2 && !client(PEERS_CLIENT)->suspected, "time ends it");
	peers_stop(&p);
}

static void time_out(bool proposer_lives)
{
	p.now += p.cfg.t_base;
	for (u32 i = proposer_lives ? 1 : 2; i < PEERS_N; i++)
		p.core->peers[i].status_at = p.now;
	pbft_set_now(p.core, p.now);
	pbft_clients_expired(p.core, p.cfg.t_base);
}

static void test_blame(void)
{
	const struct peers_batch b = peers_one(1, 1);

	start_as_backup();
	peers_request(&p, pbft_subclient(OTHER_KEY, 1), 1, 8);
	peers_request(&p, pbft_subclient(OTHER_KEY, 2), 1, 8);
	time_out(false);
	ok(!client(OTHER_KEY)->suspicion.views_waited, "no key is blamed for a proposer that has paused");
	time_out(true);
	ok(client(OTHER_KEY)->suspicion.views_waited == 1,
	   "a view change counts once against a key, however many of its ids have waited");
	peers_stop(&p);

	start_as_backup();
	p.now++;
	peers_request(&p, OTHER_KEY, 1, 8);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, false);
	offend();
	time_out(true);
	ok(!client(OTHER_KEY)->suspicion.views_waited,
	   "a key that has waited behind another's wrong MACs is not blamed");
	peers_stop(&p);

	start_as_backup();
	peers_request(&p, OTHER_KEY, 1, 8);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	p.now += p.cfg.t_base;
	p.core->peers[1].status_at = p.now;
	pbft_set_now(p.core, p.now);
	pbft_clients_expired(p.core, p.cfg.t_base);
	ok(!client(OTHER_KEY)->suspicion.views_waited,
	   "nor is one whose batch is stuck while no quorum reports, as when the disks stall");
	time_out(true);
	ok(client(OTHER_KEY)->suspicion.views_waited == 1, "but it is once a quorum reports");
	peers_stop(&p);
}

/* Is a key still timed after its request has waited in vain for replica 1, and then for @second? */
static bool is_timed_after(u32 second)
{
	bool timed;

	start_as_backup();
	peers_request(&p, OTHER_KEY, 1, 8);
	time_out(true);
	p.core->view++;
	p.core->proposer = second;
	time_out(true);
	timed = pbft_client_may_blame(p.core, client(OTHER_KEY));
	peers_stop(&p);
	return timed;
}

static void test_same_proposer(void)
{
	ok(!is_timed_after(2), "a key that has outlasted f + 1 proposers is not timed for a while");
	ok(is_timed_after(1), "it is if one proposer has failed twice, as it can with Turn");
}

static void test_refusal(void)
{
	const struct peers_batch refusal = peers_one(0, 1);

	peers_start(&p, true);
	p.foreign = true;
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	peers_relay(&p, 1, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_NACK] == 2 && !client(PEERS_CLIENT)->suspected,
	   "the proposer refuses a relayed request with a wrong MAC, but f relays prove nothing");
	peers_relay(&p, 2, PEERS_CLIENT, 1, 8);
	ok(client(PEERS_CLIENT)->suspected && !client(PEERS_CLIENT)->suspicion.offences,
	   "f + 1 such relays make the key suspected, but are no offence");
	peers_stop(&p);

	start_as_backup();
	peers_request_again(&p, PEERS_CLIENT, 1, 8);
	peers_nack(&p, 2, 1, &refusal);
	ok(!p.sent[PBFT_ENDORSE], "only the proposer can refuse a request");
	peers_nack(&p, 1, 1, &refusal);
	ok(p.sent[PBFT_ENDORSE] == 1 && list_empty(&p.core->waiting),
	   "a refused request is timed only once enough replicas have endorsed it");
	peers_stop(&p);
}

static void offer_step(u32 from, u32 flags, u32 op_len)
{
	static const u8 op[4096];
	struct pbft_endorse m = {
		.client = cpu_to_le32(PEERS_CLIENT), .flags = cpu_to_le32(flags),
		.session = cpu_to_le64(1), .t = cpu_to_le64(1),
	};

	pbft_request_digest(&m.digest, PEERS_CLIENT, 1, 1, op, op_len);
	peers_send(&p, PBFT_ENDORSE, from, 1, 0, &m.client, sizeof(m) - sizeof(m.hdr));
}

static void test_offers(void)
{
	const struct pbft_ping ping = { };

	start_as_backup();
	offer_step(2, PBFT_ENDORSE_OFFER, 2000);
	ok(p.sent[PBFT_ENDORSE] == 1, "a replica asks for an offered request that it lacks");
	peers_request_again(&p, PEERS_CLIENT, 1, 2000);
	offer_step(2, PBFT_ENDORSE_OFFER, 2000);
	ok(p.sent[PBFT_ENDORSE] == 1, "it does not ask for one that it has");
	ok(p.sent[PBFT_RELAY] == 1, "a proposer of an older release gets a large request whole");
	p.now += p.cfg.t_resend;
	peers_send(&p, PBFT_PING, 1, 1, 0, &ping.echo, sizeof(ping) - sizeof(ping.hdr));
	peers_forget(&p);
	peers_request_again(&p, PEERS_CLIENT, 1, 2000);
	ok(p.sent[PBFT_ENDORSE] == 1 && !p.sent[PBFT_RELAY], "a current one gets only an offer");
	offer_step(1, PBFT_ENDORSE_WANT, 0);
	ok(p.sent[PBFT_RELAY] == 1, "it gets the request if it asks");
	peers_stop(&p);
}

int main(void)
{
	test_probation();
	test_blame();
	test_same_proposer();
	test_refusal();
	test_offers();
	return done_testing();
}
