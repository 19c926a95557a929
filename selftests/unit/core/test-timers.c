// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the conditions under which a replica suspects the primary. The tests advance the clock
 * while the primary proposes nothing new and the other replicas stay reachable.
 */
#include <stdlib.h>
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/* Advance the clock by @time. All peers keep sending messages, so that they count as reachable. */
static void pass(u64 time)
{
	u64 end = p.now + time;

	while (p.now < end) {
		u32 i;

		p.now = min(end, p.now + p.cfg.t_status);
		for (i = 1; i < PEERS_N; i++)
			peers_heard(&p, i, 0, 0);
		pbft_tick(p.core, p.now);
		peers_drain(&p);
	}
}

/*
 * A client can start a newer session at the primary while backups wait for a request of the older
 * session. The primary will never order that request, and the backups must not blame the primary.
 */
static void test_renewed(u64 t, u8 status)
{
	struct peers_batch b = peers_one(1, t);
	struct pbft_result r = { .status = status };

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	b.session = 2;
	peers_commit(&p, 1, &b);
	/*
	 * If the new session's request has number 1, ordering it already ends the old session and
	 * drops the waiting request.
	 */
	ok(peers_status(&p).pending_requests == (t != 1) && !pbft_executed(p.core, p.now, 1, &r, 1),
	   "request %llu of a newer session executes with status %u while an old one waits",
	   (unsigned long long)t, status);
	peers_drain(&p);
	peers_forget(&p);
	pass(2 * p.cfg.t_base + p.cfg.t_base / 2);
	ok(!p.event[PBFT_EV_VIEW_CHANGE],
	   "the primary is not blamed for a request of a replaced session");
	peers_stop(&p);
}

/* ---- a replica that has no application, or whose application is behind ------------- */

/*
 * Start a core whose heartbeat timeout is so long that only an overdue request can make it suspect
 * the primary. With @bound, it has an application.
 */
static void start(bool bound)
{
	static const struct pbft_log_head zero;

	peers_start(&p, false);
	pbft_core_destroy(p.core);
	p.cfg.genesis = true;
	p.cfg.t_heartbeat = 600 * p.cfg.t_base;
	p.cfg.t_max = 4 * p.cfg.t_base;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	if (bound)
		pbft_bind(p.core, p.now, &zero);
}

/*
 * A view starts from a stable checkpoint that the core has not reached, and there is nothing to
 * order. The core must not blame the primary for its own lag.
 */
static void test_behind(bool bound)
{
	struct peers_vc all[3] = { { .h = 4, .c = 4, .c_app = 'c' },
				   { .h = 4, .c = 4, .c_app = 'c' },
				   { .h = 4, .c = 4, .c_app = 'c' } };
	struct pbft_status st;
	u32 i;

	start(bound);
	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(&p, i, 4, 'c');
	peers_enter(&p, 1, 4, 'c');
	st = peers_status(&p);
	ok(st.view == 1 && st.h == 4 && !st.last_committed,
	   "a replica enters a view that starts beyond its state (%s)",
	   bound ? "a state is fetched" : "no application");
	peers_forget(&p);
	pass(2 * p.cfg.t_max);
	ok(!p.event[PBFT_EV_VIEW_CHANGE], "a replica does not leave a view because of its own lag");
	peers_view_changes(&p, 2, all);
	ok(p.sent[PBFT_VIEW_CHANGE], "a lagging replica joins a view change that others start");
	peers_stop(&p);
}

/*
 * A replica without an application cannot judge whether a view makes progress, so its timers must
 * start only when an application binds. With @entry the replica is waiting for a batch of the
 * NEW-VIEW, and otherwise for a request.
 */
