/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The membership, which is part of the replicated state, and the operations on it
 * (Documentation/operate/members.rst). It depends only on the log and its agreed time.
 */
#ifndef PBFT_LIB_MEMBERSHIP_MEMBERS_H
#define PBFT_LIB_MEMBERSHIP_MEMBERS_H

#include "lib/util/clock.h"
#include "lib/certificate/certificate.h"
#include "change.h"

/* Lifetime of a READY or MISSING vote. */
#define PBFT_MEMBER_VOTE_TTL		(60 * NSEC_PER_SEC)
#define PBFT_CHANGE_TTL	(600 * NSEC_PER_SEC)	/* lifetime of a pending change */
#define PBFT_MEMBERS_MAX	(2u << 20)		/* bytes, encoded */

/* Stored in this layout, with 8 bytes per number. Times are agreed times, and 0 means never. */
struct pbft_members_state {
	u64 replaced_at;		/* when a missing voter was last replaced */
	u64 misses[PBFT_N_MAX];		/* for each voter, the voters that it reports as missing */
	u64 missed_at[PBFT_N_MAX];	/* for each voter, when it made that report */
	struct {			/* all 0 without a next epoch */
		u64 since;
		/*
		 * 1 + the id of the missing voter that is being replaced; 0: administrators have
		 * signed the change.
		 */
		u64 replaces;
		/* When each member reported READY, indexed by its id in this epoch. */
		u64 ready_at[PBFT_N_MAX];
		/* When enough members had reported READY; the others then get a grace period. */
		u64 enough_at;
		/* The last batch of this epoch; 0: the change is not final. */
		u64 end;
	} next;
};

/* All zero: the membership has not been bootstrapped. */
struct pbft_members {
	struct pbft_cluster *now, *next;
	struct pbft_members_state is;
	/* The earliest batch that revoked a client that @now still lists, or 0. */
	u64 first_removed;
	bool changed;			/* since it was encoded */
	u8 *bytes;			/* the encoding; it begins with the digest of the rest */
	u32 len;
};

/* ---- operations -------------------------------------------------------------------- */

#define PBFT_MEMBERS_MAGIC	"\0pbftop\1"
/* The result of all operations of a revoked client. */
#define PBFT_REVOKED_TEXT	"this client was revoked"

/* An operation, whose code is enum pbft_members_type, or a result: 0 is done, 1 is refused. */
struct pbft_members_op {
	char magic[8];
	u8 code;
	u8 body[PBFT_OP_MAX - 9];
};

#define PBFT_MEMBERS_HEAD	offsetof(struct pbft_members_op, body)

enum pbft_members_type {
	PBFT_MEMBERS_PAD,	/* no body; it only fills a batch */
	PBFT_MEMBERS_BOOTSTRAP,	/* the body is a bootstrap certificate */
	PBFT_MEMBERS_CHANGE,	/* the body is the text of the change */
	PBFT_MEMBERS_READY,
	PBFT_MEMBERS_MISSING,
	PBFT_MEMBERS_SHOW,
};

struct pbft_members_ready {
	__le64 since;		/* identifies the pending change */
	__le32 serial;
	u8 public_key[32], sign_key[32];
	u8 proof[PBFT_SIGNATURE_LEN];	/* signs the preceding fields with @sign_key */
} __packed;

struct pbft_members_missing {
	__le32 epoch;
	__le64 voters;
} __packed;

/*
 * In a request: the digest that the client has, and the offset to read from. In a reply: the
 * current digest, the total length, and the bytes from that offset.
 */
struct pbft_members_show {
	u8 digest[PBFT_DIGEST_LEN];
	__le32 at;
	u8 bytes[];
} __packed;

/* ---- members.c: the rules. These return 0, -ENOMEM, or -EINVAL with a message in @why. */

/*
 * Call before each batch to start an epoch, drop revoked clients, and expire or finalize a change.
 */
int pbft_members_batch(struct pbft_members *m, const struct pbft_log_head *head);
int pbft_members_change(struct pbft_members *m, const struct pbft_change *ch,
			const struct pbft_log_head *head, char *why);
int pbft_members_ready(struct pbft_members *m, u32 client, const struct pbft_members_ready *r,
		       const struct pbft_log_head *head);
int pbft_members_missing(struct pbft_members *m, u32 client, const struct pbft_members_missing *w,
			 const struct pbft_log_head *head);
/*
 * Bitmaps by this epoch's ids: the members whose READY is wanted, those whose READY is valid at
 * @time, and the voters that a quorum reports as missing.
 */
u64 pbft_members_awaited(const struct pbft_members *m);
u64 pbft_members_reported(const struct pbft_members *m, u64 time);
u64 pbft_members_missed(const struct pbft_members *m, u64 time);
bool pbft_members_serves(const struct pbft_members *m, u32 client);

/* ---- encode.c: these return 0, -ENOMEM or -EBADMSG ---------------------------------- */

int pbft_members_encode(struct pbft_members *m);
int pbft_members_decode(struct pbft_members *m, const void *bytes, u32 len);
/* Does the encoding of @m have this digest? */
bool pbft_members_match(const struct pbft_members *m, const void *digest);
void pbft_members_free(struct pbft_members *m);

/* ---- ops.c ---------------------------------------------------------------------------- */

/* Build an operation in @op, and return its length. */
u32 pbft_members_op(struct pbft_members_op *op, u8 code, const void *body, u32 len);
bool pbft_is_members_op(const void *op, u32 len);
struct pbft_digest pbft_ready_digest(const struct pbft_members_ready *r);
/* Return the unsigned certificate that bootstraps the cluster from @file, as pbft_cert_new(). */
struct pbft_cert *pbft_bootstrap_cert(const struct pbft_cluster *file);
/* Does @op bootstrap the cluster from @file, which may be NULL? Return 1, 0 or -ENOMEM. */
int pbft_members_bootstraps(const struct pbft_cluster *file, const struct pbft_members_op *op,
			    u32 len);
/*
 * Return the length of @result, or -ENOMEM. Results are part of the state and must be the same in
 * all releases, so they carry no error message. A client gets one by running pbft_members_change()
 * on the membership that SHOW returns.
 */
int pbft_members_execute(struct pbft_members *m, const struct pbft_cluster *file, u32 client,
			 const struct pbft_log_head *head, const struct pbft_members_op *op, u32 len,
			 struct pbft_members_op *result);

/* A client's piecewise download of the membership. Initially all zero; the caller frees @bytes. */
struct pbft_members_fetch {
	u8 *bytes;
	u32 got;
};

/* Build the next SHOW operation of a client that has @m. Return its length. */
u32 pbft_members_fetch_op(const struct pbft_members_fetch *f, const struct pbft_members *m,
			  struct pbft_members_op *op);
/*
 * Process its result. Return 0 if @m is up to date, -EAGAIN if another SHOW is needed, -ENODATA
 * before the bootstrap, or an error of pbft_members_decode().
 */
int pbft_members_fetch_result(struct pbft_members_fetch *f, struct pbft_members *m,
			      const struct pbft_members_op *result, u32 len);

#endif /* PBFT_LIB_MEMBERSHIP_MEMBERS_H */
