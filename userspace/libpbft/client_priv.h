/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Internal state of a client. Its requests are in slot.h, and its socket is in transport.h.
 *
 * Request t of the session occupies slot t % PBFT_CLIENT_WINDOW from its submission until it is
 * decided, which means that enough replicas agree on its result. The slot holds the REQUEST and the
 * replies. Its buffers are kept and only grow, so that nothing is allocated in steady state.
 *
 * The request numbers in struct pbft_client satisfy:
 *
 *	oldest <= first_unsent <= next_t <= oldest + PBFT_CLIENT_WINDOW
 *
 * oldest and first_unsent can move back: to fetch the result of an earlier pbft_client_append(),
 * pbft_client_result() sends that request again from its old slot.
 *
 * The program's ordered operations are numbered separately from requests, because a request may
 * pack several of them (pack.h). Operation n has bit n % PBFT_CLIENT_WINDOW in @undecided.
 */
#ifndef PBFT_LIBPBFT_CLIENT_PRIV_H
#define PBFT_LIBPBFT_CLIENT_PRIV_H

#include <linux/list.h>

#include "core/base/quorum.h"
#include "core/base/frag.h"
#include "core/base/subclient.h"
#include "core/base/wire.h"
#include "lib/config/resolve.h"
#include "libpbft/audit.h"
#include "libpbft/client.h"
#include "lib/ops/kv.h"
#include "lib/util/clock.h"
#include "lib/crypto/link.h"
#include "libpbft/slot.h"
#include "libpbft/transport.h"

/* How long we avoid asking a replica for full results after it has failed to send one. */
#define AVOID_NS	(5 * NSEC_PER_SEC)
#define PBFT_CLIENT_READS	16	/* maximum number of outstanding unordered reads */
/* So many more can be bulk reads, which continue a large transfer (read_window.c). */
#define PBFT_BULK_READS		48
#define PBFT_READ_SLOTS		(PBFT_CLIENT_READS + PBFT_BULK_READS)
/* Maximum number of outstanding operations, counting ordered ones and reads, but no bulk reads. */
#define PBFT_CLIENT_OWED	(PBFT_CLIENT_WINDOW + PBFT_CLIENT_READS)
/*
 * The number of tables in which a client reassembles one replica's fragmented replies. The fragment
 * id selects the table. One table would hold too few replies: under packet loss, each retransmitted
 * reply would evict another incomplete one, and none would be completed.
 */
#define REASM_TABLES	16

struct rx_key {
	u8 id;
	struct pbft_mac_key key;
};

struct peer {
	struct pbft_mac_key tx;
	/*
	 * Keys for verifying this replica's messages: [0] for its latest key generation, and [1]
	 * for the previous one.
	 */
	struct rx_key rx[2];
	u64 rx_old_until;
	struct pbft_link link;	/* used only if the cluster encrypts */
	u8 shared[32];
	u8 public_key[32];
	u64 view;		/* the view that this replica last reported */
	u64 view_at;		/* when this replica reported @view; 0: never */
	/* When this replica's last message arrived, whether or not we verified its MAC. */
	u64 seen_at;
	/*
	 * This replica has failed to send a full result, so do not ask it for another before this
	 * time. 0: no such failure.
	 */
	u64 avoid_until;
	/* Until this time, a read whose replies differ does not wait for this replica's. */
	u64 absent_until;
	u64 quickest;		/* the time that it takes to answer a bulk read that does not queue */
	u64 lateness;		/* moving average of how long after the quorum its results arrive */
	u64 last_whole;		/* the latest bulk read whose result it has sent without a loss */
	bool heard;
	/* The client's newest session, according to this replica's last refusal of a HELLO. */
	u64 known_session;
	/* When we sent the first HELLO that this replica has not answered, or 0. */
	u64 asked;
	/* REASM_TABLES tables for reassembling replies; NULL until a fragment arrives. */
	struct pbft_reasm *reasm;
};

/*
 * Processes that share a client key each use an id of their own, a sub-client id, which they lease
 * from the replicas. This struct tracks how one client obtains and keeps its id. See subclient.c.
 */
struct subclient {
	/* If false, the client always uses its id from the cluster file, never a sub-client id. */
	bool enabled;
	bool locked;		/* we hold this machine's lock on sub-client number @index */
	u32 index, tried;
	/* When we last renewed our lease on the id, by a HELLO to all replicas. */
	u64 renewed_at;
};

