// SPDX-License-Identifier: GPL-2.0
/*
 * Rare cases of the view change: more than f faulty replicas, batches that only one replica has
 * pre-prepared, a full Q set, and a NEW-VIEW that starts from a checkpoint that few replicas have.
 */
#include "../core-peers.h"
#include "../tap.h"

static struct peers p;

/*
 * Set up a view change in which the core, as new primary, must check condition A3 for batch @seq:
 * that it has the batch, and that the requests are authentic. Only one replica has the batch in Q.
 * Condition A2 holds because another replica has pre-prepared two later batches at @seq. @have: the
 * core has the batch. @authentic: it can verify the client's MAC.
 */
static void decide(bool have, bool authentic, u64 seq)
{
	struct pbft_digest d, x = peers_digest('x'), y = peers_digest('y');
	struct peers_batch b = peers_one(seq, 1);
	u64 base = seq > 4 ? 4 : 0;
	char app = base ? 'c' : 0;
	struct peers_vc all[3] = {
		{ .h = base, .c = base, .c_app = app, .seq = seq, .p = &d, .p_view = 1,
		  .q = { &d }, .q_view = { 1 } },
		{ .h = base, .c = base, .c_app = app, .seq = seq, .q = { &x, &y },
		  .q_view = { 2, 1 } },
		/* Replica 3 is so far ahead that it has no P or Q entry for @seq. */
		{ .h = base + 4, .c = base + 4, .c_app = 'e' },
	};

	peers_start(&p, true);
	d = peers_batch_digest(&b);
	if (have) {
		peers_committed(&p, 1, seq, &d);
		peers_committed(&p, 2, seq, &d);
		peers_batch(&p, PBFT_BATCH, 1, 0, &b, authentic);
	}
	peers_view_changes(&p, 4, all);
}

static void test_a3(void)
{
	struct peers_batch b = peers_one(1, 1);

	decide(true, true, 1);
	ok(p.sent[PBFT_NEW_VIEW] == 1,
	   "a new primary sends NEW-VIEW if it has a batch that one replica pre-prepared");
	peers_stop(&p);
	decide(true, false, 1);
	ok(!p.sent[PBFT_NEW_VIEW] && peers_status(&p).pending,
	   "a new primary sends no NEW-VIEW if it cannot authenticate that batch");
	peers_stop(&p);
	decide(false, false, 1);
	ok(!p.sent[PBFT_NEW_VIEW] && p.sent[PBFT_FETCH],
	   "a new primary fetches a missing batch that one replica pre-prepared");
	peers_batch(&p, PBFT_BATCH, 1, 0, &b, true);
	ok(p.sent[PBFT_NEW_VIEW] == 1,
	   "a new primary sends NEW-VIEW when the fetched batch arrives");
	peers_stop(&p);
	decide(false, false, 5);
	ok(!p.sent[PBFT_NEW_VIEW] && !p.sent[PBFT_FETCH],
	   "a new primary sends neither FETCH nor NEW-VIEW for a batch above its window");
	peers_stop(&p);
}

/*
 * Set up a view change in which conditions A1 and A2 hold for two digests: d, prepared in view 1,
 * and x, which a Byzantine replica claims for @x_view although no such batch exists. The core is
 * the new primary and must obtain d. With @endorsed, f + 1 replicas have d in Q.
 */
static void two_claims(u64 x_view, bool endorsed)
{
	struct pbft_digest d, x = peers_digest('x'), y = peers_digest('y'), z = peers_digest('z');
	struct peers_batch b = peers_one(1, 1);
	struct peers_vc all[3] = {
		{ .seq = 1, .p = &x, .p_view = x_view, .q = { &x }, .q_view = { x_view } },
		{ .seq = 1, .q = { endorsed ? &d : &z, &y }, .q_view = { 3, 2 } },
		{ .seq = 1, .p = &d, .p_view = 1, .q = { &d }, .q_view = { 1 } },
	};
	u32 i;

	d = peers_batch_digest(&b);
	peers_start(&p, true);
	peers_view_changes(&p, 4, all);
	peers_view_changes(&p, 4, all);	/* the same VIEW-CHANGEs are retransmitted */
	ok(!p.sent[PBFT_NEW_VIEW] && p.sent[PBFT_FETCH] == (endorsed ? 2 : 1),
	   "of two batches claimed as prepared, the new primary fetches %s",
	   endorsed ? "each in turn" : "one");
	for (i = 0; !endorsed && i < 120; i++) {
		p.now += p.cfg.t_resend;
		pbft_tick(p.core, p.now);
		peers_drain(&p);
	}
	peers_view_changes(&p, 4, all);
	peers_batch(&p, PBFT_BATCH, 3, 0, &b, true);
}

