// SPDX-License-Identifier: GPL-2.0
/*
 * Each voter votes on the store's size limit by an ordered operation. This file counts the votes.
 */
#include "cluster_version.h"
#include "core/base/quorum.h"
#include "limit.h"
#include "store/state_record.h"
#include "version.h"

union record {
	struct pbft_limit is;
	u64 number[sizeof(struct pbft_limit) / sizeof(u64)];
};

_Static_assert(sizeof(union record) <= PBFT_STATE_NUMBERS_MAX * sizeof(u64), "the limit is stored as one record");

static u32 epoch_of(const struct pbft_store *st)
{
	return st->members.now ? st->members.now->cfg.epoch : st->opts.epoch;
}

int pbft_store_limit(struct pbft_store *st, struct pbft_limit *l)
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

int pbft_store_limit_load(struct pbft_store *st)
{
	struct pbft_limit l;
	const int err = pbft_store_limit(st, &l);

	st->limit = l.bytes ?: st->limit;
	st->limit_replicated = l.bytes;
	st->limit_falls_at = l.lower_at;
	return err;
}

/*
 * Is @client one of the ids under which voters submit their votes on the size limit? A cluster of
 * an earlier release may have registered an ordinary client under such an id. That client keeps the
 * id, and its operations are not treated as votes.
 */
bool pbft_store_is_limit_client(const struct pbft_store *st, u32 client)
{
	if (!pbft_is_limit_id(client))
		return false;
	return st->members.now ? !pbft_cluster_client(st->members.now, client) :
				 !st->opts.uses_limit_ids;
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

int pbft_store_limit_execute(struct pbft_op *op)
{
	struct pbft_store *st = op->st;
	const struct pbft_voters *v = st->members.now ? PBFT_VOTERS(&st->members.now->cfg) :
							st->opts.voters;
	const u32 epoch = epoch_of(st), voter = op->client % PBFT_N_MAX;
	const struct pbft_limit_vote *vote = op->data;
	const bool is_voter = v && voter < v->n && op->client == pbft_limit_id(epoch, voter);
	const struct pbft_tick_op *tick = op->data;
	union record r;
	int err;

	if (is_voter && pbft_service_of(st)->tick && op->len == sizeof(*tick) &&
	    !memcmp(tick->magic, PBFT_TICK_MAGIC, sizeof(tick->magic)))
		return st->service->tick(op, &(struct pbft_tick){ v, epoch, voter,
								  le64_to_cpu(tick->time) });
	if (is_voter && pbft_is_version_offer(op))
		return pbft_store_version_offer(op, v, epoch, voter);
	if (is_voter && pbft_is_cluster_version_offer(op))
		return pbft_store_cluster_version_offer(op, v, epoch, voter);
	if (!is_voter || op->len != sizeof(*vote) || !vote->bytes ||
	    memcmp(vote->magic, PBFT_LIMIT_MAGIC, sizeof(vote->magic))) {
		pbft_op_refuse(op, "");
		return 0;
	}
	err = pbft_store_limit(st, &r.is);
	if (err)
		return err;
	/* Discard votes of an earlier epoch, because their replica ids may have been reassigned. */
	if (r.is.epoch != epoch)
		memset(r.is.vote, 0, sizeof(r.is.vote));
	r.is.epoch = epoch;
	r.is.vote[voter] = le64_to_cpu(vote->bytes);
	tally(&r.is, v, st->head.seq + 1);
	return pbft_state_put_numbers(st, PBFT_SESSION_LIMIT, 0, r.number, ARRAY_SIZE(r.number));
}
