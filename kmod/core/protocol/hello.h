/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Decides whether to accept a HELLO, the message by which a client announces its address and
 * session. The core's host, such as the kernel module, calls this because it stores the clients'
 * addresses. It passes only a client's newest HELLO on to the core, which answers it.
 */
#ifndef PBFT_CORE_PROTOCOL_HELLO_H
#define PBFT_CORE_PROTOCOL_HELLO_H

#include "core/base/subclient.h"
#include "core/base/types.h"
#include "core/base/wire.h"

/* A client's newest HELLO, to whose source address replies are sent. All zero: none yet. */
struct pbft_hello_state {
	u64 session, seq;
	/* The machine that is using this client id, and when it last sent HELLO. */
	u64 machine, at;
};

enum pbft_hello_verdict {
	/* Update the client's address, and pass the HELLO to the core, which answers it. */
	PBFT_HELLO_IS_NEWEST,
	PBFT_HELLO_IS_LATE,	/* the HELLO was reordered or replayed: ignore it */
	/* The HELLO is from an older session: answer it with pbft_hello_refuse(). */
	PBFT_HELLO_IS_REPLACED,
	PBFT_HELLO_IS_BUSY,	/* another machine uses this client id: refuse the HELLO */
};

/* Classify the authenticated HELLO @m, and record it in @last if it is the newest. */
enum pbft_hello_verdict pbft_hello_check(struct pbft_hello_state *last,
					 const struct pbft_hello *m, u64 now);

/*
 * Build the HELLO-ACK, without its MAC, that refuses @m for the reason @why. The host sends it to
 * the source address of @m, but does not record that address, so nothing else goes there. An
 * attacker who replays @m with a forged source therefore gains no traffic amplification. @newest is
 * the session in the client's struct pbft_hello_state.
 */
void pbft_hello_refuse(struct pbft_hello_ack *out, const struct pbft_wire_id *id,
		       u32 self, const struct pbft_hello *m, enum pbft_hello_verdict why,
		       u64 newest);

#endif /* PBFT_CORE_PROTOCOL_HELLO_H */
