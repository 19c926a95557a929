/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Tracks the generation of our session keys, which the database stores durably. A replica that has
 * lost its database restarts at generation 0, and peers that know a later generation drop its
 * messages. It still receives theirs, so their daemons can send it the generation to use.
 */
#ifndef PBFT_PBFTD_APP_KEY_ROTATION_H
#define PBFT_PBFTD_APP_KEY_ROTATION_H

#include "backend.h"
#include "store/store.h"

struct pbft_generation {
	struct pbft_store *st;
	struct pbft_backend *b;
	u8 reported[PBFT_N_MAX];	/* our generation, as each peer reports it */
};

/* The functions below return 0, or the store's error. */

/* After a new binding, use the later of the stored generation and the one in use. */
int pbft_generation_bind(struct pbft_generation *g, struct pbft_store *st,
			 struct pbft_backend *b);
/* Advance our session keys to the next generation. */
int pbft_generation_rotate(struct pbft_generation *g);
/* Store the key generation after an administrator has changed it. *@done is set once stored. */
int pbft_generation_record(struct pbft_generation *g, bool *done);
/* Notify @peer that its messages are dropped because it has used the later @generation before. */
void pbft_generation_notify(struct pbft_generation *g, u32 peer, u8 generation);
/* Handle a peer's pbft_generation_notify(). *@ours is set if the message is a PBFT_XFER_KEYS. */
int pbft_generation_recv(struct pbft_generation *g, u32 peer, const void *data, u32 len,
			 bool *ours);

#endif /* PBFT_PBFTD_APP_KEY_ROTATION_H */
