// SPDX-License-Identifier: GPL-2.0
/* Compares the replies to an unordered read (protocol.rst, "Reads"). */
#include "accept.h"

/*
 * Return the replicas whose result equals that of @v and was valid just after batch v->seq. Equal
 * results alone do not suffice, because they may stem from different points in the log: a value may
 * change and change back between two replies, and another client may see it in between.
 */
static u64 agreeing(const struct accept *a, const struct ballot *b, const struct vote *v)
{
	u64 who = 0;

	for (u32 i = 0; i < a->voters.n; i++) {
		const struct vote *w = &b->votes[i];

		if (w->given && w->status == v->status && pbft_digest_eq(&w->digest, &v->digest) &&
		    w->since <= v->seq && v->seq <= w->seq)
			who |= BIT_ULL(i);
	}
	return who;
}

struct read_tally pbft_ballot_tally(const struct accept *a, const struct ballot *b, u64 asked)
{
	struct read_tally t = { 0 };
	u64 given = 0;
	u32 best = 0;

	for (u32 i = 0; i < a->voters.n; i++) {
		const struct vote *v = &b->votes[i];
		u64 who;

		given |= (u64)v->given << i;
		t.refusing |= (u64)(v->given && v->status == PBFT_ST_ORDER) << i;
		if (!v->given || v->status == PBFT_ST_ORDER)
			continue;
		/* This reply would give the best group once more. */
		if (t.agreeing & BIT_ULL(i) && v->seq == t.best->seq)
			continue;
		/*
		 * Each reply is valid for a range of batches, and we look for the batch at which
		 * the most replies agree. It suffices to try the last batch of each reply, because
		 * an intersection of ranges ends where one of them ends.
		 */
		who = agreeing(a, b, v);
		if (pbft_weight(&a->voters, who) > best) {
			best = pbft_weight(&a->voters, who);
			t.best = v;
			t.agreeing = who;
		}
	}
	t.differing = given & ~t.agreeing & ~t.refusing;
	t.missing = asked & ~given;
	t.agreed = best >= a->voters.quorum;
	return t;
}
