// SPDX-License-Identifier: GPL-2.0
/*
 * The journal's format, on a disk in memory. Records must be replayed across ring wraps and
 * compactions, a torn tail must be cut off, lost durable records must be detected, and foreign
 * data must be left alone.
 */
#include <errno.h>
#include <stdlib.h>
#include "core/journal/record.h"
#include "../alloc.h"
#include "../journals.h"
#include "../tap.h"

#define BLOCK	JOURNALS_BLOCK
#define RING	JOURNALS_RING
#define SIZE	JOURNALS_SIZE

/* ---- opening a journal ------------------------------------------------------------- */

/* Opening the journal must fail with @want and an error message. */
static void refused_for(u32 self, u64 bytes, u64 need, int want, const char *what)
{
	const char *why = NULL;
	struct pbft_journal j;
	int err = pbft_journal_open(&j, &journals_id, self, &file_io_io, bytes,
				    need, journals_nonce[0], &why);

	pbft_journal_close(&j);
	ok(err == want && why, "%s: %s", what, why);
}

static void refused(u32 self, u64 bytes, int want, const char *what)
{
	refused_for(self, bytes, 0, want, what);
}

static void test_new(void)
{
	struct pbft_journal j;

	file_io_blank();
	ok(journals_open(&j, NULL) == -ENODATA,
	   "a blank disk is not a journal unless one is to be created");
	pbft_journal_close(&j);
	journals_begin(&j);
	ok(journals_holds(&j, 0, 0, 0), "a new journal is empty");
	pbft_journal_close(&j);
	refused(JOURNALS_SELF + 1, SIZE, -EXDEV, "another replica's journal is refused");
	refused(JOURNALS_SELF, SIZE / 2, -EBADMSG, "a journal larger than its disk is refused");
	refused(JOURNALS_SELF, 2 * BLOCK, -ENOSPC, "a tiny disk is refused");
	refused_for(JOURNALS_SELF, 2 * SIZE, 2 * SIZE, -ENOSPC,
		    "a journal made for a smaller window is refused, though its disk has grown");
	device.data[JOURNALS_SUPER_VERSION] = 77;
	device.data[BLOCK + JOURNALS_SUPER_VERSION] = 77;
	journals_sign_super(0);
	journals_sign_super(1);
	refused(JOURNALS_SELF, SIZE, -EMEDIUMTYPE, "a journal of a later version is refused");
	file_io_blank();
	memset(device.data + 100, 0x77, 50);
	refused(JOURNALS_SELF, SIZE, -EMEDIUMTYPE, "a disk with foreign data is refused");
	ok(device.data[120] == 0x77 && !device.data[0], "a refused disk keeps its foreign data");
}

static void test_superblocks(void)
{
	struct pbft_journal j;

	journals_begin(&j);
	journals_append_sync(&j, 0, 5);
	memset(device.data + 16, 0xee, 8);
	ok(journals_holds(&j, 0, 5, 0), "one damaged superblock does no harm");
	pbft_journal_close(&j);
	journals_begin(&j);
	memset(device.data + 16, 0xee, 8);
	memset(device.data + BLOCK + 16, 0xee, 8);
	pbft_journal_close(&j);
	ok(journals_open(&j, journals_nonce[0]) == -EBADMSG,
	   "a journal with two damaged superblocks is refused");
	pbft_journal_close(&j);
}

/* ---- read-only access ---------------------------------------------------------- */

static struct pbft_wire_id seen;
static u32 seen_self;

static void peek(int want, const char *what)
{
	const char *why = NULL;
	int err = pbft_journal_peek(&file_io_io, &seen, &seen_self, &why);

	ok(err == want && why, "%s%s%s", what, err ? ": " : "", err ? why : "");
}

/* Set the number of replicas in the newer superblock, which is the one in effect. */
static void set_n(u32 n)
{
	__le32 v = cpu_to_le32(n);

	memcpy(device.data + BLOCK + JOURNALS_SUPER_N, &v, sizeof(v));
	journals_sign_super(1);
}

static void test_peek(void)
{
	struct pbft_journal j;

	seen_self = 77;
	file_io_blank();
	peek(-ENODATA, "inspecting a blank disk fails");
	journals_begin(&j);
	pbft_journal_close(&j);
	device.fail_at = 1;
	peek(-EIO, "inspecting an unreadable disk fails");
	file_io_heal();
	alloc_fail(1);
	peek(-ENOMEM, "inspecting a journal without memory fails");
	alloc_fail(0);
	set_n(PBFT_N_MAX + 1);
	peek(-EBADMSG, "inspecting a journal for 65 replicas fails");
	set_n(JOURNALS_SELF);
	peek(-EBADMSG, "inspecting a journal whose replica id is outside its cluster fails");
	ok(seen_self == 77 && !seen.n && !seen.cluster,
	   "a failed inspection leaves its outputs unchanged");
	set_n(PBFT_N_MAX);
	peek(0, "inspecting a journal for 64 replicas succeeds");
	set_n(journals_id.n);
	device.data[JOURNALS_SUPER_N]++;
	peek(0, "inspecting a journal with one damaged superblock succeeds");
	ok(seen.cluster == journals_id.cluster && seen.epoch == journals_id.epoch &&
	   seen.n == journals_id.n && seen_self == JOURNALS_SELF,
	   "an inspection reports the journal's cluster, epoch and replica");
	device.data[BLOCK + JOURNALS_SUPER_N]++;
	peek(-EBADMSG, "inspecting a journal with two damaged superblocks fails");
}

