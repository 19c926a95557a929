/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Internal structures of a client and its transport.
 *
 * Request t of the session occupies slot t % PBFT_CLIENT_WINDOW from its submission until it
 * is decided. The slot holds the REQUEST and the replies. Its buffers are kept and only grow,
 * so that nothing is allocated in steady state. pbft_client_result() reopens a slot, and moves
 * oldest and first_unsent back to it.
 *
 *	oldest <= first_unsent <= next_t <= oldest + PBFT_CLIENT_WINDOW
 *
 * The program's ordered operations are numbered separately, because a request may pack several of
 * them (pack.h). Their number modulo PBFT_CLIENT_WINDOW is their index in the window.
 */
#ifndef PBFT_LIBPBFT_CLIENT_PRIV_H
#define PBFT_LIBPBFT_CLIENT_PRIV_H

#include <linux/list.h>
#include <sys/socket.h>

#include "core/base/quorum.h"
#include "core/base/frag.h"
#include "core/base/subclient.h"
#include "core/base/wire.h"
#include "lib/certificate/fetch.h"
#include "lib/config/resolve.h"
#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "lib/crypto/link.h"
#include "lib/util/udp.h"

#define TX_FRAGS	16	/* different fragments in one batch of datagrams */
/* How long a replica that failed to send a full result is not chosen to send one again. */
#define AVOID_NS	(5 * NSEC_PER_SEC)
#define PBFT_TRANSPORT_ALONE	(1u << 31)	/* for one client, without GRO */
#define PBFT_CLIENT_READS	16	/* outstanding unordered reads */
/* Outstanding ordered operations and reads together. */
#define PBFT_CLIENT_OWED	(PBFT_CLIENT_WINDOW + PBFT_CLIENT_READS)
#define BODIES		2	/* contradicting results kept for one operation */

struct bytes {
	u8 *data;
	u32 cap, len;
};

/* One replica's reply to one operation. */
struct vote {
	bool given;
	bool tentative;
	u64 received_at;		/* when it was last received */
	u8 status;
	u64 view;
	u64 seq;
	u64 since;		/* READ-REPLY: the result was the same from this batch to @seq */
	struct pbft_digest digest;
};

/* A result in full, checked against its digest. */
struct body {
	bool used;
	u8 sender;
	struct pbft_digest digest;
	struct bytes bytes;
};

enum slot_state {
	SLOT_FREE,
	SLOT_QUEUED,	/* not sent yet */
	SLOT_SENT,
	SLOT_ORDER,	/* a read that is to be ordered instead */
};

enum slot_kind {
	SLOT_OPERATION,	/* one of the program's operations, with its callback */
	SLOT_PACKED,
	SLOT_DEFERRED,	/* fetches a result that did not fit into that of a packed request */
	SLOT_QUERY,	/* asks whether the cluster supports packed operations */
};

struct callback {
	bool owed;		/* the callback has not run yet */
	u64 expires;		/* 0: never */
	pbft_done_fn done;
	void *arg;
};

struct slot {
	u64 t;
	u8 state;		/* enum slot_state */
	u8 kind;		/* enum slot_kind */
	bool to_all;		/* retransmitted: every replica gets it and answers in full */
	bool waits;		/* a read that the replicas may hold back */
	bool measures;		/* a read that was sent to all replicas, and does not wait */
	bool sealed;		/* its authenticator is up to date */
	u64 batch;		/* the send batch that may refer to this message */
	/* The replica that is to send the full result, or PBFT_REPLIER_ALL. */
	u8 replier;
	struct bytes msg;	/* the REQUEST; len counts header and body */
	u64 first_sent, last_sent;
	u64 resend_at;
	/* The last batch known to have skipped this request as out of order. */
	u64 out_of_order;
	u64 asked;		/* a read: the replicas that it was sent to */
	u64 op;			/* the number of its first ordered operation */
	u64 parts;		/* SLOT_PACKED: a bitmap of its operations in the packer */
	struct callback callback;
	struct body body[BODIES];
	struct vote *votes;	/* by replica */
};

