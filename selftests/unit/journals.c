// SPDX-License-Identifier: GPL-2.0
/* A disk in memory that fails on demand, and records that are generated from their number. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include "core/base/hash.h"
#include "journals.h"

struct device device;

const struct pbft_wire_id journals_id = { .cluster = 7, .epoch = 2, .n = 4 };
const u8 journals_nonce[2][PBFT_JOURNAL_NONCE] = { { 1, 2, 3 }, { 4, 5, 6 } };

/* ---- the simulated disk ------------------------------------------------------------ */

static bool fails(void)
{
	return device.fail_at && ++device.calls >= device.fail_at;
}

static int m_read(void *arg, u64 off, void *buf, u32 len)
{
	if (fails() || off + len > JOURNALS_SIZE)
		return -EIO;
	memcpy(buf, device.data + off, len);
	return 0;
}

static int m_write(void *arg, u64 off, const void *buf, u32 len)
{
	if (off + len > JOURNALS_SIZE ||
	    (device.fail_write_at && ++device.writes >= device.fail_write_at))
		return -EIO;
	/* A failed write may still have changed any of its bytes. */
	memcpy(device.data + off, buf, len);
	memset(device.dirty + off / 512, 1, len / 512);
	device.low = min(device.low, off);
	device.high = max(device.high, off + len);
	return fails() ? -EIO : 0;
}

static void settle(void)
{
	device.low = JOURNALS_SIZE;
	device.high = 0;
}

/* Mark all sectors clean, whether or not they have reached the disk. */
static void clean(enum file_io_loss how, u64 *seed)
{
	u64 at;

	for (at = device.low; at < device.high; at += 512) {
		if (!device.dirty[at / 512])
			continue;
		device.dirty[at / 512] = 0;
		if (how == LOSE_NONE || (how == LOSE_SOME && journals_random(seed) % 2))
			memcpy(device.durable + at, device.data + at, 512);
	}
	settle();
}

static int m_sync(void *arg)
{
	bool failed = fails();

	/* Like Linux, mark pages clean even if writing them failed. */
	clean(failed ? LOSE_ALL : LOSE_NONE, NULL);
	return failed ? -EIO : 0;
}

const struct pbft_journal_io file_io_io = { .read = m_read, .write = m_write, .sync = m_sync };

void file_io_begin(void)
{
	device.data = malloc(JOURNALS_SIZE);
	device.durable = malloc(JOURNALS_SIZE);
	if (!device.data || !device.durable)
		abort();
	file_io_blank();
}

void file_io_end(void)
{
	free(device.data);
	free(device.durable);
}

void file_io_heal(void)
{
	device.calls = 0;
	device.fail_at = 0;
	device.writes = 0;
	device.fail_write_at = 0;
}

void file_io_blank(void)
{
	memset(device.data, 0, JOURNALS_SIZE);
	memset(device.durable, 0, JOURNALS_SIZE);
	clean(LOSE_ALL, NULL);
	file_io_heal();
}

u64 journals_random(u64 *seed)
{
	*seed = *seed * 6364136223846793005ull + 1442695040888963407ull;
	return *seed >> 33;
}

void file_io_crash(enum file_io_loss how, u64 *seed)
{
	clean(how, seed);
	memcpy(device.data, device.durable, JOURNALS_SIZE);
	file_io_heal();
}

/* ---- records --------------------------------------------------------------------- */

struct pbft_out journals_record(u64 i)
{
	struct pbft_out out = {
		.type = PBFT_OUT_PERSIST, .code = PBFT_REC_VIEW_CHANGE, .view = i,
	};
	u32 j;

