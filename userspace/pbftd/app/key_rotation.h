/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Tracks the generation of our session keys, a number that grows with each key rotation. The
 * generation is stored in the database, so a replica that has lost its database restarts at
 * generation 0. Peers that have seen a later generation then drop that replica's messages. The
 * replica still accepts the peers' messages, so their daemons can send it the generation to use.
 */
#ifndef PBFT_PBFTD_APP_KEY_ROTATION_H
#define PBFT_PBFTD_APP_KEY_ROTATION_H

#include "pbftd/loop/backend.h"
#include "store/store.h"

struct pbft_generation {
	struct pbft_store *st;
	struct pbft_backend *b;
	u8 reported[PBFT_N_MAX];	/* our key generation according to each peer */
};

/* The int functions below return 0, or -errno with a message in st->err. */

/*
 * Call after the daemon has attached to its replica. This selects the later of two generations of
 * our session keys: the one in the database, and the one that the replica is using.
 */
int pbft_generation_bind(struct pbft_generation *g, struct pbft_store *st,
			 struct pbft_backend *b);
/* Advance our session keys to the next generation. */
int pbft_generation_rotate(struct pbft_generation *g);
/*
 * Store the replica's current key generation, after an administrator has changed it. If the
 * generation cannot be read now, *@done is false and the caller must retry.
 */
int pbft_generation_record(struct pbft_generation *g, bool *done);
/*
 * Tell @peer that we drop its messages because its keys are outdated: we have already seen it use
 * the later key @generation.
 */
void pbft_generation_notify(struct pbft_generation *g, u32 peer, u8 generation);
/* Handle a peer's report of the key generation that we should use. */
int pbft_generation_recv(struct pbft_generation *g, u32 peer, const struct pbft_xfer_keys *h);

#endif /* PBFT_PBFTD_APP_KEY_ROTATION_H */
