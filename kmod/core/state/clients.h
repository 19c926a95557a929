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
	u64 relayed;		/* when we last forwarded it to other replicas; 0: never */
	u64 endorsed;		/* when we last sent an ENDORSE for it: see client_auth.c */
	bool authentic;		/* its MAC is valid here; if not, f + 1 peers attested it */
	struct pbft_digest digest;
};

/*
 * The latest ENDORSE (a report that a request's MAC is valid) from one replica, for one slot of a
 * client's window.
 */
struct pbft_endorsement {
	u64 session, t;
	u64 heard;
	struct pbft_digest digest;
};

/* An outstanding query to the application: a READ, or the stored result of an operation. */
struct pbft_pending_read {
	u64 since;		/* when we received or began this query; 0: this slot is free */
	u64 session, t;
	bool owed;		/* not a READ: a lookup of the stored result of operation @t */
	u8 replier;
	/* The remaining fields are for a READ that waits until batch @floor has been executed. */
	u32 client;
	u64 floor;
	struct pbft_buf *held;	/* the waiting READ message; NULL: it does not wait */
	struct list_head node;	/* on core->held_reads */
};

#define PBFT_READINGS	16	/* most outstanding reads for each client */

struct pbft_client {
	struct pbft_client *hash_next;
	u32 id;
	/*
	 * The registered client whose key this one uses (subclient.h). A registered client points
	 * to itself.
	 */
	struct pbft_client *owner;
	/*
	 * The client's session and its next operation number, according to the results that the
	 * application has reported to this core. Session 0: none yet.
	 */
	u64 session, next;
	bool unsure;		/* later operations may have executed without this core seeing it */
	/* The client's session position after all committed batches: see committed_sessions.c. */
	bool committed_known;
	struct pbft_session committed_session;
	/*
	 * We send LOGGED replies, which promise that an operation will execute, only from this
	 * operation on. Earlier ones of this session may have executed already, with an error.
	 */
	struct pbft_session fresh;
	/*
	 * The LOGGED replies (sent on commit, before execution) of the last W = PBFT_CLIENT_WINDOW
	 * committed operations. Operation t uses slot and bit t % W.
	 */
	u64 logged_at[PBFT_CLIENT_WINDOW];	/* batch of operation t; 0: LOGGED not requested */
	u64 sent;		/* a set bit: the operation's LOGGED reply has been sent */
	/* Pending requests, all of one session. Request t uses slot t % PBFT_CLIENT_WINDOW. */
	u64 pend_session;
	u32 pend_count;
	u64 pend_low;		/* lowest pending request number */
	struct pbft_pending pending[PBFT_CLIENT_WINDOW];
	/* Node on core->waiting (oldest first), linked while the client's request timer runs. */
	struct list_head wait_node;
	u64 wait_since;
	u64 reminded;		/* when we last forwarded an overdue request to the primary */
	/*
	 * When we last proposed an executed request of this client again, for a node that missed
	 * it.
	 */
	u64 repeated;
	struct pbft_budget repeats;	/* rate limit on resent replies: ratelimit.c */
	/* Node on core->proposable (round robin), linked while its next request can be proposed. */
	struct list_head prop_node;
	u64 prop_session, prop_next;
	u64 prop_seq;		/* last batch that was proposed with a request of this client */
	/* Cached replies. The reply to request t uses slot t % PBFT_CLIENT_WINDOW. */
	struct {
		u64 session, t;
		struct pbft_buf *buf;	/* REPLY with its whole result */
	} replies[PBFT_CLIENT_WINDOW];
	/*
	 * The client is suspected of sending MACs that are valid at some replicas only. The fields
	 * below belong to that defence: see client_auth.c.
	 */
	bool suspected;
	u64 nacked_by;		/* replicas that reported (NACK) invalid MACs of this client */
	u64 nacked_since;	/* start of the period in which nacked_by is collected */
	/* View changes that this client's request timer has caused. */
	u32 views_waited;
	u64 expired;		/* when this client's request timer last caused a view change */
	u64 expired_view;	/* the last view that this client's request timer ended */
	/*
	 * The proposer of expired_view, as a bit in a set of replicas. 0 once the client has been
	 * served.
	 */
	u64 suspect;
	/* In a registered client: how often it or one of its sub-clients has become suspected. */
	u32 key_offences;
	u32 offences;		/* owner->key_offences when this client was last suspected */
	/*
	 * For how many operations the client stays suspected of bad MACs. It doubles each time that
	 * the client becomes suspected.
	 */
	u32 probation;
	u32 probation_left;
	/*
	 * ENDORSEs of its requests: [replica][t % PBFT_CLIENT_WINDOW]. A replica's row may be NULL.
	 */
	struct pbft_endorsement **endorsements;
	struct pbft_pending_read *readings;	/* its outstanding reads; allocated on first use */
};