static void test_no_memory(void)
{
	struct pbft_journal j;

	file_io_blank();
	alloc_fail(1);
	refused(JOURNALS_SELF, SIZE, -ENOMEM, "opening a journal without memory fails");
	journals_begin(&j);
	journals_append_sync(&j, 0, 3);
	alloc_fail(2);		/* fail the allocation for record 1; record 0 needs none */
	ok(journals_holds(&j, 0, 1, -ENOMEM),
	   "replay returns ENOMEM if a record's message cannot be allocated");
	alloc_fail(0);
	ok(journals_holds(&j, 0, 3, 0), "replay returns all records once memory is available");
	pbft_journal_close(&j);
}

/* ---- decoding a single record ------------------------------------------------------ */

struct bad_record {
	const char *what;
	size_t off;		/* offset of the field to overwrite with @value */
	u32 value;
	u32 cut;		/* if not 0, truncate the record by this many bytes instead */
};

#define FIELD(field)	offsetof(struct pbft_record_disk, field)

static void test_record_get(void)
{
	static const struct bad_record bad[] = {
		{ "half a header", FIELD(len), 0, JOURNALS_BODY + 50 },
		{ "one cut short", FIELD(len), 0, 1 },
		{ "no length", FIELD(len), 0, 0 },
		{ "a length below its header's", FIELD(len), 8, 0 },
		{ "a length beyond its end", FIELD(len), 1 << 20, 0 },
		{ "a length of 4 GB", FIELD(len), U32_MAX, 0 },
		{ "a message longer than the record", FIELD(msg_len), JOURNALS_BODY + 8, 0 },
		{ "a message of 4 GB", FIELD(msg_len), U32_MAX, 0 },
		{ "a message shorter than the record", FIELD(msg_len), 8, 0 },
		{ "an unknown code", FIELD(code), PBFT_REC_MAX, 0 },
	};
	struct pbft_out out = journals_record(1);
	u32 size = pbft_record_size(&journals_id, &out), i, refused_count = 0;
	struct pbft_record rec = {};
	u8 *data = malloc(size);

	for (i = 0; i < ARRAY_SIZE(bad); i++) {
		__le32 v = cpu_to_le32(bad[i].value);
		int err;

		pbft_record_put(data, &journals_id, JOURNALS_SELF, &out);
		if (!bad[i].cut)
			memcpy(data + bad[i].off, &v, bad[i].off == FIELD(code) ? 1 : 4);
		err = pbft_record_get(&journals_id, data, size - bad[i].cut, &rec);
		if (err == -EBADMSG && !rec.buf)
			refused_count++;
		else
			diag("%s: %d", bad[i].what, err);
	}
	ok(refused_count == ARRAY_SIZE(bad), "%u of %zu bad records are refused", refused_count,
	   ARRAY_SIZE(bad));
	pbft_record_put(data, &journals_id, JOURNALS_SELF, &out);
	alloc_fail(1);
	ok(pbft_record_get(&journals_id, data, size, &rec) == -ENOMEM && !rec.buf,
	   "decoding a valid record without memory returns ENOMEM");
	alloc_fail(0);
	ok(pbft_record_get(&journals_id, data, size, &rec) == (int)size && rec.buf &&
	   rec.buf->len == out.buf->len &&
	   rec.buf->cap == out.buf->len + journals_id.n * PBFT_MAC_LEN,
	   "a decoded record has space for an authenticator");
	pbft_buf_put(rec.buf);
	pbft_out_release(&out);
	free(data);
}

static void test_names(void)
{
	u32 code, other, good = 0;

	for (code = 0; code < PBFT_REC_MAX; code++) {
		const char *name = pbft_record_name(code);

		for (other = 0; name && other < code; other++)
			if (!strcmp(name, pbft_record_name(other)))
				name = NULL;
		good += name && strcmp(name, "unknown");
	}
	ok(good == PBFT_REC_MAX, "all %u record types have distinct names", good);
	ok(!strcmp(pbft_record_name(PBFT_REC_MAX), "unknown") &&
	   !strcmp(pbft_record_name(255), "unknown"), "an invalid record type is named unknown");
}

