// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the core's interface to its host: configuration, creation, client sessions, running without
 * a journal, and a host that does not drain the outputs.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/internal.h"
#include "core/protocol/hello.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/* ---- configuration and lifetime ------------------------------------------------------ */

struct limit {
	const char *names;	/* what the error message must mention */
	size_t off;
	bool wide;
	u64 bad;
};

#define L32(field, value, words) { words, offsetof(struct pbft_config, field), false, value }
#define L64(field, value, words) { words, offsetof(struct pbft_config, field), true, value }

static const struct limit limits[] = {
	L64(cluster, 0, "cluster id"), L32(n, 3, "number of replicas"),
	L32(n, 65, "number of replicas"), L32(f, 0, "faults"), L32(f, 2, "faults"),
	L32(self, 4, "replica id"), L32(k, 0, "checkpoint interval"),
	L32(k, 1025, "checkpoint interval"), L32(l, 2048, "window"),
	L32(l, 100, "window"), L32(l, 64, "window"), L32(pipeline, 0, "pipeline"),
	L32(pipeline, 257, "pipeline"), L32(batch_max, 0, "batch limit"),
	L32(batch_max, 257, "batch limit"), L32(batch_bytes, 1023, "batch size"),
	L32(batch_bytes, 262145, "batch size"), L32(inline_max, 16385, "inline limit"),
	L32(clients_max, 0, "client limit"), L32(clients_max, 65537, "client limit"),
	L64(t_base, 999999, "timeout"), L64(t_base, 3600000000001, "timeout"),
	L64(t_max, 999999999, "largest timeout"),
	L64(t_max, 86400000000001, "largest timeout"), L64(t_status, 999999, "status"),
	L64(t_status, 60000000001, "status"), L64(t_heartbeat, 999999, "heartbeat"),
	L64(t_heartbeat, 600000000001, "heartbeat"), L64(t_resend, 999999, "resend"),
	L64(t_resend, 60000000001, "resend"), L64(t_rejoin, 999999, "rejoin"),
	L64(t_rejoin, 86400000000001, "rejoin"), L64(clock_skew, 31536000000000001, "skew"),
	L32(read_only, 2, "read-only"),
	L32(turn, 16, "turn"),
};

static void test_config(void)
{
	struct pbft_config good = { .cluster = 1, .n = 4, .f = 1 };
	u32 i;

	pbft_config_default(&good);
	ok(!pbft_config_check(&good), "the default configuration is valid");
	for (i = 0; i < ARRAY_SIZE(limits); i++) {
		struct pbft_config cfg = good;
		u32 narrow = limits[i].bad;
		const char *why;

		memcpy((u8 *)&cfg + limits[i].off,
		       limits[i].wide ? (void *)&limits[i].bad : (void *)&narrow,
		       limits[i].wide ? 8 : 4);
		why = pbft_config_check(&cfg);
		if (!why || !strstr(why, limits[i].names))
			break;
	}
	ok(i == ARRAY_SIZE(limits),
	   "the error for an out-of-range setting names the setting: %u of %zu", i,
	   ARRAY_SIZE(limits));
}

static void test_create(void)
{
	struct pbft_core *c = NULL;
	struct pbft_config cfg;
	u32 nth;

	peers_start(&p, true);
	cfg = p.cfg;
	for (nth = 1; !c && nth < 50; nth++) {
		alloc_fail(nth);
		c = pbft_core_create(&cfg, 0);
	}
	alloc_fail(0);
	ok(c && nth > 5, "creating a core fails cleanly at each of %u allocations", nth - 2);
	pbft_core_destroy(c);
	pbft_core_destroy(NULL);
	peers_stop(&p);
}

static void test_clients(void)
{
	peers_start(&p, true);
	alloc_fail(1);
	ok(pbft_client_add(p.core, 356) == -ENOMEM,
	   "adding a client without memory returns ENOMEM");
	alloc_fail(0);
	ok(!pbft_client_add(p.core, 356), "a second client can be added");
	ok(pbft_client_add(p.core, 357) == -ENOSPC,
	   "adding a third client fails if the limit is two");
	pbft_client_del(p.core, PEERS_CLIENT);	/* tests removal from the middle of a hash chain */
	peers_request(&p, PEERS_CLIENT, 1, 0);
	ok(!peers_status(&p).pending_requests, "a request from a deleted client is dropped");
	peers_request(&p, 356, 1, 0);
	ok(p.sent[PBFT_PRE_PREPARE] == 1, "a request from the remaining client is proposed");
	peers_stop(&p);
}

static void send_hello(u32 client, u64 session, u64 seq)
{
	const __le64 body = cpu_to_le64(session);

	peers_send(&p, PBFT_HELLO, client, 0, seq, &body, sizeof(body));
}