/* The congestion control of bulk reads (read_window.c). */
struct read_window {
	u32 bytes;		/* of the results that may be outstanding */
	u32 threshold, most;	/* for @bytes: where it begins to grow slowly, and where it stops */
	u64 lossy;		/* the repliers whose last result has lost a part of its burst */
	u64 halved_at;
	u64 repeat_at;		/* no bulk read is repeated before this time */
};

/* The pacing of fragmented requests (send_pace.c). */
struct send_pace {
	u64 gap;		/* the time for each datagram; 0: they leave in bursts */
	u64 good_gap;		/* that of the last request that needed no repetition */
	u64 hold_until;		/* @gap has been too short, and does not shrink before this time */
	u64 lost_at;		/* when a request was last repeated */
	u64 next_at;		/* when the next fragment may leave */
	u32 bursts;		/* counts the repetitions */
	bool busy;		/* a request may have fragments left to send */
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
	/* The id used in messages: @id, or a sub-client id if other processes share the key. */
	u32 sender;
	struct subclient sub;
	struct pbft_voters voters;
	u64 trusted;		/* the bit of a daemon's own replica, or 0 */
	enum pbft_mac_kind mac;
	u32 capacity;		/* number of replicas for which @peers and @votes are allocated */
	u8 public_key[32];
	u8 private_key[32];	/* kept only to derive the keys of later epochs */
	/*
	 * 0, or the -errno that has stopped this client for good, for example because the new epoch
	 * no longer lists it.
	 */
	int left_behind;
	u64 session;
	u32 attempt;		/* number of session numbers tried before this one */
	/* This session has been in use, so a newer one belongs to another running program. */
	bool begun;
	bool stale;		/* the session has ended, so new operations are refused */
	bool closing;		/* set by pbft_client_close() */

	u64 oldest;		/* the lowest request number t that has no result yet */
	u64 first_unsent;
	u64 next_t;
	/* The highest request number that was ever sent. */
	u64 last_sent_t;
	/*
	 * In messages, the request numbers of each session start at 1. Subtract this offset from a
	 * request's number t to get the number that messages carry.
	 */
	u64 t_offset;
	u64 next_op;		/* the number of the next ordered operation */
	/*
	 * Bitmap of the operations that have no result yet, by operation number modulo the window.
	 */
	u64 undecided;
	struct packer *packer;	/* combines operations into one request; NULL: not in use */
	/*
	 * How many operations were submitted while another was queued. Packing several operations
	 * into one request starts when this reaches BACKLOG_MIN.
	 */
	u32 backlog;
	u32 parts;		/* number of operations that @packer holds */
	/* Moving average of result sizes. It limits how many operations share one request. */
	u32 result_len;
	u32 owed;		/* number of callbacks that have not run yet */
	/* Those of them that a child of fork() has inherited, and that are to get -ESTALE. */
	struct callback *orphans;
	u32 n_orphans;
	bool orphaning;		/* callbacks are added to @orphans instead of being run */
	u32 tasks;		/* open calls, watches, keepalives and locks of <pbft/mvcc.h> */
	int called;		/* callbacks run during the current pbft_client_poll() */
	struct slot slots[PBFT_CLIENT_WINDOW];
	/* Slots for unordered reads. Reads are numbered separately from ordered requests. */
	struct slot reads[PBFT_READ_SLOTS];
	u32 reads_used;		/* no later slot of @reads has ever been used */
	u32 reading;		/* number of @reads that are in use */
	u32 reading_bulk;	/* those of them from PBFT_CLIENT_READS on, which are bulk reads */
	struct read_window bulk;
	u64 slow_repliers;	/* they are asked for a read's full result only now and then */
	u64 slow_tried_at;
	/* When a part of a large result last arrived, and when its read was sent. */
	u64 flowing_at, flowing_sent;
	u64 last_read;
	/*
	 * Bitmap of the quorum that answered fastest, to which reads are sent first; 0: send to
	 * all.
	 */
	u64 read_quorum;
	u64 read_all_at;	/* when a read was last sent to all replicas */
	/* Send reads to all replicas until this time, because @read_quorum was slow. */
	u64 read_all_until;
	u64 read_rtt;		/* smoothed round-trip time of reads that were sent to all */
	/*
	 * The last committed batch, according to the replies to the last long poll (a read whose
	 * replies the replicas may delay until its result changes).
	 */
	u64 batch;
	/*
	 * Until this time, reads are ordered like writes, because recent unordered reads have
	 * failed.
	 */
	u64 order_until;
	struct peer *peers;
	struct vote *votes;

