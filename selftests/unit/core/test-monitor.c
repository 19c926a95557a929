// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the health monitor: what its REPORT messages contain, which answers of peers it keeps, and
 * how it times the phases of a batch.
 */
#include <stdlib.h>
#include "core/health/monitor.h"
#include "../alloc.h"
#include "../core-peers.h"
#include "../tap.h"

#define SECOND	(1000 * PEERS_MS)
#define MTU	1400

static struct peers p;
static struct pbft_monitor *w;

/* The REPORT messages that the monitor has output in the last call. */
static struct {
	/* Lengths of the monitor's answer and of its MTU-sized probe; 0 if not sent. */
	u32 answer, large;
	u8 query;		/* kind of the query that the monitor broadcast, or 0 */
	u64 seq, answer_seq;
} sent;

static u64 clock_of(void *arg)
{
	return p.now;
}

static void begin(void)
{
	peers_start(&p, true);
	p.now += SECOND;
	w = pbft_monitor_new(PEERS_N, 0, p.now, clock_of, NULL);
	w->host_info =
		(struct pbft_host_info){ .release = "1.2", .mtu = MTU, .random = 0x1234567890123 };
	p.now += SECOND;
}

static void end(void)
{
	kvfree(w);
	peers_stop(&p);
}

static void take(struct pbft_reports *out)
{
	memset(&sent, 0, sizeof(sent));
	if (out->answer) {
		sent.answer = out->answer->len;
		sent.answer_seq = le64_to_cpu(((struct pbft_hdr *)out->answer->data)->seq);
	}
	if (out->all[0])
		sent.large = out->all[0]->len;
	if (out->all[1]) {
		sent.query = ((struct pbft_report *)out->all[1]->data)->kind;
		sent.seq = le64_to_cpu(((struct pbft_hdr *)out->all[1]->data)->seq);
	}
	pbft_buf_put(out->answer);
	pbft_buf_put(out->all[0]);
	pbft_buf_put(out->all[1]);
}

static u64 run_queries(u32 rounds)
{
	while (rounds--) {
		struct pbft_reports out = { 0 };

		p.now += SECOND / 5;
		pbft_report_query(w, p.core, p.now, &out);
		take(&out);
	}
	return sent.seq;
}

/*
 * Deliver a REPORT from @from, whose clock is a minute ahead. Unless @drop is PBFT_OK, deliver it
 * as a message that the host has rejected for that reason.
 */
static void deliver(u32 from, u8 kind, u64 seq, enum pbft_drop drop)
{
	struct pbft_report m = { .kind = kind, .clock = cpu_to_le64(p.now + 60 * SECOND) };
	struct pbft_reports out = { 0 };

	pbft_wire_header(&m.hdr, &p.id, PBFT_REPORT, sizeof(m), from, 0, seq);
	if (pbft_monitor_tracks(drop))
		pbft_report_refused(w, p.core, p.now, &m.hdr, sizeof(m) + PBFT_MAC_LEN, drop, &out);
	else
		pbft_report_recv(w, p.core, p.now, &m, &out);
	take(&out);
}

static struct pbft_seen seen(u32 id)
{
	struct pbft_seen s;

	pbft_report_seen(w, p.core, p.now, id, &s);
	return s;
}

#define OWN(field)	le64_to_cpu(seen(0).report.field)

static void test_questions(void)
{
	begin();
	run_queries(1);
	ok(sent.large + PBFT_MAC_LEN == MTU && sent.query == PBFT_REPORT_QUERY,
	   "a health query sends an MTU-sized probe and a QUERY");
	deliver(1, PBFT_REPORT_QUERY, 77, PBFT_OK);
	ok(sent.answer_seq == 77 && sent.query == PBFT_REPORT_ASK,
	   "a peer's QUERY is answered, and triggers an ASK, not a QUERY, to all");
	deliver(2, PBFT_REPORT_QUERY, 78, PBFT_OK);
	ok(sent.answer && !sent.query && !sent.large,
	   "a second QUERY soon after is answered without asking the peers again");
	p.now += SECOND;
	deliver(PEERS_CLIENT, PBFT_REPORT_QUERY, 79, PBFT_OK);
	ok(sent.answer == sizeof(struct pbft_report) && !sent.query,
	   "a client's QUERY gets an answer of equal size and triggers no message to peers");
	deliver(1, PBFT_REPORT_ANSWER, 80, PBFT_OK);
	ok(!sent.answer && !sent.query, "an ANSWER triggers no further REPORT");
	alloc_fail(1);
	deliver(1, PBFT_REPORT_ASK, 81, PBFT_OK);
	ok(!sent.answer, "without memory the monitor sends no answer");
	alloc_fail(1);
	ok(!pbft_monitor_new(PEERS_N, 0, p.now, clock_of, NULL),
	   "without memory no monitor is created");
	end();
}

