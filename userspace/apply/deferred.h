/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A packed request carries several operations. A result that does not fit into that request's reply
 * is "deferred": it is stored in the state, and the client fetches it separately. The state keeps
 * one such result for each index of a client's window of operations, until the client reuses that
 * index.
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

#endif /* PBFT_APPLY_DEFERRED_H */
