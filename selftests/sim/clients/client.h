/* SPDX-License-Identifier: GPL-2.0 */
/* Clients, and the history of what they saw. */
#ifndef SIM_CLIENT_H
#define SIM_CLIENT_H

#include "../app/daemon.h"
#include "../plan.h"

/* ---- client.c ---------------------------------------------------------- */

struct sim_op {			/* one operation of a correct client, as the history records it */
	u32 client;
	u8 kind, key;
	u64 session, t, a, b;
	u64 invoke, done;	/* virtual times of call and return; done is 0 if unanswered */
	u64 value;		/* result */
	u8 status, cas_done;
	u16 want;
	u32 len;		/* length of the operation in bytes */
	struct pbft_digest digest;
	u8 flags;		/* flags of the first REQUEST sent for it */
	bool no_result;		/* completed by LOGGED replies, so the client saw no result */
	/*
	 * A LOGGED reply promises that the operation executes no later than a given batch. This is
	 * the earliest batch so promised, or 0 if there was no such reply.
	 */
	u64 logged_at;
	/* Where the operation executed and with which result, as recorded by the checker. */
	u64 exec_seq;
	u32 exec_index;
	struct kv_answer exec;
};

struct client_vote {
	bool have, tentative;
	u64 heard;
	u8 status;
	u64 view, seq;
	struct pbft_digest digest;
};

struct client_slot {
	bool busy;
	u64 t;
	u32 op;			/* index in sim->history->ops */
	u8 flags;		/* flags of the REQUEST */
	u64 sent_at, resend_at, resend_after;
	u64 copy_at;		/* when the backups get the request too; 0: they have it */
	u64 full_mask;		/* replicas that sent the full result */
	struct pbft_digest full_digest;	/* digest of the last full result */
	struct kv_answer full;
	struct client_vote votes[PBFT_N_MAX];
};

struct sim_read {		/* one READ, as the history records it */
	u32 client;
	u8 key;
	u64 session, number;
	u64 mask, value;
	u64 invoke, done;	/* virtual times of call and return; done is 0 if unanswered */
	u64 at;			/* reads_check() linearizes the READ after this batch */
};

struct read_vote {
	bool have;
	u64 value, from, to;
};

#define SIM_READS	3	/* max. READs outstanding per client */

struct client_read {
	bool busy;
	u64 number, until;
	u32 index;		/* index in sim->history->reads */
	struct read_vote votes[PBFT_N_MAX];
};

struct sim_client {
	struct sim *sim;
	u32 id;
	bool byz;
	u64 session, next_t;
	u32 session_op;		/* first operation of the session */
	u32 quota;		/* total operations to issue */
	u32 issued, completed, abandoned;
	u64 view;
	u8 reply_flags[PBFT_N_MAX];	/* of each replica's last REPLY */
	bool overdue;		/* the last operation took longer than the replicas expected */
	u64 srtt, rttvar;	/* the latency and its deviation, as in RFC 6298 */
	u32 backoff;		/* how often the timeout is doubled */
	u64 backoff_at;		/* when it may be doubled again */
	u64 resent_at;
	u64 next_issue;
	u64 timer_at;
	u64 outstanding;	/* bit mask of the busy entries of slots[] */
	struct client_slot slots[PBFT_CLIENT_WINDOW];
	u32 *ops;		/* history indices of its operations, sorted by (session, t) */
	u32 op_count;
	struct kv_op *scripted;	/* next operation, if dictated by a scenario */
	u64 next_read;
	u32 reads_issued, reads_extra;
	struct client_read reads[SIM_READS];
};

#define SIM_OPS_HEALED	5	/* operations that each client must complete after the faults end */

u32 sim_client_id(const struct sim_plan *plan, u32 index);
bool sim_is_client(const struct sim *sim, u32 id);
void client_init(struct sim_client *c, u32 id, bool byz);
void client_wake_at(struct sim_client *c, u64 at);
void client_timer(struct sim_client *c);
void client_receive(struct sim_client *c, struct pbft_buf *buf);
void client_more(struct sim_client *c, u32 count);
/* Request the result of the completed operation @t. Return false if it is too old. */
bool client_result(struct sim_client *c, u64 t);
void client_busy(struct sim_client *c);		/* issue some more operations and READs */
void client_follow(struct sim_client *c);	/* move to the next epoch */
void client_reboot(struct sim_client *c);
bool client_done(const struct sim_client *c);
/* Build a REQUEST with its authenticator. The MACs for the replicas in @bad are invalid. */
struct pbft_buf *client_request(struct sim *sim, u32 client, u64 session, u64 t,
				const void *op, u32 len, u8 flags, u8 replier, u64 bad);
struct sim_op *client_op(struct sim *sim, u32 client, u64 session, u64 t);

/* ---- timeout.c: when a request is retransmitted -------------------------- */

u64 client_timeout(const struct sim_client *c);
/* A timeout of @after has expired. Return the next one. */
u64 client_back_off(struct sim_client *c, u64 after);
/* An operation that was first sent at @sent has completed. */
void client_measure(struct sim_client *c, u64 sent);

/* ---- byz-client.c: faulty clients ---------------------------------------- */

void client_byz_act(struct sim_client *c);

/* ---- reads.c ----------------------------------------------------------- */

void client_read(struct sim_client *c, u8 key, u64 mask);
/* Start new READs and give up old ones. Return: when to call again, or U64_MAX. */
u64 client_read_timer(struct sim_client *c);
void client_read_reply(struct sim_client *c, const struct pbft_head *head,
		       const struct pbft_reply *m);
void reads_check(struct sim *sim);

/* ---- logged.c: the guarantee of LOGGED ----------------------------------- */

/*
 * Check a correct replica's LOGGED reply, which says that an operation's order is final before its
 * result is known.
 */
void logged_sent(struct sim_node *node, const struct pbft_reply *m);
/* A correct replica or client has concluded that @op executes in batch @seq or earlier. */
void logged_certified(struct sim *sim, struct sim_op *op, u64 seq);
/* Batch @seq has executed: check the operations that LOGGED replies promised for it. */
void logged_executed(struct sim *sim, u64 seq);
/*
 * At the end of the run, fill in the actual results of the operations that completed with LOGGED
 * replies.
 */
void logged_results(struct sim *sim);

#endif /* SIM_CLIENT_H */