static void test_answers(void)
{
	u64 seq;

	begin();
	pbft_set_wall_offset(p.core, 0);
	seq = run_queries(1);
	deliver(1, PBFT_REPORT_ANSWER, seq + 1, PBFT_OK);
	ok(seen(1).is.age == U64_MAX, "an unsolicited ANSWER is not kept");
	p.now += 2 * PEERS_MS;
	deliver(1, PBFT_REPORT_ANSWER, seq, PBFT_OK);
	ok(seen(1).is.authentic && seen(1).is.delay == 2 * PEERS_MS &&
	   seen(1).is.clock_ahead == 60 * SECOND + PEERS_MS,
	   "an ANSWER yields the peer's delay and clock offset");
	p.now += SECOND;
	deliver(1, PBFT_REPORT_ANSWER, seq, PBFT_OK);
	ok(seen(1).is.age == SECOND, "a replayed ANSWER does not refresh the peer's report");
	deliver(1, PBFT_REPORT_ANSWER, run_queries(1), PBFT_DROP_MAC);
	ok(seen(1).is.authentic, "a forged ANSWER does not replace an authentic one");
	ok(!OWN(unanswered), "two unanswered queries do not mark a peer as unresponsive");
	seq = run_queries(2);
	ok(OWN(unanswered) == 0xc, "four unanswered queries mark a peer as unresponsive");
	deliver(2, PBFT_REPORT_ANSWER, seq, PBFT_DROP_MAC);
	ok(!seen(2).is.age && !seen(2).is.authentic,
	   "an unresponsive peer's ANSWER with a bad MAC is kept, marked as not authentic");
	for (u32 i = 0; i < 4; i++)
		deliver(3, PBFT_REPORT_ASK, i, PBFT_OK);
	ok(OWN(small_only) == 0x8,
	   "a peer is flagged if its queries arrive without their MTU-sized probes");
	deliver(3, PBFT_REPORT_LARGE, 0, PBFT_OK);
	ok(!OWN(small_only), "an MTU-sized probe clears the peer's small-datagram flag");
	p.now += 10 * SECOND;
	ok(!OWN(unanswered), "the marks of unresponsive peers expire after a health query");
	end();
}

static void test_refused(void)
{
	struct pbft_hdr *h = calloc(1, sizeof(*h));
	struct pbft_reports out = { 0 };

	begin();
	deliver(2, PBFT_REPORT_QUERY, 5, PBFT_DROP_EPOCH);
	ok(OWN(refused) == 0x4 && seen(2).is.refused == PBFT_DROP_EPOCH && sent.answer && !sent.query,
	   "a rejected QUERY is recorded and answered, but triggers no query to peers");
	deliver(2, PBFT_REPORT_QUERY, 6, PBFT_DROP_EPOCH);
	ok(!sent.answer, "answers to rejected queries are rate-limited");
	pbft_monitor_received(w, p.now, 2);
	ok(!OWN(refused) && !seen(2).is.refused,
	   "a peer with accepted messages is not reported as refused");
	deliver(0, PBFT_REPORT_QUERY, 7, PBFT_DROP_SENDER);
	deliver(PEERS_N, PBFT_REPORT_QUERY, 7, PBFT_DROP_SENDER);
	ok(!OWN(refused) && !sent.answer,
	   "rejected messages with the replica's own id or an unknown id are ignored");
	pbft_wire_header(h, &p.id, PBFT_REPORT, sizeof(struct pbft_report), 3, 0, 0);
	pbft_report_refused(w, p.core, p.now, h, sizeof(*h), PBFT_DROP_CLUSTER, &out);
	ok(OWN(refused) == 0x8 && !out.answer,
	   "a rejected message with only a header is recorded but not answered");
	deliver(4711, PBFT_REPORT_ASK, 8, PBFT_DROP_MAC);
	ok(le32_to_cpu(seen(0).report.client) == 4711 && !sent.answer,
	   "the report names a client whose message was rejected");
	deliver(4711, PBFT_REPORT_ASK, 9, PBFT_OK);
	ok(!seen(0).report.client,
	   "the report stops naming a client once a message from it is accepted");
	free(h);
	end();
}