	u64 view;		/* the highest view that f + 1 replicas have reported */

	/* When a request is overdue: see pbft_client_overdue_after(). */
	u8 reply_flags[PBFT_N_MAX];	/* of each replica's last REPLY */
	u64 expected;		/* the latency that these flags announce; 0: none */
	u64 round_trip;		/* of our last HELLO to a quorum */
	bool overdue;		/* the last request was overdue, or a read has timed out */

	/* Round-trip time estimation and congestion control. */
	u64 srtt, rttvar;
	u32 backoff;		/* how many times the retransmission timeout is doubled */
	u64 backoff_at;		/* @backoff does not grow again before this time */
	u64 resent_at;		/* when any request was last retransmitted */
	/* Bytes in flight, congestion window, and slow-start threshold. */
	u32 flight, window, threshold;
	struct send_pace pace;
	u64 rng;

	u64 hello_seq;
	/* The session number in the last HELLO. It identifies that HELLO in the HELLO-ACKs. */
	u64 hello_session;
	u64 hello_first_sent;		/* when the last HELLO was first sent */
	/* Bitmap of the replicas that know a newer session of this client. */
	u64 replaced;
	u64 accepted;		/* bitmap of the replicas that have accepted the last HELLO */
	u64 hello_floor;	/* the next HELLO carries at least this session number */
	/* The subset of @replaced that also reports our client id as leased to another machine. */
	u64 busy;
	/*
	 * Set when f + 1 replicas first answer a HELLO without reporting a newer session of this
	 * client. It holds the session number of that HELLO, and is 0 until then.
	 */
	u64 newest;
	u64 newest_at;		/* when f + 1 replicas confirmed that our session is the newest */
	u64 hello_wait;		/* bitmap of the replicas that have not answered the HELLO */
	u64 recheck_at;		/* when to look for replicas that have stopped answering */
	u64 hello_sent;		/* when the last HELLO was sent */
	/* When the next HELLO is due. Ignored while requests wait for HELLO-ACKs (@held). */
	u64 hello_at;
	u64 hello_interval;
	bool listened;		/* the event loop has read the socket at least once */
	/* Requests are held back until HELLO-ACKs accept the session and name the primary. */
	bool held;
	u64 held_since;

	u64 differing;		/* the replicas whose results have last caused -ENOTUNIQ */
	struct audit audit;
	struct pbft_client_stats stats;
	char explained[1024];	/* the text that pbft_client_explain() returns */
};

static inline struct slot *slot_of(struct pbft_client *c, u64 t)
{
	return &c->slots[t % PBFT_CLIENT_WINDOW];
}

/* Return the request number t that messages carry for the request or read in slot @s. */
static inline u64 pbft_wire_number(const struct pbft_client *c, const struct slot *s)
{
	return s >= c->slots && s < c->slots + PBFT_CLIENT_WINDOW ? s->t - c->t_offset : s->t;
}

static inline u64 all_replicas(const struct pbft_client *c)
{
	return c->n == 64 ? U64_MAX : (1ull << c->n) - 1;
}

/* The word of a daemon's own replica counts like that of all. */
static inline u64 vouched(const struct pbft_client *c, u64 replicas)
{
	return replicas & c->trusted ? all_replicas(c) : replicas;
}

/* Return the size of the request in slot @s with its MACs, as it is sent to each replica. */
static inline u32 slot_bytes(const struct pbft_client *c, const struct slot *s)
{
	return s->msg.len + c->n * PBFT_MAC_LEN;
}

static inline bool slot_is_fragmented(const struct pbft_client *c, const struct slot *s)
{
	return slot_bytes(c, s) > pbft_cluster_msg_max(c->cluster);
}

/*
 * A replica's reply counts only for TimeoutMax after it last arrived. If replies never expired,
 * replicas that are faulty one after the other could together supply f + 1 matching wrong replies,
 * although at most f were faulty at any time.
 */