/* ---- writing and replaying many records -------------------------------------------- */

static void test_records(void)
{
	struct pbft_journal j;
	u64 i;

	journals_begin(&j);
	for (i = 0; i < 40; i++)
		journals_append(&j, i);
	ok(journals_holds(&j, 0, 0, 0), "records that were not flushed are not replayed");
	pbft_journal_close(&j);
	journals_begin(&j);
	for (i = 0; i < 40; i++)
		journals_append(&j, i);
	pbft_journal_sync(&j);
	ok(j.stats.frames == 1 && j.stats.syncs == 1,
	   "forty records are written with one frame and one sync");
	ok(journals_holds(&j, 0, 40, 0), "the forty records are replayed");
	journals_append_sync(&j, 40, 60);
	ok(journals_holds(&j, 0, 60, 0),
	   "twenty later records, each in its own frame, are replayed too");
	ok(!j.torn, "replay finds no torn frame in a synced journal");
	pbft_journal_close(&j);
}

/*
 * A crash tears the last frame before it is synced. Replay must drop it, and writing must resume
 * there.
 */
static void test_torn(void)
{
	struct pbft_journal j;
	u64 end, cut;
	u32 good = 0, n = 0;

	for (cut = 0; cut < 2 * JOURNALS_BODY; cut += 512, n++) {
		journals_begin(&j);
		journals_append_sync(&j, 0, 10);
		end = j.end;
		journals_append(&j, 10);
		journals_append(&j, 11);
		journals_append(&j, 12);
		pbft_journal_flush(&j);
		memset(device.data + RING + end + cut, 0, j.end - end - cut);
		good += journals_holds(&j, 0, 10, 0) && !journals_append_sync(&j, 10, 14) &&
			journals_holds(&j, 0, 14, 0);
		pbft_journal_close(&j);
	}
	ok(good == n && n,
	   "a frame torn at any of its %u sectors is dropped, and writing resumes there", n);
}

/*
 * Of two unsynced frames the first is lost, and a new frame is then written in its place. The
 * second old frame is still intact on the disk, but must not be replayed.
 */
static void test_left_over(void)
{
	struct pbft_journal j;
	const char *why;
	struct replayed t = { .next = 0 };
	u64 end;

	journals_begin(&j);
	journals_append_sync(&j, 0, 2);
	end = j.end;
	journals_append(&j, 2);
	pbft_journal_flush(&j);
	journals_append(&j, 3);
	pbft_journal_flush(&j);
	memset(device.data + RING + end, 0, BLOCK);
	ok(journals_holds(&j, 0, 2, 0) && j.torn,
	   "replay drops an unsynced frame that follows a lost one");
	journals_append_sync(&j, 4, 5);
	pbft_journal_close(&j);
	if (journals_open(&j, NULL))
		abort();
	pbft_journal_replay(&j, journals_replayed, &t, &why);
	ok(j.replayed == 3, "a dropped frame does not reappear behind a new frame: %llu records",
	   (unsigned long long)j.replayed);
	pbft_journal_close(&j);
}

static void test_lost(void)
{
	struct pbft_journal j;
	u64 at;

	journals_begin(&j);
	journals_append_sync(&j, 0, 10);
	at = j.end;
	journals_append_sync(&j, 10, 12);
	memset(device.data + RING + at + 40, 0xff, 8);
	ok(journals_holds(&j, 0, 10, -EUCLEAN),
	   "replay detects a damaged durable frame if another frame follows");
	ok(!pbft_journal_reset(&j, journals_nonce[1]) && journals_holds(&j, 0, 0, 0) &&
	   j.replayed == 1,
	   "a journal that is reset records that votes were lost");
	journals_append_sync(&j, 0, 3);
	ok(journals_holds(&j, 0, 3, 0), "frames from before a reset are not replayed");
	pbft_journal_close(&j);
}

/*
 * Wrap around the ring five times. Each compaction writes ten records, and is first interrupted by
 * a crash.
 */
static void test_ring(void)
{
	u64 i = 0, first = 0, marked = 0;
	bool good = true, wanted = true;
	struct pbft_journal j;

	journals_begin(&j);
	while (j.end < 5ull * SIZE && good) {
		good = !journals_append_sync(&j, i, i + 1);
		i++;
		if (!pbft_journal_wants_compaction(&j))
			continue;
		marked = i;
		good = good && !pbft_journal_mark(&j) && !journals_append_sync(&j, i, i + 10);
		i += 10;
		/* Reopen before the old records are freed, as after a crash in the compaction. */
		good = good && journals_holds(&j, first, i, 0);
		wanted = wanted && pbft_journal_wants_compaction(&j);
		good = good && !pbft_journal_mark(&j);
		marked = i;
		good = good && !journals_append_sync(&j, i, i + 10) && !pbft_journal_reclaim(&j);
		i += 10;
		first = marked;
		good = good && journals_holds(&j, first, i, 0);
	}
	ok(good && first,
	   "records replay correctly over five wraps of the ring (%llu records)",
	   (unsigned long long)i);
	ok(wanted, "a compaction that a crash interrupted is requested again");
	pbft_journal_close(&j);
}

