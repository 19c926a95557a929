// SPDX-License-Identifier: GPL-2.0
/*
 * The allowance, and the agreement on replacing a slow proposer. pbft-sim-drag tests the timing of
 * requests in whole clusters.
 */
#include "core/internal.h"
#include "../core-peers.h"
#include "../tap.h"

#define MS	PEERS_MS

static struct peers p;
static u64 query;		/* the number of the core's last query */

static void send_query(void)
{
	pbft_ping_all(p.core);
	peers_drain(&p);
	query = p.now;
}

static void pass(u64 time)
{
	p.now += time;
	pbft_set_now(p.core, p.now);
}

static void ping(u32 from, u64 view, struct pbft_ping m)
{
	peers_send(&p, PBFT_PING, from, view, 0, &m.echo, sizeof(m) - sizeof(m.hdr));
}

static void answer(u32 from, u64 flush)
{
	ping(from, p.core->view,
	     (struct pbft_ping){ .echo = cpu_to_le64(query), .flush = cpu_to_le64(flush) });
}

static void accuse_in(u64 view, u32 from, u64 took)
{
	ping(from, view, (struct pbft_ping){
		.echo = cpu_to_le64(query), .took = cpu_to_le64(took),
		.accused = cpu_to_le16(p.core->proposer), .cause = cpu_to_le16(PBFT_SLOW_DISK) });
}

static void accuse(u32 from, u64 took)
{
	accuse_in(p.core->view, from, took);
}

/* Let all peers answer a query after 1 ms. Replica 1 reports @flush. */
static void measure(u64 flush)
{
	pass(MS);
	send_query();
	pass(MS);
	for (u32 i = 1; i < PEERS_N; i++)
		answer(i, i == 1 ? flush : 0);
}

/* Make the core a backup of replica 1, in a view that has committed a request. */
static void start(void)
{
	peers_start(&p, true);
	peers_run_to(&p, 1);
	measure(0);
	peers_forget(&p);
}

static u64 allowance(void)
{
	return p.core->pace.allowance;
}

static void test_allowance(void)
{
	u64 usual;

	start();
	usual = allowance();
	ok(usual == 2 * MS + p.cfg.t_base / 1024, "the allowance is two round trips and a margin");
	measure(500 * MS);
	ok(allowance() == usual, "the proposer cannot raise the allowance");
	pass(100 * MS);
	answer(2, 0);
	ok(allowance() == usual, "a replayed answer is no sample");
	send_query();
	pass(MS);
	answer(2, 20 * MS);
	ok(allowance() > 3 * usual, "slow flushes of a backup raise it at once");
	peers_stop(&p);

	start();
	send_query();
	measure(0);
	ok(allowance() > p.cfg.t_status, "a lost PING raises it by what a lost vote costs");
	peers_stop(&p);
}

/* With seven replicas, the proposer may have an accomplice. */
static void test_accomplice(void)
{
	struct pbft_config cfg;
	struct pbft_core *c;

	start();
	cfg = p.cfg;
	peers_stop(&p);
	cfg.n = 7;
	cfg.f = 2;
	c = pbft_core_create(&cfg, p.now);
	c->proposer = 1;
	for (u32 i = 1; i < cfg.n; i++)
		c->pace.peer[i].delay = i <= 2 ? 500 * MS : MS;
	pbft_allowance_update(c);
	ok(c->pace.allowance == 2 * MS + cfg.t_base / 1024, "nor can an accomplice of the proposer");
	c->pace.peer[3].delay = 20 * MS;
	pbft_allowance_update(c);
	ok(c->pace.allowance > 40 * MS, "but a further slow backup can");
	pbft_core_destroy(c);
}

