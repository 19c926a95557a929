/* SPDX-License-Identifier: GPL-2.0 */
/* Shared by the store's tests: databases in a temporary directory. */
#ifndef PBFT_TEST_KVSTORE_H
#define PBFT_TEST_KVSTORE_H

#include "apply/apply.h"

#define TEST_CLUSTER	0x1234ull

/* Create the test's temporary directory. Call this before any other function here. */
void test_begin(void);

/* A path in the test's own directory, which is removed at exit. */
const char *test_path(const char *name);

int test_open(struct pbft_store **st, const char *name, u64 cluster, u32 epoch,
	      u32 self, bool check, char *err);
/* Open or create the database @name for replica @self. Abort the test if that fails. */
struct pbft_store *test_store(const char *name, u32 self);

/* A batch of key-value operations, one for each client, that test_batch() generates from a seed. */
struct test_batch {
	struct pbft_store_req reqs[PBFT_BATCH_MAX];
	u8 ops[PBFT_BATCH_MAX][512];
	u32 count;
};

void test_batch(struct test_batch *b, u64 seed, u32 count);

/* Apply batch @seq to @st. Its content depends only on @seq, so all stores get the same batch. */
int test_apply(struct pbft_store *st, u64 seq, struct pbft_store_results *res);

/* Call test_apply() for all batches up to and including @seq, and commit every @group batches. */
void test_fill(struct pbft_store *st, u64 seq, u32 group);

/*
 * Put @size bytes under each of the keys large-@from to large-(@to - 1). The value depends on
 * @version. If that is 0, delete the keys instead.
 */
void test_fill_large(struct pbft_store *st, u32 from, u32 to, u32 size, u8 version);

#endif /* PBFT_TEST_KVSTORE_H */
