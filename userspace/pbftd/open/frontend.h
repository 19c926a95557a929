/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Where open clients ask. The thread of a desk answers them from a copy of the book, and queues
 * their requests. The daemon's own thread keeps the copy up to date and empties the queue (relay.c).
 * It never waits for the lock while it takes part.
 */
#ifndef PBFT_PBFTD_OPEN_FRONTEND_H
#define PBFT_PBFTD_OPEN_FRONTEND_H

#include <pthread.h>

#include "lib/open/wire.h"
#include "lib/util/time_budget.h"
#include "apply/open_clients.h"

#define PBFT_FRONTEND_QUEUE		128	/* requests */
#define PBFT_FRONTEND_SECRETS	1024

struct pbft_frontend_state {
	u32 epoch, self;
	u8 key[32];
	int bell;		/* an eventfd: there is something to relay */
	bool asked;		/* ... or the first question has come */
	struct pbft_share share;	/* of the desk's thread, for answers */

	struct pbft_open_table table;	/* what is final */
	u64 time, time_at;	/* the agreed time was that, then */
	u32 installs;		/* of the store, when it was copied */
	struct pbft_frontend_slot {
		struct pbft_digest id;
		u8 status, *result;
		u32 len;
	} places[PBFT_OPEN_KEPT];

	u32 head, tail;
	u64 taken_at;		/* from the queue, last */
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

/* It outlives the desks. */
struct pbft_frontend {
	pthread_mutex_t lock;
	struct pbft_frontend_state *state;	/* NULL: it is shut */
};

/* Return 0 or -errno. */
int pbft_frontend_open(struct pbft_frontend *d, const struct pbft_cluster *c, u32 self, const u8 key[32]);
void pbft_frontend_close(struct pbft_frontend *d);
bool pbft_frontend_is_open(struct pbft_frontend *d);
/* Return how many bytes of @in are answered by *@a; 0: more must come; -errno: hang up. */
int pbft_frontend_answer(struct pbft_frontend *d, const void *in, size_t len, u64 now, struct pbft_open_answer *a);

/* With the lock. Return 0; 1: the last batch has more, but is not final; or -errno with st->err. */
int pbft_frontend_copy(struct pbft_frontend_state *h, struct pbft_store *st, u64 now);
/* With the lock. Take the next request that still fits out of the queue, or NULL. */
const struct pbft_queued *pbft_frontend_next(struct pbft_frontend_state *h, u64 now);

#endif /* PBFT_PBFTD_OPEN_FRONTEND_H */
