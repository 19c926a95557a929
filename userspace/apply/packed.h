/* SPDX-License-Identifier: GPL-2.0 */
/* Executes packed operations (Documentation/internals/packing.rst). */
#ifndef PBFT_APPLY_PACKED_H
#define PBFT_APPLY_PACKED_H

#include "execute.h"
#include "core/base/packed.h"

/* The most operations that a batch can have, which it reaches if all requests are packed. */
#define PBFT_BATCH_OPS_MAX	(PBFT_BATCH_MAX * PBFT_PACKED_MAX)

/* The operations of one packed request, and how far they have been executed. */
struct pbft_packed_plan {
	struct pbft_planned *op;
	u32 count;
	u32 first;		/* the first operation's index in the client's window */
	u32 done;		/* number of operations executed so far */
};

/*
 * Return the enum pbft_handler for the three kinds of request that belong to packing: a packed
 * request, a query whether packing is supported, and a request for a result that did not fit into
 * the reply to a packed request. Return PBFT_HANDLER_SERVICE for any other request, or -errno.
 */
int pbft_packed_handler(struct pbft_store *st, const struct pbft_store_req *req);

/*
 * The next two functions execute a packed request or READ, and write the result of @whole to @out,
 * which holds 2 * PBFT_OP_MAX bytes. They return 0, or -errno with a message in st->err.
 */
int pbft_packed_execute(struct pbft_execution *x, struct pbft_packed_plan *plan,
			struct pbft_op *whole, u8 *out);
/* Call this only if the packed READ in @whole has passed pbft_packed_check(). */
int pbft_packed_read(struct pbft_store *st, struct pbft_op *whole, u8 *out);

#endif /* PBFT_APPLY_PACKED_H */
