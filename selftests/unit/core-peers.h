/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Test harness: one real core, whose peers and clients are simulated by the test. This sets up
 * situations that would otherwise need f + 1 Byzantine replicas or a very long run. No MACs are
 * computed; messages count as authentic unless the test says otherwise.
 */
#ifndef PBFT_TEST_CORE_PEERS_H
#define PBFT_TEST_CORE_PEERS_H

#include "core/core.h"

#define PEERS_N		4
#define PEERS_CLIENT	100
#define PEERS_MS	1000000ull

struct peers {
	struct pbft_core *core;
	struct pbft_config cfg;
	struct pbft_wire_id id;
	u64 now;
	bool keep;		/* do not drain the core's outputs after each message */
	bool repeat_v;		/* build invalid NEW-VIEWs that list one VIEW-CHANGE twice */
	u64 session;		/* client session of the requests to send; 0 means 1 */
	u32 counter;		/* if not 0, messages seem encrypted, with this counter */
	u8 key_id;		/* key generation in the header of all messages to send */
	u8 flags;		/* flags of the REQUESTs to send */
	bool foreign;		/* the core cannot verify the client's MAC in relayed requests */
	/* Inject an allocation failure while the core handles this message type. */
	u8 fail_type;
	u32 fail_nth;		/* which allocation fails, counting from 1 (the default) */
	bool fail_all;		/* repeat the failure every @fail_nth allocations */

	/* What the core has output. peers_forget() resets the three arrays of counters. */
	u32 out[PBFT_OUT_CONFIRM + 1];	/* number of outputs of each type */
	u32 sent[PBFT_TYPE_MAX + 1];
	u32 event[PBFT_EV_MAX];
	struct pbft_log_head applied;	/* the last batch passed to the application */
	u32 applied_count;		/* number of requests in that batch */
	u8 applied_flags;		/* flags of the first request in that batch */
	u64 snapshot, fetch;
	u32 vc_q;			/* number of Q entries in the core's last VIEW-CHANGE */
	bool vc_valid;			/* whether that VIEW-CHANGE is well-formed */
	struct pbft_digest fetch_app;
	struct pbft_read read;		/* the last READ, without its operation */
	struct pbft_reply reply;	/* the last REPLY or READ-REPLY, without its result */
	u64 asked;			/* nonce of the core's last QUERY-STABLE */
	u64 status_nonce;		/* nonce of the core's last STATUS */
	u64 hello_ack;			/* seq of the last HELLO-ACK */
};

/* Return a fake digest in which every byte is @name. */
struct pbft_digest peers_digest(char name);

/* Set before peers_start() to enable unordered reads (ReadOnly) in the core. */
extern bool peers_read_only;
/* Set before peers_start() to enable early votes, which are sent before they are durable. */
extern bool peers_early;
/* Size L of the log window for the next peers_start(). The default is 4. */
extern u32 peers_window;
/* The Pipeline setting (maximum batches in flight) for the next peers_start(); default 1. */
extern u32 peers_pipeline;

/*
 * Create the core as replica 0 of four, with checkpoint interval 2 and one client. With @genesis,
 * it starts a new cluster and has an application bound. Without, it starts as a replica that has
 * lost its votes.
 */
void peers_start(struct peers *p, bool genesis);
void peers_stop(struct peers *p);
void peers_forget(struct peers *p);
void peers_drain(struct peers *p);
struct pbft_status peers_status(const struct peers *p);

/* Deliver to the core a message of any type from @from, with @body after the header. */
void peers_send(struct peers *p, u8 type, u32 from, u64 view, u64 seq, const void *body,
		u32 len);
void peers_vote(struct peers *p, u8 type, u32 from, u64 view, u64 seq,
		const struct pbft_digest *d);
