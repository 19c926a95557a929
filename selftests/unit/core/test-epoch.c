// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the rules by which an epoch ends, the journal with which the next epoch begins, and a
 * core's first steps in that epoch.
 */
#include <errno.h>
#include "core/journal/layout.h"
#include "../core-peers.h"
#include "../journals.h"
#include "../tap.h"

#define END	6
#define OLD	20	/* number of records in the previous epoch's journal */

static const struct pbft_epoch_start with_state = { .head.seq = END, .has_state = true };
static const struct pbft_epoch_start without = { .head.seq = END };
static struct pbft_config next;
static const char *why;
static struct peers p;

static void test_end(void)
{
	ok(pbft_epoch_end(32, 256, 64, 64) == 64 && pbft_epoch_end(33, 256, 64, 64) == 128,
	   "an epoch ends at the first checkpoint at least an eighth of the window ahead");
	ok(pbft_epoch_end(4, 4, 2, 2) == 6, "an epoch ends at least one batch after the change");
	ok(pbft_epoch_end(12, 8, 4, 6) == 24,
	   "an epoch ends at a checkpoint of both the old and the new epoch");
	ok(pbft_epoch_executes(0, 9) && pbft_epoch_executes(8, 8) && !pbft_epoch_executes(8, 9),
	   "no batch executes above the end of an epoch");
	ok(pbft_epoch_reads(0, 9) && pbft_epoch_reads(8, 7) && !pbft_epoch_reads(8, 8),
	   "no read is answered at the end of an epoch");
	ok(pbft_epoch_fetches(0, 8, 4) && pbft_epoch_fetches(8, 7, 4) &&
	   pbft_epoch_fetches(8, 8, 8) && !pbft_epoch_fetches(8, 8, 4),
	   "the state at the end of an epoch is not replaced by an older one");
	ok(pbft_epoch_logged_limit(0, 9) == 9 && pbft_epoch_logged_limit(8, 9) == 8 &&
		   pbft_epoch_logged_limit(8, 7) == 7,
	   "the limit for LOGGED replies does not exceed the end of the epoch");
}

#define CFG(_n, _f)	(&(struct pbft_config){ .n = _n, .f = _f })

static bool ready(u64 old_ready, u64 leave, u64 next_ready, u64 come)
{
	struct pbft_epoch_side old = { CFG(4, 1), old_ready, leave }, to = { CFG(7, 2), next_ready, come };

	return pbft_epoch_ready(&old, &to);
}

static void test_quorums(void)
{
	ok(pbft_epoch_may_leave(CFG(4, 1)) == 1 && pbft_epoch_may_leave(CFG(5, 1)) == 2 &&
	   pbft_epoch_may_leave(CFG(7, 2)) == 2,
	   "at most q - f - 1 voters may leave in one change");
	ok(ready(0x7, 0x8, 0x79, 0x78),
	   "a change is final when both quorums and all new voters are ready");
	ok(!ready(0x3, 0x8, 0x79, 0x78), "a change is not final without a quorum of the old epoch");
	ok(!ready(0x7, 0x8, 0x78, 0x78), "a change is not final without a quorum of the new epoch");
	ok(!ready(0x7, 0x8, 0x3f, 0x78), "a change is not final while one new voter is not ready");
	ok(!ready(0xf, 0xc, 0x7f, 0x7c), "a change is not final if too many voters leave");
	ok(pbft_epoch_closed(CFG(4, 1), 0xd) && !pbft_epoch_closed(CFG(4, 1), 0x9) &&
	   !pbft_epoch_closed(CFG(5, 1), 0x7) && pbft_epoch_closed(CFG(64, 21), ~0ull),
	   "closing an epoch takes a quorum");
	ok(!pbft_epoch_closed(CFG(4, 1), 0xf3),
	   "replica ids outside the epoch do not count towards closing it");
}

static int begin(const struct pbft_epoch_start *start)
{
	return pbft_journal_begin(&next, start, &file_io_io, JOURNALS_SIZE, 0, journals_nonce[1],
				  &why);
}

static int restore_record(void *arg, const struct pbft_record *rec)
{
	return pbft_restore(p.core, rec);
}

static u32 left_unopened;	/* replays after which the next one would not look for lost records */

/* Create a core for the new epoch, and replay the journal into it. Return true on success. */
static bool resume(void)
{
	struct pbft_journal j;
	int err;

	pbft_core_destroy(p.core);
	p.core = pbft_core_create(&next, p.now);
	pbft_client_add(p.core, PEERS_CLIENT);
	err = pbft_journal_open(&j, &p.id, next.self, &file_io_io, JOURNALS_SIZE, 0, NULL, &why) ?:
	      pbft_journal_replay(&j, restore_record, NULL, &why);
	left_unopened += !err && !(j.generation % UNOPENED);
	pbft_journal_close(&j);
	pbft_restored(p.core, p.now);
	peers_forget(&p);
	peers_drain(&p);
	return !err;
}

static bool has_begun(void)
{
	return resume() && pbft_knows_own_votes(p.core) && peers_status(&p).h == END;
}

static void make_old(void)
{
	struct pbft_journal j;

	journals_begin(&j);
	journals_append_sync(&j, 0, OLD);
	pbft_journal_close(&j);
}

static bool is_old(void)
{
	struct pbft_journal j = { .frame = NULL };
	bool is = journals_holds(&j, 0, OLD, 0);

	pbft_journal_close(&j);
	return is;
}

