/* SPDX-License-Identifier: GPL-2.0 */
/* The outbox: the queue of the core's outputs, which the host drains with pbft_ready(). */
#ifndef PBFT_CORE_STATE_OUTBOX_H
#define PBFT_CORE_STATE_OUTBOX_H

#include "core/core.h"

int pbft_outbox_init(struct pbft_core *c);	/* 0 or -ENOMEM */
void pbft_outbox_exit(struct pbft_core *c);

/*
 * Append a zeroed output of @type to the outbox. The host holds it back until all journal records
 * so far are durable, unless the caller lowers pbft_out.after. Fill it in before emitting anything
 * else. Return NULL if the outbox is full, or during journal replay, which emits nothing.
 */
struct pbft_out *pbft_emit(struct pbft_core *c, u8 type);
/* Does the outbox have space for an output that may be dropped, such as PBFT_OUT_SEND? */
bool pbft_out_has_space(const struct pbft_core *c);

/* Allocate a message of @len bytes and fill in its header. Return NULL if out of memory. */
struct pbft_buf *pbft_msg(struct pbft_core *c, u8 type, u32 len, u64 view, u64 seq);
/*
 * Send @buf to the replicas in @to, once all journal records so far are durable. All send functions
 * take over the reference on @buf. If @buf is NULL, the message counts as lost.
 *
 * A reply to a client (pbft_send_client()) need not wait that long. It waits for the records on
 * which the last executed batch rests, and for the one that last moved our log window. After a
 * restart, pbft_read_floor_raise() can thus assume that we have not replied for any batch beyond
 * the window that the journal shows.
 */
void pbft_send(struct pbft_core *c, u64 to, u8 auth, struct pbft_buf *buf);
/* The next two functions send as soon as the first @after journal records are durable. */
void pbft_send_after(struct pbft_core *c, u64 after, u64 to, u8 auth, struct pbft_buf *buf);
void pbft_send_client_after(struct pbft_core *c, u64 after, u32 client, struct pbft_buf *buf);

void pbft_event(struct pbft_core *c, u8 code, u64 seq, u32 who);
/* Emit a task that only names a batch, such as PBFT_OUT_UNDO, without waiting for the journal. */
void pbft_emit_task(struct pbft_core *c, u8 type, u64 seq);
void pbft_persist(struct pbft_core *c, u8 code, u64 seq, u64 view,
		  const struct pbft_digest *d, struct pbft_batch *batch,
		  struct pbft_buf *buf);

/* Report that replica @who has sent two contradictory messages. */
void pbft_evidence(struct pbft_core *c, u32 who);
/* Stop the replica after an invariant violation, which takes a bug or more than f faults. */
void pbft_invariant_failed(struct pbft_core *c, const char *what);

#endif /* PBFT_CORE_STATE_OUTBOX_H */
