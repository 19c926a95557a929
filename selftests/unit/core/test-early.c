// SPDX-License-Identifier: GPL-2.0
/*
 * Early votes, which are sent before they are durable: which votes qualify, what they wait for,
 * where they count, and how a replica behaves when a crash may have lost some.
 */
#include <errno.h>
#include "core/base/newview_decide.h"
#include "../core-peers.h"
#include "../tap.h"
#include "../tapes.h"

static struct peers p;
static struct tape tape;

/* What the core has output, as collected by the last call of collect(). */
static struct {
	/* For each record type: position of the last such record in the journal. */
	u64 record[PBFT_REC_MAX];
	/* For each record type: sequence number in the last such record. */
	u64 to[PBFT_REC_MAX];
	u32 sent[PBFT_TYPE_MAX + 1];
	/* For each message type: how many records must be durable before it is sent. */
	u64 after[PBFT_TYPE_MAX + 1];
	u64 confirm_after;	/* the same for PBFT_OUT_CONFIRM */
	u32 n_lost;
	struct pbft_vc_lost lost[PBFT_LOST_MAX];
	bool vc_valid;
} outs;

/* The hash of the batch's client MACs, as sent in the core's last early PREPARE. */
static struct pbft_copy copy;

static void receive_vc(const struct pbft_view_change *vc)
{
	outs.n_lost = le32_to_cpu(vc->lost_count);
	memcpy(outs.lost, pbft_vc_lost_ranges(vc), outs.n_lost * sizeof(outs.lost[0]));
	outs.vc_valid = pbft_vc_valid(vc, p.cfg.k, p.cfg.l);
}

static void collect(void)
{
	struct pbft_out out;

	memset(&outs, 0, sizeof(outs));
	while (pbft_ready(p.core, &out, 1)) {
		if (out.type == PBFT_OUT_PERSIST) {
			outs.record[out.code] = out.after;
			outs.to[out.code] = out.head.seq;
			tape_add(&p, &tape, &out);
		} else if (out.type == PBFT_OUT_CONFIRM) {
			outs.confirm_after = out.after;
		} else if (out.type == PBFT_OUT_SEND) {
			const struct pbft_hdr *h = (const void *)out.buf->data;

			outs.sent[h->type]++;
			outs.after[h->type] = out.after;
			if (h->type == PBFT_PREPARE_EARLY)
				copy = ((const struct pbft_early_vote *)h)->copy;
			if (h->type == PBFT_VIEW_CHANGE)
				receive_vc((const void *)h);
		}
		pbft_out_release(&out);
	}
}

/* Replicas 1 to @count announce support for early votes in @view. */
static void announce_early(u32 count, u64 view)
{
	static u64 nonce;
	struct pbft_status_msg m = { .flags = cpu_to_le32(PBFT_STF_EARLY) };
	u32 i;

	p.now += 1000 * PEERS_MS;
	for (i = 1; i <= count; i++) {
		m.nonce = cpu_to_le64(++nonce);
		peers_send(&p, PBFT_STATUS, i, view, 0, (u8 *)&m + sizeof(m.hdr),
			   sizeof(m) - sizeof(m.hdr));
	}
	collect();
}

/* Start a core with early votes, and take it to @view. It is the primary if @view is 0. */
static void begin(u64 view)
{
	peers_early = true;
	peers_start(&p, true);
	peers_early = false;
	p.keep = true;
	collect();
	if (view)
		peers_enter(&p, view, 0, 0);
	announce_early(3, view);
}

static void end(void)
{
	tape_stop(&p, &tape);
}

static void propose(u64 view, u64 seq, bool authentic)
{
	struct peers_batch b = peers_one(seq, seq);

	peers_batch(&p, PBFT_PRE_PREPARE, view % PEERS_N, view, &b, authentic);
}

static void early_vote(u32 from, u64 view, u64 seq, u8 other)
{
	struct peers_batch b = peers_one(seq, seq);
	struct pbft_early_vote m = { .digest = peers_batch_digest(&b), .copy = copy };

	m.copy.b[3] ^= other;
	peers_send(&p, PBFT_PREPARE_EARLY, from, view, seq, (u8 *)&m + sizeof(m.hdr),
		   sizeof(m) - sizeof(m.hdr));
}

