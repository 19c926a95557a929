// SPDX-License-Identifier: GPL-2.0
/*
 * Each voter votes on the store's size limit by an ordered operation. This file counts the votes.
 */
#include "core/base/quorum.h"
#include "limit.h"
#include "store/state_record.h"

union record {
	struct pbft_limit is;
	u64 number[sizeof(struct pbft_limit) / sizeof(u64)];
};

_Static_assert(sizeof(union record) <= PBFT_STATE_NUMBERS_MAX * sizeof(u64), "the limit is stored as one record");

int pbft_apply_limit(struct pbft_store *st, struct pbft_limit *l)
{
	union record r;
	const int err = pbft_state_get_numbers(st, PBFT_SESSION_LIMIT, 0, sizeof(r), r.number,
						ARRAY_SIZE(r.number));

	*l = r.is;
	if (l->lower_at && st->head.seq + 1 >= l->lower_at) {
		l->bytes = l->lower;
		l->lower = 0;
		l->lower_at = 0;
	}
	return err;
}

int pbft_apply_limit_load(struct pbft_store *st)
{
	struct pbft_limit l;
	const int err = pbft_apply_limit(st, &l);

	st->limit = l.bytes ?: st->limit;
	st->apply->limit_replicated = l.bytes;
	st->limit_falls_at = l.lower_at;
	return err;
}

u64 pbft_limit_allowed(const struct pbft_voters *v, const u64 *vote, u64 absent)
{
	u64 most = 0;

	for (u32 i = 0; i < v->n; i++) {
		u64 less = absent;

		for (u32 j = 0; j < v->n; j++)
			less |= (u64)(vote[j] && vote[j] < vote[i]) << j;
		if (!pbft_has_survivor(v, less))
			most = max(most, vote[i]);
	}
	return most;
}

/*
 * Recompute the store's size limit from the votes. Raise it to the size that all but f voters
 * allow. Lower it when more than f voters have voted for less. Either way the new limit lies
 * between the votes of correct voters, so Byzantine voters cannot choose it.
 */
static void tally(struct pbft_limit *l, const struct pbft_voters *v, u64 seq)
{
	const u64 target = l->lower_at ? l->lower : l->bytes;
	u64 absent = 0, least, most, bytes;

	for (u32 i = 0; i < v->n; i++)
		absent |= (u64)!l->vote[i] << i;
	least = pbft_limit_allowed(v, l->vote, absent);
	most = pbft_limit_allowed(v, l->vote, 0);
	if (!least)
		return;
	bytes = target ? min(max(target, least), most) : most;
	if (bytes >= l->bytes) {
		l->bytes = bytes;
		l->lower = 0;
		l->lower_at = 0;
	} else {
		l->lower = bytes;
		l->lower_at = l->lower_at ?: seq + PBFT_LIMIT_DELAY;
	}
}

int pbft_apply_limit_execute(struct pbft_op *op, const struct pbft_ballot *b)
{
	struct pbft_store *st = op->st;
	union record r;
	int err;

	if (!b->value)
		return pbft_vote_refuse(op);
	err = pbft_apply_limit(st, &r.is);
	if (err)
		return err;
	pbft_ballot_record(b, &r.is.epoch, r.is.vote);
	tally(&r.is, b->voters, st->head.seq + 1);
	return pbft_state_put_numbers(st, PBFT_SESSION_LIMIT, 0, r.number, ARRAY_SIZE(r.number));
}
