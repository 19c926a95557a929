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

/* What the core has output, as collected by the last call of listen(). */
static struct {
	/* For each record type: position of the last such record in the journal. */
	u64 record[PBFT_REC_MAX];
	/* For each record type: sequence number in the last such record. */
	u64 to[PBFT_REC_MAX];
	u32 sent[PBFT_TYPE_MAX + 1];
	/* For each message type: how many records must be durable before it is sent. */
	u64 after[PBFT_TYPE_MAX + 1];
	u32 losts;
	struct pbft_vc_lost lost[PBFT_LOST_MAX];
	bool vc_valid;
} said;

/* Identifies the copy of the batch in the core's last early PREPARE. */
static struct pbft_copy copy;

static void receive_vc(const struct pbft_view_change *vc)
{
	said.losts = le32_to_cpu(vc->lost_count);
	memcpy(said.lost, pbft_vc_losts(vc), said.losts * sizeof(said.lost[0]));
	said.vc_valid = pbft_vc_valid(vc, p.cfg.k, p.cfg.l);
}

static void listen(void)
{
	struct pbft_out out;

	memset(&said, 0, sizeof(said));
	while (pbft_ready(p.core, &out, 1)) {
		if (out.type == PBFT_OUT_PERSIST) {
			said.record[out.code] = out.after;
			said.to[out.code] = out.head.seq;
			tape_add(&p, &tape, &out);
		} else if (out.type == PBFT_OUT_SEND) {
			const struct pbft_hdr *h = (const void *)out.buf->data;

			said.sent[h->type]++;
			said.after[h->type] = out.after;
			if (h->type == PBFT_PREPARE_EARLY)
				copy = ((const struct pbft_early_vote *)h)->copy;
			if (h->type == PBFT_VIEW_CHANGE)
				receive_vc((const void *)h);
		}
		pbft_out_release(&out);
	}
}

/* Replicas 1 to @count announce support for early votes in @view. */
static void know(u32 count, u64 view)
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
	listen();
}

/* Start a core with early votes, and take it to @view. It is the primary if @view is 0. */
static void begin(u64 view)
{
	peers_early = true;
	peers_start(&p, true);
	peers_early = false;
	p.keep = true;
	listen();
	if (view)
		peers_enter(&p, view, 0, 0);
	know(3, view);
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
	listen();
	ok(said.sent[PBFT_PREPARE_EARLY] == 1 && !said.sent[PBFT_PREPARE] &&
	   said.after[PBFT_PREPARE_EARLY] < said.record[PBFT_REC_PRE_PREPARED],
	   "a PREPARE is sent before it is durable");
	propose(1, 2, false);
	listen();
	ok(!said.sent[PBFT_PREPARE_EARLY] && !said.sent[PBFT_PREPARE],
	   "a batch that is not authentic waits");
	b = peers_one(2, 2);
	peers_endorse(&p, 2, &b);
	peers_endorse(&p, 3, &b);
	listen();
	ok(said.sent[PBFT_PREPARE] == 1 &&
	   said.after[PBFT_PREPARE] >= said.record[PBFT_REC_PRE_PREPARED],
	   "on endorsements it is prepared, but made durable first");
	b = peers_one(3, 3);
	b.ref = true;
	peers_request(&p, PEERS_CLIENT, 3, 8);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	listen();
	ok(said.sent[PBFT_PREPARE] == 1, "so is one whose requests are not in the message");
	end();
}

static void test_unknown_senders(void)
{
	peers_early = true;
	peers_start(&p, true);
	peers_early = false;
	p.keep = true;
	peers_enter(&p, 1, 0, 0);
	know(1, 1);
	propose(1, 1, true);
	listen();
	ok(said.sent[PBFT_PREPARE] == 1 && !said.sent[PBFT_PREPARE_EARLY],
	   "two of three others do not know of early votes: there are none");
	know(2, 1);
	propose(1, 2, true);
	listen();
	ok(said.sent[PBFT_PREPARE_EARLY] == 1, "one does not, because it may be Byzantine");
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
	listen();
	ok(said.sent[PBFT_PREPARE] == 1 && !said.sent[PBFT_PREPARE_EARLY],
	   "votes for the entries of a NEW-VIEW are made durable first");
	end();
}

