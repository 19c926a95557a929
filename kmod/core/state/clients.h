/* SPDX-License-Identifier: GPL-2.0 */
/* Per-client state: pending requests, cached replies, and the queue for proposals. */
#ifndef PBFT_CORE_STATE_CLIENTS_H
#define PBFT_CORE_STATE_CLIENTS_H

#include "batch.h"
#include "core/base/session.h"
#include "core/base/subclient.h"
#include "keys.h"
#include "pace.h"
#include "suspicion.h"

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
	/* When we last forwarded this request to other replicas; 0: never. */
	u64 relayed;
	struct pbft_request_timing timing;
	/* When we last told peers (ENDORSE) that this request's MAC is valid for us. */
	u64 endorsed;
	/* We have verified the request's MAC. If false, we rely on f + 1 peers that did. */
	bool authentic;
	bool awaited;		/* a peer has relayed it, so it is dropped last */
	struct pbft_digest digest;
};

/*
 * One replica's latest report (ENDORSE) that a client's request has a valid MAC. There is one for
 * each slot of the client's request window.
 */
struct pbft_endorsement {
	u64 session, t;
	u64 heard;
	struct pbft_digest digest;
};

/*
 * A query that the application has yet to answer. It is a client's READ, or a lookup of the stored
 * result of an executed operation.
 */
struct pbft_pending_read {
	u64 since;		/* when the READ or lookup began; 0: this slot is free */
	u64 session, t;
	bool owed;		/* not a READ: a lookup of the stored result of operation @t */
	u8 replier;
	/* The remaining fields are used while a READ is delayed until batch @floor has executed. */
	u32 client;
	u64 floor;
	struct pbft_buf *held;	/* the delayed READ message, or NULL if the READ is not delayed */
	struct list_head node;	/* entry in core->held_reads, the list of delayed READs */
};

#define PBFT_READINGS	64	/* max. outstanding reads for each client */

/* The memory of one replica's endorsements of one client. */
#define PBFT_ENDORSEMENTS_BYTES	pbft_footprint(PBFT_CLIENT_WINDOW * sizeof(struct pbft_endorsement))

struct pbft_kept_reply {
	u64 session, t;
	struct pbft_buf *buf;	/* the REPLY, with the full result and not only its digest */
};

struct pbft_client {
	struct pbft_client *hash_next;
	u32 id;
	/* @next may be too low: this core may have missed the results of later operations. */
	bool next_stale;
	bool committed_known;	/* @committed_session is valid */
	/*
	 * The client's requests need ENDORSEs, because its key is suspected (client_auth.c). The
	 * flag is cleared when the client is served after the end of that suspicion.
	 */
	bool suspected;
	/*
	 * The registered client whose key this one uses (subclient.h). A registered client points
	 * to itself.
	 */
	struct pbft_client *owner;
	struct pbft_client_key *key;	/* freed with @owner */
	struct list_head user_node;
	u64 used_at;		/* when it last had a request or a READ */
	u64 replied_at;		/* when a reply was last cached */
	/*
	 * The client's session and its next operation number, according to the results that the
	 * application has reported to this core. Session 0: none yet.
	 */
	u64 session, next;
	struct {
		u64 session, seq;
	} hello;		/* the client's newest HELLO */
	/* The lookup of the client's stored session in the application's state: see hello.c. */
	struct {
		u64 behind;	/* the last committed batch at the session's first HELLO */
		u64 since;	/* when its timeout began; 0: it has not */
		u64 session;
		bool begun, done;
	} lookup;
	/*
	 * The client's session and next operation number once all committed batches have executed.
	 * Valid if @committed_known is set: see committed_sessions.c.
	 */
	struct pbft_session committed_session;
	/*
	 * The client's first operation that may get a LOGGED reply, which promises on commit that
	 * the operation will execute. Earlier operations of this session may be retransmissions
	 * that have already executed and failed: see pbft_committed_learn().
	 */
	struct pbft_session fresh;
	/*
	 * A client may ask for a LOGGED reply, which is sent on commit, before execution. The next
	 * two fields track those replies for the client's last PBFT_CLIENT_WINDOW committed
	 * operations. In both, the index of operation t is t % PBFT_CLIENT_WINDOW.
	 */
	/* The batch that committed each operation; 0 if the operation wants no LOGGED reply. */
	u64 logged_at[PBFT_CLIENT_WINDOW];
	u64 sent;		/* bitmap of the operations whose LOGGED reply has been sent */
	/* Pending requests, all of one session. Request t uses slot t % PBFT_CLIENT_WINDOW. */
	u64 pend_session;
	u32 pend_count;
	u64 pend_low;		/* lowest pending request number */
	struct pbft_pending *pending;	/* core->no_pending while the client is idle */
	/* Node on core->waiting (oldest first), linked while the client's request timer runs. */
	struct list_head wait_node;
	u64 wait_since;
	struct pbft_client_timing timing;
	u64 forwarded_at;	/* when we last forwarded an overdue request to the primary */
	/*
	 * When we last re-proposed an already executed request of this client; used as a rate
	 * limit. We re-propose if a backup relays the executed request to us. That backup has
	 * missed the execution, and keeps waiting until the request appears in its log.
	 */
	u64 repeated;
	struct pbft_budget repeats;	/* rate limit on resent replies: ratelimit.c */
	/*
	 * The client's node in key->ready, which the proposer serves round robin. It is
	 * linked while the client's next request can be proposed.
	 */
	struct list_head prop_node;
	u64 prop_session, prop_next;
	u64 prop_seq;		/* last batch that was proposed with a request of this client */
	/* NULL, or cached replies. The reply to request t uses slot t % PBFT_CLIENT_WINDOW. */
	struct pbft_kept_reply *replies;
	struct pbft_suspicion suspicion;	/* of the key; valid only in its owner */
	/*
	 * The ENDORSE messages by which replicas attest this client's requests. Request t is at
	 * [replica][t % PBFT_CLIENT_WINDOW]. A replica's row may be NULL.
	 */
	struct pbft_endorsement **endorsements;
	/* The client's outstanding reads; allocated on first use. */
	struct pbft_pending_read *readings;
	u32 readings_used;	/* no later entry has ever been used */
	/* These tell new READs from replayed ones: see read.c. */
	u32 reads_repeated;	/* READs with an old number that new ones have not paid for */
	u64 read_session, read_highest;	/* the newest session, and its READs' highest number */
	u64 reads_seen;		/* bit i: the READ with the number @read_highest - i has arrived */
	u32 read_counter;	/* the nonce's counter in the READ that was sent last */
};

