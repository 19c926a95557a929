/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Iterates over the current keys in key order, by merging the write-back cache with LMDB's table.
 * The caller must not write during a scan. Keys and values are valid until the next write.
 */
#ifndef PBFT_STORE_SCAN_H
#define PBFT_STORE_SCAN_H

#include "store.h"

struct pbft_scan {
	struct pbft_store *st;
	MDB_cursor *cur;
	int rc;			/* result of the cursor's last move */
	MDB_val key, val;	/* the LMDB record at the cursor */
	struct pbft_cached *cached;	/* the next cached key, or NULL */
	bool backwards;
	MDB_val prefix;		/* may be set after the start: the scan ends at a key without it */
};

/*
 * Start at the first key >= @from or, if @backwards, at the last key < @from. Return 0, or -errno
 * with st->err.
 */
int pbft_scan_start(struct pbft_store *st, struct pbft_scan *s, const MDB_val *from,
		    bool backwards);
/* Return 1 with a key and its value, 0 at the end, or -errno with st->err. */
int pbft_scan_next(struct pbft_scan *s, MDB_val *key, MDB_val *val);
void pbft_scan_end(struct pbft_scan *s);

#endif /* PBFT_STORE_SCAN_H */