static void test_bound_late(bool entry)
{
	static const struct pbft_log_head zero;
	struct pbft_digest null;
	struct peers_vc vc = { .seq = 1, .p = &null, .q = { &null } };
	struct peers_vc all[3] = { vc, vc, vc };

	pbft_null_digest(&null);
	start(false);
	if (entry) {
		peers_view_changes(&p, 1, all);
		peers_new_view(&p, 1, 0, 0, &null);
	} else {
		peers_enter(&p, 1, 0, 0);
		peers_request(&p, PEERS_CLIENT, 1, 8);
	}
	peers_forget(&p);
	pass(2 * p.cfg.t_max);
	ok(peers_status(&p).view == 1 && !p.event[PBFT_EV_VIEW_CHANGE],
	   "a replica without an application does not blame the primary while %s waits",
	   entry ? "an entry of a NEW-VIEW" : "a request");
	pbft_bind(p.core, p.now, &zero);
	pass(p.cfg.t_base);
	ok(!p.event[PBFT_EV_VIEW_CHANGE],
	   "the view-change timer starts only when an application binds");
	pass(2 * p.cfg.t_base);
	ok(p.event[PBFT_EV_VIEW_CHANGE],
	   "the view-change timer expires after an application has bound");
	peers_stop(&p);
}

/* ---- a client that all primaries neglect ------------------------------------------------- */

/*
 * Enter @view, whose primary ignores a request that the client keeps retransmitting and other
 * replicas endorse. Return how long it takes until the core leaves the view.
 */
static u64 lasts(u64 view)
{
	struct peers_batch b = peers_one(1, 1);
	u64 from = p.now;

	peers_enter(&p, view, 0, 0);
	peers_forget(&p);
	while (!p.event[PBFT_EV_VIEW_CHANGE] && p.now - from < 100 * p.cfg.t_max) {
		peers_request_again(&p, PEERS_CLIENT, 1, 8);
		peers_endorse(&p, 2, &b);
		peers_endorse(&p, 3, &b);
		pass(p.cfg.t_status);
	}
	return p.now - from;
}

static void test_neglected(void)
{
	u64 max, first, second, third;

	start(true);
	max = p.cfg.t_max + 2 * p.cfg.t_status;
	first = lasts(1);
	second = lasts(2);
	ok(first <= max && second <= max,
	   "the first two views that neglect a client end within TimeoutMax");
	third = lasts(3);
	ok(third > max && third <= 2 * max,
	   "the timeout grows after more than f primaries neglect a client: %llu ms",
	   (unsigned long long)third / PEERS_MS);
	ok(lasts(5) > third && lasts(6) > 2 * third,
	   "the timeout grows further with each primary that neglects the client");
	pass(100 * p.cfg.t_max);
	ok(lasts(7) <= max, "the timeout returns to TimeoutMax after a long quiet period");
	peers_stop(&p);
}

/* ---- helping a replica that has lost its votes ----------------------------------------- */

/*
 * Let the peers commit each null batch that the core proposes after batch @done, and make its
 * checkpoints stable. Return the last committed sequence number.
 */
static u64 committed_by_others(u64 done)
{
	struct pbft_digest null;
	u32 i;

	pbft_null_digest(&null);
	while (p.sent[PBFT_PRE_PREPARE]) {
		peers_forget(&p);
		done++;
		for (i = 1; i < PEERS_N; i++)
			peers_vote(&p, PBFT_PREPARE, i, 0, done, &null);
		for (i = 1; i < PEERS_N; i++)
			peers_vote(&p, PBFT_COMMIT, i, 0, done, &null);
		for (i = 1; i < PEERS_N && done % p.cfg.k == 0; i++)
			peers_checkpoint(&p, i, done, 'c');
	}
	return done;
}

/*
 * For the duration @time, replica 1 keeps sending REJOINs that ask the core to pad the log with
 * null batches. The log starts at @done. Return the last committed sequence number.
 */
static u64 greedy(u64 done, u64 time)
{
	u64 end = p.now + time;

	while (p.now < end) {
		const __le64 h = 0;
		u64 point;

		pass(p.cfg.t_status);
		point = peers_status(&p).h + 2 * p.cfg.l;
		peers_send(&p, PBFT_REJOIN, 1, 0, point, &h, sizeof(h));
		done = committed_by_others(done);
	}
	return done;
}

