/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Lets the replicas agree to skip an operation at which the service fails. The votes are not
 * ordered through PBFT, because the batches after the failing one may have filled the log window.
 * Documentation/internals/epochs.rst argues why this is safe.
 */
#ifndef PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H
#define PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H

#include "lib/certificate/fetch.h"
#include "pbftd/config/node_config.h"

enum pbft_failure_outcome {
	PBFT_FAILURE_UNDECIDED,
	PBFT_FAILURE_REFUSE,	/* the replicas have agreed to skip the operation */
	/* The other replicas have executed the operation, so we withdraw our vote to skip it. */
	PBFT_FAILURE_EXECUTE,
};

struct pbft_failure_vote {
	struct pbft_node_config *p;
	struct pbft_backend *backend;
	struct pbft_failure_tally {
		struct pbft_cert_fetch ask;
		struct pbft_cert *cert;
		u64 signers;
	} tally[PBFT_FAILURE_KINDS];
	/* Our service failed by crashing, as opposed to running out of time or memory. */
	bool crashed;
	/* We have told the peers that our service fails at this operation. */
	bool reported;
	/*
	 * Our vote to skip the failing operation is on disk and binds us, even after a restart. It
	 * is withdrawn only if the other replicas turn out to have executed the operation.
	 */
	bool bound;
	/*
	 * The cluster has moved past the batch at which our service fails: a correct peer has
	 * reported a stable checkpoint at or after that batch. On setting this flag we query the
	 * peers again, to learn whether they skipped the operation or executed it.
	 */
	bool passed;
	u64 round_at;
};

/* On failure, the functions below return -errno with a message in p->err. */

/* Set st->apply->withheld to the operation, if any, that we voted to skip in an earlier run. */
int pbft_failure_votes_load(struct pbft_node_config *p, struct pbft_store *st);
/*
 * Start the agreement on skipping the operation @at, at which our service has failed. A previous
 * run of this daemon may have executed and answered the batches up to @executed, so clients may
 * have their results. If @at is in one of those batches, we agree to skip it only if the service
 * has crashed or we have already voted to skip it.
 */
int pbft_failure_vote_begin(struct pbft_failure_vote *v, struct pbft_node_config *p,
			    struct pbft_backend *b, const struct pbft_failed *at, u64 executed);
/* Exchange votes with the peers. Call every few ms. Return an enum pbft_failure_outcome. */
int pbft_failure_vote_tick(struct pbft_failure_vote *v, u64 now);
/*
 * Free @v, and stop reporting to the peers that an operation makes our service fail. If we have
 * voted to skip that operation, the vote stays on disk.
 */
void pbft_failure_vote_end(struct pbft_failure_vote *v);

#endif /* PBFT_PBFTD_MEMBERSHIP_FAILURE_VOTE_H */
