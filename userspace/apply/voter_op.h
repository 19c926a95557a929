/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A vote is an operation that a voter's daemon submits under a client id that is reserved for it.
 * pbftd/votes/table.c lists the kinds of vote.
 */
#ifndef PBFT_APPLY_VOTER_OP_H
#define PBFT_APPLY_VOTER_OP_H

#include "service.h"

struct pbft_voter_op {
	char magic[8] __nonstring;	/* the kind of vote */
	__le64 value;
} __packed;

/* A vote that comes from @voter, one of the @voters of the current @epoch. */
struct pbft_ballot {
	const struct pbft_voters *voters;
	u32 epoch, voter;
	u64 value;
};

static inline int pbft_vote_refuse(struct pbft_op *op)
{
	pbft_op_refuse(op, "");
	return 0;
}

bool pbft_apply_is_limit_client(const struct pbft_store *st, u32 client);
/* Read the vote in @op of such a client, or return false. b->voters may point to @voters. */
bool pbft_ballot_of(const struct pbft_op *op, struct pbft_ballot *b, struct pbft_voters *voters);
/* Execute an operation of such a client. Return 0, or -errno with a message in st->err. */
int pbft_voter_op_execute(struct pbft_op *op);
/* Enter @b in @vote[], the voters' last votes, which were cast in *@epoch. */
void pbft_ballot_record(const struct pbft_ballot *b, u64 *epoch, u64 vote[PBFT_N_MAX]);

#endif /* PBFT_APPLY_VOTER_OP_H */
