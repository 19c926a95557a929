/* SPDX-License-Identifier: GPL-2.0 */
/* Tells a service that its state was restored from a snapshot. */
#ifndef PBFT_STORE_RESTORED_H
#define PBFT_STORE_RESTORED_H

#include "store.h"

/*
 * Set *@id to 0 if the state was never restored, and otherwise to a number that changes with every
 * restore and is part of the replicated state. Return 0, or -errno with st->err.
 */
int pbft_store_restored(struct pbft_store *st, u64 *id);
/* Set it, in the open transaction of a state that is not that of the plain key-value store. */
int pbft_store_set_restored(struct pbft_store *st, u64 id);

#endif /* PBFT_STORE_RESTORED_H */
