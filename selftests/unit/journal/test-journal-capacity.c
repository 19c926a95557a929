// SPDX-License-Identifier: GPL-2.0
/*
 * The worst case for the smallest allowed journal. Successive faulty primaries fill the window
 * with distinct batches of the largest size, and the disk is written only when unavoidable. The
 * journal must never become full, even if the power fails during every compaction.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/journal/output_commit.h"
#include "core/journal/journal.h"
#include "../core-peers.h"
#include "../tap.h"

#define VIEWS	60
#define CRASH	-EINTR	/* returned for a simulated power cut, which is not a journal error */

static struct peers p;
static struct pbft_output_queue outq;
static struct pbft_journal journal;
static u8 *device;
static u64 need;
static int failed;
static u64 last_view;

static int m_read(void *arg, u64 off, void *buf, u32 len)
{
	memcpy(buf, device + off, len);
	return 0;
}

static int m_write(void *arg, u64 off, const void *buf, u32 len)
{
	memcpy(device + off, buf, len);
	return 0;
}

static int m_sync(void *arg)
{
	return 0;
}

static const struct pbft_journal_io io = { .read = m_read, .write = m_write, .sync = m_sync };

/* ---- a minimal host that writes the core's records to the journal ------------------ */

/* Move the core's outputs to the output-commit queue, and discard those that it releases. */
static void drain(void)
{
	struct pbft_out out;

	while (pbft_ready(p.core, &out, 1))
		if (!pbft_output_queue_put(&outq, &out))
			failed = -ENOBUFS;
	while (pbft_output_queue_next(&outq, &out))
		pbft_out_release(&out);
}

static bool again;
/*
 * Cut the power in the @crash_in-th compaction from now: after @crash_after of its records, or
 * after all of them if that is 0.
 */
static u32 crash_in, crash_after;

static int append(struct pbft_out *out)
{
	if (journal.mark && crash_in == 1 && crash_after && !--crash_after) {
		pbft_out_release(out);
		return pbft_journal_sync(&journal) ?: CRASH;
	}
	int err = again && out->again ? pbft_journal_mark(&journal) : 0;

	again &= !out->again;
	err = err ?: pbft_journal_append(&journal, out);
	pbft_out_release(out);
	return err;
}

static void write_all(void)
{
	struct pbft_out out;
	u64 upto;

	while (!failed && pbft_output_queue_take(&outq, &out, 1, &upto))
		failed = append(&out);
	if (!failed && journal.mark && crash_in && !--crash_in)
		failed = pbft_journal_sync(&journal) ?: CRASH;
	if (!failed)
		failed = journal.mark ? pbft_journal_reclaim(&journal) : pbft_journal_sync(&journal);
	pbft_output_queue_durable(&outq, upto);
	drain();
}

static void start_compaction(void)
{
	again = true;
	pbft_persist_all(p.core);
	drain();
}

/* Delay disk writes until the output queue is too full for the core to accept input. */
static void input_fits(void)
{
	drain();
	while (!failed && !pbft_output_queue_open(&outq)) {
		write_all();
		if (pbft_journal_wants_compaction(&journal))
			start_compaction();
	}
}

/* ---- the worst case -------------------------------------------------------------- */

