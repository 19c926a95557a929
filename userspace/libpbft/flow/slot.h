/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A client keeps each outstanding request or read in a slot, together with its timers and the
 * replies that have arrived for it.
 */
#ifndef PBFT_LIBPBFT_FLOW_SLOT_H
#define PBFT_LIBPBFT_FLOW_SLOT_H

#include "core/base/frag.h"
#include "libpbft/accept/accept.h"

enum slot_state {
	SLOT_FREE,
	SLOT_QUEUED,	/* not sent yet */
	SLOT_SENT,
	SLOT_ORDER,	/* a read that must be resubmitted as an ordered request */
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

/* The transmission of a fragmented request (send.c). */
struct paced {
	u64 to;			/* the bitmap of the replicas that get it */
	u64 gap;		/* send_pace.gap when it began */
	u32 left;		/* the fragments that have not been sent yet; no timer runs meanwhile */
	u32 burst, next;	/* they select the next fragment; see pbft_frag_order() */
};

struct slot {
	u64 t;
	u8 state;		/* enum slot_state */
	u8 index;		/* in flow.slots */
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
	u64 asked;		/* the bitmap of the replicas that it was sent to */
	u64 expires;		/* when the first of its operations times out; 0: never */
	u64 logged_in;		/* the result of a request that has ended with PBFT_ST_LOGGED */
	struct ballot ballot;
	struct paced paced;
	struct read_progress read;
	struct pbft_reasm *reasm;	/* a read's fragments from its replier; NULL until needed */
};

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

#endif /* PBFT_LIBPBFT_FLOW_SLOT_H */
