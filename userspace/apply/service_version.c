// SPDX-License-Identifier: GPL-2.0
#include <errno.h>
#include <stdio.h>

#include "core/base/quorum.h"
#include "store/state_record.h"
#include "service_version.h"

/*
 * The service's version is stored as record 1 of the reserved session PBFT_SESSION_SERVICE. Record
 * 0 is the service's name.
 */
#define RECORD	1

union record {
	struct pbft_service_version is;
	u64 number[sizeof(struct pbft_service_version) / sizeof(u64)];
};

_Static_assert(sizeof(union record) <= PBFT_STATE_NUMBERS_MAX * sizeof(u64),
	       "the version is stored as one record");

static bool has_versions(const struct pbft_store *st)
{
	return pbft_service_of(st)->has_versions && !st->opts.any_version;
}

int pbft_service_version_load(struct pbft_store *st, struct pbft_service_version *v)
{
	union record r = { 0 };
	int err = 0;

	if (has_versions(st))
		err = pbft_state_get_numbers(st, PBFT_SESSION_SERVICE, RECORD, sizeof(r), r.number,
					     ARRAY_SIZE(r.number));
	*v = r.is;
	return err;
}

static int save(struct pbft_store *st, const struct pbft_service_version *v)
{
	const union record r = { .is = *v };

	return pbft_state_put_numbers(st, PBFT_SESSION_SERVICE, RECORD, r.number,
				      ARRAY_SIZE(r.number));
}

int pbft_service_version_select(struct pbft_store *st)
{
	const struct pbft_service_ops *next = st->opts.next_service;
	struct pbft_service_version v;
	int err;

	if (!has_versions(st))
		return 0;
	err = pbft_service_version_load(st, &v);
	if (err || st->service->version == v.active)
		return err;
	if (next && (next->version == v.active || st->opts.service->version == v.active)) {
		st->service = next->version == v.active ? next : st->opts.service;
		return 0;
	}
	return pbft_store_error(st, -EINVAL, "batch %llu needs version %llu of the service %s, and this daemon has version %u: give the old program to --service, and the new one to --next-service",
				(unsigned long long)st->head.seq + 1,
				(unsigned long long)v.active, st->service->name,
				st->service->version);
}

int pbft_service_version_batch(struct pbft_store *st)
{
	struct pbft_service_version v;
	int err;

	if (!has_versions(st))
		return 0;
	if (st->head.seq || !st->opts.service->version)
		return pbft_service_version_select(st);
	/*
	 * At the log's first batch, record our service's version in the state, unless the state was
	 * restored from a snapshot and has a version already.
	 */
	err = pbft_service_version_load(st, &v);
	if (!err && !v.active) {
		v.active = st->opts.service->version;
		err = save(st, &v);
	}
	return err ?: pbft_service_version_select(st);
}

/*
 * Do the votes suffice to switch to the service version in @offer? A voter that lacks the new
 * version stops at the switch. So either all voters must vote for it, or a quorum must vote for it
 * and also report that the other voters are down. A quorum includes correct voters, so Byzantine
 * ones cannot force a switch.
 */
static bool is_decided(const struct pbft_service_version *v, const struct pbft_voters *voters,
		       u64 offer)
{
	u64 ready = 0, urgent = 0;

	for (u32 id = 0; id < voters->n; id++) {
		ready |= (u64)((v->offer[id] | PBFT_OFFER_QUORUM) == (offer | PBFT_OFFER_QUORUM))
			 << id;
		urgent |= (u64)(v->offer[id] == (offer | PBFT_OFFER_QUORUM)) << id;
	}
	return offer & PBFT_OFFER &&
	       (ready == pbft_all_voters(voters) || pbft_is_quorum(voters, urgent));
}

int pbft_service_version_offer(struct pbft_op *op, const struct pbft_ballot *b)
{
	struct pbft_service_version v;
	int err;

	if (!has_versions(op->st))
		return pbft_vote_refuse(op);
	err = pbft_service_version_load(op->st, &v);
	if (err)
		return err;
	pbft_ballot_record(b, &v.epoch, v.offer);
	if ((u32)b->value == v.active)
		v.offer[b->voter] = 0;
	if (is_decided(&v, b->voters, v.offer[b->voter]))
		v = (struct pbft_service_version){
			.active = (u32)b->value, .since = op->st->head.seq + 1, .epoch = b->epoch,
		};
	return save(op->st, &v);
}