static void test_claims(void)
{
	two_claims(0, true);
	ok(p.sent[PBFT_NEW_VIEW] == 1,
	   "the primary sends NEW-VIEW when the batch that f + 1 pre-prepared arrives");
	peers_stop(&p);
	two_claims(2, true);
	ok(p.sent[PBFT_NEW_VIEW] == 1,
	   "the primary sends NEW-VIEW even if a nonexistent batch claims a later view");
	peers_stop(&p);
	two_claims(2, false);
	ok(p.sent[PBFT_NEW_VIEW] == 1,
	   "if f + 1 confirm neither claimed batch, the primary requests both in turn");
	peers_stop(&p);
}

static void test_two_batches(void)
{
	struct pbft_digest null;
	struct peers_vc vc = { .seq = 1, .p = &null, .p_view = 1, .q = { &null },
			       .q_view = { 1 } }, all[3] = { vc, vc, vc };

	pbft_null_digest(&null);
	peers_start(&p, true);
	peers_run_to(&p, 1);
	peers_view_changes(&p, 2, all);
	peers_new_view(&p, 2, 0, 0, &null);
	ok(peers_status(&p).stopped && strstr(peers_status(&p).reason, "contradicts a committed"),
	   "a replica stops on a NEW-VIEW that contradicts a batch that it has committed");
	ok(p.event[PBFT_EV_STOPPED] == 1,
	   "a replica reports an event when a contradictory NEW-VIEW stops it");
	peers_stop(&p);
}

/*
 * The primary equivocates: other replicas have committed a batch under a different NEW-VIEW for the
 * same view. That needs only one faulty replica, so the core must not stop.
 */
static void test_two_new_views(void)
{
	struct pbft_digest null, other = peers_digest('o');
	struct peers_vc vc = { .seq = 1, .p = &null, .p_view = 0, .q = { &null } },
			all[3] = { vc, vc, vc };

	pbft_null_digest(&null);
	peers_start(&p, true);
	peers_view_changes(&p, 2, all);
	peers_committed(&p, 1, 1, &other);
	peers_committed(&p, 3, 1, &other);
	peers_new_view(&p, 2, 0, 0, &null);
	ok(peers_status(&p).view == 2 && !peers_status(&p).pending && !peers_status(&p).stopped,
	   "a NEW-VIEW that contradicts others' COMMITs in its view does not stop a replica");
	peers_stop(&p);
}

/*
 * A peer can learn its stable checkpoint h from a view change without having executed that far. The
 * core must send its CHECKPOINT for h to such a peer, but not to one that has reached h.
 */