/* ---- which votes are sent early, and what they wait for ---------------------------- */

static void test_which(void)
{
	struct peers_batch b = peers_one(3, 3);

	begin(1);
	propose(1, 1, true);
	collect();
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1 && !outs.sent[PBFT_PREPARE] &&
	   outs.after[PBFT_PREPARE_EARLY] < outs.record[PBFT_REC_PRE_PREPARED],
	   "a PREPARE is sent before it is durable");
	propose(1, 2, false);
	collect();
	ok(!outs.sent[PBFT_PREPARE_EARLY] && !outs.sent[PBFT_PREPARE],
	   "a batch that is not authentic gets no PREPARE, early or durable");
	b = peers_one(2, 2);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	collect();
	ok(outs.sent[PBFT_PREPARE] == 1 &&
	   outs.after[PBFT_PREPARE] >= outs.record[PBFT_REC_PRE_PREPARED],
	   "a PREPARE that rests on endorsements is made durable before it is sent");
	b = peers_one(3, 3);
	b.ref = true;
	peers_request(&p, PEERS_CLIENT, 3, 8);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	collect();
	ok(outs.sent[PBFT_PREPARE] == 1,
	   "a batch with only the digests of its requests gets a durable PREPARE");
	end();
}

static void test_unknown_senders(void)
{
	peers_early = true;
	peers_start(&p, true);
	peers_early = false;
	p.keep = true;
	peers_enter(&p, 1, 0, 0);
	announce_early(1, 1);
	propose(1, 1, true);
	collect();
	ok(outs.sent[PBFT_PREPARE] == 1 && !outs.sent[PBFT_PREPARE_EARLY],
	   "no early vote is sent if two of three peers do not support early votes");
	announce_early(2, 1);
	propose(1, 2, true);
	collect();
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1,
	   "early votes are sent if only one peer, possibly Byzantine, lacks support");
	end();
}

static void test_entries(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);
	struct peers_vc vc = { .seq = 1, .p = &d, .q = { &d } }, all[3] = { vc, vc, vc };

	begin(1);
	peers_view_changes(&p, 2, all);
	peers_new_view(&p, 2, 0, 0, &d);
	peers_batch(&p, PBFT_BATCH, 2, 0, &b, true);
	collect();
	ok(outs.sent[PBFT_PREPARE] == 1 && !outs.sent[PBFT_PREPARE_EARLY],
	   "votes for the entries of a NEW-VIEW are made durable first");
	end();
}

/*
 * An EARLY journal record lets the core send votes before they are durable, up to some sequence
 * number. The core must write the next EARLY record ahead of time, so that only the first vote in a
 * view has to wait for the disk.
 */
static void test_ahead(void)
{
	u32 i, more = 0, waits = 0;
	u64 seq;

	begin(1);
	for (seq = 1; seq <= 200; seq++) {
		struct peers_batch b = peers_one(seq, seq);

		propose(1, seq, true);
		collect();
		if (seq > 1 && outs.record[PBFT_REC_EARLY]) {
			more++;
			waits += outs.after[PBFT_PREPARE_EARLY] >= outs.record[PBFT_REC_EARLY];
		}
		peers_commit(&p, 1, &b);
		peers_execute(&p, seq, 8);
		for (i = 1; i < PEERS_N && seq % p.cfg.k == 0; i++)
			peers_checkpoint(&p, i, seq, 's');
		collect();
		tape_end(&tape);
	}
	ok(more > 2 && !waits,
	   "%u EARLY records are written ahead in 200 batches, and %u votes wait for one", more,
	   waits);
	end();
}

/* ---- when a received early vote counts --------------------------------------------- */

