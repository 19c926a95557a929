/* SPDX-License-Identifier: GPL-2.0 */
/*
 * How much the key-value store may hold. A replica that refuses what others store has
 * another state than they, so all go by one limit: the most that all but f of them
 * allow, as their daemons tell each other. A replica that allows less follows the others,
 * for its database has room beyond its own limit (store.c).
 */
#ifndef PBFTD_ROOM_H
#define PBFTD_ROOM_H

#include "backend.h"
#include "store.h"

struct pbft_room {
	struct pbft_store *st;
	struct pbft_backend *backend;
	u64 allowed[PBFT_N_MAX];	/* bytes; 0: not told. Our own is --map-size */
	u64 slot;		/* of agreed time: the limit changes between two */
	u64 next;		/* when to tell the others again */
	u32 told;		/* percent of the limit that the log has named */
	bool disk_told;		/* ... that the disk is nearly full */
};

/* A new binding: ask the others. */
void pbft_room_bind(struct pbft_room *r, struct pbft_store *st, struct pbft_backend *b);
/* Return false if this is no word about room. */
bool pbft_room_recv(struct pbft_room *r, u32 peer, const void *data, u32 len);
/* A batch of agreed time @time is to be executed. */
void pbft_room_batch(struct pbft_room *r, u64 time);
/* A state was installed. */
void pbft_room_installed(struct pbft_room *r);
/* Tell the others, and the log if room is short. */
void pbft_room_tick(struct pbft_room *r, u64 now);

#endif /* PBFTD_ROOM_H */
