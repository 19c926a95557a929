/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The counters that pbft-kv verify keeps for each key of its input. They are stored in a temporary
 * file, because the keys may not fit in memory.
 */
#ifndef PBFT_TOOLS_KV_KEY_TABLE_H
#define PBFT_TOOLS_KV_KEY_TABLE_H

#include <linux/types.h>

struct key_entry {
	u8 digest[24];		/* truncated hash of the key; zero: the slot is free */
	u64 slot;
	u64 records;		/* number of records with this key */
	u64 acked;		/* how often this key occurs in the --acked file */
	/* Records with this key that the second pass over the input has read. */
	u64 seen;
	u64 answered;		/* records that have been compared with the cluster's value */
	/*
	 * @found: the cluster has this key. @matched: the cluster's value equals that of an input
	 * record.
	 */
	bool found, matched;
};

struct key_table {
	int fd;
	u64 slots;
};

/* On failure, these functions print the cause and return false. */
bool key_table_open(struct key_table *t, u64 most_keys);
/* Read the counters of @key into @e. They are zero for a key that was never stored. */
bool key_table_get(const struct key_table *t, const u8 *key, u32 klen, struct key_entry *e);
/*
 * Store @e. Store a new key's entry before calling key_table_get() for another key, because both
 * calls may return the same free slot.
 */
bool key_table_put(const struct key_table *t, const struct key_entry *e);
void key_table_close(struct key_table *t);

#endif /* PBFT_TOOLS_KV_KEY_TABLE_H */
