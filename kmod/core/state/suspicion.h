/* SPDX-License-Identifier: GPL-2.0 */
/* What a replica holds against a client key. */
#ifndef PBFT_CORE_STATE_SUSPICION_H
#define PBFT_CORE_STATE_SUSPICION_H

#include "core/base/types.h"

/* The replicas that have reported something about a key since time @since. */
struct pbft_reporters {
	u64 who, since;
};

struct pbft_suspicion {
	u64 until;		/* requests of the key need ENDORSEs until then */
	u64 probation_until;	/* the end of the last suspicion that counted as an offence */
	u32 offences;
	struct pbft_reporters nacked;	/* backups that could not authenticate a proposed request */
	struct pbft_reporters refused;	/* backups that we refused, or that lacked a request */
	u32 views_waited;	/* view changes that the key's request timers have caused */
	u64 outlasted;		/* the proposers that those view changes have replaced */
	u64 expired;		/* when the last view change began */
	u64 expired_view;	/* the view that we left then */
	/*
	 * The proposer of that view, as a one-bit mask. Once the key has been served, clear_blame()
	 * in request_queue.c decides whether the timeout was that replica's fault, and clears it.
	 */
	u64 proposer;
};

struct pbft_client;
struct pbft_core;

void pbft_suspect_inherit(struct pbft_core *c, struct pbft_client *cl);
void pbft_suspect_briefly(struct pbft_core *c, struct pbft_client *cl);
void pbft_suspect_disputed(struct pbft_core *c, struct pbft_client *cl, u64 by);
void pbft_suspect_nacked(struct pbft_core *c, u32 client, u32 by);
void pbft_clients_expired(struct pbft_core *c, u64 timeout);

#endif /* PBFT_CORE_STATE_SUSPICION_H */
