// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the reply LOGGED, which tells a client that its operation's order is final before it
 * executes. Only cases that the scenarios logged-* cannot produce are here.
 */
#include "../core-peers.h"
#include "core/base/logged_cert.h"
#include "../tap.h"

static struct peers p;

/* Start a core that has executed batch 1, and has committed batch 2, whose request has @flags. */
static void start(u8 flags)
{
	struct peers_batch b = peers_one(1, 1);

	peers_read_only = true;
	peers_start(&p, true);
	peers_run_to(&p, 0);
	peers_commit(&p, 1, &b);
	pbft_allow_logged(p.core, U64_MAX);
	peers_execute(&p, 1, 1);
	peers_drain(&p);
	peers_forget(&p);
	p.flags = flags;
	b = peers_one(2, 2);
	peers_commit(&p, 1, &b);
	p.flags = 0;
}

static void test_flags(void)
{
	const struct pbft_result no = { .status = PBFT_ST_APP_ERROR };

	start(0xff & ~PBFT_REQUEST_LOGGED);
	ok(p.out[PBFT_OUT_APPLY] == 1 && !p.sent[PBFT_REPLY], "unknown flags are ignored");
	peers_stop(&p);

	start(0xff);
	ok(p.sent[PBFT_REPLY] == 1 && p.reply.status == PBFT_ST_LOGGED,
	   "the LOGGED flag takes effect among unknown flags");
	pbft_executed(p.core, p.now, 2, &no, 1);
	peers_drain(&p);
	ok(p.sent[PBFT_REPLY] == 2 && p.reply.status == PBFT_ST_APP_ERROR,
	   "a refusal is sent to the client even after a LOGGED reply");
	peers_stop(&p);
}

static void test_held(void)
{
	u64 before, full;
	u32 i;

	start(PBFT_REQUEST_LOGGED);
	before = peers_status(&p).memory;
	for (i = 1; i < 100; i++)
		peers_read(&p, PEERS_CLIENT, i);
	full = peers_status(&p).memory;
	ok(!p.out[PBFT_OUT_READ] && pbft_counters_get(p.core)->reads_held == 64 && full > before,
	   "at most 64 READs are held behind a LOGGED operation");
	p.now += p.cfg.t_base;
	peers_read(&p, PEERS_CLIENT, 100);
	ok(peers_status(&p).memory == full, "a new READ replaces an expired held READ");
	peers_execute(&p, 2, 1);
	peers_drain(&p);
	ok(p.out[PBFT_OUT_READ] == 1 && p.read.t == 100,
	   "only the unexpired held READ reaches the application");
	peers_stop(&p);

	start(PBFT_REQUEST_LOGGED);
	peers_read(&p, PEERS_CLIENT, 1);
	p.read = (struct pbft_read){ .client = PEERS_CLIENT, .session = 1, .t = 1 };
	pbft_read_done(p.core, p.now, &p.read,
		       &(struct pbft_read_answer){ .seq = 1, .res = &(struct pbft_result){ 0 } });
	peers_drain(&p);
	ok(!p.sent[PBFT_READ_REPLY], "an answer to a READ that is still held is not passed on");
	pbft_client_del(p.core, PEERS_CLIENT);
	peers_execute(&p, 2, 1);
	peers_drain(&p);
	ok(peers_status(&p).last_exec == 2 && !p.out[PBFT_OUT_READ],
	   "a held READ is dropped when its client is deleted");
	peers_stop(&p);
}

static void commit_logged(u64 seq)
{
	struct peers_batch b;

	p.flags = PBFT_REQUEST_LOGGED;
	b = peers_one(seq, seq);
	peers_commit(&p, 1, &b);
}

static void test_awaited(void)
{
	peers_window = 64;
	start(0);
	ok(pbft_app_awaited(p.core), "the application is awaited if a client waits for a result");
	commit_logged(3);
	ok(pbft_app_awaited(p.core),
	   "the application is still awaited if a LOGGED operation follows");
	peers_stop(&p);

	start(PBFT_REQUEST_LOGGED);
	ok(!pbft_app_awaited(p.core), "the application is not awaited for a LOGGED operation");
	peers_read(&p, PEERS_CLIENT, 1);
	ok(pbft_app_awaited(p.core),
	   "the application is awaited if a READ is held behind a LOGGED operation");
	peers_stop(&p);

	start(PBFT_REQUEST_LOGGED);
	commit_logged(3);
	commit_logged(4);
	ok(!pbft_app_awaited(p.core),
	   "three LOGGED batches accumulate without the application being awaited");
	commit_logged(5);
	ok(pbft_app_awaited(p.core),
	   "the application is awaited once LOGGED batches fill a sixteenth of the window");
	peers_stop(&p);
}

static void test_certificate(void)
{
	struct pbft_config cfg = { .n = 4, .f = 1 };
	struct pbft_timed_vote w[3] = {
		{ .seq = 900, .status = PBFT_ST_LOGGED },
		{ .from = 1, .seq = 0, .status = PBFT_ST_LOGGED },
		{ .from = 2, .seq = 7, .status = PBFT_ST_OK },
	};

	ok(pbft_accept_logged(PBFT_VOTERS(&cfg), true, w, 3) == 7,
	   "a LOGGED certificate yields the (f + 1)-th smallest sequence number");
	w[2].tentative = true;
	ok(!pbft_accept_logged(PBFT_VOTERS(&cfg), true, w, 3),
	   "a tentative result does not count with LOGGED replies for other batches");
	w[0].seq = 7;
	w[1].seq = 7;
	ok(pbft_accept_logged(PBFT_VOTERS(&cfg), true, w, 3) == 7,
	   "a tentative result counts with LOGGED replies for the same batch");
	w[1].view = 1;
	ok(!pbft_accept_logged(PBFT_VOTERS(&cfg), true, w, 3),
	   "a tentative result does not count with a LOGGED reply from another view");
}

int main(void)
{
	test_flags();
	test_held();
	test_awaited();
	test_certificate();
	return done_testing();
}