static void test_power_cuts(enum file_io_loss how)
{
	u32 at, old = 0, begun = 0, bad = 0;
	u64 seed = 1;
	int err = 1;

	for (at = 1; err; at++) {
		make_old();
		device.fail_at = at;
		err = begin(&with_state);
		file_io_crash(how, &seed);
		if (has_begun())
			begun++;
		else if (err && is_old())
			old++;
		else
			bad++;
		bad += begin(&with_state) || !has_begun();
	}
	ok(old && begun > 1 && !bad,
	   "a power cut at any I/O leaves the old epoch's journal (%u) or the new (%u)",
	   old, begun);
	ok(!left_unopened, "a journal that has been opened after such a cut never looks unopened");
}

static void test_media(void)
{
	struct pbft_epoch_start odd = { .head.seq = END + 1 };

	file_io_blank();
	ok(!begin(&without) && has_begun(), "an epoch begins on a blank disk");
	ok(!begin(NULL) && has_begun(), "beginning the same epoch again keeps its journal");
	next.epoch--;
	ok(!begin(NULL), "beginning an earlier epoch returns no error");
	next.epoch++;
	ok(has_begun(), "beginning an earlier epoch leaves the journal unchanged");
	device.data[JOURNALS_SUPER_DIGEST] ^= 1;
	device.data[JOURNALS_BLOCK + JOURNALS_SUPER_DIGEST] ^= 1;
	ok(!pbft_journal_begin(&next, &without, &file_io_io, JOURNALS_SIZE, 0, journals_nonce[0], &why) &&
	   resume() && !pbft_knows_own_votes(p.core), "a journal of an unknown epoch counts as having lost its votes");
	make_old();
	next.cluster++;
	ok(begin(&without) == -EXDEV && is_old(),
	   "the journal of another cluster is not overwritten");
	next.cluster--;
	ok(begin(&odd) == -EINVAL, "an epoch begins at a checkpoint only");
	ok(pbft_journal_begin(&next, NULL, &file_io_io, JOURNALS_SIZE, JOURNALS_SIZE + 1,
			      journals_nonce[1], &why) == -ENOSPC,
	   "beginning an epoch fails if the journal is too small");
	ok(!begin(NULL) && resume() && !pbft_knows_own_votes(p.core),
	   "a replica that begins an epoch without its starting point has lost its votes");
	file_io_blank();
	device.data[0] = 1;
	ok(begin(&without) == -EMEDIUMTYPE, "a file that is not a journal is refused");
}

static u32 reads;

static int count_read(void *arg, u64 off, void *buf, u32 len)
{
	reads++;
	return file_io_io.read(arg, off, buf, len);
}

static int ignore(void *arg, const struct pbft_record *rec)
{
	return 0;
}

/* Return: the number of disk reads needed to begin the epoch and to open its journal. */
static u32 reads_to_open(void)
{
	struct pbft_journal_io io = file_io_io;
	struct pbft_journal j;

	io.read = count_read;
	reads = 0;
	pbft_journal_begin(&next, &without, &io, JOURNALS_SIZE, 0, journals_nonce[1], &why);
	if (!pbft_journal_open(&j, &p.id, next.self, &io, JOURNALS_SIZE, 0, NULL, &why))
		pbft_journal_replay(&j, ignore, NULL, &why);
	pbft_journal_close(&j);
	return reads;
}

static void test_pause(void)
{
	u32 spoiled;

	for (spoiled = 0; spoiled < 2; spoiled++) {
		make_old();
		ok(reads_to_open() < 10,
		   "beginning an epoch and opening its journal take fewer than ten reads");
		device.data[spoiled * JOURNALS_BLOCK + JOURNALS_SUPER_DIGEST] ^= 1;
		ok(reads_to_open() >= JOURNALS_SIZE / JOURNALS_BLOCK,
		   "a later open scans the whole journal, even if superblock %u is damaged",
		   spoiled);
	}
}

/*
 * A replica begins the new epoch one batch behind. The test never advances the clock, so everything
 * that it expects must happen without a timeout.
 */
static void test_first_steps(void)
{
	struct pbft_log_head behind = { .seq = END - 1 };
	__le64 nonce = cpu_to_le64(1);
	u32 i;

	make_old();
	ok(!begin(&without) && has_begun() && !pbft_bind(p.core, p.now, &behind),
	   "a replica begins an epoch with its application one batch behind");
	peers_drain(&p);
	ok(p.fetch == END, "a replica that begins an epoch behind fetches the state at once");
	peers_forget(&p);
	for (i = 0; i < 2; i++)
		peers_send(&p, PBFT_QUERY_STABLE, 1, 0, PBFT_QUERY_HEARD, &nonce, sizeof(nonce));
	ok(p.sent[PBFT_QUERY_STABLE] == 1,
	   "a replica sends its rollback query once to a peer that starts later");
	peers_heard(&p, 1, 0, 0);
	peers_heard(&p, 2, 0, 0);
	peers_request(&p, PEERS_CLIENT, 1, 8);
	ok(p.sent[PBFT_PRE_PREPARE] == 1,
	   "a primary proposes in a new epoch before it has the state");
}

int main(void)
{
	test_end();
	test_quorums();
	file_io_begin();
	peers_start(&p, true);
	p.id.cluster = journals_id.cluster;
	p.id.epoch = journals_id.epoch + 1;
	next = p.cfg;
	next.cluster = p.id.cluster;
	next.epoch = p.id.epoch;
	next.genesis = false;
	next.restore = true;
	test_power_cuts(LOSE_ALL);
	test_power_cuts(LOSE_NONE);
	test_power_cuts(LOSE_SOME);
	test_media();
	test_pause();
	test_first_steps();
	peers_stop(&p);
	file_io_end();
	return done_testing();
}