static inline bool pbft_key_suspected(const struct pbft_client *cl, u64 now)
{
	return now < cl->owner->suspicion.until;
}

/* ---- clients.c: the client table ------------------------------------------ */

struct pbft_client *pbft_client_find(const struct pbft_core *c, u32 id);

/* Like pbft_client_find(), but return the owner of an unknown sub-client. */
static inline struct pbft_client *pbft_client_or_owner(const struct pbft_core *c, u32 id)
{
	return pbft_client_find(c, id) ?: pbft_client_find(c, pbft_subclient_owner(id));
}

/* Like pbft_client_find(), but create a sub-client of a registered client on first use. */
struct pbft_client *pbft_client_get(struct pbft_core *c, u32 id);
/* Call pbft_memory_charge() instead, which leaves keys above their reserve to this. */
void pbft_memory_charge_large(struct pbft_core *c, struct pbft_client_key *key, int bytes);
/* Allocate one of the client's tables, zeroed, and charge it. Return NULL if out of memory. */
void *pbft_client_table(struct pbft_core *c, struct pbft_client *cl, u32 size);
/* Free all that is charged for the client. It keeps its position in its session. */
void pbft_client_release(struct pbft_core *c, struct pbft_client *cl);
struct pbft_pending *pbft_pending_find(struct pbft_client *cl, u64 session, u64 t);
void pbft_pending_remove(struct pbft_core *c, struct pbft_client *cl, struct pbft_pending *p);
/* Drop all pending requests of the client, and accept those of @session from now on. */
void pbft_client_switch(struct pbft_core *c, struct pbft_client *cl, u64 session);
/* The client has begun @session, so drop its pending requests of older sessions. */
void pbft_client_renewed(struct pbft_core *c, struct pbft_client *cl, u64 session);
/* Free the endorsements of the client's requests. */
void pbft_endorsements_free(struct pbft_core *c, struct pbft_client *cl);
/*
 * Fill in the requests that batch @b lacks from those that clients have sent us directly. Also mark
 * a request of @b as authentic if we have received it directly.
 */
void pbft_batch_fill(struct pbft_core *c, struct pbft_batch *b);

/*
 * Remove READ @r from core->held_reads, the list of READs that wait for a batch to execute. Do
 * nothing if it is not on that list.
 */
void pbft_read_unhold(struct pbft_core *c, struct pbft_pending_read *r);

