/* SPDX-License-Identifier: GPL-2.0 */
/* The outbox: how the core says what it wants done. Its other end is pbft_ready(). */
#ifndef PBFT_CORE_STATE_OUTBOX_H
#define PBFT_CORE_STATE_OUTBOX_H

#include "core/core.h"

int pbft_outbox_init(struct pbft_core *c);	/* 0 or -ENOMEM */
void pbft_outbox_exit(struct pbft_core *c);

/*
 * A place in the outbox, all zero but for its type, and after: it waits for all that has been
 * persisted so far. Who promises less may say so. Fill it in before anything else is emitted.
 * NULL: there is no room, or nobody wants it.
 */
struct pbft_out *pbft_emit(struct pbft_core *c, u8 type);
bool pbft_out_roomy(const struct pbft_core *c);	/* for what may be lost */

/* A message of ours with its header, @len bytes. NULL: memory is short. */
struct pbft_buf *pbft_msg(struct pbft_core *c, u8 type, u32 len, u64 view, u64 seq);
/*
 * Both take over the reference on @buf. NULL counts as a message that was lost. What a client is
 * told has passed the journal with its batch. It waits only for the window: see read.c.
 */
void pbft_send(struct pbft_core *c, u64 to, u8 auth, struct pbft_buf *buf);
/* As soon as the first @after PERSISTs are durable. */
void pbft_send_after(struct pbft_core *c, u64 after, u64 to, u8 auth, struct pbft_buf *buf);
void pbft_send_client_after(struct pbft_core *c, u64 after, u32 client, struct pbft_buf *buf);

static inline void pbft_send_client(struct pbft_core *c, u32 client, struct pbft_buf *buf)
{
	pbft_send_client_after(c, 0, client, buf);
}

void pbft_event(struct pbft_core *c, u8 code, u64 seq, u32 who);
void pbft_ask(struct pbft_core *c, u8 type, u64 seq);	/* SNAPSHOT, DISCARD, UNDO */
void pbft_persist(struct pbft_core *c, u8 code, u64 seq, u64 view,
		  const struct pbft_digest *d, struct pbft_batch *batch,
		  struct pbft_buf *buf);

/* Replica @who has said two things that contradict each other. */
void pbft_evidence(struct pbft_core *c, u32 who);
/* This cannot happen with at most f faulty replicas, or it is a bug: never go on. */
void pbft_violated(struct pbft_core *c, const char *what);

#endif /* PBFT_CORE_STATE_OUTBOX_H */
