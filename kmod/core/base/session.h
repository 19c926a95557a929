/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Client sessions ensure that each operation executes exactly once, in the client's own order.
 *
 * Pure functions on one client's record. The record belongs to the application
 * state: it is stored, digested and transferred with it, in the transaction
 * that executes the batch. A client numbers its operations 1, 2, 3, ... within
 * a session; a session with a higher number replaces the one before.
 */
#ifndef PBFT_CORE_BASE_SESSION_H
#define PBFT_CORE_BASE_SESSION_H

#include "types.h"
#include "wire.h"

struct pbft_session {
	u64 session;		/* number of the client's current session; 0: none yet */
	u64 next;		/* the operation number t that executes next; 1 in a new session */
};

enum pbft_session_verdict {
	/* Execute the operation, store its result, and call pbft_session_advance(). */
	PBFT_SESSION_EXECUTE,
	/* The operation has already executed, so answer with its stored result. */
	PBFT_SESSION_REPEAT,
	/* The operation or its session is too old to have a result: answer PBFT_ST_STALE. */
	PBFT_SESSION_STALE,
	/* Earlier operations are missing: answer PBFT_ST_OUT_OF_ORDER. */
	PBFT_SESSION_OUT_OF_ORDER,
};

/**
 * pbft_session_check() - what to do with request (@session, @t)
 *
 * A newer session with t = 1 replaces the old one: @s changes, and the caller must drop the results
 * stored for the old session. The caller stores the results of the session's last
 * PBFT_CLIENT_WINDOW operations, result t in slot t % PBFT_CLIENT_WINDOW.
 */
enum pbft_session_verdict pbft_session_check(struct pbft_session *s,
					     u64 session, u64 t);

/* Call this after executing operation s->next. */
static inline void pbft_session_advance(struct pbft_session *s)
{
	s->next++;
}

#endif /* PBFT_CORE_BASE_SESSION_H */