static void test_hello(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	send_hello(PEERS_CLIENT + 1, 1, 1);
	ok(!p.sent[PBFT_HELLO_ACK], "a HELLO from an unknown client is not acknowledged");
	send_hello(PEERS_CLIENT, 1, 7);
	ok(p.sent[PBFT_HELLO_ACK] == 1 && p.hello_ack == 7, "a HELLO is acknowledged");
	peers_enter(&p, 1, 0, 0);
	b.session = 5;
	peers_commit(&p, 1, &b);
	peers_execute(&p, 1, 8);
	send_hello(PEERS_CLIENT, 5, 8);
	ok(p.hello_ack == 8, "a HELLO is acknowledged for a session that has executed a request");
	send_hello(PEERS_CLIENT, 4, 9);
	ok(p.sent[PBFT_HELLO_ACK] == 3 && p.hello_ack == PBFT_HELLO_REPLACED,
	   "the previous session is notified that it has ended");
	peers_stop(&p);
}

/* Commit a request of session 5 in batch 1, and leave it unexecuted. */
static void start_with_session_in_log(void)
{
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	b.session = 5;
	peers_commit(&p, 1, &b);
	/* As after a restart, the core now knows nothing of the client's sessions. */
	pbft_client_del(p.core, PEERS_CLIENT);
	pbft_client_add(p.core, PEERS_CLIENT);
}

static void test_hello_lookup(void)
{
	const struct pbft_read_answer nothing = { 0 };

	start_with_session_in_log();
	send_hello(PEERS_CLIENT, 4, 1);
	ok(!p.sent[PBFT_HELLO_ACK] && p.out[PBFT_OUT_READ] == 1, "a HELLO waits for the stored session");
	pbft_read_done(p.core, p.now, &p.read, &nothing);
	pbft_read_done(p.core, p.now, &p.read, &nothing);
	peers_drain(&p);
	ok(p.sent[PBFT_HELLO_ACK] == 1 && p.hello_ack == PBFT_HELLO_REPLACED,
	   "it is refused, once, if a newer session is in the log but has not executed");
	peers_stop(&p);
}

static void send_hello_after_timeout(u64 seq)
{
	p.now += p.core->cfg.t_base;
	send_hello(PEERS_CLIENT, 4, seq);
}

static void test_hello_during_start(void)
{
	struct peers_batch b = peers_one(2, 1);
	struct pbft_log_head head;

	start_with_session_in_log();
	send_hello(PEERS_CLIENT, 4, 1);
	send_hello_after_timeout(2);
	ok(!p.sent[PBFT_HELLO_ACK], "a HELLO waits for an application that is still catching up");
	peers_stop(&p);

	start_with_session_in_log();
	b.session = 7;
	peers_commit(&p, 1, &b);
	peers_execute(&p, 1, 8);
	send_hello(PEERS_CLIENT, 6, 1);
	ok(p.sent[PBFT_HELLO_ACK] == 1 && p.hello_ack == PBFT_HELLO_REPLACED,
	   "a newer session in the log counts even if an older one has executed");
	peers_stop(&p);

	start_with_session_in_log();
	peers_execute(&p, 1, 8);
	pbft_client_del(p.core, PEERS_CLIENT);
	pbft_client_add(p.core, PEERS_CLIENT);
	head = p.core->executed;
	pbft_unbind(p.core);
	send_hello(PEERS_CLIENT, 4, 1);
	send_hello_after_timeout(2);
	pbft_bind(p.core, p.now, &head);
	send_hello_after_timeout(3);
	ok(!p.sent[PBFT_HELLO_ACK] && p.out[PBFT_OUT_READ] == 1,
	   "an application that starts late is still asked for the stored session");
	peers_stop(&p);
}

static enum pbft_hello_verdict check_hello(struct pbft_hello_state *last, u64 session, u64 seq)
{
	struct pbft_hello m = {
		.hdr.seq = cpu_to_le64(seq), .session = cpu_to_le64(session),
	};

	return pbft_hello_check(last, &m, 0);
}

static void test_hello_check(void)
{
	struct pbft_hello_state last = { 0 };

	ok(check_hello(&last, 5, 0) == PBFT_HELLO_IS_NEWEST &&
	   check_hello(&last, 5, 3) == PBFT_HELLO_IS_NEWEST,
	   "a HELLO with a higher number is accepted as the newest");
	ok(check_hello(&last, 5, 3) == PBFT_HELLO_IS_LATE &&
	   check_hello(&last, 5, 2) == PBFT_HELLO_IS_LATE,
	   "a replayed HELLO is classified as late");
	ok(check_hello(&last, 4, 9) == PBFT_HELLO_IS_REPLACED && last.session == 5 &&
	   last.seq == 3, "a HELLO of an older session is classified as replaced");
	ok(check_hello(&last, 6, 1) == PBFT_HELLO_IS_NEWEST && last.session == 6 &&
	   last.seq == 1, "a HELLO of a newer session replaces the current session");
}