struct rx_key {
	u8 id;
	struct pbft_mac_key key;
};

struct peer {
	struct pbft_mac_key tx;
	struct rx_key rx[2];	/* [0]: of the latest generation, [1]: of the one before */
	u64 rx_old_until;
	struct pbft_link link;	/* with encryption */
	u8 shared[32];
	u8 public_key[32];
	u64 view;		/* the view that it last reported */
	u64 view_at;		/* when it reported that view; 0: never */
	u64 seen_at;		/* when its last message arrived, whether verified or not */
	u64 avoid_until;	/* do not choose it as replier until then; 0: it has not failed */
	bool heard;
	u64 asked;		/* time of the first unanswered HELLO; 0: none */
	struct pbft_reasm reasm;
};

struct address {
	struct sockaddr_storage addr;
	socklen_t len;		/* 0: the name has not been resolved */
};

/* Maps the id of a replica's fragmented message to the client that it is for. */
struct fragment_owner {
	u64 id;
	u32 client;		/* 0: none */
};

/* State with which a transport follows membership changes from epoch to epoch. */
struct follow {
	/* The file of a later epoch than the program's; NULL: none yet. */
	struct pbft_cluster *cluster;
	u64 since;		/* since when replies are overdue; 0: they are not */
	u64 ask_at, check_at;
	u32 turn;		/* rotates through the voters that are queried */
	struct pbft_cert_fetch ask;
};

/* Detects that two processes use one transport after fork(). See fork.c. */
struct fork_guard {
	unsigned long uses, *shared_uses;
	bool lost;		/* another process has used the transport */
};

/* The id under which a client shares its key with other processes. See subclient.c. */
struct subclient {
	bool enabled;		/* if false, the client uses its registered id without a lease */
	bool locked;		/* it has this machine's lock on @index */
	bool unconfirmed;	/* no quorum has accepted this sub-client yet */
	bool must_share;	/* fail instead of replacing another process's session */
	u32 index, tried;
	u64 renewed_at;		/* when the last HELLO was sent to all replicas */
};

/* A socket, and the clients that share it. */
struct pbft_transport {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	int fd;
	bool ipv6;		/* the family of the socket */
	struct fork_guard guard;
	int locks;		/* the file for sub-client locks, or -1 */
	pid_t opener;		/* the process that opened it */
	u64 machine;		/* identifies this machine as lease holder; 0: not chosen yet */
	/* Replicas whose release lacks sub-clients, as found by pbft_client_probe(). */
	u64 old_replicas;
	u32 prober;		/* the client that sent the last probe */
	bool shared;		/* made for several clients */
	bool closing;		/* freed with the last client */
	bool calling;		/* a callback is running */
	struct list_head closed;	/* clients to free at the end of this iteration */
	struct address *replicas;
	struct follow *follow;	/* NULL: the membership is fixed */

	u32 count;		/* clients */
	struct list_head clients;
	struct list_head active;	/* clients with pending work */
	bool rx_drained;		/* this iteration has drained the socket */
	u64 check_at;		/* earliest deadline of the inactive clients */
	u64 last_session;
	u32 hash_mask;
	struct pbft_client **by_id, **by_hello;
	struct fragment_owner *owners;	/* OWNERS per replica; allocated on first use */
	int called;		/* callbacks made during pbft_transport_poll() */

	u64 batch;		/* number of the batch of datagrams */
	struct pbft_udp_tx tx;
	u8 (*mac)[PBFT_MAC_LEN];	/* for each datagram of the batch */
	u8 *encrypted;		/* the batch's datagrams, with encryption; allocated on first use */
	size_t encrypted_len;
	/* Replicas that seem to have a different Encrypt setting; not authenticated. */
	u64 other_encrypt;
	struct pbft_hello hello;
	u8 *frag;		/* TX_FRAGS of mtu bytes; allocated when first needed */
	u32 frags;
	u64 fragmented;		/* requests sent in fragments; counted only if !@shared */
	struct pbft_udp_rx rx;
	u64 strangers;		/* datagrams for none of the clients */
	/* The health query; NULL: no operation has been overdue yet. */
	struct health_query *health_query;
	u32 query_client;		/* the client that sent the last query */
};

