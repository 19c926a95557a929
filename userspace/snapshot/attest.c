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
#define HEAD_SLOTS 65521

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

/* Read or, if @store, write the slot of @s. Those of the tree's heads follow those of the checkpoints. */
static bool access_slot(const char *dir, const struct pbft_statement *s, struct pbft_digest *id, bool store)
{
	const off_t at = (s->kind == PBFT_STATES_TREE ? SLOTS + s->number % HEAD_SLOTS : s->number % SLOTS) *
			 sizeof(*id);
	char path[PATH_MAX];
	ssize_t n;
	int fd;

	if (snprintf(path, sizeof(path), "%s/" PBFT_CHECKPOINTS_FILE, dir) >= PATH_MAX)
		return false;
	fd = open(path, O_CLOEXEC | (store ? O_WRONLY | O_CREAT : O_RDONLY), 0600);
	if (fd < 0)
		return false;
	n = store ? pwrite(fd, id, sizeof(*id), at) : pread(fd, id, sizeof(*id), at);
	close(fd);
	return n == sizeof(*id);
}

/* The id of a snapshot already covers its cluster and its batch. */
static struct pbft_digest id_of(u64 cluster, const struct pbft_statement *s)
{
	const struct {
		__le64 cluster, size;
		struct pbft_digest root;
	} head = { cpu_to_le64(cluster), cpu_to_le64(s->number), s->digest };

	return s->kind == PBFT_STATES_TREE ? pbft_hash_labelled("pbft tree head", &head, sizeof(head)) :
					     s->digest;
}

void pbft_attest_statement(const struct pbft_store *st, const struct pbft_statement *s)
{
	struct pbft_digest id = id_of(st->opts.cluster, s);

	access_slot(st->opts.dir, s, &id, true);
}

void pbft_attest_record(const struct pbft_store *st, const struct pbft_log_head *head,
			const struct pbft_digest *root)
{
	pbft_attest_statement(st, &(struct pbft_statement){
		PBFT_STATES_SNAPSHOT, head->seq, pbft_state_id(st->opts.cluster, head, root),
	});
}

bool pbft_attest_knows(const char *dir, u64 cluster, const struct pbft_statement *s)
{
	const struct pbft_digest id = id_of(cluster, s);
	struct pbft_digest stored;

	return access_slot(dir, s, &stored, false) && pbft_digest_is_set(&stored) &&
	       pbft_digest_eq(&stored, &id);
}

static bool attests(const struct pbft_store *st, const struct pbft_store_req *req)
{
	const struct pbft_attest_op *op = req->op;
	struct pbft_statement s;

	if (req->op_len != sizeof(*op) || !pbft_is_members_op(op, req->op_len) ||
	    op->code != PBFT_MEMBERS_ATTEST || !pbft_members_serves(&st->members, req->client))
		return false;
	s = (struct pbft_statement){ PBFT_STATES_SNAPSHOT, .number = le64_to_cpu(op->seq) };
	memcpy(s.digest.b, op->id, sizeof(op->id));
	return pbft_attest_knows(st->opts.dir, st->opts.cluster, &s);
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
