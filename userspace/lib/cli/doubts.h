/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Finds the lines of KEY tab VALUE that can be read in more than one way, because spreadsheets and
 * editors write other data like that. pbft-kv load refuses a file that has any. A dump that has
 * any ends with EXACT_LINE, which says that its bytes are meant.
 */
#ifndef PBFT_LIB_CLI_DOUBTS_H
#define PBFT_LIB_CLI_DOUBTS_H

#include <linux/types.h>

/* A spreadsheet that saves the file again changes the quotation marks, here as in the records. */
#define EXACT_LINE	"# pbft-kv dump: the records above are \"exact\""

/* It starts zeroed. */
struct doubts {
	u64 records;
	u64 bare, first_bare;	/* records without a value: all, and those before any other */
	const char *why;	/* the first doubt, which completes "line N ..." */
	u64 line;
};

void doubts_add(struct doubts *d, u64 line, const u8 *key, u32 klen, const u8 *value, u32 vlen);
/* Call after the last record. Return whether there is a doubt, which is then in @d->why. */
bool doubts_end(struct doubts *d);

#endif /* PBFT_LIB_CLI_DOUBTS_H */
