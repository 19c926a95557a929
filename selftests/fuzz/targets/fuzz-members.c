// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes membership operations, and certificates from unauthenticated senders. Each line of the
 * input is one batch. A refused operation must change nothing, and the state after an accepted
 * one must survive encoding and decoding.
 */
#include "../../members/fixture.h"
#include "../lib/fuzz.h"

#define BATCHES	12

static void store(struct pbft_members *m)
{
	struct pbft_members back = { 0 };

	if (!m->changed)
		return;
	fuzz_check(!pbft_members_encode(m) && !pbft_members_decode(&back, m->bytes, m->len) &&
		   !pbft_members_encode(&back) && pbft_members_match(m, back.bytes),
		   "the members are not read back as they were stored");
	pbft_members_free(&back);
}

/*
 * Build a membership operation from @line: a letter for its type, a digit for its sender, and the
 * arguments.
 */
static void make_op(const struct pbft_members *m, const char *line, u32 len)
{
	char *rest = strndup(line + 2, len - 2);

	if (line[0] == 'c')
		make_change(m->now, rest, "12");
	else if (line[0] == 'r')
		make_ready(m, line[1] & 7, rest[0], len >= 34 ? (const u8 *)line + 2 : NULL);
	else if (line[0] == 'm')
		make_missing(m->now->cfg.epoch, rest[0]);
	else
		next_op_len = pbft_members_op(&next_op, line[0] & 7, line + 2, len - 2);
	free(rest);
}

static void batch(struct pbft_members *m, struct pbft_log_head *head, const char *line, u32 len)
{
	static struct pbft_members_op result;
	void *exact;

	head->seq += 8;
	head->time += 3 * NSEC_PER_SEC;
	fuzz_check(!pbft_members_batch(m, head), "a batch cannot begin");
	store(m);
	if (len < 2 || len > sizeof(next_op.body))
		return;
	make_op(m, line, len);
	exact = memcpy(malloc(next_op_len), &next_op, next_op_len);
	pbft_members_execute(m, first_file(), MEMBER_CLIENT(line[1] & 7), head, exact, next_op_len,
			     &result);
	fuzz_check(!result.code || !m->changed, "a refusal has changed something");
	store(m);
	free(exact);
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	const struct pbft_cert *s = pbft_cert_parse(data, size, pbft_cert_id(first_file(), PBFT_CERT_EPOCH));
	const char *at = (const char *)data, *end = at + size;
	struct pbft_log_head head = { .time = 1000000 * NSEC_PER_SEC };
	struct pbft_members m = { .changed = true };

	fuzz_check(!s || pbft_cert_verify(s, first_file()) <= 0, "an epoch certificate was forged");
	pbft_cluster_copy(&m.now, first_file(), NULL, 0);
	for (u32 i = 0; i < BATCHES && at < end; i++) {
		const char *stop = memchr(at, '\n', end - at) ?: end;

		batch(&m, &head, at, stop - at);
		at = stop + (stop < end);
	}
	pbft_members_free(&m);
	return 0;
}
