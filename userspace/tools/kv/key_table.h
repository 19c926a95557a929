/* SPDX-License-Identifier: GPL-2.0 */
/* Counters for each key of a file, in a temporary file, because the keys may not fit in memory. */
#ifndef PBFT_TOOLS_KV_KEY_TABLE_H
#define PBFT_TOOLS_KV_KEY_TABLE_H

#include <linux/types.h>

struct key_entry {
	u8 digest[24];		/* of the key; zero: the slot is free */
	u64 slot;
	u64 records;		/* number of records with this key */
	u64 acked;		/* occurrences in the list of acknowledged keys */
	u64 seen;		/* records that the second pass has read */
	u64 answered;		/* records that have been compared with the cluster's value */
	bool found, matched;	/* whether any comparison found the key, or matched its value */
};

struct key_table {
	int fd;
	u64 slots;
};

/* These return false after reporting the cause. */
bool key_table_open(struct key_table *t, u64 most_keys);
/* The counters of a key that was never stored are zero. */
bool key_table_get(const struct key_table *t, const u8 *key, u32 klen, struct key_entry *e);
/* Store @e before looking up another new key, because both may get the same free slot. */
bool key_table_put(const struct key_table *t, const struct key_entry *e);
void key_table_close(struct key_table *t);

#endif /* PBFT_TOOLS_KV_KEY_TABLE_H */