struct pbft_client {
	struct pbft_transport *transport;
	struct list_head entry;		/* in transport->clients */
	/* In transport->active, or empty if the client is inactive. */
	struct list_head active;
	struct list_head closed;	/* in transport->closed */
	struct pbft_client *next_id, *next_by_hello;	/* hash chains */
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	u32 id, n;
	u32 sender;		/* the id on the wire: @id, or one of its sub-clients */
	struct subclient sub;
	struct pbft_voters voters;
	enum pbft_mac_kind mac;
	u32 room;		/* number of replicas for which @peers and @votes are allocated */
	u8 public_key[32];
	u8 private_key[32];	/* kept only to follow membership changes */
	int left_behind;	/* -errno: the next epoch does not have this client */
	u64 session;
	u32 attempt;		/* number of session numbers tried before this one */
	bool begun;		/* the cluster may have executed part of this session */
	/* A request was retransmitted, so its first copy may have executed. */
	bool resent;
	/* Waiting for HELLO-ACKs to show whether another program uses this id. */
	bool confirming;
	bool stale;		/* the session has been replaced */
	bool closing;		/* set by pbft_client_close() */

	u64 oldest;		/* lowest undecided t */
	u64 first_unsent;
	u64 next_t;
	u64 last_sent_t;	/* highest t that was ever sent */
	u64 t_offset;		/* subtracted from t on the wire, where each session starts at 1 */
	u64 next_op;		/* the number of the next ordered operation */
	u64 undecided;		/* bitmap of the window indexes that undecided operations occupy */
	struct packer *packer;	/* NULL: the client does not pack */
	/* Number of operations that were submitted while another was queued. */
	u32 backlog;
	u32 parts;		/* operations that the packer holds */
	u32 result_len;		/* moving average of the length of results */
	u32 owed;		/* callbacks that have not run yet */
	int called;		/* callbacks made by this poll */
	struct slot slots[PBFT_CLIENT_WINDOW];
	struct slot reads[PBFT_CLIENT_READS];	/* t: the number of the read */
	u32 reading;		/* number of @reads that are in use */
	u64 last_read;
	u64 read_quorum;	/* the replicas that answered the last read first; 0: ask all */
	u64 read_all_at;	/* when a read was last sent to all */
	u64 read_all_until;	/* reads go to all replicas until then, as a quorum was slow */
	u64 read_rtt;		/* smoothed round-trip time of reads that were sent to all */
	/* Last committed batch, according to the replies to the last long poll. */
	u64 batch;
	u64 order_until;	/* order reads until then, as recent ones failed */
	struct peer *peers;
	struct vote *votes;

	u64 view;		/* reported by f + 1 replicas */

	/* Round-trip time estimation and congestion control. */
	u64 srtt, rttvar;
	u32 backoff;		/* number of times that the timeout is doubled */
	u64 backoff_at;		/* earliest time of the next back-off step */
	u64 resent_at;		/* last retransmission of any operation */
	/* Bytes in flight, congestion window, and slow-start threshold. */
	u32 flight, window, threshold;
	u64 rng;

	u64 hello_seq;
	u64 hello_session;		/* unique session number in the last HELLO */
	u64 hello_first_sent;		/* when that HELLO was first sent */
	u64 replaced;		/* replicas that answered with a newer session */
	u64 busy;		/* the subset of @replaced that reported another machine's lease */
	/*
	 * The @hello_session for which f + 1 replicas confirmed that this session is the newest; 0:
	 * they have not yet.
	 */
	u64 newest;
	u64 newest_at;		/* when they confirmed it */
	u64 hello_wait;		/* replicas that have not answered */
	u64 remind_at;		/* when to look for replicas that have stopped answering */
	u64 hello_sent;		/* when the last HELLO was sent */
	u64 hello_at;		/* time of the next HELLO, unless requests are held back */
	u64 hello_interval;
	bool listened;		/* the socket has been drained at least once */
	/* Requests are held back, for a bounded time, until the view is known. */
	bool held;
	u64 held_since;

