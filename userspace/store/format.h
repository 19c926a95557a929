/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The migration from state format 1 to 2, which changes how the state digest is computed. It takes
 * place at the batch that raises the cluster version (apply/cluster_version.h) to 2. Every later
 * digest has format 2, so the format of a checkpoint does not depend on when a replica commits. No
 * record is rewritten.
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