/*
 * The peers move to view 9, whose primary, replica 1, never sends its NEW-VIEW. With @mute, that
 * replica reports that it has lost its votes. Return whether the core leaves the view within @time.
 */
static bool given_up(bool mute, u64 time)
{
	struct peers_vc all[3] = { 0 };
	struct pbft_status_msg m = {
		.nonce = cpu_to_le64(1), .flags = cpu_to_le32(mute ? PBFT_STF_MUTE : 0),
	};
	bool left;

	start(true);
	peers_view_changes(&p, 9, all);
	peers_send(&p, PBFT_STATUS, 1, 9, 0, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
	pass(time);
	left = peers_status(&p).view == 10;
	peers_stop(&p);
	return left;
}

static void test_mute_primary(void)
{
	u64 t_base = p.cfg.t_base;

	ok(!given_up(false, 3 * t_base),
	   "a new primary gets its extended timeout to send NEW-VIEW");
	ok(given_up(true, 3 * t_base), "a non-voting primary is not waited for");
	ok(!given_up(true, t_base / 2),
	   "a non-voting primary gets a short time to start voting again");
}

static void test_padding(void)
{
	u32 l, twice;
	u64 done;

	start(false);
	l = p.cfg.l;
	done = greedy(0, p.cfg.t_rejoin / 2);
	ok(done == 2 * l, "an idle log is padded by two windows at once: %llu",
	   (unsigned long long)done);
	done = greedy(done, 16 * p.cfg.t_rejoin);
	twice = done / (2 * l);
	ok(twice > 2 && twice < 6,
	   "padding for a peer that keeps asking slows down: %u times the first amount", twice);
	pass(100 * p.cfg.t_rejoin);
	ok(greedy(done, p.cfg.t_rejoin / 2) == done + 2 * l,
	   "the padding limit resets after a pause");
	peers_stop(&p);
}

/*
 * The core does not know the session of a newly added client, so the client's committed request
 * stays pending until the application executes it. If the application is slow, the core must not
 * blame the primary until TimeoutMax has passed.
 */
static void test_slow_application(void)
{
	struct peers_batch b = peers_one(1, 1);

	start(true);
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &b);
	pbft_client_del(p.core, PEERS_CLIENT);
	pbft_client_add(p.core, PEERS_CLIENT);
	peers_request(&p, PEERS_CLIENT, 2, 8);
	b = peers_one(2, 2);
	peers_commit(&p, 1, &b);
	peers_forget(&p);
	pass(2 * p.cfg.t_base);
	ok(peers_status(&p).pending_requests == 1 && !p.event[PBFT_EV_VIEW_CHANGE],
	   "a replica that is busy executing does not blame the primary");
	pass(p.cfg.t_max);
	ok(p.event[PBFT_EV_VIEW_CHANGE] == 1,
	   "a replica that is busy executing blames the primary after TimeoutMax");
	peers_stop(&p);
}

/*
 * The STATUS that announces a shutdown (LEAVING) must have a rising nonce even if the wall clock
 * was set back. Otherwise peers would ignore it as a replay, and wait a whole timeout for this
 * replica's proposals.
 */
static void test_leaving_after_clock_step(void)
{
	u64 before;

	peers_start(&p, true);
	pbft_set_wall_offset(p.core, 10 * p.cfg.t_base);
	pass(p.cfg.t_base);
	before = p.status_nonce;
	pbft_set_wall_offset(p.core, 0);
	pbft_step_down(p.core, p.now, true);
	peers_drain(&p);
	ok(before && p.status_nonce > before,
	   "LEAVING has a higher nonce than the last STATUS, although the clock was set back");
	peers_stop(&p);
}

int main(void)
{
	test_slow_application();
	test_padding();
	test_mute_primary();
	test_behind(false);
	test_behind(true);
	test_bound_late(false);
	test_bound_late(true);
	test_neglected();
	test_leaving_after_clock_step();
	test_renewed(1, PBFT_ST_OK);
	test_renewed(2, PBFT_ST_OUT_OF_ORDER);
	return done_testing();
}
