/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Checks that the replicas of a restored cluster have the same origin, that is, were restored from
 * the same snapshot with the same membership (store/origin.h). A restored replica executes no batch
 * until a quorum reports the same origin as its own. Without this check, replicas would give
 * different answers until a state transfer silently replaced the state of some.
 */
#ifndef PBFT_PBFTD_APP_ORIGIN_CHECK_H
#define PBFT_PBFTD_APP_ORIGIN_CHECK_H

#include "pbftd/loop/backend.h"
#include "store/origin.h"

struct pbft_origin_check {
	struct pbft_store *st;
	struct pbft_backend *backend;
	/* No batch may execute until we know that peers restored the same snapshot. */
	bool waits;
	bool passed;
	u64 same, other;	/* peers restored from the same or from another snapshot */
	/* Peers that we have already logged as restored from another snapshot. */
	u64 reported;
	u64 ask_at;
	u64 fail_at;		/* when to exit, if too many peers restored a different snapshot */
};

/*
 * These functions check that a quorum was restored from the same snapshot as we were. They return
 * 0, or -errno with a message in st->err. Batches are dropped until the check passes. The check
 * then sets backend->lost, which makes the daemon attach to the replica again, so that the replica
 * redelivers those batches.
 */
int pbft_origin_check_bind(struct pbft_origin_check *c, struct pbft_store *st,
			   struct pbft_backend *b);
/* Handle a peer's report of which snapshot it was restored from. */
int pbft_origin_check_recv(struct pbft_origin_check *c, u32 peer, const struct pbft_xfer_origin *m,
			   u32 len);
int pbft_origin_check_tick(struct pbft_origin_check *c, u64 now);

static inline u64 pbft_origin_check_deadline(const struct pbft_origin_check *c)
{
	return c->waits ? c->ask_at : U64_MAX;
}

#endif /* PBFT_PBFTD_APP_ORIGIN_CHECK_H */
