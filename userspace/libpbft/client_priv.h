/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The inside of a client and of its transport, shared by client*.c.
 *
 * Operation t of the session lives in slot t % PBFT_CLIENT_WINDOW from submit
 * until it is decided, together with its REQUEST and the replies to it. Buffers
 * stay with their slot and only grow: in steady state nothing is allocated.
 * pbft_client_result() opens a slot again; oldest and first_unsent then go back to it.
 *
 *	oldest <= first_unsent <= next_t <= oldest + PBFT_CLIENT_WINDOW
 */
#ifndef PBFT_LIBPBFT_CLIENT_PRIV_H
#define PBFT_LIBPBFT_CLIENT_PRIV_H

#include <linux/list.h>
#include <sys/socket.h>

#include "core/base/quorum.h"
#include "core/base/frag.h"
#include "core/base/wire.h"
#include "lib/certificate/fetch.h"
#include "libpbft/client.h"
#include "lib/util/clock.h"
#include "lib/crypto/crypto.h"
#include "lib/util/udp.h"

#define TX_FRAGS	16	/* different fragments in one batch of datagrams */
#define AVOID_NS	(5 * NSEC_PER_SEC)	/* a replier that failed us */
#define PBFT_TRANSPORT_ALONE	(1u << 31)	/* for one client, without offload */
#define PBFT_CLIENT_READS	16	/* without an order, at a time */
#define BODIES		2	/* contradicting results kept for one operation */

struct bytes {
	u8 *data;
	u32 cap, len;
};

/* What one replica says about one operation. */
struct vote {
	bool given;
	bool tentative;
	u64 said;		/* when it was heard last */
	u8 status;
	u64 view;
	u64 seq;
	u64 since;		/* READ-REPLY: it has been so from here to seq */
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

struct slot {
	u64 t;
	u8 state;		/* enum slot_state */
	bool owed;		/* the callback */
	bool to_all;		/* retransmitted: every replica gets it and answers in full */
	bool sealed;		/* authenticated as it stands */
	u64 batch;		/* of datagrams, that may hold this message */
	u8 replier;		/* asked for the result, or PBFT_REPLIER_ALL */
	struct bytes msg;	/* the REQUEST; len counts header and body */
	u64 first_sent, last_sent;
	u64 resend_at;
	u64 expires;		/* 0: never */
	u64 out_of_order;	/* highest batch known to have skipped it */
	pbft_done_fn done;
	void *arg;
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
	u8 shared[32];
	u8 public_key[32];
	u64 view;		/* last it said it is in */
	u64 view_said;		/* ... and when; 0: never */
	u64 avoid_until;	/* did not send a result it was asked for; 0: did */
	bool heard;
	u64 asked;		/* the first HELLO since it was heard last; 0: none */
	struct pbft_reasm reasm;
};

struct address {
	struct sockaddr_storage addr;
	socklen_t len;
};

/* Whose message a fragment of a replica belongs to, by the message's id. */
struct fragment_owner {
	u64 id;
	u32 client;		/* 0: none */
};

/* How a transport keeps up with a cluster that can change itself. */
struct follow {
	struct pbft_cluster *cluster;	/* of a later epoch than the program's; NULL: none yet */
	u64 since;		/* answers have stayed away; 0: they have not */
	u64 ask_at, look_at;
	u32 turn;		/* counts the voters that were asked alone */
	struct pbft_ask ask;
};

/* See client_fork.c. */
struct fork_guard {
	unsigned long uses, *shared_uses;
	bool lost;		/* another process has used the transport */
};

/* A socket, and the clients that share it. */
struct pbft_transport {
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	int fd;
	struct fork_guard guard;
	bool shared;		/* made for several clients */
	bool closing;		/* ends with the last client */
	bool calling;		/* a callback runs */
	struct list_head closed;	/* clients that wait for the end of the turn */
	struct address *replicas;
	struct follow *follow;	/* NULL: it does not */

	u32 count;		/* clients */
	struct list_head clients;
	struct list_head active;	/* those that something happened to */
	bool heard_all;		/* what had arrived is read, in this turn */
	u64 look_at;		/* no client's deadline is earlier, of those not active */
	u64 last_session;
	u32 hash_mask;
	struct pbft_client **by_id, **by_greeting;
	struct fragment_owner *owners;	/* OWNERS for each replica; from the first on */
	int called;		/* callbacks made during pbft_transport_poll() */