static void begin(void)
{
	static const u8 nonce[PBFT_JOURNAL_NONCE] = { 1 };
	static const struct pbft_log_head zero;
	const char *why;

	peers_start(&p, true);
	pbft_core_destroy(p.core);
	p.keep = true;
	p.cfg.k = 8;
	p.cfg.l = 32;
	p.core = pbft_core_create(&p.cfg, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	pbft_bind(p.core, p.now, &zero);
	need = pbft_journal_need(&p.cfg);
	device = calloc(1, need);
	if (!device || pbft_output_queue_init(&outq, p.core) ||
	    pbft_journal_open(&journal, &p.id, 0, &io, need, need, nonce, &why))
		abort();
}

/* Enter @view, whose faulty primary fills the window with new batches of the largest size. */
static void fill_window(u64 view)
{
	struct peers_batch b = peers_one(0, 0);

	b.op_len = PBFT_OP_MAX;
	peers_enter(&p, view, 0, 0);
	for (b.seq = 1; !failed && b.seq <= p.cfg.l; b.seq++) {
		b.t = view;
		input_fits();
		peers_batch(&p, PBFT_PRE_PREPARE, view % PEERS_N, view, &b, true);
	}
}

static int restore_record(void *core, const struct pbft_record *rec)
{
	return pbft_restore(core, rec);
}

static bool replay(void)
{
	const char *why = NULL;
	int err;

	pbft_journal_close(&journal);
	pbft_core_destroy(p.core);
	p.cfg.restore = true;
	p.core = pbft_core_create(&p.cfg, p.now);
	err = pbft_journal_open(&journal, &p.id, 0, &io, need, need, NULL, &why) ?:
	      pbft_journal_replay(&journal, restore_record, p.core, &why);
	if (err)
		diag("%d: %s", err, why);
	return !err && peers_status(&p).view == last_view;
}

/* Start as every host does: replay the journal, and compact it when it is half full. */
static int restart(void)
{
	bool back;

	pbft_output_queue_exit(&outq);
	back = replay();
	if (!back || pbft_output_queue_init(&outq, p.core))
		return -EBADMSG;
	pbft_restored(p.core, p.now);
	failed = 0;
	again = false;
	drain();
	if (pbft_journal_wants_compaction(&journal)) {
		start_compaction();
		write_all();
	}
	return failed;
}

/*
 * Cut the power in several compactions in a row, each time after @records records. With 0, cut it
 * after the whole copy but before the superblock is updated. A compaction must still fit
 * afterwards.
 */
static void test_crashes(u32 records)
{
	int err, times;
	u64 view;

	begin();
	crash_in = 3;
	for (view = 1; !failed; view++) {
		if (crash_in == 1)
			crash_after = records;
		if (view % PEERS_N)
			fill_window(view);
		last_view = view;
	}
	ok(failed == CRASH, "the power fails during a compaction");
	for (times = 0, err = CRASH; err == CRASH && times < 5; times++) {
		crash_in = 1;
		crash_after = records;
		err = restart();
	}
	crash_in = 0;
	err = restart();
	ok(!err, "a compaction fits after repeated power cuts %s: %d",
	   records ? "halfway through it" : "at its end", err);
	ok(!restart(), "the replica restarts once more after the repeated power cuts");
	pbft_output_queue_exit(&outq);
	pbft_journal_close(&journal);
	peers_stop(&p);
	free(device);
}

/* Append @count records, each in its own frame. Return: the first error. */
static int append_records(struct pbft_journal *j, u32 count, bool before)
{
	struct pbft_out out = { .type = PBFT_OUT_PERSIST, .code = PBFT_REC_REMEMBERS,
				.again = before };
	int err = 0;

	while (!err && count--)
		err = pbft_journal_append(j, &out) ?: pbft_journal_flush(j);
	return err;
}

/*
 * A compaction has copied the live records but has not freed the originals yet, so the journal's
 * ring is nearly full. Appending must still succeed, by freeing the originals first.
 */
static void test_old_go_first(void)
{
	static const u8 nonce[PBFT_JOURNAL_NONCE] = { 2 };
	const u32 blocks = 64;
	struct pbft_journal j;
	const char *why;
	u64 size = (blocks + 2) * PBFT_JOURNAL_BLOCK;
	int err;

	device = calloc(1, size);
	if (!device || pbft_journal_open(&j, &p.id, 0, &io, size, 0, nonce, &why))
		abort();
	err = append_records(&j, 40, false) ?: pbft_journal_mark(&j) ?: append_records(&j, 20,
										       true);
	ok(!err && j.end - j.start == 60ull * PBFT_JOURNAL_BLOCK && !j.stats.compactions,
	   "a compaction leaves the ring nearly full");
	err = append_records(&j, 20, false);
	ok(!err && j.stats.compactions == 1,
	   "new records fit after a compaction that nearly fills the ring: %d", err);
	pbft_journal_close(&j);
	free(device);
}

int main(void)
{
	const u64 window = 32 * PBFT_OP_MAX;
	u64 view;

	begin();
	for (view = 1; !failed && view < VIEWS; view++)
		if (view % PEERS_N)
			fill_window(view);
	last_view = VIEWS - 1;
	write_all();
	ok(!failed, "%llu windows of the largest batches pass through a journal of %llu bytes: %d",
	   (unsigned long long)(journal.stats.bytes / window), (unsigned long long)need, failed);
	ok(journal.stats.compactions > 1 &&
	   journal.end - journal.start > PBFT_Q_RING * window,
	   "the journal was compacted %llu times, and holds the batches of %u views",
	   (unsigned long long)journal.stats.compactions, PBFT_Q_RING);
	ok(replay(), "the replica restarts from that journal in its last view");
	pbft_output_queue_exit(&outq);
	pbft_journal_close(&journal);
	peers_stop(&p);
	free(device);
	test_crashes(0);
	test_crashes(60);
	test_old_go_first();
	return done_testing();
}