/* Return our cached REPLY to request @t of @session, or NULL if we do not have it. */
const struct pbft_buf *pbft_reply_kept(const struct pbft_client *cl, u64 session, u64 t);
void pbft_reply_keep(struct pbft_core *c, struct pbft_client *cl, const struct pbft_batch_item *it,
		     struct pbft_buf *reply);
void pbft_replies_free(struct pbft_core *c, struct pbft_client *cl);
void pbft_replies_drop(struct pbft_core *c);	/* empty the reply caches of all clients */

/* ---- endorsements.c: peers' reports that a request's MAC is valid --------- */

/*
 * Record that replica @by found a valid MAC on a request of @cl, a client that is suspected of
 * sending bad MACs.
 */
void pbft_endorse_request(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t,
			  const struct pbft_digest *d, u32 by);
/*
 * Forget all that replica @by has reported about the validity of clients' MACs (its ENDORSE and
 * NACK messages).
 */
void pbft_endorse_end(struct pbft_core *c, u32 by);
/* Is the client suspected of bad MACs, and do f + 1 replicas report this request as authentic? */
bool pbft_endorsed(struct pbft_core *c, const struct pbft_request *msg);
/*
 * May request @p be proposed? If so, the primary is also obliged to order it. A request of a client
 * that is suspected of sending bad MACs qualifies only once 2f + 1 replicas have reported it as
 * authentic. All other requests qualify.
 */
bool pbft_pending_eligible(struct pbft_core *c, struct pbft_client *cl,
			   const struct pbft_pending *p);
/*
 * Have f + 1 replicas reported that they could authenticate this request? If so, we may accept the
 * request even if its MAC for us is invalid.
 */
bool pbft_item_endorsed(struct pbft_core *c, const struct pbft_batch_item *it,
			const struct pbft_digest *d);
/* May this client's request timer cause a view change? */
bool pbft_client_may_blame(const struct pbft_core *c, const struct pbft_client *cl);
/* Trust the suspected client @cl again, if the suspicion of its key has ended. */
void pbft_suspicion_expire(struct pbft_core *c, struct pbft_client *cl);
void pbft_request_digest_of(struct pbft_digest *d, const struct pbft_request *msg);

/* ---- request_queue.c: requests that the primary must order ---------------- */

struct pbft_pending *pbft_client_owed(struct pbft_core *c, struct pbft_client *cl);
void pbft_client_wait(struct pbft_core *c, struct pbft_client *cl);
/*
 * Restart the client's request timer, because a new operation of that client was ordered or
 * executed.
 */
void pbft_client_served(struct pbft_core *c, struct pbft_client *cl);
/*
 * Call when an application binds to the core. This restarts the clients' request timers and the
 * view-change timer, which count only while an application is bound.
 */
void pbft_timers_on_bind(struct pbft_core *c);
void pbft_client_proposable(struct pbft_core *c, struct pbft_client *cl);
void pbft_clients_proposed(struct pbft_core *c, const struct pbft_batch *b, u64 seq);
void pbft_clients_new_view(struct pbft_core *c);
void pbft_clients_take_over(struct pbft_core *c);
void pbft_clients_reset(struct pbft_core *c);
void pbft_clients_rescan(struct pbft_core *c);

/* ---- committed_sessions.c: each client's next operation to commit ---------- */

void pbft_committed_advance(struct pbft_core *c, const struct pbft_batch *batch);
void pbft_committed_learn(struct pbft_core *c, struct pbft_client *cl, u64 session, u64 t, u64 seq);
void pbft_committed_reset(struct pbft_core *c);
/*
 * If operation @t of @session is committed and asked for a reply on commit (LOGGED), return the
 * sequence number of its batch. Otherwise return 0.
 */
u64 pbft_committed_batch_of(const struct pbft_client *cl, u64 session, u64 t);

/*
 * Is operation @t of @session newer than all operations of this client that we know to be
 * committed?
 */
static inline bool pbft_committed_behind(const struct pbft_client *cl, u64 session, u64 t)
{
	return !cl->committed_known || session > cl->committed_session.session ||
	       (session == cl->committed_session.session && t >= cl->committed_session.next);
}

/* Return the number of the client's next operation in @session, or 0 if it is unknown. */
static inline u64 pbft_committed_next(const struct pbft_client *cl, u64 session)
{
	u64 next = cl->session == session ? cl->next : 0;

	if (cl->committed_known && cl->committed_session.session == session)
		next = max(next, cl->committed_session.next);
	return next;
}

#endif /* PBFT_CORE_STATE_CLIENTS_H */