	u64 batch;		/* number of the batch of datagrams */
	struct pbft_udp_tx tx;
	u8 (*mac)[PBFT_MAC_LEN];	/* for each datagram of the batch */
	struct pbft_hello hello;
	u8 *frag;		/* TX_FRAGS of mtu bytes; allocated when first needed */
	u32 frags;
	struct pbft_udp_rx rx;
	u64 strangers;		/* datagrams for none of the clients */
	struct inquiry *inquiry;	/* NULL: nothing has been overdue yet */
	u32 inquirer;		/* the client that has asked last */
};

struct pbft_client {
	struct pbft_transport *transport;
	struct list_head entry;		/* in transport->clients */
	struct list_head active;	/* in transport->active, or alone */
	struct list_head closed;	/* in transport->closed */
	struct pbft_client *next_id, *next_greeting;	/* of the same hash */
	const struct pbft_cluster *cluster;
	struct pbft_wire_id wire;
	u32 id, n;
	struct pbft_voters voters;
	enum pbft_mac_kind mac;
	u32 room;		/* for so many replicas, in peers and votes */
	u8 public_key[32];
	u8 private_key[32];	/* kept only by one that follows */
	int left_behind;	/* -errno: it is no client of the next epoch */
	u64 session;
	u32 rung;		/* how often another session was tried before this one */
	bool begun;		/* the cluster may have executed something of this session */
	bool resent;		/* ... if another program is this client, too */
	bool doubt;		/* is there such a program? the answers to a HELLO will tell */
	bool stale;		/* the session has been replaced */
	bool closing;		/* by pbft_client_close() */

	u64 oldest;		/* lowest t not decided */
	u64 first_unsent;
	u64 next_t;
	u32 owed;		/* callbacks */
	int called;		/* callbacks made by this poll */
	struct slot slots[PBFT_CLIENT_WINDOW];
	struct slot reads[PBFT_CLIENT_READS];	/* t: the number of the read */
	u32 reading;		/* ... of them not free */
	u64 last_read;
	u64 order_until;	/* reads are ordered: the last ones had to be */
	struct peer *peers;
	struct vote *votes;

	u64 view;		/* believed */

	/* how fast the cluster is, and how much to have on the way */
	u64 srtt, rttvar;
	u32 backoff;		/* the timeout is doubled this often */
	u64 backoff_at;		/* no further step before */
	u64 resent_at;		/* last retransmission of any operation */
	u32 flight, window, threshold;	/* bytes of requests sent and not decided */
	u64 rng;

	u64 hello_seq;
	u64 greeting;		/* the session that the last HELLO named: no other did */
	u64 greeted_at;		/* when it was sent first */
	u64 replaced;		/* replicas that answered it by "there is a newer one" */
	u64 newest;		/* the greeting by which f + 1 had taken this session for the newest */
	u64 newest_at;		/* ... and when */
	u64 hello_wait;		/* replicas that have not answered */
	u64 hello_sent;		/* the last HELLO */
	u64 hello_at;		/* next HELLO, once it is not held */
	u64 hello_interval;
	bool listened;		/* what had arrived before the first turn is read */
	bool held;		/* requests wait until we know the view, but not for ever */
	u64 held_since;

