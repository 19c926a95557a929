// SPDX-License-Identifier: GPL-2.0
#include "core/base/quorum.h"
#include "store/record.h"
#include "voter_op.h"

/*
 * Is @client one of the ids under which voters submit their votes on the size limit? A cluster of
 * an earlier release may have registered an ordinary client under such an id. That client keeps the
 * id, and its operations are not treated as votes.
 */
bool pbft_apply_is_limit_client(const struct pbft_store *st, u32 client)
{
	if (!pbft_is_limit_id(client))
		return false;
	return st->members.now ? !pbft_cluster_client(st->members.now, client) :
				 !st->opts.uses_limit_ids;
}

bool pbft_ballot_of(const struct pbft_op *op, struct pbft_ballot *b, struct pbft_voters *voters)
{
	const struct pbft_store *st = op->st;
	const struct pbft_cluster *members = st->members.now;
	const struct pbft_voter_op *m = op->data;

	*b = (struct pbft_ballot){
		.voters = members ? pbft_voters_init(voters, &members->cfg) : st->opts.voters,
		.epoch = members ? members->cfg.epoch : st->opts.epoch,
		.voter = op->client % PBFT_N_MAX,
	};
	if (!b->voters || b->voter >= b->voters->n ||
	    op->client != pbft_limit_id(b->epoch, b->voter) || op->len != sizeof(*m))
		return false;
	b->value = le64_to_cpu(m->value);
	return true;
}

int pbft_voter_op_execute(struct pbft_op *op)
{
	const struct pbft_store *st = op->st;
	struct pbft_voters voters = { 0 };
	struct pbft_ballot b;

	if (!pbft_ballot_of(op, &b, &voters))
		return pbft_vote_refuse(op);
	if (!st->apply->execute_vote)
		return pbft_store_error(op->st, -EOPNOTSUPP, "this program cannot execute a voter's vote");
	return st->apply->execute_vote(op, &b);
}

void pbft_ballot_record(const struct pbft_ballot *b, u64 *epoch, u64 vote[PBFT_N_MAX])
{
	/* Discard votes of an earlier epoch, because their replica ids may have been reassigned. */
	if (*epoch != b->epoch)
		memset(vote, 0, PBFT_N_MAX * sizeof(*vote));
	*epoch = b->epoch;
	vote[b->voter] = b->value;
}
