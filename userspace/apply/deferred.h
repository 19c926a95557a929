/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The results of packed operations that did not fit into their request's result. The state keeps one
 * for each index of a client's window, until the client reuses that index.
 */
#ifndef PBFT_APPLY_DEFERRED_H
#define PBFT_APPLY_DEFERRED_H

#include "service.h"

/* A few client ids map to no reserved session for deferred results, so they cannot pack. */
bool pbft_can_defer(u32 client);

/* These return 0, or -errno with st->err. */
int pbft_deferred_put(const struct pbft_op *op, u32 index);
/* Execute a struct pbft_deferred_op. */
int pbft_deferred_get(struct pbft_op *op);

#endif /* PBFT_APPLY_DEFERRED_H */
