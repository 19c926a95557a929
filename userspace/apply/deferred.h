/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Stores deferred results. A result is deferred if its request carried several operations, and the
 * result did not fit into the reply. The client then fetches it with a separate request.
 *
 * Each outstanding operation of a client has an index in that client's window. A deferred result
 * stays in the replicated state until the client reuses its operation's index.
 */
#ifndef PBFT_APPLY_DEFERRED_H
#define PBFT_APPLY_DEFERRED_H

#include "service.h"

/*
 * Can we store results for @client that do not fit in the reply to a packed request? They are
 * stored under a reserved session id, which is derived from the client's id. For a few client ids
 * there is no such session id, so those clients may not send packed requests.
 */
bool pbft_can_defer(u32 client);

/* Store the result of @op under @index. Return 0, or -errno with a message in st->err. */
int pbft_deferred_put(const struct pbft_op *op, u32 index);
/* Execute a client's request for a stored result. Return 0, or -errno with a message in st->err. */
int pbft_deferred_get(struct pbft_op *op);
int pbft_deferred_erase(struct pbft_store *st, u32 client);

#endif /* PBFT_APPLY_DEFERRED_H */
