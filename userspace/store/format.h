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

#include "lib/ops/cluster_versions.h"
#include "store.h"

/*
 * Get the cluster version whose rules the state in @view follows, or 0 if it is below
 * PBFT_SINCE_UNANIMOUS. With @view NULL, this is the state that execution sees.
 */
int pbft_store_enabled_version(struct pbft_store *st, const struct pbft_store_view *view,
			       u32 *version);
int pbft_store_enable_version(struct pbft_store *st, u32 version);
/* Remove the version from the front of a state's service @name. Return it, or 0 if there is none. */
u32 pbft_strip_version(MDB_val *name);
/* Durably keep releases that lack cluster version @version from opening the database. */
int pbft_store_exclude_older(struct pbft_store *st, u32 version);
bool pbft_store_excludes_older(struct pbft_store *st, u32 version);

/*
 * Update the formats of state and database in the open transaction if the cluster version requires
 * it. The state must not include a tentatively executed batch.
 */
int pbft_format_update(struct pbft_store *st);
/*
 * Spend about @ns nanoseconds on computing the homomorphic hashes of pages (sums.h), so that the
 * switch to format 2 does not have to read the whole state. Return 1 if all pages of keys have such
 * a hash, or else 0.
 */
int pbft_format_prepare(struct pbft_store *st, u64 ns);

#endif /* PBFT_STORE_FORMAT_H */
