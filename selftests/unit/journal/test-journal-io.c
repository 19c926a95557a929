// SPDX-License-Identifier: GPL-2.0
/*
 * The disk fails at each read, write or sync in turn, and then loses unsynced data. Every error
 * must be reported, and a replay must return all durable records, in order, and no record that
 * was never written.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/journal/journal.h"
#include "../journals.h"
#include "../tap.h"

#define CALLS_MAX	4000	/* a generous bound on the I/O calls of one run */

static u64 seed;

static const char * const losses[] = { "all", "none", "some" };

/* A journal under test, and the record numbers that a replay after a crash must or may return. */
struct run {
	struct pbft_journal j;
	u64 first;	/* replay must start at this record or an earlier one */
	u64 oldest;	/* replay must not start before this record */
	u64 durable;	/* replay must return all records below this number */
	u64 next;	/* number of the next record to append */
};

/* ---- a run that writes, compacts and reopens the journal --------------------------- */

static int append(struct run *l, u32 count)
{
	int err = 0;

	while (!err && count--)
		err = journals_append(&l->j, l->next++);
	return err;
}

static int make_durable(struct run *l)
{
	int err = pbft_journal_sync(&l->j);

	if (!err)
		l->durable = l->next;
	return err;
}

static int append_each(struct run *l, u32 count)
{
	int err = 0;

	while (!err && count--)
		err = append(l, 1) ?: make_durable(l);
	return err;
}

/* Compact the journal. Leave unsynced records at both the start and the end of the compaction. */
static int compact(struct run *l)
{
	int err = append(l, 3);
	u64 marked = l->next;

	err = err ?: pbft_journal_mark(&l->j) ?: append(l, 10);
	if (err)
		return err;
	/* If pbft_journal_reclaim() fails, a replay may start at the old records or at @marked. */
	l->first = marked;
	err = pbft_journal_reclaim(&l->j);
	if (err)
		return err;
	l->oldest = marked;
	l->durable = l->next;
	return 0;
}

static int open_and_read(struct run *l)
{
	struct replayed t = { .any = true };
	const char *why = NULL;
	int err = pbft_journal_open(&l->j, &journals_id, JOURNALS_SELF, &file_io_io, JOURNALS_SIZE,
				    0, journals_nonce[0], &why);

	if (!err)
		err = pbft_journal_replay(&l->j, journals_replayed, &t, &why);
	if (err && !why)
		diag("error %d without a message", err);
	return err && !why ? -ENOMSG : err;
}

/* Write more than one frame, wrap around the ring, and compact twice. */
static int live(struct run *l)
{
	int err = open_and_read(l) ?: append_each(l, 5) ?: append(l, 600) ?:
		  make_durable(l) ?: compact(l) ?: append(l, 300) ?: make_durable(l);

	if (err)
		return err;
	pbft_journal_close(&l->j);
	return open_and_read(l) ?: compact(l) ?: append_each(l, 4);
}

/* ---- checking the journal after a failure ------------------------------------------ */

static bool keeps_votes(struct run *l)
{
	const u8 *nonce = journals_nonce[1];
	struct replayed t = { .any = true };
	struct pbft_journal j;
	const char *why = "";
	bool good;
	int err;

	err = journals_open(&j, nonce);
	if (!err)
		err = pbft_journal_replay(&j, journals_replayed, &t, &why);
	good = !err && !t.wrong && !t.forgot;
	if (t.count)
		good &= t.first >= l->oldest && t.first <= l->first && t.next >= l->durable &&
			t.next <= l->next;
	else
		good &= !l->durable;
	/* The journal must also be writable again. */
	if (good)
		good = !journals_append_sync(&j, t.next, t.next + 3) &&
		       journals_holds(&j, t.first, t.next + 3, 0);
	if (!good)
		diag("%d (%s): %llu to %llu, %u forgot%s; durable %llu to %llu", err, why,
		     (unsigned long long)t.first, (unsigned long long)t.next, t.forgot,
		     t.wrong ? ", wrong records" : "", (unsigned long long)l->first,
		     (unsigned long long)l->durable);
	pbft_journal_close(&j);
	return good;
}

static void test_each_call(enum file_io_loss how)
{
	u32 k, good = 0;
	int err = -EIO;

	for (k = 1; err && k < CALLS_MAX; k++) {
		struct run l = {};

		file_io_blank();
		device.fail_at = k;
		err = live(&l);
		if (err && err != -EIO) {
			diag("call %u fails: %d", k, err);
			pbft_journal_close(&l.j);
			break;
		}
		pbft_journal_close(&l.j);
		file_io_crash(how, &seed);
		if (keeps_votes(&l))
			good++;
		else
			diag("... when call %u fails", k);
	}
	ok(!err && good == k - 1 && k > 30,
	   "durable records survive a failure at each of %u calls (unsynced data lost: %s)",
	   k - 2, losses[how]);
}