/*
 * An EARLY record permits early votes up to some sequence number. The core must write the next one
 * ahead of time, so that only the first vote in a view has to wait for such a record.
 */
static void test_ahead(void)
{
	u32 i, more = 0, waits = 0;
	u64 seq;

	begin(1);
	for (seq = 1; seq <= 200; seq++) {
		struct peers_batch b = peers_one(seq, seq);

		propose(1, seq, true);
		listen();
		if (seq > 1 && said.record[PBFT_REC_EARLY]) {
			more++;
			waits += said.after[PBFT_PREPARE_EARLY] >= said.record[PBFT_REC_EARLY];
		}
		peers_commit(&p, 1, &b);
		peers_execute(&p, seq, 8);
		for (i = 1; i < PEERS_N && seq % p.cfg.k == 0; i++)
			peers_checkpoint(&p, i, seq, 's');
		listen();
		tape_end(&tape);
	}
	ok(more > 2 && !waits, "%u EARLYs follow in 200 batches, and %u votes wait for one", more,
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
	listen();
	early_vote(2, 1, 1, 1);
	listen();
	ok(!said.sent[PBFT_COMMIT], "an early vote for another copy of the batch does not count");
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	listen();
	ok(said.sent[PBFT_COMMIT] == 1 &&
	   said.after[PBFT_COMMIT] >= said.record[PBFT_REC_PREPARED],
	   "a durable one does; the COMMIT waits for our own record");
	propose(1, 2, true);
	listen();
	early_vote(2, 1, 2, 0);
	listen();
	ok(said.sent[PBFT_COMMIT] == 1, "one for the same copy counts at once");
	early_vote(2, 1, 3, 1);
	early_vote(3, 1, 3, 0);
	propose(1, 3, true);
	listen();
	ok(said.sent[PBFT_COMMIT] == 1, "so do those that come before the batch");
	early_vote(2, 1, 4, 1);
	propose(1, 4, true);
	early_vote(2, 1, 4, 0);
	listen();
	ok(!said.sent[PBFT_COMMIT], "each replica's first vote counts");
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
	tape_reborn(&p);
	p.keep = true;
	ok(!tape_replay(&p, &old, old.count), "%u records are replayed", old.count);
	pbft_restored(p.core, p.now);
	for (i = 0; i < old.count; i++)
		tape.rec[i] = old.rec[i];
	tape.count = old.count;
	listen();
}

/*
 * Let the restarted core pass its rollback check: two peers report that they have seen no records
 * that it lacks. Then bind an application.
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
	listen();
	pbft_bind(p.core, p.now, &zero);
	know(3, view);
}

static void test_silence(void)
{
	begin(1);
	propose(1, 1, true);
	listen();
	crash();
	ok(said.record[PBFT_REC_LOST] && said.to[PBFT_REC_LOST] >= 64,
	   "after a crash it is recorded that votes may be lost");
	confirm(1);
	propose(1, 2, true);
	listen();
	ok(!said.sent[PBFT_PREPARE] && !said.sent[PBFT_PREPARE_EARLY] &&
	   !said.record[PBFT_REC_PRE_PREPARED], "it votes for nothing there");
	peers_enter(&p, 2, 0, 0);
	listen();
	ok(said.losts == 1 && le64_to_cpu(said.lost[0].from) == 1 &&
	   le64_to_cpu(said.lost[0].view) == 1 && said.vc_valid, "its VIEW-CHANGE reports that");
	propose(2, 2, true);
	listen();
	ok(said.sent[PBFT_PREPARE_EARLY] == 1, "in the next view it votes again");
	crash();
	confirm(2);
	peers_enter(&p, 3, 0, 0);
	listen();
	ok(said.losts == 1 && le64_to_cpu(said.lost[0].view) == 2 && said.vc_valid,
	   "after another crash the later view is reported too");
	end();
}

static void test_primary(void)
{
	begin(0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	listen();
	ok(said.sent[PBFT_PRE_PREPARE] == 1 &&
	   said.after[PBFT_PRE_PREPARE] < said.record[PBFT_REC_PRE_PREPARED],
	   "a primary proposes before that is durable");
	crash();
	confirm(0);
	ok(peers_status(&p).view == 1 && peers_status(&p).pending,
	   "after a crash it leaves its view at once");
	end();
}

static void test_good_order(void)
{
	struct pbft_record closed = { .code = PBFT_REC_EARLY };

	begin(1);
	propose(1, 1, true);
	listen();
	tape.rec[tape.count++] = closed;
	crash();
	ok(!said.record[PBFT_REC_LOST], "brought down in good order it has lost nothing");
	confirm(1);
	propose(1, 2, true);
	listen();
	ok(said.sent[PBFT_PREPARE_EARLY] == 1, "and goes on");
	crash();
	tape.rec[tape.count++] = closed;
	crash();
	confirm(1);
	propose(1, 3, true);
	listen();
	ok(!said.sent[PBFT_PREPARE] && !said.sent[PBFT_PREPARE_EARLY],
	   "a good end does not bring back what an earlier crash has lost");
	end();
}

/*
 * A journal compaction must preserve that votes may have been lost: after another crash, the
 * replica must still not vote in that range, and must report it in its VIEW-CHANGE.
 */
static void test_retransmitted(void)
{
	struct tape all;

	begin(1);
	propose(1, 1, true);
	listen();
	crash();
	confirm(1);
	all = tape_votes(&p);
	tape_end(&tape);
	tape = all;
	crash();
	confirm(1);
	propose(1, 2, true);
	listen();
	ok(!said.sent[PBFT_PREPARE] && !said.sent[PBFT_PREPARE_EARLY],
	   "it is still silent after a compaction");
	peers_enter(&p, 2, 0, 0);
	listen();
	ok(said.losts == 1 && le64_to_cpu(said.lost[0].view) == 1, "and still reports why");
	end();
}

static struct pbft_record lost(u64 view, u64 from, u64 to)
{
	return (struct pbft_record){ .code = PBFT_REC_LOST, .view = view,
				     .head = { .seq = to, .time = from } };
}

/*
 * Restart the core in view 9 with the @count LOST records @rec, each of which stands for an earlier
 * crash. Then move it to view 10, so that it reports them in a VIEW-CHANGE.
 */
static void told(const struct pbft_record *rec, u32 count)
{
	struct pbft_record view = { .code = PBFT_REC_VIEW_CHANGE, .view = 9 };
	struct pbft_record remembers = { .code = PBFT_REC_REMEMBERS };
	u32 i;

	begin(0);
	tape_reborn(&p);
	pbft_restore(p.core, &remembers);
	pbft_restore(p.core, &view);
	for (i = 0; i < count; i++)
		pbft_restore(p.core, &rec[i]);
	pbft_restored(p.core, p.now);
	listen();
	confirm(9);
	p.now += 10000 * PEERS_MS;
	peers_enter(&p, 10, 0, 0);
	listen();
}

static bool says(u32 i, u64 from, u64 view)
{
	return le64_to_cpu(said.lost[i].from) == from && le64_to_cpu(said.lost[i].view) == view;
}

static void test_many(void)
{
	const struct pbft_record rise[] = { lost(1, 5, 90), lost(3, 9, 80), lost(4, 7, 70) };
	const struct pbft_record many[] = { lost(1, 5, 90), lost(2, 6, 90), lost(3, 7, 90),
					    lost(4, 8, 90), lost(5, 9, 90) };

	told(rise, 3);
	ok(said.losts == 2 && says(0, 5, 1) && says(1, 7, 4) && said.vc_valid,
	   "a crash counts as long as none has lost as much in a later view");
	end();
	told(many, 5);
	ok(said.losts == PBFT_LOST_MAX && says(0, 5, 1) && says(3, 9, 5) && said.vc_valid,
	   "a VIEW-CHANGE names %u at most", PBFT_LOST_MAX);
	know(3, 10);
	propose(10, 1, true);
	listen();
	ok(said.sent[PBFT_PREPARE] == 1, "with so many there is no early vote");
	end();
}

static void test_stable(void)
{
	const struct pbft_record old[] = { lost(1, 1, 3), lost(2, 2, 9) };
	u32 i;

	told(old, 2);
	ok(said.losts == 2, "votes up to 9 may be lost, some of them twice");
	for (i = 1; i < PEERS_N; i++)
		peers_checkpoint(&p, i, 4, 'c');
	peers_enter(&p, 11, 4, 'c');
	listen();
	ok(said.losts == 1 && says(0, 2, 2),
	   "when 4 is stable, lost votes are reported as long as some are above it");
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
	tape_reborn(&p);
	pbft_restore(p.core, &view);
	for (i = 0; i < ARRAY_SIZE(bad); i++)
		refused += pbft_restore(p.core, &bad[i]) == -EBADMSG;
	ok(refused == ARRAY_SIZE(bad), "%u of %zu records that nobody can have written are refused",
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
	listen();
	ok(!said.sent[PBFT_NEW_VIEW], "a new primary lacks the batch of its first entry");
	peers_batch(&p, PBFT_BATCH, 2, 0, &b, true);
	listen();
	ok(said.sent[PBFT_NEW_VIEW] == 1 && said.record[PBFT_REC_PRE_PREPARED] &&
	   said.after[PBFT_NEW_VIEW] >= said.record[PBFT_REC_PRE_PREPARED],
	   "its NEW-VIEW is sent once the entries are durable too");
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
	listen();
	ok(!said.sent[PBFT_NEW_VIEW] && said.sent[PBFT_FETCH] == 1, "the batch is asked for");
	peers_batch(&p, PBFT_BATCH, 1, 0, &b, false);
	listen();
	ok(!said.sent[PBFT_NEW_VIEW] && !said.sent[PBFT_FETCH], "a copy with invalid MACs arrives");
	p.now += p.cfg.t_resend;
	pbft_tick(p.core, p.now);
	listen();
	ok(said.sent[PBFT_FETCH] == 1, "another one is asked for, after a while");
	peers_batch(&p, PBFT_BATCH, 2, 0, &b, true);
	listen();
	ok(said.sent[PBFT_NEW_VIEW] == 1, "its MACs hold: the view begins");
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
	listen();
	ok(!said.sent[PBFT_FETCH], "a claim of a later view has no support by votes that were lost before");
	end();
}

/* ---- replies to clients ------------------------------------------------------------ */

/*
 * A reply must wait until the last STABLE record is durable. After a crash, that record tells the
 * replica how far it may have replied, so that it answers no READ from an older state.
 */
static void test_told(void)
{
	struct peers_batch b;
	u64 seq, window = 0;
	u32 i, late = 0;

	begin(1);
	for (seq = 1; seq <= 6; seq++) {
		b = peers_one(seq, seq);
		peers_commit(&p, 1, &b);
		peers_execute(&p, seq, 8);
		listen();
		late += said.after[PBFT_REPLY] < window;
		for (i = 1; i < PEERS_N && seq % p.cfg.k == 0; i++)
			peers_checkpoint(&p, i, seq, 's');
		listen();
		window = max(window, said.record[PBFT_REC_STABLE]);
	}
	ok(window && !late, "a reply waits until its window is durable");
	end();
}

/*
 * When a stable checkpoint advances the log window, our CHECKPOINT message waits until the journal
 * has recorded that. An early vote near the end of the new window must wait too, because other
 * replicas may need our CHECKPOINT to advance their windows, and would drop a vote that overtook
 * it.
 */
static void test_window(void)
{
	u64 seq;

	begin(1);
	for (seq = 1; seq <= 3; seq++)
		peers_checkpoint(&p, seq, 2, 'a');
	propose(1, 4, true);
	listen();
	seq = said.record[PBFT_REC_STABLE];
	ok(seq && said.sent[PBFT_PREPARE_EARLY] == 1 && said.after[PBFT_PREPARE_EARLY] > seq,
	   "the window has moved, and the first vote waits for EARLY");
	for (seq = 1; seq <= 3; seq++)
		peers_checkpoint(&p, seq, 4, 'b');
	propose(1, 6, true);
	listen();
	seq = said.record[PBFT_REC_STABLE];
	ok(said.sent[PBFT_PREPARE_EARLY] == 1 && said.after[PBFT_PREPARE_EARLY] < seq,
	   "a vote within the window before does not wait for the new one");
	propose(1, 7, true);
	listen();
	ok(said.sent[PBFT_PREPARE_EARLY] == 1 && said.after[PBFT_PREPARE_EARLY] >= seq,
	   "a vote above it does");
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
	test_good_order();
	test_retransmitted();
	test_many();
	test_stable();
	test_refused();
	test_new_view();
	test_another_copy();
	test_later_claim();
	test_told();
	return done_testing();
}
