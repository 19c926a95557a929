/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The membership, which is part of the replicated state, and the operations on it
 * (Documentation/operate/members.rst). The membership depends only on the replicated log and the
 * timestamps of its batches.
 */
#ifndef PBFT_LIB_MEMBERSHIP_MEMBERS_H
#define PBFT_LIB_MEMBERSHIP_MEMBERS_H

#include <pbft/kv.h>

#include "lib/util/clock.h"
#include "lib/certificate/certificate.h"
#include "lib/ledger/note.h"
#include "rules.h"

/*
 * How long a member's vote stays valid. A vote says either that the member is ready for a
 * membership change, or that it cannot reach certain voters.
 */
#define PBFT_MEMBER_VOTE_TTL		(60 * NSEC_PER_SEC)
#define PBFT_CHANGE_TTL	(600 * NSEC_PER_SEC)	/* a pending membership change expires after this */
#define PBFT_MEMBERS_MAX	(2u << 20)		/* max. bytes of the encoded membership */

/*
 * The members' votes on a membership change, and the progress of that change. The struct is stored
 * as it is, with 8 bytes per number. Times are batch timestamps, and 0 means never.
 */
struct pbft_members_state {
	u64 replaced_at;		/* when a standby last replaced an unreachable voter */
	u64 misses[PBFT_N_MAX];		/* for each voter, the voters that it cannot reach */
	u64 missed_at[PBFT_N_MAX];	/* for each voter, when it reported its @misses */
	struct {			/* the pending membership change; all 0 if there is none */
		u64 since;
		/*
		 * If the change replaces an unreachable voter automatically, that voter's id plus
		 * 1. It is 0 for a change that administrators have signed.
		 */
		u64 replaces;
		/*
		 * When each member reported that it is ready for the membership change, indexed by
		 * its id in this epoch.
		 */
		u64 ready_at[PBFT_N_MAX];
		/*
		 * The time at which enough members had reported that they are ready for the next
		 * epoch. The grace period for the remaining members starts then.
		 */
		u64 enough_at;
		/*
		 * The last batch of this epoch. It is 0 until the membership change is final, and
		 * its roster is signed.
		 */
		u64 end;
	} next;
};

/*
 * The voters sign the next epoch's roster before theirs ends, so the chain of rosters has no gap
 * (lib/ledger/chain.h). They submit their signatures as operations.
 */
struct pbft_members_ledger {
	struct pbft_digest roster;	/* the hash of this epoch's; zero before cluster version 7 */
	bool signing;			/* the pending change is final, and its roster is fixed */
	struct pbft_note_signatures next;
};

/*
 * The configuration of this epoch and, while a change is pending, of the next. The struct is all
 * zero until the cluster file has been put into the log (the bootstrap).
 */
struct pbft_members {
	struct pbft_cluster *now, *next;
	struct pbft_rules *rules;	/* of access control; the same for both epochs */
	/* The enabled cluster version, or 0. It is not encoded: set it before an operation. */
	u32 version;
	struct pbft_members_state is;
	struct pbft_members_ledger ledger;
	/*
	 * Revoked clients stay listed in @now for a while. This is the sequence number at which the
	 * first of them was revoked, or 0 if there is none.
	 */
	u64 first_removed;
	bool changed;			/* the membership has changed since @bytes was encoded */
	/* The encoded membership; it begins with the digest of the rest. */
	u8 *bytes;
	u32 len;
};

/* ---- operations -------------------------------------------------------------------- */

#define PBFT_MEMBERS_MAGIC	"\0pbftop\1"

/*
 * A membership operation or its result. In an operation @code is an enum pbft_members_type. In a
 * result it is 0 for success and 1 for a refusal.
 */
struct pbft_members_op {
	char magic[8] __nonstring;
	u8 code;
	u8 body[PBFT_OP_MAX - 9];
};

#define PBFT_MEMBERS_HEAD	offsetof(struct pbft_members_op, body)

enum pbft_members_type {
	PBFT_MEMBERS_PAD,	/* a no-op without a body, submitted only to advance the log */
	/* Stores the initial membership. The body is a PBFT_CERT_BOOTSTRAP certificate. */
	PBFT_MEMBERS_BOOTSTRAP,
	PBFT_MEMBERS_CHANGE,	/* the body is the text of a membership change */
	PBFT_MEMBERS_READY,
	PBFT_MEMBERS_MISSING,
	PBFT_MEMBERS_SHOW,
	/* The result is the enabled cluster version in one byte, or before version 3 a refusal. */
	PBFT_MEMBERS_VERSION,
	PBFT_MEMBERS_ENDORSE,	/* the body is a voter's signature of the next roster */
	/* The body is a le32. The result has that piece of the chain, or nothing after the last. */
	PBFT_MEMBERS_ROSTERS,
	/*
	 * Begins the saving of a snapshot. The result has the batch and the state's bytes, each as a
	 * le64, or nothing for a client that may not read all keys.
	 */
	PBFT_MEMBERS_POSITION,
};

struct pbft_members_ready {
	__le64 since;		/* start time of the pending membership change, used as its id */
	__le32 serial;
	u8 public_key[32], sign_key[32];
	/* Signature of the preceding fields, made with the private half of @sign_key. */
	u8 proof[PBFT_SIGNATURE_LEN];
} __packed;