static void test_state(void)
{
	const struct pbft_out evidence = { .code = PBFT_EV_EVIDENCE, .client = 3 };
	const struct pbft_out checkpoint = { .code = PBFT_EV_EVIDENCE, .client = 2, .head.seq = 8 };
	const struct pbft_nl_usage usage = { .state_bytes = 5 };
	struct pbft_status_msg old = { .nonce = cpu_to_le64(1) };

	begin();
	pbft_monitor_usage(w, p.now, &usage);
	pbft_monitor_event(w, p.now, &evidence);
	peers_send(&p, PBFT_STATUS, 1, 0, 0, (u8 *)&old + sizeof(old.hdr), sizeof(old) - sizeof(old.hdr));
	ok(OWN(faulty) == 0x8 && pbft_event_of_core(evidence.code) == PBFT_NL_EV_EVIDENCE,
	   "the report names a Byzantine peer");
	pbft_monitor_event(w, p.now, &checkpoint);
	pbft_monitor_event(w, p.now, &checkpoint);
	ok(w->peer[3].evidence.contradictions == 1 && !w->peer[3].evidence.wrong_checkpoints &&
	   !w->peer[2].evidence.contradictions && w->peer[2].evidence.wrong_checkpoints == 2,
	   "the monitor counts evidence by peer and by kind");
	ok(OWN(older) == 0x2, "the report names a replica of an older release");
	p.now += 5 * SECOND;
	ok(OWN(state_bytes) == 5 && OWN(waits) == 4 * SECOND,
	   "the report shows how long the daemon's next answer is overdue");
	pbft_unbind(p.core);
	ok(!OWN(waits), "the report shows no wait for a daemon that has unbound");
	pbft_stop(p.core, "why");
	ok(le16_to_cpu(seen(0).report.flags) == PBFT_RPF_STOPPED && !OWN(since) &&
	   !strcmp(seen(0).report.reason, "why"), "a replica that has stopped says why");
	end();
}

static void step(u64 ms)
{
	p.now += ms * PEERS_MS;
	pbft_monitor_step(w, p.core);
}

static void flush(u64 ms)
{
	pbft_monitor_flush_begin(w, p.now);
	p.now += ms * PEERS_MS;
	pbft_monitor_flush_end(w, p.now);
}

static void test_times(void)
{
	struct peers_batch b = peers_one(1, 1);
	const struct pbft_digest d = peers_batch_digest(&b);

	begin();
	peers_enter(&p, 1, 0, 0);
	peers_batch(&p, PBFT_PRE_PREPARE, 1, 1, &b, true);
	step(100);
	peers_vote(&p, PBFT_PREPARE, 2, 1, 1, &d);
	step(1);
	peers_vote(&p, PBFT_COMMIT, 1, 1, 1, &d);
	peers_vote(&p, PBFT_COMMIT, 2, 1, 1, &d);
	step(2);
	pbft_monitor_sample(w, p.core, p.now);
	step(3);
	ok(OWN(waits) == 3 * PEERS_MS && OWN(since_commit) == 3 * PEERS_MS,
	   "the report shows how long the core has waited for the daemon's results");
	peers_execute(&p, 1, 8);
	step(1);
	for (u32 i = 0; i < PBFT_PHASE_FLUSH; i++)
		ok(w->times[i].sum == PEERS_MS << i && w->times[i].count[10 + i] == 1,
		   "the monitor records the duration of phase %u", i);
	b = peers_one(2, 2);
	peers_commit(&p, 1, &b);
	step(1);
	ok(!w->times[PBFT_PHASE_PREPARE].count[0], "a batch whose beginning was missed is not timed");
	flush(2);
	flush(3);
	flush(100000);
	ok(OWN(flush) == 3 * PEERS_MS && w->times[PBFT_PHASE_FLUSH].count[PBFT_TIMES_BUCKETS - 1],
	   "one slow flush enters the histogram but not the typical flush time");
	end();
}

