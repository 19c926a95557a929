/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The frontend for open clients. The listener thread answers their queries from a copy of the
 * request table and queues new requests. The daemon's main thread updates the copy and drains the
 * queue (relay.c). While the replica runs, the main thread never blocks on the lock.
 */
#ifndef PBFT_PBFTD_OPEN_FRONTEND_H
#define PBFT_PBFTD_OPEN_FRONTEND_H

#include <pthread.h>

#include "lib/open/encrypted.h"
#include "lib/util/time_budget.h"
#include "apply/open_clients.h"

#define PBFT_FRONTEND_QUEUE		128	/* requests */
#define PBFT_FRONTEND_SECRETS	1024

struct pbft_frontend_state {
	u32 epoch, self;
	bool encrypt;
	u8 key[32];
	int doorbell;		/* eventfd, signalled when a request is queued */
	bool asked;	/* a query has been received; the first one also signals @doorbell */
	struct pbft_time_budget share;	/* the listener thread's time budget */

	struct pbft_open_table table;	/* committed requests only */
	u64 time, time_at;	/* the last agreed time, and when we saw it */
	u32 installs;		/* the store's @installs at the last copy */
	struct pbft_frontend_slot {
		struct pbft_digest id;
		u8 status, *result;
		u32 len;
	} slots[PBFT_OPEN_KEPT];

	u32 head, tail;
	u64 taken_at;		/* when a request was last dequeued */
	struct pbft_queued {
		struct pbft_digest id;
		u32 len;
		struct pbft_open_request request;
	} queue[PBFT_FRONTEND_QUEUE];

	struct pbft_frontend_secret {
		u8 reply_key[32];
		struct pbft_mac_key key;
	} secrets[PBFT_FRONTEND_SECRETS];
};

/* Must outlive the listeners. */
struct pbft_frontend {
	pthread_mutex_t lock;
	struct pbft_frontend_state *state;	/* NULL: the frontend is closed */
};

/* Return 0 or -errno. */
int pbft_frontend_open(struct pbft_frontend *d, const struct pbft_cluster *c, u32 self,
		       const u8 key[32]);
void pbft_frontend_close(struct pbft_frontend *d);
bool pbft_frontend_is_open(struct pbft_frontend *d);
/*
 * Answer the query at @in in *@a. Return the bytes consumed, 0 if the query is incomplete, or
 * -errno if the connection must be closed.
 */
int pbft_frontend_answer(struct pbft_frontend *d, const void *in, size_t len, u64 now,
			 struct pbft_open_answer *a);
/*
 * Like pbft_frontend_answer(), for an encrypted query. A frontend answers only encrypted queries if
 * its cluster sets Encrypt, and only plain ones otherwise.
 */
int pbft_frontend_answer_encrypted(struct pbft_frontend *d, const void *in, size_t len, u64 now,
				   struct pbft_open_encrypted_answer *out);

/*
 * Update the copy of the request table; the caller holds the lock. Return 0, 1 if a tentative batch
 * has further requests, or -errno with st->err.
 */
int pbft_frontend_copy(struct pbft_frontend_state *h, struct pbft_store *st, u64 now);
/* Dequeue the next request that is still admissible, or return NULL. The caller holds the lock. */
const struct pbft_queued *pbft_frontend_next(struct pbft_frontend_state *h, u64 now);

#endif /* PBFT_PBFTD_OPEN_FRONTEND_H */