	struct audit *audit;	/* see audit.h; usually NULL */
	struct pbft_client_stats stats;
	char explained[1024];	/* by pbft_client_explain() */
};

static inline struct slot *slot_of(struct pbft_client *c, u64 t)
{
	return &c->slots[t % PBFT_CLIENT_WINDOW];
}

/* The number of the slot's request or read in its messages. */
static inline u64 pbft_wire_number(const struct pbft_client *c, const struct slot *s)
{
	return s >= c->slots && s < c->slots + PBFT_CLIENT_WINDOW ? s->t - c->t_offset : s->t;
}

static inline struct pbft_request *request_of(const struct slot *s)
{
	return (struct pbft_request *)s->msg.data;
}

static inline bool bytes_reserve(struct bytes *b, u32 len)
{
	u32 cap = b->cap ?: 256;
	u8 *data;

	if (len <= b->cap)
		return true;
	while (cap < len)
		cap *= 2;
	data = realloc(b->data, cap);
	if (!data)
		return false;
	b->data = data;
	b->cap = cap;
	return true;
}

static inline u64 all_replicas(const struct pbft_client *c)
{
	return c->n == 64 ? U64_MAX : (1ull << c->n) - 1;
}

/* The number of bytes that this request sends to each replica. */
static inline u32 slot_bytes(const struct pbft_client *c, const struct slot *s)
{
	return s->msg.len + c->n * PBFT_MAC_LEN;
}

/* Return when an operation expires, or 0 for never, which includes an overflow of the clock. */
static inline u64 expires_at(u64 now, u64 timeout)
{
	return timeout && timeout < U64_MAX - now ? now + timeout : 0;
}

static inline bool has_expired(const struct callback *callback, u64 now)
{
	return callback->owed && callback->expires && now >= callback->expires;
}

/*
 * A replica's reply counts for TimeoutMax unless the replica repeats it. Otherwise a faulty
 * replica could be repaired, another one could fail and send the same wrong reply, and so on
 * until f + 1 replies match, although at most f replicas were faulty at any time.
 */
static inline bool still_counts(const struct pbft_client *c, u64 received_at, u64 now)
{
	return now <= received_at + c->cluster->cfg.t_max;
}

static inline bool client_waits(const struct pbft_client *c)
{
	return c->oldest != c->next_t || c->reading || c->parts;
}

static inline bool has_free_slot(const struct pbft_client *c)
{
	return c->next_t < c->oldest + PBFT_CLIENT_WINDOW;
}

static inline bool has_free_index(const struct pbft_client *c)
{
	return !(c->undecided & BIT_ULL(c->next_op % PBFT_CLIENT_WINDOW));
}

/* The longest operation that a READ can carry, because a READ is never fragmented. */
static inline u32 pbft_read_op_max(const struct pbft_client *c)
{
	const u32 room = pbft_cluster_msg_max(c->cluster);

	return min_t(u32, room - sizeof(struct pbft_request) - PBFT_MAC_LEN, PBFT_OP_MAX);
}

/* Schedule the client for this iteration of the transport's loop, or for the next one. */
static inline void client_activate(struct pbft_client *c)
{
	if (list_empty(&c->active))
		list_add_tail(&c->active, &c->transport->active);
}

/* client.c */
/* Size the per-replica arrays for @n replicas, which may discard votes. Return 0 or -ENOMEM. */
int pbft_client_reserve(struct pbft_client *c, u32 n);
/* Derive the keys for the replicas of the transport's cluster. Returns as pbft_client_open(). */
int pbft_client_derive_keys(struct pbft_client *c, const u8 private_key[32]);
void pbft_slot_finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		      const void *result, u32 len);
/* Run the operation's callback, unless it has run already. */
void pbft_client_call_back(struct pbft_client *c, struct callback *callback, int err, u8 status,
			   const void *result, u32 len);
/* Put @op into the next slot, which must be free. Return NULL if memory is short. */
struct slot *pbft_client_new_request(struct pbft_client *c, enum slot_kind kind, const void *op,
				     u32 len);