static inline bool still_counts(const struct pbft_client *c, u64 received_at, u64 now)
{
	return now <= received_at + c->cluster->cfg.t_max;
}

static inline bool client_waits(const struct pbft_client *c)
{
	return c->oldest != c->next_t || c->reading || c->parts;
}

/* Return the replicas that have accepted the client's HELLO. */
static inline u64 client_accepted_by(const struct pbft_client *c)
{
	return vouched(c, pbft_all_voters(&c->voters) & ~c->hello_wait);
}

/*
 * May the client switch to another id? Not while a request is in flight. That request may have
 * executed, and would execute again if it were resent under another id.
 */
static inline bool client_may_move(const struct pbft_client *c)
{
	return c->sub.enabled && c->oldest > c->last_sent_t;
}

static inline bool has_free_slot(const struct pbft_client *c)
{
	return c->next_t < c->oldest + PBFT_CLIENT_WINDOW;
}

static inline bool may_owe_more(const struct pbft_client *c)
{
	return c->owed < PBFT_CLIENT_OWED + c->reading_bulk;
}

static inline bool has_free_read(const struct pbft_client *c)
{
	return c->reading < PBFT_CLIENT_READS + c->reading_bulk;
}

static inline bool is_bulk(const struct pbft_client *c, const struct slot *s)
{
	return s >= c->reads + PBFT_CLIENT_READS;
}

/* Return the best estimate of how long a quorum takes to answer a read. */
static inline u64 read_round_trip(const struct pbft_client *c)
{
	return c->read_rtt ?: c->round_trip;
}

static inline bool has_free_index(const struct pbft_client *c)
{
	return !(c->undecided & BIT_ULL(c->next_op % PBFT_CLIENT_WINDOW));
}

/* Return the size of the longest operation in a READ, which must fit in one datagram. */
static inline u32 pbft_read_op_max(const struct pbft_client *c)
{
	const u32 room = pbft_cluster_msg_max(c->cluster);

	return min_t(u32, room - sizeof(struct pbft_request) - PBFT_MAC_LEN, PBFT_OP_MAX);
}

/* Put the client on the list of those that the transport's event loop will process. */
static inline void client_activate(struct pbft_client *c)
{
	if (list_empty(&c->active))
		list_add_tail(&c->active, &c->transport->active);
}

/* client.c */
/*
 * Resize the per-replica arrays for @n replicas. Replies received so far may be lost. Return 0 or
 * -ENOMEM.
 */
int pbft_client_reserve(struct pbft_client *c, u32 n);
/*
 * Derive the keys for the replicas of the transport's cluster. The return values are those of
 * pbft_client_open().
 */
int pbft_client_derive_keys(struct pbft_client *c, const u8 private_key[32]);
/* Initialize slot @s, whose t is already set: forget old replies, and build the message for @op. */
void pbft_client_begin(struct pbft_client *c, struct slot *s, const void *op, u32 len);
void pbft_slot_finish(struct pbft_client *c, struct slot *s, int err, u8 status,
		      const void *result, u32 len);
/* Run the operation's callback, unless it has run already. */
void pbft_client_call_back(struct pbft_client *c, struct callback *callback, int err, u8 status,
			   const void *result, u32 len);
/* Build a REQUEST for @op in the next slot, which must be free. Return NULL if memory runs out. */
struct slot *pbft_client_new_request(struct pbft_client *c, enum slot_kind kind, const void *op,
				     u32 len);
/*
 * Queue an ordered operation. The window of outstanding operations must have space for it. Return 0
 * or -ENOMEM.
 */
int pbft_client_enqueue(struct pbft_client *c, const void *op, u32 len,
			const struct callback *callback);
/* Count an operation that the program has submitted. */
void pbft_client_submitted(struct pbft_client *c);
/* Fail all outstanding operations with @err, and refuse further ones. */
void pbft_client_end(struct pbft_client *c, int err);
void pbft_client_free(struct pbft_client *c);

/* Is this what the replicas store in place of a result that they have dropped? */
static inline bool is_dropped(u8 status, const void *result, u32 len)
{
	return status == PBFT_ST_APP_ERROR && len == strlen(PBFT_DROPPED_TEXT) &&
	       !memcmp(result, PBFT_DROPPED_TEXT, len);
}

