// SPDX-License-Identifier: GPL-2.0
/*
 * Raises the cluster version (see cluster_version.h). Each voter submits an operation that offers
 * the version it supports, and a quorum of such offers activates that version.
 */
#include "cluster_version.h"
#include "core/base/quorum.h"
#include "store/state_record.h"

union record {
	struct pbft_cluster_version is;
	u64 number[sizeof(struct pbft_cluster_version) / sizeof(u64)];
};

bool pbft_store_excludes_earlier_releases(const struct pbft_store *st)
{
	return pbft_service_of(st)->tick || st->summed;
}

int pbft_store_cluster_version(struct pbft_store *st, struct pbft_cluster_version *v)
{
	union record r;
	const int err = pbft_state_get_numbers(st, PBFT_SESSION_CLUSTER_VERSION, 0, sizeof(r),
					       r.number, ARRAY_SIZE(r.number));

	*v = r.is;
	if (pbft_store_excludes_earlier_releases(st))
		v->active = max_t(u64, v->active, 1);
	return err;
}

/*
 * Record the vote @b for a cluster version, and switch to that version if a quorum has voted
 * for it or for a higher one. A quorum has a correct member, so Byzantine voters cannot raise the
 * version by themselves.
 */
int pbft_store_cluster_version_offer(struct pbft_op *op, const struct pbft_ballot *b)
{
	u64 offering = 0;
	union record r;
	const int err = pbft_store_cluster_version(op->st, &r.is);

	if (err)
		return err;
	pbft_ballot_record(b, &r.is.epoch, r.is.offer);
	for (u32 id = 0; id < b->voters->n; id++)
		offering |= (u64)(r.is.offer[id] >= b->value) << id;
	if (pbft_is_quorum(b->voters, offering))
		r.is.active = max(r.is.active, b->value);
	return pbft_state_put_numbers(op->st, PBFT_SESSION_CLUSTER_VERSION, 0, r.number,
				      ARRAY_SIZE(r.number));
}
