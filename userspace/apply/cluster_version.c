// SPDX-License-Identifier: GPL-2.0
/*
 * Raises the cluster version (see cluster_version.h). Each voter submits an operation that offers
 * the version it supports, and a quorum of such offers activates that version.
 */
#include "cluster_version.h"
#include "core/base/quorum.h"
#include "recent.h"
#include "store/state_record.h"

union record {
	struct pbft_cluster_version is;
	u64 number[sizeof(struct pbft_cluster_version) / sizeof(u64)];
};

/*
 * Does the store's content prove that every voter supports a cluster version above 0? Yes if the
 * store has a service with leases or uses state format 2, because releases that know only version 0
 * support neither.
 */
static bool excludes_version_0(const struct pbft_store *st)
{
	return pbft_has_rule(0, SUMMED) || pbft_service_of(st)->tick || !st->opts.flat_digest;
}

int pbft_apply_cluster_version(struct pbft_store *st, struct pbft_cluster_version *v)
{
	union record r;
	u32 enabled = 0;
	const int err = pbft_state_get_numbers(st, PBFT_SESSION_CLUSTER_VERSION, 0, sizeof(r),
					       r.number, ARRAY_SIZE(r.number)) ?:
			pbft_store_enabled_version(st, NULL, &enabled);

	*v = r.is;
	/* A restore from a snapshot keeps the enabled version, but not the votes. */
	v->active = max_t(u64, v->active, enabled ?: excludes_version_0(st));
	return err;
}

/*
 * Enable the rules of @version, for which all voters have voted. Wait while the membership changes,
 * because an older machine may have been accepted as a voter before the version became active.
 */
static int enable(struct pbft_store *st, u64 version)
{
	u32 enabled;
	const int err = pbft_store_enabled_version(st, NULL, &enabled);

	if (err || version < PBFT_SINCE_UNANIMOUS || version <= enabled || st->members.next)
		return err;
	if (version > PBFT_CLUSTER_VERSION_MAX)
		return pbft_store_error(st, -EINVAL, "the log enables cluster version %llu, and this release knows up to %u; upgrade this machine",
					(unsigned long long)version, PBFT_CLUSTER_VERSION_MAX);
	/* A read of any key may now have another result, for example instead of MALFORMED. */
	pbft_recent_all_changed(st);
	return pbft_store_enable_version(st, version);
}

/*
 * Record the vote @b for a cluster version, and switch to that version if a quorum has voted
 * for it or for a higher one. A quorum has a correct member, so Byzantine voters cannot raise the
 * version by themselves.
 */
int pbft_apply_cluster_version_offer(struct pbft_op *op, const struct pbft_ballot *b)
{
	u64 offering = 0, least = U64_MAX;
	union record r;
	const int err = pbft_apply_cluster_version(op->st, &r.is);

	if (err)
		return err;
	pbft_ballot_record(b, &r.is.epoch, r.is.offer);
	for (u32 id = 0; id < b->voters->n; id++) {
		offering |= (u64)(r.is.offer[id] >= b->value) << id;
		least = min(least, r.is.offer[id]);
	}
	if (pbft_is_quorum(b->voters, offering))
		r.is.active = max(r.is.active, b->value);
	return pbft_state_put_numbers(op->st, PBFT_SESSION_CLUSTER_VERSION, 0, r.number,
				      ARRAY_SIZE(r.number)) ?: enable(op->st, least);
}
