/* SPDX-License-Identifier: GPL-2.0 */
/* Per-client state: pending requests, cached replies, and the queue for proposals. */
#ifndef PBFT_CORE_STATE_CLIENTS_H
#define PBFT_CORE_STATE_CLIENTS_H

#include "batch.h"
#include "core/base/session.h"
#include "core/base/subclient.h"

/* Bytes of responses sent to one node since time @from. */
struct pbft_budget {
	u64 from;
	u64 bytes;
};

struct pbft_pending {
	struct pbft_buf *buf;	/* REQUEST; NULL: this slot is free */
	const struct pbft_request *msg;
	u32 msg_len;
	u64 t;
	u64 arrived;
	u64 relayed;		/* when it was last relayed; 0: never */
	u64 endorsed;		/* when we last endorsed it, if its client is suspected */
	bool authentic;		/* its MAC is valid here; if not, others endorsed it */
	struct pbft_digest digest;
};

/* One replica's latest endorsement for one slot of a client's window. */
struct pbft_endorsement {
	u64 session, t;
	u64 heard;
	struct pbft_digest digest;
};

/* An outstanding query to the application: a READ, or the stored result of an operation. */
struct pbft_pending_read {
	u64 since;		/* when it was asked; 0: this slot is free */
	u64 session, t;
	bool owed;		/* looks up the stored result of an operation; not a READ */
	u8 replier;
	/* a READ that is held until the application has executed batch @floor */
	u32 client;
	u64 floor;
	struct pbft_buf *held;	/* the READ; NULL: not held */
	struct list_head node;	/* on core->held_reads */
};

#define PBFT_READINGS	16	/* slots for each client */

struct pbft_client {
	struct pbft_client *hash_next;
	u32 id;
	struct pbft_client *owner;	/* of a sub-client; a registered client points to itself */
	/*
	 * The session, and its next operation, as far as this core saw them execute; session 0:
	 * none.
	 */
	u64 session, next;
	bool unsure;		/* later operations may have executed without this core seeing it */
	/* the session position after all committed batches: see committed_sessions.c */
	bool committed_known;
	struct pbft_session committed_session;
	/* earlier operations may have executed before, so they get no LOGGED reply */
	struct pbft_session fresh;
	/*
	 * for the last W = PBFT_CLIENT_WINDOW committed operations; number t has slot and bit t % W
	 */
	u64 logged_at[PBFT_CLIENT_WINDOW];	/* its batch; 0: no LOGGED reply was requested */
	u64 sent;		/* bit set: LOGGED has been sent */
	/* pending requests, all of one session; number t has slot t % W */
	u64 pend_session;
	u32 pend_count;
	u64 pend_low;		/* lowest pending request number */
	struct pbft_pending pending[PBFT_CLIENT_WINDOW];
	/* on core->waiting, oldest first, while the client's request timer runs */
	struct list_head wait_node;
	u64 wait_since;
	u64 reminded;		/* when we last relayed its request to the primary as a reminder */
	u64 repeated;		/* when an executed request was last ordered again for a backup */
	struct pbft_budget repeats;	/* rate limit on resent replies: ratelimit.c */
	/* on core->proposable, in round-robin order, while its next request can be proposed */
	struct list_head prop_node;
	u64 prop_session, prop_next;
	u64 prop_seq;		/* last batch that was proposed with a request of this client */
	/* cached replies; number t has slot t % W */
	struct {
		u64 session, t;
		struct pbft_buf *buf;	/* REPLY with its whole result */
	} replies[PBFT_CLIENT_WINDOW];
	/* suspected: not all replicas can authenticate its requests. See client_auth.c. */
	bool suspected;
	u64 nacked_by;		/* replicas that sent a NACK that names it */
	u64 nacked_since;	/* start of the period in which those NACKs count */
	u32 views_waited;		/* views that ended while its request waited */
	u64 expired;		/* when the last of those views ended */
	u64 expired_view;	/* the number of that view */
	u64 suspect;		/* that view's proposer, as a set; 0 once the client is served */
	u32 key_offences;	/* owners only: how often a user of this key became suspected */
	u32 offences;		/* owner->key_offences when this client was last suspected */
	u32 probation;		/* operations for which it stays suspected; doubles each time */
	u32 probation_left;
	struct pbft_endorsement **endorsements;	/* endorsements by replica i: [i][t % W], or NULL */
	struct pbft_pending_read *readings;	/* allocated on first use */
};

/* ---- clients.c: the table ------------------------------------------------- */

