/* SPDX-License-Identifier: GPL-2.0 */
/*
 * When our state digest differs from that of the other replicas, ask them for the checksums of
 * their recent operations, and log the first operation whose outcome was different here.
 */
#ifndef PBFT_PBFTD_APP_DIVERGENCE_H
#define PBFT_PBFTD_APP_DIVERGENCE_H

#include "backend.h"
#include "store/store.h"

struct pbft_trace {
	struct pbft_store *st;
	struct pbft_backend *backend;
	u64 installed;		/* last state installed by transfer, which cannot differ */
	u64 until;		/* the states differ after this batch; 0: no search is running */
	u64 next;		/* when to ask again */
	u32 tries;
	struct pbft_trace_peer {
		u64 seq;	/* the first operation not yet compared */
		u32 number;
		bool found;	/* that operation differs */
	} peers[PBFT_N_MAX];
};

void pbft_trace_bind(struct pbft_trace *t, struct pbft_store *st, struct pbft_backend *b);
/* Start the search, because the states after batch @seq differ. */
void pbft_trace_start(struct pbft_trace *t, u64 now, u64 seq);
/* Return true if the message was a PBFT_XFER_TRACE. */
bool pbft_trace_recv(struct pbft_trace *t, u32 peer, const void *data, u32 len);
void pbft_trace_tick(struct pbft_trace *t, u64 now);
u64 pbft_trace_deadline(const struct pbft_trace *t);	/* U64_MAX: none */

#endif /* PBFT_PBFTD_APP_DIVERGENCE_H */
