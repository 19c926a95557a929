/* SPDX-License-Identifier: GPL-2.0 */
/* Changes bits in a database file, as a bad disk does. LMDB's own structures are spared. */
#ifndef PBFT_TEST_BITS_H
#define PBFT_TEST_BITS_H

#include "store/store.h"

/* The records among which a bit is drawn. */
struct flip {
	const char *table;
	bool only_keys;
	MDB_val from;		/* if set, only the first @count records from this key on */
	size_t count;
};

/* Open the database in @dir for the functions below, whatever it holds. Return NULL on an error. */
MDB_env *flip_open(const char *dir);
/* Flip the bits @mask of the byte that LMDB has mapped at @p. */
bool flip_mapped(MDB_env *env, const void *p, u8 mask);
/*
 * Flip one bit in the key or the value of a committed record, and print which. random() makes the
 * choices. Return false if there is no such record, or on an error.
 */
bool flip_random_bit(MDB_env *env, const struct flip *where);

#endif /* PBFT_TEST_BITS_H */