/* fork.c */
void pbft_client_fail_orphans(struct pbft_client *c);

/* session.c */
/*
 * Choose the first session number, or a higher one if the replicas know a newer session. The number
 * exceeds @known. Return false if there is none left to try.
 */
bool pbft_client_next_session(struct pbft_client *c, u64 known);
/* Send HELLO to all replicas, and send all outstanding requests as if for the first time. */
void pbft_client_restart(struct pbft_client *c, u64 now);
/*
 * Handle the refusal of a HELLO by f + 1 replicas: go on with another session or id if no request
 * is in flight, or else fail all operations with -ESTALE.
 */
void pbft_client_refused(struct pbft_client *c, u64 now);
/* Call after each HELLO-ACK: prepare to win back the few replicas that know a newer session. */
void pbft_client_outbid(struct pbft_client *c);
/* Fail all operations with -ESTALE, because a newer session has replaced ours. */
void pbft_client_end_stale(struct pbft_client *c);

/* Start a new session. Call this only if none of the pending operations has been sent yet. */
void pbft_client_new_session(struct pbft_client *c, u64 now);

/* subclient.c */
/*
 * Choose c->sender, an id that no other process with this key uses on this machine. Return 0, or
 * -EUSERS if all are taken.
 */
int pbft_subclient_begin(struct pbft_client *c);
void pbft_subclient_release(struct pbft_client *c);
void pbft_subclient_end(struct pbft_client *c);
/*
 * Switch to the next sub-client id, because another process with the same key has the current one.
 * Return false if sub-clients are disabled, or if an operation has been sent and has no result yet.
 */
bool pbft_subclient_move(struct pbft_client *c, u64 now);
/* Try another id if the replicas are split over ours. Called on each repeat of the HELLO. */
void pbft_subclient_unanswered(struct pbft_client *c, u64 now);
void pbft_subclient_renew(struct pbft_client *c, u64 now);

/* send.c */
void pbft_client_build(struct pbft_client *c, struct slot *s, const void *op, u32 len);
void pbft_client_transmit(struct pbft_client *c, struct slot *s, u64 now);
/* Send the next fragment of the request in @s to the replicas in @to. */
void pbft_client_send_fragment(struct pbft_client *c, struct slot *s, u64 to);
/* Start the timers of the request in @s, whose last datagram has just left. */
void pbft_client_sent(struct pbft_client *c, struct slot *s, u64 now);
/* Send the request in @s to the replicas that its last transmission has left out. */
void pbft_client_copy(struct pbft_client *c, struct slot *s, u64 now);
/* Send all replicas a copy of the request in @s that asks none of them for a large result. */
void pbft_client_ask_digests(struct pbft_client *c, struct slot *s);
/* Let a replica of the bitmap @among send the full result of the read in @s. */
void pbft_client_set_replier(struct pbft_client *c, struct slot *s, u64 among, u64 now);
/* Send the read in @s to the replicas in the bitmap @to. */
void pbft_client_transmit_read(struct pbft_client *c, struct slot *s, u64 to);
/*
 * Queue a message for all replicas, with a MAC for each. @data must not change before
 * pbft_transport_flush().
 */
void pbft_client_to_all(struct pbft_client *c, const void *data, u32 len);
void pbft_client_hello(struct pbft_client *c, u64 to);
/* Retransmit the last HELLO unchanged, so that answers to either copy count. */
void pbft_client_resend_hello(struct pbft_client *c, u64 to);
/* Tell all replicas that the session has ended, and that its id is free. They do not answer. */
void pbft_client_last_hello(struct pbft_client *c);
/*
 * Return true if the replica has never answered, or has left a HELLO unanswered for at least half
 * of Timeout.
 */
bool pbft_client_is_silent(const struct pbft_client *c, u32 replica, u64 now);
void pbft_transport_flush(struct pbft_transport *t);
/* Call this before changing a slot's message, because queued datagrams may still point to it. */
void pbft_client_flush_slot(struct pbft_client *c, const struct slot *s);

/* send_pace.c */
u64 pbft_send_pace_gap(struct pbft_client *c, u64 now);
/* The fragmented request in @s is about to be repeated, and will then wait for @timeout. */
void pbft_send_pace_lost(struct pbft_client *c, const struct slot *s, u64 timeout, u64 now);
/* The fragmented request in @s has got its result without a repetition. */
void pbft_send_pace_delivered(struct pbft_client *c, const struct slot *s, u64 now);
/* Send the fragments that are due. */
void pbft_send_pace_pump(struct pbft_client *c, u64 now);

