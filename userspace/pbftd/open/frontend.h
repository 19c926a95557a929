/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The frontend serves open (unregistered) clients over TCP. Their requests and results are kept in
 * a table in the replicated state.
 *
 * Two threads share the work under one lock. The TCP listener thread answers the clients' queries
 * from a copy of the table, and queues new requests. The daemon's main thread updates the copy and
 * submits the queued requests (relay.c). While the replica runs, the main thread never blocks on
 * the lock.
 */
#ifndef PBFT_PBFTD_OPEN_FRONTEND_H
#define PBFT_PBFTD_OPEN_FRONTEND_H

#include <pthread.h>

#include "lib/open/encrypted.h"
#include "lib/util/time_budget.h"
#include "apply/open_clients.h"

#define PBFT_FRONTEND_QUEUE		128	/* max. requests waiting to be submitted */
#define PBFT_FRONTEND_SECRETS	1024

struct pbft_frontend_state {
	u32 epoch, self;
	bool encrypt;
	u8 key[32];
	int doorbell;		/* eventfd, signalled when a request is queued */
	bool asked;	/* Some client has sent a query. The first query also signals @doorbell. */
	struct pbft_time_budget share;	/* limits the listener thread's CPU time */

	struct pbft_open_table table;	/* copy of the request table, without tentative batches */
	/* The last batch's timestamp, and the local time at which we saw it. */
	u64 time, time_at;
	u32 installs;		/* st->installs at the last copy, to detect a state transfer */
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

/* Shared by the main thread and the listener threads, so it must outlive the listeners. */
struct pbft_frontend {
	pthread_mutex_t lock;
	struct pbft_frontend_state *state;	/* NULL while open clients are not served */
};

/* Start serving open clients as voter @self of cluster @c. Return 0 or -errno. */
int pbft_frontend_open(struct pbft_frontend *d, const struct pbft_cluster *c, u32 self,
		       const u8 key[32]);
void pbft_frontend_close(struct pbft_frontend *d);
bool pbft_frontend_is_open(struct pbft_frontend *d);
/*
 * Answer an open client's query at @in into *@a. Return the bytes consumed, 0 if the query is
 * incomplete, or -errno if the connection must be closed.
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
 * Update the listener's copy of the open clients' request table from @st; the caller holds the
 * lock. The requests of a tentatively executed batch are left out, because it may be rolled back.
 * Return 1 if any were left out, 0 if not, or -errno with a message in st->err.
 */
int pbft_frontend_copy(struct pbft_frontend_state *h, struct pbft_store *st, u64 now);
/* Return the next queued request that the cluster would still accept, or NULL. Hold the lock. */
const struct pbft_queued *pbft_frontend_next(struct pbft_frontend_state *h, u64 now);

#endif /* PBFT_PBFTD_OPEN_FRONTEND_H */
