/* SPDX-License-Identifier: GPL-2.0 */
/*
 * When is a message sent, and when is it sent again? This layer knows requests and reads, but not
 * the operations in them.
 *
 * Request t of the session occupies slot t % PBFT_CLIENT_WINDOW from its submission until it is
 * decided, which means that enough replicas agree on its result. The slot holds the REQUEST and the
 * replies. Its buffers are kept and only grow, so that nothing is allocated in steady state.
 *
 * The request numbers in struct flow satisfy:
 *
 *	oldest <= first_unsent <= next_t <= oldest + PBFT_CLIENT_WINDOW
 *
 * oldest and first_unsent can move back: to fetch the result of an earlier pbft_client_append(),
 * pbft_client_result() sends that request again from its old slot.
 */
#ifndef PBFT_LIBPBFT_FLOW_FLOW_H
#define PBFT_LIBPBFT_FLOW_FLOW_H

#include "libpbft/audit/audit.h"
#include "libpbft/session/session.h"
#include "slot.h"

/* How long we avoid asking a replica for full results after it has failed to send one. */
#define AVOID_NS	(5 * NSEC_PER_SEC)
#define PBFT_CLIENT_READS	16	/* maximum number of outstanding unordered reads */
/* So many more can be bulk reads, which continue a large transfer (read_window.c). */
#define PBFT_BULK_READS		48
#define PBFT_READ_SLOTS		(PBFT_CLIENT_READS + PBFT_BULK_READS)
#define FIRST_READ		PBFT_CLIENT_WINDOW	/* the reads' slots follow those of the requests */
#define SLOTS			(FIRST_READ + PBFT_READ_SLOTS)

/* How well a replica sends full results. */
struct replier {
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
};

/* The congestion control of bulk reads (read_window.c). */
struct read_window {
	u32 bytes;		/* of the results that may be outstanding */
	u32 threshold, most;	/* for @bytes: where it begins to grow slowly, and where it stops */
	u64 lossy;		/* the repliers whose last result has lost a part of its burst */
	u64 halved_at;
	u64 repeat_at;		/* no bulk read is repeated before this time */
};

/* The pacing of fragmented requests (pace.c). */
struct send_pace {
	u64 gap;		/* the time for each datagram; 0: they leave in bursts */
	u64 good_gap;		/* that of the last request that needed no repetition */
	u64 hold_until;		/* @gap has been too short, and does not shrink before this time */
	u64 lost_at;		/* when a request was last repeated */
	u64 next_at;		/* when the next fragment may leave */
	u32 bursts;		/* counts the repetitions */
	bool busy;		/* a request may have fragments left to send */
};

struct flow {
	struct accept *accept;
	struct channel *channel;
	struct audit *audit;
	struct session *session;
	struct pbft_client_stats *stats;
	const struct pbft_cluster *cluster;
	u32 n;
	u32 capacity;		/* number of replicas for which @votes is allocated */
	struct vote *votes;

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
	/* The replicas whose results have last caused -ENOTUNIQ. */
	u64 differing;

	/* When a request is overdue: see pbft_flow_overdue_after(). */
	u8 reply_flags[PBFT_N_MAX];	/* of each replica's last REPLY */
	u64 expected;		/* the latency that these flags announce; 0: none */
	bool overdue;		/* the last request was overdue, or a read has timed out */

	/* Round-trip time estimation and congestion control. */
	u64 srtt, rttvar;
	u32 backoff;		/* how many times the retransmission timeout is doubled */
	u64 backoff_at;		/* @backoff does not grow again before this time */
	u64 resent_at;		/* when any request was last retransmitted */
	/* Bytes in flight, congestion window, and slow-start threshold. */
	u32 flight, window, threshold;
	struct send_pace pace;

	/* Unordered reads are numbered separately from ordered requests. */
	u32 reads_used;		/* no later slot of a read has ever been used */
	u32 reading;		/* the number of those slots that are in use */
	u32 reading_bulk;	/* those of them from PBFT_CLIENT_READS on, which are bulk reads */
	u64 to_order;		/* the bitmap of those in the state SLOT_ORDER */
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
	u64 resting;		/* the replicas whose latest READ-REPLY has waited for a share */
	u64 read_rtt;		/* smoothed round-trip time of reads that were sent to all */
	/*
	 * The last committed batch, according to the replies to the last long poll (a read whose
	 * replies the replicas may delay until its result changes).
	 */
	u64 batch;
	/* Until this time, reads are ordered like writes, because no quorum has answered one. */
	u64 order_until;

	struct replier peers[PBFT_N_MAX];
	struct slot slots[SLOTS];
};

/* What the caller has to do after a reply or a timer. */
enum outcome_kind {
	OUTCOME_NONE,
	OUTCOME_RESULT,		/* pass it on at once, because it lies in the slot, which is free again */
	OUTCOME_LOST,		/* fail the request's operations with @err; the slot is free too */
	OUTCOME_REFUSED,	/* release the read's slot, or call pbft_read_order() */
	OUTCOME_STALE,		/* fail all operations, because a newer session has replaced ours */
	OUTCOME_ABANDON,	/* fail all requests, and begin a new session */
};

struct outcome {
	u8 kind;		/* enum outcome_kind */
	u8 status;
	u32 len;
	int err;
	struct slot *slot;
	void *result;		/* NULL if @len is 0 */
};