static void test_copies(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);

	begin(1);
	propose(1, 1, true);
	collect();
	early_vote(2, 1, 1, 1);
	collect();
	ok(!outs.sent[PBFT_COMMIT], "an early vote for another copy of the batch does not count");
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	collect();
	ok(outs.sent[PBFT_COMMIT] == 1 &&
	   outs.after[PBFT_COMMIT] >= outs.record[PBFT_REC_PREPARED],
	   "a durable PREPARE counts, and the COMMIT waits for the replica's own record");
	propose(1, 2, true);
	collect();
	early_vote(2, 1, 2, 0);
	collect();
	ok(outs.sent[PBFT_COMMIT] == 1,
	   "an early vote for the same copy of the batch counts at once");
	early_vote(2, 1, 3, 1);
	early_vote(3, 1, 3, 0);
	propose(1, 3, true);
	collect();
	ok(outs.sent[PBFT_COMMIT] == 1, "an early vote that arrives before its batch counts");
	early_vote(2, 1, 4, 1);
	propose(1, 4, true);
	early_vote(2, 1, 4, 0);
	collect();
	ok(!outs.sent[PBFT_COMMIT], "only the first early vote of each replica counts");
	end();
}

/* ---- after a crash ---------------------------------------------------------- */

/* Restart the replica from its durable records. */
static void crash(void)
{
	static struct tape old;
	u32 i;

	old = tape;
	memset(&tape, 0, sizeof(tape));
	tape_restart(&p);
	p.keep = true;
	ok(!tape_replay(&p, &old, old.count), "%u records are replayed", old.count);
	pbft_restored(p.core, p.now);
	for (i = 0; i < old.count; i++)
		tape.rec[i] = old.rec[i];
	tape.count = old.count;
	collect();
}

/*
 * Let the restarted core pass its check for a rolled-back journal: two peers report that they know
 * of no journal records beyond the core's own. Then bind an application.
 */
static void confirm(u64 view)
{
	static const struct pbft_log_head zero;

	p.keep = false;
	p.now += 1000 * PEERS_MS;
	pbft_tick(p.core, p.now);
	peers_drain(&p);
	p.keep = true;
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	collect();
	pbft_bind(p.core, p.now, &zero);
	announce_early(3, view);
}

static void test_silence(void)
{
	begin(1);
	propose(1, 1, true);
	collect();
	crash();
	ok(outs.record[PBFT_REC_LOST] && outs.to[PBFT_REC_LOST] >= 64,
	   "after a crash it is recorded that votes may be lost");
	confirm(1);
	propose(1, 2, true);
	collect();
	ok(!outs.sent[PBFT_PREPARE] && !outs.sent[PBFT_PREPARE_EARLY] &&
	   !outs.record[PBFT_REC_PRE_PREPARED],
	   "a replica does not vote in the range where it may have lost votes");
	peers_enter(&p, 2, 0, 0);
	collect();
	ok(outs.n_lost == 1 && le64_to_cpu(outs.lost[0].from) == 1 &&
	   le64_to_cpu(outs.lost[0].view) == 1 && outs.vc_valid,
	   "the VIEW-CHANGE reports the range of lost votes");
	propose(2, 2, true);
	collect();
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1,
	   "a replica that lost votes sends early votes again in the next view");
	crash();
	confirm(2);
	peers_enter(&p, 3, 0, 0);
	collect();
	ok(outs.n_lost == 1 && le64_to_cpu(outs.lost[0].view) == 2 && outs.vc_valid,
	   "after a second crash, the VIEW-CHANGE reports the later view");
	end();
}