/* Give an operation the next index in the window, which must be free. Return 0 or -ENOMEM. */
int pbft_client_enqueue(struct pbft_client *c, const void *op, u32 len,
			const struct callback *callback);
/* Count an operation that the program has submitted. */
void pbft_client_submitted(struct pbft_client *c);
/* Fail all outstanding operations with @err, and refuse further ones. */
void pbft_client_end(struct pbft_client *c, int err);
void pbft_client_free(struct pbft_client *c);

/* epoch.c: called at the end of each iteration */
void pbft_transport_track_epoch(struct pbft_transport *t, u64 now);

/* session.c */
/* Choose the first session number, or the next one to try if the previous one was too low. */
bool pbft_client_next_session(struct pbft_client *c);
/* Send HELLO to all replicas, and send all outstanding requests as if for the first time. */
void pbft_client_restart(struct pbft_client *c, u64 now);
/* The cluster knows a newer session. Start another one, or fail everything with -ESTALE. */
void pbft_client_replaced(struct pbft_client *c, u64 now);
/* Enough replicas have confirmed that no other program has opened a session as this client. */
void pbft_client_id_confirmed(struct pbft_client *c, u64 now);

/* Continue in a new session. The caller must ensure that no undecided operation has been sent. */
void pbft_client_new_session(struct pbft_client *c, u64 now);

/* subclient.c */
/* Choose c->sender. Return 0, or -EUSERS if this machine has taken all ids of the key. */
int pbft_subclient_begin(struct pbft_client *c);
void pbft_subclient_release(struct pbft_client *c);
/*
 * Switch to the next sub-client id, because another process has the current one. Return false if
 * sub-clients are disabled, or if an undecided operation has already been sent.
 */
bool pbft_subclient_move(struct pbft_client *c, u64 now);
/* Called whenever the HELLO of an unconfirmed sub-client is retransmitted. */
void pbft_subclient_unanswered(struct pbft_client *c, u64 now);
void pbft_subclient_probe_answered(struct pbft_client *c, u32 replica, u64 now);
void pbft_subclient_renew(struct pbft_client *c, u64 now);

/* fork.c */
int pbft_fork_guard_init(struct fork_guard *g);
void pbft_fork_guard_free(struct fork_guard *g);
/*
 * Call this before numbering a request, sending or receiving. If another process has used the
 * transport since fork(), the calling process gets a new socket and new sessions. Return false if
 * that is not possible.
 */
bool pbft_transport_claim(struct pbft_transport *t);

/* transport.c */
/* As pbft_transport_open(), also with PBFT_TRANSPORT_ALONE. */
int pbft_transport_create(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			  u32 flags);
/* Replace the socket by a new one under the same descriptor. Return 0 or -errno. */
int pbft_transport_new_socket(struct pbft_transport *t);
/* Switch the transport to the cluster @next. On -ENOMEM nothing has changed. */
int pbft_transport_set_cluster(struct pbft_transport *t, const struct pbft_cluster *next);
/* Update the replicas' addresses. The names of @silent are looked up again sooner. */
void pbft_transport_resolve(struct pbft_transport *t, u64 silent);
/* Return -EEXIST if the transport already has a client with this id. */
int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c);
/*
 * Choose the session number of the next HELLO: at least the session's, and unique in the
 * transport.
 */
void pbft_transport_next_hello(struct pbft_client *c);
/* This may free the transport. */
void pbft_transport_detach(struct pbft_client *c);
/* Free the closed clients. If this returns true there were some, and the transport may be freed. */
bool pbft_transport_sweep(struct pbft_transport *t);
/* Run the loop until a callback increments *@called, or until @wait ns have passed. */
int pbft_transport_run(struct pbft_transport *t, u64 wait, int *called);
/* Record that the fragmented message @frag_id, whose fragment was verified, is for @c. */
void pbft_transport_owner(struct pbft_client *c, u32 sender, u64 frag_id);

/* Initialize a slot that has been given its number: clear its votes and build its message. */
void pbft_client_begin(struct pbft_client *c, struct slot *s, const void *op, u32 len);

