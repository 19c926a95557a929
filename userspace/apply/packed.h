/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Executes packed requests, which carry several operations each
 * (Documentation/develop/wire-format.rst).
 */
#ifndef PBFT_APPLY_PACKED_H
#define PBFT_APPLY_PACKED_H

#include "execute.h"
#include "core/base/packed.h"

/*
 * Maximum number of operations in a batch, given that each request may carry up to PBFT_PACKED_MAX.
 */
#define PBFT_BATCH_OPS_MAX	(PBFT_BATCH_MAX * PBFT_PACKED_MAX)

/* A request that carries several operations, and how many of them have been executed. */
struct pbft_packed_plan {
	struct pbft_planned *op;
	u32 count;
	/* The slot that op[0] has in the client's window of outstanding operations. */
	u32 first;
	u32 done;		/* number of operations executed so far */
};

/*
 * Return the enum pbft_handler for the three kinds of request that belong to packing: a packed
 * request, a query whether packing is supported, and a request for a result that did not fit into
 * the reply to a packed request. Return PBFT_HANDLER_SERVICE for any other request, or -errno.
 */
int pbft_packed_handler(struct pbft_store *st, const struct pbft_store_req *req);

/*
 * The next two functions execute @whole, a request or a READ that carries several operations. They
 * write the combined result to @out, which holds 2 * PBFT_OP_MAX bytes, and return 0, or -errno
 * with a message in st->err.
 */
int pbft_packed_execute(struct pbft_execution *x, struct pbft_packed_plan *plan,
			struct pbft_op *whole, u8 *out);
/* Call this only if the packed READ in @whole has passed pbft_packed_check(). */
int pbft_packed_read(struct pbft_store *st, struct pbft_op *whole, u8 *out);

#endif /* PBFT_APPLY_PACKED_H */
