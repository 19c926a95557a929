/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Upgrades of an external service, whose version is part of the replicated state.
 *
 * A daemon may be given two programs: the service's current version and the next. It executes each
 * batch with the version that the state names. Each voter votes for the next version by an ordered
 * operation, called an offer. All replicas thus switch after the same batch.
 */
#ifndef PBFT_APPLY_SERVICE_VERSION_H
#define PBFT_APPLY_SERVICE_VERSION_H

#include "voter_op.h"

#define PBFT_SERVICE_VERSION_MAGIC	"\0pbftvr\1"

/*
 * An offer is a voter's vote to switch the service to a new version. It consists of this flag and
 * the version in the low 32 bits. The value 0 withdraws the voter's offer.
 */
#define PBFT_OFFER		BIT_ULL(32)
/*
 * A flag in a vote for a service version: the sender considers all voters that have not voted for
 * this version to be down. An upgrade normally needs the votes of all voters, but a quorum of votes
 * with this flag suffices.
 */
#define PBFT_OFFER_QUORUM	BIT_ULL(33)

/*
 * The service's version and the voters' votes to change it, stored in this order, little endian.
 * All fields are zero if the service declares no version.
 */
struct pbft_service_version {
	u64 active;
	u64 since;		/* the batch after which @active took effect; 0: at the start */
	u64 epoch;		/* the epoch in which the votes in @offer were cast */
	u64 offer[PBFT_N_MAX];	/* each voter's vote for a new version (PBFT_OFFER); 0: none */
};

/* The functions below that return an int return 0, or -errno with a message in st->err. */

int pbft_service_version_load(struct pbft_store *st, struct pbft_service_version *v);
/*
 * Set st->service to the version of the service that must execute the next batch. Return -EINVAL if
 * this daemon does not have that version.
 */
int pbft_service_version_select(struct pbft_store *st);
/*
 * Like pbft_service_version_select(), for use just before a batch is executed. Before the log's
 * first batch, it also records our service's version in the state if no version is recorded yet.
 */
int pbft_service_version_batch(struct pbft_store *st);
/* Execute a vote for a service version, or the withdrawal of one. */
int pbft_service_version_offer(struct pbft_op *op, const struct pbft_ballot *b);

#endif /* PBFT_APPLY_SERVICE_VERSION_H */