static void test_primary(void)
{
	begin(0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	collect();
	ok(outs.sent[PBFT_PRE_PREPARE] == 1 &&
	   outs.after[PBFT_PRE_PREPARE] < outs.record[PBFT_REC_PRE_PREPARED],
	   "a primary sends its PRE-PREPARE before it is durable");
	crash();
	confirm(0);
	ok(peers_status(&p).view == 1 && peers_status(&p).pending,
	   "a primary that may have lost proposals leaves its view at once");
	end();
}

static void test_clean_shutdown(void)
{
	struct pbft_record closed = { .code = PBFT_REC_EARLY };

	begin(1);
	propose(1, 1, true);
	collect();
	tape.rec[tape.count++] = closed;
	crash();
	ok(!outs.record[PBFT_REC_LOST], "a clean shutdown records no lost votes");
	confirm(1);
	propose(1, 2, true);
	collect();
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1,
	   "a replica sends early votes again after a clean shutdown");
	crash();
	tape.rec[tape.count++] = closed;
	crash();
	confirm(1);
	propose(1, 3, true);
	collect();
	ok(!outs.sent[PBFT_PREPARE] && !outs.sent[PBFT_PREPARE_EARLY],
	   "a clean shutdown does not cancel the lost votes of an earlier crash");
	end();
}

/*
 * A journal compaction must keep the record of the range in which votes may have been lost. After
 * another crash, the replica must still not vote in that range, and must report it in its
 * VIEW-CHANGE.
 */
static void test_retransmitted(void)
{
	struct tape all;

	begin(1);
	propose(1, 1, true);
	collect();
	crash();
	confirm(1);
	all = tape_votes(&p);
	tape_end(&tape);
	tape = all;
	crash();
	confirm(1);
	propose(1, 2, true);
	collect();
	ok(!outs.sent[PBFT_PREPARE] && !outs.sent[PBFT_PREPARE_EARLY],
	   "a replica does not vote in the range of lost votes after a compaction");
	peers_enter(&p, 2, 0, 0);
	collect();
	ok(outs.n_lost == 1 && le64_to_cpu(outs.lost[0].view) == 1,
	   "the VIEW-CHANGE reports the lost votes after a compaction");
	end();
}

static struct pbft_record lost(u64 view, u64 from, u64 to)
{
	return (struct pbft_record){ .code = PBFT_REC_LOST, .view = view,
				     .head = { .seq = to, .time = from } };
}

/*
 * Restart the core in view 9 with the @count LOST records @rec, each of which describes the votes
 * lost in an earlier crash. Then move the core to view 10, so that it reports the lost votes in a
 * VIEW-CHANGE.
 */
static void restart_with_lost(const struct pbft_record *rec, u32 count)
{
	struct pbft_record view = { .code = PBFT_REC_VIEW_CHANGE, .view = 9 };
	struct pbft_record knows_votes = { .code = PBFT_REC_REMEMBERS };
	u32 i;

	begin(0);
	tape_restart(&p);
	pbft_restore(p.core, &knows_votes);
	pbft_restore(p.core, &view);
	for (i = 0; i < count; i++)
		pbft_restore(p.core, &rec[i]);
	pbft_restored(p.core, p.now);
	collect();
	confirm(9);
	p.now += 10000 * PEERS_MS;
	peers_enter(&p, 10, 0, 0);
	collect();
}

static bool reports_lost(u32 i, u64 from, u64 view)
{
	return le64_to_cpu(outs.lost[i].from) == from && le64_to_cpu(outs.lost[i].view) == view;
}

static void test_many(void)
{
	const struct pbft_record rise[] = { lost(1, 5, 90), lost(3, 9, 80), lost(4, 7, 70) };
	const struct pbft_record many[] = { lost(1, 5, 90), lost(2, 6, 90), lost(3, 7, 90),
					    lost(4, 8, 90), lost(5, 9, 90) };

	restart_with_lost(rise, 3);
	ok(outs.n_lost == 2 && reports_lost(0, 5, 1) && reports_lost(1, 7, 4) && outs.vc_valid,
	   "a range of lost votes is reported unless a later view's range covers it");
	end();
	restart_with_lost(many, 5);
	ok(outs.n_lost == PBFT_LOST_MAX && reports_lost(0, 5, 1) && reports_lost(3, 9, 5) &&
	   outs.vc_valid,
	   "a VIEW-CHANGE lists at most %u ranges of lost votes", PBFT_LOST_MAX);
	announce_early(3, 10);
	propose(10, 1, true);
	collect();
	ok(outs.sent[PBFT_PREPARE] == 1,
	   "a replica with the maximum of lost ranges sends only durable votes");
	end();
}

