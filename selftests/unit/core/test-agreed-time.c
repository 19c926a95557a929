// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the check on the timestamp of a batch that a NEW-VIEW proposes. Condition A2 of the view
 * change can hold for a batch that was never proposed, if a Byzantine replica lists it and a
 * correct replica reports lost votes. So a replica must check the batch's time itself, unless f + 1
 * replicas list the batch in Q.
 */
#include "../core-peers.h"
#include "../tap.h"

#define DAY	(86400 * 1000 * PEERS_MS)
#define TODAY	(20000 * DAY)

static struct peers p;

/*
 * Take a new core from view 1 to @view, and deliver the batch @b. Replica 1 claims to have prepared
 * @b. Replica 2 has pre-prepared it too if @confirmed, and otherwise reports lost votes.
 */
static void change_view(u64 view, const struct peers_batch *b, bool confirmed)
{
	struct pbft_digest d = peers_batch_digest(b);
	struct peers_vc all[3] = { { .seq = 1, .p = &d, .q = { &d } }, { .lost_from = 1 } };

	if (confirmed)
		all[1] = (struct peers_vc){ .seq = 1, .q = { &d } };
	/*
	 * If the core is the new primary, make the third VIEW-CHANGE invalid. The core then needs
	 * replica 1's for a quorum, and so cannot choose a null batch.
	 */
	all[2].h = view % PEERS_N == 0;
	peers_start(&p, true);
	pbft_set_wall_offset(p.core, TODAY - p.now);
	peers_enter(&p, 1, 0, 0);
	peers_view_changes(&p, view, all);
	if (view % PEERS_N)
		peers_new_view(&p, view, 0, 0, &d);
	peers_forget(&p);
	peers_batch(&p, PBFT_BATCH, 1, 0, b, true);
}

/*
 * Has the core voted for the batch? A backup votes by PREPARE. A primary votes by entering its
 * view, because this batch is the only one that it can choose.
 */
static bool voted(void)
{
	struct pbft_status st = peers_status(&p);

	return st.primary == p.cfg.self ? !st.pending : p.sent[PBFT_PREPARE];
}

static bool votes_for(u64 view, u64 time, bool confirmed)
{
	struct peers_batch b = peers_one(1, 1);
	bool did;

	b.time = time;
	change_view(view, &b, confirmed);
	did = voted();
	peers_stop(&p);
	return did;
}

static void test_bounds(u64 view, const char *role)
{
	u64 skew = p.cfg.clock_skew;

	ok(!votes_for(view, TODAY + skew + 1, false), "%s refuses a time beyond ClockSkew", role);
	ok(votes_for(view, TODAY + skew, false), "%s accepts a time at ClockSkew", role);
	ok(votes_for(view, TODAY - DAY, false), "%s accepts an old batch", role);
	ok(votes_for(view, TODAY + DAY, true),
	   "%s accepts a time that f + 1 replicas have checked", role);
}

static void test_catches_up(u64 view, const char *role)
{
	struct peers_batch b = peers_one(1, 1);
	bool early;

	b.time = TODAY + p.cfg.clock_skew + p.cfg.t_resend;
	change_view(view, &b, false);
	early = voted();
	p.now += p.cfg.t_resend;
	pbft_tick(p.core, p.now);
	peers_batch(&p, PBFT_BATCH, 1, 0, &b, true);
	ok(!early && voted(), "%s votes once its clock has caught up", role);
	peers_stop(&p);
}

int main(void)
{
	pbft_config_default(&p.cfg);
	test_bounds(5, "a backup");
	test_bounds(4, "a new primary");
	test_catches_up(5, "a backup");
	test_catches_up(4, "a new primary");
	return done_testing();
}
