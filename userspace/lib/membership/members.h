/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The part of the replicated state that says who takes part, and the operations on it
 * (Documentation/operate/members.rst). All follows from the log and its agreed time.
 */
#ifndef PBFT_LIB_MEMBERSHIP_MEMBERS_H
#define PBFT_LIB_MEMBERSHIP_MEMBERS_H

#include "lib/util/clock.h"
#include "lib/certificate/certificate.h"
#include "change.h"

#define PBFT_MEMBER_VOTE_LIFE		(60 * NSEC_PER_SEC)	/* of READY and MISSING */
#define PBFT_CHANGE_LIFE	(600 * NSEC_PER_SEC)	/* of a change that waits */
#define PBFT_MEMBERS_MAX	(2u << 20)		/* bytes, encoded */

/* Stored as it stands here, each number in 8 bytes. Times are agreed ones; 0: never. */
struct pbft_members_facts {
	u64 replaced_at;		/* a missing voter was, last */
	u64 misses[PBFT_N_MAX];		/* whom each voter misses ... */
	u64 missed_at[PBFT_N_MAX];	/* ... and when it said so */
	struct {			/* all 0 without a next epoch */
		u64 since;
		u64 replaces;		/* 1 + the id of a missing voter; 0: the change was signed */
		u64 ready_at[PBFT_N_MAX];	/* by the ids of this epoch */
		u64 enough_at;		/* the rest is waited for a little longer */
		u64 end;		/* the last batch of this epoch; 0: the change may be dropped */
	} next;
};

/* All zero: the cluster is not founded. */
struct pbft_members {
	struct pbft_cluster *now, *next;
	struct pbft_members_facts is;
	u64 first_removed;		/* the least Removed among now's clients, or 0 */
	bool changed;			/* since it was encoded */
	u8 *bytes;			/* the encoding; it begins with the digest of the rest */
	u32 len;
};

/* ---- operations -------------------------------------------------------------------- */

#define PBFT_MEMBERS_MAGIC	"\0pbftop\1"
#define PBFT_REVOKED_TEXT	"this client was revoked"	/* the result of all its operations */

/* An operation, with enum pbft_members_type, or its result, with 0: done and 1: refused. */
struct pbft_members_op {
	char magic[8];
	u8 code;
	u8 body[PBFT_OP_MAX - 9];
};

#define PBFT_MEMBERS_HEAD	offsetof(struct pbft_members_op, body)

enum pbft_members_type {
	PBFT_MEMBERS_PAD,	/* nothing: it fills a batch */
	PBFT_MEMBERS_FOUND,	/* a statement */
	PBFT_MEMBERS_CHANGE,	/* its text */
	PBFT_MEMBERS_READY,
	PBFT_MEMBERS_MISSING,
	PBFT_MEMBERS_SHOW,
};

struct pbft_members_ready {
	__le64 since;		/* of the change that is meant */
	__le32 serial;
	u8 public_key[32], sign_key[32];
	u8 proof[PBFT_SIGNATURE_LEN];	/* of all before it, by that key */
} __packed;

struct pbft_members_missing {
	__le32 epoch;
	__le64 voters;
} __packed;

/* Asked: what is known, and from where on. Answered: what there is, its length, and those bytes. */
struct pbft_members_show {
	u8 digest[PBFT_DIGEST_LEN];
	__le32 at;
	u8 bytes[];
} __packed;

/* ---- members.c: the rules. These return 0, -ENOMEM, or -EINVAL with a sentence in @why. */

/* Before each batch: the epoch begins, removed clients go, a change lapses or becomes final. */
int pbft_members_batch(struct pbft_members *m, const struct pbft_log_head *head);
int pbft_members_change(struct pbft_members *m, const struct pbft_change *ch,
			const struct pbft_log_head *head, char *why);
int pbft_members_ready(struct pbft_members *m, u32 client, const struct pbft_members_ready *r,
		       const struct pbft_log_head *head);
int pbft_members_missing(struct pbft_members *m, u32 client, const struct pbft_members_missing *w,
			 const struct pbft_log_head *head);
/* Sets, by the ids of this epoch: whose READY is of use; whose counts at @time; whom a quorum misses. */
u64 pbft_members_asked(const struct pbft_members *m);
u64 pbft_members_said(const struct pbft_members *m, u64 time);
u64 pbft_members_missed(const struct pbft_members *m, u64 time);
bool pbft_members_serves(const struct pbft_members *m, u32 client);

/* ---- encode.c: these return 0, -ENOMEM or -EBADMSG ---------------------------------- */

int pbft_members_encode(struct pbft_members *m);
int pbft_members_decode(struct pbft_members *m, const void *bytes, u32 len);
/* Is @m the one whose encoding begins so? */
bool pbft_members_are(const struct pbft_members *m, const void *digest);
void pbft_members_free(struct pbft_members *m);

/* ---- ops.c ---------------------------------------------------------------------------- */

/* Make one. Return its length. */
u32 pbft_members_op(struct pbft_members_op *op, u8 code, const void *body, u32 len);
bool pbft_is_members_op(const void *op, u32 len);
struct pbft_digest pbft_ready_digest(const struct pbft_members_ready *r);
/* What voters sign to found the cluster with @file. As pbft_cert_new(). */
struct pbft_cert *pbft_bootstrap_cert(const struct pbft_cluster *file);
/* Does this operation found it with @file, which may be NULL? 1, 0 or -ENOMEM. */
int pbft_members_founds(const struct pbft_cluster *file, const struct pbft_members_op *op, u32 len);
/*
 * Return the length of @result, or -ENOMEM. Results are part of the state and so the same in all
 * releases. They have no sentence: pbft_members_change() on what SHOW brings gives one.
 */
int pbft_members_execute(struct pbft_members *m, const struct pbft_cluster *file, u32 client,
			 const struct pbft_log_head *head, const struct pbft_members_op *op, u32 len,
			 struct pbft_members_op *result);

/* A client's way to the members, piece by piece. It begins all zero; @bytes is for free(). */
struct pbft_members_fetch {
	u8 *bytes;
	u32 got;
};

/* The next operation of one that has @m. Return its length. */
u32 pbft_members_ask(const struct pbft_members_fetch *f, const struct pbft_members *m,
		     struct pbft_members_op *op);
/* Its result. 0: @m is up to date; -EAGAIN: ask on; -ENODATA: not founded; or as for decoding. */
int pbft_members_take(struct pbft_members_fetch *f, struct pbft_members *m,
		      const struct pbft_members_op *result, u32 len);

#endif /* PBFT_LIB_MEMBERSHIP_MEMBERS_H */