static void test_stable(void)
{
	const struct pbft_record old[] = { lost(1, 1, 3), lost(2, 2, 9) };
	u32 i;

	restart_with_lost(old, 2);
	ok(outs.n_lost == 2, "a VIEW-CHANGE reports two overlapping ranges of lost votes");
	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(&p, i, 4, 'c');
	peers_enter(&p, 11, 4, 'c');
	collect();
	ok(outs.n_lost == 1 && reports_lost(0, 2, 2),
	   "only ranges of lost votes that extend above the stable checkpoint are reported");
	end();
}

static void test_refused(void)
{
	const struct pbft_record bad[] = {
		lost(10, 1, 9), lost(1, 0, 9), lost(1, 1, 0), lost(1, 1, U64_MAX),
		{ .code = PBFT_REC_EARLY, .view = 10, .head = { .seq = 9 } },
	};
	struct pbft_record view = { .code = PBFT_REC_VIEW_CHANGE, .view = 9 };
	u32 i, refused = 0;

	begin(0);
	tape_restart(&p);
	pbft_restore(p.core, &view);
	for (i = 0; i < ARRAY_SIZE(bad); i++)
		refused += pbft_restore(p.core, &bad[i]) == -EBADMSG;
	ok(refused == ARRAY_SIZE(bad), "%u of %zu impossible LOST and EARLY records are rejected",
	   refused, ARRAY_SIZE(bad));
	end();
}

/* ---- a new primary ------------------------------------------------------------ */

/*
 * A NEW-VIEW counts as the primary's vote for the batches that it lists, so it must not be sent
 * until those batches are durable.
 */
static void test_new_view(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);
	struct peers_vc vc = { .seq = 1, .p = &d, .q = { &d } }, all[3] = { vc, vc, vc };

	begin(1);
	peers_view_changes(&p, 4, all);
	collect();
	ok(!outs.sent[PBFT_NEW_VIEW],
	   "a new primary sends no NEW-VIEW while it lacks a listed batch");
	peers_batch(&p, PBFT_BATCH, 2, 0, &b, true);
	collect();
	ok(outs.sent[PBFT_NEW_VIEW] == 1 && outs.record[PBFT_REC_PRE_PREPARED] &&
	   outs.after[PBFT_NEW_VIEW] >= outs.record[PBFT_REC_PRE_PREPARED],
	   "a NEW-VIEW is sent only after its batches are durable");
	end();
}

/*
 * One replica has prepared a batch, and another has lost its votes for it. The batch's requests may
 * be forged, so the new primary must keep fetching copies until one has valid MACs.
 */
static void test_another_copy(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);
	struct peers_vc all[3] = { { .seq = 1, .p = &d, .q = { &d } },
				   { .lost_from = 1, .lost_view = 0 },
				   { .h = 1 /* no checkpoint: an invalid VIEW-CHANGE */ } };

	begin(1);
	peers_view_changes(&p, 4, all);
	collect();
	ok(!outs.sent[PBFT_NEW_VIEW] && outs.sent[PBFT_FETCH] == 1,
	   "a new primary fetches a batch for which another replica lost its votes");
	peers_batch(&p, PBFT_BATCH, 1, 0, &b, false);
	collect();
	ok(!outs.sent[PBFT_NEW_VIEW] && !outs.sent[PBFT_FETCH],
	   "a fetched copy with invalid MACs causes no NEW-VIEW and no immediate FETCH");
	p.now += p.cfg.t_resend;
	pbft_tick(p.core, p.now);
	collect();
	ok(outs.sent[PBFT_FETCH] == 1,
	   "the primary fetches another copy after the resend interval");
	peers_batch(&p, PBFT_BATCH, 2, 0, &b, true);
	collect();
	ok(outs.sent[PBFT_NEW_VIEW] == 1,
	   "the primary sends NEW-VIEW when a copy with valid MACs arrives");
	end();
}