	out.head.seq = 2 * i;
	out.head.time = 3 * i;
	out.digest.b[5] = i;
	out.head.chain.b[6] = i;
	if (i % 3 == 0)
		return out;
	out.buf = pbft_buf_alloc(JOURNALS_BODY);
	if (!out.buf)
		abort();
	out.buf->len = JOURNALS_BODY - i % 7;
	for (j = 0; j < out.buf->len; j++)
		out.buf->data[j] = i + j;
	/*
	 * Make the body look like a message of any type but RELAY, which the journal treats
	 * specially.
	 */
	((struct pbft_hdr *)out.buf->data)->type = PBFT_VIEW_CHANGE;
	return out;
}

int journals_append(struct pbft_journal *j, u64 i)
{
	struct pbft_out out = journals_record(i);
	int err = pbft_journal_append(j, &out);

	pbft_out_release(&out);
	return err;
}

int journals_append_sync(struct pbft_journal *j, u64 from, u64 to)
{
	int err = 0;

	for (; !err && from < to; from++)
		err = journals_append(j, from) ?: pbft_journal_sync(j);
	return err;
}

static bool same(const struct pbft_record *rec, const struct pbft_out *out)
{
	return rec->code == out->code && rec->view == out->view &&
	       rec->head.seq == out->head.seq && rec->head.time == out->head.time &&
	       pbft_digest_eq(&rec->digest, &out->digest) &&
	       pbft_digest_eq(&rec->head.chain, &out->head.chain) &&
	       !rec->buf == !out->buf &&
	       (!rec->buf || (rec->buf->len == out->buf->len &&
			      !memcmp(rec->buf->data, out->buf->data, out->buf->len)));
}

int journals_replayed(void *arg, const struct pbft_record *rec)
{
	struct replayed *t = arg;
	struct pbft_out out;

	if (rec->code == PBFT_REC_FORGOT) {
		t->forgot++;
		return 0;
	}
	if (t->any && !t->count)
		t->next = rec->view;
	if (!t->count++)
		t->first = t->next;
	out = journals_record(t->next++);
	t->wrong |= !same(rec, &out);
	pbft_out_release(&out);
	return 0;
}

/* ---- journals --------------------------------------------------------------------- */

int journals_open(struct pbft_journal *j, const u8 *nonce)
{
	const char *why;

	return pbft_journal_open(j, &journals_id, JOURNALS_SELF, &file_io_io, JOURNALS_SIZE, 0,
				 nonce, &why);
}

void journals_begin(struct pbft_journal *j)
{
	struct replayed t = { .next = 0 };
	const char *why;

	file_io_blank();
	if (journals_open(j, journals_nonce[0]) ||
	    pbft_journal_replay(j, journals_replayed, &t, &why))
		abort();
}

bool journals_holds(struct pbft_journal *j, u64 from, u64 to, int want)
{
	struct replayed t = { .next = from };
	const char *why = "";
	int err;

	pbft_journal_close(j);
	err = journals_open(j, NULL);
	if (!err)
		err = pbft_journal_replay(j, journals_replayed, &t, &why);
	if (err != want || t.wrong || t.next != to)
		printf("# returns %d (%s), next %llu%s\n", err, why, (unsigned long long)t.next,
		       t.wrong ? ", wrong records" : "");
	return err == want && !t.wrong && t.next == to;
}

void journals_sign_super(u32 which)
{
	u8 *block = device.data + which * JOURNALS_BLOCK;
	struct pbft_iov iov = { block, JOURNALS_SUPER_DIGEST };

	pbft_hash((void *)(block + JOURNALS_SUPER_DIGEST), &iov, 1);
}

void journals_sign_frame(u64 at)
{
	u8 *frame = device.data + at;
	struct pbft_iov iov[2] = {
		{ frame, JOURNALS_FRAME_DIGEST },
		{ frame + JOURNALS_FRAME_RECORDS, 0 },
	};
	__le32 len;

	memcpy(&len, frame + JOURNALS_FRAME_LEN, sizeof(len));
	iov[1].len = le32_to_cpu(len) - JOURNALS_FRAME_RECORDS;
	pbft_hash((void *)(frame + JOURNALS_FRAME_DIGEST), iov, 2);
}
