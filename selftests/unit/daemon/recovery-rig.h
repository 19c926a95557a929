/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A replica under recovery, on a mock network. It is peer 0 and has the store @me, in which a test
 * flips bits. Peers 1 to 3 serve the same state intact, from the store @src.
 */
#ifndef PBFT_SELFTESTS_UNIT_DAEMON_RECOVERY_RIG_H
#define PBFT_SELFTESTS_UNIT_DAEMON_RECOVERY_RIG_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../kvstore.h"
#include "pbftd/app/recovery.h"
#include "store/verify/scrub.h"
#include "../tap.h"

#define MS	1000000ull
#define SEQ	40

#define bail(...) do { \
	printf("Bail out! "); \
	printf(__VA_ARGS__); \
	printf("\n"); \
	exit(1); \
} while (0)

struct peer {
	u32 id;
	struct pbft_xfer *x;
};

extern struct peer peers[4];
extern struct pbft_store *me, *src;
extern struct pbft_recovery *rec;
extern u64 now, stable, rotations;
extern u64 silent, byzantine;	/* bitmaps of the peers that send nothing, or false data */

const struct pbft_recovery_report *report(void);
void checkpoint(void);
const char *name_of(const char *whose);
/* Create two stores with the same state and a certified snapshot of it. */
void begin(const char *name);
/*
 * Like begin(), but then advance the state and reopen our store, so that its snapshot has to be
 * rebuilt from the undo log.
 */
void begin_anew(const char *name);
void run_while(u64 limit);
bool run(void);
bool ended_with(u32 damaged, u32 repaired);
bool states_equal(void);
/* Flip the lowest bit of the byte that LMDB has mapped at @p, by writing to the database file. */
void flip(const void *p);
/*
 * Find an entry of table @dbi in the newest snapshot. Consider only entries whose value is longer
 * than @more bytes, and skip the first @skip of those.
 */
void entry(MDB_dbi dbi, u32 skip, u32 more, MDB_val *k, MDB_val *v);
/* Flip byte @at of the value of an entry of @dbi, counting from the end if it is negative. */
void flip_value(MDB_dbi dbi, u32 skip, int at);
void flip_key(MDB_dbi dbi, u32 skip);
u64 last_txn(void);

#endif /* PBFT_SELFTESTS_UNIT_DAEMON_RECOVERY_RIG_H */