static inline void set_result(struct outcome *o, struct slot *s, u8 status, void *result, u32 len)
{
	*o = (struct outcome){ OUTCOME_RESULT, status, len, 0, s, len ? result : NULL };
}

static inline struct slot *slot_of(struct flow *f, u64 t)
{
	return &f->slots[t % PBFT_CLIENT_WINDOW];
}

static inline struct slot *read_slot(struct flow *f, u32 i)
{
	return &f->slots[FIRST_READ + i];
}

static inline bool is_read(const struct slot *s)
{
	return s->index >= FIRST_READ;
}

static inline bool is_bulk(const struct slot *s)
{
	return s->index >= FIRST_READ + PBFT_CLIENT_READS;
}

/* Return the request number t that messages carry for the request or read in slot @s. */
static inline u64 wire_number(const struct flow *f, const struct slot *s)
{
	return is_read(s) ? s->t : s->t - f->t_offset;
}

/* Return the size of the request in slot @s with its MACs, as it is sent to each replica. */
static inline u32 slot_bytes(const struct flow *f, const struct slot *s)
{
	return s->msg.len + f->n * PBFT_MAC_LEN;
}

static inline bool slot_is_fragmented(const struct flow *f, const struct slot *s)
{
	return slot_bytes(f, s) > pbft_cluster_msg_max(f->cluster);
}

static inline bool has_free_slot(const struct flow *f)
{
	return f->next_t < f->oldest + PBFT_CLIENT_WINDOW;
}

static inline bool has_free_read(const struct flow *f)
{
	return f->reading < PBFT_CLIENT_READS + f->reading_bulk;
}

/* Return the best estimate of how long a quorum takes to answer a read. */
static inline u64 read_round_trip(const struct flow *f)
{
	return f->read_rtt ?: f->session->round_trip;
}

/* Does a correct replica say that reads wait for their role's share? */
static inline bool reads_rest(const struct flow *f)
{
	return f->resting && pbft_has_honest(&f->accept->voters, f->resting);
}

static inline bool flow_waits(const struct flow *f)
{
	return f->oldest != f->next_t || f->reading;
}

/* Call this before changing a slot's message, because queued datagrams may still point to it. */
static inline void flush_slot(struct flow *f, const struct slot *s)
{
	if (s->batch == f->channel->port->batch)
		pbft_port_flush(f->channel->port);
}

/* ---- slots.c --------------------------------------------------------------------------- */

/* The caller has set the pointers of @f, and nothing else. */
void pbft_flow_init(struct flow *f);
void pbft_flow_free(struct flow *f);
/* Make room for @n replicas. Replies received so far may be lost. Return 0 or -ENOMEM. */
int pbft_flow_reserve(struct flow *f, u32 n);
/* Move all messages to the channel's present epoch. */
void pbft_flow_follow(struct flow *f);
/* Send all messages as if for the first time. With @renumber, the oldest request gets number 1. */
void pbft_flow_restart(struct flow *f, bool renumber);
/* Build a REQUEST for @op in the next slot, which must be free. Return NULL if memory runs out. */
struct slot *pbft_flow_new_request(struct flow *f, const void *op, u32 len, u64 expires);
/* Send the finished request in @s again, to all replicas, and without PBFT_REQUEST_LOGGED. */
void pbft_flow_ask_result(struct flow *f, struct slot *s, u64 expires);
/* Return a free slot for an ordinary or a @bulk read, or NULL. */
struct slot *pbft_flow_free_read(struct flow *f, bool bulk);
/* Put a READ into the free slot @s. Return false if memory is short. */
bool pbft_flow_new_read(struct flow *f, struct slot *s, const void *op, u32 len, u64 expires);
/* Free the slot, unless it is free already. Its result stays until the next reply arrives. */
void pbft_flow_release(struct flow *f, struct slot *s);

/* ---- read.c ---------------------------------------------------------------------------- */

/* Have the read in @s ordered. */
void pbft_read_order(struct flow *f, struct slot *s);

/* ---- timer.c. @full: the caller cannot take a further ordered operation ---------------- */

/* Send what has not been sent yet, as far as the window allows. */
void pbft_flow_pump(struct flow *f, u64 now);
/* Handle the expired timers. After an outcome, call this again. */
void pbft_flow_expire(struct flow *f, bool full, u64 now, struct outcome *o);
u64 pbft_flow_deadline(const struct flow *f);

/* ---- send.c ---------------------------------------------------------------------------- */

/* If the operations in @s are long overdue, ask for the health reports that explain a timeout. */
void pbft_flow_query_health(struct flow *f, const struct slot *s, u64 now);

/* ---- reply.c: these return false if the message is invalid, and may set *@o ------------- */

bool pbft_flow_reply(struct flow *f, const struct pbft_reply *m, const struct pbft_head *head,
		     bool full, u64 now, struct outcome *o);
bool pbft_flow_read_reply(struct flow *f, const struct pbft_reply *m, const struct pbft_head *head,
			  u64 now, struct outcome *o);
/* Handle an authentic fragment of a READ-REPLY. */
bool pbft_flow_read_fragment(struct flow *f, const struct pbft_fragment *m, u32 sender, u64 now,
			     struct outcome *o);
/* An authentic fragment of a REPLY has arrived, and others are still missing. */
void pbft_flow_reply_begun(struct flow *f, u64 now);

#endif /* PBFT_LIBPBFT_FLOW_FLOW_H */