/* A report of votes lost in view 2 must not count as support for a batch prepared in view 3. */
static void test_later_claim(void)
{
	struct peers_batch b = peers_one(1, 1);
	struct pbft_digest d = peers_batch_digest(&b);
	struct peers_vc all[3] = { { .seq = 1, .p = &d, .p_view = 3, .q = { &d }, .q_view = { 3 } },
				   { .lost_from = 1, .lost_view = 2 }, { .h = 1 } };

	begin(1);
	peers_view_changes(&p, 4, all);
	collect();
	ok(!outs.sent[PBFT_FETCH],
	   "votes lost in an earlier view do not support a batch claimed for a later view");
	end();
}

/* ---- replies to clients ------------------------------------------------------------ */

/*
 * A reply must wait until the journal record of the last stable checkpoint (STABLE) is durable.
 * After a crash, the replica derives from that record the last batch for which it may have replied,
 * and answers no READ from an older state.
 */
static void test_reply_waits(void)
{
	struct peers_batch b;
	u64 seq, window = 0;
	u32 i, late = 0;

	begin(1);
	for (seq = 1; seq <= 6; seq++) {
		b = peers_one(seq, seq);
		peers_commit(&p, 1, &b);
		peers_execute(&p, seq, 8);
		collect();
		late += outs.after[PBFT_REPLY] < window;
		for (i = 1; i < PEERS_N && seq % p.cfg.k == 0; i++)
			peers_checkpoint(&p, i, seq, 's');
		if (seq == 4)	/* the next batch waits for this report */
			pbft_checkpointed(p.core, p.now, 2, &(struct pbft_digest){ 0 });
		collect();
		window = max(window, outs.record[PBFT_REC_STABLE]);
	}
	ok(window && !late, "a reply waits until the last STABLE record is durable");
	end();
}

static void test_confirm_waits(void)
{
	struct peers_batch b = peers_one(1, 1);

	begin(1);
	pbft_allow_tentative(p.core, true);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	collect();
	pbft_resume(p.core);
	peers_commit(&p, 1, &b);
	collect();
	ok(outs.after[PBFT_COMMIT] && outs.confirm_after >= outs.after[PBFT_COMMIT],
	   "a tentative batch becomes final only when our own COMMIT is durable");
	end();
}

/*
 * When a stable checkpoint advances the log window, our CHECKPOINT message is held until the
 * journal has recorded the new window. An early vote (one sent before it is durable) near the end
 * of that window must be held too. Other replicas may need our CHECKPOINT to advance their own
 * windows, and would drop a vote that arrived first.
 */
static void test_window(void)
{
	u64 seq;

	begin(1);
	for (seq = 1; seq <= 3; seq++)
		peers_checkpoint(&p, seq, 2, 'a');
	propose(1, 4, true);
	collect();
	seq = outs.record[PBFT_REC_STABLE];
	ok(seq && outs.sent[PBFT_PREPARE_EARLY] == 1 && outs.after[PBFT_PREPARE_EARLY] > seq,
	   "the first early vote waits for the EARLY record, which follows the STABLE record");
	for (seq = 1; seq <= 3; seq++)
		peers_checkpoint(&p, seq, 4, 'b');
	propose(1, 6, true);
	collect();
	seq = outs.record[PBFT_REC_STABLE];
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1 && outs.after[PBFT_PREPARE_EARLY] < seq,
	   "an early vote within the previous window does not wait for the STABLE record");
	propose(1, 7, true);
	collect();
	ok(outs.sent[PBFT_PREPARE_EARLY] == 1 && outs.after[PBFT_PREPARE_EARLY] >= seq,
	   "an early vote above the previous window waits for the STABLE record");
	end();
}

int main(void)
{
	test_which();
	test_unknown_senders();
	test_entries();
	test_ahead();
	test_window();
	test_copies();
	test_silence();
	test_primary();
	test_clean_shutdown();
	test_retransmitted();
	test_many();
	test_stable();
	test_refused();
	test_new_view();
	test_another_copy();
	test_later_claim();
	test_reply_waits();
	test_confirm_waits();
	return done_testing();
}
