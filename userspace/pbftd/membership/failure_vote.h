/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Agreement that an operation is refused because the service fails at it. It runs outside the log,
 * whose window may be full behind that batch. Documentation/internals/epochs.rst has the argument.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H
#define PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

enum pbft_failure_outcome {
	PBFT_FAILURE_UNDECIDED,
	PBFT_FAILURE_REFUSE,	/* a certificate is durable: the operation must be skipped */
	PBFT_FAILURE_EXECUTE,	/* the others have executed it, and our vote is withdrawn */
};

struct pbft_failure_vote {
	struct pbft_node_config *p;
	struct pbft_backend *backend;
	struct pbft_failure_tally {
		struct pbft_cert_fetch ask;
		struct pbft_cert *cert;
		u64 signers;
	} tally[PBFT_FAILURE_KINDS];
	bool crashed;		/* our service exited on its own, not for lack of memory */
	bool reported;		/* peers can fetch our report */
	bool bound;		/* our vote is durable */
	/*
	 * Before the current round of queries, a correct peer already had a stable checkpoint at or
	 * after the failing batch.
	 */
	bool passed;
	u64 round_at;
};

/* These return -errno with p->err. */

/* Pass to @st the operation, if any, that this replica voted to refuse in an earlier run. */
int pbft_failure_votes_load(struct pbft_node_config *p, struct pbft_store *st);
/* The replica may already have executed and answered the batches up to @executed. */
int pbft_failure_vote_begin(struct pbft_failure_vote *v, struct pbft_node_config *p,
			    struct pbft_backend *b, const struct pbft_failed *at, u64 executed);
/* Call every few milliseconds. Return enum pbft_failure_outcome. */
int pbft_failure_vote_tick(struct pbft_failure_vote *v, u64 now);
/* Withdraw our report, which is not binding. Our vote remains. */
void pbft_failure_vote_end(struct pbft_failure_vote *v);

#endif /* PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H */