struct pbft_members_missing {
	__le32 epoch;
	__le64 voters;
} __packed;

/*
 * The body of the SHOW operation, which downloads the encoded membership in pieces.
 *
 * In a request, @digest is that of the client's copy, and @at is the offset to read from. In a
 * reply, @digest is that of the current membership, @at is its total length, and the requested
 * bytes follow.
 */
struct pbft_members_show {
	u8 digest[PBFT_DIGEST_LEN];
	__le32 at;
	u8 bytes[];
} __packed;

/* ---- members.c: the rules. These return 0, -ENOMEM, or -EINVAL with a message in @why. */

/*
 * Call before each batch. If it is time to do so, this starts the next epoch, drops revoked
 * clients, and lets the pending membership change expire or makes it final. The time of @head may
 * fall, and is 0 if the batch has none.
 */
int pbft_members_batch(struct pbft_members *m, const struct pbft_log_head *head);
int pbft_members_change(struct pbft_members *m, const struct pbft_change *ch,
			const struct pbft_log_head *head, char *why);
int pbft_members_ready(struct pbft_members *m, u32 client, const struct pbft_members_ready *r,
		       const struct pbft_log_head *head);
int pbft_members_missing(struct pbft_members *m, u32 client, const struct pbft_members_missing *w,
			 const struct pbft_log_head *head);
int pbft_members_endorse(struct pbft_members *m, u32 client, const u8 *signature,
			 const struct pbft_log_head *head);

/* Can the pending change no longer be dropped? */
static inline bool pbft_members_final(const struct pbft_members *m)
{
	return m->is.next.end || m->ledger.signing;
}

/*
 * Each function returns a bitmap of members, by their ids in this epoch.
 *
 * _awaited(): the members that must report that they are ready for the pending membership change.
 *
 * _reported(): the members that have done so, and whose report is still valid at @time.
 *
 * _missed(): the voters that a quorum reports as unreachable.
 */
u64 pbft_members_awaited(const struct pbft_members *m);
u64 pbft_members_reported(const struct pbft_members *m, u64 time);
u64 pbft_members_missed(const struct pbft_members *m, u64 time);
bool pbft_members_serves(const struct pbft_members *m, u32 client);
/* Return the role of @client, which may be a sub-client, or NULL if it has none. */
const struct pbft_role *pbft_members_role(const struct pbft_members *m, u32 client);

/* ---- founding.c: these return 0, -ENOMEM, or -EINVAL with a message in @why ------------ */

/*
 * Begin the ledger of @m. Give it the roles of a founding file, and the fingerprint of m->now. Append
 * the first roster to @roster unless that is NULL.
 */
int pbft_members_found(struct pbft_members *m, struct buf *roster, char *why);
/* Prepare @m for that, from a founding @file. Refuse one that was edited. */
int pbft_members_of_file(struct pbft_members *m, const struct pbft_cluster *file, char *why);
/* Append the text of the next epoch's roster to @out. The caller checks out->lost. */
void pbft_members_next_roster(const struct pbft_members *m, struct buf *out);
/* Append that roster with its signatures, which is the next link of the chain. */
void pbft_members_next_link(const struct pbft_members *m, struct buf *out);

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
/*
 * Return a new, unsigned certificate that makes the cluster file @file the initial membership, once
 * the voters have signed and submitted it. The caller frees it. Return NULL if memory runs out.
 */
struct pbft_cert *pbft_bootstrap_cert(const struct pbft_cluster *file);
/*
 * Does @op carry a valid certificate that makes the cluster file @file the initial membership?
 * @file may be NULL. Return 1 if so, 0 if not, or -ENOMEM.
 */
int pbft_members_bootstraps(const struct pbft_cluster *file, const struct pbft_members_op *op,
			    u32 len);
/* The same, but for another file of this epoch, which a change has since replaced by @file. */
int pbft_members_bootstraps_earlier(const struct pbft_cluster *file,
				    const struct pbft_members_op *op, u32 len);
/*
 * Execute the membership operation @op, and return the length of @result, or -ENOMEM. Results are
 * part of the state and must be the same in all releases, so they carry no error message. A client
 * gets the message by running pbft_members_change() on the membership that SHOW returns.
 */
int pbft_members_execute(struct pbft_members *m, const struct pbft_cluster *file, u32 client,
			 const struct pbft_log_head *head, const struct pbft_members_op *op, u32 len,
			 struct pbft_members_op *result);

/* A client's piecewise download of the membership. Initially all zero; the caller frees @bytes. */
struct pbft_members_fetch {
	u8 *bytes;
	u32 got;
};

/*
 * Build in @op the SHOW operation that downloads the next piece of the membership, and return its
 * length. @m is the client's current copy of the membership.
 */
u32 pbft_members_fetch_op(const struct pbft_members_fetch *f, const struct pbft_members *m,
			  struct pbft_members_op *op);
/*
 * Process the result of a SHOW operation, which downloads one piece of the membership. Return 0 if
 * @m is up to date, -EAGAIN if another piece is needed, -ENODATA if the log has no membership yet,
 * or an error of pbft_members_decode().
 */
int pbft_members_fetch_result(struct pbft_members_fetch *f, struct pbft_members *m,
			      const struct pbft_members_op *result, u32 len);

#endif /* PBFT_LIB_MEMBERSHIP_MEMBERS_H */
