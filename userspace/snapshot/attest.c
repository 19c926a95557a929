// SPDX-License-Identifier: GPL-2.0
/* The ids of recent checkpoints, and queries for them: see attest.h. */
#include <fcntl.h>
#include <unistd.h>

#include "attest.h"
#include "store/offline.h"

/*
 * Slots in the file of checkpoint ids, indexed by sequence number. The count is prime, so that this
 * many consecutive checkpoints get different slots with any checkpoint interval.
 */
#define SLOTS	262139

struct pbft_digest pbft_state_id(u64 cluster, const struct pbft_log_head *head,
				 const struct pbft_digest *root)
{
	struct {
		__le64 cluster, seq, time;
		struct pbft_digest chain, root;
	} state = {
		cpu_to_le64(cluster), cpu_to_le64(head->seq), cpu_to_le64(head->time), head->chain,
		*root,
	};

	return pbft_hash_labelled("pbft snapshot v1", &state, sizeof(state));
}

struct pbft_attest_op pbft_attest_op(u64 seq, const struct pbft_digest *id)
{
	struct pbft_attest_op op = { .code = PBFT_MEMBERS_ATTEST, .seq = cpu_to_le64(seq) };

	memcpy(op.magic, PBFT_MEMBERS_MAGIC, sizeof(op.magic));
	memcpy(op.id, id->b, sizeof(op.id));
	return op;
}

/* Read or, if @store, write the id of checkpoint @seq in the file of checkpoint ids. */
static bool access_slot(const struct pbft_store *st, u64 seq, struct pbft_digest *id, bool store)
{
	const off_t at = seq % SLOTS * sizeof(*id);
	char path[PATH_MAX];
	ssize_t n;
	int fd;

	if (snprintf(path, sizeof(path), "%s/" PBFT_CHECKPOINTS_FILE, st->opts.dir) >= PATH_MAX)
		return false;
	fd = open(path, O_CLOEXEC | (store ? O_WRONLY | O_CREAT : O_RDONLY), 0600);
	if (fd < 0)
		return false;
	n = store ? pwrite(fd, id, sizeof(*id), at) : pread(fd, id, sizeof(*id), at);
	close(fd);
	return n == sizeof(*id);
}

void pbft_attest_record(const struct pbft_store *st, const struct pbft_log_head *head,
			const struct pbft_digest *root)
{
	struct pbft_digest id = pbft_state_id(st->opts.cluster, head, root);

	access_slot(st, head->seq, &id, true);
}

static bool attests(const struct pbft_store *st, const struct pbft_store_req *req)
{
	static const struct pbft_digest unused;
	const struct pbft_attest_op *op = req->op;
	struct pbft_digest id;

	return req->op_len == sizeof(*op) && pbft_is_members_op(op, req->op_len) &&
	       op->code == PBFT_MEMBERS_ATTEST && pbft_members_serves(&st->members, req->client) &&
	       access_slot(st, le64_to_cpu(op->seq), &id, false) && !pbft_digest_eq(&id, &unused) &&
	       !memcmp(id.b, op->id, sizeof(op->id));
}

void pbft_attest_answer(const struct pbft_store *st, const struct pbft_store_req *reqs, u32 count,
			struct pbft_store_results *res)
{
	const size_t len = sizeof(struct pbft_attest_op);

	for (u32 i = 0; i < count; i++) {
		struct pbft_store_result *r = &res->r[res->count - count + i];

		if (!attests(st, &reqs[i]) || res->bytes.cap - res->bytes.len < len ||
		    (r->status != PBFT_ST_OK && r->status != PBFT_ST_APP_ERROR))
			continue;
		*r = (struct pbft_store_result){ .status = PBFT_ST_OK, .len = len, .off = res->bytes.len };
		memcpy(res->bytes.data + res->bytes.len, reqs[i].op, len);
		res->bytes.len += len;
	}
}