static void test_full(void)
{
	struct pbft_journal j;
	u64 i = 0;
	int err;

	journals_begin(&j);
	do
		err = journals_append_sync(&j, i, i + 1);
	while (!err && ++i);
	ok(err == -ENOSPC, "a ring that is never compacted returns ENOSPC");
	ok(journals_holds(&j, 0, i, 0), "a full ring replays all its records");
	pbft_journal_close(&j);
	journals_begin(&j);
	device.fail_write_at = 4;
	ok(journals_append_sync(&j, 0, 5) == -EIO, "the journal returns the disk's write error");
	file_io_heal();
	ok(journals_holds(&j, 0, 3, 0), "records from before a write error are replayed");
	pbft_journal_close(&j);
}

static int third_is_wrong(void *arg, const struct pbft_record *rec)
{
	return rec->view == 2 ? -EILSEQ : 0;
}

/* Replay the journal, and expect the error @want after @count records. */
static void ends(int want, u64 count, const char *what)
{
	const char *why = NULL;
	struct pbft_journal j;
	int err;

	if (journals_open(&j, NULL))
		abort();
	err = pbft_journal_replay(&j, third_is_wrong, NULL, &why);
	ok(err == want && j.replayed == count && why, "%s: %s", what, why);
	pbft_journal_close(&j);
}

static int no_memory(void *arg, const struct pbft_record *rec)
{
	return -ENOMEM;
}

static void test_refused_record(void)
{
	const char *why = "";
	struct pbft_journal j;

	journals_begin(&j);
	journals_append_sync(&j, 0, 5);
	pbft_journal_close(&j);
	ok(!journals_open(&j, NULL) && pbft_journal_replay(&j, no_memory, NULL, &why) == -ENOMEM &&
	   strstr(why, "out of memory"), "replay does not blame the journal if memory runs out");
	pbft_journal_close(&j);
	ends(-EILSEQ, 2, "replay stops with the error that its callback returns");
	/*
	 * Put an invalid record into the first frame, and recompute its digest. That breaks the
	 * chain to the next frame, but replay stops before it.
	 */
	device.data[RING + JOURNALS_FRAME_RECORDS + FIELD(code)] = PBFT_REC_MAX;
	journals_sign_frame(RING);
	ends(-EBADMSG, 0, "replay rejects an intact frame with an invalid record");
}

/* A frame whose length field reaches beyond the end of the ring must be treated as invalid. */
static void test_beyond_end(void)
{
	const __le32 len = cpu_to_le32(2 * BLOCK);
	struct pbft_journal j;
	u64 i = 0, at;

	journals_begin(&j);
	while (j.end + BLOCK < j.size && !journals_append_sync(&j, i, i + 1))
		i++;
	at = j.end;
	ok(at == j.size - BLOCK && !journals_append_sync(&j, i, i + 1) && j.end == j.size,
	   "a ring is full to its last block");
	memcpy(device.data + RING + at + JOURNALS_FRAME_LEN, &len, sizeof(len));
	ok(journals_holds(&j, 0, i, 0) && j.end == at,
	   "a frame that would cross the end of the ring is invalid");
	pbft_journal_close(&j);
}

/* Corrupting any byte of the disk must cause neither a crash nor a wrong record. */
static void test_bytes(void)
{
	u64 seed = 1, i, wrong = 0;
	struct pbft_journal j;
	const char *why;

	for (i = 0; i < 2000; i++) {
		struct replayed t = { .next = 0 };
		u32 at;

		if (i % 50 == 0) {
			journals_begin(&j);
			journals_append_sync(&j, 0, 12);
			pbft_journal_close(&j);
		}
		seed = seed * 6364136223846793005ull + 1442695040888963407ull;
		at = (seed >> 33) % (14 * BLOCK);
		device.data[at] ^= 1 + (seed >> 20 & 0x7f);
		if (!journals_open(&j, NULL))
			pbft_journal_replay(&j, journals_replayed, &t, &why);
		wrong += t.wrong;
		pbft_journal_close(&j);
	}
	ok(!wrong, "two thousand corrupted bytes never yield a record that was not written");
}

int main(void)
{
	file_io_begin();
	test_new();
	test_superblocks();
	test_peek();
	test_no_memory();
	test_record_get();
	test_names();
	test_records();
	test_torn();
	test_left_over();
	test_lost();
	test_ring();
	test_full();
	test_refused_record();
	test_beyond_end();
	test_bytes();
	file_io_end();
	return done_testing();
}
