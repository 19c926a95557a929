// SPDX-License-Identifier: GPL-2.0
/* Decides when a client may accept LOGGED replies, which promise that an operation will execute. */
#include "logged_cert.h"

/*
 * Does reply @w promise that the operation will execute (LOGGED), or report its success? A reply
 * that reports an error does not count. Otherwise Byzantine replicas could combine their LOGGED
 * replies with a correct replica's "out of space" error to make the client believe that the
 * operation succeeds.
 */
static bool is_accepted(const struct pbft_timed_vote *w)
{
	return w->status == PBFT_ST_LOGGED || w->status == PBFT_ST_OK;
}

static u64 final_up_to(const struct pbft_timed_vote *votes, u32 count, u64 seq)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < count; i++)
		if (is_accepted(&votes[i]) && !votes[i].tentative && votes[i].seq <= seq)
			who |= BIT_ULL(votes[i].from);
	return who;
}

static u64 same_position(const struct pbft_timed_vote *votes, u32 count, const struct pbft_timed_vote *w)
{
	u64 who = 0;
	u32 i;

	for (i = 0; i < count; i++)
		if (is_accepted(&votes[i]) && votes[i].view == w->view && votes[i].seq == w->seq)
			who |= BIT_ULL(votes[i].from);
	return who;
}

u64 pbft_accept_logged(const struct pbft_voters *v, bool read_only, const struct pbft_timed_vote *votes,
		       u32 count)
{
	u64 seq = U64_MAX, all = final_up_to(votes, count, U64_MAX);
	u32 i;

	if (read_only ? pbft_is_quorum(v, all) : pbft_has_survivor(v, all)) {
		/*
		 * Return the (f + 1)-th smallest sequence number in the replies. At least one
		 * correct replica has reported that number or a lower one, so the operation
		 * executes in that batch at the latest.
		 */
		for (i = 0; i < count; i++)
			if (votes[i].seq < seq &&
			    pbft_has_honest(v, final_up_to(votes, count, votes[i].seq)))
				seq = votes[i].seq;
		return seq;
	}
	for (i = 0; i < count; i++)
		if (votes[i].tentative && pbft_is_quorum(v, same_position(votes, count, &votes[i])))
			return votes[i].seq;
	return 0;
}
