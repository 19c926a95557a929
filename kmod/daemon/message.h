/* SPDX-License-Identifier: GPL-2.0 */
/* The core's outputs for the daemon, called tasks, and their encoding as netlink messages. */
#ifndef PBFT_DAEMON_MESSAGE_H
#define PBFT_DAEMON_MESSAGE_H

#include "instance.h"

struct sk_buff;

struct pbft_task {
	u8 type;		/* enum pbft_out_type */
	u64 to;
	struct pbft_log_head head;
	struct pbft_digest digest;
	struct pbft_batch *batch;	/* holds a reference */
};

/* Is the task a batch, which the daemon must answer with EXECUTED? */
static inline bool pbft_task_executes(const struct pbft_task *task)
{
	return task->type == PBFT_OUT_APPLY || task->type == PBFT_OUT_TENTATIVE;
}

/* A message to the daemon. */
struct pbft_message {
	u8 cmd;
	const struct pbft_task *task;	/* at most one of task, line, read and data is set */
	const struct pbft_line *line;
	const struct pbft_read *read;
	const void *data;		/* a datagram of @len bytes from the daemon of @peer */
	u32 len, peer;
};

struct pbft_message pbft_task_message(const struct pbft_task *task);
/* An upper bound on the encoded size of @m, in bytes. */
size_t pbft_message_size(const struct pbft_message *m);
/*
 * Encode @m for the daemon at @portid into @place, which may be shared memory and so is never read
 * back. Return the message's length.
 */
u32 pbft_message_write(const struct pbft_instance *inst, const struct pbft_message *m,
		       u32 portid, void *place);
/* Write @m into a new skb, for delivery through the socket. Return NULL if out of memory. */
struct sk_buff *pbft_message_skb(const struct pbft_instance *inst, const struct pbft_message *m,
				 u32 portid, gfp_t gfp);

#endif /* PBFT_DAEMON_MESSAGE_H */
