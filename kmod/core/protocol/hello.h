/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Classifies HELLO messages for the hosts, which keep the clients' addresses. The core answers only
 * the newest HELLO of a client.
 */
#ifndef PBFT_CORE_PROTOCOL_HELLO_H
#define PBFT_CORE_PROTOCOL_HELLO_H

#include "core/base/types.h"
#include "core/base/wire.h"

/* A client's newest HELLO: replies go where it came from. All 0: none yet. */
struct pbft_greeting {
	u64 session, seq;
};

enum pbft_greeting_verdict {
	PBFT_GREETING_NEWEST,	/* @last has changed, so may the address; the core answers */
	PBFT_GREETING_LATE,	/* reordered or replayed: ignore it */
	PBFT_GREETING_REPLACED,	/* of an older session: answer by pbft_greeting_refuse() */
};

/* What to do with an authentic HELLO. */
enum pbft_greeting_verdict pbft_greeting_check(struct pbft_greeting *last,
					       const struct pbft_hello *m);

/*
 * Build the HELLO-ACK, without its MAC, that informs an older session that a newer one has replaced
 * it. This is the only message that is sent to the source address of @m. An attacker who replays @m
 * gets no more bytes back than it sends, and only a statement that stays true.
 */
void pbft_greeting_refuse(struct pbft_hello_ack *out, const struct pbft_wire_id *id,
			  u32 self, const struct pbft_hello *m);

#endif /* PBFT_CORE_PROTOCOL_HELLO_H */
