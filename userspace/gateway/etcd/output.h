/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The messages that a call has yet to send. They are a queue of segments, and a segment may refer
 * to bytes that the outputs of other calls share.
 */
#ifndef PBFT_GATEWAY_ETCD_OUTPUT_H
#define PBFT_GATEWAY_ETCD_OUTPUT_H

#include <linux/list.h>
#include <linux/types.h>

#include "lib/util/buf.h"

struct buffers {
	size_t bytes;		/* of all inputs and outputs; shared bytes count once */
	void *shared;		/* a tree of tsearch(3), with the shared bytes by their names */
};

struct output {
	struct buffers *all;
	struct list_head segments;
	size_t unread;		/* bytes of complete messages */
	u64 moved_at;		/* since when they have waited without progress */
	struct buf next;	/* the caller appends to the current message here */
	struct list_head begun;	/* the earlier segments of the current message */
	bool lost;		/* memory for one of those has been lacking */
};

void output_init(struct output *o, struct buffers *all);
void output_free(struct output *o);

/* If any output has shared bytes of this @name, append them to the message, and return true. */
bool output_add_shared(struct output *o, const struct buf *name);
/* Take over @bytes, append them to the message, and share them under @name while they are unread. */
void output_share(struct output *o, const struct buf *name, struct buf *bytes);
/*
 * Complete the message. Return its first bytes, which may still be changed, and set *@len to its
 * length. If memory was lacking, drop it and return NULL.
 */
u8 *output_end_message(struct output *o, size_t *len);

/* Return the length of the first message, of which nothing may have been taken. */
size_t output_message_len(const struct output *o);
/* Move the first @len unread bytes to @to, or discard them if that is NULL. */
void output_take(struct output *o, u8 *to, size_t len);
/* Return the memory of @o, with an equal part of what it shares. */
size_t output_memory(const struct output *o);

#endif /* PBFT_GATEWAY_ETCD_OUTPUT_H */