	struct pbft_client_stats stats;
	char explained[1024];	/* by pbft_client_explain() */
};

static inline struct slot *slot_of(struct pbft_client *c, u64 t)
{
	return &c->slots[t % PBFT_CLIENT_WINDOW];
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

/* What this request puts on the wire to each replica. */
static inline u32 slot_bytes(const struct pbft_client *c, const struct slot *s)
{
	return s->msg.len + c->n * PBFT_MAC_LEN;
}

/* When an operation expires; 0: never, as after more time than the clock has. */
static inline u64 expires_at(u64 now, u64 timeout)
{
	return timeout && timeout < U64_MAX - now ? now + timeout : 0;
}

/*
 * What one replica has said counts for TimeoutMax unless it says it again. It may have
 * been faulty and be repaired since, and another one be faulty now and say the same: never
 * more than f at a time, and yet f + 1 words.
 */
static inline bool still_counts(const struct pbft_client *c, u64 said, u64 now)
{
	return now <= said + c->cluster->cfg.t_max;
}

static inline bool client_waits(const struct pbft_client *c)
{
	return c->oldest != c->next_t || c->reading;
}

/* Something happened to it: it gets its part of this turn, or of the next. */
static inline void client_activate(struct pbft_client *c)
{
	if (list_empty(&c->active))
		list_add_tail(&c->active, &c->transport->active);
}

/* client.c */
/* Have room for @n replicas. Votes may be forgotten by it. Return 0 or -ENOMEM. */
int pbft_client_room(struct pbft_client *c, u32 n);
/* Take the replicas of the transport's cluster. Returns as pbft_client_open(). */
int pbft_client_meet(struct pbft_client *c, const u8 private_key[32]);
void pbft_slot_finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		      const void *result, u32 len);
/* Once for each operation. */
void pbft_client_call_back(struct pbft_client *c, struct slot *s, int err, u8 status,
			   const void *result, u32 len);
/* Whatever is outstanding ends with @err, and nothing follows. */
void pbft_client_end(struct pbft_client *c, int err);
void pbft_client_free(struct pbft_client *c);

/* client_follow.c: at the end of each turn */
void pbft_transport_follow(struct pbft_transport *t, u64 now);

/* client_session.c */
/* The first number for a session, and where the clock is no use, the next one to try. */
bool pbft_client_next_session(struct pbft_client *c);
/* Greet all replicas, and send all that is outstanding as if for the first time. */
void pbft_client_begin_again(struct pbft_client *c, u64 now);
/* The cluster knows a newer session. Begin another one, or end all with -ESTALE. */
void pbft_client_replaced(struct pbft_client *c, u64 now);
/* As many as are needed say that no other program has greeted them since. */
void pbft_client_alone(struct pbft_client *c, u64 now);

/* client_fork.c */
int pbft_fork_guard_init(struct fork_guard *g);
void pbft_fork_guard_free(struct fork_guard *g);
/* Before anything is numbered, sent or received. false: the transport is another process's. */
bool pbft_fork_guard_claim(struct fork_guard *g);

/* client_transport.c */
/* As pbft_transport_open(), also with PBFT_TRANSPORT_ALONE. */
int pbft_transport_make(struct pbft_transport **transport, const struct pbft_cluster *cluster,
			u32 flags);
/* Speak to @next from here on. -ENOMEM: nothing has changed. */
int pbft_transport_turn_to(struct pbft_transport *t, const struct pbft_cluster *next);
/* -EEXIST: it has a client of this id. */
int pbft_transport_attach(struct pbft_transport *t, struct pbft_client *c);
/* A number for the next HELLO, from the session's on, that no other client uses. */
void pbft_transport_greeting(struct pbft_client *c);
/* The transport may end by it. */
void pbft_transport_detach(struct pbft_client *c);
/* Free the clients that are closed. true: there were some, and the transport may be gone. */
bool pbft_transport_sweep(struct pbft_transport *t);
/* Turns, until one makes a callback that counts in *@called, or @wait ns are over. */
int pbft_transport_run(struct pbft_transport *t, u64 wait, int *called);
/* An authentic fragment says whose message it belongs to. */
void pbft_transport_owner(struct pbft_client *c, u32 sender, u64 frag_id);

/* A place that has its number: nobody has answered yet, and its message is made. */
void pbft_client_begin(struct pbft_client *c, struct slot *s, const void *op, u32 len);

/* client_send.c */
void pbft_client_build(struct pbft_client *c, struct slot *s, const void *op, u32 len);
void pbft_client_transmit(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_transmit_read(struct pbft_client *c, struct slot *s, u64 now);
/* With a MAC for each. @data stays as it is until pbft_transport_flush(). */
void pbft_client_to_all(struct pbft_client *c, const void *data, u32 len);
void pbft_client_hello(struct pbft_client *c, u64 to);
/* The same one once more: answers to either count. */
void pbft_client_hello_again(struct pbft_client *c, u64 to);
/* It was never heard, or not since it was greeted half of Timeout ago or earlier. */
bool pbft_client_is_silent(const struct pbft_client *c, u32 replica, u64 now);
void pbft_transport_flush(struct pbft_transport *t);
/* Before a message changes: an earlier copy of it may wait to be sent. */
void pbft_client_settle(struct pbft_client *c, const struct slot *s);

/* client_reply.c */
/* A well-formed message; true: authentic, as far as that was of interest. */
bool pbft_client_handle(struct pbft_client *c, const void *data,
			const struct pbft_head *head, u64 now);
bool pbft_client_lacks_body(const struct pbft_client *c, struct slot *s);
/* Votes that count no more are as if never given. */
void pbft_client_forget(const struct pbft_client *c, struct slot *s, u64 now);
struct body *pbft_client_find_body(struct slot *s, const struct pbft_digest *digest);

/* client_read.c */
void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_read_pump(struct pbft_client *c, u64 now);
void pbft_client_read_expire(struct pbft_client *c, u64 now);
u64 pbft_client_read_deadline(const struct pbft_client *c);
void pbft_client_read_end(struct pbft_client *c, int err);

/* client_why.c */
struct pbft_report;
/* @s is sent again. */
void pbft_client_inquire(struct pbft_client *c, const struct slot *s, u64 now);
/* An authentic REPORT of a replica. */
void pbft_client_reported(struct pbft_client *c, const struct pbft_report *m,
			  const struct pbft_head *head, u64 now);
void pbft_client_why(const struct pbft_client *c, FILE *f);

/* client_timer.c */
void pbft_client_timer_init(struct pbft_client *c, u64 now);
/* All replicas are to be greeted; requests wait for their answers. */
void pbft_client_hold(struct pbft_client *c, u64 now);
u64 pbft_client_held_until(const struct pbft_client *c);
u64 pbft_client_hello_due(const struct pbft_client *c);
u64 pbft_client_timeout(struct pbft_client *c);
void pbft_client_pump(struct pbft_client *c, u64 now);
void pbft_client_expire(struct pbft_client *c, u64 now);
void pbft_client_decided(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_greeted(struct pbft_client *c, u32 replica, u64 now);
bool pbft_client_may_send(const struct pbft_client *c, const struct slot *s);

#endif /* PBFT_LIBPBFT_CLIENT_PRIV_H */