/* ---- clients.c: the client table ------------------------------------------ */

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

/* Take READ @r off core->held_reads, where it waits for a batch to execute, if it is there. */
void pbft_read_unhold(struct pbft_core *c, struct pbft_pending_read *r);

/* Return our cached REPLY to request @t of @session, or NULL if we do not have it. */
const struct pbft_buf *pbft_reply_kept(const struct pbft_client *cl, u64 session, u64 t);
void pbft_reply_keep(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it,
		     struct pbft_buf *reply);
void pbft_replies_drop(struct pbft_core *c);	/* empty the reply caches of all clients */

/* ---- endorsements.c: peers' reports that a request's MAC is valid --------- */

/* Record that replica @by could authenticate this request of a suspected client. */
void pbft_endorse_request(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t,
			  const struct pbft_digest *d, u32 by);
/* Discard all ENDORSE and NACK messages that replica @by has sent. */
void pbft_endorse_end(struct pbft_core *c, u32 by);
/* Is the client suspected of bad MACs, and do f + 1 replicas report this request as authentic? */
bool pbft_endorsed(struct pbft_core *c, const struct pbft_request *msg);
/*
 * May request @p be proposed, and must the primary order it? Yes, unless @cl is suspected of
 * sending bad MACs and fewer than 2f + 1 replicas have reported @p as authentic.
 */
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
/*
 * Count one operation of a client that is suspected of sending bad MACs. The client is trusted
 * again after cl->probation operations.
 */
void pbft_probation_advance(struct pbft_core *c, struct pbft_client *cl);
void pbft_request_digest_of(struct pbft_digest *d, const struct pbft_request *msg);

/* ---- request_queue.c: requests that the primary must order ---------------- */

struct pbft_pending *pbft_client_owed(struct pbft_core *c, struct pbft_client *cl);
void pbft_client_wait(struct pbft_core *c, struct pbft_client *cl);
/* Call this when a new operation of the client is ordered or executed. It restarts its timer. */
void pbft_client_served(struct pbft_core *c, struct pbft_client *cl);
/* Restart the timers that run only while an application is bound. */
void pbft_timers_bound(struct pbft_core *c);
void pbft_client_proposable(struct pbft_core *c, struct pbft_client *cl);
void pbft_clients_proposed(struct pbft_core *c, const struct pbft_batch *b, u64 seq);
void pbft_clients_new_view(struct pbft_core *c);
void pbft_clients_take_over(struct pbft_core *c);
void pbft_clients_reset(struct pbft_core *c);
void pbft_clients_rescan(struct pbft_core *c);

/* ---- committed_sessions.c: session positions after all committed batches --- */

void pbft_committed_advance(struct pbft_core *c, const struct pbft_batch *batch);
void pbft_committed_learn(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t, u64 seq);
void pbft_committed_reset(struct pbft_core *c);
/* Return the committed batch that holds operation @t, if that asked for a LOGGED reply; else 0. */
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
