/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Migrates the store from state format 1 to 2. The formats differ in how the state digest is
 * computed (tree/merkle.h), so no record has to be rewritten.
 *
 * The cluster version is a replicated number that enables new features (apply/cluster_version.h).
 * Every replica switches formats at the batch that raises this number to 2. All replicas thus use
 * the same format for a given checkpoint, regardless of when they commit to disk.
 *
 * On failure, the functions return -errno with a message in st->err.
 */
#ifndef PBFT_STORE_FORMAT_H
#define PBFT_STORE_FORMAT_H

#include "store.h"

#define PBFT_VERSION_SUMMED	2	/* the cluster version from which the state has format 2 */

/*
 * Switch to state format 2 in the open transaction if the cluster version requires it. The state
 * must not include a tentatively executed batch.
 */
int pbft_format_update(struct pbft_store *st);
/*
 * Spend about @ns nanoseconds on computing the homomorphic hashes of pages (sums.h), so that the
 * switch to format 2 does not have to read the whole state. Return 1 if all pages of keys have such
 * a hash, or else 0.
 */
int pbft_format_prepare(struct pbft_store *st, u64 ns);

#endif /* PBFT_STORE_FORMAT_H */
