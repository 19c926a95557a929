/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A client keeps each outstanding request or read in a slot, together with its timers and the
 * replies that have arrived for it.
 */
#ifndef PBFT_LIBPBFT_SLOT_H
#define PBFT_LIBPBFT_SLOT_H

#include <stdlib.h>

#include "core/base/frag.h"
#include "lib/util/buf.h"
#include "libpbft/client.h"

/* Maximum number of distinct full results stored per operation, since replicas may disagree. */
#define BODIES		2

/* One replica's reply to one operation. */
struct vote {
	bool given;
	bool tentative;
	u64 received_at;		/* when this reply last arrived */
	u8 status;
	u32 len;		/* of the whole result, as the replica says */
	u64 view;
	u64 seq;
	/*
	 * Only for a READ-REPLY: the replica's result is the same in every state from batch @since
	 * to batch @seq.
	 */
	u64 since;
	struct pbft_digest digest;
};

/*
 * A full result from a reply, as opposed to only its digest. It has been checked against @digest.
 */
struct body {
	bool used;
	u8 sender;
	struct pbft_digest digest;
	struct buf bytes;
};

enum slot_state {
	SLOT_FREE,
	SLOT_QUEUED,	/* not sent yet */
	SLOT_SENT,
	SLOT_ORDER,	/* a read that must be resubmitted as an ordered request */
};

enum slot_kind {
	SLOT_OPERATION,	/* one of the program's operations, with its callback */
	SLOT_PACKED,
	/*
	 * Fetches one result of a multi-operation (packed) request that did not fit in the reply.
	 */
	SLOT_DEFERRED,
	SLOT_QUERY,	/* asks whether a request may hold several operations */
};

struct callback {
	/* The operation's completion callback has not run yet. */
	bool owed;
	u64 expires;		/* when the operation times out; 0: never */
	pbft_done_fn done;
	void *arg;
};

/* How far a read has come, and how often it was repeated (read_repeat.c). */
struct read_progress {
	u8 repeats;
	u8 unanswered;		/* those of them that were due to missing replies */
	u8 asked_replier;	/* those that asked the current replier for its result again */
	bool disputed;		/* it has been repeated because the replies differed */
	u8 beside;		/* how many other bulk reads were outstanding at its submission */
	u64 agreed_at;		/* when a quorum first agreed under the current replier, or 0 */
	/* When the first fragment arrived since the replier was last asked, or 0, and its burst. */
	u64 fragments_since;
	u32 fragments_arrived, fragments_missing;
	u32 fragments_held;	/* of all bursts, when the replier was last asked */
};

/* The transmission of a fragmented request (send_pace.c). */
struct paced {
	u64 to;			/* the bitmap of the replicas that get it */
	u64 gap;		/* send_pace.gap when it began */
	u32 left;		/* the fragments that have not been sent yet; no timer runs meanwhile */
	u32 burst, next;	/* they select the next fragment; see pbft_frag_order() */
};

struct slot {
	u64 t;
	u8 state;		/* enum slot_state */
	u8 kind;		/* enum slot_kind */
	/*
	 * Set on retransmission: send the request to all replicas, and ask each for the full
	 * result. Asking for the full result modifies the message, so that part is deferred until
	 * the MACs are next computed (see @unchanged_resends).
	 */
	bool to_all;
	/*
	 * When we retransmitted the request to get the full result, after the replicas agreed on
	 * its digest, or 0. A retransmission before that agreement does not count, because the
	 * replicas may still execute the original request, which asks only one replica for the full
	 * result.
	 */
	u64 body_asked_at;
	u8 early_resends;	/* times that @resend_early_at was set; at most EARLY_MAX */
	/*
	 * How many times this fragmented request was retransmitted unchanged, still asking only one
	 * replica for the full result. It is left unchanged because replicas can combine fragments
	 * only from identical transmissions.
	 */
	u8 unchanged_resends;
	/* A long poll: replicas may delay their reply until its result changes. */
	bool waits;
	bool unordered;		/* this read fails instead of being ordered */
	bool measures;		/* this read is used to measure the round-trip time */
	bool sealed;		/* the MACs in @msg are up to date */
	/*
	 * Number of the last batch of outgoing datagrams that used @msg. That batch must be sent
	 * before @msg changes.
	 */
	u64 batch;
	/*
	 * The last batch that the cluster had executed when this request was last retransmitted. It
	 * has risen at each of the @ignored retransmissions since the time @ignored_since.
	 */
	u64 executed, ignored_since;
	u32 ignored;
	bool skipped;		/* meanwhile the replicas have lacked its predecessor */
	/* The replica that is to send the full result, or PBFT_REPLIER_ALL. */
	u8 replier;
	/* The encoded REQUEST. msg.len covers its header and body, but not the MACs. */
	struct buf msg;
	u64 first_sent, last_sent;
	u64 resend_at;
	u64 copy_at;		/* when the backups get the request too; 0: they have it */
	/*
	 * A second retransmission time besides @resend_at, or 0. It is set when some replies or
	 * fragments have arrived, because the rest are then probably in transit or lost. A read
	 * waits until @resend_at for a quorum, and until this time for the full result.
	 */
	u64 resend_early_at;
	/*
	 * The last batch in which the replicas skipped this request, because an earlier request of
	 * our session was missing.
	 */
	u64 out_of_order;
	u64 asked;		/* the bitmap of the replicas that it was sent to */
	/* The number of the first application operation that this request carries. */
	u64 op;
	u64 parts;		/* for SLOT_PACKED, the bitmap of its operations (pack.h) */
	struct callback callback;
	struct body body[BODIES];
	struct paced paced;
	struct read_progress read;
	struct pbft_reasm *reasm;	/* a read's fragments from its replier; NULL until needed */
	struct vote *votes;	/* each replica's reply, indexed by replica id */
	/* A reply that its sender has replaced by a different one. The audit judges it all the same. */
	struct vote retracted;
	u8 retracted_by;
};

/* Fill in @v from the reply @m. The view of a read and the range of a request mean nothing. */
static inline void vote_from(struct vote *v, const struct pbft_reply *m, u64 now)
{
	const bool read = m->hdr.type == PBFT_READ_REPLY;

	v->given = true;
	v->tentative = !read && m->flags & PBFT_REPLY_TENTATIVE;
	v->received_at = now;
	v->status = m->status;
	v->len = le32_to_cpu(m->full_len);
	v->view = read ? 0 : le64_to_cpu(m->hdr.view);
	v->seq = le64_to_cpu(m->hdr.seq);
	v->since = v->seq - min(v->seq, (u64)le16_to_cpu(m->same));
	memcpy(&v->digest, &m->result_digest, sizeof(v->digest));
}

static inline struct pbft_request *request_of(const struct slot *s)
{
	return (struct pbft_request *)s->msg.data;
}

static inline u64 slot_resend_due(const struct slot *s)
{
	return s->resend_early_at ? min(s->resend_early_at, s->resend_at) : s->resend_at;
}

/* Does the request in @s ask only one replica for the full result? */
static inline bool slot_has_replier(const struct slot *s)
{
	return s->replier != PBFT_REPLIER_ALL;
}

/* Return when an operation with @timeout expires, or 0 (never) if @timeout is 0 or overflows. */
static inline u64 expires_at(u64 now, u64 timeout)
{
	return timeout && timeout < U64_MAX - now ? now + timeout : 0;
}

static inline bool has_expired(const struct callback *callback, u64 now)
{
	return callback->owed && callback->expires && now >= callback->expires;
}

#endif /* PBFT_LIBPBFT_SLOT_H */