/* send.c */
void pbft_client_build(struct pbft_client *c, struct slot *s, const void *op, u32 len);
void pbft_client_transmit(struct pbft_client *c, struct slot *s, u64 now);
/* Send the read to the replicas @to. The first call chooses the replier among them. */
void pbft_client_transmit_read(struct pbft_client *c, struct slot *s, u64 to, u64 now);
/*
 * Send to all replicas, with a MAC for each. @data must not change before
 * pbft_transport_flush().
 */
void pbft_client_to_all(struct pbft_client *c, const void *data, u32 len);
void pbft_client_hello(struct pbft_client *c, u64 to);
/* Retransmit the last HELLO unchanged, so that answers to either copy count. */
void pbft_client_resend_hello(struct pbft_client *c, u64 to);
/* Ask the replicas @to whether their release lacks sub-clients. */
void pbft_client_probe(struct pbft_client *c, u64 to);
/*
 * Return true if the replica has never answered, or has left a HELLO unanswered for at least half
 * of Timeout.
 */
bool pbft_client_is_silent(const struct pbft_client *c, u32 replica, u64 now);
void pbft_transport_flush(struct pbft_transport *t);
/* Call this before changing a slot's message, because the send batch may still refer to it. */
void pbft_client_flush_slot(struct pbft_client *c, const struct slot *s);

/* reply.c */
/* Handle a well-formed message. Return false if its MAC was checked and is wrong. */
bool pbft_client_handle(struct pbft_client *c, const void *data,
			const struct pbft_head *head, u64 now);
/* Decrypt a datagram in place. Return true if it is authentic. */
bool pbft_client_decrypt(struct pbft_client *c, void *data, const struct pbft_crypt_head *h,
			 u64 now);
bool pbft_client_lacks_body(const struct pbft_client *c, struct slot *s);
/* Discard the votes that have expired. */
void pbft_client_expire_votes(const struct pbft_client *c, struct slot *s, u64 now);
struct body *pbft_client_find_body(struct slot *s, const struct pbft_digest *digest);

/* read.c */
struct slot *pbft_client_free_read(struct pbft_client *c);
/* Put a READ into the free slot @s. Return false if memory is short. */
bool pbft_client_new_read(struct pbft_client *c, struct slot *s, enum slot_kind kind,
			  const void *op, u32 len);
void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_read_pump(struct pbft_client *c, u64 now);
void pbft_client_read_expire(struct pbft_client *c, u64 now);
u64 pbft_client_read_deadline(const struct pbft_client *c);
void pbft_client_read_end(struct pbft_client *c, int err);

/* audit.c: record an authentic reply */
void pbft_audit_reply(struct pbft_client *c, const struct pbft_reply *m,
		      const struct pbft_head *head);

/* diagnose.c */
struct pbft_report;
/* Called when @s is retransmitted. If it is long overdue, send a health query to find out why. */
void pbft_client_query_health(struct pbft_client *c, const struct slot *s, u64 now);
/* Record a replica's verified REPORT. */
void pbft_client_reported(struct pbft_client *c, const struct pbft_report *m,
			  const struct pbft_head *head, u64 now);
void pbft_client_diagnose(const struct pbft_client *c, FILE *f);

/* timer.c */
void pbft_client_timer_init(struct pbft_client *c, u64 now);
/* Schedule a HELLO to all replicas, and hold back requests until they answer. */
void pbft_client_hold(struct pbft_client *c, u64 now);
u64 pbft_client_held_until(const struct pbft_client *c);
u64 pbft_client_hello_due(const struct pbft_client *c);
u64 pbft_client_timeout(struct pbft_client *c);
void pbft_client_await_body(const struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_pump(struct pbft_client *c, u64 now);
void pbft_client_expire(struct pbft_client *c, u64 now);
void pbft_client_decided(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_hello_acked(struct pbft_client *c, u32 replica, u64 now);
bool pbft_client_may_send(const struct pbft_client *c, const struct slot *s);

#endif /* PBFT_LIBPBFT_CLIENT_PRIV_H */