struct pbft_client *pbft_client_find(const struct pbft_core *c, u32 id);
/* Like pbft_client_find(), but create a sub-client of a registered client on first use. */
struct pbft_client *pbft_client_get(struct pbft_core *c, u32 id);
struct pbft_pending *pbft_pending_find(struct pbft_client *cl, u64 session, u64 t);
void pbft_pending_remove(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending *p);
/* Drop all pending requests of the client, and accept those of @session from now on. */
void pbft_client_switch(struct pbft_core *c, struct pbft_client *cl, u64 session);
/* The client has begun @session, so drop its pending requests of older sessions. */
void pbft_client_renewed(struct pbft_core *c, struct pbft_client *cl, u64 session);
/* Free the endorsements of the client's requests. */
void pbft_endorsements_free(const struct pbft_core *c, struct pbft_client *cl);
/*
 * Complete @b from the pending requests: supply those that it lacks, and mark as authentic those
 * that arrived separately.
 */
void pbft_batch_fill(struct pbft_core *c, struct pbft_batch *b);

/* Take @r off the list of held READs, if it is on it. */
void pbft_read_unhold(struct pbft_core *c, struct pbft_pending_read *r);

/* The REPLY to this request, if we still have it. */
const struct pbft_buf *pbft_reply_kept(const struct pbft_client *cl, u64 session, u64 t);
void pbft_reply_keep(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it,
		     struct pbft_buf *reply);
void pbft_replies_drop(struct pbft_core *c);	/* of all clients */

/* ---- endorsements.c ------------------------------------------------------- */

/* Record that replica @by could authenticate this request of a suspected client. */
void pbft_endorse_request(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t,
			  const struct pbft_digest *d, u32 by);
/* Expire all endorsements and NACKs of replica @by. */
void pbft_endorse_end(struct pbft_core *c, u32 by);
/* Is the client suspected, and have f + 1 replicas endorsed this request? */
bool pbft_endorsed(struct pbft_core *c, const struct pbft_request *msg);
/* May request @p be proposed, and must the primary order it? Always, unless @cl is suspected. */
bool pbft_pending_eligible(struct pbft_core *c, struct pbft_client *cl,
			   const struct pbft_pending *p);
/*
 * Have f + 1 replicas reported that they could authenticate this request? That substitutes for a
 * valid MAC here.
 */
bool pbft_item_endorsed(struct pbft_core *c, const struct pbft_batch_item *it,
			const struct pbft_digest *d);
/* May this client's request timer cause a view change? */
bool pbft_client_may_blame(const struct pbft_core *c, const struct pbft_client *cl);
/* Count an operation of a suspected client. It is trusted again after cl->probation of them. */
void pbft_probation_advance(struct pbft_core *c, struct pbft_client *cl);
void pbft_request_digest_of(struct pbft_digest *d, const struct pbft_request *msg);

/* ---- request_queue.c: requests that the primary must order ---------------- */

struct pbft_pending *pbft_client_owed(struct pbft_core *c, struct pbft_client *cl);
void pbft_client_wait(struct pbft_core *c, struct pbft_client *cl);
/* The client has had an operation ordered or executed for the first time. */
void pbft_client_served(struct pbft_core *c, struct pbft_client *cl);
/* Restart the timers that run only while an application is bound. */
void pbft_timers_bound(struct pbft_core *c);
void pbft_client_proposable(struct pbft_core *c, struct pbft_client *cl);
void pbft_clients_proposed(struct pbft_core *c, const struct pbft_batch *b, u64 seq);
void pbft_clients_new_view(struct pbft_core *c);
void pbft_clients_take_over(struct pbft_core *c);
void pbft_clients_reset(struct pbft_core *c);
void pbft_clients_rescan(struct pbft_core *c);

/* ---- committed_sessions.c: the committed-session table -------------------- */

void pbft_committed_advance(struct pbft_core *c, const struct pbft_batch *batch);
void pbft_committed_learn(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t, u64 seq);
void pbft_committed_reset(struct pbft_core *c);
/* The committed batch that contains this operation, if it asks for a LOGGED reply; else 0. */
u64 pbft_committed_batch_of(const struct pbft_client *cl, u64 session, u64 t);

/* Is operation @t of @session later than all of the client's operations known as committed? */
static inline bool pbft_committed_behind(const struct pbft_client *cl, u64 session, u64 t)
{
	return !cl->committed_known || session > cl->committed_session.session ||
	       (session == cl->committed_session.session && t >= cl->committed_session.next);
}

/* The number of the client's next operation in @session, or 0 if we do not know it. */
static inline u64 pbft_committed_next(const struct pbft_client *cl, u64 session)
{
	u64 next = cl->session == session ? cl->next : 0;

	if (cl->committed_known && cl->committed_session.session == session)
		next = max(next, cl->committed_session.next);
	return next;
}

#endif /* PBFT_CORE_STATE_CLIENTS_H */