static void test_agreement(void)
{
	const struct pbft_replacement *r;

	start();
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	accuse(2, MS);
	ok(p.sent[PBFT_PING] && !p.core->pending, "f + 1 accusers stay in their view");
	accuse(3, MS);
	ok(p.core->view == 2 && p.event[PBFT_EV_SLOW] == 1, "a quorum of accusers leaves it");
	peers_stop(&p);

	start();
	accuse(2, 900 * MS);
	ok(!p.sent[PBFT_PING], "a replica does not join f accusations");
	accuse_in(0, 3, MS);
	ok(!p.sent[PBFT_PING], "an accusation of another view does not count");
	accuse(3, 40 * MS);
	r = pbft_last_replacement(p.core);
	ok(p.core->view == 2 && r->replica == 1 && r->cause == PBFT_SLOW_DISK && r->took == 40 * MS &&
	   p.core->cnt.slow_proposers == 1,
	   "it joins f + 1, and records a delay that a correct accuser confirms");
	peers_stop(&p);

	start();
	accuse(2, MS);
	pass(p.cfg.t_base);
	accuse(2, MS);
	send_query();
	accuse(3, MS);
	ok(!p.core->pending, "an accusation expires, and its replay does not renew it");
	peers_stop(&p);

	start();
	peers_view_change(&p, 2, 2);
	accuse(3, MS);
	ok(p.core->pending, "a replica that has left the view counts as an accuser");
	ok(!p.event[PBFT_EV_SLOW], "but one accusation is no record against the proposer");
	peers_stop(&p);

	start();
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	peers_enter(&p, 2, 0, 0);
	ok(!p.event[PBFT_EV_SLOW], "a lone accuser does not take any view change for a replacement");
	peers_stop(&p);

	peers_start(&p, true);
	measure(0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	accuse(2, MS);
	accuse(3, MS);
	peers_enter(&p, 1, 0, 0);
	ok(p.sent[PBFT_RELAY] == 1, "a replaced primary passes its requests to its successor");
	peers_stop(&p);
}

static void test_overtaken_accusation(void)
{
	start();
	p.core->cfg.crash_only = true;
	pbft_voters_init(&p.core->voters, &p.core->cfg);
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	peers_view_change(&p, 2, 2);
	ok(p.core->view == 2 && p.event[PBFT_EV_SLOW] == 1,
	   "in the crash model, a VIEW-CHANGE that overtakes its accusation seconds ours");
	peers_stop(&p);
}

static void replace(u64 took)
{
	accuse(2, took);
	accuse(3, took);
	for (u32 i = 1; i < PEERS_N; i++)
		p.core->pace.peer[i].answered = p.now;
	peers_enter(&p, p.core->view, 0, 0);
	measure(0);
}

static void test_memory(void)
{
	u64 usual;

	start();
	usual = allowance();
	replace(400 * MS);
	ok(allowance() == usual, "f replaced proposers do not raise the allowance");
	replace(100 * MS);
	ok(allowance() == 50 * MS, "f + 1 raise it to what the fastest of them needed");
	pass(10 * p.cfg.t_max);
	measure(0);
	ok(allowance() == usual, "after ten times TimeoutMax it is as before");
	peers_stop(&p);
}

static void test_machine(void)
{
	start();
	measure(300 * MS);
	pass(p.cfg.t_base / 4);
	measure(300 * MS);
	measure(0);
	pass(p.cfg.t_base / 4);
	measure(300 * MS);
	ok(!pbft_accusation_of(p.core, 0), "a proposer's disk may be slow for a moment");
	pass(p.cfg.t_base / 2);
	measure(300 * MS);
	ok(pbft_accusation_of(p.core, 0), "it is accused if that lasts for half a timeout");
	peers_stop(&p);
}

static void tick_among_live_peers(void)
{
	measure(0);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

static void confirm_checkpoint(const struct pbft_ck_own *own)
{
	const struct pbft_checkpoint m = {
		.digest = own->d, .app = own->app, .chain = own->chain, .time = cpu_to_le64(own->time),
	};
	const u64 seq = own->seq;

	for (u32 i = 1; i < PEERS_N; i++)
		peers_send(&p, PBFT_CHECKPOINT, i, 0, seq, &m.digest, sizeof(m) - sizeof(m.hdr));
}

/* Make a checkpoint stable at once, because one that lasts would excuse the proposer. */
static void execute(u64 seq)
{
	peers_execute(&p, seq, 1);
	peers_drain(&p);
	if (p.snapshot != seq)
		return;
	pbft_checkpointed(p.core, p.now, seq, &(struct pbft_digest){ 0 });
	confirm_checkpoint(pbft_own_find(p.core, seq));
}

static void test_long_batch(void)
{
	const struct peers_batch b = peers_one(2, 2);

	start();
	peers_commit(&p, 1, &b);
	peers_request(&p, PEERS_CLIENT, 3, 8);
	pass(p.cfg.t_base);
	execute(2);
	tick_among_live_peers();
	ok(!p.core->pending, "a request does not time out because of our own long execution");
	pass(p.cfg.t_base);
	tick_among_live_peers();
	ok(p.core->pending, "it does a timeout later");
	peers_stop(&p);
}

static void test_idle(void)
{
	start();
	pass(p.cfg.t_base / 2);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(p.sent[PBFT_PING] == PEERS_N - 1, "a replica queries its peers after a commit");
	pass(p.cfg.t_base / 2);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(p.sent[PBFT_PING] == PEERS_N - 1, "it stops when the cluster is idle");
	peers_stop(&p);
}

static void tick_after(u64 time)
{
	pass(time);
	pbft_tick(p.core, p.now);
	peers_drain(&p);
}

/* Let request @t wait for about @time, and then commit it. */
static void commit_late(u64 t, u64 time)
{
	const struct peers_batch b = peers_one(t, t);

	peers_request(&p, PEERS_CLIENT, t, 8);
	for (const u64 end = p.now + time; p.now < end;)
		tick_among_live_peers();
	peers_commit(&p, 1, &b);
	execute(t);
}

static void test_lone_accuser(void)
{
	u64 t = 2;

	peers_window = 64;
	start();
	while (t < 30)
		commit_late(t++, p.cfg.t_base / 3);
	ok(pbft_accusation_of(p.core, 0) && !p.core->pending, "a backup accuses alone for seconds");
	pass(40 * p.cfg.t_base);
	commit_late(t++, 0);
	commit_late(t++, p.cfg.t_base / 8);
	commit_late(t++, p.cfg.t_base / 8);
	ok(!pbft_accusation_of(p.core, 0) && !p.core->pending, "forty timeouts later it has forgotten that");
	peers_stop(&p);
	peers_window = 4;
}

/* Commit a batch that the proposer may have formed before the waiting request arrived. */
static void commit_other(u64 seq)
{
	const struct peers_batch b = peers_one(seq, seq);

	peers_commit(&p, 1, &b);
	execute(seq);
	tick_after(0);
}

static void test_in_flight(void)
{
	peers_window = 64;
	start();
	pbft_client_add(p.core, PEERS_CLIENT + 1);
	peers_request(&p, PEERS_CLIENT + 1, 1, 8);
	tick_after(1);
	commit_other(2);
	ok(!p.sent[PBFT_RELAY], "a batch that was in flight does not make a request overdue");
	commit_other(3);
	ok(p.sent[PBFT_RELAY] == 1, "after two pipelines without it, the request is relayed");
	peers_stop(&p);
	peers_window = 4;
}

static void test_lag(void)
{
	const struct peers_batch b = peers_one(2, 2);

	start();
	peers_commit(&p, 1, &b);
	pass(p.cfg.t_base / 4);
	send_query();
	peers_forget(&p);
	peers_execute(&p, 2, 1);
	peers_drain(&p);
	ok(p.sent[PBFT_PING] == 1, "a backup that has reported a lag reports its end at once");
	peers_stop(&p);

	peers_start(&p, true);
	pass(p.cfg.t_base);
	measure(0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	peers_request(&p, PEERS_CLIENT, 2, 8);
	peers_forget(&p);
	tick_after(p.cfg.t_base / 4);
	ok(!p.sent[PBFT_PING], "a proposer sends no queries while nothing commits");
	ping(1, 0, (struct pbft_ping){ .flags = cpu_to_le32(PBFT_PING_LAGS) });
	tick_after(p.cfg.t_base / 4);
	ok(p.sent[PBFT_PING], "it does while a backup lags, because that report may be lost");
	peers_stop(&p);
}

static void test_rotation(void)
{
	start();
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	p.core->proposer = 3;
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	ok(pbft_accusation_of(p.core, 0)->accused == 3, "a lone accuser turns to the next proposer");
	accuse(2, MS);
	p.core->proposer = 1;
	pbft_accuse(p.core, PBFT_SLOW_REQUESTS, MS);
	ok(pbft_accusation_of(p.core, 0)->accused == 3, "an accusation that f + 1 share stays");
	peers_stop(&p);
}

static void test_many_clients(void)
{
	const u32 clients = 1100;
	u32 timed = 0;

	start();
	p.core->cfg.clients_max = 1 + clients;
	for (u32 id = PEERS_CLIENT + 1; id <= PEERS_CLIENT + clients; id++) {
		pbft_client_add(p.core, id);
		peers_request(&p, id, 1, 8);
	}
	tick_among_live_peers();
	for (u32 id = PEERS_CLIENT + 1; id <= PEERS_CLIENT + clients; id++)
		timed += !!pbft_client_owed(p.core, pbft_client_find(p.core, id))->timing.seen;
	ok(timed == 1024, "one tick times only 1024 waiting clients");
	peers_stop(&p);
}

int main(void)
{
	test_allowance();
	test_accomplice();
	test_agreement();
	test_overtaken_accusation();
	test_memory();
	test_machine();
	test_long_batch();
	test_idle();
	test_lone_accuser();
	test_in_flight();
	test_lag();
	test_rotation();
	test_many_clients();
	return done_testing();
}