/* reply.c */
/* Handle a well-formed message. Return false if its MAC was checked and is wrong. */
bool pbft_client_handle(struct pbft_client *c, const void *data,
			const struct pbft_head *head, u64 now);
/* Decrypt a datagram in place. Return true if it is authentic. */
bool pbft_client_decrypt(struct pbft_client *c, void *data, const struct pbft_crypt_head *h,
			 u64 now);
bool pbft_client_lacks_body(const struct pbft_client *c, struct slot *s);
/* Discard the replies in slot @s that are too old to count; see still_counts(). */
void pbft_client_expire_votes(const struct pbft_client *c, struct slot *s, u64 now);
struct body *pbft_client_find_body(struct slot *s, const struct pbft_digest *digest);

/* read.c */
struct slot *pbft_client_free_read(struct pbft_client *c);
/* Put a READ into the free slot @s. Return false if memory is short. */
bool pbft_client_new_read(struct pbft_client *c, struct slot *s, enum slot_kind kind,
			  const void *op, u32 len);
/*
 * Send a packed READ that the caller has encoded, and whose result it will split. It cannot be
 * ordered, because its operations have no place in the window. So where pbft_client_read() would
 * order it, this returns -EAGAIN, or passes that to @done.
 */
int pbft_client_read_packed(struct pbft_client *c, const void *op, u32 len, pbft_done_fn done,
			    void *arg);
/*
 * Like pbft_client_read(), for a read that continues a large transfer, and whose result no later
 * write changes. The caller keeps the results that it expects within c->bulk.bytes.
 */
int pbft_client_read_bulk(struct pbft_client *c, const void *op, u32 len, u64 timeout,
			  pbft_done_fn done, void *arg);
