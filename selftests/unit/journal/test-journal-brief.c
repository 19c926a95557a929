// SPDX-License-Identifier: GPL-2.0
/*
 * Tests journal frames of version 4. Their digest omits large operations, which the request digests
 * in the batch already cover. Writing must not hash such an operation, and reading must still
 * detect damage to any byte.
 */
#include <stdlib.h>
#include "core/internal.h"
#include "core/journal/record.h"
#include "../journals.h"
#include "../tap.h"

static const u32 op_lens[] = { 1000, 0, 63, 64, 301 };
#define OMITTED	(1000 + 64 + 301)

static u64 hashed;

void __real_pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt);
void __wrap_pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt);

void __wrap_pbft_hash(struct pbft_digest *out, const struct pbft_iov *iov, unsigned int cnt)
{
	for (u32 i = 0; i < cnt; i++)
		hashed += iov[i].len;
	__real_pbft_hash(out, iov, cnt);
}

static struct pbft_batch *batch_new(void)
{
	const u32 count = ARRAY_SIZE(op_lens);
	struct pbft_batch *b = calloc(1, struct_size(b, items, count) + count * PBFT_DIGEST_LEN);

	refcount_set(&b->refs, 1);
	b->count = count;
	b->digests = (void *)&b->items[count];
	for (u32 i = 0; i < count; i++) {
		const u32 len = sizeof(struct pbft_request) + op_lens[i] + 4 * PBFT_MAC_LEN;
		struct pbft_buf *buf = pbft_buf_alloc(len);
		struct pbft_request *req = (void *)buf->data;

		memset(req, 'a' + i, len);
		req->op_len = cpu_to_le32(op_lens[i]);
		b->items[i] = (struct pbft_batch_item){
			.msg = req, .msg_len = len, .buf = buf, .client = 100 + i, .session = 7,
			.t = 1,
		};
		pbft_request_digest(&b->digests[i], 100 + i, 7, 1, req->op, op_lens[i]);
	}
	return b;
}

/* Write a frame with one batch, and return the number of bytes that were hashed for it. */
static u64 write_batch(struct pbft_journal *j)
{
	struct pbft_out out = {
		.type = PBFT_OUT_PERSIST, .code = PBFT_REC_PRE_PREPARED, .batch = batch_new(),
	};

	hashed = 0;
	if (pbft_journal_append(j, &out) || pbft_journal_sync(j))
		abort();
	pbft_out_release(&out);
	return hashed;
}

static int ignore(void *arg, const struct pbft_record *rec)
{
	return 0;
}

/* Read the journal without writing to it, and return the number of its records. */
static u64 records(void)
{
	struct pbft_journal j;
	const char *why;

	if (journals_open(&j, NULL))
		abort();
	j.io.write = NULL;
	j.generation = 0;	/* makes replay skip its search for lost frames */
	pbft_journal_replay(&j, ignore, NULL, &why);
	pbft_journal_close(&j);
	return j.replayed;
}

int main(void)
{
	u8 *frame;
	struct pbft_journal j;
	u32 len, missed = 0;
	u64 whole, brief;

	file_io_begin();
	journals_begin(&j);
	whole = write_batch(&j);
	ok(!pbft_journal_upgrade(&j, PBFT_JOURNAL_BRIEF), "a journal with a frame is upgraded");
	brief = write_batch(&j);
	ok(whole - brief == OMITTED, "a version 4 frame hashes %llu bytes instead of %llu",
	   (unsigned long long)brief, (unsigned long long)whole);
	ok(!pbft_journal_upgrade(&j, PBFT_JOURNAL_EARLY) && j.version == PBFT_JOURNAL_BRIEF,
	   "the journal's version is never downgraded");
	pbft_journal_close(&j);
	ok(records() == 2, "frames from before and after the upgrade are replayed");

	frame = device.data + JOURNALS_RING + JOURNALS_BLOCK;
	len = le32_to_cpu(*(__le32 *)(frame + JOURNALS_FRAME_LEN));
	for (u32 at = 0; at < len; at++) {
		frame[at] ^= 1 << at % 8;
		missed += records() != 1;
		frame[at] ^= 1 << at % 8;
	}
	ok(len > OMITTED && !missed,
	   "a flipped bit in any of the %u bytes of a version 4 frame invalidates it", len);
	file_io_end();
	return done_testing();
}
