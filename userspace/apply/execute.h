/* SPDX-License-Identifier: GPL-2.0 */
/* Executes one operation. The functions return 0, or -errno with a message in st->err. */
#ifndef PBFT_APPLY_EXECUTE_H
#define PBFT_APPLY_EXECUTE_H

#include "service.h"

/* The component that handles an operation, or the reason why it is refused. */
enum pbft_handler {
	PBFT_HANDLER_SERVICE,
	PBFT_HANDLER_MEMBERS,
	PBFT_HANDLER_VOTE,
	PBFT_HANDLER_FOLLOW,
	PBFT_HANDLER_PACKED,
	PBFT_HANDLER_PACKING_QUERY,
	PBFT_HANDLER_DEFERRED,
	PBFT_HANDLER_SKIPPED,
	PBFT_HANDLER_REVOKED,
	PBFT_HANDLER_FORGED,
	PBFT_HANDLER_BUSY,
	PBFT_HANDLER_NONE,
};

/* An operation of a batch, and how it is handled. */
struct pbft_planned {
	struct pbft_store_req req;
	const u8 *open_key;	/* the public key of an unregistered client; else NULL */
	const struct pbft_role *role;
	enum pbft_handler handler;
	u32 number;		/* position among the batch's operations, counted from 1 */
};

/* The batch that is being executed. */
struct pbft_execution {
	struct pbft_store *st;
	const struct pbft_log_head *head;
	/* Pass the service one operation at a time, to find out at which one it fails. */
	bool single_step;
	u32 number;		/* number of the operation that was started last */
	/*
	 * How many more bytes the operations of packed requests (requests that carry several
	 * operations) may add to the state in this batch. The quota keeps a batch with packed
	 * requests from growing the state more than a full batch of ordinary requests could.
	 */
	u64 packed_quota;
};

/* Execute @op and write its result to @out, which holds PBFT_OP_MAX bytes. */
int pbft_execute(struct pbft_store *st, struct pbft_op *op, enum pbft_handler handler, u8 *out);
/* Like pbft_execute(), for the operation @p of a batch. This initializes @op. */
int pbft_execute_planned(struct pbft_execution *x, const struct pbft_planned *p, struct pbft_op *op,
			 u8 *out);

/*
 * skip.c: must operation @number of batch @seq be refused, because it would crash the
 * service? Return 1, 0 or -errno.
 */
int pbft_apply_skips(struct pbft_store *st, u64 seq, u32 number);

/*
 * These functions are in membership.c. pbft_apply_members_batch() updates the membership
 * before each batch. pbft_apply_is_members_op() returns 1 if @op is a membership operation, 0 if
 * not, or -errno. pbft_apply_members_execute() executes a membership operation.
 */
int pbft_apply_members_batch(struct pbft_store *st, const struct pbft_log_head *head);
int pbft_apply_is_members_op(struct pbft_store *st, const void *op, u32 len);
int pbft_apply_members_execute(struct pbft_op *op);
/* Write st->members to the state, if it has changed. */
int pbft_apply_members_save(struct pbft_store *st);

/*
 * Execute a read-only request (batch.c). Return 1 with the result in @res, 0 if the request
 * gets no answer, or -errno. The result has been unchanged since batch *@since.
 */
int pbft_apply_execute_read(struct pbft_store *st, const struct pbft_read *read,
			    struct pbft_store_results *res, u64 *since);

#endif /* PBFT_APPLY_EXECUTE_H */
