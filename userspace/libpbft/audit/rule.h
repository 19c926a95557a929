/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The rule that says when a correct replica's reply must equal the result on which the others have
 * agreed (Documentation/internals/client.rst). Where it is in doubt, it calls a reply incomparable.
 */
#ifndef PBFT_LIBPBFT_AUDIT_RULE_H
#define PBFT_LIBPBFT_AUDIT_RULE_H

#include "libpbft/accept/accept.h"

/* What the result of an operation depends on. */
enum audit_class {
	AUDIT_ORDERED,	/* only its place in the log */
	AUDIT_READ,	/* the state, and it holds for the range of batches that the reply names */
	AUDIT_HISTORY,	/* the state after the reply's last batch, whatever range the reply names */
	AUDIT_POLL,	/* the same, but a result without events may be older than that batch */
	AUDIT_STATUS,	/* like AUDIT_HISTORY, but the store's size may be that of the next batch */
	AUDIT_NEVER,	/* a combination of several operations, of which one is no AUDIT_READ */
};

/* The result on which the replicas have agreed, with what is needed to compare others with it. */
struct agreed {
	struct pbft_digest digest;
	u8 class;		/* enum audit_class */
	u8 status;
	bool packed;		/* the result of a READ with several operations */
	bool complete;		/* it is known to leave none of those operations out */
	bool has_bytes;
	u32 len;		/* 0 if the replies name different lengths */
	/*
	 * A correct replica has this result after each batch from @since to @seq, which may be no
	 * batch. For an ordered operation, a quorum has named that batch and @view.
	 */
	u64 since, seq, view;
	u8 bytes[PBFT_REPLY_INLINE];
};

enum verdict {
	VERDICT_NONE,		/* nothing can be learned from the reply */
	VERDICT_REFUSED,	/* it answers a read without a result */
	VERDICT_EQUAL,
	VERDICT_WRONG,
	VERDICT_INCOMPARABLE,	/* it differs, as that of a correct replica might */
};

/* The replicas @who have sent the same result for @request. @body is NULL if none has sent it whole. */
struct agreement {
	const struct pbft_request *request;
	const struct ballot *ballot;
	u64 who;
	const struct body *body;
	u64 asked;		/* the replicas from which a reply is expected */
	bool again;		/* they have agreed before, with fewer replies */
};

void pbft_agreed_init(struct agreed *a, const struct pbft_voters *voters, const struct agreement *g);

/* Judge the reply @v. @bytes is its verified result, or NULL if that is not at hand. */
enum verdict pbft_agreed_compare(const struct agreed *a, const struct vote *v, const u8 *bytes);

/* Is @a the answer to a poll that has found no events? */
bool pbft_agreed_is_quiet(const struct agreed *a);

#endif /* PBFT_LIBPBFT_AUDIT_RULE_H */