/*
 * The journal fails and its replica restarts without a reboot, so replay may read unsynced records
 * from the page cache. The replica relies on those records, so they must survive a later power cut.
 */
static void test_replayed_is_durable(void)
{
	u32 k, good = 0, resumed = 0;
	int err = -EIO;

	for (k = 1; err && k < CALLS_MAX; k++) {
		struct replayed t = { .any = true };
		struct run l = {};
		struct pbft_journal j;
		const char *why;

		file_io_blank();
		device.fail_at = k;
		err = live(&l);
		pbft_journal_close(&l.j);
		file_io_heal();
		if (!journals_open(&j, NULL) &&
		    !pbft_journal_replay(&j, journals_replayed, &t, &why) &&
		    t.count) {
			resumed++;
			file_io_crash(LOSE_ALL, &seed);
			good += journals_holds(&j, t.first, t.next, 0);
		}
		pbft_journal_close(&j);
	}
	ok(!err && good == resumed && resumed > 30,
	   "after %u of %u failures a replica resumes: replayed records survive a power cut",
	   resumed, k - 2);
}

/* ---- resetting a damaged journal --------------------------------------------------- */

/*
 * Create a journal whose second to last frame is damaged. The last frame is the only evidence that
 * the damaged frame was once durable. With @first, the last frame is at the start of the ring,
 * where a reset overwrites it.
 */
static void damaged(bool first)
{
	struct pbft_journal j;
	u64 at, i = 300;

	journals_begin(&j);
	journals_append_sync(&j, 0, i);
	pbft_journal_mark(&j);
	pbft_journal_reclaim(&j);
	for (; first && j.end < j.size; i++)
		journals_append_sync(&j, i, i + 1);
	at = j.end - JOURNALS_BLOCK;
	if (!first) {
		at = j.end;
		journals_append_sync(&j, i, i + 1);
		i++;
	}
	journals_append_sync(&j, i, i + 1);
	memset(device.data + JOURNALS_RING + at + JOURNALS_FRAME_RECORDS, 0xff, 8);
	pbft_journal_close(&j);
	memcpy(device.durable, device.data, JOURNALS_SIZE);
}

static int begin_anew(void)
{
	struct replayed t = { .any = true };
	struct pbft_journal j;
	const char *why;
	int err = journals_open(&j, NULL);

	if (!err)
		err = pbft_journal_replay(&j, journals_replayed, &t, &why);
	if (err == -EUCLEAN)
		err = pbft_journal_reset(&j, journals_nonce[1]);
	pbft_journal_close(&j);
	return err;
}

/* Check that the journal still shows that votes were lost: it must look neither intact nor new. */
static bool shows_lost_votes(void)
{
	struct replayed t = { .any = true };
	struct pbft_journal j;
	const char *why;
	bool good;
	int err = journals_open(&j, NULL);

	if (!err)
		err = pbft_journal_replay(&j, journals_replayed, &t, &why);
	good = err == -EUCLEAN || err == -EBADMSG || (!err && t.forgot == 1 && !t.count);
	if (!good)
		diag("%d, %u forgot, %u others", err, t.forgot, t.count);
	pbft_journal_close(&j);
	return good;
}

static void test_reset(enum file_io_loss how, bool first)
{
	u32 k, good = 0;
	int err = -EIO;

	for (k = 1; err && k < CALLS_MAX; k++) {
		damaged(first);
		device.fail_at = k;
		err = begin_anew();
		if (err && err != -EIO)
			break;
		file_io_crash(how, &seed);
		good += shows_lost_votes();
	}
	ok(!err && good == k - 1 && k > 10,
	   "a journal reset that fails at any of %u calls (%s lost) keeps the loss on record",
	   k - 2, losses[how]);
}

int main(int argc, char **argv)
{
	enum file_io_loss how;

	seed = argc > 1 ? strtoull(argv[1], NULL, 0) : 1;
	diag("seed %llu: unit-journal-io SEED", (unsigned long long)seed);
	file_io_begin();
	for (how = LOSE_ALL; how <= LOSE_SOME; how++)
		test_each_call(how);
	/* Repeat the random case, because one run covers few combinations of lost sectors. */
	test_each_call(LOSE_SOME);
	test_each_call(LOSE_SOME);
	test_replayed_is_durable();
	for (how = LOSE_ALL; how <= LOSE_SOME; how++)
		test_reset(how, false);
	for (how = LOSE_ALL; how <= LOSE_SOME; how++)
		test_reset(how, true);
	file_io_end();
	return done_testing();
}