static void test_claim_at_h(void)
{
	struct pbft_status_msg m = { .h = cpu_to_le64(2), .nonce = cpu_to_le64(1) };
	struct pbft_digest app = peers_digest('a');

	peers_start(&p, true);
	peers_run_to(&p, 2);
	ok(!pbft_checkpointed(p.core, p.now, 2, &app),
	   "the core accepts the application's checkpoint");
	peers_checkpoint(&p, 1, 2, 'x');
	peers_drain(&p);
	peers_forget(&p);
	peers_send(&p, PBFT_STATUS, 1, 1, 0, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
	ok(p.sent[PBFT_CHECKPOINT] == 1,
	   "a CHECKPOINT is sent to a peer that has it as stable but has not reached it");
	peers_forget(&p);
	m.nonce = cpu_to_le64(2);
	p.now += p.cfg.t_status;
	peers_send(&p, PBFT_STATUS, 2, 1, 2, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
	ok(!p.sent[PBFT_CHECKPOINT], "a CHECKPOINT is not sent to a peer that has reached it");
	peers_stop(&p);
}

static void test_repeated_v(void)
{
	struct peers_vc all[3] = { { .h = 0 } };

	peers_start(&p, true);
	p.repeat_v = true;
	peers_view_changes(&p, 1, all);
	peers_new_view(&p, 1, 0, 0, NULL);
	ok(pbft_counters_get(p.core)->new_views_bad == 1 && peers_status(&p).view == 2,
	   "a NEW-VIEW that counts one VIEW-CHANGE twice makes a backup go to the next view");
	peers_stop(&p);
}

static void test_ring(void)
{
	static const u64 views[] = { 1, 2, 3, 5, 6, 7 };
	u32 i;

	peers_start(&p, true);
	for (i = 0; i < ARRAY_SIZE(views); i++) {
		struct peers_batch b = peers_one(1, 1 + i);

		peers_enter(&p, views[i], 0, 0);
		peers_batch(&p, PBFT_PRE_PREPARE, views[i] % PEERS_N, views[i], &b, true);
	}
	ok(p.sent[PBFT_PREPARE] == ARRAY_SIZE(views) && p.vc_q == PBFT_Q_RING,
	   "of %u digests pre-prepared at one sequence number, Q keeps %u",
	   p.sent[PBFT_PREPARE], p.vc_q);
	peers_stop(&p);
}

/*
 * Q holds only four digests for each sequence number, but must never evict the prepared one, or
 * other replicas would reject our VIEW-CHANGE. The core prepares a null batch. Then the primaries
 * of six later views, unaware of that batch, propose other batches at the same sequence number.
 */
static void test_pinned(void)
{
	static const u64 views[] = { 2, 3, 5, 6, 7, 9 };
	struct peers_batch null = { .seq = 1 };
	struct pbft_digest d;
	u32 i;

	pbft_null_digest(&d);
	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &null, true);
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	peers_vote(&p, PBFT_PREPARE, 3, 1, 1, &d);
	ok(p.sent[PBFT_COMMIT] == 1, "a null batch is prepared");
	for (i = 0; i < ARRAY_SIZE(views); i++) {
		struct peers_batch b = peers_one(1, 1 + i);

		peers_enter(&p, views[i], 0, 0);
		peers_batch(&p, PBFT_PRE_PREPARE, views[i] % PEERS_N, views[i], &b, true);
	}
	ok(p.sent[PBFT_PREPARE] == 1 + ARRAY_SIZE(views) && p.vc_q == PBFT_Q_RING,
	   "later views pre-prepare %u other batches at that sequence number, filling Q",
	   p.sent[PBFT_PREPARE] - 1);
	ok(p.vc_valid, "a full Q still contains the prepared digest");
	peers_stop(&p);
}

/*
 * The Byzantine primary of view 3 claims to have prepared a batch that no correct replica has seen.
 * Conditions A1 and A2 of the view change hold, because another replica has pre-prepared two other
 * digests at that sequence number. The core must not vote for the batch until it has verified the
 * request's MAC.
 */
static void test_unconfirmed(void)
{
	struct pbft_digest d, x = peers_digest('x'), y = peers_digest('y');
	struct peers_batch b = peers_one(1, 1);
	struct peers_vc all[3] = {
		{ .seq = 1, .q = { &x, &y }, .q_view = { 1, 0 } },
		{ .h = 0 },
		{ .seq = 1, .p = &d, .q = { &d } },
	};

	peers_start(&p, true);
	d = peers_batch_digest(&b);
	peers_view_changes(&p, 3, all);
	peers_new_view(&p, 3, 0, 0, &d);
	ok(peers_status(&p).view == 3 && !peers_status(&p).pending && p.sent[PBFT_FETCH],
	   "a backup accepts a NEW-VIEW and fetches a batch that only the primary confirms");
	peers_batch(&p, PBFT_BATCH, 3, 0, &b, false);
	ok(!p.sent[PBFT_PREPARE],
	   "a backup does not vote for an unconfirmed batch that it cannot authenticate");
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PREPARE] == 1,
	   "a backup votes for an unconfirmed batch once the client sends it the request");
	peers_forget(&p);
	p.now += 2 * p.cfg.t_resend;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(!p.sent[PBFT_FETCH], "a backup stops fetching a batch that it has authenticated");
	peers_stop(&p);
}

/*
 * A NEW-VIEW starts from a checkpoint that f + 1 replicas had, but one of them may have lost it
 * since. So a single CHECKPOINT message with that digest must be enough to start fetching it.
 */
static void test_base_fetched(void)
{
	peers_start(&p, true);
	peers_checkpoint(&p, 3, 4, 'b');
	ok(!p.fetch, "a checkpoint that only one replica claims is not fetched");
	peers_enter(&p, 1, 4, 'b');
	ok(p.fetch == 4,
	   "a checkpoint that one replica claims is fetched if a NEW-VIEW starts from it");
	peers_stop(&p);

	peers_start(&p, true);
	peers_enter(&p, 1, 4, 'b');
	peers_checkpoint(&p, 3, 4, 'x');
	ok(!p.fetch, "one CHECKPOINT with a digest other than the NEW-VIEW's starts no fetch");
	peers_checkpoint(&p, 2, 4, 'b');
	ok(p.fetch == 4, "one CHECKPOINT with the NEW-VIEW's digest starts the fetch");
	peers_stop(&p);
}

/*
 * Each NEW-VIEW adds its starting checkpoint to C, the core's set of checkpoints. If C is full of
 * starting checkpoints, the core must evict one when it takes a checkpoint of its own.
 */