void pbft_client_read_voted(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_read_pump(struct pbft_client *c, u64 now);
void pbft_client_read_expire(struct pbft_client *c, u64 now);
u64 pbft_client_read_deadline(const struct pbft_client *c);
void pbft_client_read_end(struct pbft_client *c, int err);

/* read_votes.c */
/* How the replies to a read compare. Except for @best, the fields are bitmaps of replicas. */
struct read_tally {
	const struct vote *best;	/* a reply of the heaviest agreeing group, or NULL */
	u64 agreeing;		/* that group */
	u64 differing, refusing;
	u64 missing;		/* they have been asked, and have not answered */
	bool agreed;		/* @agreeing is a quorum */
};

struct read_tally pbft_read_tally(const struct pbft_client *c, const struct slot *s);

/* read_repeat.c: a function that returns false has given up, and the read is to be ordered. */
/* Return how long a read first waits for a quorum. */
u64 pbft_read_timeout(const struct pbft_client *c);
/* Send the read in @s to the replicas in @to, as if for the first time. */
void pbft_read_begin(struct pbft_client *c, struct slot *s, u64 to, u64 now);
/* Send the read to the replicas that have not been asked yet. Return false if there are none. */
bool pbft_read_ask_others(struct pbft_client *c, struct slot *s, u64 now);
/* Call this after each reply that leaves the read without a result. */
bool pbft_read_await_body(struct pbft_client *c, struct slot *s, const struct read_tally *t, u64 now);
/* Call this when no quorum can agree any more. */
bool pbft_read_disputed(struct pbft_client *c, struct slot *s, const struct read_tally *t, u64 now);
/* Call this for each fragment from the replier. Its result has @count. */
void pbft_read_fragment_arrived(struct pbft_client *c, struct slot *s, u32 count, u64 now);
/* Call this at slot_resend_due(). */
bool pbft_read_overdue(struct pbft_client *c, struct slot *s, u64 now);

/* read_window.c */
void pbft_read_window_init(struct pbft_client *c);
/* Adjust the window, and judge the replier, after the read in @s has got its result @body. */
void pbft_read_delivered(struct pbft_client *c, const struct slot *s, const struct body *body, u64 now);
/* The replies of @senders to the read in @s have been lost, or several of their fragments. */
void pbft_read_lost(struct pbft_client *c, const struct slot *s, u64 senders, u64 now);
/* Record that a full result from @replier has come @late after the quorum, or has not come in that time. */
void pbft_read_judge_replier(struct pbft_client *c, u32 replier, u64 late);
/* Return those replicas of @among that may be asked for a full result now. */
u64 pbft_read_repliers(struct pbft_client *c, u64 among, u64 now);

/* audit.c */
/* Make room for the counts of @n replicas. Return 0 or -ENOMEM. */
int pbft_audit_reserve(struct pbft_client *c, u32 n);
/* Call this whenever c->cluster has changed. */
void pbft_audit_new_epoch(struct pbft_client *c);
void pbft_audit_free(struct pbft_client *c);
/* The replicas in the bitmap @who agree on the result of @s, which is @body unless that is NULL. */
void pbft_audit_agreed(struct pbft_client *c, struct slot *s, u64 who, const struct body *body, u64 now);
/* An authentic reply of @replica has a result that does not match the digest beside it. */
void pbft_audit_false_digest(struct pbft_client *c, u32 replica, u64 now);
/*
 * @m is a reply that no slot awaits, and has not been authenticated. Return true if that is all that
 * the audit needs of it. Otherwise pass it to pbft_audit_late(), if it is authentic. Only its header
 * is read there unless @whole is set.
 */
bool pbft_audit_skims(struct pbft_client *c, const struct pbft_reply *m, u32 sender, u64 now);
void pbft_audit_late(struct pbft_client *c, const struct pbft_reply *m, u32 sender, bool whole, u64 now);

/* diagnose.c */
struct pbft_report;
/*
 * Called when the request in @s is retransmitted. If it is long overdue, ask the replicas for
 * health reports, so that a timeout can be explained.
 */
void pbft_client_query_health(struct pbft_client *c, const struct slot *s, u64 now);
/* Return the largest value of the u64 at offset @field that a quorum of the reports reach, or 0. */
u64 pbft_client_reported_by_quorum(const struct pbft_client *c, size_t field);
/* Record a replica's verified REPORT. */
void pbft_client_reported(struct pbft_client *c, const struct pbft_report *m,
			  const struct pbft_head *head, u64 now);
void pbft_client_diagnose(const struct pbft_client *c, FILE *f);

/* timer.c */
/* Return a random number below @limit. It is not fit for keys. */
u64 pbft_client_random(struct pbft_client *c, u64 limit);
void pbft_client_timer_init(struct pbft_client *c, u64 now);
/* Schedule a HELLO to all replicas, and hold back requests until they answer. */
void pbft_client_hold(struct pbft_client *c, u64 now);
u64 pbft_client_held_until(const struct pbft_client *c);
u64 pbft_client_hello_due(const struct pbft_client *c);
u64 pbft_client_timeout(struct pbft_client *c);
/* Record the expected latency in the @flags of a REPLY. */
void pbft_client_expect(struct pbft_client *c, u32 replica, u8 flags);
u64 pbft_client_overdue_after(const struct pbft_client *c);
void pbft_client_restart_timer(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_repeat_soon(const struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_await_body(const struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_partly_answered(const struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_pump(struct pbft_client *c, u64 now);
void pbft_client_expire(struct pbft_client *c, u64 now);
void pbft_client_decided(struct pbft_client *c, struct slot *s, u64 now);
void pbft_client_hello_acked(struct pbft_client *c, u32 replica, u64 now);
bool pbft_client_may_send(const struct pbft_client *c, const struct slot *s);

/* recover.c */
/* Call this before a HELLO is repeated. */
void pbft_client_check_port(struct pbft_client *c, u64 now);
/* Fail the operations of the request in @s with @err, and free the slot. */
void pbft_client_give_up(struct pbft_client *c, struct slot *s, int err);
/* Is the window full, and @s its oldest request, whose result is so late that it may be lost? */
bool pbft_client_is_blocked_by(const struct pbft_client *c, const struct slot *s, u64 now);
/*
 * Call this before the oldest request is retransmitted, with the last batch that the cluster is known
 * to have executed. @skipped: the replicas lack its predecessor, although that has had a result.
 * Return true if the request is given up instead.
 */
bool pbft_client_check_session(struct pbft_client *c, u64 executed, bool skipped, u64 now);

#endif /* PBFT_LIBPBFT_CLIENT_PRIV_H */
