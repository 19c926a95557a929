/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The version of an external service as a part of the replicated state. A daemon may have two
 * programs, and executes each batch with the one whose version the state names. Voters offer their
 * second version in the log, and the offers decide after which batch the state switches to that
 * version.
 */
#ifndef PBFT_APPLY_VERSION_H
#define PBFT_APPLY_VERSION_H

#include "service.h"

#define PBFT_VERSION_MAGIC	"\0pbftvr\1"

/* Set in an offer, whose low 32 bits are the offered version. An offer of 0 withdraws it. */
#define PBFT_OFFER		BIT_ULL(32)
/* Set in an offer if its sender believes that all voters without the same offer are down. */
#define PBFT_OFFER_QUORUM	BIT_ULL(33)

/* The operation by which a voter offers to switch to a new service version, or withdraws. */
struct pbft_version_offer {
	char magic[8];
	__le64 offer;
} __packed;

/*
 * The service's version and the offers to change it, stored in this order, little endian. All zero:
 * the service declares no version.
 */
struct pbft_version {
	u64 active;
	u64 since;		/* the batch after which @active took effect; 0: at the start */
	u64 epoch;		/* the epoch in which the offers were made */
	u64 offer[PBFT_N_MAX];	/* each voter's offer; 0: none */
};

/* The functions below that return an int return 0, or -errno with a message in st->err. */

int pbft_store_version(struct pbft_store *st, struct pbft_version *v);
/* Set st->service for the next batch. -EINVAL: this daemon does not have that version. */
int pbft_store_version_select(struct pbft_store *st);
/*
 * Like pbft_store_version_select(), just before a batch is executed. The first batch of a log
 * records the version in the state.
 */
int pbft_store_version_batch(struct pbft_store *st);
/* Execute the offer of @voter, which is one of @voters in @epoch. */
int pbft_store_version_offer(struct pbft_op *op, const struct pbft_voters *voters, u32 epoch,
			     u32 voter);

bool pbft_is_version_offer(const struct pbft_op *op);

#endif /* PBFT_APPLY_VERSION_H */