static void test_bases(void)
{
	static const u64 views[] = { 1, 2, 3, 5, 6 };
	struct pbft_digest app = peers_digest('a');
	struct pbft_log_head head = { .seq = 2 };
	u32 i;

	peers_start(&p, false);
	for (i = 0; i < ARRAY_SIZE(views); i++)
		peers_enter(&p, views[i], 4 + 2 * i, 'b');
	ok(peers_status(&p).view == 6 && !peers_status(&p).pending,
	   "a replica enters five views that start from different checkpoints");
	ok(!pbft_bind(p.core, p.now, &head),
	   "an application binds at a sequence number below those checkpoints");
	peers_drain(&p);
	ok(p.snapshot == 2 && !pbft_checkpointed(p.core, p.now, 2, &app) &&
	   peers_status(&p).checkpoint == 2,
	   "a full set C makes room for the replica's own checkpoint");
	peers_stop(&p);
}

/*
 * The core must not enter a view before it has sent its own VIEW-CHANGE, even if an allocation
 * failure delays that message.
 */
static void test_no_vote(void)
{
	struct peers_vc all[3] = { { .h = 0 } };

	peers_start(&p, true);
	p.fail_type = PBFT_VIEW_CHANGE;
	p.fail_all = true;
	peers_view_changes(&p, 1, all);
	p.fail_type = 0;
	ok(peers_status(&p).view == 1 && !p.sent[PBFT_VIEW_CHANGE],
	   "a replica starts a view change without memory for its VIEW-CHANGE");
	peers_new_view(&p, 1, 0, 0, NULL);
	ok(peers_status(&p).pending,
	   "a replica does not enter a view before it has sent its VIEW-CHANGE");
	p.now += p.cfg.t_base;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	ok(p.sent[PBFT_VIEW_CHANGE] == 1 && !peers_status(&p).pending,
	   "the replica enters the view once it has sent its VIEW-CHANGE");
	peers_stop(&p);
}

/* Does the core consider this vote of replica 3 late, so that the host may drop it? */
static bool late(u8 type, u64 view, u64 seq)
{
	struct pbft_head head = { .type = type, .view = view, .seq = seq, .sender = 3 };
	struct pbft_vote_marks at;

	pbft_vote_marks_get(p.core, &at);
	return pbft_vote_late(&at, &head);
}

static void test_late_votes(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	peers_start(&p, true);
	peers_enter(&p, 1, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	ok(!late(PBFT_PREPARE, 1, 1), "a PREPARE for a pre-prepared batch is not late");
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	ok(late(PBFT_PREPARE, 1, 1) && !late(PBFT_COMMIT, 1, 1),
	   "for a prepared batch, PREPAREs are late and COMMITs are not");
	ok(!late(PBFT_PREPARE, 1, 2), "a PREPARE for the batch after the prepared one is not late");
	peers_vote(&p, PBFT_COMMIT, 1, 1, 1, &d);
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	ok(late(PBFT_COMMIT, 1, 1) && !late(PBFT_COMMIT, 1, 2),
	   "a COMMIT is late for a committed batch, but not for the next batch");
	ok(late(PBFT_PREPARE, 0, 2) && !late(PBFT_PREPARE, 2, 1) && !late(PBFT_CHECKPOINT, 1, 1),
	   "votes of an earlier view are late; those of a later view and CHECKPOINTs are not");
	peers_enter(&p, 3, 0, 0);
	ok(!late(PBFT_PREPARE, 3, 1),
	   "in a new view, a PREPARE for a previously committed batch is not late");
	peers_stop(&p);
}

/*
 * The core has received a shutdown announcement from replica 3, perhaps a replayed one. The
 * Byzantine replica 2 sends a VIEW-CHANGE for a distant view, but keeps taking part in the earlier
 * views. To the core, each of those views seems to have lost two replicas, and thus its quorum.
 * This must cause only a few view changes.
 */
static void test_distant_view(void)
{
	const struct pbft_status_msg m = {
		.flags = cpu_to_le32(PBFT_STF_LEAVING), .nonce = cpu_to_le64(1),
	};
	u32 views;

	peers_start(&p, true);
	peers_send(&p, PBFT_STATUS, 3, 0, 0, &m.hdr + 1, sizeof(m) - sizeof(m.hdr));
	peers_view_change(&p, 2, 1000);
	ok(peers_status(&p).pending, "a replica leaves a view that has no quorum left");
	for (views = 0; views < 20 && peers_status(&p).pending; views++)
		peers_enter(&p, peers_status(&p).view, 0, 0);
	ok(views == 3 + 1, "a distant VIEW-CHANGE ends only its sender's quota and own view: %u",
	   views);
	peers_stop(&p);
}

int main(void)
{
	test_late_votes();
	test_a3();
	test_claims();
	test_two_batches();
	test_two_new_views();
	test_claim_at_h();
	test_repeated_v();
	test_ring();
	test_pinned();
	test_unconfirmed();
	test_base_fetched();
	test_bases();
	test_no_vote();
	test_distant_view();
	return done_testing();
}
