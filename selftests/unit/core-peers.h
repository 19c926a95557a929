/* SPDX-License-Identifier: GPL-2.0 */
/*
 * One core with mock peers, for situations that would otherwise need f + 1 Byzantine replicas or
 * a very long run. All messages count as authentic.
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
	bool keep;		/* leave the outbox as it is */
	bool repeat_v;		/* NEW-VIEWs name one VIEW-CHANGE twice */
	u64 session;		/* session of the requests; the default is 1 */
	u8 key_id;		/* generation of all senders' keys */
	u8 flags;		/* of REQUESTs */
	bool foreign;		/* RELAYs carry messages whose MAC is invalid here */
	u8 fail_type;		/* allocations fail for this message type ... */
	u32 fail_nth;		/* ... at this allocation; the default is 1 */
	bool fail_all;		/* ... and at those that follow */

	/* The core's outputs since peers_forget(). */
	u32 out[PBFT_OUT_UNDO + 1];	/* by type */
	u32 sent[PBFT_TYPE_MAX + 1];
	u32 event[PBFT_EV_MAX];
	struct pbft_log_head applied;	/* the last one */
	u32 applied_count;		/* its requests */
	u8 applied_flags;		/* of its first request */
	u64 snapshot, fetch;
	u32 vc_q;			/* entries of Q in our last VIEW-CHANGE */
	bool vc_valid;			/* ... and whether others would accept it */
	struct pbft_digest fetch_app;
	struct pbft_read read;		/* the last READ, without its operation */
	struct pbft_reply reply;	/* the last REPLY or READ-REPLY, without its result */
	u64 asked;			/* nonce of its last QUERY-STABLE */
	u64 status_nonce;		/* of its last STATUS */
	u64 hello_ack;			/* seq of the last HELLO-ACK */
};

/* A digest made of a letter. */
struct pbft_digest peers_digest(char name);

/* Have the next core answer READs. */
extern bool peers_read_only;
/* Enable early votes, which are sent before they are durable. */
extern bool peers_early;
/* Its window l, if not 4. */
extern u32 peers_window;
/* Its pipeline, if not 1. */
extern u32 peers_pipeline;

/* Start replica 0 with n = 4, k = 2, l = 4 and one client. With @genesis, bind an application. */
void peers_start(struct peers *p, bool genesis);
void peers_stop(struct peers *p);
void peers_forget(struct peers *p);
void peers_drain(struct peers *p);
struct pbft_status peers_status(const struct peers *p);

/* Any message: @body after its header, its authentication after that. */
void peers_send(struct peers *p, u8 type, u32 from, u64 view, u64 seq, const void *body,
		u32 len);
void peers_vote(struct peers *p, u8 type, u32 from, u64 view, u64 seq,
		const struct pbft_digest *d);
void peers_request(struct peers *p, u32 client, u64 t, u32 op_len);
/* The client retransmits to all replicas. */
void peers_request_again(struct peers *p, u32 client, u64 t, u32 op_len);
void peers_read(struct peers *p, u32 client, u64 number);
/* Send a READ that designates one replica to return the full result. */
void peers_read_from(struct peers *p, u32 client, u64 number, u8 replier);
/* A client's request, relayed by a replica. */
void peers_relay(struct peers *p, u32 from, u32 client, u64 t, u32 op_len);
void peers_checkpoint(struct peers *p, u32 from, u64 seq, char app);
/* Answer the core's last rollback query with what @from has seen from it. */
void peers_heard(struct peers *p, u32 from, u64 view, u64 records);
void peers_committed(struct peers *p, u32 from, u64 seq, const struct pbft_digest *d);

/* A batch of requests t, t + 1 + skip ... of PEERS_CLIENT's. */
struct peers_batch {
	u64 seq, time, session, t;
	u64 skip;		/* -1: the same request over and over */
	u32 count, op_len;
	bool ref;		/* the batch has only references to the requests */
};

/* One request of 8 bytes. */
struct peers_batch peers_one(u64 seq, u64 t);
struct pbft_digest peers_batch_digest(const struct peers_batch *b);
/* @authentic: this replica can verify the client's MAC on the request. */
void peers_batch(struct peers *p, u8 type, u32 from, u64 view, const struct peers_batch *b,
		 bool authentic);
/* Deliver an ENDORSE, or a NACK, from @from for the first request of the batch. */
void peers_endorse(struct peers *p, u32 from, const struct peers_batch *b);
void peers_nack(struct peers *p, u32 from, u64 view, const struct peers_batch *b);
/* All other replicas pre-prepare, prepare and commit @b. The primary must be one of them. */
void peers_commit(struct peers *p, u64 view, const struct peers_batch *b);

/* The application's answer to a batch of one request: @len bytes. As pbft_executed(). */
int peers_execute(struct peers *p, u64 seq, u32 len);
/* Advance to view 1, in which we are a backup of replica 1, and execute batches 1 to @last. */
void peers_run_to(struct peers *p, u64 last);

/* The claims of one VIEW-CHANGE: a checkpoint, and one P and up to two Q entries for a slot. */
struct peers_vc {
	u64 h, c;
	char c_app;		/* digest of the checkpoint; 0: genesis */
	u64 seq;		/* of P and Q; 0: neither */
	const struct pbft_digest *p;
	u64 p_view;
	const struct pbft_digest *q[2];	/* falling views */
	u64 q_view[2];
	u64 lost_from, lost_view;	/* 0: no vote is lost */
};

/* Deliver VIEW-CHANGEs from replicas 1 to 3, each acknowledged by the rest. */
void peers_view_changes(struct peers *p, u64 view, const struct peers_vc vc[3]);
/* A NEW-VIEW of the VIEW-CHANGEs sent last: @x at base + 1, if not NULL. */
void peers_new_view(struct peers *p, u64 view, u64 base, char base_app,
		    const struct pbft_digest *x);
/* Enter @view with nothing prepared and the checkpoint at @base. */
void peers_enter(struct peers *p, u64 view, u64 base, char app);

#endif /* PBFT_TEST_CORE_PEERS_H */
