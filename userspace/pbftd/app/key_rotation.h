/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which generation of our keys is in use. The database has it on record. A replica that has
 * lost the database begins with generation 0, and others who know a later one do not hear
 * it. But it hears them, and their daemons tell it.
 */
#ifndef PBFT_PBFTD_APP_KEY_ROTATION_H
#define PBFT_PBFTD_APP_KEY_ROTATION_H

#include "backend.h"
#include "store/store.h"

struct pbft_generation {
	struct pbft_store *st;
	struct pbft_backend *b;
	u8 told[PBFT_N_MAX];	/* by each replica: the one of ours that it knows */
};

/* The functions below return 0, or the store's error. */

/* A new binding: the later one of that on record and that in use. */
int pbft_generation_bind(struct pbft_generation *g, struct pbft_store *st,
			 struct pbft_backend *b);
/* To the next one. */
int pbft_generation_rotate(struct pbft_generation *g);
/* Somebody has changed it: it is in use already. *@done: it is on record. */
int pbft_generation_record(struct pbft_generation *g, bool *done);
/* Replica @peer is not heard, for it has used @generation, a later one, before. */
void pbft_generation_tell(struct pbft_generation *g, u32 peer, u8 generation);
/* *@ours: it was a word about generations. */
int pbft_generation_recv(struct pbft_generation *g, u32 peer, const void *data, u32 len,
			 bool *ours);

#endif /* PBFT_PBFTD_APP_KEY_ROTATION_H */
