/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Our state is another one than on the other replicas. They tell what their operations have come
 * to, and the log names the first one that came to something else here.
 */
#ifndef PBFT_PBFTD_APP_DIVERGENCE_H
#define PBFT_PBFTD_APP_DIVERGENCE_H

#include "backend.h"
#include "store/store.h"

struct pbft_trace {
	struct pbft_store *st;
	struct pbft_backend *backend;
	u64 installed;		/* the last state that was fetched: all were alike there */
	u64 until;		/* the batch after which the states differ; 0: nobody is asked */
	u64 next;		/* when to ask again */
	u32 tries;
	struct pbft_trace_peer {
		u64 seq;	/* the first operation that is not compared */
		u32 number;
		bool found;	/* ... which differs */
	} peers[PBFT_N_MAX];
};

void pbft_trace_bind(struct pbft_trace *t, struct pbft_store *st, struct pbft_backend *b);
/* The states after batch @seq differ. */
void pbft_trace_start(struct pbft_trace *t, u64 now, u64 seq);
/* Return true if the message was about this. */
bool pbft_trace_recv(struct pbft_trace *t, u32 peer, const void *data, u32 len);
void pbft_trace_tick(struct pbft_trace *t, u64 now);
u64 pbft_trace_deadline(const struct pbft_trace *t);	/* U64_MAX: none */

#endif /* PBFT_PBFTD_APP_DIVERGENCE_H */
