// SPDX-License-Identifier: GPL-2.0
/*
 * Computes the digests of requests, batches, checkpoints and other parts of messages. The hash
 * input of each kind begins with its own label, so that a digest of one kind can never pass for one
 * of another kind.
 *
 * Inputs that are hashed for every operation are kept short, for speed. The input for a batch of
 * one request fits into one 64-byte SHA-256 block, together with the 9 bytes of padding.
 */
#include "wire.h"

#define LABEL_LEN 4

struct label {
	u8 s[LABEL_LEN] __nonstring;
};

static const struct label label_request = { "preq" };
static const struct label label_result = { "pres" };
static const struct label label_batch = { "pbat" };
static const struct label label_null = { "pnul" };
static const struct label label_checkpoint = { "pckp" };
static const struct label label_vc = { "pvch" };
static const struct label label_chain = { "pchn" };
static const struct label label_copy = { "pcpy" };

static void hash2(struct pbft_digest *out, const void *a, size_t alen,
		  const void *b, size_t blen)
{
	struct pbft_iov iov[2] = { { a, alen }, { b, blen } };

	pbft_hash(out, iov, 2);
}

void pbft_request_digest(struct pbft_digest *out, u32 client, u64 session,
			 u64 t, const void *op, u32 op_len)
{
	struct {
		struct label label;
		__le32 client;
		__le32 op_len;
		__le64 session;
		__le64 t;
	} __packed head = {
		.label = label_request,
		.client = cpu_to_le32(client),
		.op_len = cpu_to_le32(op_len),
		.session = cpu_to_le64(session),
		.t = cpu_to_le64(t),
	};

	hash2(out, &head, sizeof(head), op, op_len);
}

void pbft_result_digest(struct pbft_digest *out, u8 status, const void *result,
			u32 len)
{
	struct {
		struct label label;
		u8 status;
	} __packed head = { .label = label_result, .status = status };

	hash2(out, &head, sizeof(head), result, len);
}

void pbft_copy_next(struct pbft_digest *copy, bool first, const struct pbft_iov *macs, u32 count)
{
	struct pbft_iov iov[PBFT_COPY_STEP + 2] = { { &label_copy, sizeof(label_copy) } };
	const struct pbft_digest before = *copy;
	u32 i, n = 1;

	if (!first)
		iov[n++] = (struct pbft_iov){ &before, sizeof(before) };
	for (i = 0; i < count && i < PBFT_COPY_STEP; i++)
		iov[n++] = macs[i];
	pbft_hash(copy, iov, n);
}

void pbft_batch_digest(struct pbft_digest *out, u64 seq, u64 time,
		       const struct pbft_digest *reqs, u32 count)
{
	struct {
		struct label label;
		__le64 seq;
		__le64 time;
	} __packed head = {
		.label = label_batch,
		.seq = cpu_to_le64(seq),
		.time = cpu_to_le64(time),
	};

	if (!count) {
		pbft_null_digest(out);
		return;
	}
	hash2(out, &head, sizeof(head), reqs, count * sizeof(*reqs));
}

void pbft_null_digest(struct pbft_digest *out)
{
	hash2(out, &label_null, sizeof(label_null), NULL, 0);
}

void pbft_checkpoint_digest(struct pbft_digest *out,
			    const struct pbft_wire_id *id, u64 seq,
			    const struct pbft_digest *app,
			    const struct pbft_digest *chain, u64 time)
{
	struct {
		struct label label;
		__le64 cluster;
		__le32 epoch;
		__le32 n;
		__le64 seq;
		__le64 time;
	} __packed head = {
		.label = label_checkpoint,
		.cluster = cpu_to_le64(id->cluster),
		.epoch = cpu_to_le32(id->epoch),
		.n = cpu_to_le32(id->n),
		.seq = cpu_to_le64(seq),
		.time = cpu_to_le64(time),
	};
	const struct pbft_digest both[2] = { *app, *chain };

	hash2(out, &head, sizeof(head), both, sizeof(both));
}

void pbft_vc_digest(struct pbft_digest *out, const struct pbft_view_change *vc)
{
	struct {
		struct label label;
		__le32 sender;
		__le64 view;
	} __packed head = {
		.label = label_vc,
		.sender = vc->hdr.sender,
		.view = vc->hdr.view,
	};

	hash2(out, &head, sizeof(head), (const u8 *)vc + sizeof(vc->hdr),
	      le32_to_cpu(vc->hdr.length) - sizeof(vc->hdr));
}

void pbft_chain_next(struct pbft_digest *chain, u64 seq,
		     const struct pbft_digest *d)
{
	struct {
		struct label label;
		__le64 seq;
	} __packed head = { .label = label_chain, .seq = cpu_to_le64(seq) };
	const struct pbft_digest both[2] = { *chain, *d };

	hash2(chain, &head, sizeof(head), both, sizeof(both));
}
