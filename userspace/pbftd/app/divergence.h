/* SPDX-License-Identifier: GPL-2.0 */
/*
 * When our state digest differs from that of the other replicas, ask them for the checksums of
 * their recent operations, and log the first operation whose result or writes differ on this
 * replica.
 */
#ifndef PBFT_PBFTD_APP_DIVERGENCE_H
#define PBFT_PBFTD_APP_DIVERGENCE_H

#include "pbftd/loop/backend.h"
#include "store/store.h"

struct pbft_trace {
	struct pbft_store *st;
	struct pbft_backend *backend;
	/* Last batch installed by state transfer; only later ones are compared. */
	u64 installed;
	/*
	 * Batch at which our state digest differs from the peers'. It is 0 unless we are searching
	 * for the operation that caused the difference.
	 */
	u64 until;
	u64 next;		/* when to ask the peers again */
	u32 tries;
	struct pbft_trace_peer {
		/* The next operation to compare is operation @number of batch @seq. */
		u64 seq;
		u32 number;
		bool found;	/* this peer's checksum of that operation differs from ours */
	} peers[PBFT_N_MAX];
};

void pbft_trace_bind(struct pbft_trace *t, struct pbft_store *st, struct pbft_backend *b);
/* Start searching for the operation that made our state after batch @seq differ from the peers'. */
void pbft_trace_start(struct pbft_trace *t, u64 now, u64 seq);
/* Handle a peer's request for the checksums of executed operations, or its reply with them. */
void pbft_trace_recv(struct pbft_trace *t, u32 peer, const struct pbft_xfer_trace *h, u32 len);
void pbft_trace_tick(struct pbft_trace *t, u64 now);
/* Return when pbft_trace_tick() is due next, or U64_MAX if no timer is running. */
u64 pbft_trace_deadline(const struct pbft_trace *t);

#endif /* PBFT_PBFTD_APP_DIVERGENCE_H */
