/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Which replies convince a client? This layer has the rule on which users' safety rests. It has no
 * socket, clock, key or callback: it is given authentic replies and the time of their arrival.
 */
#ifndef PBFT_LIBPBFT_ACCEPT_ACCEPT_H
#define PBFT_LIBPBFT_ACCEPT_ACCEPT_H

#include "core/base/quorum.h"
#include "core/base/wire.h"
#include "lib/ops/kv.h"
#include "lib/util/buf.h"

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

/* The replies to one request or read. */
struct ballot {
	struct vote *votes;	/* each replica's reply, indexed by replica id */
	struct body body[BODIES];
	/* The last batch in which the replicas skipped the request, because they lacked another. */
	u64 out_of_order;
	/* A reply that its sender has replaced by a different one. The audit judges it too. */
	struct vote retracted;
	u8 retracted_by;
};

/* The voters whose replies count, and the view that they have reported. */
struct accept {
	struct pbft_voters voters;
	u64 trusted;		/* the bit of a daemon's own replica, or 0 */
	bool read_only;		/* the settings ReadOnly and TimeoutMax */
	u64 t_max;
	u64 view;		/* the highest view that f + 1 replicas have reported */
	struct reported_view {
		u64 view;
		u64 at;		/* 0: never */
	} reported[PBFT_N_MAX];
};

static inline u64 all_replicas(const struct accept *a)
{
	return pbft_all_voters(&a->voters);
}

/* The word of a daemon's own replica counts like that of all. */
static inline u64 vouched(const struct accept *a, u64 replicas)
{
	return replicas & a->trusted ? all_replicas(a) : replicas;
}

/*
 * A replica's reply counts only for TimeoutMax after it last arrived. If replies never expired,
 * replicas that are faulty one after the other could together supply f + 1 matching wrong replies,
 * although at most f were faulty at any time.
 */
static inline bool still_counts(const struct accept *a, u64 received_at, u64 now)
{
	return now <= received_at + a->t_max;
}

/* Is this what the replicas store in place of a result that they have dropped? */
static inline bool is_dropped(u8 status, const void *result, u32 len)
{
	return status == PBFT_ST_APP_ERROR && len == strlen(PBFT_DROPPED_TEXT) &&
	       !memcmp(result, PBFT_DROPPED_TEXT, len);
}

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

/* ---- view.c ---------------------------------------------------------------------------- */

/* Begin the epoch with the settings @cfg. */
void pbft_accept_follow(struct accept *a, const struct pbft_config *cfg);
void pbft_accept_view(struct accept *a, u32 sender, u64 view, u64 now);

/* ---- ballot.c: stores replies ---------------------------------------------------------- */

enum reply_form {
	REPLY_VALID,
	REPLY_MALFORMED,
	REPLY_FALSE_DIGEST,	/* its result does not have the digest beside it */
};

/* Check this before the reply is added to @b. */
enum reply_form pbft_ballot_check(const struct ballot *b, const struct pbft_reply *m);
/* Store the reply @m of replica @sender in place of its earlier one, and discard expired ones. */
void pbft_ballot_add(const struct accept *a, struct ballot *b, const struct pbft_reply *m,
		     u32 sender, u64 now);
/* Discard the replies that are too old to count; see still_counts(). */
void pbft_ballot_expire(const struct accept *a, struct ballot *b, u64 now);
/* Return the bitmap of the replicas that have a reply in @b. */
u64 pbft_ballot_answered(const struct accept *a, const struct ballot *b);
const struct body *pbft_ballot_body(const struct ballot *b, const struct pbft_digest *digest);
void pbft_ballot_free(struct ballot *b);

static inline void ballot_forget_votes(const struct accept *a, struct ballot *b)
{
	memset(b->votes, 0, a->voters.n * sizeof(*b->votes));
}

static inline void ballot_clear(const struct accept *a, struct ballot *b)
{
	for (u32 i = 0; i < BODIES; i++)
		b->body[i].used = false;
	b->retracted.given = false;
	ballot_forget_votes(a, b);
}

/* ---- request_rule.c -------------------------------------------------------------------- */

enum ruling_kind {
	RULING_IGNORED,		/* the reply does not count */
	RULING_WAIT,
	RULING_NO_BODY,		/* the replicas agree, but none of them has sent the full result */
	RULING_RESULT,
	RULING_LOGGED,		/* the request has committed in batch @seq */
	RULING_OUT_OF_ORDER,	/* batch @seq has skipped it, because an earlier one was missing */
	RULING_STALE,		/* a newer session has replaced the request's */
	RULING_DIFFERENT,	/* the results of @who differ so much that none can be accepted */
};

struct ruling {
	u8 status;
	const struct body *body;
	u64 who;		/* the replicas that have sent this result */
	u64 dissenting;		/* those that have sent another */
	u64 seq;
};

/*
 * Add the valid reply @m to a request's ballot, and say what follows from the replies so far.
 * @logged: the request has PBFT_REQUEST_LOGGED.
 */
enum ruling_kind pbft_ballot_rule(const struct accept *a, struct ballot *b,
				  const struct pbft_reply *m, u32 sender, bool logged, u64 now,
				  struct ruling *r);
/* Return true if enough replicas agree on the result's digest, but the full result is missing. */
bool pbft_ballot_lacks_body(const struct accept *a, const struct ballot *b);

/* ---- read_rule.c ----------------------------------------------------------------------- */

/* How the replies to a read compare. Except for @best, the fields are bitmaps of replicas. */
struct read_tally {
	const struct vote *best;	/* a reply of the heaviest agreeing group, or NULL */
	u64 agreeing;		/* that group */
	u64 differing, refusing;
	u64 missing;		/* they have been asked, and have not answered */
	bool agreed;		/* @agreeing is a quorum */
};

struct read_tally pbft_ballot_tally(const struct accept *a, const struct ballot *b, u64 asked);

#endif /* PBFT_LIBPBFT_ACCEPT_ACCEPT_H */