static void test_refused_hello(void)
{
	static const struct pbft_wire_id id = { 5, 1, PEERS_N };
	const struct pbft_hello m = { .session = cpu_to_le64(4) };
	struct {
		struct pbft_hello_ack ack;
		u8 mac[PBFT_MAC_LEN];
	} out = { 0 };
	struct pbft_head head;

	pbft_hello_refuse(&out.ack, &id, 2, &m, PBFT_HELLO_IS_REPLACED, 9);
	ok(pbft_wire_check(&id, &out, sizeof(out), &head) == PBFT_OK && head.sender == 2 &&
	   head.type == PBFT_HELLO_ACK && head.seq == PBFT_HELLO_REPLACED &&
	   out.ack.session == m.session && head.view == 9,
	   "the refusal of an older session is a well-formed HELLO-ACK that names the newest");
}

/*
 * Every field of struct pbft_counters must have a name, because the tools display counters by name.
 */
static void test_counters(void)
{
	static const struct pbft_counters c = { .requests = 1, .clock_refused = 2, .undone = 3 };
	const char *name;
	u64 value;
	u32 i, good = 0;

	for (i = 0; (name = pbft_counter(&c, i, &value)); i++)
		good += value == (!strcmp(name, "requests") ? 1 :
				  !strcmp(name, "clock_refused") ? 2 :
				  !strcmp(name, "undone") ? 3 : 0);
	ok(good == i && i * sizeof(u64) == sizeof(c), "every counter has its name: %u", i);
}

static void test_stopped(void)
{
	struct pbft_digest d = peers_digest('a');
	struct peers_batch b = peers_one(1, 1);

	peers_start(&p, true);
	p.keep = true;
	/* This request leaves a PRE-PREPARE in the core's output queue. */
	peers_request(&p, PEERS_CLIENT, 1, 8);
	pbft_stop(p.core, "first");
	pbft_stop(p.core, "second");
	ok(peers_status(&p).stopped && !strcmp(peers_status(&p).reason, "first"),
	   "the first reason for stopping a core is kept");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!pbft_executed(p.core, p.now, 1, NULL, 0) &&
	   !pbft_checkpointed(p.core, p.now, 2, &d) &&
	   !pbft_state_installed(p.core, p.now, 2, &d),
	   "a stopped core accepts the application's answers without error");
	peers_stop(&p);
}

/* ---- running without a journal ----------------------------------------------------- */

static void start_without_journal(void)
{
	static const struct pbft_log_head zero;

	peers_start(&p, true);
	pbft_core_destroy(p.core);
	p.cfg.journal = false;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	pbft_bind(p.core, p.now, &zero);
	peers_enter(&p, 1, 0, 0);
}

static void test_no_journal(void)
{
	struct peers_batch b = peers_one(1, 1);

	start_without_journal();
	peers_commit(&p, 1, &b);
	ok(p.sent[PBFT_PREPARE] && p.sent[PBFT_COMMIT] && p.applied.seq == 1 &&
	   !p.out[PBFT_OUT_PERSIST], "without a journal nothing is to be persisted");
	peers_stop(&p);
}

/* ---- the host does not drain the core's outputs ------------------------------------ */

static void fill_outbox(void)
{
	struct pbft_digest a = peers_digest('a'), b = peers_digest('b');
	u32 i;

	p.keep = true;
	peers_vote(&p, PBFT_COMMIT, 2, 1, 4, &a);
	for (i = 0; i < 600; i++)
		/* The core outputs an event for each conflicting vote. */
		peers_vote(&p, PBFT_COMMIT, 2, 1, 4, &b);
}

static bool stopped_by_outbox(void)
{
	struct pbft_status st = peers_status(&p);

	return st.stopped && strstr(st.reason, "output queue overflowed");
}

static void test_outbox(void)
{
	struct peers_batch batch1 = peers_one(1, 1);
	u64 lost;

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	fill_outbox();
	lost = pbft_counters_get(p.core)->out_dropped;
	ok(!peers_status(&p).stopped && lost, "events are dropped when the outbox is full");
	send_hello(PEERS_CLIENT, 1, 1);
	ok(pbft_counters_get(p.core)->out_dropped == lost + 1,
	   "a HELLO-ACK is dropped when the outbox is full");
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &batch1, true);
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a journal record");
	peers_stop(&p);

	start_without_journal();
	fill_outbox();
	peers_commit(&p, 1, &batch1);
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a batch to execute");
	peers_stop(&p);

	start_without_journal();
	fill_outbox();
	peers_checkpoint(&p, 1, 8, 'x');
	peers_checkpoint(&p, 2, 8, 'x');
	ok(stopped_by_outbox(), "the core stops if the outbox has no slot for a state fetch");
	peers_stop(&p);
}

int main(void)
{
	test_config();
	test_create();
	test_clients();
	test_hello();
	test_hello_lookup();
	test_hello_during_start();
	test_hello_check();
	test_refused_hello();
	test_counters();
	test_stopped();
	test_no_journal();
	test_outbox();
	return done_testing();
}
