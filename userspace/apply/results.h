/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Bounds the results that the state keeps for clients, from cluster version 3 on
 * (Documentation/internals/store.rst). The functions return 0, or -errno with st->err.
 */
#ifndef PBFT_APPLY_RESULTS_H
#define PBFT_APPLY_RESULTS_H

#include "store/store.h"

/* A result of up to this many bytes is not counted, and not dropped to make room. */
#define PBFT_RESULT_SMALL	256
#define PBFT_RESULTS_TOTAL_MIN	(16u << 20)
#define PBFT_RESULTS_KEY_MAX	(64u << 20)
#define PBFT_HOLDERS_PER_RECORD	64
#define PBFT_HOLDERS_MAX	(PBFT_CLIENT_WINDOW * PBFT_HOLDERS_PER_RECORD)

/* A session that holds large results: that of a client, or that of its deferred results. */
struct pbft_holder {
	u32 session;		/* 0: this entry is free */
	u32 key;
	u32 bytes;
	u32 minute;		/* when it last stored a large result, by the batches' time */
	u64 key_bytes;		/* the sum over all holders of @key; not stored */
};

/* A copy of the state's table of holders. Changes are written back at the end of each batch. */
struct pbft_holders {
	u32 count, minute;
	u32 steps_owed;		/* until all results have aged out; a local guess, for our votes */
	u64 bytes, bytes_max;
	u64 changed;		/* bitmap of the records to write */
	struct pbft_holder holder[PBFT_HOLDERS_MAX];
};

/* Read the table, because the state is not the one that the last batch has left. */
int pbft_results_load(struct pbft_store *st);
void pbft_results_begin_batch(struct pbft_store *st);
int pbft_results_end_batch(struct pbft_store *st);

/* Store reply @t of @session for the current request, and drop other results to make room. */
int pbft_results_save(struct pbft_store *st, u32 session, u64 t, u8 status, const void *data,
		      u32 len);
/* Replace reply @t of @session with PBFT_DROPPED_TEXT, and add @mark to its status. */
int pbft_results_drop(struct pbft_store *st, u32 session, u64 t, u8 mark);
/* Delete the replies of @client, because it has begun a new session. */
int pbft_results_forget(struct pbft_store *st, u32 client);
/* Replace each result of @session with an empty refusal. */
int pbft_results_erase(struct pbft_store *st, u32 session);

#endif /* PBFT_APPLY_RESULTS_H */
