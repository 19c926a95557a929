/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A log must be executed on the state on which it has begun. So a replica at batch 0 executes
 * nothing until a quorum reports the same origin as its own (store/origin.h). Without this check,
 * replicas would give different answers until a state transfer silently replaced the state of some.
 *
 * If the peers' log has begun otherwise, for example by the rules of an earlier cluster version, an
 * empty replica fetches a state. So does one whose restore an earlier release has done for the
 * peers. One that was restored differently, or has another founding file, exits.
 */
#ifndef PBFT_PBFTD_APP_ORIGIN_CHECK_H
#define PBFT_PBFTD_APP_ORIGIN_CHECK_H

#include "pbftd/loop/backend.h"
#include "store/origin.h"

struct pbft_origin_check {
	struct pbft_store *st;
	struct pbft_backend *backend;
	/* No batch may execute until we know that the peers have the same origin. */
	bool waits;
	bool decided;
	u64 same, other;	/* peers with the same or another origin */
	u64 fetchable;		/* those of @other whose state may replace ours */
	/* Peers that we have already logged as restored from another snapshot. */
	u64 reported;
	u64 ask_at;
	u64 fail_at;		/* when to exit, if too many peers restored a different snapshot */
};

/*
 * These functions return 0, or -errno with a message in st->err. Batches wait in the queue of
 * call_queue.c until the check is decided.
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