void peers_request(struct peers *p, u32 client, u64 t, u32 op_len);
/* Deliver a retransmitted request, in which the client asks all replicas for the full result. */
void peers_request_again(struct peers *p, u32 client, u64 t, u32 op_len);
void peers_read(struct peers *p, u32 client, u64 number);
/* Send a READ that designates one replica to return the full result. */
void peers_read_from(struct peers *p, u32 client, u64 number, u8 replier);
/* Deliver a request of @client that replica @from forwards in a RELAY message. */
void peers_relay(struct peers *p, u32 from, u32 client, u64 t, u32 op_len);
void peers_checkpoint(struct peers *p, u32 from, u64 seq, char app);
/*
 * Answer the query by which a restarted core checks that its journal is not an old copy. Replica
 * @from reports that the core had reached @view and had written @records journal records.
 */
void peers_heard(struct peers *p, u32 from, u64 view, u64 records);
void peers_committed(struct peers *p, u32 from, u64 seq, const struct pbft_digest *d);

/* Describes a batch of @count requests of PEERS_CLIENT, which are numbered from @t on. */
struct peers_batch {
	u64 seq, time, session, t;
	/* Request numbers to skip between entries. With -1, all entries are the same request. */
	u64 skip;
	u32 count, op_len;
	const void *op;		/* the operation of each request; NULL: zeros */
	bool ref;		/* the batch has only the digests of the requests */
};

/* Describe batch @seq with a single request, which has number @t and 8 bytes. */
struct peers_batch peers_one(u64 seq, u64 t);
struct pbft_digest peers_batch_digest(const struct peers_batch *b);
/*
 * Deliver @b as a PRE-PREPARE or BATCH message. @authentic says whether the core can verify the
 * client's MACs on the requests.
 */
void peers_batch(struct peers *p, u8 type, u32 from, u64 view, const struct peers_batch *b,
		 bool authentic);
/*
 * Deliver replica @from's statement about the first request of @b: an ENDORSE says that it could
 * authenticate the request, and a NACK that it could not.
 */
void peers_endorse(struct peers *p, u32 from, const struct peers_batch *b);
void peers_nack(struct peers *p, u32 from, u64 view, const struct peers_batch *b);
/*
 * Deliver the PRE-PREPARE, PREPAREs and COMMITs of the other three replicas for @b. One of them
 * must be the primary of @view.
 */
void peers_commit(struct peers *p, u64 view, const struct peers_batch *b);

/*
 * Report as the application that batch @seq, which has one request, gave a result of @len bytes.
 * Returns what pbft_executed() returns.
 */
int peers_execute(struct peers *p, u64 seq, u32 len);
/* Take the core to view 1, whose primary is replica 1, and execute batches 1 to @last. */
void peers_run_to(struct peers *p, u64 last);

/*
 * Describes a VIEW-CHANGE to build: its stable checkpoint @h, one checkpoint @c in C, and for one
 * sequence number a P entry and up to two Q entries.
 */
struct peers_vc {
	u64 h, c;
	/*
	 * The letter from which peers_digest() makes the state digest of checkpoint @c, or 0 for
	 * the initial state.
	 */
	char c_app;
	u64 seq;		/* sequence number of the P and Q entries, if there are any */
	const struct pbft_digest *p;
	u64 p_view;
	const struct pbft_digest *q[2];	/* in order of descending view */
	u64 q_view[2];
	/*
	 * The VIEW-CHANGE reports that its sender may have lost votes in view @lost_view, from
	 * sequence number @lost_from on. If @lost_from is 0, it reports no lost votes.
	 */
	u64 lost_from, lost_view;
};

/* Deliver one VIEW-CHANGE that has no P and Q entries. */
void peers_view_change(struct peers *p, u32 from, u64 view);
/* Deliver VIEW-CHANGEs from replicas 1 to 3, and their acknowledgements of each other's. */
void peers_view_changes(struct peers *p, u64 view, const struct peers_vc vc[3]);
/*
 * Deliver a NEW-VIEW that rests on the VIEW-CHANGEs of the last peers_view_changes(). It starts at
 * checkpoint @base and, unless @x is NULL, proposes the digest @x at @base + 1.
 */
void peers_new_view(struct peers *p, u64 view, u64 base, char base_app,
		    const struct pbft_digest *x);
/* Take the core through a view change to @view, which starts empty at checkpoint @base. */
void peers_enter(struct peers *p, u64 view, u64 base, char app);

#endif /* PBFT_TEST_CORE_PEERS_H */