/* Execute the two batches up to checkpoint @seq, which the application then works on. */
static void reach_checkpoint(u64 seq)
{
	for (u64 i = seq - 1; i <= seq; i++) {
		const struct peers_batch b = peers_one(i, i);

		peers_commit(&p, 1, &b);
		peers_execute(&p, i, 8);
		peers_drain(&p);
	}
	step(0);
}

static void peers_finish(u64 seq)
{
	struct pbft_checkpoint m = {
		.app = peers_digest('a'), .chain = p.applied.chain, .time = cpu_to_le64(p.applied.time),
	};

	pbft_monitor_sample(w, p.core, p.now);
	pbft_checkpoint_digest(&m.digest, &p.id, seq, &m.app, &m.chain, p.applied.time);
	for (u32 id = 1; id < PEERS_N; id++)
		peers_send(&p, PBFT_CHECKPOINT, id, 0, seq, (u8 *)&m + sizeof(m.hdr),
			   sizeof(m) - sizeof(m.hdr));
}

static void we_finish(u64 seq)
{
	const struct pbft_digest d = peers_digest('a');

	pbft_checkpointed(p.core, p.now, seq, &d);
	step(0);
}

static void test_stalled_disks(void)
{
	begin();
	peers_enter(&p, 1, 0, 0);
	reach_checkpoint(2);
	step(5000);
	ok(!OWN(waits), "a long checkpoint is not overdue while the others work on it too");
	peers_finish(2);
	step(4000);
	ok(OWN(waits) == 4 * SECOND, "it is from the time when they have finished it");
	we_finish(2);
	ok(!OWN(waits), "that ends when it is written");
	reach_checkpoint(4);
	peers_finish(4);
	step(5000);
	ok(!OWN(waits), "the second may take as long as the first");
	we_finish(4);
	reach_checkpoint(6);
	peers_finish(6);
	step(10000);
	ok(!OWN(waits), "a disk that is always slow may take twice its usual time");
	step(4000);
	ok(OWN(waits) == 4 * SECOND, "but no longer");
	we_finish(6);
	reach_checkpoint(8);
	step(59000);
	ok(!OWN(waits), "a checkpoint that nobody finishes may take TimeoutMax");
	step(5000);
	ok(OWN(waits) >= 4 * SECOND, "it is overdue then");
	pbft_monitor_write_begin(w, p.now);
	step(4000);
	ok(OWN(flushing) == 4 * SECOND, "a write to the journal that hangs counts as a flush");
	pbft_monitor_write_end(w, p.now);
	ok(!OWN(flushing), "until it ends");
	end();
}

static bool is_told_held_back(void)
{
	const struct pbft_report ask = {
		.hdr.sender = cpu_to_le32(PEERS_CLIENT), .kind = PBFT_REPORT_ASK,
	};
	struct pbft_reports out = { 0 };
	bool told;

	pbft_report_recv(w, p.core, p.now, &ask, &out);
	told = ((struct pbft_report *)out.answer->data)->client_drop == PBFT_REPORT_HELD_BACK;
	take(&out);
	return told;
}

static void test_held_back(void)
{
	const struct pbft_result rest = {
		.data = "", .cost = 50, .rest = { .share = 1, .us = 1000 },
	};
	const struct peers_batch first = peers_one(1, 1);

	begin();
	peers_enter(&p, 1, 0, 0);
	peers_commit(&p, 1, &first);
	pbft_executed(p.core, p.now, 1, &rest, 1);
	ok(!is_told_held_back(), "a client without a waiting request is not told of its role's rest");
	peers_request(&p, PEERS_CLIENT, 2, 8);
	ok(is_told_held_back(), "one whose request waits is told");
	p.now += 2 * p.cfg.t_base;
	ok(!is_told_held_back(), "a wait that outlasts the rest by a timeout is not blamed on it");
	end();
}

int main(void)
{
	const u8 key[32] = { 1 };

	test_questions();
	test_answers();
	test_refused();
	test_state();
	test_times();
	test_stalled_disks();
	test_held_back();
	ok(pbft_key_checksum(1, key) != pbft_key_checksum(2, key),
	   "the checksum of a key depends on its owner's id");
	return done_testing();
}
